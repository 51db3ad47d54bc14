"""Completes the draft of a case in corpus/cases/members/ with all that corpus/api/fields.txt demands of its responses.

Usage: expect.py URL FILE...

URL is a reference server that was started with `--clock manual`. The steps of each draft run there. An `expect` or
`until` that is "$table" becomes the pattern for the server's response, and so does "$restored" in the description of
a restored table. The result is an ordinary case, which is never written again once it is released.
"""

import json
import sys
import urllib.error
import urllib.request
from dataclasses import dataclass
from pathlib import Path
from typing import Any

API = Path(__file__).resolve().parents[3] / "corpus/api"
MODEL = json.loads((API / "shapes.json").read_text())
TOPICS = {"$table": ["response"], "$restored": ["backup", "window", "table", "export", "import"]}
ACCOUNT = "111122223333"
ABSENT = {"$not": {"$any": True}}
# How far a time may lie outside the steps so far. It covers the latency of a call and the rounding of a clock.
CLOCK_MARGIN_S = 300
# Whatever the server is doing has ended after this time.
SETTLING_S = 3600
LINE_CHARS_MAX = 120
# A change may be over at once, or not have begun when it is acknowledged.
OTHER_STATUSES = {
    "CREATING": ["ACTIVE"],
    "UPDATING": ["ACTIVE", "ENABLED"],
    "ACTIVE": ["UPDATING"],
    "ENABLING": ["ENABLED", "ACTIVE", "ENABLE_FAILED"],
    "ENABLED": ["ENABLING", "UPDATING"],
    "DISABLING": ["DISABLED"],
    "IN_PROGRESS": ["COMPLETED", "FAILED"],
}


@dataclass
class Row:
    """A row of the table."""

    comparison: str
    presence: str


def rows_of(operation: str, topics: list[str]) -> dict[str, Row]:
    """Return the rows about the response of an operation, by their whole paths."""
    rows = {}
    prefixes: list[str] = []
    for line in (API / "fields.txt").read_text().splitlines():
        words = line.split()
        if line.startswith("@"):
            roots = [f"{root}/".split("/", 1) for root in words[2:] if words[1] in topics]
            prefixes = [prefix for name, prefix in roots if name == operation]
        elif words and not line.startswith("#"):
            rows |= {prefix + words[0]: Row(words[1], words[2]) for prefix in prefixes}
    return rows


