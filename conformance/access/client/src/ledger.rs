//! Records which resources a run owns, so that it deletes all of them and nothing of the user's.
//!
//! A table, backup, bucket or object is the run's if its name has the run's prefix, such as `lb-<run id>`, or if a
//! response said that the run's request created it. Everything else is *foreign*. The [`Ledger`] learns this from
//! requests and responses, because the service's listings are under test and may be wrong. [`GuardedTarget`], the
//! *guard*, feeds a ledger and blocks changes to foreign resources. [`Ledger::clean_up`] deletes what the ledger holds.

mod guard;
pub mod reach;
mod removal;
mod statement;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::Value;

use crate::body::table_name;
use crate::{Answer, Caller, Request};

pub use crate::body::created_table_pointer;
pub use guard::GuardedTarget;
pub use removal::{Cleanup, Outcome};

/// Begins the message about a request that would have deleted or exposed something foreign.
pub(crate) const NOT_SENT: &str = "not sent";

/// Something that a run may have to delete. The order of the variants is the order of deletion: backups before their
/// tables, and files after the exports that write them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Resource {
    /// The backups of this table whose ARNs are unknown, because a response was lost. Some emulators forget them with
    /// their table.
    BackupsOf(Caller, String),
    /// A backup, by its ARN.
    Backup(Caller, String),
    /// A table, by its name.
    Table(Caller, String),
    /// A table without a name, which some emulators create.
    NamelessTable(Caller),
    /// An export that may still write files, by its ARN. It cannot be cancelled, only waited for.
    RunningExport(String),
    /// A bucket with its objects.
    Bucket(String),
    /// The objects below a key prefix, which ends in `/`, in somebody else's bucket.
    Folder {
        /// The bucket's name.
        bucket: String,
        /// The key prefix.
        prefix: String,
    },
}

impl fmt::Display for Resource {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BackupsOf(_, table) => write!(out, "backups of table {table}"),
            Self::Backup(_, arn) => write!(out, "backup {arn}"),
            Self::Table(Caller::Own, name) => write!(out, "table {name}"),
            Self::Table(Caller::OtherRegion, name) => {
                write!(out, "table {name} in the other region")
            }
            Self::Table(Caller::OtherAccount, name) => {
                write!(out, "table {name} of the other account")
            }
            Self::NamelessTable(_) => write!(out, "table without a name"),
            Self::RunningExport(arn) => write!(out, "the files of export {arn}"),
            Self::Bucket(name) => write!(out, "bucket {name} with everything in it"),
            Self::Folder { bucket, prefix } => write!(out, "files in s3://{bucket}/{prefix}"),
        }
    }
}

/// The resources that a run, or one case of it, owns.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    prefixes: BTreeSet<String>,
    /// What is owned although its name has none of the prefixes.
    adopted: BTreeSet<Resource>,
    /// What may exist and has not been deleted.
    remaining: BTreeSet<Resource>,
    /// For each imported table, the ARN of its import. The table is not found during the first part of the import.
    imports: BTreeMap<Resource, String>,
    /// Backups that may have been created, but are indistinguishable from the user's own. They can only be reported.
    unrecognisable: BTreeSet<Resource>,
    has_created: bool,
}

/// Whether a name has this prefix: `lb-r1-1` is a prefix of `lb-r1-1-music`, but not of `lb-r1-12-music`.
pub fn has_prefix(name: &str, prefix: &str) -> bool {
    let rest = name.strip_prefix(prefix).filter(|_| !prefix.is_empty());
    rest.is_some_and(|rest| !rest.starts_with(|letter: char| letter.is_ascii_alphanumeric()))
}

impl Ledger {
    /// An empty ledger for the names with this prefix.
    pub fn new(prefix: &str) -> Self {
        let mut ledger = Self::default();
        ledger.add_prefix(prefix);
        ledger
    }

    /// Makes the names with a further prefix the run's own.
    pub fn add_prefix(&mut self, prefix: &str) {
        self.prefixes.insert(prefix.to_owned());
    }

    fn is_own_name(&self, name: &str) -> bool {
        self.prefixes.iter().any(|prefix| has_prefix(name, prefix))
    }

    /// Whether the run may delete a resource.
    pub fn owns(&self, resource: &Resource) -> bool {
        self.adopted.contains(resource)
            || match resource {
                Resource::Table(_, name) | Resource::Bucket(name) => self.is_own_name(name),
                Resource::Backup(_, arn) | Resource::RunningExport(arn) => self.is_own_name(table_name(arn)),
                // `find_backups` decides for each of them.
                Resource::BackupsOf(..) => true,
                Resource::NamelessTable(_) | Resource::Folder { .. } => false,
            }
    }

