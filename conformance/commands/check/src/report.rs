//! The report of a run, and its output formats.
//!
//! Of the *specified* cases, whose correct result is known, *divergence* is the share that fail on strong evidence, and
//! *coverage* the share that pass or fail. They are kept separate, because a single pass rate would rise when a target removes a
//! faulty feature.
//!
//! - [`Report`]: the data, and `Judged` the same with its findings; [`figures`]: counts; [`outcome`]: the overall result;
//! - [`terminal`], [`json`], [`junit`], [`page`] (HTML) and [`actions`] (GitHub Actions): output formats;
//! - [`levels`]: conformance levels; [`causes`]: failures by cause; [`paths`]: results by kind of backup, export or import;
//! - `promises`: which of DynamoDB's promises are kept;
//! - [`changes`]: changes between two runs of one target; [`table`]: tables of several targets.

pub mod actions;
pub mod against;
pub mod causes;
pub mod changes;
mod evidence;
pub mod figures;
pub mod file;
#[cfg(test)]
mod index_tests;
pub mod json;
mod judged;
pub mod junit;
pub mod levels;
pub mod outcome;
pub mod page;
pub mod paths;
pub mod promises;
mod stored;
pub mod table;
pub mod terminal;

pub(crate) use evidence::citation_lines;
pub use figures::Figures;
pub use judged::{Found, Judged, JudgedCase};
pub use levels::LevelReport;
use lookback_cases::corpus::links;
use lookback_cases::corpus::{Corpus, Strength};
use lookback_cases::expectations::{Policy, Standing};
use lookback_cases::finding::Tier;
pub use lookback_cases::run::TargetReport;
use lookback_cases::run::{CaseResult, Verdict};
pub use outcome::Outcome;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Separates the profile from the tier in [`Report::profile`].
const TIER_SEPARATOR: &str = ", tier ";

/// [`CaseReport::expected`] of a case whose verdict does not count yet.
const NEW_CASE: &str =
    "this release of Lookback has added or changed the case since the expectations were written";

/// A whole run.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Report {
    /// `lookback-report`.
    pub format: String,
    /// The format version. It increases when a field is removed or changes its meaning.
    pub version: u32,
    /// The name and version of the program that wrote the file.
    pub tool: String,
    /// The service under test.
    pub target: TargetReport,
    /// `quick` or `full`, or `selection` where cases were picked; with `--tier`, followed by `, tier NAME`.
    pub profile: String,
    /// Real time that the run took, in seconds.
    pub took_s: f64,
    /// The totals.
    pub figures: Figures,
    /// The verdict counts of each capability, which is the first part of a case's id.
    pub capabilities: Vec<Capability>,
    /// The progress towards each conformance level.
    #[serde(default)]
    pub levels: Vec<LevelReport>,
    /// Every case, sorted by id.
    pub cases: Vec<CaseReport>,
}

/// One capability.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Capability {
    /// The first part of the ids of its cases.
    pub name: String,
    /// Its figures.
    pub figures: Figures,
}

/// One case.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CaseReport {
    /// `<group>/<name>`.
    pub id: String,
    /// The title of the case.
    pub title: String,
    /// The id of the clause that the case is reported under.
    pub clause: String,
    /// What that clause states.
    pub statement: String,
    /// The strength of its evidence.
    pub strength: Strength,
    /// The sources of the clause, then the cited observations of DynamoDB, each with its class of evidence.
    pub evidence: Vec<String>,
    /// The verdict.
    pub verdict: Verdict,
    /// How the verdict compares with the expected one.
    pub standing: Standing,
    /// The reason given in the expectation file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected: Option<String>,
    /// Whether the expectation file is too old to tell if this verdict is a change of the service.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_update: bool,
    /// Why there is neither pass nor fail; for a known failure, how it has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Where and why it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<lookback_cases::stored::Failure>,
    /// Responses that were recorded without being checked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub observed: Vec<lookback_cases::run::Observed>,
    /// Resources that clean-up could not delete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leftovers: Vec<String>,
    /// The command that repeats this case.
    pub repeat: String,
    /// Real time, in seconds.
    pub took_s: f64,
}

/// The header data of a report.
#[derive(Clone, Debug)]
pub struct RunInfo {
    /// The service under test.
    pub target: TargetReport,
    /// `quick`, `full` or `selection`.
    pub profile: String,
    /// Real time, in seconds.
    pub took_s: f64,
    /// The command that repeats a case, without `--case ID`.
    pub repeat: String,
}

impl Report {
    /// Records that the soak test which this level requires has passed.
    pub(crate) fn record_passed_soak(&mut self, level: levels::Level) {
        let found = self.levels.iter_mut().find(|it| it.name == level.name);
        if let Some(level) = found {
            level.needs_soak = false;
        }
    }

    /// The process exit status for this run's [`Outcome`]. 0: nothing unexpected, 1: unexpected verdicts, 3: inconclusive.
    pub fn exit_status(&self) -> u8 {
        Outcome::of(self).status
    }

    /// The least severe kind of difference (data, behaviour or wording) that counted in this run.
    pub fn tier(&self) -> Tier {
        let parts = self.profile.split_once(TIER_SEPARATOR);
        parts
            .and_then(|(_, tier)| tier.parse().ok())
            .unwrap_or_default()
    }
}

