"""A second server stands in for the endpoint of the developer's shell. No call may reach it by accident."""

import os

import pytest
from lookback_dynamodb import Server

pytest_plugins = ["pytester"]

SHELL = Server(single_account=True)
for name in [name for name in os.environ if name.startswith("AWS_")]:
    del os.environ[name]
os.environ.update(
    AWS_ENDPOINT_URL_DYNAMODB=SHELL.endpoint_url,
    AWS_ENDPOINT_URL_S3=SHELL.endpoint_url,
    AWS_ENDPOINT_URL_STS=SHELL.endpoint_url,
    # Keeps a call on this machine even if moto should fail to intercept it.
    https_proxy=SHELL.endpoint_url,
    AWS_ACCESS_KEY_ID="testing",
    AWS_SECRET_ACCESS_KEY="testing",
    AWS_DEFAULT_REGION="us-east-1",
    AWS_EC2_METADATA_DISABLED="true",
    AWS_CONFIG_FILE=os.devnull,
    AWS_SHARED_CREDENTIALS_FILE=os.devnull,
)


@pytest.fixture(scope="session", autouse=True)
def shell():
    with SHELL:
        yield SHELL
        assert SHELL.client().list_tables()["TableNames"] == []
        assert SHELL.client("s3").list_buckets()["Buckets"] == []
