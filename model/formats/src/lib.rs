//! The file formats of DynamoDB's S3 exports and imports, over [`std::io::Read`] and [`std::io::Write`]. The crate does
//! no I/O itself.
//!
//! - Writing: [`ExportPlan`] and [`write_export`]. The output is deterministic. To write data files in parallel, use
//!   [`ExportPlan::parts`] and [`ExportPlan::write_data_file`].
//! - Reading: [`RecordReader`] for data files, [`manifest`] for manifests, [`import`] for import sources.
//! - Checking: [`verify`] validates one export, and [`laws`] checks invariants between exports, restores and backups.
//!
//! The output follows files recorded from AWS. Where no recording exists, the writer uses the format's most compact
//! form.

mod checksum;
mod data_file;
mod error;
mod export;
mod format;
pub mod import;
mod ion;
mod json;
pub mod laws;
pub mod manifest;
pub mod verify;

pub use checksum::{Md5, Md5Writer, part_etag};
pub use data_file::RecordReader;
pub use error::FormatError;
pub use export::{DATA_FILES, ExportPlan, Sink, write_export};
pub use format::Format;
