//! The S3 API over HTTP.

use lookback_formats::Md5;

use super::client::{RawResponse, request, round_trip};
use super::start;
use crate::server::Running;
use crate::server::clock::ClockKind;

const CONTENT: &str = "hello";

pub(super) async fn send(server: &Running, line: &str, headers: &[(&str, &str)], body: &[u8]) -> RawResponse {
    send_as("111122223333", "us-east-1", server, line, headers, body).await
}

async fn send_as(
    key: &str,
    region: &str,
    server: &Running,
    line: &str,
    headers: &[(&str, &str)],
    body: &[u8],
) -> RawResponse {
    let signed =
        format!("AWS4-HMAC-SHA256 Credential={key}/20260101/{region}/s3/aws4_request, SignedHeaders=host, Signature=0");
    let mut all_headers = vec![("Authorization", signed.as_str())];
    all_headers.extend_from_slice(headers);
    round_trip(server.addr(), &request(line, &all_headers, body)).await
}

async fn start_with_bucket() -> Running {
    let server = start(ClockKind::Manual).await;
    assert_eq!(send(&server, "PUT /files", &[], b"").await.status, 200);
    server
}

#[tokio::test]
async fn a_bucket_belongs_to_its_creator() {
    let server = start_with_bucket().await;
    assert_eq!(
        send(&server, "PUT /files", &[], b"").await.status,
        200,
        "the owner may create the bucket again in us-east-1"
    );
    for (key, region, code) in
        [("111122223333", "eu-west-1", "BucketAlreadyOwnedByYou"), ("444455556666", "us-east-1", "BucketAlreadyExists")]
    {
        let raw = send_as(key, region, &server, "PUT /files", &[], b"").await;
        assert_eq!(raw.status, 409, "{key} {region}");
        assert!(raw.text().contains(&format!("<Code>{code}</Code>")), "{}", raw.text());
    }
    let owner_buckets = send(&server, "GET /", &[], b"").await.text();
    assert!(owner_buckets.contains("<Name>files</Name>"), "{owner_buckets}");
    let other_account_buckets = send_as("444455556666", "us-east-1", &server, "GET /", &[], b"").await.text();
    assert!(!other_account_buckets.contains("files"), "{other_account_buckets}");
}

#[tokio::test]
async fn preconditions_are_enforced() {
    let server = start_with_bucket().await;
    let etag = format!("\"{}\"", Md5::of(CONTENT).to_hex());
    let other_etag = format!("\"{}\"", Md5::of("other").to_hex());
    for (header, value, status) in [
        ("If-Match", etag.as_str(), 404),
        ("If-None-Match", "*", 200),
        ("If-None-Match", "*", 412),
        ("If-None-Match", &other_etag, 501),
        ("If-Match", &other_etag, 412),
        ("If-Match", &etag, 200),
    ] {
        let raw = send(&server, "PUT /files/lock", &[(header, value)], CONTENT.as_bytes()).await;
        assert_eq!(raw.status, status, "{header}: {value}: {}", raw.text());
    }
    for (header, value, status) in [
        ("If-Match", etag.as_str(), 200),
        ("If-Match", &other_etag, 412),
        ("If-None-Match", &etag, 304),
        ("If-None-Match", &other_etag, 200),
        ("If-Modified-Since", "Fri, 01 Jan 2100 00:00:00 GMT", 304),
        ("If-Unmodified-Since", "Thu, 01 Jan 2015 00:00:00 GMT", 412),
    ] {
        let raw = send(&server, "GET /files/lock", &[(header, value)], b"").await;
        assert_eq!(raw.status, status, "{header}: {value}");
    }
}

#[tokio::test]
async fn a_checksum_mismatch_rejects_the_upload() {
    let server = start_with_bucket().await;
    let (good, bad) = (Md5::of(CONTENT).to_base64(), Md5::of("other").to_base64());
    for (header, value, code) in [
        ("Content-MD5", good.as_str(), None),
        ("Content-MD5", &bad, Some("BadDigest")),
        ("Content-MD5", "short", Some("InvalidDigest")),
        // The CRC-32 of "hello" is 3610a686.
        ("x-amz-checksum-crc32", "NhCmhg==", None),
        ("x-amz-checksum-crc32", "AAAAAA==", Some("BadDigest")),
    ] {
        let key = if code.is_some() { "bad" } else { "good" };
        let line = format!("PUT /files/{key}");
        let raw = send(&server, &line, &[(header, value)], CONTENT.as_bytes()).await;
        match code {
            None => assert_eq!(raw.status, 200, "{header} {value}: {}", raw.text()),
            Some(code) => assert!(raw.text().contains(code), "{header} {value}: {}", raw.text()),
        }
    }
    assert_eq!(send(&server, "GET /files/bad", &[], b"").await.status, 404, "a rejected upload leaves no object");
}

