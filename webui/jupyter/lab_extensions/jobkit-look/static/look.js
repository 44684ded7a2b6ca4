// Gives JupyterLab the kit's fonts and icon. Only `jobkit lab` loads this, and makes Jupyter serve their files.
// The fonts are declared in tokens.css, which the course view loads on every page.
//
// It's a prebuilt extension that imports nothing, so it needs no build. Browsers cache it for a year: if you change
// this file, rename it.

(() => {
  const FILES = `${JSON.parse(document.getElementById("jupyter-config-data").textContent).baseUrl}static`;
  // A learner must see != as two characters. Whoever has chosen a font for code keeps its ligatures.
  const NO_LIGATURES = `
    html:not([style*="--jp-code-font-family"]) :is(.jp-Cell, .jp-RenderedHTMLCommon, .jp-Editor) * {
      font-variant-ligatures: no-contextual !important;
    }
  `;
  // Only for JupyterLab's own themes. The learner's font settings are in the root's style attribute, so they win.
  const FONTS = `
    html:has(> body[data-jp-theme-name^="JupyterLab "]) {
      --jp-content-font-family: "Inter Kit", var(--jp-ui-font-family);
      --jp-code-font-family: "Mono Kit", var(--jp-code-font-family-default);
    }
  `;

  const plugin = {
    id: "jobkit-look:plugin",
    autoStart: true,
    activate() {
      const hasOwnSheet = document.querySelector('link[href$="/custom/custom.css"]');
      const style = document.createElement("style");
      style.textContent = NO_LIGATURES + (hasOwnSheet ? "" : FONTS);
      document.head.append(style);

      // The other favicon, an hourglass, still shows that a kernel is busy.
      const icon = document.querySelector("link.idle.favicon");
      if (icon) Object.assign(icon, { type: "image/svg+xml", href: `${FILES}/img/icon.svg` });
    },
  };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB["jobkit-look"] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
