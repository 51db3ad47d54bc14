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
    command += ["--package", "lookback-conformance"]
    environment = dict(os.environ)
    if "lookback-simulate" in PROGRAMS:
        # The checkout's configuration has this flag, but the user's own flags would replace it.
        command += ["--package", "lookback-simulate"]
        environment["RUSTFLAGS"] = "--cfg madsim"
        environment.pop("CARGO_ENCODED_RUSTFLAGS", None)
    messages = map(json.loads, subprocess.check_output(command, cwd=checkout, env=environment).splitlines())
    return next(Path(message["executable"]).parent for message in messages if message.get("executable"))


class Programs(BuildHookInterface[Any]):
    """Installs the programs side by side, where `lookback simulate` looks for the simulation."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Add the programs, and mark the wheel as one for this platform and any Python."""
        ready = os.environ.get("LOOKBACK_PROGRAMS")
        folder = Path(ready) if ready else build(Path(self.root).parents[2])
        # The wheel for an older C library has no simulation.
        for name in [PROGRAMS[0], *(name for name in PROGRAMS[1:] if (folder / name).exists())]:
            build_data["shared_scripts"][str((folder / name).resolve(strict=True))] = name
        platform = next(tag for tag in platform_tags() if not tag.startswith(("manylinux", "musllinux")))
        build_data.update(pure_python=False, tag=f"py3-none-{platform}")
