//! Gives a bucket's setting its effect on the data, or says that it has none.

use lookback_reference::AccessPolicy;
use s3s::dto::{BucketLifecycleConfiguration, ExpirationStatus, LifecycleRule};
use s3s::xml::Deserialize;

use crate::server::xml;
use crate::storage::Store;
use crate::storage::store::rules::Expiry;

/// A setting, the text by which its document turns on what could decide a recovery, and what happens here instead.
const UNENFORCED: [(&str, &str, &str); 4] = [
    ("versioning", "Enabled", "no earlier version is kept"),
    ("replication", "Enabled", "nothing is replicated"),
    ("encryption", "aws:kms", "keys are not checked"),
    ("requestPayment", "Requester", "no request is rejected"),
];

/// `None` unless the rule expires objects by their age and their prefix alone.
fn expiry(rule: &LifecycleRule) -> Option<Expiry> {
    let mut filter = rule.filter.clone().unwrap_or_default();
    let prefix = filter
        .prefix
        .take()
        .or(rule.prefix.clone())
        .unwrap_or_default();
    let days = rule.expiration.as_ref()?.days?.try_into().ok()?;
    (days > 0 && filter == Default::default()).then_some(Expiry { prefix, days })
}

fn apply_lifecycle(store: &Store, bucket: &str, document: &str) {
    let parsed = xml::parse(
        document.as_bytes(),
        BucketLifecycleConfiguration::deserialize,
    );
    let mut rules = parsed.map(|it| it.rules).unwrap_or_default();
    rules.retain(|it| it.status.as_str() == ExpirationStatus::ENABLED);
    if rules
        .iter()
        .any(|it| it.transitions.is_some() || (it.expiration.is_some() && expiry(it).is_none()))
    {
        let reason = "objects expire only by prefix and days, and never move to an archive";
        store.note_unenforced(bucket, "lifecycle", reason);
    }
    store.set_expiries(bucket, rules.iter().filter_map(expiry).collect());
}

/// The document of a deleted setting is empty.
pub fn apply(store: &Store, (bucket, region): (&str, &str), setting: &str, document: &str) {
    if setting == "policy" {
        let partition = lookback_client::partition::of(region).name;
        store.set_policy(bucket, partition, AccessPolicy::parse(document));
    } else if setting == "lifecycle" {
        apply_lifecycle(store, bucket, document);
    } else if let Some((_, _, reason)) = UNENFORCED
        .iter()
        .find(|(name, text, _)| *name == setting && document.contains(text))
    {
        store.note_unenforced(bucket, setting, reason);
    }
}
