//! Decompresses a data file into batches of whole lines, and computes the MD5 of its stored bytes.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::mem;

use flate2::bufread::MultiGzDecoder;
use lookback_files::limits::EXPORT_LINE;
use lookback_formats::{Md5, Md5Writer};

/// About how much is decompressed at a time, in bytes.
const BATCH_BYTES: usize = 256 * 1024;
/// How much is read at a time, in bytes.
const READ_BYTES: usize = 64 * 1024;

/// Whole lines of a data file.
#[derive(Debug)]
pub struct LineBatch {
    /// The lines with their line feeds. The last line of a file may lack one.
    pub lines: Vec<u8>,
    /// The number of the first line, from 1.
    pub first_line: u64,
    /// The byte offset of the first line in the decompressed file.
    pub offset: u64,
}

impl LineBatch {
    /// Each line with its number and its line feed.
    pub(crate) fn numbered_lines(&self) -> impl Iterator<Item = (u64, &[u8])> {
        let mut pending = self.lines.as_slice();
        (self.first_line..).zip(std::iter::from_fn(move || {
            let length = memchr::memchr(b'\n', pending).map_or(pending.len(), |end| end + 1);
            pending.split_off(..length).filter(|line| !line.is_empty())
        }))
    }
}

/// The totals of a data file that was read to its end.
#[derive(Debug)]
pub struct FileTotals {
    /// The MD5 of the stored bytes.
    pub md5: Md5,
    /// The stored size.
    pub stored_bytes: u64,
    /// The decompressed size.
    pub plain_bytes: u64,
    /// The number of lines.
    pub lines: u64,
    /// Set if the file is truncated or corrupt.
    pub damage: Option<Damage>,
}

/// Truncation or corruption of a data file.
#[derive(Debug)]
pub struct Damage {
    /// The first affected line.
    pub line: u64,
    /// The offset in the stored bytes, if decompression failed.
    pub offset: Option<u64>,
    /// What is wrong with the file.
    pub what: String,
}

/// Whether a data file that begins with these bytes holds JSON or Ion without compression.
pub(crate) fn is_uncompressed(beginning: &[u8]) -> bool {
    matches!(beginning.first(), Some(b'{' | b'$'))
}

/// A reader of the stored bytes, with a gzip decoder if they are compressed. Boxed, since it moves from thread to
/// thread.
enum Source<B> {
    Gzip(Box<MultiGzDecoder<B>>),
    Uncompressed(Box<B>),
}

impl<B: BufRead> Source<B> {
    fn new(mut stored: B) -> Self {
        match stored.fill_buf().is_ok_and(is_uncompressed) {
            true => Self::Uncompressed(Box::new(stored)),
            false => Self::Gzip(Box::new(MultiGzDecoder::new(stored))),
        }
    }

    fn decompressed(&mut self) -> &mut dyn Read {
        match self {
            Self::Gzip(gzip) => gzip,
            Self::Uncompressed(stored) => stored,
        }
    }

    fn get_ref(&self) -> &B {
        match self {
            Self::Gzip(gzip) => gzip.get_ref(),
            Self::Uncompressed(stored) => stored,
        }
    }

    fn get_mut(&mut self) -> &mut B {
        match self {
            Self::Gzip(gzip) => gzip.get_mut(),
            Self::Uncompressed(stored) => stored,
        }
    }

    fn into_inner(self) -> B {
        match self {
            Self::Gzip(gzip) => gzip.into_inner(),
            Self::Uncompressed(stored) => *stored,
        }
    }
}

/// Reads one data file in batches of lines. The file may be gzipped, as exported, or already decompressed.
pub(crate) struct Inflater<R> {
    source: Source<BufReader<Md5Reader<R>>>,
    /// Decompressed bytes that have not been returned in a batch yet.
    pending: Vec<u8>,
    lines: u64,
    plain_bytes: u64,
    is_at_end: bool,
    damage: Option<Damage>,
}

/// The result of one read.
#[derive(Debug)]
pub enum Step {
    /// A batch of lines.
    Piece(LineBatch),
    /// The end of the file.
    Ended(FileTotals),
}

impl<R: Read> Inflater<R> {
    /// Starts reading a data file from `object`.
    pub fn new(object: R) -> Self {
        let reader = Md5Reader { inner: object, digest: Md5Writer::new(io::sink()), bytes: 0, io_error: None };
        Self {
            source: Source::new(BufReader::with_capacity(READ_BYTES, reader)),
            pending: Vec::new(),
            lines: 0,
            plain_bytes: 0,
            is_at_end: false,
            damage: None,
        }
    }

