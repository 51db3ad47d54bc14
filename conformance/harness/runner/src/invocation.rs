//! What one invocation of `lookback check --resume FILE` does before and after it runs its cases.
//!
//! On a real clock, a case may have to wait for days, for example until a backup expires. Such a case is *suspended*:
//! its state is saved in FILE, and a later invocation of the same command continues it.

use std::collections::BTreeSet;
use std::path::Path;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_client::Target;
use lookback_command::{CommandError, counted};
use lookback_findings::finding::{Blamed, Finding, Findings, Got, Harm, StepId, StepKind};
use lookback_stored_files::resume::ResumeStore;
use lookback_stored_files::resume::file::StateFile;
use lookback_stored_files::resume::seen::WHILE_WAITING;
use lookback_stored_files::resume::state::{CaseProgress, ExistingTable, RunProgress, Stage};

use crate::run::{CaseResult, Identity, Options, format_timestamp, is_gone};

fn write_error(why: String) -> CommandError {
    CommandError(format!("--resume {why}"))
}

/// Reads a state file for `lookback sweep`, which deletes leftover resources. The returned [`StateFile`] holds the
/// lock.
///
/// # Errors
/// The file is missing, locked, damaged or not a state file.
pub fn read(path: &Path) -> Result<(StateFile, RunProgress), CommandError> {
    if !path.is_file() {
        return Err(CommandError(format!(
            "--resume {}: there is no such file; give the FILE of a check --resume",
            path.display()
        )));
    }
    let file = StateFile::lock(path)?;
    let state = file.read()?.unwrap_or_default();
    Ok((file, state))
}

