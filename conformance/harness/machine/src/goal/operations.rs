//! The API operations that have [goals](super::Goal), and the feature that each needs. A run should try each of them
//! with every fault, every optional field and every reason for a rejection. `goal` derives those lists from this one.

use crate::{Api, Feature};

/// Each operation, with the feature that its goals need, if any. Those that recover items come first.
const OPERATIONS: [(Api, Option<Feature>); 21] = [
    (Api::ExportTableToPointInTime, Some(Feature::Exports)),
    (Api::ImportTable, Some(Feature::Imports)),
    (Api::RestoreTableFromBackup, Some(Feature::Backups)),
    (Api::RestoreTableToPointInTime, Some(Feature::PointInTime)),
    (Api::CreateBackup, Some(Feature::Backups)),
    (Api::DeleteBackup, Some(Feature::Backups)),
    (Api::CreateTable, None),
    (Api::DeleteTable, None),
    (Api::UpdateTable, Some(Feature::IndexChanges)),
    (Api::UpdateContinuousBackups, Some(Feature::PointInTime)),
    (Api::UpdateTimeToLive, Some(Feature::TimeToLive)),
    (Api::PutItem, None),
    (Api::UpdateItem, None),
    (Api::DeleteItem, None),
    (Api::BatchWriteItem, None),
    (Api::TransactWriteItems, Some(Feature::Tokens)),
    (Api::ListBackups, Some(Feature::Backups)),
    (Api::ListExports, Some(Feature::Exports)),
    (Api::ListImports, Some(Feature::Imports)),
    // These two have goals only as reads of an index.
    (Api::Query, Some(Feature::GlobalIndexes)),
    (Api::Scan, Some(Feature::GlobalIndexes)),
];

pub(super) fn all() -> impl Iterator<Item = Api> {
    OPERATIONS.into_iter().map(|(operation, _)| operation)
}

/// The operations that only read.
pub(super) fn reads() -> impl Iterator<Item = Api> {
    all().filter(|operation| operation.access().is_read())
}

/// The operations that change something.
pub(super) fn changes() -> impl Iterator<Item = Api> {
    all().filter(|operation| !operation.access().is_read())
}

/// The place of an operation in the list, in which those without goals of their own come last.
pub(super) fn rank(operation: Api) -> usize {
    let position = all().position(|other| other == operation);
    position.unwrap_or(OPERATIONS.len())
}

/// The operation of this name, if it has goals.
pub(super) fn named(name: &str) -> Option<Api> {
    all().find(|operation| operation.name() == name)
}

/// The feature that the goals of an operation need, if any.
pub(super) fn feature_of(operation: Api) -> Option<Feature> {
    let (_, feature) = OPERATIONS.into_iter().find(|(own, _)| *own == operation)?;
    feature
}
