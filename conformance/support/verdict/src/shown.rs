//! Prints a verdict as text or JSON.

use std::collections::BTreeMap;
use std::fmt::Write;

use lookback_checker::picture;
use lookback_checker::picture::Glyphs;
use lookback_checker::verdict::{Fact, Source};
use lookback_command::counted;
use serde_json::{Value, json};

use crate::CheckedHistory;
use crate::file;
use lookback_checker::conclusion::Conclusion;

/// The width of a violation's timeline diagram, in columns.
const COLUMNS: usize = 110;

/// How many undecided checks (unknowns) and remarks are printed; the JSON has all of them.
const PRINTED_MAX: usize = 20;

/// What the verdict on a history covers. A run can be inconclusive, or find a violation, although its history passes.
const SCOPE: &str =
    "the recorded calls and artefacts; checks that the run left out, or made itself, are only in its own report";

/// The verdict as text: diagrams of the first violations, the undecided checks, and the rules that
/// were applied.
pub fn text(checked: &CheckedHistory, conclusion: &Conclusion, diagrams_max: usize, ascii: bool) -> String {
    let verdict = &checked.verdict;
    let glyphs = if ascii { Glyphs::ASCII } else { Glyphs::UNICODE };
    let mut text = String::new();
    let violation_count = verdict.violations.len();
    for (number, violation) in verdict.violations.iter().take(diagrams_max).enumerate() {
        let _ = writeln!(text, "violation {} of {violation_count}", number + 1);
        let _ = writeln!(text, "{}", picture::text(violation, COLUMNS, glyphs));
    }
    let unknowns = verdict.unknowns.iter();
    let unknowns = unknowns.map(|unknown| (unknown.rule, &unknown.subject, &unknown.reason));
    write_limited(
        &mut text,
        "not judged:",
        unknowns.map(|(rule, subject, reason)| format!("{} of {subject}: {reason}", rule.title())),
    );
    let remarks = verdict.remarks.iter();
    write_limited(&mut text, "remark", remarks.map(|remark| format!("{}: {}", remark.subject, remark.text)));
    let mut line = |name: &str, value: &str| {
        let _ = writeln!(text, "{name:<9} {value}");
    };
    if verdict.exhausted_searches > 0 {
        line("hint", "a larger --search-steps may decide these items");
    }
    if let Some(truncated) = checked.truncated {
        line("history", &file::describe_truncation(truncated));
    }
    if let Some(run_summary) = &checked.run_summary {
        if !run_summary.ended && checked.truncated.is_none() {
            line("history", "has no end line: its run may have been cut short");
        }
        if !run_summary.has_artefacts {
            line("history", "holds no backup, restore or export: only the calls were judged");
        }
        if !run_summary.faults.is_empty() {
            line("faults", &format_counts(&run_summary.faults));
        }
        line("scope", SCOPE);
    }
    let contract = &checked.contract;
    line("contract", &format!("{}: {}", contract.name, contract.about));
    // Each rule that the checker evaluated, and how often.
    for applied in &verdict.rules {
        let (rule, times) = (applied.rule, counted(applied.times, "time"));
        line("rule", &format!("{} ({times}): {}", rule.title(), rule.about()));
    }
    if verdict.decided.artefacts > 0 {
        line("compared", &verdict.decided.to_string());
    }
    if let (Some(command), true) = (&checked.header.command, violation_count > 0) {
        line("again", command);
    }
    line("verdict", &conclusion.sentence());
    text
}

/// Writes at most [`PRINTED_MAX`] entries, each labelled with `name`, and then the number of omitted ones.
fn write_limited(text: &mut String, name: &str, entries: impl ExactSizeIterator<Item = String>) {
    let more = entries.len().saturating_sub(PRINTED_MAX);
    for entry in entries.take(PRINTED_MAX) {
        let _ = writeln!(text, "{name:<9} {entry}");
    }
    if more > 0 {
        let _ = writeln!(text, "{name:<9} and {more} more (--json has all)");
    }
}

