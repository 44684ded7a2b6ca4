"""Charts in SVG.

plot.py       the one renderer of bars and curves on a scale; plot_style.py has its CSS
bar_chart.py  horizontal bar charts of shares and ages
"""
