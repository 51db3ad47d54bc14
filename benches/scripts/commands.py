"""Runs each command of `lookback` on an input of a given size, for `growth.py`.

`schema`, `health`, `completions` and `man` have no input that grows, and `bench` runs for as long as it is told to.
"""

import json
import os
import shlex
import shutil
from collections.abc import Callable
from pathlib import Path
from subprocess import DEVNULL, STDOUT, Popen
from typing import Any, NamedTuple

from meter import ROOT
from server import ENVIRONMENT, definition, import_orders, post, serve, tick, wait_for

KEYS = {**ENVIRONMENT, "AWS_ACCESS_KEY_ID": "111122223333", "PATH": os.environ["PATH"]}


class Usage(NamedTuple):
    """What one run has cost."""

    cpu_s: float
    peak_bytes: int


class Workshop:
    """A program, and a folder for the inputs that several commands share."""

    def __init__(self, program: str, folder: Path) -> None:
        """Use an empty folder."""
        self.program = program
        self.folder = folder

    def run(self, line: str, status: int = 0) -> Usage:
        """Run the program in the folder. It has to end with this status."""
        log = self.folder / "log"
        with log.open("w") as output:
            command = [self.program, *shlex.split(line)]
            process = Popen(command, cwd=self.folder, stdin=DEVNULL, stdout=output, stderr=STDOUT, env=KEYS)
            _, ending, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(ending)
        if process.returncode != status:
            raise RuntimeError(f"{line} has status {process.returncode}:\n{log.read_text()[-2000:]}")
        return Usage(usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024)

    def file(self, name: str, write: Callable[[], object]) -> str:
        """Return the name of a file, which is written on its first use."""
        if not (self.folder / name).exists():
            write()
        return name


class Command(NamedTuple):
    """A command, and the size of its smaller input."""

    few: int
    unit: str
    run: Callable[[Workshop, int], Usage]
    # Whether its job needs memory for the whole input.
    holds_its_input: bool = False


def case(steps: list[dict[str, Any]]) -> str:
    """The text of a case with one table."""
    return json.dumps({"title": "A case", "clauses": ["ITEM-001"], "tables": {"music": {}}, "steps": steps})


def put(number: int) -> dict[str, Any]:
    """A step that writes an item."""
    return {"call": "PutItem", "in": {"TableName": "${music}", "Item": {"pk": {"S": f"item-{number}"}}}}


def check_steps(workshop: Workshop, count: int) -> Usage:
    """Run one long case."""
    (workshop.folder / "long.json").write_text(case([put(number) for number in range(count)]))
    return workshop.run("check --in-process --case-file long.json")


def corpus(workshop: Workshop, count: int) -> str:
    """A corpus of short cases, every other of which fails."""
    folder = workshop.folder / f"corpus-{count}"

    def write() -> None:
        shutil.copytree(ROOT / "corpus", folder, ignore=shutil.ignore_patterns("cases", "targets"))
        (folder / "cases/item").mkdir(parents=True)
        for number in range(count):
            wrong = {"expect": {"error": "ValidationException"}} if number % 2 else {}
            (folder / f"cases/item/case-{number}.json").write_text(case([put(number) | wrong]))

    return workshop.file(folder.name, write)


def check_cases(workshop: Workshop, count: int) -> Usage:
    """Run a corpus, and write every kind of report."""
    reports = f"--json report-{count}.json --html report.html --junit report.xml"
    return workshop.run(f"check --in-process --corpus {corpus(workshop, count)} {reports}", status=1)


def on_report(line: str, status: int = 0) -> Callable[[Workshop, int], Usage]:
    """A command that reads the `{report}` of a `{corpus}`."""

    def run(workshop: Workshop, count: int) -> Usage:
        report = workshop.file(f"report-{count}.json", lambda: check_cases(workshop, count))
        return workshop.run(line.format(report=report, corpus=corpus(workshop, count)), status)

    return run


def soak(workshop: Workshop, seconds: int) -> Usage:
    """Put the reference server under load, and keep the history."""
    (workshop.folder / f"history-{seconds}.jsonl").unlink(missing_ok=True)
    return workshop.run(f"soak --seed 7 --seconds {seconds} --history history-{seconds}.jsonl")


