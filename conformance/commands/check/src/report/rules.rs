//! The report of `--path`: which rules (*clauses*) of one recovery path hold. A *finding* is one difference from what a
//! case expects.
//!
//! | a rule | if |
//! | --- | --- |
//! | is broken | a finding of any case counts against it |
//! | waits for another | a finding against the other rule has kept one of this rule's cases from testing it |
//! | holds | neither is so, and one of its cases was judged |
//! | is not judged | none of its cases was judged |
//!
//! A finding counts against the rule that it [cites](rule_of_finding). Findings that cite nothing, and wrong items,
//! which cite only the general guarantee of their path, count against their case's rule. A refused recovery without
//! options counts against that guarantee. A finding that repeats an earlier one counts against the same rule.

mod text;

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::knowledge::{rule_of_files, rule_of_finding, rule_of_operation};
use lookback_case_format::program::flattened;
use lookback_case_format::recovery_paths;
use lookback_findings::finding::{Finding, Insight, Kind, Place, RecoveryPath, Tier, Verdict};
use lookback_findings::verdict::reason::ReasonKind;
use lookback_findings::{failure_report, words};
use lookback_reporting::failure_report::FailureReport;
use lookback_stored_files::expectations::Standing;
use schemars::JsonSchema;
use serde::Serialize;

use super::{CaseReport, Report};
use crate::check::path_rules::{self, Rule, Stage};
pub use text::text;

/// The fields of a request that only say what is recovered, and where to.
const NAMING_FIELDS: [&str; 7] =
    ["BackupArn", "ClientToken", "S3Prefix", "SourceTableArn", "SourceTableName", "TableArn", "TargetTableName"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RuleAnswer {
    Holds,
    Broken,
    Waits,
    NotJudged,
}

/// One rule of a path.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RuleRow {
    /// The id of its clause.
    pub clause: String,
    pub stage: Stage,
    pub answer: RuleAnswer,
    /// What was seen if it is broken, the id of the clause that it waits for, or why it is not judged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The smallest case that shows its most harmful failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub case: Option<String>,
    /// Whether all cases that break it have weak evidence.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_weak: bool,
    /// One for each way in which it is broken, the most harmful first.
    #[serde(skip)]
    failure_reports: Vec<(DefectRank, FailureReport)>,
}

/// Orders defects by their harm: whether the evidence is weak, the tier, and whether valid requests are still served.
type DefectRank = (bool, Option<Tier>, bool);

/// A finding, and the rule that it counts against.
struct Defect<'a> {
    case: &'a Case,
    run: &'a CaseReport,
    finding: &'a Finding,
    clause: &'a str,
    /// Whether an earlier defect explains it.
    is_repetition: bool,
}

/// The rules of a path, and what the run has found.
struct Judge<'a> {
    path: RecoveryPath,
    rules: &'a [Rule<'a>],
    runs: BTreeMap<&'a str, &'a CaseReport>,
}

/// The defects that a case has shown, including those of requests that it worked around to continue.
fn findings(run: &CaseReport) -> Vec<&Finding> {
    let mut findings = run.findings();
    if run.verdict == Verdict::Fail {
        findings.extend(&run.check_log.further_findings);
    }
    findings.retain(|it| it.tier().is_some());
    // After a wrong status or error, a body that is not JSON is not a second defect.
    let rejected = findings.iter().filter(|it| it.is_wrong_status_or_error());
    let rejected = Vec::from_iter(rejected.map(|it| it.step.clone()));
    findings.retain(|it| it.place != Place::Body || !rejected.contains(&it.step));
    // Items that have not come back only follow from another finding, if there is one.
    if findings.iter().any(|it| it.kind != Kind::NotReturned) {
        findings.retain(|it| it.kind != Kind::NotReturned);
    }
    findings
}

impl<'a> Judge<'a> {
    fn rule(&self, clause: &str) -> Option<&'a Rule<'a>> {
        self.rules.iter().find(|it| it.clause.id == clause)
    }

    /// Whether a finding is about something that the case only relies on.
    fn is_of_prerequisite(&self, case: &Case, finding: &Finding) -> bool {
        let step = finding.step.index.and_then(|it| case.steps.get(it));
        let is_foreign = step.and_then(|it| path_rules::path_of_step(case, it)) != Some(self.path);
        let is_rejected = finding.narrowed().is_wrong_rejection() && !is_last(case, finding);
        let is_of_other_path = finding.recovery_path().is_some_and(|it| it != self.path);
        finding.blamed.is_live_table() || is_of_other_path || is_foreign && is_rejected
    }