class Draft:
    """A draft whose steps are running on the server."""

    def __init__(self, url: str, prefix: str) -> None:
        self.url = url
        self.variables: dict[str, Any] = {"case": prefix, "partition": "aws", "region": "us-east-1", "account": ACCOUNT}
        self.bound: dict[str, Any] = {}
        self.rows: dict[str, Row] = {}
        self.is_settled = False

    def send(self, path: str, body: str, operation: str = "", method: str = "POST") -> Any:
        """Return the body of the response, whatever its status."""
        scope = f"{ACCOUNT}/20260101/us-east-1/{'dynamodb' if method == 'POST' else 's3'}/aws4_request"
        headers = {
            "Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature={'0' * 64}",
            "Content-Type": "application/x-amz-json-1.0",
            "X-Amz-Date": "20260101T000000Z",
        }
        if operation:
            headers["X-Amz-Target"] = f"DynamoDB_20120810.{operation}"
        request = urllib.request.Request(self.url + path, body.encode(), headers, method=method)
        try:
            with urllib.request.urlopen(request) as response:
                return json.loads(response.read() or "{}")
        except urllib.error.HTTPError as error:
            return json.loads(error.read())

    def wait(self, seconds: float) -> None:
        """Move the clock of the server."""
        self.variables["now"] = self.send("/_lookback/clock", json.dumps({"advance_s": seconds}))["now"]

    def filled(self, template: Any) -> Any:
        """Return a template with the values of its variables."""
        text = json.dumps(template)
        for name, value in (self.variables | self.bound).items():
            text = text.replace(f'"${{{name}}}"', json.dumps(value))
            text = text.replace(f"${{{name}}}", json.dumps(str(value))[1:-1])
        return json.loads(text)

    def complete(self, case: Any) -> None:
        """Run the steps, and write their expectations."""
        for name in case.get("buckets", []):
            self.variables[name] = f"{self.variables['case']}-{name}"
            self.send(f"/{self.variables[name]}", "", method="PUT")
        steps = []
        for step in case["steps"]:
            self.run(step)
            if "${latest}" in json.dumps(step):
                steps.append({"let": {"latest": {"$add": ["${now}", CLOCK_MARGIN_S]}}})
            steps.append(step)
        if "${earliest}" in json.dumps(steps):
            steps.insert(0, {"let": {"earliest": {"$add": ["${now}", -CLOCK_MARGIN_S]}}})
        case["steps"] = steps

    def run(self, step: Any) -> None:
        """Run one step."""
        self.wait(SETTLING_S if "until" in step or "table" in step else step.get("wait_s", 0))
        if "let" in step:
            self.bound |= self.filled(step["let"])
        if "put" in step:
            self.send(self.filled(f"/{step['bucket']}/{step['put']}"), step["text"], method="PUT")
        if "call" not in step:
            return
        response = self.send("/", json.dumps(self.filled(step["in"])), step["call"])
        key = "until" if "until" in step else "expect"
        if isinstance(step.get(key), str):
            if "__type" in response:
                sys.exit(f"{step['call']} is rejected: {response}")
            self.rows = rows_of(step["call"], TOPICS[step[key]]) or rows_of(step["call"], TOPICS["$restored"])
            self.is_settled = key == "until"
            step[key] = {"body": self.pattern(response, MODEL["operations"][step["call"]]["output"], "")}
        for name, pointer in step.get("bind", {}).items():
            value = response
            for segment in pointer.split("/")[1:]:
                value = value[int(segment) if isinstance(value, list) else segment]
            self.bound[name] = value

    def row(self, path: str) -> Row | None:
        """Return the row of a member, or else that of the nearest member around it."""
        while path and path not in self.rows:
            path = path.rpartition("/")[0]
        return self.rows.get(path)

    def pattern(self, value: Any, shape_name: str, path: str) -> Any:
        """Return what a service has to return where the server has returned a value."""
        shape = MODEL["shapes"].get(shape_name.rstrip("!"), {})
        row = self.row(path)
        if shape_name == "AttributeValue":
            return value
        if isinstance(value, list):
            elements = [self.pattern(element, shape["member"], path) for element in value]
            return elements if len(elements) < 2 or path.endswith("HeaderList") else {"$unordered": elements}
        if shape.get("type") == "map":
            entries = {self.template(key): self.pattern(inner, shape["value"], path) for key, inner in value.items()}
            return {"$exactly": entries}
        if isinstance(value, dict):
            members = {name: self.member(value[name], shape["members"][name], f"{path}/{name}") for name in value}
            return {name: pattern for name, pattern in members.items() if pattern is not None}
        return self.scalar(value, shape, path, row.comparison if row else "equal")

    def member(self, value: Any, shape_name: str, path: str) -> Any:
        """Return the pattern of a member, which allows its absence if the table does; None if it is undocumented."""
        path = path.lstrip("/")
        row = self.row(path)
        if row and row.comparison == "undocumented":
            return None
        pattern = self.pattern(value, shape_name, path)
        if row is None:
            return pattern or None
        is_empty = value is False or value in ([], {})
        # Only a table that is not provisioned is known to have a summary of its billing.
        is_default = path.endswith("BillingModeSummary/BillingMode") and value == "PROVISIONED"
        is_open = row.presence in ("active", "settled", "staged") and not self.is_settled
        may_be_left_out = is_empty and row.presence != "literal"
        if row.presence in ("optional", "repeated") or is_open or is_default or may_be_left_out:
            return {"$one_of": [ABSENT, pattern]}
        return pattern

    def scalar(self, value: Any, shape: Any, path: str, comparison: str) -> Any:
        """Return the pattern of a text, a number or a flag."""
        is_time = shape["type"] == "timestamp"
        is_arn = isinstance(value, str) and value.startswith("arn:")
        if comparison == "past":
            return {"$type": "number"}
        if comparison == "statistic":
            return {"$at_least": 0}
        if path.endswith("Status") and not self.is_settled:
            others = [other for other in OTHER_STATUSES.get(value, []) if other in shape["enum"]]
            return {"$one_of": [value, *others]} if others else value
        if not is_time and not is_arn and comparison in ("equal", "count", "status", "entries"):
            return self.template(value)
        # The service chooses the value, and then has to keep it.
        for name in (name for name, known in self.bound.items() if known == value):
            return {"$near": [f"${{{name}}}", 1]} if is_time else f"${{{name}}}"
        if is_time:
            latest = [] if self.is_settled else [{"$at_most": "${latest}"}]
            return {"$all": [{"$at_least": "${earliest}"}, *latest]}
        if path.endswith(("TableArn", "IndexArn")):
            return {"$regex": self.template(value[value.index(":table/") :] + "$")}
        if path.endswith("ClientToken") and self.template(value) != value:
            return self.template(value)
        return {"$type": "string" if isinstance(value, str) else "number"}

    def template(self, value: Any) -> Any:
        """Return a text with variables in place of the names of this run."""
        if not isinstance(value, str):
            return value
        for name, known in reversed(self.variables.items()):
            if str(known).startswith(self.variables["case"]):
                value = value.replace(known, f"${{{name}}}")
        return value


def on_one_line(value: Any) -> str:
    """Return JSON with the spaces of the other cases."""
    if isinstance(value, list):
        return "[" + ", ".join(map(on_one_line, value)) + "]"
    if isinstance(value, dict) and value:
        return "{ " + ", ".join(f"{json.dumps(name)}: {on_one_line(inner)}" for name, inner in value.items()) + " }"
    return json.dumps(value)


def written(value: Any, indent: str = "") -> str:
    """Return JSON in which whatever is short is on one line."""
    line = on_one_line(value)
    if len(indent) + len(line) <= LINE_CHARS_MAX or not isinstance(value, (dict, list)):
        return line
    inner = indent + "  "
    if isinstance(value, list):
        return "[\n" + ",\n".join(inner + written(element, inner) for element in value) + f"\n{indent}]"
    members = [f"{inner}{json.dumps(name)}: {written(member, inner)}" for name, member in value.items()]
    return "{\n" + ",\n".join(members) + f"\n{indent}}}"


if __name__ == "__main__":
    for number, file in enumerate(map(Path, sys.argv[2:])):
        draft = json.loads(file.read_text())
        Draft(sys.argv[1], f"draft-{number}").complete(draft)
        file.write_text(written(draft) + "\n")
