//! The lock of a vault (rules 50 to 52).

use lookback_protocol::time::DAY_US;
use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::job::Ending;
use super::lifecycle::{DAYS_MAX, Lifecycle};
use super::{Reply, time, vault};
use crate::service::{Call, Service};

const CHANGEABLE_DAYS_MIN: i64 = 3;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Lock {
    retention_days_min: Option<i64>,
    retention_days_max: Option<i64>,
    /// From then on, the lock cannot be changed.
    permanent_us: Option<i64>,
}

impl Lock {
    /// How a job ends whose point would be kept too briefly or too long. `kind` is `Backup` or `Copy`.
    pub fn rejection(self, kind: &str, lifecycle: Lifecycle, vault: &str) -> Option<Ending> {
        let days = lifecycle.retention_days().unwrap_or(i64::MAX);
        let bounds = self.retention_days_min.unwrap_or(0)..=self.retention_days_max.unwrap_or(i64::MAX);
        (!bounds.contains(&days)).then(|| {
            Ending::invalid(format!(
                "{kind} job failed because the lifecycle is outside the valid range for backup vault {vault}"
            ))
        })
    }

    /// The members of a vault's description.
    pub fn describe(lock: Option<Self>) -> Value {
        let it = lock.unwrap_or_default();
        json!({
            "Locked": lock.is_some(),
            "LockDate": it.permanent_us.map(time),
            "MinRetentionDays": it.retention_days_min,
            "MaxRetentionDays": it.retention_days_max,
        })
    }
}

fn replace(service: &mut Service, call: &Call<'_>, input: &Input, lock: Option<Lock>) -> Reply {
    let vault = vault::named(service, call, input)?;
    if vault.lock.and_then(|it| it.permanent_us).is_some_and(|it| it <= call.now_us) {
        return Err(Error::invalid_request("Backup vault Lock configuration is immutable and cannot be updated"));
    }
    vault.lock = lock;
    Ok(json!({}))
}

pub(super) fn put(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let retention_days_min = input.integer("MinRetentionDays", 1, DAYS_MAX)?;
    let changeable_days = input.integer("ChangeableForDays", CHANGEABLE_DAYS_MIN, DAYS_MAX)?;
    let lock = Lock {
        retention_days_min,
        retention_days_max: input.integer("MaxRetentionDays", retention_days_min.unwrap_or(1), DAYS_MAX)?,
        permanent_us: changeable_days.map(|days| call.now_us + days * DAY_US),
    };
    replace(service, call, input, Some(lock))
}

pub(super) fn delete(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    replace(service, call, input, None)
}
