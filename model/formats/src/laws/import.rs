//! Importing an export must give the same items and consistent counts.

use super::{Difference, Table, same_items};

/// The counts that DescribeExport and DescribeImport report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImportCounts {
    /// ItemCount of the export (EXPORT-FULL-015).
    pub exported: u64,
    /// ProcessedItemCount of the import (IMPORT-011).
    pub processed: u64,
    /// ImportedItemCount.
    pub imported: u64,
    /// ErrorCount.
    pub errors: u64,
}

/// A difference between an import and the export that it read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportMismatch<K, V> {
    /// A missing, unexpected or changed item.
    Item(Difference<K, V>),
    /// Two counts that should be equal.
    Count {
        /// The names of the compared counts.
        what: &'static str,
        /// The expected count.
        expected: u64,
        /// The actual count.
        found: u64,
    },
}

/// Compares a table imported from a full export with that export, and checks the reported counts.
pub fn imported<K: Ord + Clone, V: Clone + PartialEq>(
    exported: &Table<K, V>,
    imported_table: &Table<K, V>,
    counts: ImportCounts,
) -> Vec<ImportMismatch<K, V>> {
    let differences = same_items(exported, imported_table);
    let mut mismatches: Vec<_> = differences.into_iter().map(ImportMismatch::Item).collect();
    let imported_or_failed = counts.imported.saturating_add(counts.errors);
    for (count_names, expected, found) in [
        ("ItemCount of the export, and its items", exported.len() as u64, counts.exported),
        ("ProcessedItemCount, and ItemCount of the export", counts.exported, counts.processed),
        ("ProcessedItemCount, and ImportedItemCount with ErrorCount", counts.processed, imported_or_failed),
        ("ErrorCount", 0, counts.errors),
    ] {
        if expected != found {
            mismatches.push(ImportMismatch::Count { what: count_names, expected, found });
        }
    }
    mismatches
}
