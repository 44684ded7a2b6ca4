// `make lint` installs ESLint into .venv, and runs it on every script but the ignored ones.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
  {
    ignores: [
      "tests/browser/{front_faults,visible}.js",
      "tests/webui/run_lite.mjs",
      "webui/site/compile.mjs",
      "webui/static/js/{code,free,front,lesson,live,load,manual,map,options,progress,request,theme}.js",
      "webui/static/js/site/{played,python,visitor,worker}.js",
      "webui/static/js/stage/{bars,caption,dom,drawers,knob,mission,outside,page}.js",
      "webui/static/js/stage/{player,queue,scene,shapes,stage,states,timeline,workers}.js",
      "webui/static/vendor/",
    ],
  },
  js.configs.recommended,
  { languageOptions: { globals: globals.browser } },
];
