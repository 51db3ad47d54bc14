//! Formats the report of a soak run (a load test with backups, restores and exports) as text or JSON. It adds load
//! statistics and the run's notes to the output of `history check`.

use std::fmt::Write;

use comfy_table::{CellAlignment, Table, presets};
use lookback_checker::history::{Header, Stats};
use lookback_command::{columns, counted};
use lookback_gate::baseline::Comparison;
use lookback_reporting::failure_report;
use lookback_verdict::failure_report::noun;
use lookback_verdict::{CheckedHistory, shown};
use lookback_workload::Report;
use lookback_workload::artefact::Notes;
use serde_json::{Value, json};

/// How many violations are reported in full.
const DETAILED_VIOLATIONS_MAX: usize = 3;

/// How many backups, restores and exports with wrong items are listed.
const WRONG_ITEM_LINES_MAX: usize = 10;

/// The verdict of the run in the form that `history check` prints.
fn checked_history(report: &Report) -> CheckedHistory {
    CheckedHistory {
        // The command is printed once, at the very end.
        header: Header { command: None, ..report.recorded.history.header.clone() },
        contract: report.contract.clone(),
        verdict: report.verdict.clone(),
        truncated: None,
        run_summary: None,
    }
}

/// The report for the terminal.
pub fn text(report: &Report, is_verbose: bool) -> String {
    let stats = &report.stats;
    let mut text = String::new();
    let mut line = |name: &str, value: &str| {
        let _ = writeln!(text, "{name:<9} {value}");
    };
    line("soak", &report.about);
    if let Some(worst) = report.worst() {
        line("worst", &worst);
    }
    line(
        "calls",
        &format!(
            "{} in {:.1} s, {:.0} each second",
            stats.calls,
            report.took_s,
            stats.calls as f64 / report.took_s.max(0.001)
        ),
    );
    let format_counts = |counts: &std::collections::BTreeMap<String, u64>| {
        let counts = counts.iter().map(|(name, count)| format!("{count} {name}"));
        counts.collect::<Vec<_>>().join(", ")
    };
    line("read", &copies_read(stats));
    if !stats.faults.is_empty() {
        line("faults", &format_counts(&stats.faults));
    }
    for unsupported in &report.recorded.notes.lacks {
        line("lacking", &format!("{unsupported}: the service does not offer it"));
    }
    for reason in Notes::lines(&report.recorded.notes.skipped) {
        line("skipped", &reason);
    }
    for reason in Notes::lines(&report.recorded.notes.oddities) {
        line("left out", &reason);
    }
    for hint in report.hints() {
        line("hint", &hint);
    }
    for cause in report.expected().keys() {
        line("expected", cause);
    }
    let wrong_items = report.wrong_items();
    for wrong in wrong_items.iter().take(WRONG_ITEM_LINES_MAX) {
        line("items", &wrong.to_string());
    }
    if let more @ 1.. = wrong_items.len().saturating_sub(WRONG_ITEM_LINES_MAX) {
        line("items", &format!("and in {more} more (--json has all)"));
    }
    // Violations found outside the history, such as a failed restore or inconsistent export files. Otherwise they are
    // failure reports.
    if is_verbose {
        for reason in Notes::lines(&report.recorded.notes.contradictions) {
            line("violated", &reason);
        }
    }
    for table in &report.recorded.lost {
        line("lost", &format!("{table}: gone, though it was never deleted"));
    }
    if let Some(outage) = &report.outage {
        line("ended", &format!("early: {}", outage.kind));
    } else if report.recorded.interrupted {
        line("ended", "early: what came after is not known");
    }
    let mut checked = checked_history(report);
    if is_verbose {
        text.push_str(&latency_table(stats));
    } else {
        let failure_reports =
            failure_report::listing(&report.failure_reports(), "--json has all", |it| it.text(columns()));
        text += &format!("{}{failure_reports}", if failure_reports.is_empty() { "" } else { "\n" });
        checked.verdict.rules.clear();
    }
    let diagrams_max = DETAILED_VIOLATIONS_MAX * usize::from(is_verbose);
    // Diagrams are not limited to ASCII.
    let verdict_text = shown::text(&checked, &report.conclusion(), diagrams_max, false);
    let _ = writeln!(text, "{}{}", verdict_text.trim_end(), report.not_counted());
    let _ = writeln!(text, "{:<9} {}", "again", report.command);
    text
}

/// How many backups, restores and exports were read.
fn copies_read(stats: &Stats) -> String {
    if stats.artefacts.is_empty() {
        return "no backup, restore or export".to_owned();
    }
    let kinds = stats.artefacts.iter();
    let kinds = Vec::from_iter(kinds.map(|(kind, count)| format!("{count} × {}", noun(kind))));
    let items = counted(stats.artefact_items, "item");
    format!("{items}, from {}", kinds.join(", "))
}

/// Calls and latencies by operation.
fn latency_table(stats: &Stats) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(["operation", "calls", "rejected", "uncertain", "p50 ms", "p90 ms", "p99 ms", "max ms"]);
    for (name, operation) in &stats.operations {
        let refused: u64 = operation.refused.values().sum();
        let ms = |us: u64| format!("{:.1}", us as f64 / 1_000.0);
        let latency = operation.latency_us;
        table.add_row([
            name.clone(),
            operation.calls.to_string(),
            refused.to_string(),
            (operation.uncertain + operation.unanswered).to_string(),
            ms(latency.p50),
            ms(latency.p90),
            ms(latency.p99),
            ms(latency.max),
        ]);
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    let lines = table.to_string();
    let lines = lines.lines().map(|line| format!("{}\n", line.trim_end()));
    lines.collect()
}

