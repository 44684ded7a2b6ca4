"""Turns first_picture.svg into the PNG that the first lesson begins with. `make picture` runs this.

The notebook gets it as an attachment, which travels with every copy. JupyterLab shows no SVG attachment.
The lesson's page gets it as a smaller static file.
"""

import json
from base64 import b64encode
from io import BytesIO
from pathlib import Path

from PIL import Image
from playwright.sync_api import sync_playwright

from tests.browser.conftest import CHROMIUM

ROOT = Path(__file__).parents[2]
NAME = "first_picture.png"


def render():
    font = b64encode(next((ROOT / "webui/static/vendor").glob("inter-[0-9]*.woff2")).read_bytes()).decode()
    face = f'font-family:"Inter Kit";font-weight:100 900;src:url(data:font/woff2;base64,{font})'
    svg = Path(__file__).with_suffix(".svg").read_text(encoding="utf-8")
    with sync_playwright() as playwright, playwright.chromium.launch(executable_path=CHROMIUM) as browser:
        page = browser.new_page(viewport={"width": 760, "height": 400}, device_scale_factor=2)
        page.set_content(f"<style>@font-face{{{face}}}body{{margin:0}}</style>{svg}")
        page.evaluate("document.fonts.ready")
        return page.locator("svg").screenshot(omit_background=True)


if __name__ == "__main__":
    png = render()
    Image.open(BytesIO(png)).save(
        (ROOT / "webui/static/img" / NAME).with_suffix(".webp"), lossless=True, exact=True
    )
    file = ROOT / "notebooks/00_start_here.ipynb"
    notebook = json.loads(file.read_bytes())
    notebook["cells"][0]["attachments"] = {NAME: {"image/png": b64encode(png).decode()}}
    file.write_text(json.dumps(notebook, indent=1, ensure_ascii=False, sort_keys=True) + "\n", encoding="utf-8")
