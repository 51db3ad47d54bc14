//! Streaming uploads. An object becomes visible only when its upload finishes.

use std::io::Write;
use std::sync::Arc;

use axum::body::Bytes;
use lookback_formats::{Md5, Md5Writer};
use object_store::ObjectStore;
use object_store::buffered::BufWriter;
use object_store::path::Path;
use tokio::io::AsyncWriteExt;
use tokio::runtime::Handle;

/// Buffer size. Larger objects are uploaded in parts of this size.
const PART_BYTES: usize = 8 * 1024 * 1024;

/// The algorithm of a server-side encryption, such as `aws:kms`, and its KMS key. Objects are stored unencrypted all
/// the same.
pub type Encryption = (String, Option<String>);

/// An object being written.
#[derive(Debug)]
pub struct Upload {
    writer: BufWriter,
    digest: Md5Writer<std::io::Sink>,
    /// The object's LastModified, in microseconds since the Unix epoch. Default: the store's time.
    pub(super) modified_us: Option<i64>,
    /// The server-side encryption that the object will report.
    pub(crate) encryption: Option<Encryption>,
}

impl Upload {
    /// Starts an upload to `path`.
    pub(super) fn new(store: Arc<dyn ObjectStore>, path: Path) -> Self {
        Self {
            writer: BufWriter::with_capacity(store, path, PART_BYTES).with_max_concurrency(2),
            digest: Md5Writer::new(std::io::sink()),
            modified_us: None,
            encryption: None,
        }
    }

    /// Adds bytes.
    ///
    /// # Errors
    /// The store is full or unreachable. The caller should abort the upload.
    pub async fn write(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        self.digest.write_all(bytes)?;
        // `write_all` would give each object a block of 8 KiB, which a store in memory keeps.
        Ok(self.writer.put(Bytes::copy_from_slice(bytes)).await?)
    }

    /// Makes the object visible and returns its MD5.
    ///
    /// # Errors
    /// The store is full or unreachable.
    pub async fn finish(mut self) -> std::io::Result<Md5> {
        // A failed shutdown cleans up by itself, and `BufWriter` does not allow an abort afterwards.
        self.writer.shutdown().await?;
        Ok(self.digest.finish().1)
    }

    /// Discards the upload.
    pub async fn abort(mut self) {
        // If the cleanup fails, the leftovers are still invisible.
        let _ = self.writer.abort().await;
    }

    /// Wraps the upload in a blocking [`Write`].
    pub fn blocking(self, runtime: Handle) -> BlockingUpload {
        BlockingUpload { upload: self, runtime }
    }
}

/// A blocking adapter for [`Upload`].
#[derive(Debug)]
pub struct BlockingUpload {
    /// The wrapped upload.
    pub upload: Upload,
    runtime: Handle,
}

impl Write for BlockingUpload {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.runtime.block_on(self.upload.write(bytes))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// The ETag of an object that was uploaded in parts with these digests.
pub fn etag_of_parts(digests: &[[u8; 16]]) -> String {
    let digest_of_digests = Md5::of(digests.concat());
    format!("{}-{}", digest_of_digests.to_hex(), digests.len())
}
