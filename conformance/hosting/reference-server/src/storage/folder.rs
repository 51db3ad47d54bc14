//! Objects as ordinary files, which users also read and copy in by hand.
//!
//! `object_store`'s own local store is unsuitable: it hides names such as `dump#1`, and cannot hold every key of S3.

mod bucket;
mod names;
#[cfg(test)]
mod tests;

use std::fs::{File, Metadata};
use std::io::{self, Seek as _, SeekFrom, Write as _};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use async_trait::async_trait;
use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryFutureExt as _, TryStreamExt as _};
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, GetResultPayload, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    PutMultipartOptions, PutOptions, PutPayload, PutResult, Result, UploadPart,
};
use tempfile::TempPath;
use walkdir::WalkDir;

use super::keys;
pub(super) use bucket::BucketFolder;
use bucket::if_present;

/// An object store in a folder, with one subfolder per bucket. It implements only the operations that [`super::Store`]
/// needs, and expects paths built by [`keys::path`].
#[derive(Clone, Debug)]
pub(crate) struct FolderStore(pub PathBuf);

impl FolderStore {
    /// The ids of the exports in all buckets.
    pub fn export_ids(&self) -> impl Iterator<Item = String> {
        let entries = WalkDir::new(&self.0).follow_links(true).into_iter().flatten();
        entries
            .filter(|entry| entry.path().parent().is_some_and(|parent| parent.ends_with("AWSDynamoDB")))
            .map(|entry| names::to_key_segment(entry.file_name()))
    }

    /// Splits `location` into a bucket folder and a key, and calls `work` with them on a blocking thread.
    async fn with_key<T: Send + 'static>(
        &self,
        location: &Path,
        work: impl FnOnce(BucketFolder, String) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        let (bucket, key) = split_bucket_and_key(location);
        let bucket = BucketFolder(self.0.join(bucket));
        run_blocking(location.clone(), move || work(bucket, key.unwrap_or_default())).await
    }

    fn unsupported(&self, operation: &str) -> Error {
        Error::NotImplemented { operation: operation.to_owned(), implementer: self.to_string() }
    }
}

impl std::fmt::Display for FolderStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "file:{}", self.0.display())
    }
}

/// The bucket of a path, and its key if it has one.
fn split_bucket_and_key(location: &Path) -> (String, Option<String>) {
    let bucket_and_key = keys::key(None, location).unwrap_or_default();
    match bucket_and_key.split_once('/') {
        Some((bucket, key)) => (bucket.to_owned(), Some(key.to_owned())),
        None => (bucket_and_key, None),
    }
}

async fn run_blocking<T: Send + 'static>(
    location: Path,
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T> {
    let result = tokio::task::spawn_blocking(work).await?;
    result.map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => Error::NotFound { path: location.into(), source: error.into() },
        _ => Error::Generic { store: "folder", source: format!("{location}: {error}").into() },
    })
}

fn object_meta(location: Path, file: &Metadata) -> io::Result<ObjectMeta> {
    #[cfg(unix)]
    let inode = std::os::unix::fs::MetadataExt::ino(file);
    #[cfg(not(unix))]
    let inode = 0;
    let (size, modified) = (file.len(), file.modified()?);
    let modified_us = modified.duration_since(UNIX_EPOCH).unwrap_or_default().as_micros();
    Ok(ObjectMeta {
        location,
        last_modified: modified.into(),
        size,
        // Saved annotations use this text to identify a version of the file, so its format must not change.
        e_tag: Some(format!("\"{inode:x}-{modified_us:x}-{size:x}\"")),
        version: None,
    })
}

#[async_trait]
impl ObjectStore for FolderStore {
    async fn put_opts(&self, location: &Path, payload: PutPayload, _: PutOptions) -> Result<PutResult> {
        let mut upload = self.put_multipart_opts(location, PutMultipartOptions::default()).await?;
        upload.put_part(payload).await?;
        upload.complete().await
    }

    async fn put_multipart_opts(&self, location: &Path, _: PutMultipartOptions) -> Result<Box<dyn MultipartUpload>> {
        let staged = self.with_key(location, |bucket, _| bucket.stage()).await?;
        Ok(Box::new(FileUpload {
            store: self.clone(),
            location: location.clone(),
            staged: Arc::new(staged.into_temp_path()),
            length: 0,
        }))
    }

    async fn get_opts(&self, location: &Path, options: GetOptions) -> Result<GetResult> {
        let meta_location = location.clone();
        let open = move |bucket: BucketFolder, key: String| {
            let path = bucket.files(&key).next().ok_or(io::ErrorKind::NotFound)?;
            let file = File::open(&path)?;
            let meta = object_meta(meta_location, &file.metadata()?)?;
            let range = options.range.map(|range| range.as_range(meta.size));
            Ok(GetResult {
                payload: GetResultPayload::File(file, path),
                range: range.unwrap_or(Ok(0..meta.size)).map_err(io::Error::other)?,
                meta,
                attributes: Default::default(),
                extensions: Default::default(),
            })
        };
        self.with_key(location, open).await
    }

    fn delete_stream(&self, locations: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        let store = self.clone();
        let delete = move |location: Path| {
            let store = store.clone();
            async move {
                store.with_key(&location, |bucket, key| bucket.delete(&key)).await?;
                Ok(location)
            }
        };
        locations.and_then(delete).boxed()
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let prefix = prefix.cloned().unwrap_or_default();
        let (name, folder) = split_bucket_and_key(&prefix);
        let bucket = BucketFolder(self.0.join(&name));
        let listed = run_blocking(prefix, move || {
            let mut objects = Vec::new();
            for key in bucket.keys(folder.as_deref())? {
                if let Some(path) = bucket.files(&key).next()
                    && let Some(file) = if_present(path.metadata())?
                {
                    objects.push(object_meta(keys::path(Some(&name), &key), &file)?);
                }
            }
            Ok(stream::iter(objects).map(Ok))
        });
        listed.try_flatten_stream().boxed()
    }

    async fn list_with_delimiter(&self, _: Option<&Path>) -> Result<ListResult> {
        Err(self.unsupported("list_with_delimiter"))
    }

    async fn copy_opts(&self, _: &Path, _: &Path, _: CopyOptions) -> Result<()> {
        Err(self.unsupported("copy"))
    }
}

/// An object that is written to a temporary file. Dropping it deletes that file.
#[derive(Debug)]
struct FileUpload {
    store: FolderStore,
    location: Path,
    staged: Arc<TempPath>,
    length: u64,
}

#[async_trait]
impl MultipartUpload for FileUpload {
    fn put_part(&mut self, part: PutPayload) -> UploadPart {
        let (staged, offset) = (Arc::clone(&self.staged), self.length);
        self.length += part.content_length() as u64;
        // Parts are written concurrently, so each has a file position of its own.
        Box::pin(run_blocking(self.location.clone(), move || {
            let mut file = File::options().write(true).open(&*staged)?;
            file.seek(SeekFrom::Start(offset))?;
            part.iter().try_for_each(|bytes| file.write_all(bytes))
        }))
    }

    async fn complete(&mut self) -> Result<PutResult> {
        let staged = Arc::clone(&self.staged);
        self.store.with_key(&self.location, move |bucket, key| bucket.publish(&staged, &key)).await?;
        Ok(PutResult { e_tag: None, version: None, extensions: Default::default() })
    }

    async fn abort(&mut self) -> Result<()> {
        let staged = Arc::clone(&self.staged);
        run_blocking(self.location.clone(), move || std::fs::remove_file(&*staged)).await
    }
}
