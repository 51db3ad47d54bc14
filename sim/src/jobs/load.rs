//! Loads the items of a restored table.

use lookback_protocol::wire::AnswerItem;

use super::{Job, planted};
use crate::archive;
use crate::bugs::PlantedBug;
use crate::control::{ControlCommand, Origin, Table};
use crate::message::Outcome;
use crate::partition::PartitionCommand;
use crate::sometimes::Activity;

const ITEMS_PER_COMMAND_MAX: usize = 50;

impl Job {
    pub(super) async fn load_restored_items(&self, id: u64) -> Option<()> {
        let table = self.table(id)?;
        let world = self.world();
        let _restoring = world.coverage.begin_activity(Activity::Restore(id));
        if world.plan.plants(PlantedBug::ActiveBeforeItsItems) {
            self.record_done(ControlCommand::Loaded(id)).await?;
        }
        let items = self.items_to_restore(&table).await?;
        for partition in &table.partitions {
            // The partition's range of key hashes.
            let held = items.iter().filter(|(key, _)| partition.meta.holds(key));
            let partition_items: Vec<AnswerItem> = held.map(|(_, item)| item.clone()).collect();
            for items in partition_items.chunks(ITEMS_PER_COMMAND_MAX) {
                let command = PartitionCommand::Load(items.to_vec());
                if !matches!(self.propose(&partition.meta, command).await?, Outcome::Done) {
                    return None;
                }
            }
        }
        self.record_done(ControlCommand::Loaded(id)).await
    }

    /// The items to restore, by storage key.
    async fn items_to_restore(&self, table: &Table) -> Option<std::collections::BTreeMap<String, AnswerItem>> {
        let (origin, at_us) = table.restored.as_ref()?;
        match origin {
            Origin::Table(source) => {
                let source = self.table(*source)?;
                let source = planted::incarnation(self, PlantedBug::RestoreOfAnotherIncarnation, source)?;
                self.table_items_at(&source, planted::restore_time(self, *at_us)).await
            }
            Origin::Backup(arn) => {
                let backup = self.inspect(|it| it.backups.get(arn).cloned())??;
                if self.world().plan.plants(PlantedBug::RestoreReadsTheSource) {
                    return self.table_items_at(&self.table(backup.table)?, i64::MAX).await;
                }
                let name = archive::backup_name(backup.table, arn);
                let bytes = self.world().object_store.get(&name).await.ok()??;
                serde_json::from_slice(&bytes).ok()
            }
        }
    }
}
