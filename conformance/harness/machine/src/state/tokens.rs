//! The requests that were sent with a token, and whether the service still has to know them.

use lookback_cases::program::Call;

use super::State;
use crate::operation::{Export, Name, Number};
use crate::time::{BAND_S, HOUR_S, TRANSACTION_TOKEN_S, Time};
use crate::write::Write;

/// How long a service knows the token of an export or an import (EXPORT-API-003, IMPORT-037). The time counts from the end of the
/// job, which comes before the program's next wait.
const JOB_TOKEN_S: i64 = 8 * HOUR_S;

/// A request that can be repeated.
#[derive(Clone)]
pub(crate) struct Sent {
    pub token: String,
    /// The bare request, without what was demanded or kept of its response.
    pub request: Call,
    pub kind: SentKind,
    pub first_sent: Time,
    pub last_sent: Time,
}

#[derive(Clone)]
pub(crate) enum SentKind {
    Transaction(Write),
    Export(SentExport),
    Import(SentImport),
}

#[derive(Clone)]
pub(crate) struct SentExport {
    pub export: Export,
    /// The variable with its ARN.
    pub arn: String,
    /// Its number in the state. `None` if it has failed.
    pub number: Option<Number>,
}

#[derive(Clone)]
pub(crate) struct SentImport {
    /// The name of its table. `None` if that is only compared.
    pub name: Option<Name>,
    pub full_name: String,
    /// The variable with the ARN of the import.
    pub arn: String,
}

/// What a service does with a token.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Memory {
    Knows,
    /// The token is about as old as it may get.
    Uncertain,
    HasForgotten,
}

impl State {
    pub fn memory_of(&self, sent: &Sent) -> Memory {
        let lifetime_s = match sent.kind {
            SentKind::Transaction(_) => TRANSACTION_TOKEN_S,
            SentKind::Export(_) | SentKind::Import(_) => JOB_TOKEN_S,
        };
        // A service may count the lifetime from the first request, or from the latest repetition.
        if self.now.s_max - sent.first_sent.s_max < lifetime_s - BAND_S {
            Memory::Knows
        } else if self.now.s_min - sent.last_sent.s_min > lifetime_s + BAND_S {
            Memory::HasForgotten
        } else {
            Memory::Uncertain
        }
    }

    /// Keeps the transactions on a table from being repeated. A service may validate a request before it looks at the token, and so
    /// reject the repetition once the table has changed.
    pub fn retire_transactions_on(&mut self, table: Name) {
        self.tokens.retain(|_, sent| match &sent.kind {
            SentKind::Transaction(write) => !write.changes_table(table),
            SentKind::Export(_) | SentKind::Import(_) => true,
        });
    }

    /// Keeps the exports of a deleted table from being repeated, since a service may look for the table before the token.
    pub fn retire_exports_of(&mut self, table: Name) {
        self.tokens.retain(|_, sent| match &sent.kind {
            SentKind::Export(sent) => sent.export.table != table,
            SentKind::Transaction(_) | SentKind::Import(_) => true,
        });
    }
}
