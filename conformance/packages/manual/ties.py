"""Examples that install or compile are not run. Each has to equal what another test installs or builds."""

import re
import shlex
from collections.abc import Iterator

from .pages import INSTALL_BUILD, PAGES, ROOT, USE_BUILD, Part, block, blocks, require, source

PACKAGES = "conformance/packages/test"
WHEEL = "./conformance/packages/python"
GUIDE_TEST = "conformance/tests/clients/gate_guide.py"
RUST_TEST = "conformance/rehearsal/tests/rehearsal/disaster.rs"
OWN_STORE = "sim/examples/own_store/store.rs"
REPLAY = "--test recordings -- --ignored --nocapture"
# For a command: a file, and the text by which that file does the same.
SAME = {
    "cargo run --locked -- check --profile promises": (".ci/run", "cargo run --locked -- check --profile promises &&"),
    USE_BUILD: (".github/workflows/ci.yml", USE_BUILD),
    "cargo test --locked": (".ci/run", "cargo test --locked --profile ci --features slow"),
    "cargo run --release --example own_store": ("sim/Cargo.toml", '[[example]]\nname = "own_store"\ntest = true'),
    f"LOOKBACK_RECORDINGS=/path/to/wire/dynamodb cargo test {REPLAY}": (".ci/run", f"tests {REPLAY}"),
    "python3 -m venv .venv && . .venv/bin/activate": (PACKAGES, "-m venv"),
}


def _has(path: str, text: str, part: Part) -> str:
    require(text in source(path), f"{part}\n{path} does not have: {text}")
    return path


def installation(requirements: list[str], part: Part) -> str:
    """Require that tests install each of these packages, and return those tests."""
    tests = set()
    for name in requirements:
        if name in (WHEEL, f"{WHEEL}[boto3]"):
            _has(f"{WHEEL}/pyproject.toml", "\nboto3 = [", part)
            tests.add(_has(PACKAGES, "s/.*LOOKBACK_PROGRAMS=[^ ]* pip install ", part))
        elif name == "pytest":
            tests.add(_has(PACKAGES, " pytest ", part))
        elif name.startswith("ministack=="):
            # The guide repairs a defect of one release, which need not be the measured one.
            tests.add(_has(GUIDE_TEST, f'RELEASE = "{name.removeprefix("ministack==")}"', part))
        else:
            pinned = f'package="{name}"' if "==" in name else f'package="{name}=='
            tests.add(_has("conformance/peers/peer", pinned, part))
    return " and ".join(sorted(tests))


def _command(part: Part) -> str | None:
    """Return the test that does what a command does."""
    if part.text in SAME:
        return _has(*SAME[part.text], part)
    if folder := re.fullmatch(r"cargo install --locked --path (\S+)( --features sdk|)", part.text):
        return _has(PACKAGES, f'cargo install --quiet --locked --path "$ROOT/{folder[1]}"{folder[2]} --root ', part)
    text = part.text.removeprefix(INSTALL_BUILD)
    return installation(shlex.split(text)[2:], part) if text.startswith("pip install ") else None


def _manifest(part: Part, user: str) -> str:
    """Require that the dependencies are the crates of Lookback that a compiled file uses, at their real paths."""
    names = set()
    for line in part.text.splitlines()[1:]:
        found = re.fullmatch(r'(\S+) = \{ path = "\.\./lookback/(\S+)" \}(?: +# .*)?', line)
        name, folder = found.groups() if found else ("", "")
        require(found and (ROOT / folder / "Cargo.toml").is_file(), f"{part}\nthis leads to no crate: {line}")
        _has(f"{folder}/Cargo.toml", f'[package]\nname = "{name}"\n', part)
        names.add(name.replace("-", "_"))
    used = set(re.findall(r"^use (\w+)", source(user), re.M)) - {"std", "crate"}
    require(names == used, f"{part}\n{user} uses the crates {sorted(used)}")
    return user


def _rust(part: Part) -> str:
    """Require that a test has the same code, apart from comments and layout."""

    def tokens(code: str) -> str:
        return re.sub(r"//.*|\s", "", code).replace(",}", "}")

    require(tokens(part.text) in tokens(source(RUST_TEST)), f"{part}\n{RUST_TEST} has other code")
    return RUST_TEST


def _installations() -> list[Part]:
    """Return the commands in the sentences of the README's section Install."""
    before, _, after = source(PAGES["README"]).partition("\n## Install\n")
    commands = re.findall(r"`([^`]* install [^`]*)`", after.partition("\n## ")[0])
    require(commands, "the README does not say how to install")
    return [Part("README", before.count("\n") + 2, command) for command in commands]


def claims() -> Iterator[tuple[Part, str]]:
    """Yield each part that is tied to another test, with that test."""
    for part in _installations():
        require(_command(part), f"{part}\nno test installs this")
    tied = [(part, _command(part)) for page in PAGES for it in blocks(page) for part in it.parts if part.builds]
    (tests,), (store,) = block("recovery", "[dev-dependencies]").parts, block("simulation", "[dependencies]").parts
    (code,) = block("recovery", "#[tokio::test]").parts
    tied += [(tests, _manifest(tests, RUST_TEST)), (store, _manifest(store, OWN_STORE)), (code, _rust(code))]
    yield from ((part, f"not run, but tied to {test}") for part, test in tied if test)
