//! Former names of public items. Each is re-exported at its old path.

use std::sync::Arc;

use lookback_protocol::export::Change;
use lookback_protocol::value::Item;

use crate::artefact::Admin;
use crate::{AdminOperations, Traffic};

/// The former name of [`crate::AdminOperation`].
#[deprecated(note = "use `AdminOperation`")]
pub type Deed = crate::AdminOperation;

/// The former name of [`crate::AdminOperationKind`].
pub use crate::AdminOperationKind as DeedKind;

/// The former name of [`crate::AdminOperations`].
#[deprecated(note = "use `AdminOperations`")]
pub type Deeds = crate::AdminOperations;

/// The former name of [`crate::artefact::AdminResponse`].
#[deprecated(note = "use `AdminResponse`")]
pub type Told = crate::artefact::AdminResponse;

/// The former name of [`crate::artefact::restore_to_point_in_time`].
#[deprecated(note = "use `restore_to_point_in_time`")]
pub async fn look_back<A: Admin>(by: &A, table: &str, at_us: Option<i64>) -> Result<(), A::Stop> {
    crate::artefact::restore_to_point_in_time(by, table, at_us).await
}

/// The former name of [`crate::artefact::apply_incremental_export`].
#[deprecated(note = "use `apply_incremental_export`")]
pub fn changed(before: Vec<Arc<Item>>, changes: Vec<Change>) -> Vec<Arc<Item>> {
    crate::artefact::apply_incremental_export(before, changes)
}

impl Traffic {
    /// The former name of [`Self::admin_operations`].
    #[deprecated(note = "use `admin_operations`")]
    pub fn deeds(&self) -> AdminOperations {
        self.admin_operations()
    }
}

/// The former name of [`ProgramValueTree`](crate::program::ProgramValueTree).
#[deprecated(note = "use `ProgramValueTree`")]
pub type Sapling = crate::program::ProgramValueTree;
