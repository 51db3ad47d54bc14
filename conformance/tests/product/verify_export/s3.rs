//! `verify-export` on exports stored in the reference server's S3.

use std::path::Path;

use indicatif::ProgressBar;
use lookback_client::Identities;
use lookback_client::s3::{Buckets, S3Client};
use lookback_command::CommandError;
use lookback_export_files::place::S3;
use lookback_export_files::{Options, Report, verify};
use lookback_formats::Format;
use lookback_reference_server::server::{Config, Running, Server};
use tempfile::tempdir;
use tokio::runtime::Handle;

use super::fixtures::{finding_locations, full_export, objects, options, table_of_size};
use crate::program::{program, run_to_end};

/// A server, and an export in one of its buckets.
struct Fixture {
    running: Running,
    s3: S3Client,
}

impl Fixture {
    async fn with_export(bucket: &str) -> Self {
        Self::with_export_under_prefix(bucket, "").await
    }

    async fn with_export_under_prefix(bucket: &str, prefix: &str) -> Self {
        let running = Server::start(Config::default()).await.unwrap();
        let s3 = S3Client::new(&running.url(), &Identities::default()).unwrap();
        s3.create(bucket).await.unwrap();
        let folder = tempdir().unwrap();
        full_export(folder.path(), 1, Format::DynamoDbJson, 24, &table_of_size(300));
        for path in objects(folder.path()) {
            let key = path.strip_prefix(folder.path()).unwrap();
            let bytes = std::fs::read(&path).unwrap();
            s3.put(bucket, &format!("{prefix}{}", path_str(key)), bytes).await.unwrap();
        }
        Self { running, s3 }
    }

    async fn run_verify(&self, location: &str) -> Result<Report, CommandError> {
        let options = Options {
            export: location.to_owned(),
            s3: S3 {
                endpoint: Some(self.running.url()),
                credentials: Some(("111122223333".to_owned(), "lookback".to_owned(), None)),
                region: "us-east-1".to_owned(),
            },
            ..options(Path::new("."))
        };
        let runtime = Handle::current();
        let task = tokio::task::spawn_blocking(move || verify(&options, &runtime, &ProgressBar::hidden()));
        task.await.unwrap()
    }
}

fn path_str(path: &Path) -> &str {
    path.to_str().unwrap()
}

const EXPORT_PREFIX: &str = "nightly/AWSDynamoDB/01801640000000-00000001";

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_in_another_bucket_verifies() {
    let fixture = Fixture::with_export("copies").await;
    for location in [format!("s3://copies/{EXPORT_PREFIX}"), "s3://copies/nightly/".to_owned()] {
        let report = fixture.run_verify(&location).await.unwrap();
        assert!(report.sound, "{report:?}");
        assert_eq!(report.exports[0].read.as_ref().unwrap().records, 300);
        assert_eq!(report.exports[0].place, format!("s3://copies/{EXPORT_PREFIX}"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_export_is_found_despite_a_leading_slash_and_folder_markers() {
    for slash in ["", "/"] {
        let fixture = Fixture::with_export_under_prefix("copies", slash).await;
        for marker in ["/", "/data/", "/data_$folder$"] {
            fixture.s3.put("copies", &format!("{slash}{EXPORT_PREFIX}{marker}"), Vec::new()).await.unwrap();
        }
        for location in ["s3://copies", "s3://copies/nightly", &format!("s3://copies//{EXPORT_PREFIX}")] {
            let report = fixture.run_verify(location).await.unwrap();
            assert!(report.sound && report.notes.is_empty(), "{report:?}");
            assert_eq!(report.exports[0].place, format!("s3://copies/{slash}{EXPORT_PREFIX}"));
        }
    }
}

/// AWS_ENDPOINT_URL applies, as it does in other AWS tools.
#[tokio::test(flavor = "multi_thread")]
async fn the_endpoint_of_the_environment_is_used() {
    let fixture = Fixture::with_export("prepared").await;
    let mut command = program();
    command
        .args(["verify-export", &format!("s3://prepared/{EXPORT_PREFIX}")])
        .env("AWS_ENDPOINT_URL", fixture.running.url());
    let output = tokio::task::block_in_place(|| run_to_end(&mut command));
    assert!(output.out.ends_with("\nsound\n"), "{}", output.out);
    assert_eq!(output.status, Some(0));
}

#[test]
fn an_endpoint_that_is_no_url_is_reported() {
    for endpoint in ["127.0.0.1:9000", "http://127.0.0.1:99999", "http://[::1"] {
        let mut command = program();
        command.args(["verify-export", "s3://copies/nightly"]).env("AWS_ENDPOINT_URL", endpoint);
        let output = run_to_end(&mut command);
        assert!(output.err.contains("is no URL"), "{endpoint}: {}", output.err);
        assert_eq!(output.status, Some(2), "{endpoint}");
    }
}

/// The fixture uploads with PutObject, whereas the manifest lists the ETags of multipart uploads.
#[tokio::test(flavor = "multi_thread")]
async fn a_copy_with_other_etags_is_sound_in_the_bucket_that_the_manifest_names() {
    let fixture = Fixture::with_export("demo-bucket").await;
    let location = format!("s3://demo-bucket/{EXPORT_PREFIX}");
    let report = fixture.run_verify(&location).await.unwrap();
    assert!(report.sound, "{}", report.json());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_object_that_is_gone_is_reported() {
    let fixture = Fixture::with_export("copies").await;
    let listed = fixture.s3.list("copies", &format!("{EXPORT_PREFIX}/data/")).await;
    let deleted_key = listed.unwrap()[0].key.clone();
    fixture.s3.delete("copies", &deleted_key).await.unwrap();
    let report = fixture.run_verify(&format!("s3://copies/{EXPORT_PREFIX}")).await.unwrap();
    let name = deleted_key.rsplit('/').next().unwrap().to_owned();
    assert_eq!(finding_locations(&report), [("layout", name, None)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_bucket_cannot_be_verified() {
    let fixture = Fixture::with_export("copies").await;
    let error_message = fixture.run_verify("s3://elsewhere/nightly").await.unwrap_err().0;
    assert!(error_message.contains("s3://elsewhere/nightly: there is no such bucket"), "{error_message}");
}
