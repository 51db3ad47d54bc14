"""Examples of `lookback check`, and of what reads its reports."""

import json
import select
import socket
import ssl
import subprocess
from contextlib import suppress

from ..claims import example
from ..pages import Part, require
from ..shell import Shell

FEW = "--filter 'backup-create/copies-*'"
PASSED = "nothing unexpected"
ONE_PASSED = ", 1 case in "


def start_moto(shell: Shell) -> str:
    """Start moto, and return its URL."""
    shell.peer("moto", "moto_server")
    return shell.start("moto_server -H 127.0.0.1 --port 5000", 5000)


@example("results", "peer command moto")
def harmful_defect(shell: Shell, check: Part) -> None:
    """The failure is expected of moto, and shown all the same."""
    shell.link("conformance")
    shell.link("corpus")
    shell.run(check, 0, "pitr-restore/never-a-later-put…PutItem…expected…got…rule")


@example("cases", '"$schema"', "--case-file nightly", "> case.sh")
def own_case(shell: Shell, case: Part, in_process: Part, on_service: Part, explain: Part, script: Part) -> None:
    """The page's case passes, and a printed script makes its calls."""
    shell.write("nightly.case.json", case)
    shell.serve_as_aws()
    for check in (in_process, on_service):
        shell.run(check, 0, ONE_PASSED, PASSED, options="--strict")
    shell.run(explain, 0, wrote=["case.sh"])
    # It sends every request to $ENDPOINT.
    shell.own.programs.add("case.sh")
    shell.run(script, 0, "$ aws dynamodb restore-table-from-backup", '"TableStatus": "CREATING"')


@example("cases", "--pytest tests/")
def written_test(shell: Shell, check: Part, pytest: Part) -> None:
    """The test fails on moto, and passes on the reference server."""
    shell.hold(start_moto(shell), 8000)
    shell.pytest("pytest.ini", "")
    test = "tests/test_batch_write_item_rejects_valid_request_with_validation_exception.py"
    shell.run(check, 1, "shrunk to", wrote=[test])
    shell.run(pytest, 1, "1 failed")
    shell.serve()
    shell.run(pytest, 0, "1 passed")


@example("cases", "undoes a deletion")
def case_with_data(shell: Shell, case: Part) -> None:
    """The case passes on the model, and finds that moto ignores the time of a restore."""
    shell.write("own.json", case)
    shell.run("lookback check --in-process --strict --case-file own.json", 0, ONE_PASSED, PASSED)
    shell.peer("moto", "moto_server")
    shell.run("lookback check --start-cmd 'moto_server -H 127.0.0.1 -p {port}' --case-file own.json", 1, "lacks 1 item")


@example("cases", "--filter 'data-*'", '"datasets"')
def generated_data(shell: Shell, check: Part, cases: Part, case: Part) -> None:
    """The page's file stands for two cases."""
    shell.serve()
    shell.run(check, 0, ONE_PASSED, PASSED, options="--filter 'data-backup/story-short'")
    shell.run(cases, 0, "data-backup/situation-backups", "data-import/ion-text")
    shell.write("own.json", case)
    shell.run("lookback check --in-process --strict --case-file own.json", 0, ", 2 cases in ", PASSED)


@example("reports", "--html report.html", "--lacks pitr")
def reports(shell: Shell, check: Part, lacks: Part) -> None:
    """A few cases stand for the catalogue."""
    shell.serve()
    shell.run(check, 0, PASSED, wrote=["report.html", "report.json"], options=FEW)
    shell.run(lacks, 0, "not judged", PASSED, options="--filter '*/minimal-call'")


@example("reports", "FAIL  import/")
def failure(shell: Shell, sample: Part) -> None:
    """The page leaves out the command."""
    shell.peer("moto", "moto_server")
    command = "lookback check --start-cmd 'moto_server -H 127.0.0.1 -p {port}' --case import/csv-with-a-header-line"
    shell.compare(shell.run(command, 1), sample)


@example("verdicts", "--level rewinds")
def level_and_badge(shell: Shell, level: Part) -> None:
    """As it is written."""
    shell.serve()
    shell.run(level, 0, "rewinds", wrote=["badge.json"])
    require("rewinds" in shell.read("badge.json"), f"{level}\nthe badge lacks the level")


@example("ci", "--baseline-endpoint")
def two_services(shell: Shell, check: Part) -> None:
    """The first service is the reference server, and the second is moto."""
    shell.serve()
    shell.hold(start_moto(shell), 5001)
    shell.run(check, 1, "WORSE: ", "DeleteBackup", options="--filter 'backup-delete/answers-*'")


@example("ci", "lookback triage")
def accepted_failure(shell: Shell, triage: Part) -> None:
    """A case that expects something wrong gives `triage` a failure to accept."""
    steps = [{"call": "ListTables", "in": {}, "expect": {"error": "ValidationException"}}]
    shell.write("wrong.json", json.dumps({"title": "Wrong", "clauses": ["BACKUP-DELETE-001"], "steps": steps}))
    shell.run("lookback check --case-file wrong.json --json report.json", 1, "FAIL", wrote=["report.json"])
    shell.run(triage, 0, "file/wrong", wrote=["lookback.json"], typed="our reason\n")
    require("our reason" in shell.read("lookback.json"), f"{triage}\nthe file lacks the reason")


@example("services", "--profile quick", "S3_PORT", "--persistent")
def services(shell: Shell, endpoint: Part, instances: Part, restarts: Part) -> None:
    """The reference server keeps nothing through a crash, which `--persistent` has to notice."""
    shell.serve()
    shell.run(endpoint, 0, PASSED, options=FEW)
    shell.script(
        "service",
        '#!/bin/sh\nlookback serve --port "$S3_PORT" &\n'
        'exec lookback serve --port "$2" --s3 "http://127.0.0.1:$S3_PORT"\n',
    )
    shell.run(instances, 0, ONE_PASSED, PASSED, options="--case export-full/every-item-once")
    shell.emulator("service")
    shell.run(restarts, 1, "FAIL", options="--filter data-backup/story-short")


def serve_tls(shell: Shell, url: str) -> str:
    """Put HTTPS with the certificate `ca.pem` in front of a server, and return its URL."""
    request = "openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out ca.pem -subj /CN=127.0.0.1"
    request += " -addext basicConstraints=critical,CA:FALSE -addext subjectAltName=IP:127.0.0.1"
    subprocess.run(request.split(), cwd=shell.folder, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(shell.folder / "ca.pem", shell.folder / "key.pem")

    def relay(plain: socket.socket) -> None:
        address = ("127.0.0.1", int(url.rpartition(":")[2]))
        with suppress(OSError), context.wrap_socket(plain, True) as client, socket.create_connection(address) as server:
            while True:
                sender = select.select([client, server], [], [])[0][0]
                if not (data := sender.recv(65536)):
                    return
                (server if sender is client else client).sendall(data)

    return f"https://127.0.0.1:{shell.listen(relay)}"


@example("services", "--ca-bundle")
def keys_and_certificates(shell: Shell, check: Part) -> None:
    """The server's certificate is its own authority."""
    shell.hold(serve_tls(shell, shell.serve().endpoint_url), 8443)
    shell.export(SECRET="dummy")
    shell.run(check, 0, PASSED, options=FEW)
