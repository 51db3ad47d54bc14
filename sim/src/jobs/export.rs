//! Writes an export from the archive: one data file per partition, then the manifest.

use std::collections::BTreeMap;

use lookback_protocol::wire::AnswerItem;

use super::{Job, planted};
use crate::archive::{Change, DataFile, Manifest, data_file, manifest};
use crate::bugs::PlantedBug;
use crate::control::{ControlCommand, Export, Source, Span, Table};
use crate::object_store::checksum;
use crate::partition::key_attributes;
use crate::sometimes::{Activity, Sometimes};

impl Job {
    pub(super) async fn export(&self, arn: &str) -> Option<()> {
        let export = self.inspect(|it| it.exports.get(arn).cloned())??;
        let world = self.world();
        let table = self.table(export.table)?;
        let _building = world.coverage.begin_activity(Activity::Build(export.table));
        let last_us = match export.span {
            Span::Full(at_us) => at_us,
            Span::Changes(_, to_us) => to_us - 1,
        };
        let mut files = Vec::new();
        for partition in table.partitions_at(last_us) {
            let lines = self.data_file_content(&table, &export, &partition).await?;
            let name = data_file(export.table, arn, partition.meta.group);
            files.push(DataFile {
                name: name.clone(),
                item_count: lines.iter().filter(|byte| **byte == b'\n').count(),
                checksum: checksum(&lines),
            });
            world.object_store.put(&name, lines).await.ok()?;
            if world.plan.plants(PlantedBug::ExportMissesFiles) {
                break;
            }
        }
        // Serializing to memory cannot fail.
        let bytes = serde_json::to_vec(&Manifest { files }).unwrap_or_default();
        let name = manifest(export.table, arn);
        world.object_store.put(&name, bytes).await.ok()?;
        self.record_done(ControlCommand::Exported(arn.to_owned())).await
    }

    /// The data file of one partition.
    async fn data_file_content(&self, table: &Table, export: &Export, partition: &Source) -> Option<Vec<u8>> {
        let mut lines = Vec::new();
        match export.span {
            Span::Full(at_us) => {
                let at_us = planted::export_time(self, at_us);
                let items = self.items_of_partition(partition, at_us.into()).await?;
                for item in items.into_values() {
                    let item = Some(item);
                    let line = Change { item, ..Change::default() };
                    append_json_line(&mut lines, &line);
                }
            }
            Span::Changes(from_us, to_us) => {
                for (from_us, to_us) in planted::export_periods(self, from_us, to_us) {
                    for change in self.changes(table, partition, from_us, to_us).await? {
                        append_json_line(&mut lines, &change);
                    }
                }
            }
        }
        self.confirm_leadership().await?;
        Some(lines)
    }

    /// The net change of each key between just before `from_us` and just before `to_us`.
    async fn changes(&self, table: &Table, partition: &Source, from_us: i64, to_us: i64) -> Option<Vec<Change>> {
        let world = self.world();
        let mut old = self.items_before(table, partition, from_us).await?;
        let point = planted::new_images_point(self, to_us - 1);
        let new = self.items_of_partition(partition, point).await?;
        let mut old_images = planted::old_images(self, table, partition, from_us, &old).await?;
        let change = |item: &AnswerItem, old_image, new_image| Change {
            keys: Some(key_attributes(&table.key_schema, item)),
            old_image,
            new_image,
            item: None,
        };
        let mut changes = Vec::new();
        for (storage_key, new) in new {
            if old.remove(&storage_key).as_ref() != Some(&new) {
                let old_image = old_images.remove(&storage_key);
                changes.push(change(&new, old_image, Some(new.clone())));
            }
        }
        for (storage_key, old) in planted::deleted_items(self, old) {
            world.coverage.count(Sometimes::DeletionExported);
            changes.push(change(&old, old_images.remove(&storage_key), None));
        }
        Some(changes)
    }

    /// The items in a partition's hash range just before a time. A partition that it was split from may have held
    /// them then.
    pub(super) async fn items_before(
        &self,
        table: &Table,
        partition: &Source,
        before_us: i64,
    ) -> Option<BTreeMap<String, AnswerItem>> {
        let mut items = BTreeMap::new();
        for earlier_partition in table.partitions_at(before_us - 1) {
            let (low, high) = (partition.meta.low, partition.meta.high);
            if earlier_partition.meta.low <= high && low <= earlier_partition.meta.high {
                let point = (before_us - 1).into();
                items.extend(self.items_of_partition(&earlier_partition, point).await?);
            }
        }
        items.retain(|storage_key, _| partition.meta.holds(storage_key));
        Some(items)
    }
}

fn append_json_line(lines: &mut Vec<u8>, line: &Change) {
    // Serializing to memory cannot fail.
    lines.extend(serde_json::to_vec(line).unwrap_or_default());
    lines.push(b'\n');
}
