//! Checks cases offline, against the responses that an earlier run recorded with `--record`.
//!
//! A recording also contains the cases as they were when it was made. If the current version of a case still sends the
//! recorded requests, that version checks the responses, so that a corrected expectation applies to them. Otherwise the
//! version in the recording is used.

mod analysis;
mod header;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use lookback_client::{Description, Identities};
use lookback_command::CommandError;

use crate::run::{CaseResult, Options, Shared, UnsupportedCapabilities, Verdict, run_alone};
use analysis::CaseAnalysis;
pub use header::start_recording;
use lookback_case_format::case::Case;
use lookback_case_format::pattern::difference::shortened;
use lookback_findings::verdict::TargetReport;
use lookback_stored_files::recording::JournalWriter;
use lookback_stored_files::recording::file::{Header, RecordedCase, Recording};
use lookback_stored_files::recording::journalled_target::{JournalledTarget, Offline};
use lookback_stored_files::recording::migration::recorded_result;

const NO_CASE: &str = "the case is not in the catalogue: give its --case-file or --corpus";
/// A run repeats a case that has lost data only if it suspects that its own jump of the clock was the cause.
const RERUN: &str = "the recorded run has doubted its clock, and the loss did not recur";
/// How much of a list of ids a note shows, in characters.
const IDS_CHARS_MAX: usize = 300;

/// A line that names some cases; empty if there are none.
fn note(text: &str, ids: &BTreeSet<String>) -> String {
    match Vec::from_iter(ids.iter().map(String::as_str)).join(", ") {
        ids if ids.is_empty() => ids,
        ids => format!("{text}: {}\n", shortened(&ids, IDS_CHARS_MAX)),
    }
}

/// The result of a replay.
#[derive(Debug)]
#[non_exhaustive]
pub struct Replay {
    /// The recorded service.
    pub target: TargetReport,
    /// Whether that is DynamoDB itself.
    pub is_aws: bool,
    /// The prefix of the recorded run's resource names.
    pub prefix: String,
    /// The verdicts, sorted by id.
    pub results: Vec<CaseResult>,
    /// The number of cases without a verdict because the recording lacks some or all of their responses, or marks them
    /// as invalid.
    pub unrecorded: usize,
    /// The cases from the recording that were used in place of their current versions.
    pub carried: Vec<Case>,
    /// The ids of the cases of which no version sends the recorded requests. They keep their recorded verdicts.
    pub not_replayed: BTreeSet<String>,
    /// One line for each verdict that differs from the recorded one.
    pub changed: Vec<String>,
    /// The report for the user: verdicts that changed, recorded responses that differ from the reference model's, and
    /// the responses in cases whose correct result is not yet known.
    pub text: String,
}

/// What the replay has made of one case.
struct Replayed {
    result: CaseResult,
    recorded_verdict: Verdict,
    /// Whether the recording gives the case a verdict.
    is_recorded: bool,
    /// The case of the recording, if that was tried in place of the given one.
    carried: Option<Case>,
    /// Whether no case fits the recorded requests, so that the recorded verdict stands.
    keeps_verdict: bool,
    analysis: Option<CaseAnalysis>,
}

impl Replayed {
    fn without_entry(id: &str) -> Self {
        Self {
            result: CaseResult::unfinished(id),
            recorded_verdict: Verdict::Indeterminate,
            is_recorded: false,
            carried: None,
            keeps_verdict: false,
            analysis: None,
        }
    }
}

/// Runs `cases` against the recorded responses. No request is sent, and waits take no time. A
/// [placeholder](Case::placeholder) stands for the case that the recording carries.
///
/// # Errors
/// A line of the file is damaged.
pub async fn replay(
    mut recording: Recording,
    cases: &[&Case],
    mut on_result: impl FnMut(&CaseResult),
) -> Result<Replay, CommandError> {
    let mut all = BTreeMap::new();
    while let Some(entry) = recording.next_entry()? {
        let Some(case) = cases.iter().find(|case| case.id == entry.case) else {
            continue;
        };
        let mut replayed = replay_entry(&mut recording, case, &entry).await?;
        // A case that was rerun has several entries. The last one decides its result, but progress is reported only
        // once.
        match all.get(&entry.case) {
            Some(Replayed { result, .. }) => {
                result.cast_doubt_on_losses(RERUN);
                replayed.result = replayed.result.with_losses(&result.losses);
            }
            None => on_result(&replayed.result),
        }
        all.insert(entry.case, replayed);
    }
    for case in cases {
        let entry = all.entry(case.id.clone());
        entry.or_insert_with(|| Replayed::without_entry(&case.id));
    }
    Ok(summary(recording.header, all))
}

