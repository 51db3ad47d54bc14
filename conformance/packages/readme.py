"""Runs the README's commands and Python examples in an empty folder, with the wheel that this Python has installed.

A reference server stands in for the reader's service and bucket. Without --unabridged, long runs are shortened.
"""

import argparse
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from lookback_dynamodb import Server

SHORTER = {"--minutes": "0.01", "--seconds": "2", "--seeds": "1", "--steps": "20"}
UNDECIDED = 3


def commands(readme: str) -> Iterator[list[str]]:
    """Yield the commands of `lookback`. Any other one needs a checkout, and its line or paragraph must say so."""
    for block in re.finditer(r"^```sh\n(.*?)^```", readme, re.M | re.S):
        introduction = readme[: block.start()].rstrip().rpartition("\n\n")[2]
        for line in block[1].replace("\\\n", " ").splitlines():
            words = shlex.split(line, comments=True)
            if words[:1] == ["lookback"] and "checkout" not in line:
                yield words
            elif words and "checkout" not in introduction + line:
                sys.exit(f"the README does not say that this needs a checkout: {line}")


def export(server: Server) -> str:
    """Export a table and return the export's address."""
    db = server.client("dynamodb")
    server.client("s3").create_bucket(Bucket="nightly")
    table = db.create_table(
        TableName="orders",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
    )
    server.advance(hours=1)
    recovery = {"PointInTimeRecoveryEnabled": True}
    db.update_continuous_backups(TableName="orders", PointInTimeRecoverySpecification=recovery)
    db.put_item(TableName="orders", Item={"id": {"S": "1"}})
    server.advance(hours=1)
    started = db.export_table_to_point_in_time(TableArn=table["TableDescription"]["TableArn"], S3Bucket="nightly")
    arn = started["ExportDescription"]["ExportArn"]
    while db.describe_export(ExportArn=arn)["ExportDescription"]["ExportStatus"] == "IN_PROGRESS":
        server.advance(minutes=10)
    return f"s3://nightly/AWSDynamoDB/{arn.rpartition('/')[2]}"


def abridged(words: list[str]) -> list[str]:
    """Return the same command with less work."""
    shorter = [SHORTER.get(option, word) for option, word in zip(["", *words], words, strict=False)]
    is_whole_catalogue = words[1:2] == ["check"] and not {"--case", "--filter", "--level", "smoke"} & set(words)
    return [*shorter, "--filter", "backup-create/copies-*"] if is_whole_catalogue else shorter


def run(words: list[str], folder: str) -> bool:
    """Run a command against a new server and return whether it succeeded."""
    if "--aws" in words:
        sys.exit(f"a test must not reach AWS: {shlex.join(words)}")
    with Server(clock="real") as server:
        words = [server.endpoint_url if re.match("https?://", word) else word for word in words]
        words = ["lookback serve --port {port}" if "{port}" in word else word for word in words]
        words = [export(server) if word.startswith("s3://") else word for word in words]
        environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")} | {
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "AWS_ENDPOINT_URL": server.endpoint_url,
            "AWS_ACCESS_KEY_ID": "111122223333",
            "AWS_SECRET_ACCESS_KEY": "dummy",
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        started_s = time.monotonic()
        ended = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True)
    print(f"status {ended.returncode} after {time.monotonic() - started_s:.0f} s: {shlex.join(words)}", flush=True)
    # The search over a concurrent history is bounded.
    may_be_undecided = words[1:2] in (["soak"], ["history"]) and "--sql" not in words
    succeeded = ended.returncode == 0 or (ended.returncode == UNDECIDED and may_be_undecided)
    if not succeeded:
        print(ended.stdout, ended.stderr)
    return succeeded


def main() -> int:
    """Return 0 if everything ran."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("readme", type=Path)
    parser.add_argument("--unabridged", action="store_true")
    options = parser.parse_args()
    readme = options.readme.read_text(encoding="utf-8")
    with tempfile.TemporaryDirectory() as folder:
        results = [run(words if options.unabridged else abridged(words), folder) for words in commands(readme)]
        if not results:
            sys.exit("the README has no commands")
        for example in re.findall(r"^```python\n(.*?)^```", readme, re.M | re.S):
            Path(folder, "test_readme.py").write_text(example, encoding="utf-8")
            results.append(run([sys.executable, "-m", "pytest", "test_readme.py"], folder))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
