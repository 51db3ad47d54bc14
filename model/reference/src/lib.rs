//! A deterministic, in-memory model of DynamoDB's tables, items, backups and restores.
//!
//! # Entry points
//!
//! - [`Service::answer`] runs a JSON request, and [`Service::apply`] a typed one.
//! - [`Settings`] and [`Choices`] decide the behaviour that the documentation leaves open.
//! - [`Service::check_invariants`] verifies the internal state, for tests.
//!
//! The model has no clock, randomness, threads or I/O. Time is an argument, and statuses are computed from stored
//! timestamps. The same requests at the same times give the same bytes on any machine.
//!
//! # Source layout
//!
//! - `promises`: DynamoDB's four main guarantees about backups, such as surviving the deletion of their table.
//! - `op`: the rules of each operation. `table` and `restore` have the rules for table settings.
//! - `aws_backup`: vaults, recovery points and jobs of AWS Backup, on top of the rest.
//! - `access_policy`: which calls the policy of a table, a vault or a bucket denies.
//! - `storage`: item versions, garbage collection, and long jobs that run in small steps. A backup is a snapshot that
//!   selects one version of each item, so creating it takes constant time.
//!
//! Comments cite their evidence: ids such as TABLE-001 are in `corpus/clauses`, and records of the live service are in
//! `corpus/records`.
//!
//! # Exports and imports
//!
//! By default ([`Buckets::Imaginary`]) every bucket is empty and discards writes. A host (the program that embeds
//! the model) with real buckets selects [`Buckets::Served`], and does the following after each request and whenever its
//! clock advances. For exports:
//!
//! 1. Call [`Service::next_begun_export`], write the `_started` marker, and call [`Service::export_begun`].
//! 2. Call [`Service::next_due_export`], then write [`DueExport::records`] and the manifests. This needs no lock on the
//!    service.
//! 3. Report the result with [`Service::export_written`].
//!
//! A host whose buckets clients can watch also calls [`Service::with_staged_exports`].
//!
//! For imports:
//!
//! 1. Call [`Service::next_due_import`] to learn which source to read.
//! 2. If the bucket exists, call [`Service::open_import`], then [`Service::import_items`] for each batch.
//! 3. Report the result with [`Service::import_ended`].

mod access_policy;
mod arn;
mod aws_backup;
mod backup;
mod calendar;
mod caller;
mod catch_up;
mod choices;
mod client_tokens;
mod export;
mod failure;
mod http;
mod ids;
mod import;
mod invariants;
mod listing;
mod merge;
mod op;
mod pending;
mod promises;
mod quotas;
mod restore;
mod seeded_random;
mod service;
mod storage;
mod table;
mod tenant;

pub use access_policy::{Access, AccessPolicy, STATEMENT_MEMBERS};
pub use aws_backup::{JobFaults, SCHEDULED_BACKUP, SCHEDULED_COPY};
pub use caller::Caller;
pub use choices::{ChoiceKind, ChoiceKinds, Choices, Mode};
pub use export::{BegunExport, DueExport, ExportProgress, ExportStages, PartialExport};
pub use failure::Failure;
pub use http::{Answer, BODY_BYTES_MAX, CONTENT_TYPE, END_US, answer_headers, request_id};
pub use import::DueImport;
pub use invariants::InvariantViolation;
pub use pending::PendingTransfer;
pub(crate) use promises::backup_band::BAND_US;
pub use promises::rate_limits::Throttling;
pub use service::{Buckets, Service, Settings};
