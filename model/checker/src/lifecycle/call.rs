//! One call of the control plane, and what is known of its effect.

use std::sync::Arc;

use serde_json::Value;
use serde_json::value::RawValue;

use super::{ARRIVAL_DELAY_US_MAX, Interval, string_member};
use crate::verdict::{Fact, Role, Source};

/// A control-plane call, such as CreateBackup or ListTables, with its outcome.
#[derive(Debug, Default)]
pub(super) struct ControlCall {
    pub(super) id: u64,
    pub(super) client: u32,
    pub(super) operation: String,
    pub(super) sent_us: i64,
    /// `i64::MAX` without a response.
    pub(super) returned_us: i64,
    pub(super) input: Arc<Value>,
    /// The existing table that the call names, as [`Home::table`] calls it.
    pub(super) source_table: Option<String>,
    pub(super) outcome: Outcome,
    /// The whole response of DescribeBackup or DeleteBackup, of which `outcome` keeps only a part.
    pub(super) description: Option<Box<RawValue>>,
    /// Whether an injected fault delivered the request twice.
    pub(super) duplicated: bool,
    /// The name of the error, if it was rejected.
    pub(super) error: Option<String>,
    /// Whether it stands for a `table` line.
    pub(super) is_declaration: bool,
}

#[derive(Debug, Default, PartialEq)]
pub(super) enum Outcome {
    Succeeded(Arc<Value>),
    Throttled,
    BackupNotFound,
    /// Rejected without effect, for another reason.
    Rejected,
    /// No response, or an error after which the call may have taken effect.
    #[default]
    Unknown,
}

impl ControlCall {
    pub(super) fn output(&self) -> Option<&Value> {
        match &self.outcome {
            Outcome::Succeeded(output) => Some(output),
            _ => None,
        }
    }

    pub(super) fn source_table(&self) -> Option<&str> {
        self.source_table.as_deref()
    }

    pub(super) fn created_table(&self) -> Option<&str> {
        match self.operation.as_str() {
            "CreateTable" => self.source_table(),
            "ImportTable" => string_member(self.input.get("TableCreationParameters")?, "TableName"),
            _ => string_member(&self.input, "TargetTableName"),
        }
    }

    /// The interval in which the call may have taken effect.
    pub(super) fn effect(&self) -> Interval {
        let expires_us = self.sent_us.saturating_add(ARRIVAL_DELAY_US_MAX);
        let to_us = match self.returned_us {
            i64::MAX => expires_us,
            at_us if self.duplicated || self.outcome == Outcome::Unknown => at_us.max(expires_us),
            at_us => at_us,
        };
        Interval::new(self.sent_us, to_us)
    }

    /// How many times the call may have taken effect.
    pub(super) fn effects_max(&self) -> usize {
        let original_may_apply = matches!(self.outcome, Outcome::Succeeded(_) | Outcome::Unknown);
        usize::from(original_may_apply) + usize::from(self.duplicated)
    }

    /// The `BackupDetails` or `BackupSummaries` of the response, which share the members that are read here.
    pub(super) fn backups(&self) -> &[Value] {
        let Some(output) = self.output() else {
            return &[];
        };
        if let Some(Value::Array(summaries)) = output.get("BackupSummaries") {
            return summaries;
        }
        let details = output.get("BackupDetails");
        details.map_or(&[], std::slice::from_ref)
    }

    /// Describes this call and its outcome as an event of a witness.
    pub(super) fn fact(&self, outcome: &str) -> Fact {
        let source = match self.is_declaration {
            true => Source::Table,
            false => Source::Call(self.id),
        };
        let told_us = match self.returned_us {
            i64::MAX => self.sent_us,
            returned_us => returned_us,
        };
        let what = format!("{} {outcome}", self.operation);
        let interval_us = (self.sent_us, self.returned_us);
        Fact::of(Role::Read, source).by_client(self.client, what, interval_us, told_us)
    }
}
