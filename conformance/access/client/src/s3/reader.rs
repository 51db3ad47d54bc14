//! Streaming, read-only access to one bucket.

use std::fmt;

use async_trait::async_trait;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsCredentialProvider};
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use url::Url;

use super::connector::Retrying;
use super::store::{configure, error, list};
use crate::partition::regional_url;

/// How paths map to keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum KeyRoot {
    /// The path `a/b` is the key `a/b`.
    Bucket,
    /// The path `a/b` is the key `/a/b`, as an export with the `S3Prefix` `/a` writes it. A path cannot start with a
    /// slash.
    LeadingSlash,
}

impl KeyRoot {
    /// The prefix that turns a path into its S3 key.
    pub fn prefix(self) -> &'static str {
        match self {
            Self::Bucket => "",
            Self::LeadingSlash => "/",
        }
    }
}

/// A read-only [`ObjectStore`] whose listings always end.
#[derive(Debug)]
pub struct BucketReader {
    root: KeyRoot,
    /// For listings.
    bucket: AmazonS3,
    /// For reads: its bucket address ends with the prefix of `root`.
    objects: AmazonS3,
    http: Retrying,
}

impl BucketReader {
    /// Opens a bucket at `endpoint`, or else at AWS. Without credentials, requests are unsigned.
    ///
    /// # Errors
    /// `object_store` rejects the configuration.
    pub fn open(
        endpoint: Option<&Url>,
        region: &str,
        credentials: Option<AwsCredentialProvider>,
        bucket: &str,
        root: KeyRoot,
    ) -> Result<Self> {
        let builder = AmazonS3Builder::new().with_region(region);
        let builder = match credentials {
            Some(credentials) => builder.with_credentials(credentials),
            None => builder.with_skip_signature(true),
        };
        let endpoint = match endpoint {
            Some(url) => url.clone(),
            None => regional_url("s3", region).parse().map_err(error)?,
        };
        let http = Retrying::patient_after_an_answer();
        Ok(Self {
            root,
            bucket: configure(builder.clone(), &endpoint, bucket, &http).build()?,
            objects: configure(builder, &endpoint, &format!("{bucket}{}", root.prefix()), &http).build()?,
            http,
        })
    }

    /// Waits out an outage of up to ten minutes from now on, and not only once the endpoint has responded.
    pub fn be_patient(&self) {
        self.http.be_patient();
    }

    fn key_prefix(&self, folder: Option<&Path>) -> String {
        match folder.filter(|folder| !folder.as_ref().is_empty()) {
            Some(folder) => format!("{}{folder}/", self.root.prefix()),
            None => self.root.prefix().to_owned(),
        }
    }
}

fn read_only<T>() -> Result<T> {
    Err(Error::NotSupported { source: "the bucket is opened read-only".into() })
}

impl fmt::Display for BucketReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.objects.fmt(f)
    }
}

#[async_trait]
impl ObjectStore for BucketReader {
    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        self.objects.get_opts(path, options).await
    }

    fn list(&self, folder: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let (bucket, prefix) = (self.bucket.clone(), self.key_prefix(folder));
        stream::once(async move { list(&bucket, &prefix, None).await })
            .map_ok(|all| stream::iter(all.objects).map(Ok))
            .try_flatten()
            .boxed()
    }

    async fn list_with_delimiter(&self, folder: Option<&Path>) -> Result<ListResult> {
        list(&self.bucket, &self.key_prefix(folder), Some("/")).await
    }

    async fn put_opts(&self, _: &Path, _: PutPayload, _: PutOptions) -> Result<PutResult> {
        read_only()
    }

    async fn put_multipart_opts(&self, _: &Path, _: PutMultipartOptions) -> Result<Box<dyn MultipartUpload>> {
        read_only()
    }

    fn delete_stream(&self, paths: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        paths.map(|_| read_only()).boxed()
    }

    async fn copy_opts(&self, _: &Path, _: &Path, _: CopyOptions) -> Result<()> {
        read_only()
    }
}
