//! The requests that were sent with a token, and whether the service still has to know them.

use lookback_cases::program::Call;

use super::{BAND_S, HOUR_S, Job, State, Time};
use crate::operation::{Export, Name, Number};
use crate::write::Write;

#[derive(Clone)]
pub(crate) struct Sent {
    pub token: String,
    /// Without what was demanded or kept of its response.
    pub request: Call,
    pub kind: Kind,
    pub first: Time,
    pub last: Time,
}

/// A job has the variable with its ARN.
#[derive(Clone)]
pub(crate) enum Kind {
    Transaction(Write),
    /// With its number, unless it has failed.
    Export(Export, String, Option<Number>),
    /// With the name of its table, and its full name.
    Import(Option<Name>, String, String),
}

/// What a service does with a token.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Memory {
    Knows,
    HasForgotten,
}

impl State {
    /// `None` around the end of its ten minutes (ITEM-019) or eight hours (EXPORT-API-003, IMPORT-037). Those of a job begin when it
    /// ends, which is before the next wait.
    pub fn memory_of(&self, sent: &Sent) -> Option<Memory> {
        let lifetime_s = match sent.kind {
            Kind::Transaction(_) => 600,
            _ => 8 * HOUR_S,
        };
        if self.now.s_max - sent.first.s_max < lifetime_s - BAND_S {
            return Some(Memory::Knows);
        }
        (self.now.s_min - sent.last.s_min > lifetime_s + BAND_S).then_some(Memory::HasForgotten)
    }

    /// Keeps the requests about a table from being repeated, since a service may check one before it looks at its token.
    pub fn retire_tokens(&mut self, table: Name, is_deleted: bool) {
        self.tokens.retain(|_, it| match &it.kind {
            Kind::Transaction(write) => write.changes.iter().all(|it| it.0 != table),
            Kind::Export(export, ..) => !is_deleted || export.table != table,
            Kind::Import(..) => true,
        });
    }

    /// Whether a running job is making the table of this full name.
    pub fn is_making(&self, table: &str) -> bool {
        let mut jobs = self.jobs.iter();
        jobs.any(
            |it| matches!(it, Job::Restore(it, _) | Job::Import(it, ..) if it.full_name == table),
        )
    }
}
