//! Finds an *insight*: one explanation of why many items are wrong at once, such as an unreadable data file. A report
//! can then name the first thing that went wrong.
//!
//! A *fixed scenario* is a case `data-*/story-*`, whose keys and notes say how each item was written. The *document* of
//! an export is the JSON in which its step sums up the files.

use std::collections::BTreeSet;

use lookback_case_format::case::ExportStep;
use lookback_case_format::program::{Action, Program};
use lookback_case_format::recovery_paths;
use lookback_client::{Answer, shortened};
use lookback_findings::finding::{Blamed, Finding, Insight, Mismatch, Place, Read};
use lookback_findings::json::Json;
use lookback_protocol::wire::AnswerItem;
use lookback_traffic::dataset::Dataset;
use serde::Deserialize;
use serde_json::Value;

use super::key_pattern;
use super::wrong::{ComparedItems, Wrong};
use crate::judge::history_cause;

/// The longest call or reason that an insight keeps, in characters.
const KEPT_CHARS_MAX: usize = 400;

/// What is wrong with the files of an export, given the document that its step judges.
pub fn of_files(export: &Value) -> Option<Insight> {
    let has_data_files = export.pointer("/data/0").is_some();
    let manifest = export.text("/files_text");
    let names_no_file = |line: &&str| {
        let entry = line.parse::<Value>().unwrap_or_default();
        !line.trim().is_empty() && !entry.get("dataFileS3Key").is_some_and(Value::is_string)
    };
    if let Some(line) = manifest.and_then(|it| it.lines().find(names_no_file)) {
        return Some(Insight::UnreadableManifest(shortened(line, KEPT_CHARS_MAX)));
    }
    match export.text("/wrong/lines/0") {
        Some(why) => Some(Insight::UnreadableFile(shortened(why, KEPT_CHARS_MAX))),
        // Only an empty file manifest shows that an export without data files is complete.
        None if !has_data_files && manifest.is_none_or(|it| !it.trim().is_empty()) => Some(Insight::NoDataFile),
        None => None,
    }
}

/// Whether an export whose step expects the records of changes has written whole items instead.
pub fn of_export_type(step: &ExportStep, export: &Value) -> Option<Insight> {
    let has_only_items = export.list("records").is_empty() && !export.list("items").is_empty();
    (step.changes.is_some() && has_only_items).then_some(Insight::NotIncremental)
}

/// The service's own reason, if a finding is about an export or an import that it reports as FAILED.
pub fn of_failure(finding: &Finding, answer: &Answer) -> Option<Insight> {
    let job = finding.pointer()?.split('/').nth(1)?;
    let text = |field| answer.json.as_ref()?.get(job)?.text(field);
    let has_failed = text("ExportStatus").or(text("ImportStatus")) == Some("FAILED");
    let [code, message] =
        ["FailureCode", "FailureMessage"].map(|it| shortened(text(it).unwrap_or_default(), KEPT_CHARS_MAX));
    let has_reason = !(code.is_empty() && message.is_empty());
    (has_failed && has_reason && finding.pointer()?.ends_with("Status")).then_some(Insight::Failure { code, message })
}

/// Whether the surplus items of an export without a file manifest may come from the files of another export.
pub fn of_neighbours(export: &Value, compared: &ComparedItems) -> Option<Insight> {
    let has_manifest = export.text("files_text").is_some();
    let folder = export.text("folder").unwrap_or_default();
    let mut keys = export.list("data").iter().filter_map(|it| it.text("key"));
    let has_foreign_file = keys.any(|it| !it.starts_with(folder));
    let has_surplus = compared.count(Mismatch::Missing) < compared.wrongs.len();
    (!has_manifest && has_foreign_file && has_surplus).then_some(Insight::NoManifest)
}

/// What the keys of the first-reported wrong items reveal, in a fixed scenario or a case with the fixed history (see
/// `history_cause`). `note` and `list` are the step's note and its expected items.
pub fn of_fixed_scenario(
    program: &Program,
    note: Option<&str>,
    list: Option<&[Value]>,
    compared: &ComparedItems,
    blames: &[Blamed],
) -> Option<Insight> {
    let wrongs = leading_wrongs(compared, blames);
    if let Some(cause) = history_cause::common_cause(list?, &wrongs) {
        return Some(Insight::Generated(cause));
    }
    let note = note.filter(|_| program.kind.is_fixed())?;
    let pattern = key_pattern::of(list?, &wrongs)?;
    let place = if blames.iter().min().is_some_and(|it| it.is_live_table()) { "the live table too" } else { note };
    let sentence = format!("in {place}, {}", pattern.sentence);
    Some(Insight::Scenario { sentence, names_cause: pattern.names_cause, writes: Vec::new() })
}

/// The wrong items that a report begins with: those whose blame comes first. `blames` has an entry for each.
fn leading_wrongs<'c>(compared: &'c ComparedItems, blames: &[Blamed]) -> Vec<&'c Wrong> {
    let leading = blames.iter().min();
    let pairs = compared.wrongs.iter().zip(blames);
    let pairs = pairs.filter(|(_, blamed)| Some(*blamed) == leading);
    pairs.map(|(wrong, _)| wrong).collect()
}

/// What a fixed scenario was asking for when its request was rejected.
pub fn of_rejection(program: &Program, step: &Action, finding: &Finding) -> Option<Insight> {
    let Action::Call(call) = step else {
        return None;
    };
    let is_recovery = program.kind.is_fixed() && recovery_paths::started_by(program, step).is_some();
    let subject = call.note.as_ref().filter(|_| is_recovery && finding.is_wrong_rejection())?;
    Some(Insight::cause(format!("the service rejects {subject}")))
}

/// For an export that is right while its expected records are not: the note in which a fixed scenario says where those
/// records come from.
pub fn of_joined(program: &Program, step: &ExportStep) -> Option<Insight> {
    let subject = step.note.as_ref().filter(|_| program.kind.is_fixed())?;
    Some(Insight::cause(format!("the expected records come from {subject}")))
}

/// What the first-reported wrong items of a generated dataset have in common.
pub fn of_generated(dataset: &Dataset, compared: &ComparedItems, blames: &[Blamed]) -> Option<Insight> {
    // Other reads return only a part of the items.
    let is_whole = compared.place == Place::Read(Read::default()) && !compared.is_aborted;
    if !is_whole || blames.is_empty() {
        return None;
    }
    let schema = dataset.schema();
    let wrongs = leading_wrongs(compared, blames).into_iter();
    let keys = wrongs.map(|it| schema.key(&*AnswerItem::deserialize(&it.key).ok()?));
    let keys = keys.collect::<Option<BTreeSet<_>>>()?;
    let common = dataset.common_to(&keys)?;
    Some(Insight::Generated(format!("the wrong items are those that {common}, {} in all", keys.len())))
}
