"""Calls for the runbook: through boto3, or through a minimal client that starts fast enough for 1,000 seeds."""

import io
import json
import os
import socket

# Only `lookback rehearse` sets this variable, so the runbook cannot start with real credentials by accident.
HOST, PORT = os.environ["LOOKBACK_REHEARSAL_ENDPOINT"].removeprefix("http://").split(":")
# As in the SDKs' standard retry mode.
ATTEMPTS = 3
RETRIED = ("ThrottlingException", "ProvisionedThroughputExceededException", "SlowDown", "Internal", "Connection")
RETRIED += ("ServiceUnavailable",)
BACKUP_ROUTES = {
    "CreateBackupVault": "PUT /backup-vaults/{BackupVaultName}",
    "ListBackupVaults": "GET /backup-vaults/",
    "PutBackupVaultAccessPolicy": "PUT /backup-vaults/{BackupVaultName}/access-policy",
    "ListRecoveryPointsByBackupVault": "GET /backup-vaults/{BackupVaultName}/recovery-points/",
    "StartBackupJob": "PUT /backup-jobs",
    "DescribeBackupJob": "GET /backup-jobs/{BackupJobId}",
    "StartCopyJob": "PUT /copy-jobs",
    "DescribeCopyJob": "GET /copy-jobs/{CopyJobId}",
    "StartRestoreJob": "PUT /restore-jobs",
    "DescribeRestoreJob": "GET /restore-jobs/{RestoreJobId}",
    "PutRestoreValidationResult": "PUT /restore-jobs/{RestoreJobId}/validations",
}


class ServiceError(Exception):
    def __init__(self, operation: str, code: str) -> None:
        super().__init__(f"{operation}: {code}")
        self.code = code


def exchange(line: str, headers: dict[str, str], body: bytes) -> tuple[int, bytes]:
    """Send one request, and return the status and the body of its response."""
    head, body = exchange_whole(line, headers, body)
    return int(head.split()[1]), body


def exchange_whole(line: str, headers: dict[str, str], body: bytes) -> tuple[str, bytes]:
    """Return the head and the body. http.client takes longer to import than the whole runbook takes to run."""
    headers = {"Host": HOST, "Content-Length": str(len(body)), **headers}
    head = f"{line} HTTP/1.0\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    with socket.create_connection((HOST, int(PORT))) as connection:
        connection.sendall(head.encode() + b"\r\n" + body)
        response = connection.makefile("rb").read()
    if not response:
        raise ConnectionResetError
    response_head, _, response_body = response.partition(b"\r\n\r\n")
    return response_head.decode(), response_body


def advance_clock(seconds: float) -> float:
    """Wait on the server's clock, and return its time."""
    return json.loads(exchange("POST /_lookback/clock", {}, json.dumps({"advance_s": seconds}).encode())[1])["now"]


class Client:
    def __init__(self, service: str, *, use_boto3: bool, account: str = "", region: str = "") -> None:
        self.service = service
        self.account = account or os.environ["AWS_ACCESS_KEY_ID"]
        self.region = region or "us-east-1"
        self.sdk = None
        if use_boto3:
            import boto3

            # Without an endpoint, boto3 would call AWS.
            keys = {"aws_access_key_id": self.account, "aws_secret_access_key": "x"}
            self.sdk = boto3.client(service, self.region, endpoint_url=os.environ["AWS_ENDPOINT_URL"], **keys)

    def call(self, operation: str, **request: object) -> dict:
        if self.sdk:
            from botocore import xform_name

            try:
                return getattr(self.sdk, xform_name(operation))(**request)
            except self.sdk.exceptions.ClientError as error:
                raise ServiceError(operation, error.response["Error"]["Code"]) from None
        # An SDK fills this in, and keeps it for its retries.
        if operation == "ExportTableToPointInTime":
            request.setdefault("ClientToken", os.urandom(16).hex())
        for _ in range(ATTEMPTS):
            try:
                result = self.attempt(operation, request)
            except ConnectionError:
                result = "ConnectionError"
            if isinstance(result, dict):
                return result
            if not result.startswith(RETRIED):
                break
        raise ServiceError(operation, result)

    def attempt(self, operation: str, request: dict) -> dict | str:
        """Return the response or the error code."""
        scope = f"{self.account}/20260101/{self.region}/{self.service}/aws4_request"
        headers = {"Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=0"}
        if self.service == "dynamodb":
            headers["X-Amz-Target"] = f"DynamoDB_20120810.{operation}"
            status, body = exchange("POST /", headers, json.dumps(request).encode())
            return json.loads(body or "{}") if status == 200 else json.loads(body)["__type"].rpartition("#")[2]
        if self.service == "backup":
            query = f"?nextToken={request['NextToken']}" if "NextToken" in request else ""
            line = BACKUP_ROUTES[operation].format_map(request) + query
            head, body = exchange_whole(line, headers, json.dumps(request).encode())
            return head.partition("x-amzn-errortype: ")[2].partition("\r")[0] or json.loads(body or "{}")
        if "IfNoneMatch" in request:
            headers["If-None-Match"] = request["IfNoneMatch"]
        line = f"{'GET' if operation == 'GetObject' else 'PUT'} /{request['Bucket']}/{request.get('Key', '')}"
        status, body = exchange(line, headers, request.get("Body", b""))
        return {"Body": io.BytesIO(body)} if status == 200 else body.decode().partition("<Code>")[2].partition("<")[0]
