"""Follows docs/ci.md on a copy of ministack, and compares what each command prints with the page.

Usage: LOOKBACK=PROGRAM gate_guide.py
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "conformance/packages"))

from manual import readers  # noqa: E402
from manual.pages import shows  # noqa: E402

# The guide repairs a defect of this release.
RELEASE = "1.5.33"


def installed_ministack() -> Path:
    """Install the guide's release unless it is there, and return the virtual environment that holds it."""
    peer = [ROOT / "conformance/peers/peer", "command", "ministack", RELEASE]
    command = subprocess.run(peer, check=True, capture_output=True, text=True).stdout
    return Path(command.split()[-1]).parents[1]


def follow(folder: Path) -> int:
    """Run each command that the page shows with its output, and return how many outputs differ."""
    peer = installed_ministack()
    shutil.copytree(peer / f"release-{RELEASE}/ministack", folder / "src/ministack")
    (folder / "lookback").symlink_to(Path(os.environ["LOOKBACK"]).resolve())
    environment = os.environ | {
        "PATH": os.pathsep.join([str(folder), str(peer / "bin"), os.environ["PATH"]]),
        "PYTHONPATH": str(folder / "src"),
        "AWS_ACCESS_KEY_ID": "dummy",
        "AWS_SECRET_ACCESS_KEY": "dummy",
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    # Either would change the layout.
    for name in ("CI", "GITHUB_ACTIONS"):
        environment.pop(name, None)
    service = folder / "src/ministack/services/dynamodb.py"
    original = service.read_text(encoding="utf-8")
    place = original.index("    public = ", original.index("def _delete_backup("))
    compared, wrong = 0, 0
    for step in readers.ci_guide():
        fix, command, shown, copy = step.groups()
        if copy:
            subprocess.run(["sh", "-c", copy], cwd=folder, env=environment, check=True)
            continue
        if command is None:
            service.write_text(original[:place] + (fix or "") + original[place:], encoding="utf-8")
            continue
        ended = subprocess.run(["sh", "-c", command], cwd=folder, env=environment, capture_output=True, text=True)
        compared += 1
        if not shows(ended.stdout, shown):
            wrong += 1
            print(f"docs/ci.md shows another output of:\n{command}\n{ended.stdout}{ended.stderr}")
    print(f"{compared - wrong} of {compared} outputs are as docs/ci.md shows them")
    return wrong if compared else 1


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        sys.exit(1 if follow(Path(temporary)) else 0)
