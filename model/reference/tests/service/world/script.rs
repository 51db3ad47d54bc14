//! Records calls and responses for snapshot tests.
//!
//! Random identifiers are replaced by sequence numbers, so that a snapshot changes only when behaviour does.

use std::collections::BTreeMap;

use serde_json::Value;

use super::World;

/// A text log of requests and responses, for comparison with a stored snapshot.
#[derive(Default)]
pub struct Script {
    text: String,
}

impl Script {
    /// Makes and records a call, and returns the response body.
    pub fn call(&mut self, aws: &mut World, operation: &str, input: Value) -> Value {
        let (status, body) = aws.call_raw(operation, input.to_string().as_bytes());
        let value = serde_json::from_slice(&body).unwrap_or(Value::Null);
        self.text += &format!("{operation} {input}\n{status}\n{value:#}\n\n");
        value
    }

    /// The log so far, with random identifiers replaced by sequence numbers.
    pub fn text(&self) -> String {
        let is_id_character = |c: char| c == '-' || c.is_ascii_hexdigit();
        let mut numbers_by_id: BTreeMap<&str, usize> = BTreeMap::new();
        let mut text = self.text.clone();
        for token in self.text.split(|c| !is_id_character(c)) {
            let next_number = numbers_by_id.len() + 1;
            match token.len() {
                // A UUID.
                36 => {
                    let number = *numbers_by_id.entry(token).or_insert(next_number);
                    text = text.replace(token, &format!("00000000-0000-4000-8000-{number:012}"));
                }
                // A backup, export or import id: a 14-digit timestamp, `-` and 8 random hex digits. The suffix of
                // SYSTEM backups is not random.
                23 if !token.ends_with("-00000000") => {
                    let number = *numbers_by_id.entry(token).or_insert(next_number);
                    text = text.replace(token, &format!("{}{number:08}", &token[..15]));
                }
                _ => {}
            }
        }
        text
    }

    /// Adds a remark to the transcript.
    pub fn note(&mut self, text: &str) {
        self.text += &format!("--- {text}\n\n");
    }

    /// Makes a call that must fail, and records it compactly.
    pub fn expect_error(&mut self, aws: &mut World, operation: &str, input: Value) {
        let (status, body) = aws.call_raw(operation, input.to_string().as_bytes());
        assert!(status >= 400, "{operation} {input} was accepted");
        let body = String::from_utf8(body).unwrap();
        self.text += &format!("{operation} {input}\n{status} {body}\n\n");
    }
}