    /// How many stored bytes were read so far.
    pub fn stored_bytes(&self) -> u64 {
        self.source.get_ref().get_ref().bytes
    }

    /// Reads the next batch of lines, or the totals at the end of the file. Also returns the reader, until the file
    /// ends.
    ///
    /// # Errors
    /// An I/O error or a line beyond the limit. Neither says that the file differs from what was exported.
    pub fn step(mut self) -> io::Result<(Option<Self>, Step)> {
        while !self.is_at_end {
            self.inflate()?;
            let complete_bytes = match memchr::memrchr(b'\n', &self.pending) {
                _ if self.is_at_end => self.pending.len(),
                Some(last) => last + 1,
                None => 0,
            };
            if complete_bytes > 0 {
                let batch = self.take_batch(complete_bytes);
                return Ok((Some(self), Step::Piece(batch)));
            }
            if let Err(exceeded) = EXPORT_LINE.check(self.pending.len()) {
                let why = format!("line {}: {exceeded}", self.lines + 1);
                return Err(io::Error::new(io::ErrorKind::FileTooLarge, why));
            }
        }
        let mut stored = self.source.into_inner();
        // The MD5 covers the bytes after any damage too.
        io::copy(&mut stored, &mut io::sink())?;
        let reader = stored.into_inner();
        let totals = FileTotals {
            md5: reader.digest.finish().1,
            stored_bytes: reader.bytes,
            plain_bytes: self.plain_bytes,
            lines: self.lines,
            damage: self.damage,
        };
        Ok((None, Step::Ended(totals)))
    }

    /// Appends one more batch to `pending`, or detects the end of the file.
    fn inflate(&mut self) -> io::Result<()> {
        let length_before = self.pending.len();
        self.pending.reserve(BATCH_BYTES);
        let mut batch = self.source.decompressed().take(BATCH_BYTES as u64);
        let read = batch.read_to_end(&mut self.pending);
        self.plain_bytes += (self.pending.len() - length_before) as u64;
        match read {
            Ok(0) => {
                self.is_at_end = true;
                if self.pending.last().is_some_and(|byte| *byte != b'\n') {
                    self.record_damage("the last line has no line feed at its end", false);
                }
            }
            Ok(_) => {}
            Err(error) => {
                if let Some(io_error) = self.source.get_mut().get_mut().io_error.take() {
                    return Err(io_error);
                }
                self.record_damage(&format!("cannot be decompressed: {error}"), true);
            }
        }
        Ok(())
    }

    /// Notes the damage and stops decompressing. `with_offset` also records the current offset in the stored bytes.
    fn record_damage(&mut self, description: &str, with_offset: bool) {
        let buffered = self.source.get_ref().buffer().len() as u64;
        let line_feeds = memchr::memchr_iter(b'\n', &self.pending).count() as u64;
        self.is_at_end = true;
        self.damage = Some(Damage {
            line: self.lines + line_feeds + 1,
            offset: with_offset.then(|| self.stored_bytes().saturating_sub(buffered)),
            what: description.to_owned(),
        });
    }

    /// Removes the first `complete_bytes` of `pending` and returns them as a batch.
    fn take_batch(&mut self, complete_bytes: usize) -> LineBatch {
        let offset = self.plain_bytes - self.pending.len() as u64;
        let remainder = self.pending.split_off(complete_bytes);
        let lines = mem::replace(&mut self.pending, remainder);
        let first_line = self.lines + 1;
        let line_feeds = memchr::memchr_iter(b'\n', &lines).count() as u64;
        let is_unterminated = lines.last().is_some_and(|byte| *byte != b'\n');
        self.lines += line_feeds + u64::from(is_unterminated);
        LineBatch { lines, first_line, offset }
    }
}

impl<R> std::fmt::Debug for Inflater<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Inflater").field("lines", &self.lines).finish_non_exhaustive()
    }
}

/// A reader that computes the MD5 of the bytes passing through.
struct Md5Reader<R> {
    inner: R,
    digest: Md5Writer<io::Sink>,
    bytes: u64,
    /// The underlying I/O error, kept to distinguish it from a gzip error.
    io_error: Option<io::Error>,
}

