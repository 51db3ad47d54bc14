"""Knows the test of every example, and rejects an example that has none."""

import importlib
import inspect
import pkgutil
from collections.abc import Callable
from dataclasses import dataclass

from . import readers, runs, ties
from .pages import PAGES, Part, block, blocks, require

Test = Callable[..., None]


@dataclass(frozen=True)
class Run:
    """A function that runs parts of a page. `caveat` says what it leaves out."""

    page: str
    test: Test
    parts: tuple[Part, ...]
    caveat: str


RUNS: list[Run] = []


def example(page: str, *texts: str, caveat: str = "") -> Callable[[Test], Test]:
    """Claim the blocks of a page that contain these texts.

    The function gets a `Shell`, and then an argument for each part of the blocks, except those that build.
    """

    def register(test: Test) -> Test:
        parts = tuple(part for text in texts for part in block(page, text).parts if not part.builds)
        wanted = len(inspect.signature(test).parameters) - 1
        listed = "\n".join(map(str, parts))
        require(len(parts) == wanted, f"{listed}\n{test.__module__}.{test.__name__} runs {wanted} parts, not these")
        RUNS.append(Run(page, test, parts, caveat))
        return test

    return register


def claimed() -> dict[Part, str]:
    """Fill `RUNS`, and return what tests each part of the pages."""
    for module in pkgutil.iter_modules(runs.__path__):
        importlib.import_module(f"{runs.__name__}.{module.name}")
    tests = dict([*ties.claims(), *readers.claims()])
    for run in RUNS:
        name = f"run by {run.test.__module__}.{run.test.__name__}"
        tests |= dict.fromkeys(run.parts, f"partly {name}: {run.caveat}" if run.caveat else name)
    parts = [part for page in PAGES for it in blocks(page) for part in it.parts]
    missing = "\n".join(str(part) for part in parts if part not in tests)
    require(not missing, f"{missing}\nno test runs this; add one to conformance/packages/manual/runs/")
    return {part: tests[part] for part in parts}
