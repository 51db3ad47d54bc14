"""Follows docs/recovery.md in an empty folder, with the installed wheel, and compares the output."""

import os
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

from lookback_dynamodb import Server

# The command's own output and the number of polls differ between machines.
COMPARED = r"^(?:FAIL .*|PASS  \d+ seeds|  when .*|  repeat .*)"


def follow(server: Server) -> None:
    """Exit with a message if a step does not end as the guide shows. `server` catches stray calls."""
    guide = Path(sys.argv[1]).read_text(encoding="utf-8").partition("## Run it in CI")[0]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")} | {
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "AWS_ENDPOINT_URL": server.endpoint_url,
        "AWS_ACCESS_KEY_ID": "dummy",
        "AWS_SECRET_ACCESS_KEY": "dummy",
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    with tempfile.TemporaryDirectory() as folder:

        def run(command: str) -> subprocess.CompletedProcess[str]:
            ended = subprocess.run(shlex.split(command), cwd=folder, env=environment, capture_output=True, text=True)
            print(f"$ {command}\n{ended.stdout}{ended.stderr}", flush=True)
            return ended

        command = ""
        for language, block in re.findall(r"^```(\w+)\n(.*?)^```", guide, re.M | re.S):
            if language == "python":
                Path(folder, re.split("[ ,\n]", block)[1]).write_text(block, encoding="utf-8")
            elif block.startswith("pytest") and run(block).returncode != 0:
                sys.exit("the guide's test fails")
            elif block.startswith("lookback"):
                command = block
            elif language == "text":
                shown = set(re.findall(COMPARED, block, re.M))
                if missing := shown - set(re.findall(COMPARED, run(command).stdout, re.M)):
                    sys.exit(f"the guide shows lines that the command does not print: {missing}")


if __name__ == "__main__":
    with Server() as fallback:
        follow(fallback)
