//! Looks up how the fields of responses and export files are compared.
//!
//! `corpus/api/fields.txt` has a *section* for each structure, such as BackupDetails. Its *roots* say where responses
//! have that structure. Each *row* gives a field's *class* (how its value is compared), its *presence* (when it has to
//! be there), and the id of its rule.

use std::sync::LazyLock;

pub(super) use lookback_case_format::knowledge::table::{FieldClass, KnowledgeRow, Presence, Section};
use lookback_case_format::knowledge::table::{Root, TABLE, Topic};
use lookback_client::Operation::{self, CreateTable, DeleteTable, UpdateTable};

/// The operations that respond with the description of a table that they create, change or delete.
const TABLE_CHANGES: [Operation; 3] = [CreateTable, UpdateTable, DeleteTable];

/// One section for each of the [`TABLE_CHANGES`]. The file spreads their rows over several sections, and a row of one
/// may be an exception to a row of another, so they have to be looked up together.
static SECTIONS_OF_TABLE_CHANGES: LazyLock<[Section; 3]> = LazyLock::new(|| TABLE_CHANGES.map(joined_section));

fn joined_section(operation: Operation) -> Section {
    let mut rows = Vec::new();
    for section in &TABLE.sections {
        let is_of_operation = section.roots.iter().any(|root| root.name == operation.name());
        if section.topic == Topic::Response && is_of_operation {
            rows.extend_from_slice(&section.rows);
        }
    }
    Section {
        topic: Topic::Response,
        subject: "table",
        roots: vec![Root { name: operation.name(), path: "TableDescription" }],
        rows,
    }
}

/// The sections about an operation or a file, each with the path to its structure in that response or file.
pub(super) fn sections_of(name: &str) -> impl Iterator<Item = (&'static Section, &'static str)> {
    let of_recovery = TABLE.sections.iter().filter(|it| it.topic == Topic::Recovery);
    let sections = of_recovery.chain(&*SECTIONS_OF_TABLE_CHANGES);
    sections.filter_map(move |section| {
        let root = section.roots.iter().find(|it| it.name == name)?;
        Some((section, root.path))
    })
}
