"""What every request passes through, whichever page it asks for.

bare_app.py      puts these together, in an application without pages
security.py      checks the request, and adds security headers
auth.py          bearer tokens and their roles; token_files.py stores their hashes
prefix.py        the application's path behind a proxy, or in a secret folder
compression.py   gzip for the responses
failures.py      the error pages
"""
