//! A drill's folder in a bucket.

use lookback_client::ledger::Resource;
use lookback_client::s3::{S3Error, without_xml};
use lookback_command::CommandError;

use crate::service::Service;

/// The name of the test file that shows whether the bucket allows writes and deletions, and whether it is versioned.
pub const PROBE: &str = "probe";

/// A drill's folder in a bucket.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Folder {
    pub bucket: String,
    /// Ends with a slash.
    pub prefix: String,
}

impl Folder {
    pub fn resource(&self) -> Resource {
        let Self { bucket, prefix } = self.clone();
        Resource::Folder { bucket, prefix }
    }

    /// The ETags of the files whose names start with `start`. A missing bucket counts as empty.
    pub async fn etags(&self, service: &Service, start: &str) -> Result<Vec<String>, CommandError> {
        let prefix = format!("{}{start}", self.prefix);
        match service.s3(|s3| s3.list(&self.bucket, &prefix)).await {
            // The service may ignore the prefix.
            Ok(objects) => Ok(objects.into_iter().filter(|it| it.key.starts_with(&prefix)).map(|it| it.etag).collect()),
            Err(S3Error::Missing(_)) => Ok(Vec::new()),
            Err(error) => Err(s3_error(error)),
        }
    }

    /// Deletes [`PROBE`], which need not exist, and returns whether the bucket keeps old versions.
    pub async fn delete_probe(&self, service: &Service) -> Result<bool, CommandError> {
        let key = format!("{}{PROBE}", self.prefix);
        match service.s3(|s3| s3.delete_versioned(&self.bucket, &key)).await {
            Err(S3Error::Missing(_)) => Ok(false),
            deleted => deleted.map_err(s3_error),
        }
    }
}

pub fn s3_error(error: S3Error) -> CommandError {
    CommandError(without_xml(&error.to_string()))
}
