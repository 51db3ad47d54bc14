//! The report of a run, and its output formats.
//!
//! Of the *specified* cases, whose correct result is known, *divergence* is the share that fail on strong evidence, and
//! *coverage* the share that pass or fail. They are kept separate, because a single pass rate would rise when a target
//! removes a faulty feature.
//!
//! - [`Report`] and [`CaseReport`]: the data; `stored`: a case as a file has it; [`figures`]: counts; `losses`: lost
//!   data; [`outcome`]: the overall result;
//! - [`terminal`], [`json`], [`junit`], [`page`] (HTML) and [`actions`] (GitHub Actions): output formats;
//! - [`levels`]: conformance levels; [`causes`]: failures by cause; [`paths`]: results by kind of backup, export or
//!   import;
//! - `promises`: which of DynamoDB's promises are kept; `rules`: which rules of one path hold;
//! - [`changes`]: changes between two runs of one target; [`table`]: tables of several targets.

pub mod actions;
pub mod against;
mod case;
pub mod causes;
pub mod changes;
mod evidence;
pub mod figures;
pub mod file;
#[cfg(test)]
mod index_tests;
pub mod json;
pub mod junit;
pub mod levels;
mod losses;
pub mod outcome;
pub mod page;
pub mod paths;
pub mod promises;
pub mod rules;
mod stored;
pub mod table;
pub mod terminal;

pub use case::CaseReport;
pub(crate) use evidence::citation_lines;
pub use figures::Figures;
pub use levels::LevelReport;
use lookback_case_format::corpus::links;
use lookback_case_format::corpus::{Corpus, Strength};
use lookback_case_format::knowledge::Weight;
use lookback_case_format::program::GENERATED;
use lookback_findings::finding::Tier;
use lookback_reporting::losses::Losses;
use lookback_runner::run::CaseResult;
pub use lookback_runner::run::TargetReport;
use lookback_stored_files::expectations::{Criteria, Standing};
pub use outcome::Outcome;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Separates the profile from the tier in [`Report::profile`].
const TIER_SEPARATOR: &str = ", tier ";

/// [`CaseReport::expected`] of a case whose verdict does not count yet.
const NEW_CASE: &str = "this release of Lookback has added or changed the case since the expectations were written";

/// [`CaseReport::expected`] of a generated program whose failure is known.
const LISTED_CAUSES: &str = "the expectations list the causes of its failure";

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
    #[schemars(with = "Vec<stored::StoredCase>")]
    pub cases: Vec<CaseReport>,
    /// The items that were missing or wrong, and the backups and tables that were gone, in any run of a case.
    #[serde(default, skip_serializing_if = "Losses::is_empty")]
    pub losses: Losses,
    /// Only a run of `--profile promises` has them.
    #[serde(skip)]
    pub promises: Vec<promises::PromiseRow>,
    /// Only a run of `--path` has them.
    #[serde(skip)]
    pub rules: Vec<rules::RuleRow>,
}

