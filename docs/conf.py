"""Sphinx configuration for `make docs`.

The pages also render on GitHub and in the back office, so they contain no Sphinx directives.
"""

import posixpath
import re

from docutils import nodes

project = html_title = "Sarvex"
extensions = ["myst_parser"]
myst_heading_anchors = 6
smartquotes = False
highlight_language = "none"
# Examples are abbreviated with "…", and Pygments has no lexer for CSV.
suppress_warnings = ["misc.highlighting_failure"]
html_theme = "furo"
html_copy_source = html_show_copyright = html_use_index = False

# These pages belong to a section but are outside its folder.
PARENTS = {"runbook": "operators/index", "decisions/README": "contributors/index"}
PAGE_LINK = re.compile(r"\]\(([\w./-]+)\.md[#)]")


def parent_of(page):
    folder, _, name = page.partition("/")
    if page in PARENTS:
        return PARENTS[page]
    if name in {"", "index"}:
        return "index"
    return "decisions/README" if folder == "decisions" else f"{folder}/index"


def add_navigation(app, page, source):
    """Turn an index page's links into a toctree. Sphinx reports any page that is left out."""
    links = (posixpath.normpath(f"{page}/../{link}") for link in PAGE_LINK.findall(source[0]))
    children = [link for link in dict.fromkeys(links) if parent_of(link) == page]
    if page == "index":
        children.append("changelog")
    if children:
        entries = "".join(f"/{child}\n" for child in children)
        source[0] += f"\n\n```{{toctree}}\n:hidden:\n\n{entries}```\n"


def add_github_anchors(app, doctree):
    """Keep the anchors that Sarvex prints. Docutils would turn `3-d-secure` into `d-secure`."""
    for section in doctree.findall(nodes.section):
        slug = section.get("slug")
        if slug and slug not in doctree.ids and slug not in section["ids"]:
            section["ids"].append(slug)


def setup(app):
    app.connect("source-read", add_navigation)
    app.connect("doctree-read", add_github_anchors)
