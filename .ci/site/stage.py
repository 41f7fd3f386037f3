"""Usage: stage.py DIRECTORY MERMAID_PACKAGE

Copies docs/, the pages of MOVED and the site's configuration to a directory, in which Zensical can build the site.
"""

import os
import re
import shutil
import sys
from pathlib import Path

import yaml

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
DOCS = ROOT / "docs"
RELATIVE_LINK = re.compile(r"\]\(([\w./-]+)(#[\w-]+)?\)")
# The pages whose place in the site differs from their path below docs/.
MOVED = {
    ROOT / "README.md": "index.md",
    DOCS / "README.md": "manual.md",
    ROOT / "CHANGELOG.md": "changelog.md",
    ROOT / "wasm/sdk/README.md": "reference/wasm-sdk.md",
    ROOT / "wasm/abi/README.md": "reference/wasm-abi.md",
}
# The path in the site of each file that it has.
FILES = {file: str(file.relative_to(DOCS)) for file in DOCS.rglob("*") if file.is_file()} | MOVED


def with_site_links(page, repository):
    """Returns the text of a page, with links to the site's files, and URLs for the repository's other files."""

    def replace(link):
        target, anchor = (page.parent / link[1]).resolve(), link[2] or ""
        if target in FILES:
            return f"]({os.path.relpath(FILES[target], Path(FILES[page]).parent)}{anchor})"
        if not target.exists():
            sys.exit(f"{page.relative_to(ROOT)} links to {link[1]}, which does not exist")
        return f"]({repository}/blob/main/{target.relative_to(ROOT)}{anchor})"

    return RELATIVE_LINK.sub(replace, page.read_text(encoding="utf-8"))


def navigation():
    """Returns the menu. Its tabs are the headings of the index, and its sections the first cells of the tables there."""
    tabs, seen = {}, set()
    tab, section = "Start", ""
    for line in ("[](../README.md) [](README.md)\n" + (DOCS / "README.md").read_text(encoding="utf-8")).splitlines():
        if line.startswith("## "):
            tab, section = line[3:], ""
        elif line.startswith("| "):
            section = line.split("|")[1].strip() or section
        for link, _ in RELATIVE_LINK.findall(line):
            path = FILES.get((DOCS / link).resolve())
            if path and path not in seen:
                seen.add(path)
                tabs.setdefault(tab, {}).setdefault(section, []).append(path)
    return [
        {tab: sections.pop("", []) + [{name: pages} for name, pages in sections.items()]}
        for tab, sections in tabs.items()
    ]


def main(out, mermaid):
    settings = (HERE / "mkdocs.yml").read_text(encoding="utf-8")
    repository = yaml.load(settings, yaml.BaseLoader)["repo_url"]
    for file, path in FILES.items():
        staged = out / "docs" / path
        staged.parent.mkdir(parents=True, exist_ok=True)
        if file.suffix == ".md":
            staged.write_text(with_site_links(file, repository), encoding="utf-8")
        else:
            shutil.copy(file, staged)
    for asset in ("site.css", "site.js"):
        shutil.copy(HERE / asset, out / "docs")
    shutil.copytree(mermaid, out / "docs/mermaid", ignore=shutil.ignore_patterns("*.md"))
    (out / "mkdocs.yml").write_text(settings + yaml.safe_dump({"nav": navigation()}), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
