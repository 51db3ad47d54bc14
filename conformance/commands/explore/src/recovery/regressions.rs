//! Replays the regression test cases that earlier runs saved for their findings.

use std::path::Path;

use lookback_cases::case::{Case, load};
use lookback_cases::finding::Findings;
use lookback_cases::released::outline::by_step;
use lookback_cases::run::Verdict;
use lookback_cases::tier::Tier;
use lookback_command::CommandError;
use lookback_gate::folder::Contents;
use lookback_reproduce::{Failure, files};
use lookback_traffic::recovery::RECOVERY_CLAUSES;

use super::execute::explanation;
use super::{Explorer, Finding, Summary};
use crate::save::{failure_id, is_as_saved};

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
        let text = lookback_command::read(&path).map_err(|error| unreadable(&path, error))?;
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
        .filter(|it| id.is_none_or(|id| failure_id(it) == id))
        .min_by_key(|it| (std::cmp::Reverse(it.0.step.index), it.mismatch()))
}

impl Explorer {
    fn replayed(&self, case: &Case, findings: &Findings, detail: String) -> Finding {
        let id = case
            .found()
            .and_then(|it| it.failure)
            .filter(|_| is_as_saved(case));
        let own = own_failure(id.as_deref(), findings);
        if id.is_some() && own.is_none() {
            let cause = "a saved case fails, but not with the defect that it was saved for";
            return Finding::new(findings.tier(), cause.to_owned(), detail);
        }
        if let Some((drafts, own)) = self.settings.drafts.as_ref().zip(own) {
            drafts.add_replayed(case, findings, own);
        }
        let found = case
            .found()
            .and_then(|it| Some((it.tier, it.causes.into_iter().next()?)));
        let (tier, cause) = found.unwrap_or_else(|| (tier(case, findings), case.title.clone()));
        Finding {
            clause: case.clause().to_owned(),
            heading: case.found().and_then(|it| it.heading),
            ..Finding::new(tier, cause, detail)
        }
    }

    /// Runs saved cases. A failure is reported under the cause that the case was saved for, or else under its title.
    pub async fn replay(&self, cases: &[Case], summary: &mut Summary) {
        let runs = match self
            .run_cases(cases, self.settings.wait_s_max, |_| {})
            .await
        {
            Ok(runs) => runs,
            Err(unreachable) => return summary.lost = Some(unreachable.to_string()),
        };
        for (case, run) in cases.iter().zip(runs) {
            summary.replayed += 1;
            summary.leftovers.extend_from_slice(&run.leftovers);
            let detail = format!("{}: {}", case.id, explanation(&run));
            match (&run.failure, run.verdict) {
                (Some(failure), _) => {
                    summary.add(self.replayed(case, failure, detail), &self.settings.gate)
                }
                // A case that only records responses has nothing to pass or fail.
                (None, Verdict::Unspecified) if case.unspecified.is_some() => {
                    summary.only_observed += 1
                }
                (None, Verdict::Pass) => {}
                (None, _) => summary.not_compared.push(detail),
            }
        }
        summary.interrupted = self.is_interrupted();
    }
}
