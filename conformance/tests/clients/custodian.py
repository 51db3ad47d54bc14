"""Tags two of four tables, lets Cloud Custodian back them up, and creates a queue in moto. Started by custodian.sh."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import boto3

TEAMS = {"orders": "shop", "carts": "shop", "events": "data", "scratch": None}
POLICY = {
    "name": "back-up-the-tagged",
    "resource": "aws.dynamodb-table",
    "filters": [{"tag:team": "shop"}],
    "actions": [{"type": "backup", "prefix": "nightly"}],
}

if not os.environ.get("AWS_ENDPOINT_URL", "").startswith("http://127.0.0.1:"):
    sys.exit("run custodian.sh, which starts the servers")
db = boto3.client("dynamodb")
for name, team in TEAMS.items():
    table = db.create_table(
        TableName=name,
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
    )["TableDescription"]
    db.get_waiter("table_exists").wait(TableName=name)
    if team:
        db.tag_resource(ResourceArn=table["TableArn"], Tags=[{"Key": "team", "Value": team}])

with tempfile.TemporaryDirectory() as folder:
    Path(folder, "policy.json").write_text(json.dumps({"policies": [POLICY]}))
    custodian = Path(sys.executable).with_name("custodian")
    subprocess.run([custodian, "run", "--cache-period=0", "-s", "out", "policy.json"], cwd=folder, check=True)
backed_up = sorted(backup["TableName"] for backup in db.list_backups()["BackupSummaries"])
assert backed_up == ["carts", "orders"], backed_up

# Both emulators and the table's ARN name one account.
account = boto3.client("sts").get_caller_identity()["Account"]
queue_url = boto3.client("sqs").create_queue(QueueName="backups")["QueueUrl"]
assert account in queue_url and account in table["TableArn"], (account, queue_url)
print("backed up:", ", ".join(backed_up))