/// The verdict as JSON.
pub fn json(checked: &CheckedHistory, conclusion: &Conclusion) -> String {
    let verdict = &checked.verdict;
    let violations = verdict.violations.iter().map(|violation| {
        let witness = &violation.witness;
        json!({
            "rule": violation.rule.name(),
            "title": violation.rule.title(),
            // How well the violated guarantee is established, and the ids of the clauses that state it.
            "grade": violation.grade,
            "clauses": violation.clauses,
            "summary": witness.summary,
            "facts": witness.facts.iter().map(fact_json).collect::<Vec<_>>(),
            "context": witness.context.iter().map(fact_json).collect::<Vec<_>>(),
        })
    });
    let unknowns = verdict
        .unknowns
        .iter()
        .map(|unknown| json!({ "rule": unknown.rule.name(), "subject": unknown.subject, "reason": unknown.reason }));
    let remarks = verdict
        .remarks
        .iter()
        .map(|remark| json!({ "rule": remark.rule.name(), "subject": remark.subject, "text": remark.text }));
    let rules = verdict
        .rules
        .iter()
        .map(|applied| json!({ "rule": applied.rule.name(), "about": applied.rule.about(), "times": applied.times }));
    let mut document = json!({
        "version": 1,
        "outcome": conclusion.word(),
        "summary": conclusion.sentence(),
        "contract": checked.contract.name,
        "history": checked.header,
        "truncated": checked.truncated,
        "rules": rules.collect::<Vec<_>>(),
        "decided": verdict.decided,
        "violations": violations.collect::<Vec<_>>(),
        "unknowns": unknowns.collect::<Vec<_>>(),
        "remarks": remarks.collect::<Vec<_>>(),
    });
    if let (Some(run_summary), Some(members)) = (&checked.run_summary, document.as_object_mut()) {
        members.insert("ended".to_owned(), json!(run_summary.ended));
        members.insert("faults".to_owned(), json!(run_summary.faults));
    }
    format!("{document:#}\n")
}

/// One piece of evidence for a violation, as JSON.
fn fact_json(fact: &Fact) -> Value {
    let (call, artefact) = match fact.source {
        Source::Call(id) => (Some(id), None),
        Source::Artefact(id) => (None, Some(id)),
        Source::Table | Source::Other => (None, None),
    };
    // When the call was sent, and when its response arrived.
    let (from_us, to_us) = fact.shown_us;
    json!({
        "words": fact.words,
        "lane": fact.lane,
        "item": fact.item,
        "what": fact.what,
        "call": call,
        "artefact": artefact,
        "from_us": from_us,
        // A call that got no response has no end.
        "to_us": (to_us < i64::MAX).then_some(to_us),
        "allowed_us": fact.allowed_us,
        "anchor_us": fact.anchor_us,
    })
}

pub fn format_counts(counts: &BTreeMap<String, u64>) -> String {
    if counts.is_empty() {
        return "none".to_owned();
    }
    let all = counts.iter().map(|(name, count)| format!("{name} {count}"));
    all.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use lookback_checker::history::read;
    use lookback_checker::{Contract, judge};

    use super::*;

    /// The result for the golden history, modified so that the restored data holds a value that was never written.
    fn violating_history() -> CheckedHistory {
        let golden = include_str!("../../../../model/checker/tests/history/golden.jsonl");
        let corrupted = golden.replace(r#""n":{"N":"1"}}],"indexes""#, r#""n":{"N":"9"}}],"indexes""#);
        assert_ne!(golden, corrupted);
        let history = read(corrupted.as_bytes()).unwrap();
        let contract = Contract::dynamodb();
        CheckedHistory {
            header: history.header.clone(),
            verdict: judge(&history, &contract, &lookback_checker::Options::default()),
            contract,
            truncated: None,
            run_summary: None,
        }
    }

    #[test]
    fn a_violation_is_drawn_and_ends_with_the_command_and_the_verdict() {
        let checked = violating_history();
        let text = text(&checked, &Conclusion::of(&checked.verdict), 1, true);
        assert!(text.starts_with("violation 1 of "), "{text}");
        assert!(text.is_ascii(), "{text}");
        assert!(!text.contains("violation 2 of "), "{text}");
        let last: Vec<&str> = text.lines().rev().take(2).collect();
        assert!(last[0].starts_with("verdict   violation: "), "{text}");
        assert!(last[1].starts_with("again     lookback soak"), "{text}");
    }

    #[test]
    fn the_json_has_all_violations_with_their_facts() {
        let checked = violating_history();
        let json: Value = serde_json::from_str(&json(&checked, &Conclusion::of(&checked.verdict))).unwrap();
        assert_eq!(json["outcome"], "violation");
        let violations = json["violations"].as_array().unwrap();
        assert_eq!(violations.len(), checked.verdict.violations.len());
        let fact = &violations[0]["facts"][0];
        assert!(fact["words"].as_str().is_some_and(|words| words.contains("nightly")), "{fact}");
        assert_eq!(fact["artefact"], 1);
    }
}