impl<R: Read> Read for Md5Reader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer).map_err(|error| {
            let copy = io::Error::new(error.kind(), error.to_string());
            self.io_error = Some(error);
            copy
        })?;
        self.bytes += read as u64;
        let bytes_read = buffer.get(..read).unwrap_or_default();
        self.digest.write_all(bytes_read)?;
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    fn gzipped(text: &[u8]) -> Vec<u8> {
        let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
        gzip.write_all(text).unwrap();
        gzip.finish().unwrap()
    }

    fn read_all(stored: &[u8]) -> (Vec<LineBatch>, FileTotals) {
        let mut batches = Vec::new();
        let mut inflater = Some(Inflater::new(stored));
        while let Some(current) = inflater {
            match current.step().unwrap() {
                (next, Step::Piece(batch)) => {
                    batches.push(batch);
                    inflater = next;
                }
                (_, Step::Ended(totals)) => return (batches, totals),
            }
        }
        panic!("the reader stopped without returning totals");
    }

    #[test]
    fn batches_hold_whole_lines_and_their_positions() {
        let text: String = (0..40_000).map(|n| format!("line {n}\n")).collect();
        let stored = gzipped(text.as_bytes());
        let (batches, totals) = read_all(&stored);
        assert!(batches.len() > 1);
        let mut joined = Vec::new();
        for batch in &batches {
            assert_eq!(batch.offset, joined.len() as u64);
            let first = format!("line {}\n", batch.first_line - 1);
            assert!(batch.lines.starts_with(first.as_bytes()));
            assert!(batch.lines.ends_with(b"\n"));
            joined.extend_from_slice(&batch.lines);
        }
        assert_eq!(joined, text.as_bytes());
        assert_eq!(totals.md5, Md5::of(&stored));
        assert_eq!(totals.stored_bytes, stored.len() as u64);
        assert_eq!(totals.plain_bytes, text.len() as u64);
        assert_eq!(totals.lines, 40_000);
        assert!(totals.damage.is_none());
    }

    #[test]
    fn an_empty_file_has_no_lines() {
        let (batches, totals) = read_all(&gzipped(b""));
        assert!(batches.is_empty());
        assert_eq!(totals.lines, 0);
        assert!(totals.damage.is_none());
    }

    #[test]
    fn an_unterminated_last_line_is_returned_and_reported() {
        let (batches, totals) = read_all(&gzipped(b"a\nb"));
        let lines: Vec<u8> = batches.into_iter().flat_map(|batch| batch.lines).collect();
        assert_eq!(lines, b"a\nb");
        assert_eq!(totals.lines, 2);
        let damage = totals.damage.unwrap();
        assert_eq!(damage.line, 2);
        assert!(damage.what.contains("no line feed"), "{damage:?}");
    }

    #[test]
    fn a_corrupt_file_is_reported_and_hashed_in_full() {
        let text: String = (0..1_000).map(|n| format!("line {n}\n")).collect();
        let stored = gzipped(text.as_bytes());
        for bad in [
            stored[..stored.len() / 2].to_vec(),
            stored[..stored.len() - 1].to_vec(),
            [&[0xff_u8, 0xff], &stored[2..]].concat(),
            [&stored[..stored.len() - 6], &[0; 6][..]].concat(),
            [&stored[..], b"garbage"].concat(),
        ] {
            let (_, totals) = read_all(&bad);
            assert_eq!(totals.md5, Md5::of(&bad));
            let damage = totals.damage.unwrap();
            assert!(damage.what.starts_with("cannot be decompressed"), "{damage:?}");
            assert!(damage.offset.unwrap() <= bad.len() as u64);
        }
    }

    #[test]
    fn an_endless_line_does_not_exhaust_memory() {
        let endless = b"{}\n".chain(io::repeat(b'x'));
        let (inflater, _first_line) = Inflater::new(endless).step().unwrap();
        let error = inflater.unwrap().step().unwrap_err().to_string();
        assert_eq!(error, format!("line 2: it exceeds {EXPORT_LINE}"));
    }

    #[test]
    fn an_io_error_is_not_reported_as_damage() {
        struct Broken;
        impl Read for Broken {
            fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
                Err(io::Error::other("unplugged"))
            }
        }
        let error = Inflater::new(Broken).step().unwrap_err();
        assert_eq!(error.to_string(), "unplugged");
    }
}
