//! Finds responses on which several services agree with each other but not with the reference model, for
//! `explore --agree`. These are the most likely defects of the model.
//!
//! The services, or *targets*, must have run the same programs. Each target's report groups its differences from the
//! model into classes, called [causes](Cause). A cause includes a summary of the target's response, so targets agree if
//! they have the same cause for the same request of the same program.
//!
//! Each target may also have a file of known differences ([`KnownCauses`]). Its entries, the *classifications*, give a
//! difference a [`EvidenceClass`], which says whether documentation, a recorded AWS response or neither shows that the
//! model is right.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use lookback_command::counted;
use lookback_differential_items::difference::ItemCause;
use lookback_differential_items::known::{EvidenceClass, KnownCauses, Matchers};
use lookback_differential_items::results::DifferingExample;

use super::{ItemReport, truncate};

/// How many targets must agree. If fewer targets than this are compared, all of them must agree.
pub(crate) const SIDES: usize = 3;

/// A response that several targets give to the same request of the same program, and that differs from the model's.
#[derive(Clone, Debug, PartialEq)]
pub struct Agreement {
    /// How the targets' common response differs from the model's.
    pub cause: ItemCause,
    /// For each agreeing target, by name, the classes that its file of known differences gives to these requests,
    /// without duplicates. `None` stands for a request that no entry of the file matches.
    pub sides: BTreeMap<String, Vec<Option<EvidenceClass>>>,
    /// The requests on which the targets agree, in program order.
    pub requests: Vec<DifferingExample>,
}

impl Agreement {
    /// Whether the known differences of at least one target cite documentation or a recorded AWS response which shows
    /// that the model is right. The targets gave the same response, so that evidence holds against all of them.
    pub(crate) fn is_decided(&self) -> bool {
        let mut classes = self.sides.values().flatten();
        classes.any(|class| matches!(class, Some(EvidenceClass::RecordSaysModel | EvidenceClass::DocumentSaysModel)))
    }
}

/// The targets that gave one response to a request, by name, with their classifications of it.
type Respondents = BTreeMap<String, Option<EvidenceClass>>;

/// The requests that showed one cause, each with the targets on which it did.
type Requests = BTreeMap<DifferingExample, Respondents>;

/// The responses on which at least `targets_min` targets agree: the [undecided](Agreement::is_decided) ones first, and
/// within each half the most frequent first. The differences in each report are first classified anew by its target's
/// entry in `known`. If a target has no entry, all its differences are unclassified.
///
/// # Errors
/// The reports have different seeds, or `known` contains an invalid regular expression.
pub(crate) fn agreements(
    reports: Vec<ItemReport>,
    known: &[KnownCauses],
    targets_min: usize,
) -> Result<Vec<Agreement>, String> {
    let seeds: BTreeSet<u64> = reports.iter().map(|report| report.seed).collect();
    if seeds.len() > 1 {
        return Err(format!(
            "the reports come from different seeds, {seeds:?}; explore each service with the same --seed"
        ));
    }
    let no_causes = KnownCauses::default();
    let mut requests_by_cause: BTreeMap<ItemCause, Requests> = BTreeMap::new();
    for mut report in reports {
        let target_causes = known.iter().find(|known| known.target == report.target);
        let target_causes = target_causes.unwrap_or(&no_causes);
        report.judge(&Matchers::new(target_causes)?);
        add_report(&mut requests_by_cause, report, target_causes);
    }
    let mut agreements = Vec::new();
    for (cause, requests) in requests_by_cause {
        let agreement = agreement_for_cause(cause, requests, targets_min);
        if !agreement.requests.is_empty() {
            agreements.push(agreement);
        }
    }
    agreements.sort_by_key(|agreement| (agreement.is_decided(), Reverse(agreement.requests.len())));
    Ok(agreements)
}

/// Adds the target of `report` to each request on which it differed from the model. The report was classified with
/// `known`.
fn add_report(requests_by_cause: &mut BTreeMap<ItemCause, Requests>, report: ItemReport, known: &KnownCauses) {
    for cause_report in report.causes {
        // `judged` is the index of the known difference that matches this cause, if any does.
        let classification = cause_report.judged.and_then(|index| known.causes.get(index));
        let class = classification.map(|it| it.class);
        let requests = requests_by_cause.entry(cause_report.cause).or_default();
        for example in cause_report.examples {
            let respondents = requests.entry(example).or_default();
            respondents.insert(report.target.clone(), class);
        }
    }
}

/// Keeps the requests on which at least `targets_min` targets showed `cause`.
fn agreement_for_cause(cause: ItemCause, requests: Requests, targets_min: usize) -> Agreement {
    let mut agreement = Agreement { cause, sides: BTreeMap::new(), requests: Vec::new() };
    for (example, respondents) in requests {
        if respondents.len() < targets_min {
            continue;
        }
        agreement.requests.push(example);
        for (name, class) in respondents {
            let classes = agreement.sides.entry(name).or_default();
            if !classes.contains(&class) {
                classes.push(class);
            }
        }
    }
    agreement
}

/// The agreements as text for a terminal.
pub fn text(agreements: &[Agreement], targets_min: usize, target_count: usize) -> String {
    let undecided = agreements.iter().filter(|agreement| !agreement.is_decided()).count();
    let mut text = format!(
        "{} that at least {targets_min} of {target_count} services give alike, to the same requests, and the model does not; {undecided} not judged, for lack of evidence\n",
        counted(agreements.len(), "answer")
    );
    for agreement in agreements {
        write_agreement(&mut text, agreement);
    }
    text
}

