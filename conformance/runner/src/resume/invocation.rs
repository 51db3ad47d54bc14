//! The steps before and after the cases in one invocation of `lookback check --resume FILE`.

use std::collections::BTreeSet;
use std::path::Path;

use lookback_command::NotMade;

use crate::case::Case;
use crate::corpus::Corpus;
use crate::resume::file::StateFile;
use crate::resume::state::{Stage, State};
use crate::resume::{Keeper, Waiting};
use crate::run::{CaseRun, Options, instant, is_gone};
use crate::target::Target;

/// Reads a state file for `lookback sweep`. The returned [`StateFile`] holds the lock.
///
/// # Errors
/// The file is missing, locked, damaged or not a state file.
pub fn read(path: &Path) -> Result<(StateFile, State), NotMade> {
    if !path.is_file() {
        return Err(NotMade(format!(
            "--resume {}: there is no such file; give the FILE of a check --resume",
            path.display()
        )));
    }
    let file = StateFile::lock(path)?;
    let state = file.read()?.unwrap_or_default();
    Ok((file, state))
}

/// The cases without a verdict, among those in the state file and those requested now.
pub fn unjudged<'c>(keeper: &Keeper, corpus: &'c Corpus, asked: &[&'c Case]) -> Vec<&'c Case> {
    let state = keeper.state();
    let judged = |id: &str| {
        let entry = state.cases.get(id);
        entry.is_some_and(|entry| matches!(entry.stage, Stage::Judged(_)))
    };
    let asked: BTreeSet<&str> = asked.iter().map(|case| case.id.as_str()).collect();
    let wanted = |id: &str| asked.contains(id) || state.cases.contains_key(id);
    corpus
        .cases
        .iter()
        .filter(|case| wanted(&case.id) && !judged(&case.id))
        .collect()
}

/// The message for a run that is already complete, or `None` if work remains.
pub fn completion_notice(keeper: &Keeper, unjudged: &[&Case]) -> Option<String> {
    (unjudged.is_empty() && keeper.state().finished).then(|| {
        format!(
            "nothing is left: all {} cases in {} are judged and reported; delete it, or give another FILE, to begin again\n",
            keeper.state().cases.len(),
            keeper.path().display()
        )
    })
}

/// Registers this invocation, and deletes the resources of interrupted cases. `warn` receives messages for the user.
///
/// # Errors
/// The target's clock is movable, all suspended cases have lost their tables, or the file cannot be written.
pub async fn prepare(
    keeper: &Keeper,
    target: &dyn Target,
    options: &Options,
    cases: &[&Case],
    warn: impl Fn(&str),
) -> Result<(), NotMade> {
    if target.describe().movable_clock {
        return Err(NotMade(
            "--resume: the clock of this target can be moved, and no case has to wait; leave --resume out".to_owned(),
        ));
    }
    let lost = cases_with_lost_tables(keeper, target).await?;
    let unwritten = |why: String| NotMade(format!("--resume {why}"));
    keeper
        .begin_run(&options.prefix, cases)
        .map_err(unwritten)?;
    for (id, table) in lost {
        warn(&format!(
            "{id}: the table {table} is gone; the case starts again"
        ));
        keeper.give_up_waiting(&id).map_err(unwritten)?;
    }
    for (id, mut made) in keeper.leftovers() {
        made.find_backups(target).await;
        let left = made.delete(target, options).await;
        for line in &left {
            warn(&format!(
                "left by {id}: {line}; lookback sweep --resume {} deletes it",
                keeper.path().display()
            ));
        }
        keeper.cleaned(&id).map_err(unwritten)?;
    }
    Ok(())
}

/// The id of each suspended case that has lost a table, with the ARN of that table.
async fn cases_with_lost_tables(
    keeper: &Keeper,
    target: &dyn Target,
) -> Result<Vec<(String, String)>, NotMade> {
    let (mut lost, mut looked_at) = (Vec::new(), 0);
    for (id, waiting) in waiting(&keeper.state()) {
        looked_at += usize::from(!waiting.stands.is_empty());
        for stood in &waiting.stands {
            if is_gone(target, stood).await {
                lost.push((id.clone(), stood.arn.clone()));
                break;
            }
        }
    }
    // A single table may have been deleted. If every case has lost one, this is probably another account or service.
    match lost.first() {
        Some((id, arn)) if lost.len() == looked_at => Err(NotMade(format!(
            "--resume {}: none of the tables that its {looked_at} waiting cases had made is there, such as {arn} of {id}: this is \
             another account, or the service has lost its state; use the credentials that the run began with, or give another FILE",
            keeper.path().display()
        ))),
        _ => Ok(lost),
    }
}

fn waiting(state: &State) -> Vec<(String, Waiting)> {
    let mut waiting = Vec::new();
    for (id, entry) in &state.cases {
        if let Stage::Waiting(place) = &entry.stage {
            waiting.push((id.clone(), place.clone()));
        }
    }
    waiting
}

/// Adds the verdicts of earlier invocations to those of this one, sorted by id.
pub fn with_earlier_verdicts(keeper: &Keeper, runs: Vec<CaseRun>) -> Vec<CaseRun> {
    let known: BTreeSet<String> = runs.iter().map(|run| run.id.clone()).collect();
    let mut all = runs;
    let before = keeper.verdicts().into_iter();
    all.extend(before.filter(|run| !known.contains(&run.id)));
    all.sort_by(|one, other| one.id.cmp(&other.id));
    all
}

/// Marks the run as reported, and returns a message about the next step.
///
/// # Errors
/// The file could not be written, now or while the cases were run.
pub fn finish(keeper: &Keeper) -> Result<String, NotMade> {
    let unwritten = |why: String| NotMade(format!("--resume {why}"));
    if let Some(why) = keeper.failure() {
        return Err(unwritten(why));
    }
    let path = keeper.path().display().to_string();
    if keeper.reported().map_err(unwritten)? {
        return Ok(format!(
            "every case in {path} is judged: nothing is left to do\n"
        ));
    }
    let state = keeper.state();
    let waiting = waiting(&state);
    let first = waiting
        .iter()
        .map(|(_, place)| place.due_s)
        .min_by(f64::total_cmp);
    let open = state
        .cases
        .values()
        .filter(|entry| matches!(entry.stage, Stage::Open | Stage::Begun))
        .count();
    let mut text = String::new();
    if let Some(first) = first {
        text.push_str(&format!(
            "{} cases started; the first falls due at {}; run the same command again then ({path} keeps the results)\n",
            waiting.len(),
            instant(first)
        ));
    }
    if open > 0 {
        text.push_str(&format!(
            "{open} cases have no verdict; the next run starts them again\n"
        ));
    }
    Ok(text)
}