    fn defect(&self, case: &'a Case, run: &'a CaseReport, finding: &'a Finding) -> Defect<'a> {
        let of_case = Vec::from_iter(case.clauses.iter().map(String::as_str));
        let cited = rule_of_finding(finding, &of_case);
        let clause = match self.is_of_prerequisite(case, finding) {
            true => cited.or_else(|| rule_of_operation(finding.operation())),
            false if finding.shows_wrong_items() => rule_of_files(finding),
            // An option that is rejected has a rule of its own. Without one, it is the path that does not bring the
            // items back.
            false if refuses_plain_recovery(case, finding) => Some(self.path.guarantee_clause()),
            // A wrong field has a rule of its own, even if that is none of this path.
            false => cited.filter(|it| self.rule(it).is_some() || finding.pointer().is_some()),
        };
        Defect { case, run, finding, clause: clause.unwrap_or(case.clause()), is_repetition: false }
    }

    /// All defects, in the order of the rules and of their cases.
    fn defects(&self) -> Vec<Defect<'a>> {
        let mut defects = Vec::new();
        for rule in self.rules {
            for case in rule.cases.iter().filter(|it| it.clause() == rule.clause.id) {
                if let Some(run) = self.runs.get(&*case.id) {
                    let findings = findings(run).into_iter();
                    defects.extend(findings.map(|it| self.defect(case, run, it)));
                }
            }
        }
        // A defect is best shown by a case of its own rule, on strong evidence.
        defects.sort_by_key(|it| (it.is_weak(), it.clause != it.case.clause()));
        let mut known: Vec<Defect<'a>> = Vec::new();
        for mut defect in defects {
            let mut originals = known.iter().filter(|it| !it.is_repetition);
            if let Some(original) = originals.find(|it| it.explains(&defect)) {
                defect.clause = original.clause;
                defect.is_repetition = true;
            }
            known.push(defect);
        }
        known
    }

    /// The row of a rule that is not broken.
    fn unbroken(&self, rule: &Rule<'_>, defects: &[Defect<'_>]) -> (RuleAnswer, Option<String>) {
        let is_own = |it: &&Defect<'_>| rule.cases.iter().any(|case| case.id == it.case.id);
        if let Some(blocking) = defects.iter().filter(is_own).find(|it| it.hides_its_case()) {
            return (RuleAnswer::Waits, Some(blocking.clause.to_owned()));
        }
        let runs = Vec::from_iter(rule.cases.iter().filter_map(|it| self.runs.get(&*it.id)));
        if runs.iter().any(|it| it.is_judged()) {
            return (RuleAnswer::Holds, None);
        }
        let why = match runs.first() {
            Some(run) => {
                let why = run.why().unwrap_or_default();
                why.trim_start_matches(ReasonKind::StateNotReached.prefix()).to_owned()
            }
            None => {
                let id = rule.cases.first().map_or("", |it| &it.id);
                format!("its cases take long; --case {id} runs one")
            }
        };
        (RuleAnswer::NotJudged, Some(why))
    }
}

/// Whether a valid restore, export or import without options is rejected, at a step that is about no rule of its own.
fn refuses_plain_recovery(case: &Case, finding: &Finding) -> bool {
    let step = finding.step.index.and_then(|it| case.steps.get(it));
    let start = step.filter(|it| recovery_paths::started_by(case, it).is_some());
    let fields = start.and_then(|it| it.request()?.1.as_object());
    let is_plain = fields.is_some_and(|it| it.keys().all(|name| NAMING_FIELDS.contains(&&**name)));
    is_plain && finding.narrowed().is_wrong_rejection() && finding.asserted.is_none()
}

fn is_last(case: &Case, finding: &Finding) -> bool {
    finding.step.index.map(|it| it + 1) == Some(case.steps.len())
}

/// The optional fields of the calls by which a case starts its restores, exports or imports.
fn options(case: &Case) -> BTreeSet<&str> {
    let steps = flattened(&case.steps).into_iter();
    let starts = steps.filter(|it| recovery_paths::started_by(case, it).is_some());
    let fields = starts.filter_map(|it| it.request()?.1.as_object()).flatten();
    let names = fields.map(|(name, _)| name.as_str());
    names.filter(|it| !NAMING_FIELDS.contains(it)).collect()
}

