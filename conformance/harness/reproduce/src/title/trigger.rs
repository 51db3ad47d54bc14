//! What a failure needs. Only a minimal case tells: whatever is unusual in it has survived an edit that would have removed it.

use lookback_cases::bind::Bindings;
use lookback_cases::case::fault::Fault;
use lookback_cases::finding::Harm;
use serde_json::Value;

use super::request::Trigger;
use crate::edit::{self, sent_items};
use crate::json::{Json, only_field};
use crate::margins;
use crate::reproduction::Reproduction;
use crate::step::{self, Step};

/// From so many digits or bytes on, a value is described by its size.
const MANY_DIGITS: usize = 16;
const MANY_BYTES: usize = 1 << 10;
/// ITEM-019
const TOKEN_VALID_S: f64 = 600.0;
/// The options of restores, exports and imports that the rest of a title does not imply.
const OPTIONS: [&str; 8] = [
    "FilterSpecification",
    "GlobalSecondaryIndexOverride",
    "LocalSecondaryIndexOverride",
    "BillingModeOverride",
    "UseLatestRestorableTime",
    "ExportViewType",
    "HeaderList",
    "Delimiter",
];
/// The calls that no recovery needs.
const DISTURBANCES: [&str; 2] = ["UpdateTable", "DeleteBackup"];

fn character(letter: char) -> String {
    match letter {
        '"' => "a quote".to_owned(),
        ',' => "a comma".to_owned(),
        '\\' => "a backslash".to_owned(),
        ' ' => "a space".to_owned(),
        '\n' | '\r' => "a line break".to_owned(),
        _ => format!("U+{:04X}", u32::from(letter)),
    }
}

/// What is unusual about a value, if a few words can say it.
fn description(value: &Value) -> Option<String> {
    let value = Bindings::new().value(value).ok()?;
    let (kind, content) = only_field(&value)?;
    let (text, bytes) = (
        content.as_str().unwrap_or_default(),
        content.to_string().len(),
    );
    let mut unusual = Vec::from_iter(text.chars().filter(|it| !it.is_ascii_alphanumeric()));
    unusual.dedup();
    let digits = text.chars().filter(char::is_ascii_digit).count();
    Some(match (kind, &unusual[..]) {
        ("S", _) if bytes >= MANY_BYTES => format!("a string of {} KB", bytes.div_ceil(1 << 10)),
        ("S", _) if text.is_empty() => "an empty string".to_owned(),
        ("S", [only]) => character(*only),
        ("S", [one, other]) => format!("{} and {}", character(*one), character(*other)),
        // Its zeros are no significant digits.
        ("N", [] | ['-']) if digits >= MANY_DIGITS && text.ends_with('0') => {
            "a large number".to_owned()
        }
        ("N", _) if digits >= MANY_DIGITS => format!("a number of {digits} digits"),
        ("N", _) if text.contains(['e', 'E', '.']) => format!("the number {text}"),
        ("S" | "N", _) => return None,
        ("B", _) => "a binary value".to_owned(),
        ("L", _) => "a list".to_owned(),
        ("M", _) => "a map".to_owned(),
        ("SS" | "NS" | "BS", _) => "a set".to_owned(),
        _ => format!("a {kind}"),
    })
}

impl Reproduction {
    /// The fault of its check, or else its last. Shrinking tries first whether a failure needs any.
    fn fault(&self) -> Option<String> {
        let mut steps = self.sequence.steps.iter().rev();
        let (step, fault) = steps.find_map(|it| Some((it, it.fault()?)))?;
        let is_named = matches!(
            self.failure.0.harm(),
            Some(Harm::Crash | Harm::StuckJob { .. } | Harm::SecondJob { .. })
        );
        let when = match step.operation() {
            _ if step.is_under_load() => " under writes".to_owned(),
            Some(operation) if !is_named && !self.applies_retry() => format!(" during {operation}"),
            _ => String::new(),
        };
        Some(format!("after a {}{when}", fault.noun()))
    }

    /// Whether its items are wrong only because a transaction is sent again while its token is valid.
    pub(super) fn applies_retry(&self) -> bool {
        let setup = self.sequence.setup();
        let is_retried = |step: &Step| {
            let copies = Vec::from_iter(setup.iter().filter(|it| it.input() == step.input()));
            step.input().has("ClientRequestToken")
                && (copies.len() > 1 || step.fault().is_some_and(|it| it != Fault::LostRequest))
                && copies.iter().all(|it| it.expected_once().is_none())
        };
        self.is_minimal
            && self.has_wrong_live_items()
            && self.sequence.waits_s() < TOKEN_VALID_S
            && setup.iter().any(is_retried)
    }

