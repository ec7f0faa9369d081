"""Runs the site generator on a copy of the pages. packaging/site/build installs the generator, and calls this."""

import argparse
import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from pages import PageError, Pages

HERE = Path(__file__).resolve().parent
COLORS_AND_ABORT = re.compile(r"\x1b\[[\d;]*m|Traceback .*--strict flag is set", re.S)


def stage(pages: Pages, version: str, work: Path) -> None:
    for source, name in pages.paths.items():
        copy = work / "docs" / name
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(pages.content(source))
    shutil.copytree(HERE / "assets", work / "docs/assets")
    shutil.copy(HERE / "../../services/gateway/console/icon.svg", work / "docs/assets")
    settings = (HERE / "settings.yml").read_text(encoding="utf-8")
    (work / "mkdocs.yml").write_text(f"{settings}site_name: rq {version}\nnav: {json.dumps(pages.navigation())}\n", encoding="utf-8")


def adapt_search_worker(site: Path) -> None:
    (worker,) = site.glob("assets/javascripts/workers/search.*.js")
    source = worker.read_text(encoding="utf-8") + "\n" + (HERE / "search-words.js").read_text(encoding="utf-8")
    worker.write_text(source, encoding="utf-8")
    loader = site / "assets/no-iframe-worker.js"
    loader.write_text(loader.read_text(encoding="utf-8").replace('"@WORKER@"', json.dumps(source)), encoding="utf-8")


def main() -> str | None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--version", required=True)
    parser.add_argument("root", type=Path, help="the source tree")
    parser.add_argument("site", type=Path, help="a new directory")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="rq-site-") as directory:
        work = Path(directory)
        try:
            stage(Pages(args.root), args.version, work)
        except PageError as error:
            return f"Cannot build the site: {error}"
        done = subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=work, capture_output=True, encoding="utf-8", check=False)
        if done.returncode != 0:
            return "Cannot build the site:\n" + COLORS_AND_ABORT.sub("", done.stdout + done.stderr)
        adapt_search_worker(work / "site")
        # These need the site's public URL, and it has none.
        shutil.copytree(work / "site", args.site, ignore=shutil.ignore_patterns("404.html", "sitemap.xml*"))
    return None


if __name__ == "__main__":
    sys.exit(main())
