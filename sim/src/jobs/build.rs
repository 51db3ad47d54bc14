//! Builds a backup by rebuilding the table's items, as of the time of the request, from archived snapshots and log
//! segments.

use super::{Job, planted};
use crate::archive;
use crate::bugs::PlantedBug;
use crate::control::ControlCommand;
use crate::sometimes::Activity;

impl Job {
    pub(super) async fn build_backup(&self, arn: &str) -> Option<()> {
        let backup = self.inspect(|it| it.backups.get(arn).cloned())??;
        let table = self.table(backup.table)?;
        let table = planted::incarnation(self, PlantedBug::BackupOfAnotherIncarnation, table)?;
        let coverage = &self.world().coverage;
        let _building = coverage.begin_activity(Activity::Build(backup.table));
        // The SYSTEM backup of a deleted table holds its final items, so its whole log is replayed.
        let at_us = if backup.system { i64::MAX } else { planted::backup_time(self, backup.at_us) };
        let items = self.table_items_at(&table, at_us).await?;
        // Serializing to memory cannot fail.
        let bytes = serde_json::to_vec(&items).unwrap_or_default();
        let name = archive::backup_name(backup.table, arn);
        self.world().object_store.put(&name, bytes).await.ok()?;
        self.record_done(ControlCommand::Built(arn.to_owned())).await
    }
}
