//! Parses the location of an export: a folder, or `s3://bucket/prefix`.

use std::path::Path as FilePath;
use std::sync::Arc;

use lookback_client::s3::{BucketReader, KeyRoot};
use lookback_command::{CommandError, quote};
use object_store::aws::{AwsCredential, AwsCredentialProvider};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ObjectStore, StaticCredentialProvider};
use url::Url;

use crate::Extras;

/// S3 connection settings.
#[derive(Clone, Debug, Default)]
pub struct S3 {
    /// An endpoint other than that of AWS.
    pub endpoint: Option<String>,
    /// Access key, secret key and session token. Without any, requests are not signed.
    pub credentials: Option<(String, String, Option<String>)>,
    /// The region of the bucket.
    pub region: String,
}

/// A folder on disk or in S3.
#[derive(Clone, Debug)]
pub struct ExportLocation {
    /// The file system or the bucket.
    pub store: Arc<dyn ObjectStore>,
    /// The folder's path in the store, without leading or trailing slashes.
    pub folder: String,
    /// The prefix that turns a store path into a location for messages.
    pub shown: String,
    /// The S3 bucket, or `None` for a folder on disk.
    pub bucket: Option<String>,
}

/// Validates an endpoint early, because `object_store` panics on an invalid one.
fn endpoint_url(text: &str) -> Result<Url, CommandError> {
    match Url::parse(text) {
        Ok(url) if matches!(url.scheme(), "http" | "https") => Ok(url),
        _ => Err(CommandError(format!(
            "the S3 endpoint {text:?} is no URL; give --s3-endpoint or AWS_ENDPOINT_URL one such as \
             http://127.0.0.1:9000"
        ))),
    }
}

impl ExportLocation {
    /// Parses a location given by the user.
    ///
    /// # Errors
    /// The folder does not exist, or the address is invalid.
    pub fn find(text: &str, s3: &S3) -> Result<Self, CommandError> {
        Self::find_as(text, s3, None)
    }

    /// Like [`Self::find`], but `provider`, if given, supplies refreshable credentials in place of those in `s3`.
    ///
    /// # Errors
    /// As for [`ExportLocation::find`].
    pub(crate) fn find_as(text: &str, s3: &S3, provider: Option<&AwsCredentialProvider>) -> Result<Self, CommandError> {
        match text.split_once("://") {
            Some(("s3", _)) => Self::in_s3(text, s3, provider, KeyRoot::Bucket, false),
            Some((scheme, _)) => Err(CommandError(format!(
                "{text}: objects are not read through {scheme}; give a folder or s3://BUCKET/PREFIX"
            ))),
            None if text.starts_with("arn:") && !FilePath::new(text).exists() => Err(CommandError(format!(
                "an ARN does not say where the files are; give s3://BUCKET/MANIFEST with the two values of `aws dynamodb \
                 describe-export --export-arn {} --query 'ExportDescription.[S3Bucket,ExportManifest]'`",
                quote(text)
            ))),
            None => Self::on_disk(text),
        }
    }

    /// The locations that `text` may refer to. In S3 there are two, because an export's keys may begin with a slash.
    /// The variant with the slash comes first if the path in `text` has a double slash.
    pub(crate) fn candidates(text: &str, s3: &S3, extras: &Extras) -> Result<Vec<Self>, CommandError> {
        let provider = extras.credentials.as_ref();
        let Some(bucket_and_prefix) = text.strip_prefix("s3://") else {
            return Ok(vec![Self::find_as(text, s3, provider)?]);
        };
        let mut roots = [KeyRoot::Bucket, KeyRoot::LeadingSlash];
        if bucket_and_prefix.contains("//") {
            roots.reverse();
        }
        let open = |root| Self::in_s3(text, s3, provider, root, extras.is_patient);
        roots.into_iter().map(open).collect()
    }

    fn on_disk(text: &str) -> Result<Self, CommandError> {
        let invalid = |reason: &dyn std::fmt::Display| {
            CommandError(format!("{text}: {reason}; give the folder of an export, or one that it lies in"))
        };
        let path_argument = FilePath::new(text);
        // The path of a manifest stands for its folder.
        let folder = match path_argument.file_name() {
            Some(name) if name == "manifest-summary.json" || name == "manifest-files.json" => {
                path_argument.parent().unwrap_or(FilePath::new("."))
            }
            _ => path_argument,
        };
        let folder = if folder.as_os_str().is_empty() { FilePath::new(".") } else { folder };
        let meta = std::fs::metadata(folder).map_err(|error| invalid(&error))?;
        if !meta.is_dir() {
            return Err(invalid(&"this is a file"));
        }
        let path = Path::from_filesystem_path(folder).map_err(|error| invalid(&error))?;
        Ok(Self {
            store: Arc::new(LocalFileSystem::new()),
            folder: path.to_string(),
            shown: "/".to_owned(),
            bucket: None,
        })
    }

    fn in_s3(
        text: &str,
        s3: &S3,
        provider: Option<&AwsCredentialProvider>,
        root: KeyRoot,
        is_patient: bool,
    ) -> Result<Self, CommandError> {
        let invalid =
            |reason: &dyn std::fmt::Display| CommandError(format!("{text}: {reason}; give s3://BUCKET/PREFIX"));
        let path = text.strip_prefix("s3://").unwrap_or(text);
        let (bucket, folder) = path.split_once('/').unwrap_or((path, ""));
        if bucket.is_empty() {
            return Err(invalid(&"there is no bucket in it"));
        }
        let folder = folder
            .strip_suffix("manifest-summary.json")
            .or_else(|| folder.strip_suffix("manifest-files.json"))
            .unwrap_or(folder);
        let folder = Path::parse(folder).map_err(|error| invalid(&error))?;
        let endpoint = s3.endpoint.as_deref().map(endpoint_url).transpose()?;
        let credentials = provider.cloned().or_else(|| {
            let (key_id, secret_key, token) = s3.credentials.clone()?;
            Some(Arc::new(StaticCredentialProvider::new(AwsCredential { key_id, secret_key, token })))
        });
        let store = BucketReader::open(endpoint.as_ref(), &s3.region, credentials, bucket, root);
        let store = store.map_err(|error| invalid(&error))?;
        if is_patient {
            store.be_patient();
        }
        Ok(Self {
            store: Arc::new(store),
            folder: folder.to_string(),
            shown: format!("s3://{bucket}/{}", root.prefix()),
            bucket: Some(bucket.to_owned()),
        })
    }
}
