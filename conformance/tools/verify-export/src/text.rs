//! Formats a report for the terminal.

use std::fmt::Write;

use lookback_command::counted;
use lookback_export_files::compare::DifferenceKind;
use lookback_export_files::finding::Finding;
use lookback_export_files::invariant;
use lookback_export_files::lookup::{Difference, Location};
use lookback_export_files::report::{Circumstances, Comparison, ExportReport, Report};
use serde_json::Value;

/// How much of a value is shown, in characters.
const VALUE_CHARACTERS_MAX: usize = 60;

/// Formats the report as plain text.
pub fn text(report: &Report) -> String {
    text_under(report, Circumstances::default())
}

/// Like [`text`], with a last line that can say more.
pub(crate) fn text_under(report: &Report, circumstances: Circumstances) -> String {
    let mut text = String::new();
    for export in &report.exports {
        write_export(&mut text, export);
    }
    let _ = match &report.key {
        Some(key) => writeln!(text, "key         {}", key.join(", ")),
        // No item was read, so none was compared as a whole.
        None if report.exports.iter().all(|export| export.read.is_none()) => Ok(()),
        None => writeln!(text, "key         not known: items are compared as a whole"),
    };
    for note in &report.notes {
        let _ = writeln!(text, "note        {note}");
    }
    if !report.findings.is_empty() {
        text.push('\n');
    }
    for entry in &report.findings {
        write_finding(&mut text, entry);
    }
    let finding_count: u64 = report.finding_counts.values().sum();
    write_omitted_count(&mut text, finding_count, report.findings.len(), "--findings");
    if let Some(comparison) = &report.comparison {
        write_comparison(&mut text, comparison);
    }
    text.push('\n');
    let last_line = mere_difference(report, circumstances);
    text.push_str(&last_line.unwrap_or_else(|| verdict(report, finding_count)));
    text.push('\n');
    text
}

fn write_export(text: &mut String, export: &ExportReport) {
    let location = &export.place;
    let _ = writeln!(text, "{location}");
    let Some(stats) = &export.read else {
        let _ = writeln!(text, "            its manifests cannot be used");
        return;
    };
    if let [_, _, _, region, account, _] = *Vec::from_iter(stats.export_arn.splitn(6, ':')) {
        let _ = writeln!(text, "            region {region}, account {account}");
    }
    if location.starts_with(lookback_export_files::table::SCHEME) {
        let _ = writeln!(text, "            table, {}", counted(stats.records, "item"));
        return;
    }
    let _ = writeln!(text, "            {}, {}", stats.kind, stats.format);
    let _ = writeln!(
        text,
        "            {}, {}, {} bytes, {} bytes decompressed",
        counted(stats.files, "data file"),
        counted(stats.records, "record"),
        stats.stored_bytes,
        stats.plain_bytes
    );
}

fn write_finding(text: &mut String, finding: &Finding) {
    let mut location = finding.object.clone();
    if let Some(line) = finding.line {
        let _ = write!(location, " line {line}");
    }
    if let Some(offset) = finding.offset {
        let _ = write!(location, " byte {offset}");
    }
    let _ = writeln!(text, "{:<11} {location}\n            {}", finding.check.name(), finding.what);
}

/// Says how many entries were left out of a list, and which command-line `option` shows them.
fn write_omitted_count(text: &mut String, total: u64, shown: usize, option: &str) {
    let omitted = total.saturating_sub(shown as u64);
    if omitted > 0 {
        let _ = writeln!(text, "            and {omitted} more: raise {option} to see them");
    }
}

fn write_comparison(text: &mut String, comparison: &Comparison) {
    let _ = writeln!(text, "\ncompared    {}", invariant::outcome(comparison));
    for difference in &comparison.differences {
        write_difference(text, difference);
    }
    let total: u64 = comparison.difference_counts.values().sum();
    write_omitted_count(text, total, comparison.differences.len(), "--differences");
}

fn write_difference(text: &mut String, difference: &Difference) {
    let kind = match difference.kind {
        DifferenceKind::Missing => "missing",
        DifferenceKind::Unexpected => "unexpected",
        DifferenceKind::Differs => "differs",
        DifferenceKind::OldImage => "old image",
    };
    let _ = writeln!(text, "{kind:<11} {}", difference.key);
    let mut write_location = |label: &str, location: &Option<Location>| {
        if let Some(location) = location.as_ref().filter(|location| location.line > 0) {
            let _ = writeln!(text, "            {label} {} line {}", location.object, location.line);
        }
    };
    write_location("expected", &difference.expected_at);
    write_location("found   ", &difference.found_at);
    for attribute in &difference.attributes {
        let _ = writeln!(
            text,
            "            {}: {} expected, {} found",
            attribute.name,
            format_value(attribute.expected.as_ref()),
            format_value(attribute.found.as_ref())
        );
    }
}

/// A value as JSON, truncated; `nothing` if the attribute is absent.
fn format_value(value: Option<&Value>) -> String {
    let Some(value) = value else {
        return "nothing".to_owned();
    };
    let mut shown = value.to_string();
    if let Some((end, _)) = shown.char_indices().nth(VALUE_CHARACTERS_MAX) {
        shown.truncate(end);
        shown.push('…');
    }
    shown
}

/// The last line, if the sides differ as later writes would make them, and nothing speaks against the files.
fn mere_difference(report: &Report, circumstances: Circumstances) -> Option<String> {
    let counts = &report.comparison.as_ref()?.difference_counts;
    // A wrong old image is a contradiction among the exports, whatever the table holds.
    if counts.is_empty() || counts.contains_key(&DifferenceKind::OldImage) || !report.finding_counts.is_empty() {
        return None;
    }
    let files = match circumstances.is_intact {
        true => "the files are sound",
        false => "no damage was found in the files",
    };
    let is_table = |it: &&ExportReport| it.place.starts_with(lookback_export_files::table::SCHEME);
    let statement = match report.exports.iter().filter(is_table).count() {
        0 if circumstances.are_times_different => {
            format!("{files}, and the exports of the two times differ")
        }
        0 => return None,
        1 => format!("{files}, and they differ from the table"),
        _ => "the tables differ".to_owned(),
    };
    let total: u64 = counts.values().sum();
    Some(format!("DIFFERENT: {statement} ({})", counted(total, "difference")))
}

/// The last line: whether the verification passed, with the numbers of findings and differences.
fn verdict(report: &Report, finding_count: u64) -> String {
    let has_passed = report.sound;
    if !has_passed && !report.is_damaged() {
        return "not fully verified: no damage was found; the notes say what could not be checked".to_owned();
    }
    let mut parts = Vec::new();
    if finding_count > 0 {
        let counts = report.finding_counts.iter();
        let counts = counts.map(|(check, count)| format!("{} {count}", check.name()));
        parts.push(format!("{} ({})", counted(finding_count, "finding"), counts.collect::<Vec<_>>().join(", ")));
    }
    if let Some(comparison) = &report.comparison {
        let total: u64 = comparison.difference_counts.values().sum();
        parts.push(match total {
            0 if comparison.holds => "no difference".to_owned(),
            0 => "not fully compared".to_owned(),
            _ => counted(total, "difference"),
        });
    }
    let outcome = if has_passed { "sound" } else { "NOT SOUND" };
    if parts.is_empty() { outcome.to_owned() } else { format!("{outcome}: {}", parts.join(", ")) }
}
