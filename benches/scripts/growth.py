#!/usr/bin/env python3
"""Finds the requests and commands whose CPU time or memory grows faster than their job, and where an emulator is ahead.

A service gets n and then 10 n of one thing, such as tables, and each time a tour of all operations. A command gets an
input of size n and 10 n. The status is 1 if anything is flagged. Linux only.
"""

import argparse
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager
from pathlib import Path
from typing import NamedTuple

import meter
from commands import COMMANDS, Command, Workshop
from meter import Meter
from things import THINGS, Thing
from tour import prepare, served, tour

PEERS = ["dynalite", "dynoxide", "ministack", "moto", "roto"]
FACTOR = 10
TOURS, EMULATOR_TOURS = 9, 3
# Caches and noise make a request up to this much slower on a larger server.
SLACK = 2.5
# Less than this cannot be told from noise.
NOISE_US, NOISE_BYTES = 20, 4e6
# An emulator gets only as many things as it takes in this time. That is in its favour.
EMULATOR_FILLING_S = 5


class Figures(NamedTuple):
    """What a service costs while it holds some number of one thing."""

    things: int
    # The median of each request.
    cpu_us: dict[str, float]
    # The memory of the things that were added since the figures before.
    added_bytes: int


def measure(service: AbstractContextManager[Meter], thing: Thing) -> list[Figures]:
    """Return the figures at n and at 10 n, or none if the service cannot hold the thing."""
    figures: list[Figures] = []
    with service as server:
        is_emulator = isinstance(server, meter.Emulator)
        prepare(server)
        tour(server, "warm-up")
        if thing.needs not in server.cpu_us:
            return []
        count = 0
        for wanted in [thing.few, FACTOR * thing.few]:
            before_bytes, deadline = server.resident_bytes(), time.monotonic() + EMULATOR_FILLING_S
            while count < wanted and not (is_emulator and time.monotonic() > deadline):
                thing.add(server, count)
                count += 1
            added_bytes = server.resident_bytes() - before_bytes
            server.cpu_us.clear()
            server.is_timing = True
            for number in range(EMULATOR_TOURS if is_emulator else TOURS):
                tour(server, f"tour-{wanted}-{number}")
            server.is_timing = False
            cpu_us = {name: statistics.median(times) for name, times in server.cpu_us.items()}
            figures.append(Figures(count, cpu_us, added_bytes))
    return figures


def growth_gaps(thing: Thing, few: Figures, many: Figures) -> Iterator[str]:
    """What grows faster than its job."""
    for request, time_us in many.cpu_us.items():
        if time_us > NOISE_US + few.cpu_us[request] * SLACK * (FACTOR if request in thing.touched_by else 1):
            yield f"{request}: {few.cpu_us[request]:.0f} µs, and then {time_us:.0f} µs"
    if many.added_bytes > (NOISE_BYTES + few.added_bytes * SLACK) * (FACTOR - 1):
        yield f"memory: {few.added_bytes / 1e6:.0f} MB, and then {many.added_bytes / 1e6:.0f} MB more"


def leads(ours: Figures, theirs: Figures) -> Iterator[str]:
    """Where an emulator is ahead."""
    for request, time_us in theirs.cpu_us.items():
        if time_us + NOISE_US < ours.cpu_us[request]:
            yield f"{request} at {ours.things}: {time_us:.0f} µs, against our {ours.cpu_us[request]:.0f} µs"


def sizes(few: Figures, many: Figures) -> str:
    """How many things a service has held, and the memory of one."""
    each_bytes = many.added_bytes / max(1, many.things - few.things)
    return f"n = {few.things} and {many.things}: {each_bytes:.0f} bytes for one more"


def report(heading: str, gaps: list[str]) -> bool:
    """Print a line of figures and its gaps. Return whether it has any."""
    print(heading, *gaps, sep="\n  FLAGGED ", flush=True)
    return bool(gaps)


def report_thing(options: argparse.Namespace, name: str) -> bool:
    """Measure one thing on each service. Return whether anything is flagged."""
    thing, is_flagged = THINGS[name], False
    over_http = measure(meter.server(options.program), thing)
    timed = {" ".join(it.split()[: 1 + it.startswith("S3") + 2 * it.startswith("AWS")]) for it in over_http[0].cpu_us}
    if untimed := served() - timed:
        sys.exit(f"tour.py has to call {', '.join(sorted(untimed))}")
    interfaces = {"over HTTP": over_http, "in process": measure(meter.in_process(options.in_process), thing)}
    for interface, (few, many) in interfaces.items():
        few_us, many_us = (statistics.median(it.cpu_us.values()) for it in [few, many])
        heading = f"{name} {interface}, {sizes(few, many)}; the median request takes {few_us:.0f} and {many_us:.0f} µs"
        is_flagged |= report(heading, list(growth_gaps(thing, few, many)))
    for peer in options.peer:
        if not (figures := measure(meter.emulator(peer), thing)):
            print(f"{name} on {peer}: not offered")
            continue
        few, many = figures
        ratios = {it: time_us / over_http[1].cpu_us[it] for it, time_us in many.cpu_us.items()}
        closest = min(ratios, key=lambda it: ratios[it])
        heading = (
            f"{name} on {peer}, {sizes(few, many)}; {len(ratios)} requests take"
            f" {statistics.median(ratios.values()):.1f} times our CPU, {closest} {ratios[closest]:.1f} times"
        )
        is_flagged |= report(heading, [*leads(over_http[0], few), *leads(over_http[1], many)])
    return is_flagged


def report_command(workshop: Workshop, name: str, command: Command) -> bool:
    """Measure one command. Return whether anything is flagged."""
    few, many = (command.run(workshop, size) for size in [command.few, FACTOR * command.few])
    heading = (
        f"{name}, {command.few} and {FACTOR * command.few} {command.unit}: {few.cpu_s:.2f} and {many.cpu_s:.2f} CPU s,"
        f" {few.peak_bytes / 1e6:.0f} and {many.peak_bytes / 1e6:.0f} MB"
    )
    # Sorting and caches may double the cost of each unit.
    limits = {
        "CPU time": many.cpu_s / (few.cpu_s * FACTOR * 2),
        "memory": many.peak_bytes / (few.peak_bytes * (FACTOR if command.holds_its_input else SLACK)),
    }
    return report(heading, [it for it, share in limits.items() if share > 1])


def main() -> None:
    """Print the figures, and what is flagged."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help=f"some of: {', '.join([*THINGS, *COMMANDS])}")
    parser.add_argument("--program", default="target/release/lookback")
    parser.add_argument("--in-process", default="target/release/in_process", help="that program of lookback-benches")
    parser.add_argument("--peer", action="append", default=[], choices=PEERS, help="compare requests with this one")
    options = parser.parse_args()
    if unknown := set(options.names) - {*THINGS, *COMMANDS}:
        parser.error(f"there is no thing or command {', '.join(sorted(unknown))}")
    has_things = not options.names or THINGS.keys() & options.names
    for program in [options.program, *([options.in_process] if has_things else [])]:
        if not Path(program).is_file():
            parser.error(f"build {program} first, as docs/CONTRIBUTING.md says")
    flags = [report_thing(options, name) for name in options.names or THINGS if name in THINGS]
    with tempfile.TemporaryDirectory() as folder:
        workshop = Workshop(str(Path(options.program).resolve()), Path(folder))
        flags += [report_command(workshop, it, COMMANDS[it]) for it in options.names or COMMANDS if it in COMMANDS]
    print(f"{sum(flags)} of {len(flags)} things and commands are flagged")
    sys.exit(any(flags))


if __name__ == "__main__":
    main()
