//! Collects *findings*, the defects of an export such as a wrong checksum, and notes about what could not be checked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::Serialize;

/// The kind of check that produced a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, strum::IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Check {
    /// The presence and names of files (EXPORT-FORMAT-001..006).
    Layout,
    /// The content of the manifests (EXPORT-FORMAT-008..016).
    Manifest,
    /// An MD5 (EXPORT-FORMAT-009, -018).
    Checksum,
    /// An ETag (EXPORT-FORMAT-010).
    Etag,
    /// An item count (EXPORT-FORMAT-017).
    Count,
    /// Compression, or the end of a file (EXPORT-FORMAT-022).
    Compression,
    /// A line of a data file (EXPORT-FORMAT-019, -020, -023).
    Record,
    /// A duplicate key (EXPORT-INCR-011).
    Duplicate,
}

impl Check {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A defect and its location. Reports sort findings by these fields, in order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Finding {
    /// The index of the export in the report.
    pub export: usize,
    /// The sort position of the file within its export: 0 for manifests, and from 1 for data files.
    #[serde(skip)]
    pub order: usize,
    /// The 1-based line number in the object, if the defect is in one line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub line: Option<u64>,
    /// The byte offset: in the compressed file for gzip damage, in the decompressed text for an invalid record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offset: Option<u64>,
    /// The check that failed.
    pub check: Check,
    /// The location of the affected file or table.
    pub object: String,
    /// What is wrong.
    pub what: String,
}

impl Finding {
    /// A defect in the presence or the name of a whole file or folder.
    pub(crate) fn of_layout(export: usize, order: usize, object: String, what: String) -> Self {
        Self { export, order, line: None, offset: None, check: Check::Layout, object, what }
    }

    /// Cuts a long message short.
    pub(crate) fn shortened(mut self) -> Self {
        if let Some((end, _)) = self.what.char_indices().nth(MESSAGE_CHARACTERS_MAX) {
            self.what.truncate(end);
            self.what.push('…');
        }
        self
    }
}

/// The exports that could not be read in full, by their indexes. Each has the indexes of its data files whose
/// compression is damaged, and whose records may therefore be garbled.
pub(crate) type Unread = BTreeMap<usize, BTreeSet<u32>>;

/// The longest text of a finding, in characters: a damaged line may be long.
const MESSAGE_CHARACTERS_MAX: usize = 400;

/// Collects findings from several threads. It counts all of them and keeps the first ones in report order.
#[derive(Debug)]
pub struct Findings {
    pub(crate) kept_max: usize,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    counts: BTreeMap<Check, u64>,
    kept: BTreeSet<Finding>,
    remarks: Remarks,
    unread: Unread,
}

/// Observations that are not defects.
#[derive(Debug, Default)]
pub(crate) struct Remarks {
    pub notes: BTreeSet<String>,
    /// Whether damage to the data could have gone unnoticed.
    pub is_incomplete: bool,
}

impl Findings {
    /// An empty collection that keeps up to `kept_max` findings.
    pub fn new(kept_max: usize) -> Self {
        Self { kept_max, inner: Mutex::default() }
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a finding, truncating a long message.
    pub fn add(&self, finding: Finding) {
        let finding = finding.shortened();
        let mut inner = self.inner();
        *inner.counts.entry(finding.check).or_default() += 1;
        inner.kept.insert(finding);
        if inner.kept.len() > self.kept_max {
            inner.kept.pop_last();
        }
    }

    /// Adds a note, unless it is there already.
    pub(crate) fn note(&self, note: String) {
        self.inner().remarks.notes.insert(note);
    }

    /// Records that a check of the data could not be made. The verification then does not pass.
    pub(crate) fn unverified(&self, cause: &str) {
        self.note(format!("not verified: {cause}"));
        self.inner().remarks.is_incomplete = true;
    }

    /// Records that records of an export could not be read, so that their absence proves nothing.
    pub(crate) fn mark_unread(&self, export: usize, garbled_file: Option<u32>) {
        let mut inner = self.inner();
        inner.unread.entry(export).or_default().extend(garbled_file);
    }

    pub(crate) fn unread(&self) -> Unread {
        self.inner().unread.clone()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.inner().counts.is_empty()
    }

    /// Changes the export indexes of the findings so far. `new_indexes` maps an old index to the new one.
    pub(crate) fn renumber_exports(&self, new_indexes: &BTreeMap<usize, usize>) {
        let mut inner = self.inner();
        let new_index = |old| *new_indexes.get(&old).unwrap_or(&old);
        for mut finding in std::mem::take(&mut inner.kept) {
            finding.export = new_index(finding.export);
            inner.kept.insert(finding);
        }
        for (export, files) in std::mem::take(&mut inner.unread) {
            inner.unread.insert(new_index(export), files);
        }
    }

    pub(crate) fn take_remarks(&self) -> Remarks {
        std::mem::take(&mut self.inner().remarks)
    }

    /// Adds to the number of findings of a check, without recording their details.
    pub fn count(&self, check: Check, additional: u64) {
        if additional > 0 {
            *self.inner().counts.entry(check).or_default() += additional;
        }
    }

    /// Returns the number of findings of each kind, and the retained findings in report order.
    pub fn finish(self) -> (BTreeMap<Check, u64>, Vec<Finding>) {
        let inner = self.inner.into_inner();
        let inner = inner.unwrap_or_else(PoisonError::into_inner);
        (inner.counts, inner.kept.into_iter().collect())
    }
}