#[tokio::test]
async fn a_trailing_checksum_is_verified() {
    let server = start_with_bucket().await;
    let headers = [
        ("x-amz-content-sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER"),
        ("x-amz-decoded-content-length", "5"),
        ("Content-Encoding", "aws-chunked"),
        ("x-amz-trailer", "x-amz-checksum-crc32"),
    ];
    for (checksum, status) in [("NhCmhg==", 200), ("AAAAAA==", 400)] {
        let body = format!("5\r\n{CONTENT}\r\n0\r\nx-amz-checksum-crc32:{checksum}\r\n\r\n");
        let raw = send(&server, "PUT /files/k", &headers, body.as_bytes()).await;
        assert_eq!(raw.status, status, "{}", raw.text());
    }
}

#[tokio::test]
async fn a_multipart_upload_needs_a_valid_part_list() {
    let server = start_with_bucket().await;
    let created = send(&server, "POST /files/big?uploads", &[], b"").await.text();
    let (_, rest) = created.split_once("<UploadId>").unwrap();
    let id = rest.split('<').next().unwrap();
    let large = vec![b'x'; 5 * 1024 * 1024];
    for (number, body) in [(1, large.as_slice()), (2, b"end"), (3, b"more")] {
        let line = format!("PUT /files/big?partNumber={number}&uploadId={id}");
        assert_eq!(send(&server, &line, &[], body).await.status, 200);
    }
    let line = format!("PUT /files/big?partNumber=0&uploadId={id}");
    assert!(send(&server, &line, &[], b"").await.text().contains("InvalidArgument"));
    let part = |number: u32, bytes: &[u8]| {
        let etag = Md5::of(bytes).to_hex();
        format!("<Part><PartNumber>{number}</PartNumber><ETag>\"{etag}\"</ETag></Part>")
    };
    let (part_1, part_2, part_3) = (part(1, &large), part(2, b"end"), part(3, b"more"));
    let complete = async |key: &str, parts: &[&str]| {
        let list = parts.concat();
        let body = format!("<CompleteMultipartUpload>{list}</CompleteMultipartUpload>");
        let line = format!("POST /files/{key}?uploadId={id}");
        send(&server, &line, &[], body.as_bytes()).await.text()
    };
    for (key, parts, code) in [
        ("other", vec![part_1.as_str()], "NoSuchUpload"),
        ("big", vec![], "MalformedXML"),
        ("big", vec![&part_2, &part_1], "InvalidPartOrder"),
        ("big", vec![&part_1, &part(2, b"END")], "InvalidPart"),
        ("big", vec![&part_1, &part(7, b"end")], "InvalidPart"),
        ("big", vec![&part_1, &part_2, &part_3], "EntityTooSmall"),
        ("big", vec![&part_1, &part_2], "<ETag>"),
    ] {
        let answer = complete(key, &parts).await;
        assert!(answer.contains(code), "{code}: {answer}");
    }
    let last = send(&server, "GET /files/big", &[("Range", "bytes=-3")], b"").await;
    assert_eq!(last.header("content-range"), Some("bytes 5242880-5242882/5242883"));
    assert_eq!(last.text(), "end");
}

#[tokio::test]
async fn a_sigv2_presigned_url_is_routed_to_s3() {
    let server = start_with_bucket().await;
    send(&server, "PUT /files/k", &[], CONTENT.as_bytes()).await;
    let line = "GET /files/k?AWSAccessKeyId=111122223333&Signature=a%2Bb%3D&Expires=1767225600";
    let raw = round_trip(server.addr(), &request(line, &[], b"")).await;
    assert_eq!((raw.status, &*raw.text()), (200, CONTENT));
}

#[tokio::test]
async fn bucket_tags_are_removed_by_deleting_the_tags_or_the_bucket() {
    let server = start_with_bucket().await;
    let tag = "<Tag><Key>a</Key><Value>b</Value></Tag>";
    let body = format!("<Tagging><TagSet>{tag}</TagSet></Tagging>");
    let tags = async || send(&server, "GET /files?tagging", &[], b"").await.text();
    for delete in ["DELETE /files?tagging", "DELETE /files"] {
        send(&server, "PUT /files?tagging", &[], body.as_bytes()).await;
        assert!(tags().await.contains(tag));
        send(&server, delete, &[], b"").await;
        send(&server, "PUT /files", &[], b"").await;
        assert!(tags().await.contains("NoSuchTagSet"), "{delete}");
    }
}

