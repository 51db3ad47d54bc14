//! Operations and services that the server does not implement.

use lookback_protocol::wire::OPERATION_NAMES;

use super::client::{authorization, operation, request, round_trip};
use crate::server::{Config, Server};

/// Set `LOOKBACK_UPDATE_DOCS=1` to regenerate the lists in corpus/api/not-served.md.
#[tokio::test]
async fn the_manual_lists_the_operations_that_are_not_served() {
    let server = Server::start(Config::default()).await.unwrap();
    let mut names = Vec::new();
    for name in OPERATION_NAMES {
        let text = round_trip(server.addr(), &operation(name, b"{}")).await.text();
        if text.contains("UnknownOperationException") {
            assert!(text.contains(name), "{text}");
            names.push(format!("`{name}`"));
        }
    }
    check_manual("not-served", &names);

    let routes: serde_json::Value =
        serde_json::from_str(include_str!("../../../../../../corpus/api/routes.json")).unwrap();
    for service in ["backup", "s3"] {
        let signed = authorization("key", "us-east-1").replace("dynamodb", service);
        let mut names = Vec::new();
        for (name, route) in routes[service].as_object().unwrap() {
            // This client expects a body, and the server answers HEAD wherever it answers GET.
            let line = route.as_str().unwrap().replace('*', "name").replace("HEAD", "GET");
            let raw = round_trip(server.addr(), &request(&line, &[("authorization", &signed)], b"")).await;
            if raw.text().contains("Lookback does not serve") {
                names.push(format!("`{name}`"));
            }
        }
        check_manual(&format!("not-served-{service}"), &names);
    }
}

/// Compares the list between two comments of the manual with `names`, or writes it.
fn check_manual(marker: &str, names: &[String]) {
    let lines: Vec<_> = names.chunks(4).map(|names| names.join(", ")).collect();
    let list = format!("\n{}\n", lines.join(",\n"));
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../corpus/api/not-served.md");
    let page = std::fs::read_to_string(path).unwrap();
    let (begin, end) = (&*format!("<!-- {marker} -->"), &*format!("<!-- /{marker} -->"));
    let (before, rest) = page.split_once(begin).unwrap();
    let (listed, after) = rest.split_once(end).unwrap();
    if std::env::var_os("LOOKBACK_UPDATE_DOCS").is_some() {
        std::fs::write(path, [before, begin, &list, end, after].concat()).unwrap();
    } else {
        assert_eq!(listed, list, "run this test with LOOKBACK_UPDATE_DOCS=1");
    }
}

#[tokio::test]
async fn a_request_to_another_service_gets_an_error_in_that_services_protocol() {
    let server = Server::start(Config::default()).await.unwrap();
    let irrelevant_header = ("accept", "*/*");
    for (service, line, header, body, format, expected_text) in [
        ("ssm", "POST /", ("x-amz-target", "AmazonSSM.GetParameter"), "{}", "json", "GetParameter of ssm"),
        (
            "backup",
            "PUT /restore-testing/plans",
            irrelevant_header,
            "{}",
            "json",
            "PUT /restore-testing/plans of AWS Backup",
        ),
        ("sns", "POST /", irrelevant_header, "Action=%3CList", "xml", "&lt;List of sns"),
        ("monitoring", "POST /operation/List", ("smithy-protocol", "rpc-v2-cbor"), "", "cbor", "List of monitoring"),
    ] {
        let signed = authorization("key", "us-east-1").replace("dynamodb", service);
        let raw =
            round_trip(server.addr(), &request(line, &[("authorization", &signed), header], body.as_bytes())).await;
        assert_eq!(raw.status, 400);
        assert!(raw.header("content-type").unwrap().ends_with(format));
        assert!(String::from_utf8_lossy(&raw.body).contains(expected_text), "{expected_text}");
    }
}
