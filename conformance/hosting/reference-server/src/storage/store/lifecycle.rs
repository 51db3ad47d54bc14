//! Lifecycle rules, which delete objects or move them to an archive.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::SystemTime;

use serde_json::{Map, Value};

use super::{ObjectInfo, Store, StoreError, system_time};

const DAY_S: u64 = 86_400;

/// One action of a rule, with the rule's filter.
#[derive(Clone, Debug)]
pub(crate) struct LifecycleRule {
    pub prefix: String,
    pub tags: BTreeMap<String, String>,
    pub size_bytes: Range<u64>,
    pub due: Due,
    /// The storage class that objects move to. Without one, they are deleted.
    pub archive: Option<String>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Due {
    /// At the first midnight in UTC at which an object is older than this.
    Days(u64),
    Date(SystemTime),
}

fn day(time: SystemTime) -> u64 {
    time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs() / DAY_S
}

impl Due {
    fn has_come(self, object: &ObjectInfo, today: u64) -> bool {
        match self {
            Self::Days(days) => day(object.modified) + days < today,
            Self::Date(date) => day(date).max(day(object.modified) + 1) <= today,
        }
    }
}

impl Store {
    pub(crate) fn set_lifecycle(&self, bucket: &str, lifecycle: Vec<LifecycleRule>) {
        // They may be the user's only copy, and a moved clock makes any file old.
        if self.buckets.folder().is_some() && !lifecycle.is_empty() {
            let reason = "files in a folder never expire, and never move to an archive";
            return self.note_unenforced(bucket, "lifecycle", reason);
        }
        let mut all = self.rules();
        let rules = all.entry(bucket.to_owned()).or_default();
        (rules.lifecycle, rules.searched_day) = (lifecycle, 0);
    }

    /// Deletes or archives the objects that are due by this time, or else by now.
    pub(crate) async fn apply_lifecycle(&self, bucket: &str, at_us: Option<i64>) -> Result<(), StoreError> {
        let today = day(at_us.map_or_else(|| self.now(), system_time));
        let lifecycle = match self.rules().get(bucket) {
            Some(rules) if rules.searched_day < today => rules.lifecycle.clone(),
            _ => return Ok(()),
        };
        for rule in lifecycle {
            for object in self.list(bucket, &rule.prefix).await? {
                if rule.size_bytes.contains(&object.size) && rule.due.has_come(&object, today) {
                    match self.apply_rule(&rule, bucket, &object.key).await {
                        // A concurrent request has deleted it.
                        Err(StoreError::NoSuchKey(_)) => {}
                        result => result?,
                    }
                }
            }
        }
        if let Some(rules) = self.rules().get_mut(bucket) {
            rules.searched_day = today;
        }
        Ok(())
    }

    async fn apply_rule(&self, rule: &LifecycleRule, bucket: &str, key: &str) -> Result<(), StoreError> {
        let text = self.attributes(bucket, key).await?;
        let mut attributes: Map<String, Value> = text.and_then(|it| serde_json::from_str(&it).ok()).unwrap_or_default();
        let tag = |name: &str| attributes.get("tags")?.get(name)?.as_str();
        if !rule.tags.iter().all(|it| tag(it.0) == Some(it.1)) {
            return Ok(());
        }
        let Some(class) = &rule.archive else {
            return self.delete(bucket, key).await;
        };
        attributes.insert("storage_class".to_owned(), class.as_str().into());
        let text = Value::Object(attributes).to_string();
        self.set_attributes(bucket, key, Some(text)).await
    }
}
