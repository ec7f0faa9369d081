"""A PostgreSQL server to compare with: Debian's package, on a loopback port and in a folder of its own, with its defaults. So each commit is on disk."""

import glob
import os
import pwd
import re
import shutil
import statistics
import subprocess
import sys
from typing import NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from rqnode import free_port

FEW_CLIENTS = 4     # more take noticeable time to start their backends, so their first second does not count


class PostgresError(Exception):
    pass


class Run(NamedTuple):
    """A line of pgbench's log."""
    took_s: float | None  # None: it has not committed
    end_s: float
    retries: int


def programs():
    """The folder of the newest server that is installed, or None."""
    return next(iter(sorted(glob.glob("/usr/lib/postgresql/*/bin"), reverse=True)), None)


class Postgres:
    def __init__(self, folder, schema, standbys=0, ports=None, environment=None):
        """With standbys a commit waits until one of them has it on disk, too.
        ports: the one that the primary listens on, and that of a relay through which clients and standbys reach it."""
        own_port, self.port = ports or [free_port()] * 2
        self.environment = {**os.environ, **(environment or {})}
        self.user = "postgres" if os.geteuid() == 0 else pwd.getpwuid(os.geteuid()).pw_name
        self.running = []
        self.data = self.new_folder(folder, "postgres")
        self.call("initdb", "-D", self.data, "-A", "trust", "-U", self.user)
        self.start(self.data, own_port)
        try:
            self.sql(schema)
            for i in range(standbys):
                data = self.new_folder(folder, "standby%d" % i)
                self.call("pg_basebackup", *self.where()[:-1], "-D", data, "-R", "-c", "fast", "-X", "fetch")  # a second connection could stall a relay
                self.start(data, free_port())
            if standbys:
                self.sql("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'")
                self.sql("SELECT pg_reload_conf()")
        except BaseException:
            self.stop()
            raise

    @staticmethod
    def new_folder(parent, name):
        data = os.path.join(parent, name)
        os.mkdir(data, 0o700)
        if os.geteuid() == 0:
            os.chmod(parent, 0o755)
            shutil.chown(data, "postgres")
        return data

    def start(self, data, port):
        self.call("pg_ctl", "-D", data, "-s", "-w", "-l", os.path.join(data, "log"), "-o", "-p %d -k %s -c listen_addresses=127.0.0.1" % (port, data), "start")
        self.running.append(data)

    def where(self):
        return "-h", "127.0.0.1", "-p", str(self.port), "-U", self.user, "postgres"

    def call(self, program, *args):
        return self.run(program, *args).stdout

    def run(self, program, *args):
        command = [os.path.join(programs(), program), *args]
        if os.geteuid() == 0:
            command = ["runuser", "-u", "postgres", "--", *command]
        out = subprocess.run(command, capture_output=program != "pg_ctl", text=True, check=False, cwd="/", env=self.environment)
        if out.returncode != 0:
            raise PostgresError("%s: %s%s" % (program, out.stdout, out.stderr))
        return out

    def sql(self, text):
        return self.call("psql", *self.where(), "-qAt", "-v", "ON_ERROR_STOP=1", "-c", text)

    def pgbench(self, script, clients, seconds, threads, *flags):
        """Prepares the script's statements once, as drivers do."""
        path = os.path.join(self.data, "script.sql")
        with open(path, "w", encoding="ascii") as f:
            f.write(script)
        return self.run("pgbench", "-n", "-M", "prepared", "-f", path, "-c", str(clients), "-j", str(threads), "-T", str(seconds), *flags, *self.where())

    def load(self, script, clients, warm_up, seconds, threads):
        """Like hrana_load.c, and with its fields: a serialization failure or a deadlock is retried at once, with the same values, until the time is up."""
        prefix = os.path.join(self.data, "transactions")
        self.pgbench(script, clients, warm_up + seconds, threads, "--max-tries=0", "--log", "--log-prefix", prefix)
        runs = []
        for path in glob.glob(prefix + ".*"):
            with open(path, encoding="ascii") as f:
                runs += [Run(int(took_us) / 1e6 if took_us.isdigit() else None, int(end_s) + int(end_us) / 1e6, int(retries))
                         for _, _, took_us, _, end_s, end_us, retries in map(str.split, f)]
            os.remove(path)
        committed = [run for run in runs if run.took_s is not None]
        if not committed:
            raise PostgresError("pgbench completed no transaction")
        start = min(run.end_s - run.took_s for run in committed) + warm_up
        measured = [run for run in committed if start <= run.end_s < start + seconds]
        return {"rate": len(measured) / seconds, "committed": len(committed), "measured": len(measured),
                "conflicts": sum(run.retries for run in measured), "most_attempts": 1 + max(run.retries for run in runs)}

    def rate(self, script, clients, seconds, threads=1, tries=1):
        """How often a second pgbench runs the script. tries: after a deadlock."""
        warm_up = int(clients > FEW_CLIENTS)
        out = self.pgbench(script, clients, seconds + warm_up, threads, "-P", "1", *(["--max-tries=%d" % tries] if tries > 1 else []))
        warm = re.findall(r"progress: .* s, ([\d.]+) tps", out.stderr)[warm_up:] if warm_up else []
        rates = warm or re.findall(r"tps = ([\d.]+)", out.stdout)
        if not rates:
            raise PostgresError("pgbench completed no transaction: %s%s" % (out.stdout, out.stderr))
        return statistics.mean(map(float, rates))

    def stop(self):
        while self.running:
            self.call("pg_ctl", "-D", self.running.pop(), "-s", "-m", "immediate", "stop")
