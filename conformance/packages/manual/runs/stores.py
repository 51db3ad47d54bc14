"""Examples of the simulation, and of PostgreSQL."""

import os
import shutil
import subprocess
from pathlib import Path

from ..claims import example
from ..pages import Part, require, source
from ..shell import FIGURES, Shell

SHORT_LOAD = "--seed 1 --seconds 0.5 --clients 2"


@example("simulation", "lookback simulate\n", "promises are kept")
def promises(shell: Shell, simulate: Part, sample: Part) -> None:
    """As it is written."""
    shell.compare(shell.run(simulate, 0), sample, FIGURES)


@example("simulation", "--bug restart", "a repeated request", "--plan target", "the connection breaks")
def finding(shell: Shell, bug: Part, report: Part, plan: Part, trace: Part) -> None:
    """The second command reads the plan that the first has saved."""
    shell.compare(shell.run(bug, 1), report)
    shell.compare(shell.run(plan, 1), trace)


@example("simulation", "--system specimen")
def specimen(shell: Shell, swarm: Part) -> None:
    """With fewer seeds."""
    shell.run(swarm, 0, "2 seeds", options="--seeds 2")


@example("simulation", "--save runs", "--meta")
def one_run(shell: Shell, one: Part, meta: Part) -> None:
    """The trace goes to its file."""
    shell.run(one, 0, wrote=["17.html", "17.log", "runs/reference-17.plan.json", "runs/reference-17.jsonl"])
    shell.run(meta, 0, "equal", options="--seeds 1")


@example("simulation", "--regressions", "--shard")
def campaign(shell: Shell, regressions: Part, shard: Part, merge: Part) -> None:
    """All 16 parts run, with a seed each."""
    shell.run(regressions, 0, "2 seeds", options="--seeds 2")
    for number in range(16):
        part = f"part-{number}.json"
        shell.run(shard, 0, wrote=[part], options=f"--seeds 16 --shard {number}/16 --json {part}")
    shell.run(merge, 0, "16 seeds", wrote=["whole.json"])


@example("postgresql", "--sql postgres")
def own_server(shell: Shell, soak: Part) -> None:
    """Its server listens only on a socket in its folder."""
    shell.run(soak, 0, "point-in-time-restore", "verdict   pass", options=SHORT_LOAD)


def start_postgresql(shell: Shell) -> None:
    """Start a server that archives, with the database `lookback` and a socket in the test's folder."""
    # PostgreSQL refuses to run as root, and Debian keeps its programs off the PATH.
    user = "postgres" if os.geteuid() == 0 else None
    folders = [*map(str, sorted(Path("/usr/lib/postgresql").glob("*/bin"))[-1:]), os.environ["PATH"]]
    variables = {"PATH": os.pathsep.join(folders), "PGHOST": str(shell.folder), "PGUSER": "owner"}
    if user:
        shutil.chown(shell.folder, user)

    def sh(script: str) -> None:
        ended = subprocess.run(["sh", "-ec", script], cwd=shell.folder, env=variables, user=user, capture_output=True)
        require(ended.returncode == 0, f"{script}\n{ended.stderr.decode()}")

    sh("""mkdir archive
        initdb -D data -U owner -A trust -N --wal-segsize=1
        printf '%s\\n' "listen_addresses = ''" "unix_socket_directories = '$PGHOST'" 'fsync = off' \\
          'archive_mode = on' "archive_command = 'cp %p $PGHOST/archive/%f'" >> data/postgresql.conf
        pg_ctl start -w -D data -l log""")
    shell.stack.callback(sh, "pg_ctl stop -m immediate -D data")
    sh("createdb lookback")
    shell.export(PGUSER="owner")


@example("postgresql", "ours.toml")
def own_commands(shell: Shell, export: Part, dry_run: Part, soak: Part) -> None:
    """The linked profile, with 2 restores instead of 20, and a user for a run as root."""
    start_postgresql(shell)
    profile = source("docs/data/postgresql-profile.toml").replace("times = 20", "times = 2")
    shell.script("ours.toml", f"user = 'postgres'\n{profile}")
    shell.replace("/var/lib/postgresql", str(shell.folder))
    shell.replace("/var/run/postgresql", str(shell.folder))
    shell.run(export, 0)
    shell.run(dry_run, 0, "pg_basebackup")
    shell.run(soak, 0, "2 point-in-time-restore", "verdict   pass", wrote=["run.html"], options=SHORT_LOAD)
