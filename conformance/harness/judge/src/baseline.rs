//! Compares the runs of one case on two builds of a service: the *baseline*, and the *change* that may have regressed.
//!
//! A *check* is one thing that a step judges, such as its response. [`CheckedRun`] turns the findings of a run and its
//! [check log](lookback_findings::verdict::CheckLog) into [`CheckResults`]: for each check that ran, where it was
//! wrong. For example, if both builds lose item `a` in a restore and only the change loses `b`, the regression is `b`.

pub mod cause;
pub mod harm;
mod jobs;
mod places;
mod responses;
mod results;

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_case_format::case::Case;
use lookback_findings::finding::{Finding, Findings, Got, Kind, Place, Tier, WrongPart, checksum};
pub use lookback_findings::verdict::check_log::CheckId;
use lookback_findings::verdict::check_log::{CheckSubject, RunEnding};
use lookback_findings::verdict::{CaseResult, SeenLoss, Verdict};
use lookback_findings::words::{self, plain_names};
use lookback_gate::baseline::table::{BaselineRow, Loss};
pub use places::is_selective;
use places::{FORMAT, ITEMS};
pub use results::{CheckResults, CheckedResult, WorseResult};

/// One thing that a run gets wrong.
#[derive(Clone, Debug)]
pub struct RunDefect {
    /// The finding that reports this defect, and perhaps others too.
    pub finding: Arc<Finding>,
    /// Its position among the parts of that finding, if it is one of them.
    part: Option<usize>,
    /// The severity. It is `Data` if the step has kept a job from returning its items, and `Behaviour` if only the size
    /// of a page is wrong.
    tier: Tier,
}

impl RunDefect {
    fn part(&self) -> Option<&WrongPart> {
        self.finding.parts.get(self.part?)
    }

    /// The canonical key of its item, if it is about one.
    pub fn key(&self) -> Option<&String> {
        self.part()?.key.as_ref()
    }

    /// What came in place of the right result, without whatever differs between two services that behave alike, such as
    /// names, times and the order of a set.
    pub fn symptom(&self) -> String {
        if let Some(of_value) = self.part().and_then(|it| it.found_checksum.clone()) {
            return of_value;
        }
        let got = self.part().map_or(&self.finding.got, |it| &it.got);
        let of_text = |text: &str| checksum(self.finding.pointer().unwrap_or_default(), "", text);
        match got {
            Got::Value(shown) => of_text(&shown.json),
            Got::Phrase(text) => of_text(text),
            Got::Reply(reply) if self.finding.place == Place::Message => {
                of_text(reply.message.as_deref().unwrap_or_default())
            }
            Got::Reply(reply) => format!("{} {:?}", reply.status, reply.error),
            Got::Words(_) => String::new(),
            // Only the crash of a started service can be seen.
            Got::NoResponse { .. } => "no response".to_owned(),
            other => format!("{other:?}"),
        }
    }

    /// The finding, with this defect as its example.
    pub fn example(&self) -> Finding {
        let mut finding = Finding::clone(&self.finding);
        if let Some(part) = self.part() {
            finding.wanted = part.wanted.clone();
            finding.got = part.got.clone();
        }
        finding
    }
}

/// One run of a case, with the result of each of its checks.
#[derive(Clone, Debug)]
pub struct CheckedRun {
    pub run: CaseResult,
    pub results: CheckResults<RunDefect>,
}

/// Adds a finding to the result of its check.
fn add_finding(checks: &mut BTreeMap<CheckId, CheckedResult<RunDefect>>, finding: &Finding, run: &CaseResult) {
    let check_log = &run.check_log;
    // If a job has not returned its items, the step that has failed already has a finding for that.
    if finding.kind == Kind::NotReturned {
        return;
    }
    let Some(tier) = finding.tier() else { return };
    let id = CheckId::of(finding);
    // A backup or a table that is gone shows as an error or in a listing, but it is lost data.
    let is_loss = run.losses.iter().any(|it| *it.finding == *finding);
    let tier = if is_loss { Tier::Data } else { tier };
    let is_of_step = id.subject == CheckSubject::Step;
    let is_blocking = is_of_step && check_log.blocking_steps.contains(&id.position);
    let is_last = is_of_step && check_log.ending == Some(RunEnding::At(id.position.clone()));
    let is_status = finding.pointer().is_some_and(|it| it.ends_with("Status"));
    let has_failed = is_status && finding.got.string().is_some_and(|it| it == "FAILED");
    let is_incidental = id.is_incidental();
    let finding = Arc::new(finding.clone());
    let checked = checks.entry(id).or_default();
    let (admitted, tier) = if is_blocking {
        (Loss::All, Tier::Data)
    } else if is_last {
        (Loss::All, tier.min(Tier::Behaviour))
    } else if has_failed {
        (Loss::Part, tier.min(Tier::Behaviour))
    } else {
        return places::add(checked, &finding, tier, check_log, is_incidental);
    };
    // A step at which the case or its job has visibly failed (it *admits* a loss) is wrong as a whole.
    checked.admitted = checked.admitted.max(admitted);
    let part = None;
    checked.add(Vec::new(), BaselineRow::Field, tier, RunDefect { finding, part, tier });
}

