//! Compares an export with a generated dataset line by line, without keeping the lines in memory.

use std::collections::BTreeSet;

use lookback_case_format::pattern::difference::shortened;
use lookback_findings::finding::{Got, Mismatch, Read, Wanted};
use lookback_formats::Format;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::value::Item;
use lookback_traffic::dataset::{Contents, Key, Schema};

use super::allowed_versions::AllowedVersions;
use super::generated::{WrongItemTally, item_json, item_name, mismatch, repetition};
use super::wrong::{ComparedItems, FoundItem};

/// How much is kept of the reason why a line cannot be parsed.
const REASON_CHARS_MAX: usize = 400;

/// Compares one export with the dataset, line by line.
pub struct ExportCheck {
    schema: Schema,
    /// The expected items; for an incremental export, those at the end of its period.
    contents: Contents,
    /// Present for an incremental export.
    period: Option<ExportPeriod>,
    allowed_versions: AllowedVersions,
    exported_keys: BTreeSet<Key>,
    tally: WrongItemTally,
}

/// The time span that an incremental export covers.
pub struct ExportPeriod {
    /// The table's items at the start of the period.
    pub before: Contents,
    /// The keys with an acknowledged write in the period.
    pub written: BTreeSet<Key>,
    pub has_old_images: bool,
}

impl ExportPeriod {
    fn old_image(&self, key: &Key) -> Option<&Item> {
        self.before.get(key).filter(|_| self.has_old_images)
    }
}

impl ExportCheck {
    pub fn new(
        schema: Schema,
        contents: Contents,
        period: Option<ExportPeriod>,
        allowed_versions: AllowedVersions,
    ) -> Self {
        Self {
            schema,
            contents,
            period,
            allowed_versions,
            exported_keys: BTreeSet::new(),
            tally: WrongItemTally::default(),
        }
    }

    /// Compares one line of a data file.
    pub fn add(&mut self, format: Format, line: &str) -> Result<(), String> {
        let line = line.trim_ascii();
        if line.is_empty() {
            return Ok(());
        }
        let record = format.read_record(line.as_bytes())?;
        let (keys, old, new) = match (&record, &self.period) {
            (ExportRecord::Item(item), None) => (&**item, None, Some(&**item)),
            (ExportRecord::Change(change), Some(_)) => {
                (&change.keys, change.old_image.as_deref(), change.new_image.as_deref())
            }
            _ => return Err("the record belongs to the other type of export".to_owned()),
        };
        let key = self.schema.key(keys).ok_or("the record has no key")?;
        let name = || item_name(&self.schema, &key);
        self.allowed_versions.accept_if_legal(&mut self.contents, &key, new);
        let after = self.contents.get(&key);
        let wrongs = match &self.period {
            None => vec![mismatch(after, new, name)],
            // No record is allowed for a key that was not written in the period, or that is absent both before and
            // after it (EXPORT-INCR-015). A write that changed nothing may have a record (EXPORT-INCR-018).
            Some(period) if !period.written.contains(&key) || after.or(period.before.get(&key)).is_none() => {
                let got = Got::Words(format!("a record of {}", name()));
                vec![Some((Mismatch::Extra, ("no record".to_owned(), got)))]
            }
            Some(period) => {
                let before = period.old_image(&key);
                let key_item = self.schema.key_item(&key);
                vec![
                    mismatch(Some(&key_item), Some(keys), || format!("the Keys of {}", name())),
                    mismatch(before, old, || format!("the OldImage of {}", name())),
                    mismatch(after, new, || format!("the NewImage of {}", name())),
                ]
            }
        };
        let is_repeated = self.exported_keys.contains(&key);
        let repeated = is_repeated.then(|| repetition(&name()));
        for (mismatch, words) in wrongs.into_iter().flatten().chain(repeated) {
            let before = self.period.as_ref().and_then(|it| it.old_image(&key));
            let sides = [(before, after), (old, new)].map(|it| self.images(it));
            self.tally.add(&self.schema, &key, mismatch, sides, words);
        }
        self.exported_keys.insert(key);
        Ok(())
    }

    fn images(&self, (old, new): (Option<&Item>, Option<&Item>)) -> FoundItem {
        let (old, new) = (old.map(item_json), new.map(item_json));
        match self.period {
            None => FoundItem::Items(new.into_iter().collect()),
            Some(_) => FoundItem::Record { old, new },
        }
    }

    /// `unreadable` describes the lines and files that could not be parsed.
    pub fn finish<'a>(mut self, unreadable: impl Iterator<Item = &'a str>) -> ComparedItems {
        self.allowed_versions.accept_legal_absences(&mut self.contents);
        for why in unreadable {
            let wanted = Wanted::words("valid records");
            let got = Got::Words(shortened(why, REASON_CHARS_MAX));
            self.tally.add_failure(Mismatch::Unreadable, wanted, got);
        }
        let mut total = 0;
        for (key, after) in self.contents.written_since(0) {
            let before = self.period.as_ref().and_then(|it| it.before.get(key));
            if before == after {
                continue;
            }
            total += 1;
            if !self.exported_keys.contains(key) {
                let wanted = format!("a record of {}", item_name(&self.schema, key));
                let words = (wanted, Got::Nothing);
                let sides = [self.images((before, after)), FoundItem::Nothing];
                self.tally.add(&self.schema, key, Mismatch::Missing, sides, words);
            }
        }
        self.tally.finish(Read::default(), total)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use lookback_protocol::wire::AnswerItem;
    use serde::Deserialize;
    use serde_json::json;

    use super::*;

    #[test]
    fn the_order_of_an_items_copies_changes_nothing() {
        let [right, stale] = ["1", "0"].map(|it| json!({ "pk": { "S": "a" }, "v": { "N": it } }));
        let dataset = lookback_case_format::case::generated::dataset(&json!({ "kind": "documents" })).unwrap();
        let item = (*AnswerItem::deserialize(&right).unwrap()).clone();
        let mut contents = Contents::default();
        contents.apply((dataset.schema().key(&item).unwrap(), Some(Arc::new(item))));
        for copies in [[&right, &stale], [&stale, &right]] {
            let mut check = ExportCheck::new(dataset.schema(), contents.clone(), None, AllowedVersions::default());
            for copy in copies {
                let line = json!({ "Item": copy }).to_string();
                check.add(Format::DynamoDbJson, &line).unwrap();
            }
            let wrongs = check.finish([].into_iter()).wrongs;
            let found = BTreeSet::from_iter(wrongs.iter().map(|it| it.mismatch));
            assert_eq!(found, [Mismatch::Changed, Mismatch::Repeated].into());
        }
    }
}
