//! Where an export lies, as a user words it: a folder, or `s3://bucket/prefix`.

use std::path::Path as FilePath;
use std::sync::Arc;

use lookback_client::s3::{BucketReader, KeyRoot};
use lookback_command::{NotMade, quote};
use object_store::aws::{AwsCredential, AwsCredentialProvider};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ObjectStore, StaticCredentialProvider};
use url::Url;

/// Who is asked for objects in S3.
#[derive(Clone, Debug, Default)]
pub struct S3 {
    /// An endpoint other than that of AWS.
    pub endpoint: Option<String>,
    /// Access key, secret key and session token. Without any, requests are not signed.
    pub credentials: Option<(String, String, Option<String>)>,
    /// The region of the bucket.
    pub region: String,
}

/// A place with objects.
#[derive(Clone, Debug)]
pub struct Place {
    /// Who has the objects.
    pub store: Arc<dyn ObjectStore>,
    /// The folder that was named, as a path of the store: nothing at its ends.
    pub folder: String,
    /// What goes before a path of the store to tell a user where that is.
    pub shown: String,
    /// The bucket, in S3.
    pub bucket: Option<String>,
}

/// Validates an endpoint early, because `object_store` panics on an invalid one.
fn endpoint_url(text: &str) -> Result<Url, NotMade> {
    match Url::parse(text) {
        Ok(url) if matches!(url.scheme(), "http" | "https") => Ok(url),
        _ => Err(NotMade(format!(
            "the S3 endpoint {text:?} is no URL; give --s3-endpoint or AWS_ENDPOINT_URL one such as \
             http://127.0.0.1:9000"
        ))),
    }
}

impl Place {
    /// The place that a user named.
    ///
    /// # Errors
    /// There is no such folder, or the address cannot be.
    pub fn find(text: &str, s3: &S3) -> Result<Self, NotMade> {
        Self::find_as(text, s3, None)
    }

    /// The same, with credentials that are asked for again before they expire.
    ///
    /// # Errors
    /// As for [`Place::find`].
    pub fn find_as(
        text: &str,
        s3: &S3,
        renewed: Option<&AwsCredentialProvider>,
    ) -> Result<Self, NotMade> {
        match text.split_once("://") {
            Some(("s3", rest)) => Self::in_s3(text, rest, s3, renewed, KeyRoot::Bucket),
            Some((scheme, _)) => Err(NotMade(format!(
                "{text}: objects are not read through {scheme}; give a folder or s3://BUCKET/PREFIX"
            ))),
            None if text.starts_with("arn:") && !FilePath::new(text).exists() => {
                Err(NotMade(format!(
                    "an ARN does not say where the files are; give s3://BUCKET/MANIFEST with the two values of `aws dynamodb \
                 describe-export --export-arn {} --query 'ExportDescription.[S3Bucket,ExportManifest]'`",
                    quote(text)
                )))
            }
            None => Self::on_disk(text),
        }
    }

    /// The places that a name can mean, the literal one first: the keys of an export in S3 may begin with a slash.
    pub(crate) fn candidates(
        text: &str,
        s3: &S3,
        renewed: Option<&AwsCredentialProvider>,
    ) -> Result<Vec<Self>, NotMade> {
        let mut places = vec![Self::find_as(text, s3, renewed)?];
        if let Some(rest) = text.strip_prefix("s3://") {
            places.push(Self::in_s3(text, rest, s3, renewed, KeyRoot::LeadingSlash)?);
            if rest.contains("//") {
                places.reverse();
            }
        }
        Ok(places)
    }

    fn on_disk(text: &str) -> Result<Self, NotMade> {
        let wrong = |why: &dyn std::fmt::Display| {
            NotMade(format!(
                "{text}: {why}; give the folder of an export, or one that it lies in"
            ))
        };
        let named = FilePath::new(text);
        // Whoever names the summary means the export.
        let folder = match named.file_name() {
            Some(name) if name == "manifest-summary.json" || name == "manifest-files.json" => {
                named.parent().unwrap_or(FilePath::new("."))
            }
            _ => named,
        };
        let folder = if folder.as_os_str().is_empty() {
            FilePath::new(".")
        } else {
            folder
        };
        let meta = std::fs::metadata(folder).map_err(|error| wrong(&error))?;
        if !meta.is_dir() {
            return Err(wrong(&"this is a file"));
        }
        let path = Path::from_filesystem_path(folder).map_err(|error| wrong(&error))?;
        Ok(Self {
            store: Arc::new(LocalFileSystem::new()),
            folder: path.to_string(),
            shown: "/".to_owned(),
            bucket: None,
        })
    }

    fn in_s3(
        text: &str,
        rest: &str,
        s3: &S3,
        renewed: Option<&AwsCredentialProvider>,
        root: KeyRoot,
    ) -> Result<Self, NotMade> {
        let wrong = |why: &dyn std::fmt::Display| {
            NotMade(format!("{text}: {why}; give s3://BUCKET/PREFIX"))
        };
        let (bucket, folder) = rest.split_once('/').unwrap_or((rest, ""));
        if bucket.is_empty() {
            return Err(wrong(&"there is no bucket in it"));
        }
        let folder = folder
            .strip_suffix("manifest-summary.json")
            .or_else(|| folder.strip_suffix("manifest-files.json"))
            .unwrap_or(folder);
        let folder = Path::parse(folder).map_err(|error| wrong(&error))?;
        let endpoint = s3.endpoint.as_deref().map(endpoint_url).transpose()?;
        let credentials = renewed.cloned().or_else(|| {
            let (key_id, secret_key, token) = s3.credentials.clone()?;
            Some(Arc::new(StaticCredentialProvider::new(AwsCredential {
                key_id,
                secret_key,
                token,
            })))
        });
        let store = BucketReader::open(endpoint.as_ref(), &s3.region, credentials, bucket, root);
        Ok(Self {
            store: Arc::new(store.map_err(|error| wrong(&error))?),
            folder: folder.to_string(),
            shown: format!("s3://{bucket}/{}", root.prefix()),
            bucket: Some(bucket.to_owned()),
        })
    }
}
