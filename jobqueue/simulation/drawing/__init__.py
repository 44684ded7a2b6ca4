"""SVG pictures that notebooks and pages share.

svg.py            renders one element; also has the frame and the palette of all pictures
icons.py          the icons of jobs and the faces of workers

rows.py           what a picture on a time axis is made of: lanes, spans, pins, flags
lanes.py          a timeline as such lanes; outside_lane.py has what the queue can't see
time_axis.py      the one renderer of such rows; time_axis_style.py has its CSS
lull.py           finds a long idle period, which the axis can shorten
labels.py         a row's labels at one width; header_labels.py has those above the lanes
pin_labels.py     a lane's pins with their texts; pin_layout.py keeps the pins apart
canvas.py         the coordinates that labels use; room.py has the free pixels, signs.py the SVG
timeline_svg.py   a timeline with its description, for lessons and files
thumbnail.py      a timeline as a tiny picture without text

state_diagram.py  a job's states, and its path through them; state_layout.py has the geometry
plot.py           the one renderer of bars and curves on a scale; plot_style.py has its CSS
bar_chart.py      horizontal bar charts of shares and ages
columns.py        as HTML: the steps of several workers, side by side
"""
