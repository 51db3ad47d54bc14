"""Examples of `bench`."""

from ..claims import example
from ..pages import Part
from ..shell import FIGURES, Shell

RESTORES = "--only RestoreTableFromBackup"
SHORT = "--only GetItem --connections 1 --minutes 0.01"


def builds(shell: Shell, *, main_restore_ms: int, change_restore_ms: int) -> None:
    """Provide two builds. A large difference between their restores gives the same verdict on a busy machine."""
    shell.emulator("main/emulator", f"--throttle off --restore-ms {main_restore_ms}")
    shell.emulator("emulator", f"--throttle off --restore-ms {change_restore_ms}")


@example("bench", "--baseline-cmd", "WORSE")
def slow_restore(shell: Shell, gate: Part, sample: Part) -> None:
    """The change of the sample."""
    builds(shell, main_restore_ms=0, change_restore_ms=300)
    shell.compare(shell.run(gate, 1, options=RESTORES), sample, rf"(?!1 defect| 1 defect| 10 %){FIGURES}")


@example("README", "lookback bench", "times as fast")
def beside_the_reference(shell: Shell, bench: Part, sample: Part) -> None:
    """On a busy machine, a short run may show no difference. It is then repeated for longer."""
    shell.peer("moto", "moto_server")
    for minutes in ("0.3", "1", "4"):
        output = shell.run(bench, 0, options=f"--minutes {minutes}")
        if "times as fast" in output:
            break
    shell.compare(output, sample)


@example("bench", "--peers")
def side_by_side(shell: Shell, endpoints: Part, peers: Part) -> None:
    """One emulator stands for all, of which one would have to be compiled."""
    shell.serve(8000)
    shell.serve(5001)
    shell.run(endpoints, 0, "GetItem", wrote=["bench.html"], options=SHORT)
    shell.link("conformance")
    shell.run(peers, 0, "Lookback", "ministack", "GetItem", options=f"{SHORT} --peer ministack")
