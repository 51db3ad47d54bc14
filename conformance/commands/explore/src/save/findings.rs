//! Turns what the search has found into [`FailingProgram`]s, the failing programs that can be saved as cases.
//!
//! A recovery program (backups, restores, exports and imports) yields a [`FailureGroup`], and an item program a
//! difference from the reference model. Both are known by their *cause*, the symptom by which failures are grouped,
//! such as `backup: missing items`.
//!
//! [`Drafts`] tracks the saved cases. The search saves one, not yet shrunk, as soon as it finds a new cause.

use lookback_case_format::case::found::Found;
use lookback_case_format::program::Program;
use lookback_differential_items::ServicePair;
use lookback_findings::finding::{Finding, Findings, Got, StepId, Wanted};
use lookback_machine::Script;
use lookback_reproduce::{TEST_RUNS_MIN, TrackedFailure, with_check};

use super::entry::Content;
use super::{Drafts, FailingProgram};
use crate::judge::recovery::{FailureGroup, RecoverySummary};
use crate::shrink::assertion::{Gaps, case_of, failing_case};
use crate::shrink::{ShrunkItemProgram, case_file};

/// The id of a recovery program that is about to be saved.
const ID: &str = "recovery/found";

impl FailingProgram {
    /// The entry for the finding of a recovery program, whose program ends with the failing step. `command` is the
    /// command line that found it, which the case file quotes. `None` if no valid case can show it.
    pub fn of_finding(finding: &FailureGroup, command: &str) -> Option<Self> {
        let title = finding.title.as_ref().unwrap_or(&finding.cause);
        let why = format!("Found by `{command}`: {}", finding.detail);
        let failure = TrackedFailure::clone(finding.failure.as_ref()?);
        let found = Found::new(finding.cause.clone(), finding.tier);
        let script = finding.shortest()?.script;
        let mut program = program_citing(&script, &finding.clause)?;
        program.circumstances.other_programs.clone_from(&finding.other_programs);
        let entry = Self {
            name: finding.file_name(),
            title: title.clone(),
            program,
            content: Content::Script { script, why: why.clone() },
            failure,
            is_unrepeated: false,
            found,
            defect: None,
            file: None,
            is_from_earlier_run: false,
        };
        if finding.is_of_field() {
            return entry.with_check_of_field(&finding.clause, why);
        }
        Some(entry)
    }

    /// Ends the program with a step that checks the wrong response field. The search finds such a field by comparing
    /// responses with the model's, and no step checks it, so the saved case would otherwise pass when it is replayed.
    fn with_check_of_field(self, clause: &str, why: String) -> Option<Self> {
        let (checking, failure) = with_check(&self.program, &self.failure)?;
        let program = Program {
            id: ID.to_owned(),
            clauses: vec![clause.to_owned()],
            // A *detour* is the runner sending plain writes in place of a write that a service does not support. The
            // model has no PartiQL, so a case with PartiQL runs on it only if this setting is kept.
            takes_detours: self.program.takes_detours,
            circumstances: self.program.circumstances.clone(),
            ..checking
        };
        Some(Self { program, content: Content::Program { why }, failure, ..self })
    }

    /// The entry for the difference of an item program on the service named `target`. `gaps` says whether the case
    /// keeps the waits between the program's calls. This runs the case, and returns `None` unless it passes on the
    /// model and fails on the service.
    pub async fn of_difference(
        pair: &ServicePair,
        program: &ShrunkItemProgram,
        target: &str,
        command: &str,
        gaps: Gaps,
    ) -> Option<Self> {
        let (case, failure) = Box::pin(failing_case(pair, program, command, gaps)).await?;
        let name = case_file::name(target, program);
        Some(Self::of_case(name, &case, failure, case.found()?))
    }

