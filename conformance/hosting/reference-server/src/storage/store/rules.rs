//! The settings of buckets, which bind exports and imports as well as S3 calls.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use lookback_reference::{Access, AccessPolicy};

use super::gaps::Gaps;
use super::lifecycle::LifecycleRule;
use super::{Store, StoreError};

pub(super) type RulesByBucket = Mutex<BTreeMap<String, Rules>>;

#[derive(Debug, Default)]
pub(super) struct Rules {
    /// With the ARN of its bucket.
    policy: Option<(AccessPolicy, String)>,
    pub lifecycle: Vec<LifecycleRule>,
    /// Objects expire at midnight, so one search a day is enough.
    pub searched_day: u64,
    pub gaps: Gaps,
    notes: BTreeSet<String>,
}

impl Store {
    pub(super) fn rules(&self) -> MutexGuard<'_, BTreeMap<String, Rules>> {
        self.rules.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Tells the server's user, once, where AWS would act differently.
    pub(crate) fn note_unenforced(&self, bucket: &str, setting: &str, reason: &str) {
        let note = format!("the {setting} setting of the bucket {bucket} is not enforced in full: {reason}");
        if self.rules().entry(bucket.to_owned()).or_default().notes.insert(note.clone()) {
            tracing::info!("{note}");
        }
    }

    /// Replaces or deletes the policy of a bucket. `partition` is that of its ARN, such as `aws`.
    pub fn set_policy(&self, bucket: &str, partition: &str, policy: Option<AccessPolicy>) {
        if let Some(reason) = policy.as_ref().and_then(AccessPolicy::unenforced) {
            self.note_unenforced(bucket, "policy", reason);
        }
        let arn = format!("arn:{partition}:s3:::{bucket}");
        self.rules().entry(bucket.to_owned()).or_default().policy = policy.map(|it| (it, arn));
    }

    /// Fails if the bucket's policy denies an action such as `GetObject`. An empty key stands for the bucket.
    pub(crate) fn authorize(&self, account: &str, action: &str, bucket: &str, key: &str) -> Result<(), StoreError> {
        // Two access keys that have different accounts here may well belong to one account on AWS.
        if !self.is_granted(account, action, bucket, key)? {
            let reason = format!("on AWS it has to allow s3:{action} to the account {account}");
            self.note_unenforced(bucket, "policy", &reason);
        }
        Ok(())
    }

    /// Like [`Self::authorize`], for an export or an import. It has named the bucket's owner, so another account needs
    /// an `Allow`.
    pub(crate) fn authorize_transfer(
        &self,
        account: &str,
        action: &str,
        bucket: &str,
        key: &str,
    ) -> Result<(), StoreError> {
        if self.is_granted(account, action, bucket, key)? {
            return Ok(());
        }
        tracing::info!("the policy of the bucket {bucket} has to allow s3:{action} to the account {account}");
        Err(StoreError::Denied(bucket.to_owned()))
    }

    /// Whether the account owns the bucket, or the policy allows it the action. Fails if the policy denies it.
    fn is_granted(&self, account: &str, action: &str, bucket: &str, key: &str) -> Result<bool, StoreError> {
        let mut is_allowed = false;
        if let Some((policy, arn)) = self.rules().get(bucket).and_then(|it| it.policy.as_ref()) {
            let arn = if key.is_empty() { arn } else { &format!("{arn}/{key}") };
            let access = Access { account, role: None, action: &format!("s3:{action}"), resources: &[arn] };
            if policy.denies(&access) {
                return Err(StoreError::Denied(arn.clone()));
            }
            is_allowed = policy.allows(&access);
        }
        let owner = self.bucket(bucket).ok().and_then(|it| it.owner);
        Ok(is_allowed || owner.is_none_or(|it| it == account))
    }
}