    /// A phrase that continues the title.
    pub(super) fn trigger(&self) -> Option<String> {
        if let Some(fault) = self.fault() {
            return Some(fault);
        }
        if !self.is_minimal || self.later_write().is_some() || self.applies_retry() {
            return None;
        }
        let (sequence, setup) = (&self.sequence, self.sequence.setup());
        let write = || {
            let step = setup.iter().rfind(|it| it.writes_items())?;
            let write = step.operation()?;
            let needs = Trigger::phrase(&Trigger::all_of(step.input()));
            match write {
                _ if !self.has_wrong_live_items() => None,
                _ if sequence.is_concurrent() => Some("after concurrent writes".to_owned()),
                _ if !needs.is_empty() => Some(format!("after {write}{needs}")),
                "PutItem" | "BatchWriteItem" => None,
                _ if sequence.mentions("ClientRequestToken") => {
                    Some(format!("after a repeated {write}"))
                }
                _ => Some(format!("after {write}")),
            }
        };
        let option = || {
            let pointer = self.failure.0.pointer().unwrap_or_default();
            let mut options = OPTIONS.iter().filter(|it| !pointer.contains(*it));
            Some(format!(
                "with {}",
                options.find(|it| sequence.mentions(it))?
            ))
        };
        let disturbance = || {
            let mut calls = setup.iter().filter_map(|it| it.operation());
            let call = calls.rfind(|it| DISTURBANCES.contains(it) && *it != self.operation())?;
            Some(format!("after {call}"))
        };
        let value = || {
            let value = self.unusual_value().filter(|_| !self.loses_digits())?;
            Some(write().map_or_else(|| value.clone(), |it| format!("{it} {value}")))
        };
        let is_about_order = sequence.is_concurrent() || sequence.mentions("ClientRequestToken");
        let order = write().filter(|_| is_about_order);
        order
            .or_else(option)
            .or_else(value)
            .or_else(write)
            .or_else(disturbance)
    }

    /// Its only unusual value. The values of a scenario are its author's choice.
    fn unusual_value(&self) -> Option<String> {
        let sequence = &self.sequence;
        let items = sequence.iter().flat_map(sent_items).flatten();
        let mut unusual = Vec::from_iter(items.filter(|it| !edit::is_plain(&it.1)));
        unusual.dedup_by(|next, first| next.1 == first.1);
        let [(name, value)] = &unusual[..] else {
            return None;
        };
        let mut keys = sequence.definitions().flat_map(step::key_names);
        let place = match sequence.key_type(name) {
            _ if keys.any(|it| it == name) => " in a key",
            Some(_) => " in an index key",
            None if value.has("S") && description(value)?.find("string").is_none() => {
                " in a string"
            }
            None => "",
        };
        // The test asserts the wrong item, which may only have the bad luck to be near the unusual one.
        let mut items = sequence.iter().filter_map(Step::item);
        let owner = items.find(|it| it.get(name) == Some(value) && !place.contains("key"));
        let start = match owner.zip(self.failure.key()) {
            Some((item, key)) if key.fields("").any(|it| item.get(it.0) != Some(it.1)) => {
                "if another item has"
            }
            _ => "with",
        };
        (!sequence.is_scenario).then_some(format!("{start} {}{place}", description(value)?))
    }

    /// The operation of a write to the source that follows the instant which is recovered.
    pub(super) fn later_write(&self) -> Option<&str> {
        let (setup, check) = (self.sequence.setup(), self.check());
        let is_of_items = self.failure.mismatch().is_some() && self.failure.job_failure().is_none();
        self.failure.0.recovery_path()?;
        (self.is_minimal && is_of_items && !check.checks_records()).then_some(())?;
        let captures = |it: &Step| margins::notes_time(it) || it.calls("CreateBackup");
        let later = setup.iter().skip(setup.iter().rposition(captures)?);
        let mut writes = later.filter(|it| it.writes_items());
        let write = writes.find(|it| step::tables(*it).is_disjoint(&step::tables(check)))?;
        write.operation()
    }
}
