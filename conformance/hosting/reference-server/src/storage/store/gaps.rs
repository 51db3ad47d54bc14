//! What S3 would hold because of a bucket's settings, and this store does not: earlier versions and replicas.
//!
//! Those settings are accepted, because infrastructure code applies them to most buckets. A read that would be wrong
//! without their effect is refused. Until an object is overwritten, deleted or due for replication, every read is
//! right.

use std::collections::{BTreeMap, BTreeSet};

use super::Store;

#[derive(Debug, Default)]
pub(super) struct Gaps {
    /// Versioning can be suspended, but the versions stay.
    was_versioned: bool,
    /// The keys that lack an earlier version or a delete marker.
    lost_versions: BTreeSet<String>,
    replication: Vec<Replication>,
    /// The keys that were not replicated, by their destination bucket.
    lost_replicas: BTreeMap<String, BTreeSet<String>>,
}

#[derive(Debug)]
pub(crate) struct Replication {
    pub prefix: String,
    pub destination: String,
}

/// The objects that a request is about.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Keys<'a> {
    One(&'a str),
    Prefix(&'a str),
}

impl Keys<'_> {
    fn first_in(self, keys: &BTreeSet<String>) -> Option<&String> {
        match self {
            Self::One(key) => keys.get(key),
            Self::Prefix(prefix) => keys.range(prefix.to_owned()..).next().filter(|it| it.starts_with(prefix)),
        }
    }
}

impl Store {
    fn with_gaps<T>(&self, bucket: &str, work: impl FnOnce(&mut Gaps) -> T) -> Option<T> {
        self.rules().get_mut(bucket).map(|it| work(&mut it.gaps))
    }

    pub(crate) fn enable_versioning(&self, bucket: &str) {
        let mut all = self.rules();
        all.entry(bucket.to_owned()).or_default().gaps.was_versioned = true;
    }

    /// Without rules, the destinations can be read again, so that they can be emptied.
    pub(crate) fn set_replication(&self, bucket: &str, replication: Vec<Replication>) {
        let mut all = self.rules();
        let gaps = &mut all.entry(bucket.to_owned()).or_default().gaps;
        if replication.is_empty() {
            gaps.lost_replicas.clear();
        }
        gaps.replication = replication;
    }

    /// Called before an object is written.
    pub(super) async fn note_write(&self, bucket: &str, key: &str) {
        if self.with_gaps(bucket, |it| it.was_versioned) == Some(true) && self.meta(bucket, key).await.is_ok() {
            self.note_lost_version(bucket, key);
        }
        self.with_gaps(bucket, |gaps| {
            for rule in &gaps.replication {
                if key.starts_with(&rule.prefix) {
                    let keys = gaps.lost_replicas.entry(rule.destination.clone());
                    keys.or_default().insert(key.to_owned());
                }
            }
        });
    }

    pub(super) fn note_lost_version(&self, bucket: &str, key: &str) {
        self.with_gaps(bucket, |it| it.was_versioned && it.lost_versions.insert(key.to_owned()));
    }

    /// Why a request about the versions of these objects cannot be answered.
    pub(crate) fn lost_version(&self, bucket: &str, keys: Keys<'_>) -> Option<String> {
        let key = self.with_gaps(bucket, |it| keys.first_in(&it.lost_versions).cloned())??;
        Some(format!(
            "Lookback keeps no earlier versions, and {key:?} was overwritten or deleted in the versioned bucket {bucket}"
        ))
    }

    /// Why these objects cannot be read or listed.
    pub(crate) fn lost_replica(&self, bucket: &str, keys: Keys<'_>) -> Option<String> {
        self.rules().iter().find_map(|(source, rules)| {
            let key = keys.first_in(rules.gaps.lost_replicas.get(bucket)?)?;
            Some(format!("Lookback does not replicate, so the bucket {bucket} lacks {key:?} of the bucket {source}"))
        })
    }
}
