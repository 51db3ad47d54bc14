//! Appends the steps that test idempotency tokens of transactions, exports and imports. Called from `Machine::apply`.
//!
//! `repeat` resends a request unchanged, which must have no further effect unless its token has expired. `reuse_token`
//! sends a different request with the same token, which must be rejected.

use lookback_case_format::case::Expectation;
use lookback_case_format::program::Call;
use lookback_client::tokens::token_field;
use serde_json::json;

use super::NO_CLAUSE;
use crate::object::ImportFormat;
use crate::operation::{Export, Number};
use crate::state::tokens::{RepeatableRequest, SentExport, SentImport, SentKind, TokenStatus};
use crate::step::{body, call, call_on_table, error, full_name, merged, no_such_table, variable};
use crate::write::{ItemAction, ItemWrite};
use crate::{Api, Feature, Known, Machine};

/// The first word in the subject of each step that sends a request again while its token may still be known.
/// `goal::reached` recognises such steps by it.
pub const REPEATED_SUBJECT: &str = "repeated";

/// The idempotency token of one request.
pub struct Token {
    /// The number by which operations refer to its request.
    number: Number,
    pub text: String,
}

impl Machine {
    pub fn new_token(&mut self) -> Token {
        self.token_count += 1;
        Token { number: self.token_count, text: full_name(&self.token_count.to_string()) }
    }

    /// Gives the text of an expired token a new number, because the service treats its request as a new one.
    fn renewed_token(&mut self, text: String) -> Token {
        let number = self.new_token().number;
        Token { number, text }
    }

    /// Records a request that is about to be sent, so that later operations can repeat it. Does nothing if it is sent
    /// without its token.
    pub fn remember_request(&mut self, token: Token, request: &Call, kind: SentKind) {
        let Some(field) = token_field(request.call) else {
            return;
        };
        if request.input.get(field).is_none() {
            return;
        }
        // If the token has expired and is used again, the new request replaces the old one.
        self.state.tokens.retain(|_, sent| sent.token != token.text);
        let sent = RepeatableRequest {
            token: token.text,
            request: Call::new(request.call, request.input.clone()),
            kind,
            first_sent: self.state.now,
            last_sent: self.state.now,
        };
        self.state.tokens.insert(token.number, sent);
    }

    /// Notes that a token is about to be sent again, and returns its first request.
    fn mark_as_resent(&mut self, token: Number) -> RepeatableRequest {
        let sent = self.state.tokens.get_mut(&token).known("a token");
        sent.last_sent = self.state.now;
        sent.clone()
    }

    /// Sends the request of a token again, unchanged.
    pub fn repeat(&mut self, token: Number) {
        // Ask before the token is marked as resent, which may extend its lifetime.
        let sent = self.state.tokens.get(&token).known("a token");
        let status = self.state.token_status(sent);
        let sent = self.mark_as_resent(token);
        // `precondition::allows_repetition` lets only an import be repeated while the status of its token is uncertain.
        match sent.kind {
            SentKind::Transaction(write) if status == TokenStatus::Expired => {
                self.repeat_expired_transaction(&write, sent.token);
            }
            SentKind::Transaction(write) => self.repeat_known_transaction(&write, sent.request),
            SentKind::Export(export) if status == TokenStatus::Expired => {
                self.repeat_expired_export(&export, sent.token);
            }
            SentKind::Export(export) => self.repeat_known_export(&export, sent.request),
            SentKind::Import(import) if status == TokenStatus::Remembered => {
                self.repeat_known_import(&import, sent.request);
            }
            SentKind::Import(_) => self.repeat_possibly_forgotten_import(sent.request),
        }
    }

    /// Resends a transaction whose token is still valid. It must succeed or fail as it did the first time, and have no
    /// further effect.
    fn repeat_known_transaction(&mut self, write: &ItemWrite, request: Call) {
        let subject = subject_of_repeated("transaction");
        if write.fails_its_condition() {
            self.send_rejected(request, &subject, "ITEM-014");
        } else {
            self.label_next_steps(&subject, "ITEM-019");
            self.send(request);
        }
    }

    /// Resends a transaction whose token has expired. It must take effect a second time.
    fn repeat_expired_transaction(&mut self, write: &ItemWrite, token: String) {
        let token = self.renewed_token(token);
        self.write_with_token(write, token);
        // The write has labelled its step as an ordinary one, but here it tests the rule about tokens.
        self.origins.last_mut().known("a write").clause = "ITEM-019";
    }

