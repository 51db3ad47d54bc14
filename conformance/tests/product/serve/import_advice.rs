//! What `lookback serve` advises when an import cannot use an object.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Stdio;
use std::time::Duration;

use lookback_client::{ConnectOptions, Request, Target as _, retry};
use serde_json::json;

use crate::guarded::Guarded;
use crate::program::program;

const LINE: &[u8] = br#"{"Item":{"pk":{"S":"a"}}}"#;

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(bytes).unwrap();
    gzip.finish().unwrap()
}

/// The server's notes on an import of these objects as GZIP.
async fn notes(objects: &[(&str, Vec<u8>)]) -> String {
    let mut command = program();
    command.args(["serve", "--port", "0", "--clock", "manual"]);
    let mut server = Guarded::spawn(command.stdout(Stdio::piped()).stderr(Stdio::piped()));
    let mut lines = BufReader::new(server.child().stdout.take().unwrap()).lines();
    let line = lines.next().unwrap().unwrap();
    let url = line.split_whitespace().find(|it| it.starts_with("http://")).unwrap();
    let target = ConnectOptions::default().connect(url, url).await.unwrap();
    let buckets = target.buckets().unwrap();
    buckets.create("files").await.unwrap();
    for (key, content) in objects {
        buckets.put("files", key, content.clone()).await.unwrap();
    }
    let call = async |operation, input| retry::call(&target, &Request::of(operation, &input)).await.unwrap();
    let table = json!({
        "TableName": "copy",
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        "BillingMode": "PAY_PER_REQUEST",
    });
    let input = json!({
        "S3BucketSource": { "S3Bucket": "files" },
        "InputFormat": "DYNAMODB_JSON",
        "InputCompressionType": "GZIP",
        "ClientToken": "once",
        "TableCreationParameters": table,
    });
    let mut import = call("ImportTable", input).await;
    while import.at("/ImportTableDescription/ImportStatus").unwrap() == "IN_PROGRESS" {
        target.wait(Duration::from_secs(600)).await.unwrap();
        let arn = import.at("/ImportTableDescription/ImportArn");
        import = call("DescribeImport", json!({ "ImportArn": arn })).await;
    }
    server.child().kill().unwrap();
    String::from_utf8(server.output().stderr).unwrap()
}

#[tokio::test]
async fn another_compression_is_advised_only_where_it_helps() {
    let other_compression = "set InputCompressionType";
    let data = ("weekly/AWSDynamoDB/1/data/a.json.gz", gzip(LINE));
    let manifest = ("weekly/AWSDynamoDB/1/manifest-summary.json", br#"{"version":"2020-06-30"}"#.to_vec());
    for (objects, advice) in [
        (vec![data.clone(), manifest], "set S3KeyPrefix to weekly/AWSDynamoDB/1/data/"),
        (vec![("README", b"our exports".to_vec()), data], "a prefix that leaves it out"),
        (vec![("a.json", LINE.to_vec())], other_compression),
    ] {
        let notes = notes(&objects).await;
        assert!(notes.contains(advice), "{notes}");
        assert_eq!(notes.contains(other_compression), advice == other_compression, "{notes}");
    }
}
