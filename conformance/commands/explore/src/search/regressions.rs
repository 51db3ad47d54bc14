//! Replays the saved cases of earlier runs.

use std::io::ErrorKind;
use std::path::Path;

use lookback_cases::case::{Case, load};
use lookback_cases::finding::Findings;
use lookback_cases::released::outline::by_step;
use lookback_cases::run::{CaseResult, TargetLost, Verdict};
use lookback_cases::tier::Tier;
use lookback_cases::words;
use lookback_command::CommandError;
use lookback_gate::folder::Contents;
use lookback_reproduce::replay::{Outcome, Replayed};
use lookback_reproduce::{Failure, files};
use lookback_traffic::recovery::RECOVERY_CLAUSES;

use crate::judge::recovery::{Finding, Summary};
use crate::run::Explorer;
use crate::run::recovery::explanation;
use crate::save::{Drafts, has_failure_id, is_as_saved};

/// How many runs of a flaky case go on at once.
const REPEATS_WIDTH: usize = 10;

/// The cases in the `.json` files of a folder and its subfolders, each with its path as its id. A missing folder has none.
///
/// # Errors
/// A file cannot be read or is not a valid case.
pub fn load_regressions(folder: &Path) -> Result<Vec<Case>, CommandError> {
    let unreadable = |path: &Path, error| {
        CommandError(format!(
            "{}: {error}; --regressions takes a folder of case files",
            path.display()
        ))
    };
    let mut contents = Contents::of_optional("--regressions", folder)?;
    for paths in [&mut contents.other_files, &mut contents.set_aside] {
        paths.retain(|it| !files::accompanies_cases(it));
    }
    contents.print_left_out("--regressions", folder);
    let mut cases = Vec::new();
    for path in contents.json_files {
        let text = match lookback_command::read(&path) {
            // Another run has just merged it into another case.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            text => text.map_err(|error| unreadable(&path, error))?,
        };
        let name = path.display().to_string();
        cases.extend(load::parse_all(&name, &name, &text).map_err(|error| {
            CommandError(format!(
                "{error}; fix the case or move it out of the folder"
            ))
        })?);
    }
    cases.sort_by(|left, right| left.id.cmp(&right.id));
    Ok(cases)
}

/// The tier of a saved case's failure. The case may end at a step that is needed to recover items, before any are compared. The
/// runner then sees wrong behaviour where the program had lost data, and only the case's clause tells which it is.
fn tier(case: &Case, failure: &Findings) -> Tier {
    let is_about_items = by_step(failure).into_iter().any(|it| it.is_about_items);
    match failure.tier() {
        Tier::Behaviour if !is_about_items && RECOVERY_CLAUSES.contains(&case.clause()) => {
            Tier::Data
        }
        tier => tier,
    }
}

/// The failure that a case was saved for, if it has the `id` of one, and else its last.
fn own_failure(id: Option<&str>, findings: &Findings) -> Option<Failure> {
    let failures = Failure::all_of(findings).into_iter();
    failures
        .filter(|it| id.is_none_or(|id| has_failure_id(it, id)))
        .min_by_key(|it| (std::cmp::Reverse(it.0.step.index), it.mismatch()))
}

impl Explorer {
    /// The finding of a saved case that fails, and whether it does so as it did when it was saved.
    fn replayed(
        &self,
        case: &Case,
        findings: &Findings,
        detail: String,
        drafts: Option<&Drafts>,
    ) -> (Finding, bool) {
        let found = case.found();
        let own_record = found.as_ref().filter(|_| is_as_saved(case));
        let id = own_record.and_then(|it| it.failure.as_deref());
        let own = own_failure(id, findings);
        if own.is_none() && own_record.is_some_and(|it| !it.shrunk && id.is_some()) {
            let cause = "a saved case fails, but not with the defect that it was saved for";
            return (
                Finding::new(findings.tier(), cause.to_owned(), detail),
                false,
            );
        }
        // Release 0.6.0 has noted no failure in a shrunk case, which fails at its last step.
        let is_early = |it: &Failure| {
            own_record.is_some()
                && id.is_none()
                && it.0.step.index.is_some_and(|it| it + 1 < case.steps.len())
        };
        let own = own.filter(|it| !is_early(it));
        let is_same = own.is_some() || own_record.is_none();
        if let Some((drafts, own)) = drafts.zip(own) {
            drafts.add_replayed(case, findings, own);
        }
        let saved = found
            .as_ref()
            .and_then(|it| Some((it.tier, it.causes.first()?.clone())));
        let (tier, cause) = saved.unwrap_or_else(|| (tier(case, findings), case.title.clone()));
        let finding = Finding {
            clause: case.clause().to_owned(),
            heading: found.and_then(|it| it.heading),
            ..Finding::new(tier, cause, detail)
        };
        (finding, is_same)
    }

