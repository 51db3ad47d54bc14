"""Plays doors.json with boto3, on whichever server the environment names. The tests of Node.js play the same file.

A step makes a `call` with the input `in`, under the environment's key and region unless it has a `key` or a `region`.
The response must have the values of `expect`, or is asked for again `until` it has them. `keep` names values of the
response, which later steps use as "$name".
"""

import functools
import json
import operator
import re
from pathlib import Path

import boto3
from botocore import xform_name

POLLS_MAX = 20


def at(response, path):
    return functools.reduce(operator.getitem, path.split("."), response)


def play(session):
    @functools.cache
    def client(service, key, region):
        keys = {"aws_access_key_id": key, "aws_secret_access_key": "x"} if key else {}
        created = session.client(service, region_name=region, **keys)
        assert created.meta.endpoint_url.startswith("http://127.0.0.1:"), service
        return created

    kept = {}
    for template in json.loads(Path(__file__).with_suffix(".json").read_text(encoding="utf-8")):
        step = json.loads(re.sub(r'"\$(\w+)"', lambda name: json.dumps(kept[name[1]]), json.dumps(template)))
        service, operation = step["call"].split(".")
        call = getattr(client(service, step.get("key"), step.get("region")), xform_name(operation))
        wanted = step.get("until") or step.get("expect", {})
        for _ in range(POLLS_MAX if "until" in step else 1):
            response = call(**step.get("in", {}))
            if all(at(response, path) == value for path, value in wanted.items()):
                break
        else:
            raise AssertionError(f"{step} got {response}")
        kept.update({name: at(response, path) for name, path in step.get("keep", {}).items()})


if __name__ == "__main__":
    play(boto3.Session())
