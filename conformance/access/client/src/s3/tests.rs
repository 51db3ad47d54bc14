use std::future::ready;
use std::sync::{Arc, Mutex};

use axum::http::StatusCode;
use futures::TryStreamExt;
use object_store::ObjectStore;
use url::Url;

use super::*;
use crate::Identities;

/// Starts a mock S3 that cycles through these responses.
async fn mock(responses: Vec<(u16, String)>) -> Url {
    let responses = Arc::new(Mutex::new(responses.into_iter().cycle()));
    let router = axum::Router::new().fallback(move || {
        let (status, body) = responses.lock().unwrap().next().unwrap();
        ready((StatusCode::from_u16(status).unwrap(), body))
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
    url.parse().unwrap()
}

/// Lists a bucket in every available way, and counts the objects. Each page has one object and the next of these
/// tokens.
async fn list_in_every_way(tokens: &[&str]) -> Vec<Result<usize, String>> {
    fn count<T>(listed: Result<Vec<T>, impl ToString>) -> Result<usize, String> {
        listed.map(|objects| objects.len()).map_err(|error| error.to_string())
    }
    // Some emulators leave out the namespace.
    let page = |token| {
        format!(
            "<ListBucketResult><Contents><Key>k{token}</Key><Size>1</Size>\
         <LastModified>2026-01-01T00:00:00Z</LastModified></Contents>\
         <NextContinuationToken>{token}</NextContinuationToken></ListBucketResult>"
        )
    };
    let url = mock(tokens.iter().map(|token| (200, page(token))).collect()).await;
    let client = S3Client::new(url.as_str(), &Identities::default()).unwrap();
    let mut results =
        vec![count(client.list("files", "k").await), count(S3Endpoint::new(url.clone()).list("files", "k").await)];
    for root in [KeyRoot::Bucket, KeyRoot::LeadingSlash] {
        let reader = BucketReader::open(Some(&url), "us-east-1", None, "files", root).unwrap();
        results.push(count(reader.list(None).try_collect().await));
        results.push(count(reader.list_with_delimiter(None).await.map(|all| all.objects)));
    }
    results
}

#[tokio::test]
async fn a_repeated_continuation_token_ends_every_listing() {
    for tokens in [&["a"][..], &["a", "b", "c"]] {
        for result in list_in_every_way(tokens).await {
            let error = result.unwrap_err();
            assert!(error.contains(&format!("again on page {}", tokens.len() + 1)), "{error}");
        }
    }
}

#[tokio::test]
async fn an_empty_token_marks_the_last_page() {
    assert_eq!(list_in_every_way(&["a", "b", ""]).await, vec![Ok(3); 6]);
}

#[tokio::test]
async fn creating_a_bucket_succeeds_if_an_attempt_with_http_500_took_effect() {
    let exists = "<Error><Code>BucketAlreadyOwnedByYou</Code></Error>";
    let url = mock(vec![(500, String::new()), (409, exists.to_owned())]).await;
    let client = S3Client::new(url.as_str(), &Identities::default()).unwrap();
    assert_eq!(client.create("files").await, Ok(()));
}

#[tokio::test]
async fn a_health_check_instead_of_a_bucket_listing_means_that_there_is_no_s3() {
    let url = mock(vec![(200, "healthy: dynamodb.us-east-1".to_owned())]).await;
    let client = S3Client::new(url.as_str(), &Identities::default()).unwrap();
    assert!(matches!(client.names().await, Err(S3Error::NoS3(_))));
}

#[tokio::test]
async fn a_deletion_fails_for_a_missing_bucket_but_not_for_a_missing_object() {
    for (code, expected) in [("NoSuchKey", Ok(())), ("NoSuchBucket", Err(S3Error::Missing("object k".to_owned())))] {
        let url = mock(vec![(404, format!("<Error><Code>{code}</Code></Error>"))]).await;
        let client = S3Client::new(url.as_str(), &Identities::default()).unwrap();
        assert_eq!(client.delete("files", "k").await, expected);
    }
}
