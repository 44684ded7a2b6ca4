"""SVG pictures that notebooks and pages share.

svg.py            one element; the frame and the palette of all pictures
icons.py          the icons of jobs and the faces of workers
rows.py           what a picture on a time axis is made of: lanes, spans, pins, flags
time_axis.py      the one renderer of such rows; time_axis_style.py has its looks
labels.py         where a row's words go at one width; signs.py has their SVG
lanes.py          a timeline as such lanes
timeline_svg.py   a timeline with its description, for lessons and files
state_diagram.py  a job's states, and its path through them
plot.py           the one renderer of bars and curves on a scale; plot_style.py has its looks
bar_chart.py      shares and ages
columns.py        as HTML: the steps of several workers, side by side
"""
