//! Removes account numbers and secrets from a case's recorded events without changing its verdict.
//!
//! Requests are recorded before they are signed, so a secret only appears where an error repeats it. Different accounts
//! get different placeholders. Checksums are adjusted to the redacted text, but one that was wrong stays wrong.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use lookback_client::{Operation, adapt_headers};
use lookback_findings::json::Json;
use lookback_formats::Md5;
use lookback_judge::journal::wire::{Received, RecordedBody, RecordedRequest};
use regex::{Captures, Regex};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::events::RecordedEvent;
use super::foreign::for_each_text;

/// The placeholder of the first account. Further ones count up from it.
const FIRST_PLACEHOLDER: u64 = 111_122_223_333;
/// The account numbers that emulators use, which are not redacted. They are no secret, and generated items contain the
/// same digits.
const EXAMPLE_ACCOUNTS: [&str; 2] = ["123456789012", "000000000000"];
const ACCOUNT_DIGITS: usize = 12;
const SECRET_HEADERS: [&str; 4] = ["authorization", "cookie", "token", "credential"];

/// Matches what must be hidden: a secret or a caller's name after a label such as `Signature=`, an access key, or the
/// user and password of a URL. The capture groups hold the text to keep: the label, or `://`.
static SECRET: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(concat!(
        r"((?i:security-token)[:=] ?|Credential=|Signature=|<(?:Token-0|AWSAccessKeyId|SignatureProvided)>|:(?:user|assumed-role|federated-user)/)",
        r#"(?:\\/|\\u00|[^\s"'<\\])+|(?:AKIA|ASIA|AIDA|AROA)[A-Z0-9]{12,}|(://)[^\s/@"]+@"#
    )).ok()
});

/// Calls `replace` for each run of exactly twelve digits, with the preceding text and the digits. If it returns a text,
/// that replaces the digits.
fn replace_accounts(text: &str, mut replace: impl FnMut(&str, &str) -> Option<String>) -> String {
    let (mut result, mut start) = (text.to_owned(), 0);
    for digit_run in text.as_bytes().split(|byte| !byte.is_ascii_digit()) {
        let range = start..start + digit_run.len();
        if digit_run.len() == ACCOUNT_DIGITS
            && let (Some(before), Some(digits)) = (text.get(..start), text.get(range.clone()))
            && let Some(new) = replace(before, digits)
        {
            result.replace_range(range, &new);
        }
        start += digit_run.len() + 1;
    }
    result
}

/// Replaces every twelve-digit number with the same placeholder.
pub(crate) fn without_accounts(text: &str) -> String {
    replace_accounts(text, |_, _| Some(FIRST_PLACEHOLDER.to_string()))
}

/// Whether the account field of an ARN follows this text.
fn precedes_arn_account(before: &str) -> bool {
    // `arn:PARTITION:SERVICE:REGION:`
    let scheme = before.rsplit(':').nth(4);
    before.ends_with(':') && scheme.is_some_and(|it| it.ends_with("arn"))
}

fn hex(text: &str) -> String {
    text.bytes().map(|byte| format!("{byte:02x}")).collect()
}

/// Applies `change` to each string in a value.
fn map_strings<T: Serialize + DeserializeOwned>(value: &mut T, change: &mut dyn FnMut(&str) -> String) {
    let mut tree = serde_json::json!(value);
    for_each_text("", &mut tree, &mut |_, text| *text = change(text));
    if let Ok(changed) = serde_json::from_value(tree) {
        *value = changed;
    }
}

/// Redacts the events of a recording. An account number gets the same placeholder throughout.
#[derive(Debug)]
pub struct Redactor {
    /// Real account number -> placeholder.
    accounts: BTreeMap<String, String>,
}

impl Redactor {
    /// `caller` is a text with the caller's ARN, if known. `other_account` is the made-up number that cases use.
    pub fn new(caller: &str, other_account: &str) -> Self {
        let mut redactor = Self { accounts: [(other_account.to_owned(), other_account.to_owned())].into() };
        redactor.register_accounts(caller, "");
        redactor
    }

