//! Writes the failure report for one wrong item in a read, a backup, a restore or an export: a title such as "a backup
//! has an item without its last write", an `expected` line and a `got` line.

use lookback_checker::format_duration;
use lookback_checker::verdict::{Anomaly, Role, Source, Witness, WriteEffect, WrongRead};
use lookback_reporting::failure_report::{FailureReport, Severity, plain};

use super::calls::Scene;
use super::copy::Copies;
use super::failure;
use super::items::{Subject, parse};

/// Builds the report's title, `expected` and `got`, and adds the calls on the item to `scene`.
pub fn failure_report(
    read: &WrongRead,
    witness: &Witness,
    copies: &Copies<'_>,
    scene: &mut Scene<'_>,
) -> FailureReport {
    let mut subject = Subject::new(&read.table, &read.key);
    if let (Some(subject), Some(expected), Some(got)) = (&mut subject, expected_item(read), &read.got) {
        subject.contrast(&parse(expected), &parse(got));
    }
    let last_write = read.last_write.as_ref().map(|write| write.call);
    let calls = other_calls(read, witness).into_iter();
    for source in calls.chain(last_write).chain(read.origin) {
        if let Source::Call(id) = source {
            scene.add(id, subject.as_ref());
        }
    }

    if let (Some(subject), None, Some(_)) = (&subject, &read.last_write, &read.initial) {
        let read_us = witness.facts.iter().map(|fact| fact.shown_us.0).max();
        scene.add_ancestry(subject, read_us.unwrap_or(i64::MAX));
    }

    let reader = match (copies.indefinite(read.read), read.read) {
        (Some(copy), _) => copy,
        (None, Source::Call(id)) => scene.operation(id).unwrap_or("a read").to_owned(),
        (None, _) => "a read".to_owned(),
    };
    let sides = Sides { read, subject };
    let mut failure_report = failure(&format!("{reader} {}", symptom(read)));
    failure_report.severity = Severity::WrongItems;
    failure_report.fact("expected", &sides.expected());
    failure_report.fact("got", &sides.got());
    if read.anomaly == Anomaly::Unwritten || read.origin.is_none() {
        let alteration = read.alteration.as_deref().unwrap_or_default();
        failure_report.fact("differs", &plain::text(alteration));
    }
    failure_report
}

/// The calls to show besides the item's last write and the write whose value was read. These are normally all calls of
/// the witness, the checker's evidence. But an `Unordered` witness is long, and most of its writes are too early or too
/// late to matter. Then only its reads are shown, with the *rivals*: the writes that the read may have seen.
fn other_calls(read: &WrongRead, witness: &Witness) -> Vec<Source> {
    let facts = witness.facts.iter();
    if read.anomaly != Anomaly::Unordered {
        return facts.map(|fact| fact.source).collect();
    }
    let reads = facts.filter(|fact| matches!(fact.role, Role::Read | Role::ArtefactRead));
    let rivals = read.rivals.iter().copied();
    reads.map(|fact| fact.source).chain(rivals).collect()
}

/// What is wrong, to follow the name of the reader.
fn symptom(read: &WrongRead) -> String {
    let has = match read.read {
        Source::Artefact(_) => "has",
        _ => "returns",
    };
    let last_effect = read.last_write.as_ref().map(|write| &write.effect);
    let item = match (&read.anomaly, &read.got, last_effect) {
        (Anomaly::FutureWrite { .. }, None, _) => {
            return "lacks an item that was deleted only later".to_owned();
        }
        (Anomaly::NewerThanLaterRead { .. }, None, _) => {
            return "lacks an item that a later read still returns".to_owned();
        }
        (_, None, _) => return "lacks an item".to_owned(),
        (Anomaly::FutureWrite { .. }, ..) => "a write that was made only later",
        _ if read.alteration.is_some() => "an item with other attributes than were written",
        (Anomaly::Unwritten, ..) => "an item that was never written",
        (Anomaly::MissedWrite, _, Some(WriteEffect::Deleted)) => "an item that was deleted before",
        (Anomaly::MissedWrite, ..) => "an item without its last write",
        (Anomaly::OlderThanEarlierRead { .. }, ..) => "an older item than an earlier read",
        (Anomaly::NewerThanLaterRead { .. }, ..) => "a newer item than a later read",
        (Anomaly::Unordered, ..) => "an item that does not fit the writes before it",
    };
    format!("{has} {item}")
}

/// The item that the read should have returned, if it is one and is known.
fn expected_item(read: &WrongRead) -> Option<&str> {
    match (&read.anomaly, read.last_write.as_ref().map(|write| &write.effect)) {
        (Anomaly::OlderThanEarlierRead { item } | Anomaly::NewerThanLaterRead { item }, _) => item.as_deref(),
        (_, Some(WriteEffect::Put(item))) => Some(item),
        (_, Some(_)) => None,
        (_, None) => read.initial.as_deref(),
    }
}

/// A duration with its milliseconds near a minute, where they decide whether a backup has to hold a write.
fn duration(duration_us: i64) -> String {
    match duration_us / 1_000 {
        ms @ 59_000..61_000 => format!("{}.{:03} s", ms / 1_000, ms % 1_000),
        _ => format_duration(duration_us),
    }
}

/// Formats the `expected` and `got` lines.
struct Sides<'a> {
    read: &'a WrongRead,
    subject: Option<Subject>,
}

impl Sides<'_> {
    fn key(&self) -> String {
        match &self.subject {
            Some(subject) => subject.key(),
            None => format!("the key {}", self.read.key),
        }
    }

    fn item(&self, item: Option<&str>) -> String {
        match (item, &self.subject) {
            (None, _) => format!("no item with {}", self.key()),
            (Some(item), Some(subject)) => format!("the item {}", subject.brief(&parse(item))),
            (Some(item), None) => format!("the item {}", plain::text(item)),
        }
    }

    fn expected(&self) -> String {
        let read = self.read;
        let item = self.item(expected_item(read));
        let settled = match (&read.anomaly, &read.last_write) {
            (Anomaly::OlderThanEarlierRead { .. }, _) => {
                return format!("{item}, as the earlier read saw it, or the result of a later write");
            }
            (Anomaly::NewerThanLaterRead { .. }, _) => {
                return format!("{item}, as the later read saw it, or the result of an earlier write");
            }
            (_, None) if read.initial.is_some() => format!("{item}, with which the table began"),
            (_, None) => item,
            (_, Some(write)) => {
                let age = duration(write.age_us);
                match write.effect {
                    WriteEffect::Put(_) => format!("{item}, written {age} before"),
                    WriteEffect::Deleted => format!("{item}: it was deleted {age} before"),
                    WriteEffect::Updated => {
                        format!("the item {} with all its updates, the last one {age} before", self.key())
                    }
                }
            }
        };
        match read.rivals.len() {
            0 => settled,
            1 => format!("{settled} (or as 1 other write around that time left it)"),
            count => format!("{settled} (or as {count} other writes around that time left it)"),
        }
    }

    fn got(&self) -> String {
        let item = self.item(self.read.got.as_deref());
        match (&self.read.anomaly, &self.read.got) {
            (Anomaly::FutureWrite { delay_us }, Some(_)) => {
                format!("{item}, from a write that was sent only {} later", duration(*delay_us))
            }
            (Anomaly::FutureWrite { delay_us }, None) => {
                format!("{item}: it was deleted only {} later", duration(*delay_us))
            }
            _ => item,
        }
    }
}
