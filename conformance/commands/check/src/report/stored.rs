//! Converts a case to and from its form in a JSON report. There, `reason` lists the changes of a known failure, one on
//! each line, and the top-level field `found` has the findings as data. Reports of earlier releases lack `found`, so
//! their findings and changes are parsed from the text.

use std::collections::BTreeMap;

use lookback_case_format::case::dimension::Dimension;
use lookback_case_format::corpus::Strength;
use lookback_case_format::pattern::difference::shortened;
use lookback_findings::finding::{Finding, Findings, Kind};
use lookback_judge::stored::{Failure, reason, wording};
use lookback_runner::run::{CaseResult, Observed, Verdict};
use lookback_stored_files::expectations::Standing;
use lookback_stored_files::expectations::changes::{Change, CountsAtPlace};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::CaseReport;

const FAILURE_CHANGED: &str = "the known failure has changed\n";
const GONE: &str = "gone: ";
const WRONG_ITEMS: &str = ": wrong items";
const COUNTS_START: &str = "; differences here: ";
/// How much of the expected and of the actual value a line holds, in characters.
const VALUE_CHARS_MAX: usize = 300;

/// One case.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CaseReport")]
pub(super) struct StoredCase {
    /// `<group>/<name>`.
    id: String,
    /// The title of the case.
    title: String,
    /// The id of the clause that the case is reported under.
    clause: String,
    /// What that clause states.
    statement: String,
    /// The strength of its evidence.
    strength: Strength,
    /// When DynamoDB was last seen to follow the clause: a year, a month, a day, or a range of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    last_seen: Option<String>,
    /// The sources of the clause, then the cited observations of DynamoDB, each with its class of evidence.
    evidence: Vec<String>,
    /// The verdict.
    verdict: Verdict,
    /// How the verdict compares with the expected one.
    standing: Standing,
    /// The reason given in the expectation file.
    #[serde(skip_serializing_if = "Option::is_none")]
    expected: Option<String>,
    /// Whether the expectation file is too old to tell if this verdict is a change of the service.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    needs_update: bool,
    /// Why there is neither pass nor fail; for a known failure, how it has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// Where and why it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    failure: Option<Failure>,
    /// Responses that were recorded without being checked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    observed: Vec<Observed>,
    /// Resources that clean-up could not delete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    leftovers: Vec<String>,
    /// The command that repeats this case.
    repeat: String,
    /// Real time, in seconds.
    took_s: f64,
}

/// What a failing case has found.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Found")]
pub(super) struct StoredFindings {
    findings: Findings,
    /// How that differs from its known failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    changes: Vec<Change>,
    /// What the case varies on its path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    dimension: Option<Dimension>,
}

impl From<CaseReport> for StoredCase {
    fn from(case: CaseReport) -> Self {
        let result = case.result;
        Self {
            id: result.id,
            title: case.title,
            clause: case.clause,
            statement: case.statement,
            strength: case.strength,
            last_seen: case.last_seen,
            evidence: case.evidence,
            verdict: result.verdict,
            standing: case.standing,
            expected: case.expected,
            needs_update: case.needs_update,
            reason: result.reason.map(|it| it.text),
            failure: result.failure.as_ref().map(Failure::from),
            observed: result.observed,
            leftovers: result.leftovers,
            repeat: case.repeat,
            took_s: result.took_s,
        }
    }
}

impl From<StoredCase> for CaseReport {
    fn from(case: StoredCase) -> Self {
        let failure = case.failure.as_ref().map(Findings::from);
        let changes = match (&case.reason, &failure) {
            (Some(reason), Some(failure)) => changes_in(reason, failure),
            _ => Vec::new(),
        };
        Self {
            result: CaseResult {
                failure,
                reason: case.reason.map(reason::read),
                observed: case.observed,
                leftovers: case.leftovers,
                took_s: case.took_s,
                ..CaseResult::new(&case.id, case.verdict, None)
            },
            title: case.title,
            clause: case.clause,
            statement: case.statement,
            strength: case.strength,
            last_seen: case.last_seen,
            evidence: case.evidence,
            standing: case.standing,
            expected: case.expected,
            needs_update: case.needs_update,
            changes,
            dimension: None,
            shrunk: None,
            repeat: case.repeat,
        }
    }
}