    /// Resends an export whose token has expired. It must start a new export, with a different ARN.
    fn repeat_expired_export(&mut self, first: &SentExport, token: String) {
        let token = self.renewed_token(token);
        let new_number = self.state.exports.len();
        let input = json!({ "ExportArn": variable("export", new_number) });
        self.export(first.export, token, None);
        let is_another = json!({ "ExportDescription": { "ExportArn": { "$not": first.arn } } });
        self.label_next_steps("export with a token that has expired", "EXPORT-API-003");
        self.send(call(Api::DescribeExport, input).expect(body(is_another)));
    }

    /// Resends an export whose token is still valid. It must return the original export.
    fn repeat_known_export(&mut self, first: &SentExport, request: Call) {
        let is_first = json!({ "ExportDescription": { "ExportArn": first.arn } });
        self.label_next_steps(&subject_of_repeated("export"), "EXPORT-API-001");
        self.send(request.expect(body(is_first)));
        // A faulty service may have written the files again, from the present items. A running export is read later
        // anyway.
        if let Some(number) = first.number
            && !self.state.is_exporting(number)
        {
            self.read_export(number);
        }
    }

    /// Resends an import whose token is still valid. It must return the original import, and must not create the table
    /// again.
    fn repeat_known_import(&mut self, first: &SentImport, request: Call) {
        let is_first = body(json!({ "ImportTableDescription": { "ImportArn": first.arn } }));
        let is_table_deleted = first.name.is_some_and(|name| !self.state.has_table(name))
            && !self.state.is_creating_table(&first.full_name);
        self.label_next_steps(&subject_of_repeated("import"), "IMPORT-037");
        if is_table_deleted {
            self.send(request.expect(is_first));
            self.send(call_on_table(Api::DescribeTable, &first.full_name).expect(no_such_table()));
        } else {
            // Once the import has ended, a service may instead reject the request because the imported table exists.
            self.send(request.expect(Expectation {
                any_of: vec![is_first, error("ResourceInUseException")],
                ..Expectation::default()
            }));
        }
    }

    /// Resends an import whose token may have expired, and accepts any response. The precondition ensures that the name
    /// of its table is taken, so the service returns the first import or rejects that name. Neither changes the table.
    fn repeat_possibly_forgotten_import(&mut self, request: Call) {
        self.label_next_steps(&subject_of_repeated("import"), NO_CLAUSE);
        self.send(request.observed());
    }

    /// Sends a different request with a token that is still valid, and asserts that it is rejected. Only one nested or
    /// late field differs, which catches a service that compares just part of the request.
    pub fn reuse_token(&mut self, token: Number) {
        let subject = "another request with a used token";
        let sent = self.mark_as_resent(token);
        match sent.kind {
            SentKind::Transaction(write) => {
                let other_write = self.with_other_last_change(write);
                let request = self.request_of(&other_write, Some(&sent.token));
                self.send_rejected(request, subject, "ITEM-019");
            }
            SentKind::Export(first) => {
                let request = self.other_export(sent.request, first.export, token);
                self.send_rejected(request, subject, "EXPORT-API-002");
            }
            SentKind::Import(_) => {
                let table = full_name(&format!("copy{}", self.next_number()));
                let request = with_field(sent.request, "/TableCreationParameters/TableName", table);
                self.send_rejected(request, subject, "ERRORS-013");
            }
        }
    }

    /// The same write without a condition, and with its last change replaced: a deletion by a put, and anything else by
    /// a deletion.
    fn with_other_last_change(&self, mut write: ItemWrite) -> ItemWrite {
        write.condition = None;
        let last = write.changes.last_mut().known("a change");
        let definition = self.state.existing(last.table).definition();
        let key = definition.key(last.action.item()).known("a key");
        last.action = match last.action {
            ItemAction::Delete(_) => ItemAction::Put(key),
            _ => ItemAction::Delete(key),
        };
        write
    }

    /// Changes the format of an export request if the token's number is even and the program has another format, and
    /// otherwise its prefix.
    fn other_export(&self, mut request: Call, export: Export, token: Number) -> Call {
        let other_format = if export.format == ImportFormat::Ion {
            Some(ImportFormat::Json)
        } else {
            self.has(Feature::IonExports).then_some(ImportFormat::Ion)
        };
        let change = match other_format {
            Some(format) if token.is_multiple_of(2) => json!({ "ExportFormat": format.name() }),
            _ => json!({ "S3Prefix": "elsewhere" }),
        };
        request.input = merged(request.input.take(), change);
        request
    }
}

/// The subject of a step that repeats a request, such as "repeated export".
fn subject_of_repeated(request: &str) -> String {
    format!("{REPEATED_SUBJECT} {request}")
}

/// Replaces the value of an existing field of a request.
pub(super) fn with_field(mut request: Call, pointer: &str, text: String) -> Call {
    *request.input.pointer_mut(pointer).known("a field") = text.into();
    request
}
