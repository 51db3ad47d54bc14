//! Access keys, accounts and assumed roles.

use super::client::{authorization, request, round_trip};
use crate::server::{Accounts, Config, Running, Server};

const SHARED_ACCOUNT: &str = "123456789012";
const OTHER_ACCOUNT: &str = "444455556666";

async fn start(single_account: bool, account: Option<&str>) -> Running {
    let accounts = Accounts { single_account, account: account.map(str::to_owned), is_default: false };
    Server::start(Config { accounts, ..Config::default() }).await.unwrap()
}

/// Sends a request signed for `service` and returns the response body. A DynamoDB request is always CreateTable.
async fn send(server: &Running, access_key: &str, service: &str, method_and_path: &str, body: &str) -> String {
    let authorization_header = authorization(access_key, "us-east-1").replace("dynamodb", service);
    let mut headers = vec![("authorization", &*authorization_header)];
    if service == "dynamodb" {
        headers.push(("x-amz-target", "DynamoDB_20120810.CreateTable"));
    }
    round_trip(server.addr(), &request(method_and_path, &headers, body.as_bytes())).await.text()
}

#[tokio::test]
async fn all_services_agree_on_the_account_of_a_key() {
    let table = r#"{"TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}]}"#;
    for (single_account, shared_account, access_key, expected_account) in [
        (false, Some(SHARED_ACCOUNT), "testing", SHARED_ACCOUNT),
        (false, Some(SHARED_ACCOUNT), OTHER_ACCOUNT, OTHER_ACCOUNT),
        (true, Some(SHARED_ACCOUNT), OTHER_ACCOUNT, SHARED_ACCOUNT),
        (true, None, "testing", "111122223333"),
    ] {
        let server = start(single_account, shared_account).await;
        for (service, body) in [("dynamodb", table), ("sts", "Action=GetCallerIdentity")] {
            let text = send(&server, access_key, service, "POST /", body).await;
            assert!(text.contains(&format!(":{expected_account}:")), "{access_key}: {text}");
        }
        send(&server, access_key, "s3", "PUT /nightly", "").await;
        let buckets = send(&server, expected_account, "s3", "GET /", "").await;
        assert!(buckets.contains("nightly"), "{access_key}: {buckets}");
    }
}

#[tokio::test]
async fn an_assumed_role_uses_its_own_account_unless_a_shared_one_is_set() {
    for (shared_account, session_name, expected_text) in [
        (None, "dr", format!("<AccessKeyId>{OTHER_ACCOUNT}<")),
        (Some(SHARED_ACCOUNT), "dr", format!("<AccessKeyId>{SHARED_ACCOUNT}<")),
        (None, "%3Cdr", "<Code>ValidationError<".to_owned()),
    ] {
        let form = format!(
            "Action=AssumeRole&RoleArn=arn:aws:iam::{OTHER_ACCOUNT}:role%2Fa/dr&RoleSessionName={session_name}"
        );
        let text = send(&start(false, shared_account).await, "k", "sts", "POST /", &form).await;
        assert!(text.contains(&expected_text), "{text}");
    }
}
