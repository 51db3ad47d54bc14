//! When a recovery point moves to cold storage, and when it expires (rule 41).

use lookback_protocol::time::DAY_US;
use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::{joined, time};

const COLD: &str = "MoveToColdStorageAfterDays";
const DELETE: &str = "DeleteAfterDays";
const ARCHIVE: &str = "OptInToArchiveForSupportedResources";
/// Stands for "never".
const NEVER: i64 = -1;
/// A hundred years.
pub(super) const DAYS_MAX: i64 = 36_500;
/// The shortest stay in cold storage.
const COLD_DAYS_MIN: i64 = 90;
const CONTINUOUS_DAYS_MAX: i64 = 35;

/// Both numbers count from the point's creation.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Lifecycle {
    cold_after_days: Option<i64>,
    delete_after_days: Option<i64>,
    /// Whether the request has said [`NEVER`], and not only left the number out.
    is_endless: bool,
    /// It is only returned, because tables have no archive tier (rule 73).
    is_archived: bool,
}

impl Lifecycle {
    /// The `Lifecycle` of a request, if it has one.
    pub fn of(input: &Input) -> Result<Option<Self>, Error> {
        let Some(given) = input.object("Lifecycle")? else {
            return Ok(None);
        };
        if given.optional_text("DeleteAfterEvent")?.is_some() {
            return Err(Error::invalid_value("A request cannot have DeleteAfterEvent"));
        }
        let days = |member| match given.integer(member, NEVER, DAYS_MAX)? {
            Some(0) => Err(Error::invalid_value(format!("{member} cannot be 0"))),
            days => Ok(days.filter(|it| *it != NEVER)),
        };
        match (days(COLD)?, days(DELETE)?) {
            (Some(cold), Some(delete)) if delete < cold + COLD_DAYS_MIN => Err(Error::invalid_value(format!(
                "Invalid lifecycle. {DELETE} cannot be less than {COLD_DAYS_MIN} days apart from {COLD}"
            ))),
            (cold_after_days, delete_after_days) => Ok(Some(Self {
                cold_after_days,
                delete_after_days,
                is_endless: given.integer(DELETE, NEVER, DAYS_MAX)? == Some(NEVER),
                is_archived: given.flag(ARCHIVE)?,
            })),
        }
    }

    /// Whether a rule with `EnableContinuousBackup` may have it (rule 66).
    pub fn check_continuous(self) -> Result<(), Error> {
        let message = match (self.cold_after_days, self.delete_after_days) {
            (None, Some(..=CONTINUOUS_DAYS_MAX)) => return Ok(()),
            (Some(_), _) => format!("Invalid lifecycle. {COLD} is unavailable"),
            (None, None) => "Lifecycle must be specified for backup rule enabled continuous backup".to_owned(),
            (None, Some(_)) => format!(
                "Invalid lifecycle. {DELETE} of a continuous rule cannot be more than {CONTINUOUS_DAYS_MAX} days"
            ),
        };
        Err(Error::invalid_value(message))
    }

    /// The lifecycle of a copy. One that is asked never to expire does so with its source (rules 44 and 58).
    pub fn of_copy(self, requested: Option<Self>) -> Self {
        match requested {
            Some(requested) if requested.is_endless => Self { delete_after_days: self.delete_after_days, ..requested },
            requested => requested.unwrap_or(self),
        }
    }

    /// `None` if a point is kept for ever.
    pub fn retention_days(self) -> Option<i64> {
        self.delete_after_days
    }

    pub fn cold_us(self, created_us: i64) -> Option<i64> {
        self.cold_after_days.map(|days| created_us + days * DAY_US)
    }

    pub fn expiry_us(self, created_us: i64) -> Option<i64> {
        self.delete_after_days.map(|days| created_us + days * DAY_US)
    }

    pub fn describe(self) -> Value {
        let days = json!({ COLD: self.cold_after_days, DELETE: self.delete_after_days });
        match self.is_archived {
            true => joined(days, json!({ ARCHIVE: true })),
            false => days,
        }
    }

    /// `CalculatedLifecycle`.
    pub fn calculate(self, created_us: i64) -> Value {
        json!({
            "MoveToColdStorageAt": self.cold_us(created_us).map(time),
            "DeleteAt": self.expiry_us(created_us).map(time),
        })
    }
}
