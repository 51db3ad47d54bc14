//! The policies and expiries of buckets, which bind exports and imports as well as S3 calls.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use lookback_reference::{Access, AccessPolicy};

use super::{Store, StoreError, system_time};

const DAY_S: u64 = 86_400;

pub(super) type RulesByBucket = Mutex<BTreeMap<String, Rules>>;

#[derive(Debug, Default)]
pub(super) struct Rules {
    /// With the ARN of its bucket.
    policy: Option<(AccessPolicy, String)>,
    expiries: Vec<Expiry>,
    /// Objects expire at midnight, so one search a day is enough.
    searched_day: u64,
    notes: BTreeSet<String>,
}

/// The objects with this prefix are deleted at the first midnight in UTC at which they are older than `days`.
#[derive(Clone, Debug)]
pub(crate) struct Expiry {
    pub prefix: String,
    pub days: u64,
}

fn day(time: SystemTime) -> u64 {
    time.duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default()
        .as_secs()
        / DAY_S
}

impl Store {
    pub(super) fn rules(&self) -> MutexGuard<'_, BTreeMap<String, Rules>> {
        self.rules.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Tells the server's user, once, where AWS would act differently.
    pub(crate) fn note_unenforced(&self, bucket: &str, setting: &str, reason: &str) {
        let note = format!(
            "the {setting} setting of the bucket {bucket} is not enforced in full: {reason}"
        );
        if self
            .rules()
            .entry(bucket.to_owned())
            .or_default()
            .notes
            .insert(note.clone())
        {
            tracing::info!("{note}");
        }
    }

    pub(crate) fn set_policy(&self, bucket: &str, partition: &str, policy: Option<AccessPolicy>) {
        if let Some(reason) = policy.as_ref().and_then(AccessPolicy::unenforced) {
            self.note_unenforced(bucket, "policy", reason);
        }
        let arn = format!("arn:{partition}:s3:::{bucket}");
        self.rules().entry(bucket.to_owned()).or_default().policy = policy.map(|it| (it, arn));
    }

    /// Fails if the bucket's policy denies an action such as `GetObject`. An empty key stands for the bucket.
    pub(crate) fn authorize(
        &self,
        account: &str,
        action: &str,
        bucket: &str,
        key: &str,
    ) -> Result<(), StoreError> {
        let mut is_allowed = false;
        if let Some((policy, arn)) = self.rules().get(bucket).and_then(|it| it.policy.as_ref()) {
            let arn = if key.is_empty() {
                arn
            } else {
                &format!("{arn}/{key}")
            };
            let access = Access {
                account,
                role: None,
                action: &format!("s3:{action}"),
                resources: &[arn],
            };
            if policy.denies(&access) {
                return Err(StoreError::Denied(arn.clone()));
            }
            is_allowed = policy.allows(&access);
        }
        let owner = self.bucket(bucket).ok().and_then(|it| it.owner);
        if !is_allowed && owner.is_some_and(|it| it != account) {
            let reason = format!("on AWS it has to allow s3:{action} to the account {account}");
            self.note_unenforced(bucket, "policy", &reason);
        }
        Ok(())
    }

    pub(crate) fn set_expiries(&self, bucket: &str, expiries: Vec<Expiry>) {
        // They may be the user's only copy, and a moved clock makes any file old.
        if self.buckets.folder().is_some() && !expiries.is_empty() {
            return self.note_unenforced(bucket, "lifecycle", "files in a folder never expire");
        }
        let mut all = self.rules();
        let rules = all.entry(bucket.to_owned()).or_default();
        (rules.expiries, rules.searched_day) = (expiries, 0);
    }

    /// Deletes the objects that have expired by this time, or else by now.
    pub(crate) async fn expire(&self, bucket: &str, at_us: Option<i64>) -> Result<(), StoreError> {
        let today = day(at_us.map_or_else(|| self.now(), system_time));
        let expiries = match self.rules().get(bucket) {
            Some(rules) if rules.searched_day < today => rules.expiries.clone(),
            _ => return Ok(()),
        };
        for Expiry { prefix, days } in expiries {
            for object in self.list(bucket, &prefix).await? {
                if day(object.modified) + days < today {
                    self.delete(bucket, &object.key).await?;
                }
            }
        }
        if let Some(rules) = self.rules().get_mut(bucket) {
            rules.searched_day = today;
        }
        Ok(())
    }
}