fn write_agreement(text: &mut String, agreement: &Agreement) {
    let cause = &agreement.cause;
    let times = counted(agreement.requests.len(), "time");
    let operation = cause.operation;
    // The kind is named as in the JSON report.
    let quoted_kind = serde_json::to_string(&cause.kind).unwrap_or_default();
    let kind = quoted_kind.trim_matches('"');
    let at = match cause.at.as_str() {
        "" => String::new(),
        at => format!(" at {at}"),
    };
    let first = agreement.requests.first();
    let program = first.map_or(0, |it| it.program);
    let request = first.map_or("", |it| it.request.as_str());
    let _ = writeln!(text, "\n{times}: {operation}, {kind}{at} (program {program})");
    let _ = writeln!(text, "  {}", describe_targets(agreement));
    let _ = writeln!(text, "  request   {}", truncate(request));
    let _ = writeln!(text, "  model     {}", truncate(&cause.expected));
    let _ = writeln!(text, "  they      {}", truncate(&cause.found));
}

/// Such as "moto (a record says the model is right), dynalite (not classified)".
fn describe_targets(agreement: &Agreement) -> String {
    let mut targets = Vec::new();
    for (name, classes) in &agreement.sides {
        let labels: Vec<&str> = classes.iter().map(|it| it.map_or("not classified", EvidenceClass::words)).collect();
        targets.push(format!("{name} ({})", labels.join("; ")));
    }
    targets.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::CauseReport;
    use lookback_differential_items::coverage::CallCoverage;
    use lookback_differential_items::difference::DifferenceKind;
    use lookback_differential_items::known::Classification;

    const ALL_TARGETS: usize = 3;
    const ANY_TARGET: usize = 1;

    /// A report with a differing error message for each `(message, count)`, which occurs in programs 1 to `count`.
    fn report(target: &str, answers: &[(&str, u64)]) -> ItemReport {
        let cause_report = |(found, count): &(&str, u64)| CauseReport {
            cause: ItemCause {
                operation: "Query".into(),
                kind: DifferenceKind::Message,
                at: String::new(),
                expected: "ValidationException: one".to_owned(),
                found: format!("ValidationException: {found}"),
            },
            is_flaky: false,
            first_step: None,
            clause: None,
            judged: None,
            expected: String::new(),
            found: String::new(),
            examples: (1..=*count)
                .map(|program| DifferingExample { program, request: r#"{"TableName":"t"}"#.to_owned() })
                .collect(),
        };
        ItemReport {
            version: 1,
            target: target.to_owned(),
            against: "model".to_owned(),
            seed: 7,
            steps: 10,
            programs: 1,
            accepted: 5,
            took_s: 1.0,
            indeterminate: 0,
            deaths: 0,
            missing: Vec::new(),
            differences: 1,
            causes: answers.iter().map(cause_report).collect(),
            coverage: CallCoverage::default(),
            gaps: Vec::new(),
            lost: None,
            interrupted: false,
            command: String::new(),
        }
    }

    /// All three targets answer "two" in program 1, and "three" in programs 1 and 2. No other message is shared.
    fn three_reports() -> Vec<ItemReport> {
        vec![
            report("a", &[("two", 3), ("three", 40), ("alone", 9)]),
            report("b", &[("two", 1), ("three", 2)]),
            report("c", &[("two", 1), ("three", 2), ("other", 1)]),
        ]
    }

    /// Known causes for target `b`, in which a recorded response settles the response that contains `text`.
    fn known_causes_with_evidence(text: &str) -> KnownCauses {
        KnownCauses {
            target: "b".to_owned(),
            causes: vec![Classification {
                about: "a text".to_owned(),
                class: EvidenceClass::RecordSaysModel,
                cite: vec!["7.1".to_owned()],
                operation: None,
                kinds: Vec::new(),
                at: None,
                model: None,
                found: Some(text.to_owned()),
                request: None,
                seen: 0,
            }],
            ..KnownCauses::default()
        }
    }

    fn answers(agreements: &[Agreement]) -> Vec<&str> {
        let texts = agreements.iter().map(|agreement| agreement.cause.found.as_str());
        texts.map(|text| text.trim_start_matches("ValidationException: ")).collect()
    }

    #[test]
    fn agreements_are_sorted_by_frequency() {
        let found = agreements(three_reports(), &[], ALL_TARGETS).unwrap();
        assert_eq!(answers(&found), ["three", "two"]);
        let found = agreements(three_reports(), &[], ANY_TARGET).unwrap();
        assert_eq!(answers(&found), ["three", "alone", "two", "other"]);
    }

    #[test]
    fn agreements_decided_by_evidence_come_last() {
        let found = agreements(three_reports(), &[known_causes_with_evidence("three")], ALL_TARGETS).unwrap();
        assert_eq!(answers(&found), ["two", "three"]);
        assert!(found[1].is_decided() && !found[0].is_decided());
    }

    #[test]
    fn the_same_answer_to_other_requests_is_no_agreement() {
        let mut reports = three_reports();
        for cause_report in &mut reports[2].causes {
            cause_report.examples[0].request = "{}".to_owned();
        }
        let found = agreements(reports, &[], ALL_TARGETS).unwrap();
        assert_eq!(answers(&found), ["three"]);
        assert_eq!(found[0].requests[0].program, 2);
    }

    #[test]
    fn reports_with_different_seeds_are_rejected() {
        let mut reports = three_reports();
        reports[1].seed = 8;
        let error = agreements(reports, &[], ALL_TARGETS).unwrap_err();
        assert!(error.contains("{7, 8}"), "{error}");
    }

    #[test]
    fn the_text_names_targets_and_classes() {
        let found = agreements(three_reports(), &[known_causes_with_evidence("three")], ALL_TARGETS).unwrap();
        insta::assert_snapshot!(text(&found, ALL_TARGETS, ALL_TARGETS));
    }
}