/// The result of each check that a run has made.
fn checks_of(run: &CaseResult) -> BTreeMap<CheckId, CheckedResult<RunDefect>> {
    let check_log = &run.check_log;
    let mut checks = BTreeMap::new();
    // A run that has finished without a verdict, for example because the service's clock stood still, has no results.
    if run.verdict == Verdict::Indeterminate && check_log.ending.is_none() {
        return checks;
    }
    let reported = run.failure.iter().flat_map(|it| it.counted());
    for finding in reported.chain(&check_log.further_findings) {
        add_finding(&mut checks, finding, run);
    }
    for (id, check) in &check_log.checks {
        if !check.has_findings || checks.contains_key(id) {
            let keys = check.unchecked_keys.iter();
            let keys = keys.map(|it| vec![ITEMS.to_owned(), it.clone()]);
            checks.entry(id.clone()).or_default().unchecked = keys.collect();
        }
    }
    for position in &check_log.unread_exports {
        if let Some(checked) = checks.get_mut(&CheckId::of_step(position)) {
            checked.unchecked.insert(vec![FORMAT.to_owned()]);
        }
    }
    for job in &check_log.jobs {
        jobs::note_loss(job, &mut checks);
    }
    checks
}

impl CheckedRun {
    pub fn new(run: CaseResult) -> Self {
        let results = CheckResults {
            checks: checks_of(&run),
            omitted: run.check_log.omitted_indexes.clone(),
            calls: run.check_log.calls.clone(),
        };
        Self { run, results }
    }

    /// Whether this run has the other run's `loss` too: the same check has wrong data, or a recovery of the same kind
    /// has returned nothing.
    pub fn has_lost_too(&self, loss: &SeenLoss) -> bool {
        let checked = self.results.checks.get(&CheckId::of(&loss.finding));
        let mut findings = self.run.failure.iter().flat_map(Findings::counted);
        checked.is_some_and(|it| it.loss(Tier::Data) != Loss::Nothing)
            || findings.any(|it| {
                let is_same_recovery = it.step == loss.finding.step || it.blamed == loss.finding.blamed;
                it.kind == Kind::NotReturned && is_same_recovery
            })
    }

    /// Whether the run has stopped early or has no results, and neither a reported defect nor mere latency explains it.
    pub fn is_unfinished(&self) -> bool {
        let is_wrong = |position: &String| {
            let checked = self.results.checks.get(&CheckId::of_step(position));
            checked.is_some_and(CheckedResult::is_wrong)
        };
        match &self.run.check_log.ending {
            _ if self.is_indeterminate() => true,
            Some(RunEnding::At(position)) => !is_wrong(position),
            Some(RunEnding::PreconditionUnmet) => true,
            Some(_) => false,
            None => self.results.checks.is_empty(),
        }
    }

    /// Whether the run has ended for a reason that says nothing about the service, such as a time-out.
    pub fn is_indeterminate(&self) -> bool {
        self.run.verdict == Verdict::Indeterminate || self.run.check_log.ending == Some(RunEnding::Indeterminate)
    }

    /// Whether the run is unfinished, and lacks results that the other has.
    pub fn is_behind(&self, other: &Self) -> bool {
        // A repaired build may reject a step that only sets up a behaviour which the other build gets wrong anyway.
        let loses_nothing =
            self.run.check_log.ending == Some(RunEnding::PreconditionUnmet) && !other.is_right_beyond(self);
        self.is_unfinished() && !loses_nothing && !self.results.has_come_as_far_as(&other.results)
    }

    /// Whether this run has finished, and is right in every check that the `other` run has not reached.
    fn is_right_beyond(&self, other: &Self) -> bool {
        let differences = self.results.differences(&other.results, Tier::Behaviour);
        self.run.check_log.ending.is_none() && differences.iter().all(|it| it.other.is_some())
    }

    /// Whether a time-out, a throttle or the like has left the run without results. A crash counts as a result.
    pub fn was_unavailable(&self) -> bool {
        self.is_indeterminate() && self.run.check_log.calls.fatal.is_none()
    }

    /// Why the run has ended early, for people.
    pub fn why_ended(&self) -> String {
        let failure = self.run.failure.as_ref();
        if let Some((_, why)) = failure.and_then(|it| it.ending()) {
            return plain_names(&why);
        }
        if let Some(why) = &self.run.reason {
            return plain_names(why);
        }
        let mut checks = self.results.checks.values();
        let fatal = checks.find(|it| it.admitted == Loss::All);
        let fatal = fatal.and_then(|it| it.at(&[])).map(|it| &*it.finding);
        let finding = fatal.or(failure.and_then(|it| it.first()));
        plain_names(&finding.map(words::cause).unwrap_or_default())
    }
}

/// A case that only creates the plainest table.
pub fn table_probe() -> Option<Case> {
    let text = r#"{
        "title": "A table is created", "clauses": ["TABLE-001"], "tables": { "t": { "settle": false } },
        "steps": [{ "table": "${t}", "becomes": "ACTIVE" }]
    }"#;
    lookback_case_format::case::load::parse("own/table-probe", "", text).ok()
}

#[cfg(test)]
mod tests;