async fn replay_entry(recording: &mut Recording, case: &Case, entry: &RecordedCase) -> Result<Replayed, CommandError> {
    let mut run = match case.is_placeholder() {
        true => Err(NO_CASE.to_owned()),
        false => replay_case(&recording.header, case, entry).await,
    };
    let mut carried = None;
    if run.is_err()
        && let Some(own) = recording.case_of(entry)?.filter(|it| it.source() != case.source())
    {
        run = replay_case(&recording.header, &own, entry).await;
        carried = Some(own);
    }
    let mut keeps_verdict = false;
    if run.is_err()
        && let Some(recorded) = recorded_result(&recording.header, entry)
    {
        run = Ok(recorded);
        keeps_verdict = true;
    }
    let case = carried.as_ref().unwrap_or(case);
    let is_recorded = run.is_ok();
    let result = run.unwrap_or_else(|why| CaseResult::unfinished(&case.id).not_judged(why));
    let analysis = match keeps_verdict || case.is_placeholder() {
        true => None,
        false => Some(CaseAnalysis::of(case, &result, &entry.events).await),
    };
    Ok(Replayed { result, recorded_verdict: entry.verdict, is_recorded, carried, keeps_verdict, analysis })
}

fn summary(header: Header, mut all: BTreeMap<String, Replayed>) -> Replay {
    let mut changed = Vec::new();
    for (id, case) in &all {
        let (before, now) = (case.recorded_verdict.word(), case.result.verdict.word());
        if case.result.verdict != case.recorded_verdict {
            changed.push(format!("  {id}: recorded as {before}, now {now}\n"));
        }
    }
    let ids = |is_meant: fn(&Replayed) -> bool| {
        let meant = all.iter().filter(|(_, it)| is_meant(it));
        BTreeSet::from_iter(meant.map(|(id, _)| id.clone()))
    };
    let not_replayed = ids(|it| it.keeps_verdict);
    let mut text = format!(
        "Replay of {} in {}, recorded at {} by lookback {}.\n",
        header.target, header.region, header.started, header.lookback
    );
    if !header.is_aws {
        text += "It was not recorded at AWS's own endpoints, so it is no evidence about DynamoDB.\n";
    }
    text += &note(
        "Changed or gone since, and judged by the case in the recording",
        &ids(|it| it.carried.is_some() && !it.keeps_verdict),
    );
    text += &note(
        "Not judged again, because the case or the runner now sends other requests: these keep their recorded verdicts",
        &not_replayed,
    );
    let analyses = all.iter().filter_map(|(id, it)| Some((id, it.analysis.as_ref()?)));
    text += &format!(
        "\nVerdicts that differ from the recorded ones: {}\n{}{}\n",
        changed.len(),
        changed.concat(),
        analysis::format_report(analyses)
    );
    Replay {
        target: TargetReport {
            name: header.target,
            url: None,
            versions: Vec::new(),
            movable_clock: header.movable_clock,
        },
        is_aws: header.is_aws,
        prefix: header.prefix,
        unrecorded: all.values().filter(|it| !it.is_recorded).count(),
        carried: Vec::from_iter(all.values_mut().filter_map(|it| it.carried.take())),
        results: all.into_values().map(|it| it.result).collect(),
        not_replayed,
        changed,
        text,
    }
}

/// Runs one case against its recorded responses, with the settings of the recorded run. The error says why the
/// recording cannot give the case a verdict.
async fn replay_case(header: &Header, case: &Case, entry: &RecordedCase) -> Result<CaseResult, String> {
    // The service was found to be broken after this case ran, so the recorded responses prove nothing.
    if let Some(why) = &entry.invalid_reason {
        return Err(why.clone());
    }
    let description = Description {
        name: header.target.clone(),
        url: None,
        movable_clock: header.movable_clock,
        http: header.http,
        lacks: header.unmet_needs.clone(),
        identities: Identities {
            other_account: header.other_account.clone(),
            ..Identities::new("", "", &header.region)
        },
    };
    let options = Options {
        wait_s_max: header.wait_s_max,
        poll_s_max: header.poll_s_max,
        reconnect_pause: Duration::ZERO,
        shared: Arc::new(Shared::with_unsupported(UnsupportedCapabilities::from_validated(&header.lacks))),
        ..Options::new()
    };
    // The playback returns the recorded responses in order, and notes the first request that it does not contain.
    let journal = JournalWriter::replaying(&entry.events);
    let target =
        JournalledTarget { journal: &journal, shared_bucket: header.shared_bucket, inner: &Offline(&description) };
    let run = run_alone(&target, case.program(), 0, &options, &journal).await;
    match journal.playback().and_then(|it| it.divergence.clone()) {
        Some(missing_event) => Err(format!(
            "the recording lacks {missing_event}: the case was interrupted or resumed, or the file was edited; record it again"
        )),
        None => run.map_err(|error| error.to_string()),
    }
}
