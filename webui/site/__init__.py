"""`jobkit site`: the board's own pages, written as plain files for any static host.

    pages.py      adapts the board, so that its pages need no server
    files.py      follows its links and writes each page; addresses.py names the files
    preview.py    draws a page's preview picture
    build.py      puts the result into the user's folder

With `--lite`, the pages that need Python run in the visitor's browser:

    bundle.py     packs the application for Pyodide, and compile.mjs compiles it
    bridge.py     handles a page's request there, for the service worker in `static/js/site/`
    own_queue.py  handles the requests of an exercise's page there, and runs its checks between them
"""
