//! `lookback check --replay`: evaluates recorded requests and responses, and reports them like a
//! live run.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Instant;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Corpus, Source};
use lookback_command::{CommandError, columns, counted, print};
use lookback_findings::finding::Tier;
use lookback_reporting::losses::LossRecord;
use lookback_runner::replay::Replay;
use lookback_runner::run::Options;
use lookback_stored_files::recording::Recording;

use super::output::RequestedReports;
use crate::check::{Promise, Selection};
use crate::cli::args::CheckArgs;
use crate::cli::progress::Progress;
use crate::report::terminal::FEW_CASES;

/// Evaluates the selected cases of the recording, and returns the exit status.
pub async fn run(
    args: &CheckArgs,
    path: &Path,
    corpus_source: &Source,
    mut corpus: Corpus,
    selection: &Selection,
    case_files: &[super::case_files::OwnCaseFile],
) -> Result<u8, CommandError> {
    let output = RequestedReports::new(args, selection, case_files)?;
    let mut expectation_file = args.expectation_file(corpus_source)?;
    let recording = Recording::open(path)?;
    let mut recorded_ids = recording.case_ids().clone();
    // Only a run of the promises has generated programs, and finding them takes a pass over the file.
    if recorded_ids.iter().all(|id| Promise::is_sampled(id)) {
        recorded_ids.extend(Recording::generated_ids(path)?);
    }
    add_placeholders(&mut corpus, &recorded_ids);
    let cases = cases_to_replay(&corpus, selection, &recorded_ids)?;
    lookback_command::accept_options();

    let (started, options) = (Instant::now(), Options::new());
    let mut progress = Progress::of(true, cases.len(), &options);
    let replay = lookback_runner::replay::replay(recording, &cases, |run| progress.record_finished_case(run)).await;
    progress.finish();
    let mut replay = replay?;
    for case in std::mem::take(&mut replay.carried) {
        corpus.adopt(case);
    }
    let corpus = &corpus;
    print_comparison(args, &replay);
    let mut update_error = None;
    if replay.unrecorded == 0 {
        // A verdict without its findings would erase the known differences.
        let mut replayed = replay.results.clone();
        replayed.retain(|it| !replay.not_replayed.contains(&it.id));
        let updated =
            expectation_file.record(&args.target_version, &replayed, &corpus.cases, &corpus.ids(), &replay.prefix);
        update_error = updated.map(|message| print(&message)).err();
    }

    let took_s = started.elapsed().as_secs_f64();
    let info = args.run_info(selection, &expectation_file, replay.target, took_s);
    let criteria = args.criteria(corpus, &expectation_file, None);
    // Each result has the losses of its replay.
    let no_record = LossRecord::default();
    let mut report = output.report(corpus, &replay.results, &no_record, &criteria, info);
    if replay.unrecorded == 0 {
        update_error = update_error.or(expectation_file.record_rows(&report).err());
    }
    expectation_file.compare_rows(&mut report, corpus);
    let mut evidence = args.evidence(selection, corpus, &report, &replay.results);
    if let count @ 1.. = replay.unrecorded {
        evidence.add_inconclusive([format!("the recording cannot decide {count} of the cases")]);
    }
    if selection.level.is_some_and(|level| level.soak) {
        evidence.add_inconclusive(["the level needs a soak, which is not recorded".to_owned()]);
    }
    let outcome = output.outcome(&report, evidence);
    output.print(&report, &outcome, corpus);
    output.write(&report, &outcome, corpus)?;
    print(&outcome.last_lines(columns()));
    update_error.map_or(Ok(()), Err)?;
    Ok(outcome.status)
}

fn cases_to_replay<'c>(
    corpus: &'c Corpus,
    selection: &Selection,
    recorded_ids: &BTreeSet<String>,
) -> Result<Vec<&'c Case>, CommandError> {
    let mut cases = selection.apply(&corpus.cases)?;
    // A placeholder has no steps, so its tier is unknown and `--tier` cannot exclude it.
    let mut any_tier = selection.clone();
    any_tier.tier = Tier::Wording;
    let placeholders = corpus.cases.iter().filter(|it| it.is_placeholder());
    cases.extend(placeholders.filter(|it| any_tier.includes(it) && !selection.includes(it)));
    // A case that is selected by id or by conformance level is inconclusive if it was not recorded. Other unrecorded
    // cases are skipped.
    if selection.ids.is_empty() && selection.level.is_none() {
        cases.retain(|case| recorded_ids.contains(&case.id));
    }
    Ok(cases)
}

/// Prints where the recording differs from the reference model, or only how many verdicts have changed.
fn print_comparison(args: &CheckArgs, replay: &Replay) {
    // The comparison with the model lists every failure again. That is the purpose of a recording only if it is of
    // DynamoDB.
    let failures = replay.results.iter().filter(|run| run.failure.is_some());
    let is_summed_up = args.has_expectations() || failures.count() > FEW_CASES;
    match replay.text.split_once("\n\n") {
        Some((origin, _)) if is_summed_up && !args.verbose && !replay.is_aws => print(&format!(
            "{origin}\n{} changed since the recording; --verbose compares it with the model.\n\n",
            counted(replay.changed.len(), "verdict")
        )),
        _ => print(&replay.text),
    }
}

/// Adds a placeholder for each recorded case that the catalogue does not have.
fn add_placeholders(corpus: &mut Corpus, recorded_ids: &BTreeSet<String>) {
    let known_ids = corpus.ids();
    let gone = recorded_ids.iter();
    let gone = Vec::from_iter(gone.filter(|id| !known_ids.contains(id.as_str())));
    for id in gone {
        corpus.adopt(Case::placeholder(id));
    }
}