/// The cases without a verdict, among those in the state file and those requested now.
pub fn unjudged<'c>(store: &ResumeStore, corpus: &'c Corpus, requested: &[&'c Case]) -> Vec<&'c Case> {
    let state = store.state();
    let has_verdict = |id: &str| {
        let entry = state.cases.get(id);
        entry.is_some_and(|entry| matches!(entry.stage, Stage::Judged(_)))
    };
    let requested: BTreeSet<&str> = requested.iter().map(|case| case.id.as_str()).collect();
    let is_selected = |id: &str| requested.contains(id) || state.cases.contains_key(id);
    corpus
        .cases
        .iter()
        .filter(|case| is_selected(&case.id) && !has_verdict(&case.id) && !case.is_placeholder())
        .collect()
}

/// The message for a run that is already complete, or `None` if work remains.
pub fn completion_notice(store: &ResumeStore, remaining: &[&Case]) -> Option<String> {
    (remaining.is_empty() && store.state().finished).then(|| {
        let (cases, verb) = match store.state().cases.len() {
            1 => ("the case".to_owned(), "is"),
            count => (format!("all {count} cases"), "are"),
        };
        format!(
            "nothing is left: {cases} in {} {verb} judged and reported; delete it, or give another FILE, to begin again\n",
            store.path().display()
        )
    })
}

/// Registers this invocation, and deletes the resources of interrupted cases. `account` is the caller's on AWS, if STS
/// has named it. `warn` receives messages for the user.
///
/// # Errors
/// The target has a simulated clock (so that no case needs to be suspended), the file may be that of another AWS
/// account, or it cannot be written.
pub async fn prepare(
    store: &ResumeStore,
    target: &dyn Target,
    account: Option<&str>,
    options: &Options,
    cases: &[&Case],
    warn: impl Fn(&str),
) -> Result<(), CommandError> {
    if target.describe().movable_clock {
        return Err(CommandError(
            "--resume: the clock of this service can be moved, and no case has to wait; leave --resume out".to_owned(),
        ));
    }
    let lost = cases_with_lost_tables(store, target, account).await?;
    store.begin_run(&options.prefix, cases).map_err(write_error)?;
    for (id, table) in lost {
        warn(&format!("{id}: the table {} is gone; the case fails, and starts again to judge the rest", table.arn));
        store.give_up_waiting(&id, &loss_of(&table)).map_err(write_error)?;
    }
    for (id, mut created) in store.leftovers() {
        created.find_backups(target).await;
        let leftovers = crate::run::delete_created(created, target, options).await;
        for line in &leftovers {
            warn(&format!("left by {id}: {line}; lookback sweep --resume {} deletes it", store.path().display()));
        }
        store.record_cleanup(&id);
    }
    store.failure().map(write_error).map_or(Ok(()), Err)
}

/// The id of each suspended case that has lost a table, with that table.
async fn cases_with_lost_tables(
    store: &ResumeStore,
    target: &dyn Target,
    account: Option<&str>,
) -> Result<Vec<(String, ExistingTable)>, CommandError> {
    let state = store.state();
    let mut lost = Vec::new();
    let mut cases_with_tables = 0;
    for (id, _, waiting) in state.suspended() {
        cases_with_tables += usize::from(!waiting.stands.is_empty());
        for existing in &waiting.stands {
            if is_gone(target, existing).await {
                lost.push((id.clone(), existing.clone()));
                break;
            }
        }
    }
    // Tables may only seem lost because the user has switched accounts. That is ruled out on a service other than AWS,
    // which gets the same access key as before, and if any suspended case still has all its tables.
    let is_account_proved = !state.about.is_on_aws() || lost.len() < cases_with_tables;
    let Some((id, ExistingTable { arn, .. })) = lost.first().filter(|_| !is_account_proved) else {
        return Ok(lost);
    };
    let owner = Identity::of_arn(arn).map(|it| it.account);
    let doubt = match account {
        Some(account) if owner.as_deref() == Some(account) => return Ok(lost),
        Some(account) => {
            format!("this is the account {account}; use the credentials that the run began with")
        }
        None => "STS has not said whether this is their account; try again when it answers".to_owned(),
    };
    Err(CommandError(format!(
        "--resume {}: the tables of its {} are not found, such as {arn} of {id}, and {doubt}, or give another FILE",
        store.path().display(),
        counted(cases_with_tables, "waiting case")
    )))
}

/// The failure of a case whose table has gone while it waited.
fn loss_of(table: &ExistingTable) -> Findings {
    let step = StepId {
        position: WHILE_WAITING.to_owned(),
        index: None,
        label: "items of a waiting table".to_owned(),
        kind: StepKind::Items { reads_index: false },
    };
    let harm = Harm::LostTable { table: table.table.clone(), are_all: false };
    let wanted = "the table, which existed when the case began to wait";
    let got = Got::Words(format!("{} is gone", table.table));
    Findings(vec![Finding { step, blamed: Blamed::LiveTable, ..harm.finding(wanted, got) }])
}

/// Adds the verdicts and the findings of earlier invocations to those of this one, sorted by id.
pub fn with_earlier_results(store: &ResumeStore, runs: Vec<CaseResult>) -> Vec<CaseResult> {
    let mut runs = Vec::from_iter(runs.into_iter().map(|it| store.with_kept_findings(it)));
    let current_ids: BTreeSet<String> = runs.iter().map(|run| run.id.clone()).collect();
    let mut earlier = store.verdicts();
    earlier.retain(|it| !current_ids.contains(&it.id));
    runs.extend(earlier);
    runs.sort_by(|a, b| a.id.cmp(&b.id));
    runs
}

/// Marks the run as reported, and returns a message about the next step.
///
/// # Errors
/// The file could not be written, now or while the cases were run.
pub fn finish(store: &ResumeStore) -> Result<String, CommandError> {
    if let Some(why) = store.failure() {
        return Err(write_error(why));
    }
    let path = store.path().display().to_string();
    if store.finish_if_complete().map_err(write_error)? {
        return Ok(format!("every case in {path} is judged: nothing is left to do\n"));
    }
    let state = store.state();
    let due_s = state.suspended().map(|(.., waiting)| waiting.due_s);
    let first_due_s = due_s.min_by(f64::total_cmp);
    // An `Open` case has changed nothing yet, and a `Begun` one was interrupted.
    let is_unjudged = |it: &&CaseProgress| matches!(it.stage, Stage::Open | Stage::Begun);
    let without_verdict = state.cases.values().filter(is_unjudged).count();
    let mut text = String::new();
    if let Some(first_due_s) = first_due_s {
        text.push_str(&format!(
            "{} started; the first falls due at {}; run the same command again then ({path} keeps the results)\n",
            counted(state.suspended().count(), "case"),
            format_timestamp(first_due_s)
        ));
    }
    match without_verdict {
        0 => {}
        1 => text.push_str("1 case is not judged; the next run starts it again\n"),
        count => text.push_str(&format!("{count} cases are not judged; the next run starts them again\n")),
    }
    Ok(text)
}