def on_history(verb: str) -> Callable[[Workshop, int], Usage]:
    """A command that reads the history of a soak."""

    def run(workshop: Workshop, seconds: int) -> Usage:
        history = workshop.file(f"history-{seconds}.jsonl", lambda: soak(workshop, seconds))
        return workshop.run(f"history {verb} {history}")

    return run


def drill(workshop: Workshop, items: int) -> Usage:
    """Restore a table, and compare it with an export."""
    with serve(workshop.program, items) as (address, _):
        import_orders(address)
        return workshop.run(f"drill --endpoint http://{address} --region us-east-1 --table orders --bucket drills")


def verify_export(workshop: Workshop, items: int) -> Usage:
    """Compare an export with itself."""
    with serve(workshop.program, items) as (address, folder):
        import_orders(address)
        table = json.loads(post(address, "DescribeTable", {"TableName": "orders"}))["Table"]["TableArn"]
        request = {"TableArn": table, "S3Bucket": "drills", "S3Prefix": "exported"}
        arn = json.loads(post(address, "ExportTableToPointInTime", request))["ExportDescription"]["ExportArn"]
        wait_for(address, "DescribeExport", {"ExportArn": arn}, "COMPLETED")
        return workshop.run(f"verify-export {folder}/drills/exported --against {folder}/drills/exported --key id")


def sweep(workshop: Workshop, tables: int) -> Usage:
    """Delete the tables of a killed run."""
    with serve(workshop.program, 0, "--single-account") as (address, _):
        for number in range(tables):
            post(address, "CreateTable", definition(f"lb-myn92e0l0q-{number}-music"))
        tick(address, 60)
        usage = workshop.run(f"sweep --endpoint http://{address} --older-than 0s")
        if json.loads(post(address, "ListTables", {}))["TableNames"]:
            raise RuntimeError("sweep has left tables")
        return usage


def rehearse(workshop: Workshop, seeds: int) -> Usage:
    """Rehearse a script that makes one call."""
    request = "--aws-sigv4 aws:amz:us-east-1:dynamodb -u x:x -d {} -H X-Amz-Target:DynamoDB_20120810.ListTables"
    script = f'curl --silent {request} "${{AWS_ENDPOINT_URL:?}}"; true'
    return workshop.run(f"rehearse --seeds {seeds} -- sh -c {shlex.quote(script)}")


def sized(line: str) -> Callable[[Workshop, int], Usage]:
    """A command whose line ends with the size."""
    return lambda workshop, size: workshop.run(f"{line} {size}")


COMMANDS = {
    "check-steps": Command(1000, "steps", check_steps, holds_its_input=True),
    "check-cases": Command(300, "cases", check_cases, holds_its_input=True),
    "cases": Command(300, "cases", on_report("cases --corpus {corpus}"), holds_its_input=True),
    "compare": Command(300, "cases", on_report("compare {report} {report}"), holds_its_input=True),
    "table": Command(300, "cases", on_report("table --corpus {corpus} {report}"), holds_its_input=True),
    "triage": Command(300, "cases", on_report("triage {report} --expectations known.json", 1), holds_its_input=True),
    "explore-items": Command(5000, "steps", sized("explore --endpoint model --focus items --seed 7 --steps")),
    "explore-recovery": Command(500, "steps", sized("explore --endpoint model --focus recovery --seed 7 --steps")),
    "simulate-reference": Command(8, "seeds", sized("simulate --jobs 1 --system reference --seeds")),
    "simulate-specimen": Command(8, "seeds", sized("simulate --jobs 1 --system specimen --seeds")),
    "soak": Command(150, "seconds", soak, holds_its_input=True),
    "history-check": Command(150, "seconds", on_history("check"), holds_its_input=True),
    "history-show": Command(150, "seconds", on_history("show"), holds_its_input=True),
    "history-stats": Command(150, "seconds", on_history("stats"), holds_its_input=True),
    # Both keep a digest of each item.
    "drill": Command(30_000, "items", drill, holds_its_input=True),
    "verify-export": Command(30_000, "items", verify_export, holds_its_input=True),
    "sweep": Command(10, "tables", sweep),
    "rehearse": Command(20, "seeds", rehearse),
}