/// The report for `--json`.
pub fn json(report: &Report, profile: &Value, comparison: Option<&Comparison>) -> String {
    let conclusion = report.conclusion();
    let verdict: Value = serde_json::from_str(&shown::json(&checked_history(report), &conclusion)).unwrap_or_default();
    let mut document = json!({
        "version": 1,
        "outcome": conclusion.word(),
        "about": report.about,
        "command": report.command,
        "took_s": report.took_s,
        "interrupted": report.recorded.interrupted,
        "crashed": report.incidents.outage_count() > 0,
        "profile": profile,
        "wrong_items": report.wrong_items(),
        "expected": report.expected(),
        "lacks": report.recorded.notes.lacks,
        "skipped": report.recorded.notes.skipped,
        "left_out": report.recorded.notes.oddities,
        "contradictions": report.recorded.notes.contradictions,
        "lost": report.recorded.lost,
        "stats": report.stats,
        "verdict": verdict,
    });
    if let Some((members, comparison)) = document.as_object_mut().zip(comparison) {
        members.insert("against_baseline".to_owned(), json!(comparison));
    }
    format!("{document:#}\n")
}

#[cfg(test)]
pub(super) mod tests {
    use lookback_checker::history::{Entry, read};
    use lookback_checker::{Contract, Options};
    use lookback_workload::Recorded;

    use super::*;

    /// A report of the checker's sample history, with an unsupported operation, an incomplete check, a violation and a
    /// lost table.
    pub fn example() -> Report {
        let golden = include_bytes!("../../../../model/checker/tests/history/golden.jsonl");
        let history = read(golden).unwrap();
        let mut notes = Notes::default();
        notes.lacks.insert("ExportTableToPointInTime".to_owned());
        notes.oddities.insert("ListBackups: HTTP 500".to_owned(), 2);
        let files = "the files of an export contradict each other: a data file is not as it is listed";
        notes.contradictions.insert(files.to_owned(), 1);
        let recorded = Recorded { history, notes, lost: vec!["lb-t".to_owned()], interrupted: true };
        let mut report = Report::judge(recorded, &Contract::dynamodb(), Options::default().steps_max);
        report.took_s = 1.5;
        report.command = "lookback soak --seed 7 --clients 2 --seconds 60".to_owned();
        report.about = "2 clients, 60 s, seed 7".to_owned();
        report
    }

    #[test]
    fn the_text_shows_load_notes_and_verdict() {
        insta::assert_snapshot!(text(&example(), true));
    }

    #[test]
    fn the_report_leads_with_the_most_harmful_violation() {
        // The backup's creation time lies outside its call, and one of its items may be wrong too.
        let report_of = |item: &str, failures: u32| {
            let golden = include_str!("../../../../model/checker/tests/history/golden.jsonl");
            let shown = format!(r#""n":{{"N":"{item}"}}}}],"indexes""#);
            let text = golden.replace(r#""n":{"N":"1"}}],"indexes""#, &shown);
            let mut history = read(text.as_bytes()).unwrap();
            for entry in &mut history.entries {
                if let Entry::Artefact(artefact) = entry {
                    artefact.anchor_us = artefact.anchor_us.map(|it| it - 10_000_000);
                }
            }
            let mut recorded = Recorded { history, lost: Vec::new(), ..example().recorded };
            recorded.notes.contradictions.values_mut().for_each(|it| *it = failures);
            recorded.notes.contradictions.retain(|_, it| *it > 0);
            Report::judge(recorded, &Contract::dynamodb(), Options::default().steps_max)
        };
        let late = report_of("1", 0);
        assert_eq!(late.verdict.violations[0].rule.title(), "time-in-call");
        assert!(late.worst().unwrap().starts_with("A backup names a time"));

        let failed = report_of("1", 8);
        let worst = "The files of an export contradict each other: a data file is not as it is listed (8 times)";
        assert!(text(&failed, false).lines().nth(1).unwrap().ends_with(worst));
        assert!(failed.html(None).contains(&format!("<h1>{worst}</h1>")));
        assert!(failed.conclusion().sentence().starts_with("violation: 8 backups"));

        let wrong = report_of("9", 8);
        assert_eq!(wrong.verdict.violations[0].rule.title(), "item-order");
        assert!(wrong.worst().unwrap().starts_with("A backup has an item"));
    }

    #[test]
    fn each_tile_of_the_page_has_a_number_of_the_verdict() {
        let page = example().html(None);
        for tile in
            ["<dt>Violations</dt><dd>0<", r#"<dt>Failed</dt><dd class="bad">1<"#, r#"<dt>Lost</dt><dd class="bad">1<"#]
        {
            assert!(page.contains(tile), "{tile}");
        }
    }

    #[test]
    fn the_json_holds_the_profile_and_the_verdict() {
        let profile = json!(lookback_traffic::Profile::steady());
        let json: Value = serde_json::from_str(&json(&example(), &profile, None)).unwrap();
        assert_eq!(json["lost"][0], "lb-t");
        assert_eq!(json["left_out"]["ListBackups: HTTP 500"], 2);
        assert!(json["verdict"]["outcome"].is_string());
        let profile: lookback_traffic::Profile = serde_json::from_value(json["profile"].clone()).unwrap();
        assert_eq!(profile, lookback_traffic::Profile::steady());
    }
}
