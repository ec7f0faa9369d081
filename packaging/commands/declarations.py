"""Reads and validates the declarations of commands and options. README.md describes the keys."""

import re
import tomllib
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
TEMPLATES = ROOT / "packaging/commands/templates"
COMPLETED_BY_NAME = {"FILE": "file", "DIR": "directory", "DATA_DIR": "directory"}


class DeclarationError(Exception):
    """The message says what to correct."""


@dataclass(frozen=True)
class Option:
    name: str
    help: str
    letter: str = ""
    value: str = ""
    default: str = ""
    choices: list[str] = field(default_factory=list)
    completes: str = ""
    repeats: bool = False
    exits: bool = False
    since: str = ""
    heading: str = ""
    shorthands: list[str] = field(default_factory=list)
    commands: list[str] = field(default_factory=list)
    ignored_elsewhere: bool = False
    manual: str = ""
    details: dict[str, str] = field(default_factory=dict)

    @property
    def completion(self) -> str:
        return "choices" if self.choices else self.completes or COMPLETED_BY_NAME.get(self.value, "nothing")


@dataclass(frozen=True)
class Command:
    name: str
    help: str
    arguments: str = ""
    older_name: str = ""
    least: int | None = None
    most: int | None = None
    choices: list[str] = field(default_factory=list)
    requires: list[str] = field(default_factory=list)
    run: str = ""
    shell: str = ""
    run_all: str = ""
    takes_database: bool = False
    changes_database: bool = False
    question: str = ""
    question_for_all: str = ""
    asks: bool = False
    done: str = ""
    no_json: str = ""
    forms: list[str] = field(default_factory=list)
    description: str = ""
    manual: str = ""

    @property
    def words(self) -> list[str]:
        """The arguments, with their brackets."""
        return re.findall(r"\[.*?\]|\S+", self.arguments)

    @property
    def argument_range(self) -> tuple[int, int]:
        """The least and the most arguments; -1: any number. In TABLE,... the list is one argument."""
        least = sum(not word.startswith("[") for word in self.words)
        most = -1 if re.search(r"[^,]\.\.\.", self.arguments) else len(self.words)
        return least if self.least is None else self.least, most if self.most is None else self.most


@dataclass(frozen=True)
class Group:
    title: str
    commands: list[Command]
    manual: str = ""


@dataclass(frozen=True)
class Declaration:
    source: str
    options: list[Option]
    groups: list[Group]

    @property
    def commands(self) -> list[Command]:
        return [command for group in self.groups for command in group.commands]

    def options_of(self, command: Command) -> list[Option]:
        return [option for option in self.options if command.name in option.commands]


def _require(condition: object, problem: str) -> None:
    if not condition:
        raise DeclarationError(problem)


def _check_option(option: Option, declaration: Declaration) -> None:
    place = f"--{option.name}"
    unknown = set(option.commands) - {command.name for command in declaration.commands}
    _require(not unknown, f"{place}: unknown commands {sorted(unknown)}")
    _require(set(option.details) <= set(option.commands), f"{place}: has details for a command that does not take it")
    _require(option.completes in ("", "nothing", "file", "directory", "host", "group"), f"{place}: unknown value of completes")
    _require(isinstance(option.since, str) and re.fullmatch(r"(\d+\.\d+)?", option.since), f'{place}: since takes a version in quotes, such as "0.7"')
    for other in declaration.options:
        if other is not option and other.name == option.name:
            _require(option.commands and not set(option.commands) & set(other.commands), f"{place}: declared twice for the same commands")
            _require((bool(option.value), option.letter, option.since, option.ignored_elsewhere) == (bool(other.value), other.letter, other.since, other.ignored_elsewhere),
                     f"{place}: its entries must agree in letter, since, ignored_elsewhere, and whether they have a value")
        _require(not option.letter or other.letter != option.letter or other.name == option.name, f"{place}: --{other.name} has the same letter")


def _check_command(command: Command, declaration: Declaration) -> None:
    _require(sum(other.name == command.name for other in declaration.commands) == 1, f"{command.name}: declared twice")
    _require(len(command.name.split()) in (1, 2), f"{command.name}: a name has one or two words")
    _require(bool(command.run) != bool(command.shell), f"{command.name}: needs either run or shell")
    own = {option.name for option in declaration.options_of(command)}
    _require(set(re.findall(r"--([a-z-]+)", " ".join(command.forms))) <= own, f"{command.name}: a form has an option that it does not take")
    _require(set(command.requires) <= own, f"{command.name}: requires an option that it does not take")


def _known_keys(kind: type[Option | Command], row: dict[str, Any]) -> dict[str, Any]:
    unknown = set(row) - {key.name for key in fields(kind)}
    _require(not unknown, f"{row.get('name')}: unknown keys {sorted(unknown)}")
    return row


def _group(command: list[dict[str, Any]], **keys: Any) -> Group:
    return Group(commands=[Command(**_known_keys(Command, row)) for row in command], **keys)


def read(source: str) -> Declaration:
    try:
        data = tomllib.loads((ROOT / source).read_text(encoding="utf-8"))
        _require(set(data) <= {"option", "group"}, "only [[option]], [[group]] and [[group.command]] are known")
        declaration = Declaration(source, [Option(**_known_keys(Option, row)) for row in data["option"]], [_group(**row) for row in data.get("group", [])])
        for option in declaration.options:
            _check_option(option, declaration)
        for command in declaration.commands:
            _check_command(command, declaration)
    except (DeclarationError, tomllib.TOMLDecodeError, TypeError) as error:  # TypeError: a missing key, or an unknown one of a group
        raise DeclarationError(f"{source}: {error}") from error
    return declaration


def check_disjoint(own: Declaration, shared: Declaration) -> None:
    def spellings(declaration: Declaration) -> set[str]:
        return {word for option in declaration.options for word in (option.name, option.letter, *option.shorthands) if word}
    same = spellings(own) & spellings(shared)
    _require(not same, f"{own.source}: {shared.source} already has the options {sorted(same)}")