/// The member `found` of a report: what the failing cases have found, by id.
pub(super) fn found_in(cases: &[CaseReport]) -> BTreeMap<String, StoredFindings> {
    let found = cases.iter().filter_map(|case| {
        let stored = StoredFindings {
            findings: case.failure.clone()?,
            changes: case.changes.clone(),
            dimension: case.dimension,
        };
        Some((case.id.clone(), stored))
    });
    found.collect()
}

/// Replaces what was read from the wording of each failure by the data in the member `found`.
pub(super) fn restore_found(cases: &mut [CaseReport], mut found: BTreeMap<String, StoredFindings>) {
    for case in cases.iter_mut().filter(|it| it.failure.is_some()) {
        if let Some(mut stored) = found.remove(&case.id) {
            reason::restore_kinds(&mut stored.findings);
            case.failure = Some(stored.findings);
            case.changes = stored.changes;
            case.dimension = stored.dimension;
        }
    }
}

fn new_line(finding: &Finding) -> String {
    let mut difference = wording::difference(finding);
    if let Kind::Listed { .. } = finding.kind {
        difference.got.truncate(difference.got.rfind(" [id ").unwrap_or(usize::MAX));
    }
    difference.expected = shortened(&difference.expected, VALUE_CHARS_MAX);
    difference.got = shortened(&difference.got, VALUE_CHARS_MAX);
    format!("new: {}: {difference}", wording::step(finding)).replace(['\n', '\r'], " ")
}

/// The `reason` of a known failure that has changed.
pub(super) fn reason_of(findings: &Findings, changes: &[Change]) -> Option<String> {
    let lines = changes.iter().filter_map(|change| match change {
        Change::New { position, counts } => {
            let counts = counts.map(|it| {
                let bound = if it.is_rounded { "at most " } else { "" };
                format!("{COUNTS_START}{bound}{} before, {} now", it.before, it.now)
            });
            Some(new_line(findings.0.get(*position)?) + &counts.unwrap_or_default())
        }
        Change::Gone { step, pointer } => Some(format!("{GONE}{step}{WRONG_ITEMS} {pointer}").trim_end().to_owned()),
    });
    (!changes.is_empty()).then(|| FAILURE_CHANGED.to_owned() + &Vec::from_iter(lines).join("\n"))
}

/// Undoes [`reason_of`].
fn changes_in(reason: &str, findings: &Findings) -> Vec<Change> {
    let lines = reason.strip_prefix(FAILURE_CHANGED).unwrap_or_default().lines();
    lines.map(|line| change_of(line, findings)).collect()
}

fn change_of(line: &str, findings: &Findings) -> Change {
    if let Some(gone) = line.strip_prefix(GONE) {
        let (step, pointer) = gone.rsplit_once(WRONG_ITEMS).unwrap_or((gone, ""));
        let (step, pointer) = (step.to_owned(), pointer.trim().to_owned());
        return Change::Gone { step, pointer };
    }
    let mut all = findings.0.iter().enumerate();
    // A line that no finding fits still says that something is new.
    let (position, rest) =
        all.find_map(|(position, it)| Some((position, line.strip_prefix(&new_line(it))?))).unwrap_or((usize::MAX, ""));
    let mut numbers = rest.split(' ').filter_map(|it| it.parse().ok());
    let counts = numbers.next().zip(numbers.next()).map(|(before, now)| CountsAtPlace {
        before,
        is_rounded: rest.contains("at most"),
        now,
    });
    Change::New { position, counts }
}
