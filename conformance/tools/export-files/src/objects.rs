//! Blocking access to the files of an export.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};

use bytes::{Buf, Bytes};
use futures::{StreamExt, TryStreamExt};
use lookback_client::s3::without_xml;
use lookback_files::limits::FILE;
use object_store::path::Path;
use object_store::{Error, GetResultPayload, ListResult, ObjectStoreExt};
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use super::place::ExportLocation;
use lookback_command::CommandError;
use lookback_command::chain;

/// How many chunks of a download are prefetched.
const PREFETCH_CHUNKS: usize = 16;

/// A blocking reader for the objects at a location.
#[derive(Clone, Debug)]
pub struct Objects {
    /// The store and the folder within it.
    pub place: ExportLocation,
    /// The runtime that drives the store's asynchronous I/O.
    pub runtime: Handle,
}

/// An object's entry in a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedFile {
    /// Its size in bytes.
    pub size: u64,
    /// Its ETag in S3, without quotes.
    pub etag: Option<String>,
}

impl Objects {
    /// Formats a store path for messages.
    pub fn shown(&self, path: &str) -> String {
        // `place.shown` is the prefix: `/` or `s3://BUCKET/`.
        format!("{}{path}", self.place.shown)
    }

    fn read_error(&self, path: &str, error: &Error) -> CommandError {
        let (cause, advice) = match without_xml(&chain(error)) {
            cause if cause.contains("NoSuchBucket") => {
                ("there is no such bucket (NoSuchBucket)".to_owned(), "check its name, and the endpoint")
            }
            cause => (cause, "see that it can be read, and try again"),
        };
        CommandError(format!("cannot read {}: {cause}; {advice}", self.shown(path),))
    }

    fn path(&self, path: &str) -> Result<Path, CommandError> {
        Path::parse(path).map_err(|error| CommandError(format!("{} cannot be read: {error}", self.shown(path))))
    }

    /// Reads a manifest or a checksum file into memory. Returns `None` if it does not exist.
    ///
    /// # Errors
    /// The read fails, or the object exceeds [`FILE`].
    pub(crate) fn read_manifest(&self, path: &str) -> Result<Option<Bytes>, CommandError> {
        let location = self.path(path)?;
        let read = async {
            let object = self.place.store.get(&location).await?;
            match FILE.check(usize::try_from(object.meta.size).unwrap_or(usize::MAX)) {
                Ok(()) => object.bytes().await.map(Ok),
                Err(exceeded) => Ok(Err(exceeded)),
            }
        };
        match self.runtime.block_on(read) {
            Ok(Ok(bytes)) => Ok(Some(bytes)),
            Ok(Err(exceeded)) => Err(CommandError(format!("{}: {exceeded}", self.shown(path)))),
            Err(Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(self.read_error(path, &error)),
        }
    }

    /// Lists the files below a folder, recursively, keyed by path.
    ///
    /// # Errors
    /// The listing fails or does not end.
    pub fn list(&self, folder: &str) -> Result<BTreeMap<String, ListedFile>, CommandError> {
        let prefix = self.path(folder)?;
        let listed = self.place.store.list(Some(&prefix)).try_collect::<Vec<_>>();
        let listed = self.runtime.block_on(listed);
        let listed = listed.map_err(|error| self.read_error(folder, &error))?;
        let to_entry = |meta: object_store::ObjectMeta| {
            let etag = meta.e_tag.filter(|_| self.place.bucket.is_some());
            let listed = ListedFile { size: meta.size, etag: etag.map(|etag| etag.trim_matches('"').to_owned()) };
            (meta.location.to_string(), listed)
        };
        Ok(listed.into_iter().map(to_entry).collect())
    }

    /// Lists the direct subfolders of a folder.
    ///
    /// # Errors
    /// The listing fails or does not end.
    pub fn folders(&self, folder: &str) -> Result<Vec<String>, CommandError> {
        let folders = self.list_directly(folder)?.common_prefixes;
        Ok(folders.iter().map(Path::to_string).collect())
    }

    fn list_directly(&self, folder: &str) -> Result<ListResult, CommandError> {
        let prefix = self.path(folder)?;
        let listed = self.place.store.list_with_delimiter(Some(&prefix));
        let listed = self.runtime.block_on(listed);
        listed.map_err(|error| self.read_error(folder, &error))
    }

    /// The symbolic links in a folder on disk that lead nowhere. Listings leave them out.
    pub(crate) fn broken_links(&self, folder: &str) -> Vec<String> {
        let on_disk = self.place.bucket.is_none().then(|| self.shown(folder));
        let entries = on_disk.into_iter().flat_map(std::fs::read_dir).flatten().flatten();
        let broken = entries.filter(|it| it.file_type().is_ok_and(|it| it.is_symlink()) && !it.path().exists());
        let mut paths = Vec::from_iter(broken.map(|it| it.path().display().to_string()));
        paths.sort();
        paths
    }

    /// The folders and the files directly in a folder.
    pub(crate) fn children(&self, folder: &str) -> Result<Vec<String>, CommandError> {
        let listed = self.list_directly(folder)?;
        let files = listed.objects.into_iter().map(|it| it.location);
        let paths = listed.common_prefixes.into_iter().chain(files);
        Ok(paths.map(|it| it.to_string()).collect())
    }

    /// Opens an object for streaming. Returns `None` if it does not exist.
    ///
    /// # Errors
    /// The object cannot be opened.
    pub fn open(&self, path: &str) -> Result<Option<Object>, CommandError> {
        let location = self.path(path)?;
        let response = match self.runtime.block_on(self.place.store.get(&location)) {
            Ok(response) => response,
            Err(Error::NotFound { .. }) => return Ok(None),
            Err(error) => return Err(self.read_error(path, &error)),
        };
        let mut chunks = match response.payload {
            GetResultPayload::File(file, _) => return Ok(Some(Object::File(file))),
            GetResultPayload::Stream(chunks) => chunks,
        };
        let (sender, receive) = mpsc::channel(PREFETCH_CHUNKS);
        self.runtime.spawn(async move {
            while let Some(chunk) = chunks.next().await {
                let has_failed = chunk.is_err();
                let chunk = chunk.map_err(|error| chain(&error));
                if sender.send(chunk).await.is_err() || has_failed {
                    break;
                }
            }
        });
        Ok(Some(Object::Pieces { receive, rest: Bytes::new() }))
    }
}

/// An object being read.
#[derive(Debug)]
pub enum Object {
    /// A local file.
    File(File),
    /// A download that arrives in chunks.
    Pieces {
        /// Prefetched chunks.
        receive: mpsc::Receiver<Result<Bytes, String>>,
        /// The unread part of the current chunk.
        rest: Bytes,
    },
}

impl Read for Object {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::File(file) => file.read(buffer),
            Self::Pieces { receive, rest } => {
                while rest.is_empty() {
                    match receive.blocking_recv() {
                        Some(Ok(chunk)) => *rest = chunk,
                        Some(Err(message)) => return Err(io::Error::other(message)),
                        None => return Ok(0),
                    }
                }
                rest.reader().read(buffer)
            }
        }
    }
}
