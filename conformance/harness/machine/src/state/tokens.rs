//! The requests that were sent with an idempotency token. The state machine uses them to resend a request and predict
//! the response.

use lookback_case_format::program::Call;

use super::MachineState;
use super::exports::DESCRIBED_S_MAX;
use crate::operation::{Export, Name, Number};
use crate::time::{BAND_S, HOUR_S, TRANSACTION_TOKEN_S, Time};
use crate::write::ItemWrite;

/// How long a service knows the token of an export or an import (EXPORT-API-003, IMPORT-037). The time counts from the
/// end of the job, which comes before the program's next wait.
const JOB_TOKEN_S: i64 = 8 * HOUR_S;

/// A request that can be repeated.
#[derive(Clone)]
pub struct RepeatableRequest {
    pub token: String,
    /// The request alone, without assertions on its response and without variable bindings.
    pub request: Call,
    pub kind: SentKind,
    pub first_sent: Time,
    pub last_sent: Time,
}

#[derive(Clone)]
pub enum SentKind {
    Transaction(ItemWrite),
    Export(SentExport),
    Import(SentImport),
}

#[derive(Clone)]
pub struct SentExport {
    pub export: Export,
    /// The variable with its ARN.
    pub arn: String,
    /// Its number in the state. `None` if it has failed.
    pub number: Option<Number>,
}

impl SentExport {
    pub fn has_failed(&self) -> bool {
        self.number.is_none()
    }
}

#[derive(Clone)]
pub struct SentImport {
    /// The name of the imported table. `None` if the program only compares its items.
    pub name: Option<Name>,
    pub full_name: String,
    /// The variable with the ARN of the import.
    pub arn: String,
}

/// Whether a correct service still remembers a token.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TokenStatus {
    Remembered,
    /// The token is close to the end of its lifetime, so the service may or may not remember it.
    Uncertain,
    Expired,
}

impl MachineState {
    pub fn token_status(&self, sent: &RepeatableRequest) -> TokenStatus {
        let lifetime_s = match sent.kind {
            SentKind::Transaction(_) => TRANSACTION_TOKEN_S,
            SentKind::Export(_) | SentKind::Import(_) => JOB_TOKEN_S,
        };
        // A service may count the lifetime from the first request, or from the latest repetition.
        let greatest_age_s = self.now.s_max - sent.first_sent.s_max;
        let least_age_s = self.now.s_min - sent.last_sent.s_min;
        if greatest_age_s < lifetime_s - BAND_S {
            TokenStatus::Remembered
        } else if least_age_s > lifetime_s + BAND_S {
            TokenStatus::Expired
        } else {
            TokenStatus::Uncertain
        }
    }

    /// The imports that the service still has to describe and list, oldest first. One that a restart has interrupted is
    /// not among them.
    pub fn described_imports(&self) -> Vec<SentImport> {
        let mut imports = Vec::new();
        for sent in self.tokens.values() {
            if let SentKind::Import(import) = &sent.kind
                && self.now.s_max - sent.first_sent.s_max < DESCRIBED_S_MAX
            {
                imports.push(import.clone());
            }
        }
        imports
    }

    /// Keeps the transactions on a table from being repeated. A service may validate a request before it looks at the
    /// token, and so reject the repetition once the table has changed.
    pub fn forbid_repeating_transactions_on(&mut self, table: Name) {
        self.tokens.retain(|_, sent| match &sent.kind {
            SentKind::Transaction(write) => !write.changes_table(table),
            SentKind::Export(_) | SentKind::Import(_) => true,
        });
    }

    /// Keeps the exports of a deleted table from being repeated, since a service may look for the table before the
    /// token.
    pub fn forbid_repeating_exports_of(&mut self, table: Name) {
        self.tokens.retain(|_, sent| match &sent.kind {
            SentKind::Export(sent) => sent.export.table != table,
            SentKind::Transaction(_) | SentKind::Import(_) => true,
        });
    }
}
