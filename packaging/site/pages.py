"""Which files of the source tree are on the site, their links, and the navigation."""

import os
import re
from pathlib import Path

INDEX = "README.md"
# Pages from outside docs/: their title and their name on the site.
PROJECT_PAGES = {
    "CHANGELOG.md": ("Release notes", "release-notes"),
    "SECURITY.md": ("Security policy and threat model", "security-policy"),
    "packaging/django/README.md": ("Django backend", "django"),
    "CONTRIBUTING.md": ("How to contribute", "contributing"),
}
# These are longer than the manual, and would crowd it out of the search results.
NOT_SEARCHED = ("internals/", "decisions/", "project/release-notes")
CODE_OR_LINK = re.compile(r"^ *```.*?^ *```|`[^`\n]*`|\[(?P<text>(?:`[^`\n]*`|[^][`\n])*)\]\((?P<path>[^():#\s]+)(?P<anchor>#[^()\s]*)?\)", re.M | re.S)

Navigation = list[dict[str, "str | Navigation"]]


class PageError(Exception):
    pass


class Pages:
    def __init__(self, root: Path) -> None:
        self.root = root.resolve()
        self.docs = self.root / "docs"
        # The path of each file on the site, by its source.
        self.paths = {file: str(file.relative_to(self.docs)) for file in sorted(self.docs.rglob("[!.]*")) if file.is_file()}
        self.paths |= {self.root / source: f"project/{name}.md" for source, (_, name) in PROJECT_PAGES.items()}

    def content(self, source: Path) -> bytes:
        if source.suffix != ".md":
            return source.read_bytes()
        header = "---\nsearch:\n  exclude: true\n---\n" if self.paths[source].startswith(NOT_SEARCHED) else ""
        return (header + CODE_OR_LINK.sub(lambda found: self._link(source, found), source.read_text(encoding="utf-8"))).encode()

    def _link(self, source: Path, found: re.Match[str]) -> str:
        """A link to a file that is not on the site becomes that file's path."""
        if not found["path"]:
            return found[0]
        target = (source.parent / found["path"]).resolve()
        if target in self.paths:
            return f"[{found['text']}]({os.path.relpath(self.paths[target], Path(self.paths[source]).parent)}{found['anchor'] or ''})"
        if not target.exists() or not target.is_relative_to(self.root):
            raise PageError(f"{source.relative_to(self.root)} links to {found['path']}, which is not in the source tree. Correct the link.")
        name = str(target.relative_to(self.root))
        return f"`{name}`" if found["text"].strip("`") == name else f"{found['text']} (`{name}` in rq's source)"

    def navigation(self) -> Navigation:
        """Mirrors the lists of the index pages, so that readers of the plain Markdown see the same order."""
        unlisted = {file for file in self.paths if file.suffix == ".md"} - {self.docs / INDEX}
        sections = self._sections(self.docs / INDEX, unlisted)
        if missing := sorted(str(file.relative_to(self.root)) for file in unlisted if file.is_relative_to(self.docs)):
            raise PageError(f"no index lists {', '.join(missing)}. Add a list item to the nearest {INDEX} in docs/.")
        project: Navigation = [{title: self.paths[self.root / source]} for source, (title, _) in PROJECT_PAGES.items() if self.root / source in unlisted]
        return [*sections, {"Project": project}]

    def _sections(self, index: Path, unlisted: set[Path]) -> Navigation:
        sections: Navigation = [{"Overview": self.paths[index]}]
        items = sections
        for heading, title, link in re.findall(r"^## (.*)|^- \[(.*?)\]\(([^)#]+)\)", index.read_text(encoding="utf-8"), re.M):
            if heading:
                items = []
                sections.append({heading: items})
            elif (page := (index.parent / link).resolve()) in unlisted and (page.is_relative_to(index.parent) or index.parent == self.docs):
                unlisted.remove(page)
                items.append({title: self._sections(page, unlisted) if self.paths[page].endswith(INDEX) else self.paths[page]})
        return [section for section in sections if all(section.values())]
