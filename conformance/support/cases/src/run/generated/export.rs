//! Compares an export with a generated dataset line by line, without keeping the lines in memory.

use std::collections::BTreeSet;

use lookback_formats::Format;
use lookback_protocol::export::ExportRecord;
use lookback_traffic::dataset::{Contents, Key, Schema};
use serde_json::Value;

use super::allowed_versions::AllowedVersions;
use super::comparison::{Mismatch, Tally, item_name};
use crate::case::ExportStep;
use crate::case::generated::{ChangeData, ExportData, data_reference};
use crate::pattern::Difference;
use crate::pattern::difference::shortened;
use crate::run::session::{Session, Stop};

/// Compares one export with the dataset, line by line.
pub struct ExportCheck {
    schema: Schema,
    /// The expected items; for an incremental export, those at the end of its period.
    contents: Contents,
    /// Present for an incremental export.
    period: Option<ExportPeriod>,
    allowed_versions: AllowedVersions,
    exported_keys: BTreeSet<Key>,
    tally: Tally,
}

/// The time span that an incremental export covers.
struct ExportPeriod {
    /// The table's items at the start of the period.
    before: Contents,
    /// The keys with an acknowledged write in the period.
    written: BTreeSet<Key>,
    has_old_images: bool,
}

impl Session<'_> {
    /// Builds the check for an `export` step; `None` unless the step refers to generated data.
    pub(in crate::run) async fn export_check(
        &mut self,
        step: &ExportStep,
    ) -> Result<Option<ExportCheck>, Stop> {
        let [items_reference, changes_reference] = [&step.are, &step.changes]
            .map(|list| data_reference(list.as_ref().and_then(Value::as_array)));
        let (mut oldest_allowed_state, mut required_attribute) = (None, None);
        let (data, incremental) = match (items_reference, changes_reference) {
            (Some(reference), _) => {
                let full: ExportData = self.resolve(reference).await?;
                (oldest_allowed_state, required_attribute) = (full.or_since, full.having);
                (full.data, None)
            }
            (_, Some(reference)) => {
                let changes: ChangeData = self.resolve(reference).await?;
                (
                    changes.data,
                    Some((self.dataset(&changes.since)?, !changes.new_image_only)),
                )
            }
            _ => return Ok(None),
        };
        let dataset = self.dataset(&data)?;
        let mut contents = self.datasets.contents(&dataset);
        if let Some(name) = &required_attribute {
            contents.retain_having(name);
        }
        let allowed_versions = match &oldest_allowed_state {
            Some(oldest_allowed_state) => {
                AllowedVersions::between(&self.dataset(oldest_allowed_state)?, &dataset)
            }
            None => AllowedVersions::default(),
        };
        let period = incremental.map(|(period_start, has_old_images)| ExportPeriod {
            before: self.datasets.contents(&period_start),
            written: contents
                .written_since(period_start.round_count())
                .map(|(key, _)| key.clone())
                .collect(),
            has_old_images,
        });
        Ok(Some(ExportCheck {
            schema: dataset.schema(),
            contents,
            period,
            allowed_versions,
            exported_keys: BTreeSet::new(),
            tally: Tally::default(),
        }))
    }
}

impl ExportCheck {
    /// Compares one line of a data file.
    pub fn add(&mut self, format: Format, line: &str) -> Result<(), String> {
        let line = line.trim_ascii();
        if line.is_empty() {
            return Ok(());
        }
        let record = format.read_record(line.as_bytes())?;
        let (keys, old, new) = match (&record, &self.period) {
            (ExportRecord::Item(item), None) => (&**item, None, Some(&**item)),
            (ExportRecord::Change(change), Some(_)) => (
                &change.keys,
                change.old_image.as_deref(),
                change.new_image.as_deref(),
            ),
            _ => return Err("the record belongs to the other type of export".to_owned()),
        };
        let key = self.schema.key(keys).ok_or("the record has no key")?;
        let name = || item_name(&self.schema, &key);
        self.allowed_versions
            .accept_if_legal(&mut self.contents, &key, new);
        let after = self.contents.get(&key);
        match &self.period {
            _ if self.exported_keys.contains(&key) => {
                self.tally.add(Mismatch::Repeated, Some(&key), || {
                    (format!("{} once", name()), "it again".to_owned())
                })
            }
            None => self.tally.compare(&key, after, new, name),
            // No record is allowed for a key that was not written in the period, or that is absent both before and after it
            // (EXPORT-INCR-015). A write that changed nothing may have a record (EXPORT-INCR-018).
            Some(period)
                if !period.written.contains(&key)
                    || after.or(period.before.get(&key)).is_none() =>
            {
                self.tally.add(Mismatch::Extra, Some(&key), || {
                    ("no record".to_owned(), format!("a record of {}", name()))
                });
            }
            Some(period) => {
                let before = period.before.get(&key).filter(|_| period.has_old_images);
                self.tally
                    .compare(&key, Some(&self.schema.key_item(&key)), Some(keys), || {
                        format!("the Keys of {}", name())
                    });
                self.tally
                    .compare(&key, before, old, || format!("the OldImage of {}", name()));
                self.tally
                    .compare(&key, after, new, || format!("the NewImage of {}", name()));
            }
        }
        self.exported_keys.insert(key);
        Ok(())
    }

    /// The differences. `unreadable` describes the lines and files that could not be parsed.
    pub fn finish<'a>(mut self, unreadable: impl Iterator<Item = &'a str>) -> Vec<Difference> {
        self.allowed_versions
            .accept_legal_absences(&mut self.contents);
        for why in unreadable {
            self.tally.add(Mismatch::Unreadable, None, || {
                ("valid records".to_owned(), shortened(why, 400))
            });
        }
        let before = |key| {
            self.period
                .as_ref()
                .and_then(|period| period.before.get(key))
        };
        let mut total = 0;
        for (key, _) in self
            .contents
            .written_since(0)
            .filter(|(key, after)| before(*key) != *after)
        {
            total += 1;
            if !self.exported_keys.contains(key) {
                self.tally.add(Mismatch::Missing, Some(key), || {
                    (
                        format!("a record of {}", item_name(&self.schema, key)),
                        "nothing".to_owned(),
                    )
                });
            }
        }
        self.tally.differences("", total)
    }
}
