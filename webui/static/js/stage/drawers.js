// What lies beside the stage: drawers, a job's or worker's own card, and every action. The server writes them all.

import { pageOf, request } from "../request.js";
import { clamp, find } from "./dom.js";

export const NO_ANSWER = "The board isn't responding. Is it still running?";

/** A page of `jobkit site` brings its drawers along. Its drawer `change` says why nobody can interfere. */
const written = (name) => find(`template[data-drawer="${name}"]`);

export class Drawers {
  /** @param {object} board its address(path), its place and position, show(answer) for what an action brings, and fit() */
  constructor(board) {
    this.board = board;
    this.drawer = find("#drawer");
    this.card = find("#card"); // there is none where nobody can interfere
    this.name = "";
    document.addEventListener("submit", (event) => this.submit(event));
  }

  async open(name) {
    if (name === this.name) return this.close();
    this.hideCard();
    if (!this.name) this.opener = document.activeElement;
    this.name = name;
    const content = written(name)?.content.cloneNode(true) ?? (await this.load(`drawers/${name}`));
    if (this.name !== name) return; // closed meanwhile, or another one was opened
    if (!content) return this.board.show({ said: NO_ANSWER }, this.close());
    this.drawer.replaceChildren(...content.childNodes);
    this.drawer.hidden = false;
    this.board.fit();
    this.drawer.focus();
    const current = this.drawer.querySelector("[aria-current]");
    this.drawer.scrollTop = current ? current.offsetTop - this.drawer.clientHeight / 2 : 0;
  }

  close() {
    const wasOpen = !this.drawer.hidden;
    this.giveBack(this.drawer);
    this.name = "";
    this.drawer.hidden = true;
    this.hideCard();
    if (wasOpen) this.board.fit();
  }

  hideCard() {
    if (!this.card) return;
    this.giveBack(this.card);
    this.card.hidden = true;
  }

  /** Move the focus out of what closes: to what opened it, or else to the stage. */
  giveBack(closing) {
    if (!closing.contains(document.activeElement)) return;
    this.opener?.focus();
    if (closing.contains(document.activeElement)) find(":is(#stages, #whole-run):not([hidden])").focus({ preventScroll: true });
  }

  /** Show the card of a job or a worker beside it. */
  async openCard(path, anchor) {
    if (!this.card) return written("change") && this.open("change");
    const place = anchor.getBoundingClientRect(); // now: the stage may be drawn anew while the card loads
    Object.assign(this, { about: path, opener: anchor, shown: this.board.position });
    const content = await this.load(path);
    if (!content) return;
    this.card.replaceChildren(...content.childNodes);
    this.card.hidden = false;
    const around = this.card.parentElement.getBoundingClientRect(),
      { offsetWidth, offsetHeight } = this.card,
      below = place.bottom - around.top + 12,
      top = below + offsetHeight < around.height ? below : place.top - around.top - offsetHeight - 12;
    this.card.style.left = `${clamp(place.left - around.left, 8, around.width - offsetWidth - 8)}px`;
    this.card.style.top = `${Math.max(8, top)}px`;
    this.card.querySelector("button, a")?.focus({ preventScroll: true });
    this.follow();
  }

  /** Keep an open card true while the story goes on. One that says the same stays, so its buttons can be pressed. */
  async follow() {
    const { position } = this.board,
      { about } = this;
    if (!this.card || this.card.hidden || this.isAsking || position === this.shown) return;
    Object.assign(this, { isAsking: true, shown: position });
    const fresh = await this.load(about);
    this.isAsking = false;
    if (fresh && about === this.about && fresh.textContent.trim() !== this.card.textContent.trim()) {
      const hadFocus = this.card.contains(document.activeElement);
      this.card.replaceChildren(...fresh.childNodes);
      if (hadFocus) this.card.querySelector("button, a")?.focus({ preventScroll: true });
    }
    this.follow();
  }

  /** Return a fragment for the place that is shown; null if the board doesn't send it. */
  async load(path) {
    const answer = await request(this.board.address(path)).catch(() => null);
    return answer?.ok ? (await pageOf(answer)).body : null;
  }

  /** Show of a log and of lamps what has happened up to the position, and where that is. */
  mark() {
    const { position } = this.board;
    this.follow();
    for (const element of this.drawer.querySelectorAll("[data-step]")) {
      const step = Number(element.dataset.step);
      element.classList.toggle("later", step >= position);
      element.toggleAttribute("aria-current", step === position - 1);
    }
    for (const element of this.drawer.querySelectorAll("[data-broken]"))
      element.classList.toggle("broken", Number(element.dataset.broken) < position);
  }

  submit(event) {
    const form = event.target;
    if (!form.matches("form[data-act]")) return;
    event.preventDefault();
    this.act(form.action, Object.fromEntries(new FormData(form, event.submitter)));
  }

  /** Show a form again as the board has sent it back, with what is wrong at each field. */
  showInvalidFields(html) {
    this.drawer.replaceChildren(...new DOMParser().parseFromString(html, "text/html").body.childNodes);
    this.drawer.querySelector("[aria-invalid]")?.focus();
  }

  /** Do something at the place that is shown. The queue alone says what comes of it. */
  async act(address, fields) {
    if (!this.card) return written("change") && this.open("change");
    const slow = setTimeout(() => document.body.classList.add("busy"), 300);
    try {
      const answer = await request(address, { ...fields, ...this.board.place() }, { headers: { Accept: "application/json" } }),
        told = await answer.json();
      if (answer.ok) this.close();
      else if (told.drawer) this.showInvalidFields(told.drawer);
      this.board.show(told);
    } catch {
      this.board.show({ said: NO_ANSWER });
    } finally {
      clearTimeout(slow);
      document.body.classList.remove("busy");
    }
  }
}
