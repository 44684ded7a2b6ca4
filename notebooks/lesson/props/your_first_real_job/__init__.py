"""The helpers of the lesson “Celery and Django”.

shop.py      a Django app with Celery, written in cells
process.py   the program that runs it
"""
