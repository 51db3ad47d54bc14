//! Aliases that keep the public names of earlier releases working after a rename.

use crate::clean::CleanupReport;
use crate::names::{Disposition, ResourceFilter};

pub use crate::names::Disposition as Standing;

/// The former name of `CleanupReport`.
#[deprecated(note = "use `CleanupReport`")]
pub type Cleaned = CleanupReport;

/// The former name of `ResourceFilter`.
#[deprecated(note = "use `ResourceFilter`")]
pub type Wanted = ResourceFilter;

/// The former name of `dry_run`.
#[deprecated(note = "use `dry_run`")]
pub async fn look(
    target: &dyn lookback_client::Target,
    filter: &ResourceFilter,
) -> Result<(Vec<String>, CleanupReport), String> {
    crate::clean::dry_run(target, filter).await
}

impl CleanupReport {
    /// The former name of `system_backups_note`.
    #[deprecated(note = "use `system_backups_note`")]
    pub fn about_system(&self) -> Option<String> {
        self.system_backups_note()
    }
}

impl ResourceFilter {
    /// The former name of `classify`.
    #[deprecated(note = "use `classify`")]
    pub fn standing(&self, name: &str) -> Disposition {
        self.classify(name)
    }
}
