//! Loads and replays the cases that earlier runs saved in the `--regressions` folder, and reports whether each still
//! fails in the same way. The command does this before it searches for new failures.
//!
//! A saved case says in its field `found` what it was saved for: its *causes*, the symptoms by which failures are
//! grouped, its [`Tier`] of severity, and the id of its failure. A case that a user has written has no such field.
//!
//! A saved case is either *shrunk* to the steps that its failure needs, or a *draft*: the unshrunk program, saved as
//! soon as it failed. [`Findings`] are the wrong results of one run of a case, whereas a [`FailureGroup`] is the entry
//! for one cause in the report.

use std::cmp::Reverse;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use lookback_case_format::case::{Case, load};
use lookback_command::CommandError;
use lookback_findings::finding::{Findings, Tier};
use lookback_findings::verdict::SeenLoss;
use lookback_findings::{failure_report, words};
use lookback_gate::folder::Contents;
use lookback_judge::stored::outline::by_step;
use lookback_reproduce::replay::{ReplayOutcome, Replayed};
use lookback_reproduce::{TrackedFailure, files};
use lookback_runner::run::{TargetLost, Verdict};

use crate::judge::recovery::{FailureGroup, RecoverySummary, SavedFailure};
use crate::run::Explorer;
use crate::run::recovery::explanation;
use crate::save::{Drafts, has_failure_id, is_as_saved};

/// The clauses that saved cases cite for the steps that are needed to recover items.
const RECOVERY_CLAUSES: [&str; 12] = [
    "BACKUP-CREATE-008",
    "CONSISTENCY-001",
    "SYSTEM-BACKUP-001",
    "SYSTEM-BACKUP-007",
    "PITR-RESTORE-011",
    "EXPORT-FULL-010",
    "EXPORT-FULL-023",
    "EXPORT-INCR-011",
    "IMPORT-028",
    "IMPORT-030",
    "IMPORT-031",
    "IMPORT-033",
];

/// The cases in the `.json` files of a folder and its subfolders, each with its path as its id. A missing folder has
/// none.
///
/// # Errors
/// A file cannot be read or is not a valid case.
pub fn load_regressions(folder: &Path) -> Result<Vec<Case>, CommandError> {
    let unreadable = |path: &Path, error| {
        CommandError(format!("{}: {error}; --regressions takes a folder of case files", path.display()))
    };
    let mut contents = Contents::of_optional("--regressions", folder)?;
    // Warn of files that are not replayed, except for those that Lookback itself writes beside its cases.
    for paths in [&mut contents.other_files, &mut contents.set_aside] {
        paths.retain(|it| !files::accompanies_cases(it));
    }
    contents.print_left_out("--regressions", folder);
    let mut cases = Vec::new();
    for path in contents.json_files {
        let text = match lookback_command::read(&path) {
            // A concurrent run has merged the case into another, and deleted its file since the folder was listed.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            text => text.map_err(|error| unreadable(&path, error))?,
        };
        let name = path.display().to_string();
        let of_file = load::parse_all(&name, &name, &text)
            .map_err(|error| CommandError(format!("{error}; fix the case or move it out of the folder")))?;
        cases.extend(of_file);
    }
    cases.sort_by(|left, right| left.id.cmp(&right.id));
    Ok(cases)
}

/// The tier of a saved case's failure. If a case fails at a step such as a restore, before it compares any items, the
/// runner reports wrong behaviour although the data could not be recovered. A clause about recovery identifies such a
/// case, and raises it to `Data`.
fn tier(case: &Case, failure: &Findings) -> Tier {
    let is_about_items = by_step(failure).into_iter().any(|it| it.is_about_items);
    match failure.tier() {
        Tier::Behaviour if !is_about_items && RECOVERY_CLAUSES.contains(&case.clause()) => Tier::Data,
        tier => tier,
    }
}

/// The failure in the latest step of a run, among those with this `id` if one is given. Of several failures in that
/// step, it is the one whose kind of mismatch sorts first.
fn last_failure(findings: &Findings, id: Option<&str>) -> Option<TrackedFailure> {
    TrackedFailure::all_of(findings)
        .into_iter()
        .filter(|failure| id.is_none_or(|id| has_failure_id(failure, id)))
        .min_by_key(|failure| (Reverse(failure.finding().step.index), failure.mismatch()))
}

/// How a saved case fails, compared with the failure that it was saved for.
enum Recurrence {
    /// It fails in the same way. Any failure of a case that a user has written or edited counts as the same. The value
    /// is the failure in the form that the shrinker takes, if it has such a form.
    Same(Option<Box<TrackedFailure>>),
    /// It fails in another way, but is still taken to be about its original cause.
    Different,
    /// It fails only in steps that are unrelated to its cause. Only an unshrunk case has such steps.
    Unrelated,
}

impl Recurrence {
    fn of(case: &Case, findings: &Findings) -> Self {
        let found = match case.found() {
            Some(found) if is_as_saved(case) => found,
            _ => return Self::Same(last_failure(findings, None).map(Box::new)),
        };
        let Some(id) = &found.failure else {
            return Self::without_failure_id(case, findings);
        };
        match last_failure(findings, Some(id)) {
            Some(failure) => Self::Same(Some(Box::new(failure))),
            None if found.shrunk => Self::Different,
            None => Self::Unrelated,
        }
    }

