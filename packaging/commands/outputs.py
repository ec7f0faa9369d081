"""Generates the option tables, man pages and shell completions of rqctl, rqsql, rq-proxy and the commands of rqd, or checks that they are current."""

import argparse
import sys

import c_tables
import completions
import declarations
import man_pages
from completions import Program
from declarations import ROOT, DeclarationError


def generated_files() -> dict[str, str]:
    connection = declarations.read("services/client/options/connection.toml")
    rqctl = declarations.read("services/rqctl/commands.toml")
    rqsql = declarations.read("services/rqsql/options.toml")
    proxy = declarations.read("services/proxy/flags.toml")
    doctor = declarations.read("services/doctor/options.toml")
    rqd = declarations.read("services/launch/commands.toml")
    for own in (rqctl, rqsql):
        declarations.check_disjoint(own, connection)
    files = {
        "services/client/options/connection_table.h": c_tables.connection_header(connection),
        "services/rqctl/tables.c": c_tables.rqctl_tables(rqctl),
        "services/rqctl/task/tasks.h": c_tables.rqctl_header(rqctl),
        "services/rqsql/option_table.h": c_tables.rqsql_header(rqsql),
        "services/proxy/state/flag_table.h": c_tables.proxy_header(proxy),
        "services/doctor/option_table.h": c_tables.doctor_header(doctor),
        "common/config/rqd_commands.h": c_tables.rqd_header(rqd),
        "packaging/man/rqd.8.in": man_pages.rqd(rqd),
        "packaging/man/rq-backup.8.in": man_pages.backup(rqd),
        "packaging/man/rqd-doctor.8.in": man_pages.doctor(doctor),
        "packaging/man/rqctl.1.in": man_pages.rqctl(rqctl, connection),
        "packaging/man/rqsql.1.in": man_pages.rqsql(rqsql, connection),
        "packaging/man/rq-proxy.8.in": man_pages.proxy(proxy),
    }
    for program in (Program("rqctl", rqctl.source, connection.options + rqctl.options, rqctl.commands),
                    Program("rqsql", rqsql.source, connection.options + rqsql.options, []),
                    Program("rq-proxy", proxy.source, proxy.options, [], has_single_dash=True)):
        files[f"packaging/completion/{program.name}.bash"] = completions.bash(program)
        files[f"packaging/completion/_{program.name}"] = completions.zsh(program)
        files[f"packaging/completion/{program.name}.fish"] = completions.fish(program)
    for name, text in completions.rqd_templates(rqd, doctor).items():
        files[f"packaging/completion/{name}"] = text
    return files


def main() -> int:
    parser = argparse.ArgumentParser(prog="packaging/commands/generate", description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a file is stale")
    only_check = parser.parse_args().check
    try:
        files = generated_files()
    except DeclarationError as error:
        print(error)
        return 1
    stale = [name for name, text in files.items() if not (ROOT / name).exists() or (ROOT / name).read_text(encoding="utf-8") != text]
    for name in stale:
        if only_check:
            print(f"{name} is stale. Run: packaging/commands/generate")
        else:
            (ROOT / name).write_text(files[name], encoding="utf-8")
    return int(only_check and bool(stale))


if __name__ == "__main__":
    sys.exit(main())
