//! The damage that a step finds right after it has injected a *fault*, such as killing and restarting the service.
//! Other damage shows only in later steps.

use lookback_client::Operation::{self, CreateTable, DeleteTable, DescribeBackup, ImportTable, UpdateTable};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Finding, Got, Insight, Wanted};

/// What a fault has left behind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    /// A table that was ACTIVE is gone. Its name lacks the prefix of the case.
    LostTable { table: String, are_all: bool },
    /// The service has stopped listening.
    Crash,
    /// The service has not come back from a restart.
    FailedRestart,
    /// The job of this operation keeps this status.
    StuckJob { operation: Operation, status: String },
    /// A retry of this operation, with the same token, has started another job.
    SecondJob { operation: Operation },
    /// The request at this position of `keeps` gets another response. `field` is empty if its subject has gone, or come
    /// back.
    ChangedDescription { position: usize, operation: Operation, field: String, has_come_back: bool },
    /// An acknowledged write of the load is missing.
    LostWrite,
    /// An item of the load differs from what was sent, or is there twice.
    DamagedItem,
    /// One of the two items of a transaction is missing.
    PartialTransaction,
    /// This index disagrees with its table.
    WrongIndex { index: String, has_extra: bool },
}

impl Harm {
    /// What is wrong, without names or values.
    pub fn words(&self) -> String {
        match self {
            Self::LostTable { are_all: true, .. } => "every table is lost".to_owned(),
            Self::LostTable { .. } => "a table is lost".to_owned(),
            Self::Crash => "the service crashes".to_owned(),
            Self::FailedRestart => "the service does not start again".to_owned(),
            Self::StuckJob { operation, status } => format!("{operation} stays {status}"),
            Self::SecondJob { operation } => format!("{operation} runs twice despite its token"),
            Self::ChangedDescription { operation, has_come_back: true, .. } => {
                format!("{operation} finds what was deleted")
            }
            Self::ChangedDescription { operation, field, .. } => match field.as_str() {
                "" => format!("{operation} fails"),
                field => format!("{operation} reports another {field}"),
            },
            Self::LostWrite => "an acknowledged write is lost".to_owned(),
            Self::DamagedItem => "an item is damaged".to_owned(),
            Self::PartialTransaction => "half of a transaction is lost".to_owned(),
            Self::WrongIndex { has_extra: true, .. } => "an index has items that its table lacks".to_owned(),
            Self::WrongIndex { .. } => "an index lacks items of its table".to_owned(),
        }
    }

    /// The clause that it breaks, if one says so directly.
    pub fn clause(&self) -> Option<&'static str> {
        match self {
            Self::LostTable { .. } | Self::LostWrite | Self::DamagedItem => Some("ITEM-024"),
            Self::PartialTransaction => Some("ITEM-018"),
            Self::SecondJob { operation } if *operation == ImportTable => Some("IMPORT-036"),
            Self::SecondJob { .. } => Some("EXPORT-API-001"),
            Self::StuckJob { operation, .. } => match operation {
                CreateTable => Some("TABLE-001"),
                UpdateTable => Some("TABLE-011"),
                DeleteTable => Some("TABLE-012"),
                _ => None,
            },
            Self::Crash | Self::FailedRestart | Self::ChangedDescription { .. } | Self::WrongIndex { .. } => None,
        }
    }

    /// Whether items are wrong, or cannot be had.
    pub(super) fn is_about_items(&self) -> bool {
        match self {
            Self::Crash | Self::StuckJob { .. } | Self::SecondJob { .. } => false,
            Self::ChangedDescription { operation, field, has_come_back, .. } => {
                *operation == DescribeBackup && field.is_empty() && !has_come_back
            }
            _ => true,
        }
    }

    pub fn is_outage(&self) -> bool {
        matches!(self, Self::Crash | Self::FailedRestart)
    }

    /// Whether two harms are the same defect, judging by their words. A shrunk case may have fewer tables to lose.
    pub fn is_like(&self, other: &Self) -> bool {
        matches!((self, other), (Self::LostTable { .. }, Self::LostTable { .. })) || self.words() == other.words()
    }

    pub fn finding(self, wanted: impl Into<String>, got: Got) -> Finding {
        Finding { insight: Some(Insight::Harm(self)), ..Finding::at("", Wanted::words(wanted), got) }
    }
}

impl Finding {
    pub fn harm(&self) -> Option<&Harm> {
        match &self.insight {
            Some(Insight::Harm(harm)) => Some(harm),
            _ => None,
        }
    }
}