    /// Runs a case whose failure depends on chance again, until it no longer passes or has had its runs.
    async fn repeated(
        &self,
        case: &Case,
        mut run: CaseResult,
        summary: &mut Summary,
    ) -> Result<CaseResult, TargetLost> {
        let mut left =
            usize::from(case.found().and_then(|it| it.runs).unwrap_or(1)).saturating_sub(1);
        summary.leftovers.extend_from_slice(&run.leftovers);
        while left > 0 && run.verdict == Verdict::Pass {
            let copies = vec![case.program(); left.min(REPEATS_WIDTH)];
            left -= copies.len();
            for next in self
                .run_cases(&copies, self.settings.wait_s_max, |_| {})
                .await?
            {
                summary.leftovers.extend_from_slice(&next.leftovers);
                if run.failure.is_none() && next.verdict != Verdict::Pass {
                    run = next;
                }
            }
        }
        Ok(run)
    }

    /// Runs saved cases. A failure is reported under the cause that the case was saved for, or else under its title.
    pub async fn replay(&self, cases: &[Case], summary: &mut Summary) {
        self.replay_noting(cases, summary, None).await;
    }

    /// Like [`Self::replay`]. `drafts` learns which causes have a case already.
    #[doc(hidden)]
    pub async fn replay_noting(
        &self,
        cases: &[Case],
        summary: &mut Summary,
        drafts: Option<&Drafts>,
    ) {
        if let Err(unreachable) = self.replay_each(cases, summary, drafts).await {
            summary.lost = Some(unreachable.to_string());
        }
        summary.interrupted = self.is_interrupted();
    }

    async fn replay_each(
        &self,
        cases: &[Case],
        summary: &mut Summary,
        drafts: Option<&Drafts>,
    ) -> Result<(), TargetLost> {
        let programs = Vec::from_iter(cases.iter().map(Case::program));
        let runs = self.run_cases(&programs, self.settings.wait_s_max, |_| {});
        for run in runs.await? {
            let Some(case) = cases.iter().find(|it| it.id == run.id) else {
                continue;
            };
            let run = self.repeated(case, run, summary).await?;
            summary.replayed += 1;
            let detail = format!("{}: {}", case.id, explanation(&run));
            let (outcome, cause) = match (&run.failure, run.verdict) {
                (Some(failure), _) => {
                    let (mut finding, is_same) = self.replayed(case, failure, detail, drafts);
                    let own = own_failure(None, failure)
                        .filter(|_| is_same)
                        .map(|it| it.0);
                    let shown = own.or(failure.first().cloned());
                    // The title of a shrunk case names its trigger. One that fails in another way gets the words for that.
                    let title = case
                        .found()
                        .filter(|it| it.shrunk)
                        .map(|_| case.title.clone());
                    finding.heading = match is_same {
                        true => title.or(finding.heading),
                        false => shown.as_ref().map(lookback_cases::story::title),
                    };
                    finding.replayed = shown.map(|it| (case.id.clone(), it.into()));
                    let merged = case
                        .found()
                        .into_iter()
                        .flat_map(|it| it.causes)
                        .filter(|_| is_same);
                    summary
                        .saved_causes
                        .extend(merged.chain([finding.cause.clone()]));
                    summary.add(finding, &self.settings.gate);
                    match is_same {
                        true => (Outcome::StillFails, None),
                        false => (Outcome::FailsDifferently, failure.first().map(words::cause)),
                    }
                }
                // A case that only records responses has nothing to pass or fail.
                (None, Verdict::Unspecified) if case.unspecified.is_some() => {
                    summary.only_observed += 1;
                    continue;
                }
                (None, Verdict::Pass) => (Outcome::Passes, None),
                (None, _) => {
                    summary.not_compared.push(detail);
                    (Outcome::NotJudged, None)
                }
            };
            summary.saved_cases.push(Replayed {
                name: case.id.clone(),
                outcome,
                cause,
            });
        }
        Ok(())
    }
}