    /// Enters a resource whose ownership the caller has established: from a saved ledger, or by the user's choice in a
    /// sweep.
    pub fn adopt(&mut self, resource: Resource) {
        if !self.owns(&resource) {
            self.adopted.insert(resource.clone());
        }
        self.remaining.insert(resource);
        self.has_created = true;
    }

    /// Whether anything is known to have existed. Otherwise the ledger has only what failed requests may have left.
    pub fn has_created(&self) -> bool {
        self.has_created
    }

    /// Enters a resource that may exist, if the run owns it.
    pub fn note_possible(&mut self, resource: Resource) {
        if self.owns(&resource) {
            self.remaining.insert(resource);
        }
    }

    /// Keeps a resource out of the clean-up.
    pub fn release(&mut self, resource: &Resource) {
        self.remaining.remove(resource);
        self.imports.remove(resource);
    }

    /// What may exist and has not been deleted.
    pub fn remaining(&self) -> impl Iterator<Item = &Resource> {
        self.remaining.iter()
    }

    /// Enters what a request has created or deleted. `answer` is `None` if the request may have arrived, but no
    /// response did.
    pub fn note(&mut self, request: &Request, answer: Option<&Answer>) {
        let (caller, operation) = (request.caller, reach::operation(request));
        if !is_noted(operation) {
            return;
        }
        let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        let text = |pointer: &str| body.pointer(pointer).and_then(Value::as_str);
        let has_succeeded = answer.is_some_and(Answer::is_ok);
        let is_uncertain = answer.is_none_or(|answer| {
            // A restore with an empty OnDemandThroughputOverride is known to return TableInUseException and still
            // create the table.
            (answer.raw.status >= 500 && answer.not_implemented().is_none())
                || (operation.starts_with("Restore") && answer.error() == Some("TableInUseException"))
        });
        let table = text("/TableName").map(|name| table_name(name).to_owned());
        if let Some(pointer) = created_table_pointer(operation.into()) {
            match text(pointer).map(|name| Resource::Table(caller, table_name(name).to_owned())) {
                Some(table) if has_succeeded => {
                    let import = answer.and_then(|it| it.at("/ImportTableDescription/ImportArn")?.as_str());
                    self.imports.extend(import.map(|arn| (table.clone(), arn.to_owned())));
                    self.adopt(table);
                }
                Some(table) if is_uncertain => self.note_possible(table),
                None if has_succeeded && body.pointer(pointer).is_none_or(Value::is_null) => {
                    self.adopt(Resource::NamelessTable(caller));
                }
                _ => {}
            }
        } else if operation == "CreateBackup" && (has_succeeded || is_uncertain) {
            let arn = answer.and_then(|answer| answer.at("/BackupDetails/BackupArn")?.as_str());
            match (arn, table) {
                (Some(arn), _) => self.adopt(Resource::Backup(caller, arn.to_owned())),
                (None, Some(table)) => {
                    let names = [table.as_str(), text("/BackupName").unwrap_or_default()];
                    let is_recognisable = names.iter().any(|name| self.is_own_name(name));
                    let backups = Resource::BackupsOf(caller, table);
                    self.unrecognisable.extend((!is_recognisable).then(|| backups.clone()));
                    self.note_possible(backups);
                }
                (None, None) => {}
            }
        } else if let Some(deleted) = deleted_resource(operation, caller, &body) {
            // A table that is not found may be one that has not appeared yet.
            let is_gone = operation == "DeleteBackup" && answer.is_some_and(is_not_found);
            if has_succeeded || is_gone {
                self.release(&deleted);
            }
        }
    }
}

/// Whether an operation can change what a ledger holds. The others need not be parsed.
fn is_noted(operation: &str) -> bool {
    created_table_pointer(operation.into()).is_some()
        || matches!(operation, "CreateBackup" | "DeleteBackup" | "DeleteTable")
}

/// Whether a table may have this name (API Reference, `TableName`).
fn is_legal_name(name: &str) -> bool {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
    (3..=255).contains(&name.len()) && name.bytes().all(is_legal)
}

fn is_not_found(answer: &Answer) -> bool {
    answer.error().is_some_and(|error| error.ends_with("NotFoundException"))
}

/// The table or backup that a request deletes.
fn deleted_resource(operation: &str, caller: Caller, body: &Value) -> Option<Resource> {
    let text = |member: &str| body.get(member).and_then(Value::as_str);
    match (operation, text("TableName")) {
        ("DeleteBackup", _) => Some(Resource::Backup(caller, text("BackupArn")?.to_owned())),
        ("DeleteTable", Some(name)) => Some(Resource::Table(caller, table_name(name).to_owned())),
        ("DeleteTable", None) => Some(Resource::NamelessTable(caller)),
        _ => None,
    }
}