    /// Assigns a placeholder to the account of each ARN in `text`, unless the account also appears in the case's
    /// source.
    fn register_accounts(&mut self, text: &str, case_text: &str) {
        if !text.contains("arn:") {
            return;
        }
        replace_accounts(text, |before, digits| {
            if precedes_arn_account(before)
                && !EXAMPLE_ACCOUNTS.contains(&digits)
                && !case_text.contains(&format!(":{digits}:"))
            {
                let next = FIRST_PLACEHOLDER + self.accounts.len() as u64 - 1;
                self.accounts.entry(digits.to_owned()).or_insert_with(|| next.to_string());
            }
            None
        });
    }

    pub fn mask_accounts(&self, text: &str) -> String {
        let text = replace_accounts(text, |_, digits| self.accounts.get(digits).cloned());
        // Pagination tokens may be ARNs in hexadecimal.
        self.accounts
            .iter()
            .fold(text, |text, (real, new)| text.replace(&hex(&format!(":{real}:")), &hex(&format!(":{new}:"))))
    }

    /// Redacts a message. `case_text` is the text of the case, whose own made-up keys are kept.
    pub fn redact_message(&mut self, text: &str, case_text: &str) -> String {
        self.register_accounts(text, case_text);
        let Some(secret) = &*SECRET else {
            return String::new();
        };
        let text = secret.replace_all(text, |found: &Captures| match found.get_match().as_str() {
            whole if case_text.contains(whole) => whole.to_owned(),
            _ => format!("{}REDACTED", found.get(1).or(found.get(2)).map_or("", |it| it.as_str())),
        });
        self.mask_accounts(&text)
    }

    /// Redacts the events in place. `case_text` is the text of the case, whose own made-up keys and accounts are kept.
    pub fn redact_events(&mut self, events: &mut [RecordedEvent], case_text: &str) {
        for event in events.iter() {
            match event {
                // ARNs inside items are test data.
                RecordedEvent::Exchange { request, answer }
                    if let Ok(answer) = answer
                        && let RecordedBody::Text(text) = &answer.body
                        && !request.carries_items() =>
                {
                    self.register_accounts(text, case_text)
                }
                RecordedEvent::Input(_, value) => {
                    if let Some(account) = value.text("account") {
                        self.register_accounts(&format!("arn::::{account}:"), "");
                    }
                }
                _ => {}
            }
        }
        let mut checksums = Vec::new();
        for event in events.iter_mut() {
            match event {
                RecordedEvent::Exchange { request, answer } => {
                    request.address = self.mask_accounts(&request.address);
                    if let RecordedBody::Text(text) = &request.body {
                        request.body = RecordedBody::Text(self.mask_accounts(text));
                    }
                    match answer {
                        Ok(answer) => self.redact_answer(request, answer, case_text, &mut checksums),
                        Err(error) => map_strings(error, &mut |text| self.redact_message(text, case_text)),
                    }
                }
                RecordedEvent::Input(_, value) if value.is_object() => {
                    map_strings(value, &mut |text| self.mask_accounts(text))
                }
                RecordedEvent::Step(step) => *step = self.mask_accounts(step),
                _ => {}
            }
        }
    }

    /// Redacts one response. `checksums` collects the MD5 of each S3 object before and after redaction, so that a
    /// checksum file, which is read after its manifest, can be adjusted to match.
    fn redact_answer(
        &mut self,
        request: &RecordedRequest,
        answer: &mut Received,
        case_text: &str,
        checksums: &mut Vec<(Md5, Md5)>,
    ) {
        answer.headers.retain(|(name, _)| !SECRET_HEADERS.iter().any(|it| name.contains(it)));
        for (name, value) in &mut answer.headers {
            *value = if answer.status != 200 && name.contains("error") {
                self.redact_message(value, case_text)
            } else {
                self.mask_accounts(value)
            };
        }
        let RecordedBody::Text(old) = &answer.body else {
            return;
        };
        let mut new = if answer.status != 200 || old.contains("\"FailureMessage\"") {
            self.redact_message(old, case_text)
        } else {
            self.mask_accounts(old)
        };
        if request.operation == Operation::Other("s3:GetObject") {
            new = checksums.iter().fold(new, |text, (old, new)| text.replace(&old.to_base64(), &new.to_base64()));
            let (old, new) = (Md5::of(old), Md5::of(&new));
            for (_, etag) in &mut answer.headers {
                *etag = etag.replace(&old.to_hex(), &new.to_hex());
            }
            checksums.push((old, new));
        }
        if new != *old {
            adapt_headers(&mut answer.headers, old.as_bytes(), new.as_bytes());
            answer.body = RecordedBody::Text(new);
        }
    }
}
