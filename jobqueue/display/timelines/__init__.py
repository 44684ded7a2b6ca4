"""Pictures on a time axis, which show who held which job when.

timeline.py       turns events into attempts and waiting periods; timeline_text.py prints them
rows.py           what a picture on a time axis is made of: lanes, spans, pins, flags
lanes.py          a timeline as such lanes; outside_lane.py has what the queue can't see
time_axis.py      the one renderer of such rows; time_axis_style.py has its CSS
lull.py           finds a long idle period, which the axis can shorten
labels.py         a row's labels at one width; header_labels.py has those above the lanes
pin_labels.py     a lane's pins with their texts; pin_layout.py keeps the pins apart
canvas.py         the coordinates that labels use; room.py has the free pixels, signs.py the SVG
timeline_svg.py   a timeline with its description, for lessons and files
thumbnail.py      a timeline as a tiny picture without text
"""