/// One capability.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Capability {
    /// The first part of the ids of its cases.
    pub name: String,
    /// Its figures.
    pub figures: Figures,
}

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
        if let Some(own) = self.levels.iter_mut().find(|it| it.name == level.name) {
            own.needs_soak = false;
        }
    }

    /// The process exit status for this run's [`Outcome`]. 0: nothing unexpected, 1: unexpected verdicts, 3:
    /// inconclusive.
    pub fn exit_status(&self) -> u8 {
        Outcome::of(self).status
    }

    /// The least severe kind of difference (data, behaviour or wording) that counted in this run.
    pub fn tier(&self) -> Tier {
        let parts = self.profile.split_once(TIER_SEPARATOR);
        parts.and_then(|(_, tier)| tier.parse().ok()).unwrap_or_default()
    }

    /// Ignores differences that are less severe than the criteria require, except for conformance levels.
    pub fn of_results(corpus: &Corpus, runs: &[CaseResult], criteria: &Criteria, info: RunInfo) -> Self {
        let runs = match &criteria.rules.expectations {
            Some(file) => file.without_doubtful_passes(runs, &corpus.cases),
            None => runs.into(),
        };
        let reports = |criteria: &Criteria| -> Vec<CaseReport> {
            runs.iter().filter_map(|run| case_report(corpus, run, criteria, &info.repeat)).collect()
        };
        let cases = reports(criteria);
        let (levels, profile) = match criteria.tier {
            Tier::Wording => (LevelReport::of_cases(corpus, &cases), info.profile),
            tier => {
                let mut all_tiers = criteria.clone();
                all_tiers.tier = Tier::Wording;
                let all_tier_reports = reports(&all_tiers);
                (
                    LevelReport::of_cases(corpus, &all_tier_reports),
                    format!("{}{TIER_SEPARATOR}{}", info.profile, tier.word()),
                )
            }
        };
        let mut names: Vec<&str> = cases.iter().map(|it| it.capability()).collect();
        names.dedup();
        let capabilities = names
            .iter()
            .map(|name| Capability {
                name: (*name).to_owned(),
                figures: Figures::of(cases.iter().filter(|case| case.capability() == *name)),
            })
            .collect();
        Self {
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
            losses: losses::of_results(&runs, criteria, &info.repeat),
            promises: Vec::new(),
            rules: Vec::new(),
        }
    }
}

fn case_report(corpus: &Corpus, run: &CaseResult, criteria: &Criteria, repeat_command: &str) -> Option<CaseReport> {
    let case = corpus.cases.iter().find(|case| case.id == run.id)?;
    let (rules, case_evidence) = (&criteria.rules, criteria.case_evidence.get(&run.id)?);
    let (standing, needs_update) = (criteria.standing_of(run), criteria.needs_update(run));
    let has_listed_causes = run.id.starts_with(GENERATED)
        && run.failure.is_some()
        && rules.expectations.is_some()
        && standing == Standing::Expected;
    let expected = match criteria.is_excused_as_new(run) {
        true => Some(NEW_CASE),
        false => rules.reason(&run.id).or(has_listed_causes.then_some(LISTED_CAUSES)),
    };
    let compared = rules.compare_failure(run, criteria.tier_for(run));
    let mut changes = compared.map(|(_, changes)| changes).unwrap_or_default();
    let mut run = run.clone();
    if let Some((file, failure)) = rules.expectations.as_ref().zip(run.failure.as_mut()) {
        file.show_new_losses(&run.id, failure, &mut changes);
    }
    let reason = run.failure.as_ref().and_then(|it| stored::reason_of(it, &changes));
    let mut run = criteria.restricted_to_tiers(&run);
    run.reason = run.reason.or(reason.map(Into::into));
    if run.failure.is_none() {
        changes.clear();
    }
    let (strength, clause_id) = case_evidence
        .stronger_clause_for_failure(run.failure.as_ref())
        .or_else(|| {
            let id = case_evidence.clause_of_failed_step(case, run.failure.as_ref()?)?;
            let strength = corpus.clauses.get(id)?.strength;
            (id != case.clause() && !strength.is_weak()).then_some((strength, id))
        })
        .unwrap_or((case_evidence.case_strength, case.clause()));
    // A failure can rest on weaker evidence than its clause: no source forbids an extra field in a response.
    let strength = match case_evidence.weight(run.failure.as_ref()) {
        Weight::Weak if !strength.is_weak() && run.failure.is_some() => Strength::Ambiguous,
        _ => strength,
    };
    let clause = corpus.clauses.get(clause_id);
    Some(CaseReport {
        title: case.title.clone(),
        clause: clause_id.to_owned(),
        statement: clause.map(|it| it.statement.clone()).unwrap_or_default(),
        strength,
        last_seen: corpus.last_seen(clause_id, &case.records).map(str::to_owned),
        evidence: evidence::citation_lines(corpus, clause_id, &case.records),
        standing,
        needs_update,
        expected: expected.map(str::to_owned),
        repeat: format!("{repeat_command} --case {}", run.id),
        changes,
        shrunk: None,
        dimension: case.dimension(),
        result: run,
    })
}

#[cfg(test)]
mod tests;
