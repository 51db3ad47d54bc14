"""Prints the results in ./target/criterion as the Markdown table of benches/README.md."""

import json
from pathlib import Path


def duration(ns: float) -> str:
    """Return a time with three significant digits."""
    size, unit = next(it for it in [(1e9, "s"), (1e6, "ms"), (1e3, "µs"), (0, "ns")] if ns >= it[0] * 0.9995)
    return f"{ns / max(size, 1):.3g} {unit}"


print("| benchmark | median CPU time | 95 % confidence interval |\n| --- | ---: | ---: |")
for path in sorted(Path("target/criterion").rglob("new/estimates.json")):
    name = json.loads(path.with_name("benchmark.json").read_bytes())["full_id"]
    median = json.loads(path.read_bytes())["median"]
    low, high = (duration(median["confidence_interval"][it]) for it in ("lower_bound", "upper_bound"))
    print(f"| `{name}` | {duration(median['point_estimate'])} | {low} to {high} |")