#[tokio::test]
async fn attributes_are_returned_copied_and_replaced_with_their_object() {
    let server = start_with_bucket().await;
    let attributes = [("content-type", "text/csv"), ("x-amz-meta-table", "orders")];
    send(&server, "PUT /files/a", &attributes, CONTENT.as_bytes()).await;
    let source = ("x-amz-copy-source", "files/a");
    for (headers, status) in [
        (&[source][..], 200),
        (&[source, ("if-none-match", "*")], 412),
        (&[source, ("x-amz-copy-source-if-match", "\"0\"")], 412),
        (&[source, ("x-amz-metadata-directive", "MERGE")], 400),
        (&[("x-amz-copy-source", "files/a?versionId=1")], 400),
        (&[("x-amz-copy-source", "files/b")], 400),
        (&[("x-amz-copy-source", "files/missing")], 404),
    ] {
        assert_eq!(send(&server, "PUT /files/b", headers, b"").await.status, status, "{headers:?}");
    }
    let copy = send(&server, "GET /files/b", &[], b"").await;
    assert_eq!(copy.text(), CONTENT);
    send(&server, "PUT /files/a", &[], CONTENT.as_bytes()).await;
    let replaced = send(&server, "GET /files/a", &[], b"").await;
    for (name, value) in attributes {
        assert_eq!(copy.header(name), Some(value));
        assert_ne!(replaced.header(name), Some(value));
    }
}

#[tokio::test]
async fn s3_control_changes_the_tags_that_a_bucket_was_created_with() {
    let server = start(ClockKind::Manual).await;
    let tag = |key| format!("<Tag><Key>{key}</Key><Value>&lt;</Value></Tag>");
    let body = |root, key| format!("<{root}><Tags>{}</Tags></{root}>", tag(key));
    send(&server, "PUT /files", &[], body("CreateBucketConfiguration", "a").as_bytes()).await;
    let control = async |method: &str, query: &str, body: &str| {
        let line = format!("{method} /v20180820/tags/arn%3Aaws%3As3%3A%3A%3Afiles{query}");
        send(&server, &line, &[("x-amz-account-id", "111122223333")], body.as_bytes()).await.text()
    };
    control("POST", "", &body("TagResourceRequest", "b")).await;
    assert!(control("GET", "", "").await.contains(&(tag("a") + &tag("b"))));
    control("DELETE", "?tagKeys=a", "").await;
    let tags = send(&server, "GET /files?tagging", &[], b"").await.text();
    assert!(tags.contains(&format!("<TagSet>{}</TagSet>", tag("b"))), "{tags}");
}

#[tokio::test]
async fn bucket_settings_are_validated_and_deleted_with_their_bucket() {
    let server = start_with_bucket().await;
    let versioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
    let policy = r#"{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"*"}}"#;
    for (line, body, status, text) in [
        ("PUT /files?cors", "<Other/>", 400, "MalformedXML"),
        ("PUT /files?policy", "{", 400, "MalformedPolicy"),
        ("PUT /files?policy", policy, 200, ""),
        ("GET /files/?policy=", "", 200, "Statement"),
        ("PUT /files?versioning", versioning, 200, ""),
        ("GET /files?versioning", "", 200, "Enabled"),
        ("PUT /files?notification", "<NotificationConfiguration/>", 200, ""),
        ("DELETE /files", "", 204, ""),
        ("GET /files?versioning", "", 404, "NoSuchBucket<"),
        ("PUT /files", "", 200, ""),
        ("GET /files?policy", "", 404, "NoSuchBucketPolicy"),
    ] {
        let raw = send(&server, line, &[], body.as_bytes()).await;
        assert!(raw.status == status && raw.text().contains(text), "{line}: {} {}", raw.status, raw.text());
    }
}

#[tokio::test]
async fn an_operation_that_is_not_served_is_not_taken_for_another() {
    let server = start_with_bucket().await;
    let mut statuses = Vec::new();
    for line in [
        "PUT /files/a?renameObject",
        "PUT /files/a?encryption",
        "GET /files?abac",
        "DELETE /files?metadataConfiguration",
    ] {
        statuses.push(send(&server, line, &[], b"").await.status);
    }
    assert_eq!(statuses, [501; 4]);
}
