"""Builds the wheels of a release, with tags that their programs keep.

    wheels.py build PROGRAMS FOLDER TAG
    wheels.py check WHEEL...

On Linux, `lookback` is static and runs wherever TAG says, while the simulation needs the glibc that it was built with.
So there are two wheels: one with both programs and the tag that auditwheel finds, which pip prefers, and one with TAG
and without the simulation. It needs the packages hatchling, wheel and, on Linux, auditwheel.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from io import BytesIO
from pathlib import Path

PACKAGE = Path(__file__).resolve().parent / "python"


def run(module: str, *arguments: str | Path, **options: object) -> str:
    """Run a Python module, and return its output."""
    return subprocess.check_output([sys.executable, "-m", module, *arguments], text=True, **options)


def glibc(tag: str) -> tuple[int, int] | None:
    """Return the oldest glibc that a tag promises to run on."""
    found = re.match(r"manylinux_(\d+)_(\d+)_", tag)
    return (int(found[1]), int(found[2])) if found else None


def audited_tag(wheel: Path) -> str:
    """Return the most portable tag that auditwheel allows."""
    return json.loads(run("auditwheel", "show", "--json", wheel))["overall_tag"]


def dynamic_programs(wheel: Path) -> list[str]:
    """Return the programs that need a C library."""
    from elftools.elf.elffile import ELFFile  # auditwheel's own dependency

    with zipfile.ZipFile(wheel) as archive:
        programs = {Path(name).name: archive.read(name) for name in archive.namelist() if ".data/scripts/" in name}
    return [name for name, content in programs.items() if any(ELFFile(BytesIO(content)).iter_segments("PT_INTERP"))]


def check(wheel: Path) -> None:
    """Exit with a message if the wheel's programs do not run wherever its Linux tags say."""
    for tag in wheel.stem.rpartition("-")[2].split("."):
        if promised := glibc(tag):
            audited = audited_tag(wheel)
            needed = glibc(audited)
            if not needed or needed > promised or tag.split("_", 3)[3] != audited.split("_", 3)[3]:
                sys.exit(f"{wheel.name} is tagged {tag}, but its programs need {audited}")
        elif tag.startswith("musllinux") and (programs := dynamic_programs(wheel)):
            sys.exit(f"{wheel.name} is tagged {tag}, but {programs[0]} is not static")


def build(programs: Path, folder: Path, tag: str | None) -> None:
    """Add a wheel with these programs to the folder. Without a tag, it gets auditwheel's."""
    with tempfile.TemporaryDirectory() as staged:
        environment = {**os.environ, "LOOKBACK_PROGRAMS": str(programs.resolve())}
        if not (programs / "lookback-simulate").exists():
            environment["LOOKBACK_WITHOUT_SIMULATION"] = "1"
        run("hatchling", "build", "--target", "wheel", "--directory", staged, cwd=PACKAGE, env=environment)
        [wheel] = Path(staged).glob("*.whl")
        run("wheel", "tags", "--remove", "--platform-tag", tag or audited_tag(wheel), wheel)
        [wheel] = Path(staged).glob("*.whl")
        check(wheel)
        folder.mkdir(exist_ok=True)
        print(shutil.move(wheel, folder))


def build_release(programs: Path, folder: Path, tag: str) -> None:
    """Build every wheel for one kind of machine."""
    if "linux" not in tag:
        return build(programs, folder, tag)
    build(programs, folder, None)
    with tempfile.TemporaryDirectory() as alone:
        shutil.copy(programs / "lookback", alone)
        return build(Path(alone), folder, tag)


match sys.argv[1:]:
    case ["build", programs, folder, tag]:
        build_release(Path(programs), Path(folder), tag)
    case ["check", *wheels] if wheels:
        for name in wheels:
            check(Path(name))
    case _:
        sys.exit(__doc__)
