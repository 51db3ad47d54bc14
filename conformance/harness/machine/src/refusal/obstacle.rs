//! The *obstacles*: reasons for which a service must reject a request, and their names in reports. `refusal` and `goal`
//! use them.

use crate::Feature;

/// Why a request is invalid. [`Obstacle::name`] describes each in a few words.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    MissingTable,
    TakenName,
    UnknownBackup,
    DeletedBackup,
    ExpiredBackup,
    /// The deletion of a SYSTEM backup, which users cannot delete.
    SystemBackup,
    NoRecovery,
    BeforeWindow,
    /// A restore or an export of a time in the future.
    Future,
    /// An incremental export of less than 15 minutes.
    ShortPeriod,
    /// An incremental export of more than 24 hours.
    LongPeriod,
    LongRecoveryPeriod,
    PeriodWithoutRecovery,
    /// An UpdateTimeToLive that asks for the setting which the table already has.
    SameTimeToLive,
    /// An UpdateTimeToLive that names another attribute than the one for which it is on.
    OtherTimeToLive,
    SecondStream,
    /// A restore that lists an index which its source lacks.
    NewIndex,
    RepeatedKey,
    // The last four are not produced by editing a valid request. Each has its own operation in the machine.
    Protection,
    UsedToken,
    FalseCondition,
    InvalidWrite,
}

impl Obstacle {
    /// Its name in a report, after "with".
    pub fn name(self) -> &'static str {
        match self {
            Self::MissingTable => "a missing table",
            Self::TakenName => "a name that is taken",
            Self::UnknownBackup => "an unknown backup",
            Self::DeletedBackup => "a deleted backup",
            Self::ExpiredBackup => "an expired SYSTEM backup",
            Self::SystemBackup => "a SYSTEM backup",
            Self::NoRecovery => "a table without point-in-time recovery",
            Self::BeforeWindow => "a time before the recovery window",
            Self::Future => "a time in the future",
            Self::ShortPeriod => "a period under 15 minutes",
            Self::LongPeriod => "a period over 24 hours",
            Self::LongRecoveryPeriod => "a recovery period over 35 days",
            Self::PeriodWithoutRecovery => "a period for disabled recovery",
            Self::SameTimeToLive => "the present setting",
            Self::OtherTimeToLive => "another attribute",
            Self::SecondStream => "a second stream",
            Self::NewIndex => "an index that its source lacks",
            Self::RepeatedKey => "one key twice",
            Self::Protection => "a protected table",
            Self::UsedToken => "the token of another request",
            Self::FalseCondition => "a false condition",
            Self::InvalidWrite => "an invalid value",
        }
    }

    /// The label of the step that sends a request with this obstacle. `Refusal::of_step` recognises the step by it.
    pub fn subject(self) -> String {
        format!("request with {}", self.name())
    }

    /// The feature that it needs, beside that of its operation.
    pub fn feature(self) -> Option<Feature> {
        match self {
            Self::ExpiredBackup | Self::SystemBackup => Some(Feature::SystemBackups),
            Self::ShortPeriod | Self::LongPeriod => Some(Feature::IncrementalExports),
            Self::LongRecoveryPeriod | Self::PeriodWithoutRecovery => Some(Feature::RecoveryPeriods),
            Self::SecondStream => Some(Feature::Streams),
            Self::NewIndex => Some(Feature::Overrides),
            Self::Protection => Some(Feature::DeletionProtection),
            _ => None,
        }
    }
}
