"""The regressions of real releases that the pages name."""

import re
import subprocess

from ..claims import example
from ..pages import PAGES, ROOT, Part, require, source
from ..shell import Shell

PEER = "conformance/peers/peer"


def gate(shell: Shell, arguments: str, status: int | tuple[int, ...]) -> str:
    """Install two releases, which needs the registry, and return the output of their gate."""
    subprocess.run([ROOT / PEER, "install", *arguments.split()[:3]], check=True)
    if PEER not in shell.own.programs:
        shell.link("conformance")
        shell.own.programs.add(PEER)
    return shell.run(f"{PEER} gate {arguments}", status)


def reds_of(output: str) -> set[str]:
    """Return what the change has returned in each red of a gate."""
    return set(re.findall("^  change +(.*)", output, re.M))


@example("results", "peer gate")
def track_record(shell: Shell, command: Part) -> None:
    """Each release is red unless its regression is a note, and the one with its fix has lost that red."""
    rows = re.findall(r"^\| (\w+ [\d.]+) \| (.*) \| ([\d.]+|not yet) \| `(.*)` \|$", source(PAGES["results"]), re.M)
    require(shell.text(command).removeprefix(f"{PEER} gate ") in [it for *_, it in rows], f"{command}\nis no row")
    for release, what, fixed, arguments in rows:
        name, baseline, change, case = arguments.split()
        require(release == f"{name} {change}", f"the command of {release} gates another release")
        if what.endswith("This is a note."):
            require(" note" in gate(shell, arguments, 0), f"{release} has no note")
            continue
        reds = reds_of(gate(shell, arguments, 1))
        if fixed != "not yet":
            left = reds_of(gate(shell, f"{name} {baseline} {fixed} {case}", (0, 1)))
            require(reds - left, f"{name} {fixed} has not fixed: {reds}")


@example("README", "peer gate", "got worse")
def released_regression(shell: Shell, command: Part, sample: Part) -> None:
    """The README has one row of that table."""
    shell.compare(gate(shell, shell.text(command).removeprefix(f"{PEER} gate "), 1), sample)


@example("ci", "ministack 1.6.4")
def first_screen(shell: Shell, sample: Part) -> None:
    """The whole gate of two releases opens as the guide shows."""
    shell.compare(gate(shell, "ministack 1.5.33 1.6.4", 1), sample)


@example("results", "ministack 1.5.33 --persistent")
def defects_under_faults(shell: Shell, ministack: Part, dynalite: Part, roto: Part) -> None:
    """Each command writes the tests of its rows. A race may be won."""
    rows = re.findall(r"^\| (\w+) \| ([^|]+) \| (\d+) \|$", source(PAGES["results"]), re.M)
    races = ("during ImportTable", "under writes")
    shell.link("conformance")
    for name, command, seed in [("ministack", ministack, 11321), ("dynalite", dynalite, 31815), ("roto", roto, 4711)]:
        subprocess.run([ROOT / PEER, "install", name], check=True)
        titles = [f"FAIL  {title}\n" for emulator, title, _ in rows if emulator == name and not title.endswith(races)]
        require(titles, f"{command}\nhas no row")
        shell.run(command, 1, *titles, options=f"--seed {seed} --regressions {name} --verbose")