    /// Release 0.6.0 stored no failure id in shrunk cases, and the draft for a wrong field has none either. Such a case
    /// was saved for a failure of its last step, so an earlier failure is a different one.
    fn without_failure_id(case: &Case, findings: &Findings) -> Self {
        let Some(failure) = last_failure(findings, None) else {
            return Self::Different;
        };
        match failure.finding().step.index {
            Some(index) if index + 1 < case.steps.len() => Self::Different,
            _ => Self::Same(Some(Box::new(failure))),
        }
    }

    /// The entry in the report for a case that fails in this way.
    fn report_entry(&self, case: &Case, findings: &Findings, detail: String) -> FailureGroup {
        let mut entry = match self {
            Self::Same(_) | Self::Different => finding_under_saved_cause(case, findings, detail),
            Self::Unrelated => {
                let cause = "a saved case fails, but not with the defect that it was saved for";
                FailureGroup::new(findings.tier(), cause.to_owned(), detail)
            }
        };
        // The wrong result that the report describes.
        let described = match self {
            // A saved case ends with the step that it is about.
            Self::Same(_) => match last_failure(findings, None) {
                Some(last) => Some(last.finding().clone()),
                None => findings.first().cloned(),
            },
            Self::Different | Self::Unrelated => {
                // The saved title describes a failure that did not occur.
                entry.heading = findings.first().map(failure_report::title);
                findings.first().cloned()
            }
        };
        entry.replayed =
            described.map(|wrong_result| SavedFailure { file: case.id.clone(), finding: Arc::new(wrong_result) });
        entry
    }
}

/// The finding of a failing case, under the cause that it was saved for, or else under its title.
fn finding_under_saved_cause(case: &Case, findings: &Findings, detail: String) -> FailureGroup {
    let found = case.found();
    let finding = if let Some(found) = &found
        && let Some(cause) = found.causes.first()
    {
        FailureGroup::new(found.tier, cause.clone(), detail)
    } else {
        FailureGroup::new(tier(case, findings), case.title.clone(), detail)
    };
    // Prefer the title of a shrunk case, because it names what triggers the failure.
    let heading = match found {
        Some(found) if found.shrunk => Some(case.title.clone()),
        Some(found) => found.heading,
        None => None,
    };
    FailureGroup { clause: case.clause().to_owned(), heading, ..finding }
}

impl Explorer {
    /// Runs saved cases. A failure is reported under the cause that the case was saved for, or else under its title.
    pub async fn replay(&self, cases: &[Case], summary: &mut RecoverySummary) {
        self.replay_noting(cases, summary, None).await;
    }

    /// Like [`Self::replay`], and registers each case that still fails in `drafts`, so that its cause is not saved
    /// again.
    pub async fn replay_noting(&self, cases: &[Case], summary: &mut RecoverySummary, drafts: Option<&Drafts>) {
        if let Err(unreachable) = self.replay_each(cases, summary, drafts).await {
            summary.lost = Some(unreachable.to_string());
        }
        summary.interrupted = self.is_interrupted();
    }

    async fn replay_each(
        &self,
        cases: &[Case],
        summary: &mut RecoverySummary,
        drafts: Option<&Drafts>,
    ) -> Result<(), TargetLost> {
        let programs = Vec::from_iter(cases.iter().map(|it| it.program().clone()));
        for run in self.run_cases(&programs, self.settings.wait_s_max).await? {
            let Some(case) = cases.iter().find(|it| it.id == run.id) else {
                continue;
            };
            summary.leftovers.extend_from_slice(&run.leftovers);
            summary.replayed += 1;
            let detail = format!("{}: {}", case.id, explanation(&run));
            let outcome = match (&run.failure, run.verdict) {
                (Some(findings), _) => self.record_failure(case, (findings, &run.losses), detail, summary, drafts),
                // A case that only records responses has nothing to pass or fail.
                (None, Verdict::Unspecified) if case.unspecified.is_some() => {
                    summary.only_observed += 1;
                    continue;
                }
                (None, Verdict::Pass) => ReplayOutcome::Passes,
                (None, _) => {
                    summary.not_compared.push(detail);
                    ReplayOutcome::NotJudged
                }
            };
            // The list of saved cases names a cause only if it is not the one that the case was saved for.
            let cause = match &run.failure {
                Some(findings) if outcome == ReplayOutcome::FailsDifferently => findings.first().map(words::cause),
                _ => None,
            };
            summary.saved_cases.push(Replayed { name: case.id.clone(), outcome, cause });
        }
        Ok(())
    }

    /// Adds the finding of a saved case that fails to `summary`, and returns the outcome of the case.
    fn record_failure(
        &self,
        case: &Case,
        (findings, losses): (&Findings, &[SeenLoss]),
        detail: String,
        summary: &mut RecoverySummary,
        drafts: Option<&Drafts>,
    ) -> ReplayOutcome {
        summary.count_saved_failure(case, findings);
        let recurrence = Recurrence::of(case, findings);
        let finding = recurrence.report_entry(case, findings, detail);
        let outcome = match recurrence {
            Recurrence::Same(failure) => {
                if let (Some(drafts), Some(failure)) = (drafts, failure) {
                    drafts.add_replayed(case, findings, *failure);
                }
                // The case still stands for all the causes that it was saved for, although `finding` names only the
                // first.
                if let Some(found) = case.found() {
                    summary.saved_causes.extend(found.causes);
                }
                ReplayOutcome::StillFails
            }
            Recurrence::Different | Recurrence::Unrelated => ReplayOutcome::FailsDifferently,
        };
        summary.saved_causes.insert(finding.cause.clone());
        summary.note_told_losses(losses, std::slice::from_ref(&finding), &self.settings.gate);
        summary.add(finding, &self.settings.gate);
        outcome
    }
}
