"""Examples of `explore`, `soak` and `history`."""

from ..claims import example
from ..pages import Part
from ..shell import FIGURES, Shell
from .check import ONE_PASSED, PASSED, start_moto

ENDPOINT = "--endpoint http://127.0.0.1:8000"
MOTO = "--start-cmd 'moto_server -H 127.0.0.1 -p {port}'"
NOT_WORSE = "passed: 0 worse"
SHORT_EXPLORE = "--seed 7 --steps 100 --focus items --jobs 1"
# With one client, the search for an order of the calls is never given up.
SHORT_SOAK = "--seed 7 --seconds 200 --clients 1"


@example("README", "lookback explore", "pytest found/")
def saved_test(shell: Shell, explore: Part, sample: Part) -> None:
    """The test that the sample names fails on moto, and passes on the model."""
    shell.peer("moto", "moto_server")
    shell.compare(shell.run(explore, 1), sample)
    shell.pytest("pytest.ini", "")
    test = sample.text.partition(" pytest ")[2].strip()
    shell.run(f"DYNAMODB_ENDPOINT={start_moto(shell)} pytest {test}", 1, "1 failed")
    shell.run(f"DYNAMODB_ENDPOINT={shell.serve().endpoint_url} pytest {test}", 0, "1 passed")


@example("exploration", "--focus recovery --minutes", "FAIL  a restore")
def recovery_programs(shell: Shell, explore: Part, check: Part, sample: Part) -> None:
    """The sample is of moto on a moved clock. The reference server stands for the fixed service."""
    shell.peer("moto", "moto_server")
    found = ["found/point-in-time-missing-items.json"]
    # Lookback would wait in real time for SYSTEM backups, which moto never lists.
    options = "--seed 7 --steps 50 --jobs 1 --small-data --lacks system-backups"
    output = shell.run(explore, 1, wrote=found, options=options)
    shell.compare(output, sample, FIGURES)
    shell.run(check, 1, "FAIL")
    shell.replace(MOTO, ENDPOINT)
    shell.serve()
    shell.run(check, 0, ONE_PASSED, PASSED)


@example("exploration", "--sdk")
def through_the_sdk(shell: Shell, explore: Part) -> None:
    """The SDK parses every response of the reference server."""
    shell.emulator("emulator")
    shell.run(explore, 0, "verdict", options="--seed 7 --steps 50 --jobs 1 --small-data")


@example("exploration", "--faults --persistent")
def faults(shell: Shell, explore: Part) -> None:
    """The reference server keeps nothing through a restart, which is one finding."""
    shell.emulator("emulator")
    options = "--seed 7 --steps 120 --jobs 1 --small-data --shrink 0"
    shell.run(explore, 1, "every table is lost after a clean stop", options=options)


@example("exploration", "--focus items")
def item_programs(shell: Shell, explore: Part) -> None:
    """moto differs from the model."""
    shell.hold(start_moto(shell), 8000)
    shell.run(explore, 1, "FAIL  ", options="--steps 100")


@example("exploration", "--against")
def two_services(shell: Shell, explore: Part) -> None:
    """The reference server beside moto. Without long waits, the programs compare backups."""
    shell.serve()
    shell.hold(start_moto(shell), 5001)
    options = "--seed 7 --steps 10 --small-data --max-wait 2 --shrink 0"
    shell.run(explore, 1, "DIFFERS  only ", "decided by", options=options)


@example("ci", "explored.json")
def known_failures(shell: Shell, explore: Part, soak: Part) -> None:
    """Both services are correct. CI runs each command without its last option."""
    shell.serve()
    shell.emulator("db")
    for command, file, options, verdict in [
        (explore, "explored.json", SHORT_EXPLORE, "verdict"),
        (soak, "soaked.json", SHORT_SOAK, "verdict   pass"),
    ]:
        shell.run(command, 0, wrote=[file], options=options)
        in_ci = shell.text(command).removesuffix(" --update-expectations")
        shell.run(in_ci, 0, verdict, wrote=["junit.xml"], options=f"{options} --junit junit.xml")


@example("soak", "--history run.jsonl", "compared  ")
def load(shell: Shell, soak: Part, faults: Part, sample: Part) -> None:
    """The reference server keeps nothing through a crash, which `--persistent` has to notice."""
    shell.serve()
    shell.run(soak, 0, "verdict   pass", wrote=["run.jsonl", "run.html"], options=SHORT_SOAK)
    shell.emulator("db")
    shell.run(faults, 1, "\nlost ", options=SHORT_SOAK)
    shell.compare(shell.run(f"lookback soak {SHORT_SOAK}", 0), sample, FIGURES)


@example("soak", "--contract snapshot", "2 missing")
def violation(shell: Shell, soak: Part, sample: Part) -> None:
    """As it is written."""
    shell.compare(shell.run(soak, 1), sample, rf"{FIGURES}|plain|indexed")


@example("histories", "history show", '{"history":', '"name": "ours"')
def own_history(shell: Shell, check: Part, by_own: Part, show: Part, history: Part, contract: Part) -> None:
    """The commands get the page's own history and contract."""
    shell.write("run.jsonl", history)
    shell.write("ours.contract.json", contract)
    shell.run(check, 0, "dynamodb")
    shell.run(by_own, 0, "ours")
    shell.run(show, 0, "PutItem")


@example("histories", "corpus/traces/", "violation 1 of 1")
def lost_write(shell: Shell, check: Part, sample: Part) -> None:
    """As it is written."""
    shell.link("corpus")
    shell.compare(shell.run(check, 1), sample)
