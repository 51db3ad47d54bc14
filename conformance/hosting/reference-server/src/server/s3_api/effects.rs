//! Gives a bucket's setting its effect on the data, or says that it has none.

use std::collections::BTreeMap;
use std::time::{Duration, UNIX_EPOCH};

use lookback_reference::AccessPolicy;
use s3s::dto::{self, BucketLifecycleConfiguration, ReplicationConfiguration, Timestamp, TimestampFormat};
use s3s::xml::Deserialize;

use super::settings::Settings;
use crate::server::xml;
use crate::storage::Store;
use crate::storage::protection::is_archive;
use crate::storage::store::gaps::Replication;
use crate::storage::store::lifecycle::{Due, LifecycleRule};

const ENABLED: &str = "Enabled";
/// By default, smaller objects stay in their storage class.
const TRANSITION_BYTES_MIN: u64 = 128 * 1024;

/// A setting, the text by which its document turns on what could decide a recovery, and what happens here instead.
const UNENFORCED: [(&str, &str, &str); 4] = [
    ("versioning", ENABLED, "no earlier version is kept, and a request that needs one is refused"),
    ("replication", ENABLED, "nothing is replicated, and a read that needs a replica is refused"),
    ("encryption", "aws:kms", "keys are not checked"),
    ("requestPayment", "Requester", "no request is rejected"),
];

fn due(days: Option<i32>, date: Option<Timestamp>) -> Option<Due> {
    let days = days.and_then(|it| it.try_into().ok()).map(Due::Days);
    days.or_else(|| {
        let mut seconds = Vec::new();
        date?.format(TimestampFormat::EpochSeconds, &mut seconds).ok()?;
        let seconds: f64 = std::str::from_utf8(&seconds).ok()?.parse().ok()?;
        let since_epoch = Duration::try_from_secs_f64(seconds).unwrap_or_default();
        Some(Due::Date(UNIX_EPOCH + since_epoch))
    })
}

/// The actions of a rule that decide whether an object can be read.
fn actions(rule: dto::LifecycleRule, transition_bytes_min: u64) -> Vec<LifecycleRule> {
    let filter = rule.filter.unwrap_or_default();
    let and = filter.and.unwrap_or_default();
    let prefix = filter.prefix.or(and.prefix).or(rule.prefix);
    let tags = filter.tag.into_iter().chain(and.tags.into_iter().flatten());
    let tags = tags.map(|it| (it.key.unwrap_or_default(), it.value.unwrap_or_default()));
    let tags = BTreeMap::from_iter(tags);
    let bytes = |size: Option<i64>| size.map(|it| u64::try_from(it).unwrap_or_default());
    let above = bytes(filter.object_size_greater_than.or(and.object_size_greater_than));
    let below = bytes(filter.object_size_less_than.or(and.object_size_less_than));
    let action = |due: Option<Due>, archive: Option<String>| {
        let bytes_min = match (above, below, &archive) {
            (Some(above), ..) => above + 1,
            (None, None, Some(_)) => transition_bytes_min,
            _ => 0,
        };
        Some(LifecycleRule {
            prefix: prefix.clone().unwrap_or_default(),
            tags: tags.clone(),
            size_bytes: bytes_min..below.unwrap_or(u64::MAX),
            due: due?,
            archive,
        })
    };
    let transitions = rule.transitions.into_iter().flatten().filter_map(|it| {
        let class = it.storage_class?.as_str().to_owned();
        is_archive(&class).then(|| action(due(it.days, it.date), Some(class)))?
    });
    // S3 rejects an expiry after no days.
    let expiry = (rule.expiration).and_then(|it| action(due(it.days.filter(|it| *it > 0), it.date), None));
    transitions.chain(expiry).collect()
}

fn parsed<T: for<'a> Deserialize<'a>>(document: &str) -> Option<T> {
    xml::parse(document.as_bytes(), T::deserialize).ok()
}

fn replication(rule: dto::ReplicationRule) -> Option<Replication> {
    let filter = rule.filter.unwrap_or_default();
    let prefix = filter.prefix.or(filter.and.and_then(|it| it.prefix));
    (rule.status.as_str() == ENABLED).then_some(Replication {
        prefix: prefix.or(rule.prefix).unwrap_or_default(),
        destination: rule.destination.bucket.rsplit(':').next()?.to_owned(),
    })
}

/// The document of a deleted setting is empty.
pub fn apply(store: &Store, bucket: &str, settings: &Settings, setting: &str) {
    let document = settings.document(setting).unwrap_or_default();
    match setting {
        "policy" => {
            let partition = lookback_client::partition::of(settings.region()).name;
            store.set_policy(bucket, partition, AccessPolicy::parse(document));
        }
        "lifecycle" => {
            let bytes_min = if settings.archives_small_objects() { 0 } else { TRANSITION_BYTES_MIN };
            let rules = parsed(document).map(|it: BucketLifecycleConfiguration| it.rules);
            let rules = rules.into_iter().flatten().filter(|it| it.status.as_str() == ENABLED);
            store.set_lifecycle(bucket, rules.flat_map(|it| actions(it, bytes_min)).collect());
        }
        "replication" => {
            let rules = parsed(document).map(|it: ReplicationConfiguration| it.rules);
            store.set_replication(bucket, rules.into_iter().flatten().filter_map(replication).collect());
        }
        "versioning" if document.contains(ENABLED) => store.enable_versioning(bucket),
        _ => {}
    }
    if let Some((_, _, reason)) = UNENFORCED.iter().find(|(name, text, _)| *name == setting && document.contains(text))
    {
        store.note_unenforced(bucket, setting, reason);
    }
}
