"""Runs the examples of the users' pages, with the wheel that this Python has installed.

manual/runs/ has the tests, and manual/shell.py says how a command is changed. `--claims` needs no wheel.
"""

import argparse
import multiprocessing
import os
import sys
import tempfile
import traceback
from contextlib import ExitStack
from pathlib import Path

from manual import guard
from manual.claims import RUNS, claimed
from manual.pages import PAGES, Wrong, require
from manual.shell import Shell

# Many examples wait for a real clock.
JOBS = 3


def run(index: int) -> tuple[bool, str]:
    """Run one test in an empty folder, and return whether it passed, and its log."""
    example, failure = RUNS[index], ""
    with ExitStack() as stack:
        shell = Shell(Path(stack.enter_context(tempfile.TemporaryDirectory())).resolve(), stack)
        try:
            example.test(shell, *example.parts)
            unused = "\n".join(str(part) for part in example.parts if part not in shell.used)
            require(not unused, f"{unused}\nthe test has not used this")
            require(not shell.strays, f"requests have missed their server: {shell.strays}")
        except Wrong as wrong:
            failure = str(wrong)
        except Exception:
            failure = traceback.format_exc()
    heading = f"{'FAIL' if failure else 'pass'}  {example.page}: {example.test.__name__}"
    caveats = [f"left out: {example.caveat}"] if example.caveat else []
    return not failure, "\n      ".join([heading, *shell.log, *caveats, *failure.splitlines()])


def main() -> int:
    """Return 0 if every example has a test, and those that were run have passed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="only this page, such as aws or README, or this test")
    parser.add_argument("--claims", action="store_true", help="run nothing, and print what tests each example")
    options = parser.parse_args()
    guard.test()
    claims = claimed()
    if options.claims:
        print(*(f"{part}\n    {test}" for part, test in claims.items()), sep="\n")
        return 0
    names = set(options.names or PAGES)
    unknown = set(options.names) - {name for it in RUNS for name in (it.page, it.test.__name__)}
    require(not unknown, f"nothing is run here for {', '.join(unknown)}; see --claims")
    chosen = [index for index, it in enumerate(RUNS) if names & {it.page, it.test.__name__}]
    # The tests' own clients get their keys and endpoints as arguments.
    for name in [it for it in os.environ if it.startswith("AWS_")]:
        del os.environ[name]
    os.environ.update(AWS_ACCESS_KEY_ID="dummy", AWS_SECRET_ACCESS_KEY="dummy", AWS_EC2_METADATA_DISABLED="true")
    passed = 0
    with multiprocessing.get_context("fork").Pool(JOBS) as pool:
        for has_passed, log in pool.imap_unordered(run, chosen):
            passed += has_passed
            print(log, flush=True)
        pool.close()
        pool.join()
    print(f"{passed} of {len(chosen)} tests of examples have passed")
    return 0 if passed == len(chosen) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Wrong as wrong:
        sys.exit(str(wrong))