impl Defect<'_> {
    fn is_weak(&self) -> bool {
        self.run.standing == Standing::Weak
    }

    /// A sort key: the most harmful defect comes first.
    fn rank(&self) -> DefectRank {
        let finding = self.finding;
        let tier = match refuses_plain_recovery(self.case, finding) {
            true => Some(Tier::Data),
            false => finding.tier(),
        };
        let is_served = !finding.narrowed().is_wrong_rejection();
        (self.is_weak(), tier, tier != Some(Tier::Data) && is_served)
    }

    /// Whether the defect keeps its case from testing its rule, which the last step and the item comparisons do.
    fn hides_its_case(&self) -> bool {
        is_last(self.case, self.finding) || !self.run.check_log.calls.is_complete || self.run.tier() == Some(Tier::Data)
    }

    /// Whether `other` can be the same defect, so that one fix may well repair both.
    fn explains(&self, other: &Self) -> bool {
        let (own, theirs) = (self.finding.narrowed(), other.finding.narrowed());
        // A step that polls and one that reads the files word a failed job differently.
        if matches!(own.insight, Some(Insight::Failure { .. })) && own.insight == theirs.insight {
            return true;
        }
        if words::cause(&own) != words::cause(&theirs) {
            return false;
        }
        // Each invalid request needs a check of its own, although all are answered alike.
        if self.is_of_refusal() {
            return self.clause == other.clause && own.step == theirs.step;
        }
        // A defect that appears with an option, such as an earlier time, does not explain a case without that option.
        let step = own.step.index.and_then(|it| self.case.steps.get(it));
        let is_start = step.is_none_or(|it| recovery_paths::started_by(self.case, it).is_some());
        let depends_on_options = own.shows_wrong_items() || own.is_wrong_rejection() && is_start;
        !depends_on_options || options(self.case).is_subset(&options(other.case))
    }

    fn is_of_refusal(&self) -> bool {
        let finding = self.finding.narrowed();
        finding.is_wrong_status_or_error() && !finding.is_wrong_rejection()
    }

    fn failure_report(&self, corpus: &Corpus) -> FailureReport {
        let mut failure_report = failure_report::of(self.finding);
        let clause = corpus.clauses.get(self.clause);
        failure_report.fact("rule", &clause.map(|it| it.citation()).unwrap_or_default());
        failure_report.fact("case", &self.case.title);
        failure_report.command("repeat", &self.run.repeat);
        failure_report.title = format!("FAIL  {}: {}", self.case.id, failure_report.title);
        failure_report
    }

    /// The defect in one line. The case's title is added where it explains why a request or a value is wrong.
    fn words(&self) -> String {
        let title = failure_report::title(self.finding);
        match self.is_of_refusal() || self.finding.asserted.is_some() {
            true => format!("{title} ({})", self.case.title),
            false => title,
        }
    }
}

/// The row of a rule against which these defects count.
fn broken(corpus: &Corpus, clause: &str, stage: Stage, mut all: Vec<&Defect<'_>>) -> RuleRow {
    all.retain(|it| !it.is_repetition);
    all.sort_by_key(|it| it.rank());
    RuleRow {
        clause: clause.to_owned(),
        stage,
        answer: RuleAnswer::Broken,
        reason: all.first().map(|it| it.words()),
        case: all.first().map(|it| it.case.id.clone()),
        is_weak: all.iter().all(|it| it.is_weak()),
        failure_reports: Vec::from_iter(all.iter().map(|it| (it.rank(), it.failure_report(corpus)))),
    }
}

/// A row for each rule of the path, after one for each broken rule that the path builds on.
pub fn rows(corpus: &Corpus, report: &Report, path: RecoveryPath) -> Vec<RuleRow> {
    let rules = path_rules::of(corpus, path);
    let judge = Judge { path, rules: &rules, runs: report.cases.iter().map(|it| (&*it.id, it)).collect() };
    let defects = judge.defects();
    let mut by_clause = BTreeMap::<&str, Vec<&Defect<'_>>>::new();
    for defect in &defects {
        by_clause.entry(defect.clause).or_default().push(defect);
    }
    let mut rows = Vec::new();
    for rule in &rules {
        let clause = &rule.clause.id;
        rows.push(match by_clause.remove(&**clause) {
            Some(own) => broken(corpus, clause, rule.stage, own),
            None => {
                let (answer, reason) = judge.unbroken(rule, &defects);
                RuleRow {
                    clause: clause.clone(),
                    stage: rule.stage,
                    answer,
                    reason,
                    case: None,
                    is_weak: false,
                    failure_reports: Vec::new(),
                }
            }
        });
    }
    let others = by_clause.into_iter();
    let prerequisites = others.map(|(id, own)| broken(corpus, id, Stage::Prerequisites, own));
    prerequisites.chain(rows).collect()
}
