"""Runs the examples of the manual that are files or calls of the server's routes, with the installed wheel."""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from lookback_dynamodb import Server

DOCS = Path(sys.argv[1])
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")} | {
    "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
    "AWS_ACCESS_KEY_ID": "dummy",
    "AWS_SECRET_ACCESS_KEY": "dummy",
    "AWS_EC2_METADATA_DISABLED": "true",
    "NO_PROXY": "127.0.0.1",
}


def blocks(page: str, language: str, start: str = "") -> list[str]:
    """Return the blocks of a page that are in this language and begin so. There has to be one."""
    text = (DOCS / page).read_text(encoding="utf-8")
    found = [it for it in re.findall(rf"^```{language}\n(.*?)^```", text, re.M | re.S) if it.startswith(start)]
    if not found:
        sys.exit(f"{page} has no such example: {language} {start}")
    return found


def run(command: str, folder: Path, status: int = 0, shown: str = "") -> None:
    """Exit with a message unless a command ends with this status, and prints the text that is shown."""
    ended = subprocess.run(["sh", "-c", command], cwd=folder, env=ENVIRONMENT, input="", capture_output=True, text=True)
    print(f"status {ended.returncode}: {command.strip()}", flush=True)
    if ended.returncode != status or shown not in ended.stdout:
        sys.exit(f"expected status {status} and {shown!r}, got:\n{ended.stdout}{ended.stderr}")


def main(folder: Path) -> None:
    """Run the examples in an empty folder."""
    example = folder / "example.json"
    for case in blocks("cases.md", "json") + blocks("generated-data.md", "json"):
        example.write_text(case, encoding="utf-8")
        run("lookback check --in-process --strict --case-file example.json", folder)
    example.write_text(blocks("rehearse.md", "json")[0], encoding="utf-8")
    run("lookback serve --port 0 --until-eof --replay example.json", folder)
    violation = blocks("histories.md", "sh", "lookback history check corpus/")[0]
    run(violation, DOCS.parent, 1, blocks("histories.md", "text")[0])
    with Server() as server:
        for call in blocks("server.md", "sh", "curl -s "):
            run(call.replace("curl -s", "curl -sf").replace("http://127.0.0.1:8000", server.endpoint_url), folder)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        main(Path(temporary))
