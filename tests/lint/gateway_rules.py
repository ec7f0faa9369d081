"""The structure of the gateway (services/gateway/README.md), beyond the order of #include lines that lint.py checks."""

import pathlib
import re
from collections.abc import Iterator

from consensus_rules import KERNEL_CALLS

TOP_FILES_MAX = 10
BEHIND_PORTS = ("cluster", "session", "core")
DEFINITION = re.compile(r"^(?!static|typedef|extern)[a-z][\w *]*?\b(\w+)(?:\([^;{]*\) \{| = )", re.M)


def code_of(path: pathlib.Path) -> str:
    """Without comments and strings, with the same line numbers."""
    return re.sub(r'''/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\])\'''', lambda m: "\n" * m[0].count("\n"), path.read_text(), flags=re.S)


def upward_uses(top: pathlib.Path, layers: list[str]) -> Iterator[str]:
    """A declaration in a low header, or an extern, would hide a call to a higher layer from the check of #include lines."""
    def rank(path: pathlib.Path) -> int:
        return layers.index(path.parent.name) if path.parent.name in layers else -1

    code = {path: code_of(path) for path in sorted(top.rglob("*.[ch]"))}
    homes = {name: path for path, text in code.items() if path.suffix == ".c" for name in DEFINITION.findall(text)}
    for path, text in code.items():
        for name in sorted(set(re.findall(r"(?<![.>\w])\w+", text)) & homes.keys()):
            if rank(homes[name]) < rank(path) and name != "main":
                yield f"{path}: uses {name}, which the higher layer of {homes[name].name} defines"


def refusals_without_code(top: pathlib.Path) -> Iterator[str]:
    """The refusal functions take a code. A head that is written out needs one, unless its status is a number below 400."""
    for path in sorted(top.rglob("*.c")):
        text = code_of(path)
        for head in re.finditer(r"\bhttp_head\b[^;{]*?(?:=|\)) *(?=\{\s*\.)[^;]*", text):
            for fields in re.finditer(r"\{\s*\.[^{}]*", head[0]):
                if not re.search(r"\.error =|\.status = [123]\d\d\b(?! ?[?+])", fields[0]):
                    yield f"{path}:{text.count(chr(10), 0, head.start()) + 1}: an http_head that may be a refusal needs .error"
        for empty in re.finditer(r"api_answer_empty\(\w+, [^;)]*\b[45]\d\d\b", text):
            yield f"{path}:{text.count(chr(10), 0, empty.start()) + 1}: a refusal needs api_refuse()"


def kernel_calls(top: pathlib.Path) -> Iterator[str]:
    for path in sorted(path for layer in BEHIND_PORTS for path in (top / layer).rglob("*.[ch]")):
        if call := re.search(rf"(?<![\w.>])({KERNEL_CALLS}|recv|send|sendmsg|event_new|time)\(", code_of(path)):
            yield f"{path}: calls {call[1]}(): use a port, since the simulator cannot replace the kernel"


def problems(top: pathlib.Path, layers: list[str]) -> list[str]:
    """layers: the directories, from top to bottom."""
    count = sum(path.is_file() for path in top.iterdir())
    crowded = [f"{top}: {count} files, at most {TOP_FILES_MAX}: put a new one into its layer"] if count > TOP_FILES_MAX else []
    return [*crowded, *upward_uses(top, layers), *refusals_without_code(top), *kernel_calls(top)]
