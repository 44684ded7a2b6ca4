"""The style sheet of `plot.py`, and of the card around a lesson's chart (`notebooks/lesson/charts.py`).

Its four paragraphs style the card, the layout, the shapes and the looks. A look, such as `ch-good`, sets three
variables that the shapes use: --ch-c is the color of lines, --ch-b that of fills, and --ch-w a line's width.
The `@container` rules show one of three sets of labels; their widths must match `_WIDTHS` in `plot.py`.
`themed` gives each color such as `var(--ink)` a fallback for notebooks. The CSS ends up in pages, on one line.
"""

from jobqueue.display.svg import themed

STYLE = themed("""
.ch-card { box-sizing: border-box; max-width: 880px; margin: 6px 0; padding: 12px 16px; border: 1px solid
  var(--line); border-radius: 14px; background: var(--surface); color: var(--ink); font: 14px/1.35 "Inter Kit",
  system-ui, "DejaVu Sans", sans-serif; text-align: left; }
[data-jp-theme-light="false"] .ch-card, .vscode-dark .ch-card { filter: invert(.9) hue-rotate(180deg); }
.ch-card > b { display: block; font-size: 15px; }
.ch-card .ch-plot { height: 104px; margin: 22px 8px 0 50px; }
.ch-card .ch-axis { margin: 2px 8px 0 50px; }
.ch-card .ch-plot:has(.ch-alarm) { margin-top: 34px; }
.ch-legend { display: flex; flex-wrap: wrap; gap: 2px 16px; margin-top: 12px; }
.ch-unit { color: var(--ink-2); font-size: 13px; text-align: right; }
.ch-says { margin-top: 8px; padding-top: 8px; border-top: 1px solid var(--line); }

.ch-plot, .ch-axis { container: ch / inline-size; }
.ch-axis { height: 20px; }
div:is(.ch-plot, .ch-axis) > svg { display: block; width: 100%; max-width: none; height: 100%; }
div:is(.ch-plot, .ch-axis) svg { overflow: visible; }
.ch-narrow, .ch-medium, .ch-wide { display: none; }
@container ch (max-width: 419.9px) { .ch-narrow { display: inline; } }
@container ch (min-width: 420px) and (max-width: 619.9px) { .ch-medium { display: inline; } }
@container ch (min-width: 620px) { .ch-wide { display: inline; } }

.ch-scale, .ch-label, .ch-number, .ch-alarm { fill: var(--ink-2); font-size: 13px; text-anchor: middle; }
.ch-scale, .ch-alarm { text-anchor: end; }
.ch-number, .ch-alarm { fill: var(--ink); font-weight: 700; stroke: var(--surface); stroke-width: 4;
  stroke-linejoin: round; paint-order: stroke; }
.ch-alarm { fill: var(--dead); }
.ch-grid { stroke: var(--line); }
.ch-shade { fill: var(--line); opacity: .6; }
.ch-threshold { stroke: var(--dead); stroke-width: 1.5; stroke-dasharray: 6 4; }
.ch-column { fill: var(--ch-b); stroke: var(--ch-c); stroke-width: 1.3; }
.ch-area { fill: var(--ch-b, none); }
.ch-curve { fill: none; stroke: var(--ch-c); stroke-width: var(--ch-w, 2px); vector-effect:
  non-scaling-stroke; }
.ch-curve.ch-before { stroke-dasharray: 5 4; }
.ch-key { display: inline-block; width: 18px; height: 10px; border-top: var(--ch-w, 2px) solid var(--ch-c);
  background: var(--ch-b, none); vertical-align: middle; }
.ch-key:is(.ch-typical, .ch-slowest, .ch-before) { height: 0; }
.ch-key.ch-before { border-top-style: dashed; }

.ch-plain { --ch-c: var(--ready); --ch-b: var(--ready-bg); }
.ch-good { --ch-c: var(--ok); --ch-b: var(--ok-bg); }
.ch-bad { --ch-c: var(--dead); --ch-b: var(--dead-bg); }
.ch-wasted { --ch-c: var(--ghost); --ch-b: var(--ghost-bg); }
.ch-other { --ch-c: var(--ink-2); --ch-b: var(--cap-other); }
.ch-followed { --ch-c: var(--cap-follow); --ch-b: var(--cap-follow); }
.ch-H { --ch-c: var(--cap-h); --ch-b: var(--cap-h); }
.ch-N { --ch-c: var(--cap-h); --ch-b: var(--cap-n); }
.ch-L { --ch-c: var(--cap-h); --ch-b: var(--surface); }
.ch-typical { --ch-c: var(--ink); --ch-w: 3px; }
.ch-slowest { --ch-c: var(--ink); --ch-w: 1.3px; }
.ch-before { --ch-c: var(--ink-2); --ch-w: 1.3px; }
""")