impl Judged {
    /// Ignores differences that are less severe than the policy requires, except for conformance levels.
    pub fn of_results(
        corpus: &Corpus,
        runs: &[CaseResult],
        policy: &Policy,
        info: RunInfo,
    ) -> Self {
        let runs = match &policy.rules.expectations {
            Some(file) => file.without_doubtful_passes(runs, &corpus.cases),
            None => runs.into(),
        };
        let reports = |policy: &Policy| -> Vec<JudgedCase> {
            runs.iter()
                .filter_map(|run| case_report(corpus, run, policy, &info.repeat))
                .collect()
        };
        let cases = reports(policy);
        let (levels, profile) = match policy.tier {
            Tier::Wording => (LevelReport::of_cases(corpus, &cases), info.profile),
            tier => {
                let mut all_tiers = policy.clone();
                all_tiers.tier = Tier::Wording;
                let all_tier_reports = reports(&all_tiers);
                (
                    LevelReport::of_cases(corpus, &all_tier_reports),
                    format!("{}{TIER_SEPARATOR}{}", info.profile, tier.word()),
                )
            }
        };
        let found = judged::found_in(&cases);
        let cases = Vec::from_iter(cases.into_iter().map(|it| it.view));
        let mut names: Vec<&str> = cases.iter().map(|it| it.capability()).collect();
        names.dedup();
        let capabilities = names
            .iter()
            .map(|name| Capability {
                name: (*name).to_owned(),
                figures: Figures::of(cases.iter().filter(|case| case.capability() == *name)),
            })
            .collect();
        let view = Report {
            format: "lookback-report".to_owned(),
            version: 1,
            tool: concat!("lookback ", env!("CARGO_PKG_VERSION")).to_owned(),
            target: info.target,
            profile,
            took_s: (info.took_s * 1000.0).round() / 1000.0,
            figures: Figures::of(&cases),
            capabilities,
            levels,
            cases,
        };
        Self::new(view, found)
    }
}

impl CaseReport {
    /// A report has no more of a case than its id.
    pub(crate) fn kind(&self) -> lookback_cases::program::Kind {
        lookback_cases::program::Kind::of_id(&self.id)
    }

    /// Whether a failure rests on weak evidence. A user's own case needs none.
    fn is_weak(&self) -> bool {
        self.strength.is_weak() && !self.id.starts_with(lookback_cases::expectations::OWN)
    }

    /// Whether the verdict differs from the expectations, but the case is newer than they are.
    fn is_new(&self) -> bool {
        self.expected.as_deref() == Some(NEW_CASE)
    }

    /// The feature area of the case, such as `restore`: the first part of its id.
    pub fn capability(&self) -> &str {
        self.id.split('/').next().unwrap_or_default()
    }
}

fn case_report(
    corpus: &Corpus,
    run: &CaseResult,
    policy: &Policy,
    repeat_command: &str,
) -> Option<JudgedCase> {
    let case = corpus.cases.iter().find(|case| case.id == run.id)?;
    let (rules, case_evidence) = (&policy.rules, policy.case_evidence.get(&run.id)?);
    let (standing, needs_update) = (policy.standing_of(run), policy.needs_update(run));
    let expected = match policy.is_excused_as_new(run) {
        true => Some(NEW_CASE),
        false => rules.reason(&run.id),
    };
    let compared = rules.compare_failure(run, policy.tier);
    let mut changes = compared.map(|(_, changes)| changes).unwrap_or_default();
    let mut run = run.clone();
    if let Some((file, failure)) = rules.expectations.as_ref().zip(run.failure.as_mut()) {
        file.show_new_losses(&run.id, failure, &mut changes);
    }
    let reason = run
        .failure
        .as_ref()
        .and_then(|it| stored::reason_of(it, &changes));
    let run = policy.restricted_to_tiers(&run);
    let (strength, clause_id) = case_evidence
        .stronger_clause_for_failure(run.failure.as_ref())
        .or_else(|| {
            let id = case_evidence.clause_of_failed_step(case, run.failure.as_ref()?)?;
            let strength = corpus.clauses.get(id)?.strength;
            (id != case.clause() && !strength.is_weak()).then_some((strength, id))
        })
        .unwrap_or((case_evidence.case_strength, case.clause()));
    let clause_id = &clause_id.to_owned();
    let clause = corpus.clauses.get(clause_id);
    let view = CaseReport {
        title: case.title.clone(),
        clause: clause_id.clone(),
        statement: clause
            .map(|clause| clause.statement.clone())
            .unwrap_or_default(),
        strength,
        evidence: evidence::citation_lines(corpus, clause_id, &case.records),
        standing,
        needs_update,
        expected: expected.map(str::to_owned),
        repeat: format!("{repeat_command} --case {}", run.id),
        id: run.id,
        verdict: run.verdict,
        reason: run.reason.or(reason),
        failure: run.failure.as_ref().map(Into::into),
        observed: run.observed,
        leftovers: run.leftovers,
        took_s: run.took_s,
    };
    Some(JudgedCase {
        view,
        failure: run.failure,
        changes,

        dimension: case.dimension(),
    })
}

#[cfg(test)]
mod tests;