    /// The entry for a difference that its program has not shown again. Its case passes on the model, and is saved as
    /// flaky.
    pub async fn of_unrepeated_difference(
        pair: &ServicePair,
        program: &ShrunkItemProgram,
        target: &str,
        command: &str,
    ) -> Option<Self> {
        let (case, first_check) = Box::pin(case_of(pair, program, command, Gaps::Kept)).await?;
        let difference = &program.difference;
        let step = StepId {
            index: Some(first_check),
            ..StepId::of_any_call(&format!("steps/{first_check}"), difference.cause.operation)
        };
        let wanted = Wanted::words(&difference.expected);
        let finding = Finding::at("", wanted, Got::words(&difference.found));
        let failure = TrackedFailure::all_of(&Findings(vec![Finding { step, ..finding }])).pop()?;
        let mut found = case.found()?;
        found.runs = Some(TEST_RUNS_MIN);
        Some(Self { is_unrepeated: true, ..Self::of_case(case_file::name(target, program), &case, failure, found) })
    }
}

/// The program of `script`, with `clause` as the first of the rules of DynamoDB that it cites, because a failure is
/// reported under the first. An empty `clause` changes nothing. The script has been cut off after its failing step:
/// `None` if that has made it invalid.
fn program_citing(script: &Script, clause: &str) -> Option<Program> {
    if !script.program.problems().is_empty() {
        return None;
    }
    let mut program = script.clone().named(ID.to_owned());
    if !clause.is_empty() {
        program.clauses.retain(|it| it != clause);
        program.clauses.insert(0, clause.to_owned());
    }
    Some(program)
}

impl Drafts {
    /// Saves the difference of an item program, if the service is known to be wrong in it, and its cause has no case
    /// yet. `is_flaky` says that a second run of the program has not shown it.
    pub(crate) async fn add_items(&self, pair: &ServicePair, unshrunk: &ShrunkItemProgram, is_flaky: bool) {
        let difference = &unshrunk.difference;
        // A *doubt* is a reason, from `corpus/api/fields.txt`, why a correct service may differ from the model in this
        // way.
        let has_evidence = difference.cause.tolerance(&difference.request).is_none();
        if !has_evidence || self.has_case_for(&difference.cause.to_string()) {
            return;
        }
        // Most differences need no wait, and a case without any runs on a real clock too.
        let (target, command) = (&self.target, &self.command);
        let mut entry = FailingProgram::of_difference(pair, unshrunk, target, command, Gaps::Omitted).await;
        if entry.is_none() && is_flaky {
            entry = FailingProgram::of_unrepeated_difference(pair, unshrunk, target, command).await;
        }
        if let Some(entry) = entry {
            self.add(entry);
        }
    }

    /// Saves each new finding that has no case yet. Their programs have failed on the service and passed on the model.
    pub(crate) fn add_recovery(&self, summary: &RecoverySummary) {
        for finding in summary.new_findings() {
            if !self.has_case_for(&finding.cause)
                && let Some(entry) = FailingProgram::of_finding(finding, &self.command)
            {
                self.add(entry);
            }
        }
    }

    /// Reports one defect as one finding. A saved case lists all the causes that have shrunk to it, and is known by the
    /// first of them. Suppose that it lists A and B, and that both are new findings of this run. Then B is removed, and
    /// its count is added to that of A.
    pub(crate) fn merge_findings(&self, summary: &mut RecoverySummary) {
        let new_causes: Vec<String> = summary.new_findings().map(|it| it.cause.clone()).collect();
        let mut merged = Vec::new();
        for finding in std::mem::take(&mut summary.findings) {
            if finding.is_new
                && let Some(first_cause) = self.first_cause_of(&finding.cause)
                && first_cause != finding.cause
                && new_causes.contains(&first_cause)
            {
                merged.push((first_cause, finding));
            } else {
                summary.findings.push(finding);
            }
        }
        for (first_cause, other) in merged {
            let findings = summary.findings.iter_mut();
            for finding in findings.filter(|it| it.cause == first_cause) {
                finding.count += other.count;
                finding.other_causes.extend(other.causes().cloned());
            }
        }
    }
}
