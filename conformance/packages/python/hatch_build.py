"""Puts the programs into the wheel: those of the folder LOOKBACK_PROGRAMS, or else built from this checkout."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from packaging.tags import platform_tags

PROGRAMS = ["lookback.exe"] if os.name == "nt" else ["lookback", "lookback-simulate"]


def build(checkout: Path) -> Path:
    """Build the programs and return their folder."""
    if shutil.which("cargo") is None:
        raise RuntimeError("cargo is not on the PATH: install Rust to build Lookback from a checkout")
    command = ["cargo", "build", "--release", "--locked", "--message-format=json-render-diagnostics"]
    command += ["--package", "lookback-conformance", "--features", "lookback-conformance/sdk"]
    environment = dict(os.environ)
    if "lookback-simulate" in PROGRAMS:
        # The checkout's configuration has this flag, but the user's own flags would replace it.
        command += ["--package", "lookback-simulate"]
        environment["RUSTFLAGS"] = "--cfg madsim"
        environment.pop("CARGO_ENCODED_RUSTFLAGS", None)
    messages = map(json.loads, subprocess.check_output(command, cwd=checkout, env=environment).splitlines())
    return next(Path(message["executable"]).parent for message in messages if message.get("executable"))


def simulation(checkout: Path, folder: Path) -> Path:
    """Return the simulation that belongs to a folder of programs. Cargo's own folder has none before its first use."""
    program = folder / "lookback-simulate"
    if folder.parent == checkout / "target" and shutil.which("cargo"):
        # There, a run compiles the simulation if that is missing or out of date.
        run = ["simulate", "--system", "specimen", "--seeds", "1"]
        subprocess.run([folder / "lookback", *run], check=True, stdout=subprocess.DEVNULL)
    if not program.exists():
        raise RuntimeError(
            f"{program} is missing: copy it there from `cargo build --bin lookback-simulate`, "
            "or set LOOKBACK_WITHOUT_SIMULATION=1 for a package without `lookback simulate`"
        )
    return program


class Programs(BuildHookInterface[Any]):
    """Installs the programs side by side, where `lookback simulate` looks for the simulation."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Add the programs, and mark the wheel as one for this platform and any Python."""
        ready = os.environ.get("LOOKBACK_PROGRAMS")
        checkout = Path(self.root).resolve().parents[2]
        folder = (Path(ready) if ready else build(checkout)).resolve()
        programs = [folder / PROGRAMS[0]]
        # The wheel for an older C library has no simulation.
        if len(PROGRAMS) > 1 and not os.environ.get("LOOKBACK_WITHOUT_SIMULATION"):
            programs.append(simulation(checkout, folder) if ready else folder / PROGRAMS[1])
        for program in programs:
            build_data["shared_scripts"][str(program.resolve(strict=True))] = program.name
        platform = next(tag for tag in platform_tags() if not tag.startswith(("manylinux", "musllinux")))
        build_data.update(pure_python=False, tag=f"py3-none-{platform}")
