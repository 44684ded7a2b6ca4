// Chooses a visitor's next step, as exercises/course/progress/outlook.py does on a board. One table tests both.
//
// `course` comes from `Site.serialize_learning_paths`. A path is the whole course or a shortcut. It has its own
// `lessons`, and the `steps` that this site can offer on it. `after` is the key of a lesson that ends now.

const PAY_ONCE = "pay";
const isNumbered = ({ task }) => Number.isInteger(task);

/** Return the elements before the first one that fails the test. */
function takeWhile(elements, test) {
  const end = elements.findIndex((element) => !test(element));
  return end < 0 ? elements : elements.slice(0, end);
}

class Visitor {
  constructor(course, progress, after) {
    this.course = course;
    this.whole = course.paths[course.whole];
    this.chosen = Object.hasOwn(course.paths, progress.path) ? progress.path : course.whole;
    this.done = new Set([...progress.done, after]);
    this.undecided = new Set(progress.undecided);
  }

  isDone = ({ key }) => this.done.has(key);
  /** A task that lacks only a race which this browser can't decide has no tick, but holds up nothing. */
  isDue = (step) => !this.isDone(step) && !this.undecided.has(step.key);
  tasksOf = (name) => this.whole.steps.filter((step) => step.exercise === name && isNumbered(step));
  hasPassed = (name) => !this.tasksOf(name).some(this.isDue);
  hasBegun = (name) => !this.tasksOf(name).every(this.isDue);
  hasRead = (path) => path.lessons.every((lesson) => this.isDone(lesson) || !lesson.isRequired);

  isOpen = (step) => !this.skips(step.lesson) && (step.task === PAY_ONCE ? this.isPayOnceDue(step) : this.isDue(step));

  /** Return whether a lesson is in part one, which the visitor has skipped by starting from the kit's queue. */
  skips(lesson) {
    const { whole, partOne, partTwo, partOneLessons } = this.course;
    const hasSkipped = this.done.has(`exercises/${partTwo}#from-kit`) && !this.hasPassed(partOne);
    return hasSkipped && this.chosen === whole && partOneLessons.includes(lesson);
  }

  /** "Pay once" follows task 3 until the visitor has moved on, and then task 8. */
  isPayOnceDue(step) {
    if (this.isDone(step) || this.hasBegun(this.course.partTwo)) return false;
    const [taskBefore, , nextLesson, nextTask] = this.whole.steps.slice(this.whole.steps.findIndex(({ key }) => key === step.key) - 1);
    return this.isDone(nextLesson) || this.isDone(nextTask) ? this.hasPassed(step.exercise) : this.isDone(taskBefore);
  }

  /** Return whether part one is finished, and the next `step` leads into part two. */
  endsPartOne(step) {
    const { whole, partOne, partOneLessons } = this.course;
    const hasFinished = partOneLessons.every((key) => this.done.has(key)) && this.hasPassed(partOne);
    const isPartTwoNext = step?.task === PAY_ONCE || step?.key === this.whole.lessons[partOneLessons.length].key;
    return this.chosen === whole && hasFinished && isPartTwoNext;
  }

  /** Return a lesson's first open task. A path without tasks offers it if the visitor's queue has got that far. */
  taskOfLesson(path, after) {
    const tasks = this.whole.steps.filter(isNumbered);
    const open = tasks.filter((task) => !this.isDone(task));
    const first = open.find(({ lesson }) => lesson === after);
    const hasGotThatFar = this.isDone(tasks[0] ?? {}) && first === open[0];
    return path.steps.some(isNumbered) || hasGotThatFar ? first : undefined;
  }

  /** Return the open work up to the next unfinished lesson, from the lesson `after` or from the beginning. */
  workDue({ steps }, after) {
    const place = steps.findIndex(({ key }) => key === after);
    if (!after) {
      // A lesson without work, such as the first, holds up no work of a later lesson.
      steps = steps.filter((step) => steps.some(({ exercise, lesson }) => exercise && lesson === step.lesson));
    } else if (place >= 0) {
      steps = [...steps.slice(place + 1), ...steps.slice(0, place).filter(({ task }) => task !== PAY_ONCE)];
    }
    return takeWhile(steps.filter(this.isOpen), ({ exercise }) => exercise);
  }

  /** Nobody lands in the middle of an exercise: a task waits for those before it. */
  fromFirstOpenTask(step) {
    if (!step || !isNumbered(step)) return step;
    const holdsUp = (task) => isNumbered(task) && this.isDue(task) && (task.exercise === step.exercise || !this.skips(task.lesson));
    return this.whole.steps.find((task) => task.key === step.key || holdsUp(task));
  }

  /** Return a path's first unfinished lesson after the lesson `after`, or else before it. */
  openLesson({ lessons }, after) {
    const place = lessons.findIndex(({ key }) => key === after);
    const ended = this.whole.lessons.find(({ key }) => key === after);
    const later = place < 0 && ended ? lessons.filter(({ number }) => number > ended.number) : lessons.slice(place + 1);
    return [...later, ...lessons].find((lesson) => !this.isDone(lesson));
  }

  /** A visitor who has left their path follows the whole course, as long as that has a later lesson. */
  nextLesson(path, after) {
    if (after && !includes(path.lessons, after)) {
      const later = this.whole.lessons.slice(this.whole.lessons.findIndex(({ key }) => key === after));
      return later.find((lesson) => !this.isDone(lesson)) ?? this.openLesson(path, after);
    }
    return this.openLesson(path, after);
  }
}

const includes = (steps, wanted) => steps.some(({ key }) => key === wanted);

/** Return the next `step`, the next `lesson`, the name of the visitor's `path`, whether that `isDone`, and `endsPartOne`. */
export function outlook(course, progress, after = "") {
  const visitor = new Visitor(course, progress, after);
  const isDetour = after && !includes([...visitor.whole.lessons, ...course.paths[visitor.chosen].lessons], after);
  if (isDetour) return outlook(course, { ...progress, done: [...progress.done, after] });

  const skipped = visitor.skips(after) ? [] : visitor.whole.lessons.filter(({ key }) => visitor.skips(key));
  for (const { key } of skipped) visitor.done.add(key);

  const path = course.paths[visitor.chosen];
  const hasRead = after ? path.lessons.every(visitor.isDone) : visitor.hasRead(path);
  const isDone = hasRead && visitor.hasPassed(path.endsWith);

  let work = after ? visitor.taskOfLesson(path, after) : undefined;
  if (!work && !isDone) [work] = visitor.workDue(path, after);
  const lesson = visitor.nextLesson(path, after);
  const step = visitor.fromFirstOpenTask(work) ?? lesson;
  return { step, lesson, path: visitor.chosen, isDone, endsPartOne: visitor.endsPartOne(step) };
}
