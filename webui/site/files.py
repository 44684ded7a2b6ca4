"""Writes pages as files, with relative addresses.

`build.py` calls `Writer.write` for each address that it finds. An address is a URL of the board, such as
"/lessons". In a page's text it has `ROOT` in front, until `relocated` replaces it with a file's path.
"""

import posixpath
import re
import shutil
from html import unescape
from pathlib import Path

from flask import Flask, render_template

from webui.site import preview
from webui.site.addresses import ROOT, addresses_in, file_of, relocated
from webui.site.pages import LITE_FOLDER, Site

_TITLE = re.compile(r"<title>(.*?)(?: - jobkit)?</title>", re.DOTALL)
_DESCRIPTION = re.compile(r'<meta name="description"\s+content="([^"]*)"')
_HAS_NO_FILE = re.compile(r"/(play/moves|missions/[^/]+/.*|free/.*|boards|b/.*)")
"""Matches the addresses that only a running Python can answer, such as a mission's moves. They get no file."""
_LINK_TO_PYTHON = re.compile(
    rf'(<a\s[^>]*href="{ROOT}/(?:missions|free|open)\b[^>]*>.*?)(\s*(?:</span>\s*)?</a>)', re.DOTALL
)
"""Matches a link to a mission or a lab. Group 2 is its closing tags, so that a note can go before them."""


class SiteError(Exception):
    """The site can't be written; the message says what to do."""


class Writer:
    """Requests pages from the Flask application, and writes them into a folder as the static site."""

    def __init__(self, app: Flask, site: Site, folder: Path) -> None:
        self._app = app
        self._site = site
        self._folder = folder

    def write_static(self) -> None:
        """Copy the style sheets and scripts."""
        shutil.copytree(str(self._app.static_folder), self._folder / "static", copy_function=shutil.copyfile)

    def write(self, address: str) -> list[str]:
        """Write one page, and return the addresses of the pages that it links to.

        Raises:
            SiteError: the board has no such page.
        """
        file = file_of(address)
        answer = self._app.test_client().get(address)
        if answer.status_code != 200:  # noqa: PLR2004 - a whole page
            raise SiteError(f"A page links to {address}, which doesn't exist. Correct that link.")
        if answer.mimetype in {"image/gif", "image/webp"}:
            self._write_file(file, answer.data)
            return []

        text = self._with_preview(answer.text, file) if answer.mimetype == "text/html" else answer.text
        if not self._site.has_lite:
            text = _LINK_TO_PYTHON.sub(r'\1 <small class="needs">needs Python</small>\2', text)

        def link_to(target: str) -> str:
            # A host shows its page for missing files in any folder, so relative links wouldn't work there.
            if address == "/404" and self._site.base_url:
                return self._site.base_url + target
            return posixpath.relpath(f"/{target}", posixpath.dirname(f"/{file}"))

        self._write_file(file, relocated(text, link_to).encode())
        pages = [link for link in addresses_in(text) if not link.startswith(("/static/", f"/{LITE_FOLDER}/"))]
        return [page for page in pages if not _HAS_NO_FILE.fullmatch(page)]

    def _with_preview(self, page: str, file: str) -> str:
        """Draw a page's preview picture, and return the page with the meta tags for link previews."""
        title = unescape(_TITLE.findall(page)[0]).strip()
        description = unescape(_DESCRIPTION.findall(page)[0]).strip()
        name = file.removesuffix(".html")

        picture = ""
        if preview.can_draw():
            picture = f"previews/{name}.png"
            story = name.removeprefix("scenarios/") if name.startswith("scenarios/") else "zombie"
            # A page that isn't a story gets the zombie's timeline. The route is in `webui/released.py`.
            strip = self._app.test_client().get(f"/scenarios/{story}/strip.svg").text
            self._write_file(picture, preview.draw(title, description, strip))
        with self._app.app_context():
            tags = render_template(
                "site/_preview.html",
                title=title,
                description=description,
                file=file,
                picture=picture,
                top=self._site.base_url or "../" * file.count("/"),
                size=preview.SIZE,
            )
        return page.replace("</head>", f"{tags}</head>", 1)

    def _write_file(self, file: str, content: bytes) -> None:
        path = self._folder / file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
