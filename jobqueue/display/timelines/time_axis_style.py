"""The style sheet of `time_axis.py`. Its three paragraphs have the layout, the looks and the shapes.

A look, such as `tl-run`, sets two variables that the shapes use: --tl-c is the color of lines and text, and
--tl-b that of fills. A halo around a label keeps a vertical line from running through its letters.

The layout repeats numbers of the Python code, and must change with them. `tl-0` to `tl-5` show the labels for
one of `time_axis.WIDTHS`. `tl-wide-N` and `tl-narrow-N` leave N pixels for the lanes' names, as `time_axis.py`
chooses. The padding on the right is `rows.RIGHT_MARGIN`.
"""

from jobqueue.display.svg import themed

_RULES = """
div.tl { container: tl / inline-size; overflow: hidden; }
.tl > div { padding-right: 48px; }
.tl .tl-plot, .tl .tl-plot svg { overflow: visible; }
div.tl .tl-plot { display: block; max-width: none; }
.tl-alone { max-width: 960px; margin: 6px 0; border: 1px solid var(--line); border-radius: 14px; background:
  var(--surface); overflow: hidden; }
[data-jp-theme-light="false"] .tl-alone, .vscode-dark .tl-alone { filter: invert(.9) hue-rotate(180deg); }
.tl-some { display: none; }
.tl-wide-20 { padding-left: 20px; } .tl-wide-48 { padding-left: 48px; } .tl-wide-128 { padding-left: 128px; }
@container tl (max-width: 519.9px) {
  .tl-narrow-20 { padding-left: 20px; } .tl-narrow-48 { padding-left: 48px; }
  .tl-narrow-96 { padding-left: 96px; } }
@container tl (max-width: 359.9px) { .tl-0 { display: inline; } }
@container tl (min-width: 360px) and (max-width: 519.9px) { .tl-1 { display: inline; } }
@container tl (min-width: 520px) and (max-width: 739.9px) { .tl-2 { display: inline; } }
@container tl (min-width: 740px) and (max-width: 939.9px) { .tl-3 { display: inline; } }
@container tl (min-width: 940px) and (max-width: 1119.9px) { .tl-4 { display: inline; } }
@container tl (min-width: 1120px) { .tl-5 { display: inline; } }

.tl-run, .tl-ahead { --tl-c: var(--run); --tl-b: var(--run-bg); }
.tl-ready { --tl-c: var(--ready); --tl-b: var(--ready-bg); }
.tl-wait { --tl-c: var(--wait); --tl-b: var(--wait-bg); }
.tl-ok { --tl-c: var(--ok); --tl-b: var(--ok-bg); }
.tl-dead, .tl-down, .tl-overdue { --tl-c: var(--dead); --tl-b: var(--dead-bg); }
.tl-ghost, .tl-frozen, .tl-zombie { --tl-c: var(--ghost); --tl-b: var(--ghost-bg); }
.tl-mark, .tl-marked, .tl-followed { --tl-c: var(--cap-follow); --tl-b: var(--cap-follow-bg); }
.tl-plain, .tl-open, .tl-reference, .tl-now { --tl-c: var(--ink); --tl-b: var(--surface); }
.tl-quiet { --tl-c: var(--ink-2); }
.tl-H, .tl-L { --tl-c: var(--cap-h); --tl-b: var(--surface); }
.tl-N { --tl-c: var(--ink); --tl-b: var(--cap-n); }

.tl text { fill: var(--tl-c); stroke: none; font: 700 12px "Inter Kit", system-ui,
  "DejaVu Sans", sans-serif; }
.tl text.tl-quiet, .tl text.tl-wait { font-weight: 400; }
.tl text.tl-on, .tl text.tl-H { fill: var(--surface); }
.tl text.tl-halo { stroke: var(--tl-halo, var(--sunk)); stroke-width: 7; stroke-linejoin: round; paint-order:
  stroke; }
.tl text:is(.tl-run, .tl-ahead):not(.tl-halo, .tl-on) { stroke: var(--tl-b); stroke-width: 5;
  stroke-linejoin: round; paint-order: stroke; }
.tl text.tl-halo.tl-pair { stroke-width: 4; }
.tl-light { --tl-halo: var(--surface); }
.tl-tinted { --tl-halo: var(--dead-bg); }
.tl .tl-queue { fill: var(--sunk); stroke: none; }
.tl .tl-outside { fill: var(--surface); stroke: none; }
.tl .tl-outage { fill: var(--dead-bg); stroke: none; }
.tl .tl-tick { stroke: var(--ink-2); stroke-width: 1; }
.tl .tl-bar, .tl .tl-sign { fill: var(--tl-b); stroke: var(--tl-c); stroke-width: 1.3; }
.tl .tl-bar:is(.tl-ahead, .tl-open, .tl-overdue) { stroke-dasharray: 4 3; }
.tl .tl-bar:is(.tl-H, .tl-mark) { fill: var(--tl-c); stroke: var(--sunk); }
.tl .tl-bar.tl-N { stroke: var(--sunk); }
.tl .tl-badge { fill: var(--tl-c); stroke: none; }
.tl .tl-line { stroke: var(--tl-c); stroke-width: 3; stroke-linecap: butt; }
.tl .tl-line.tl-wait { stroke-width: 2; stroke-dasharray: 2 3; }
.tl .tl-line:is(.tl-frozen, .tl-zombie) { stroke-width: 1.5; stroke-dasharray: 5 4; }
.tl .tl-rule { stroke: var(--tl-c); stroke-width: 1.5; }
.tl .tl-rule:is(.tl-reference, .tl-quiet) { stroke-dasharray: 4 4; }
.tl svg:is(.tl-icon, .tl-face) { fill: none; stroke: var(--tl-c); stroke-width: 3; stroke-linecap: round;
  stroke-linejoin: round; }
.tl svg.tl-face { stroke-width: 4.5; }
"""

STYLE = themed(_RULES)
"""The time axis's CSS. It uses the board's theme colors, or the light palette in a notebook or a file."""
