//! The text summary of a campaign.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;

use lookback_checker::format_duration;
use lookback_command::counted;
use lookback_reporting::failure_report::FailureReport;
use lookback_reporting::lines::Lines;
use lookback_sim::campaign::{REACHES_ALL_FROM, SeedResult};
use lookback_sim::{Campaign, Finding, Sometimes, recovery};

use super::{command, failure_reports, promises};

const FAULT_KINDS_PER_LINE: usize = 4;
/// How many seeds are named for one cause.
const SEEDS_LISTED_MAX: usize = 5;

/// The progress bar's message.
pub fn progress_message(campaign: &Campaign) -> String {
    let (failing_seeds, time) = (campaign.failing().count(), virtual_time(campaign));
    format!("{failing_seeds} with a finding, {time} of virtual time")
}

fn virtual_time(campaign: &Campaign) -> String {
    let times_us = campaign.seeds.values().map(|it| it.virtual_us);
    format_duration(times_us.fold(0, i64::saturating_add))
}

/// The failing seeds by their worst finding, in the order of the first seeds.
fn seeds_by_cause(campaign: &Campaign) -> Vec<(&Finding, Vec<u64>)> {
    let mut causes: Vec<(&Finding, Vec<u64>)> = Vec::new();
    for (seed, result) in campaign.failing() {
        let cause = result.findings.first();
        match causes.iter_mut().find(|it| Some(it.0) == cause) {
            Some((_, seeds)) => seeds.push(seed),
            None => causes.extend(cause.map(|it| (it, vec![seed]))),
        }
    }
    causes
}

/// The title of each cause of failing seeds.
pub type Titles = BTreeMap<Finding, String>;

/// For stored results: the failure report of each cause as far as they tell it, with the command that tells all of it.
pub fn stored_reports(campaign: &Campaign) -> Vec<(Finding, FailureReport)> {
    let causes = seeds_by_cause(campaign).into_iter();
    let failure_reports = causes.filter_map(|(cause, seeds)| {
        let seed = *seeds.first()?;
        let description = campaign.seeds.get(&seed)?.told.clone();
        let mut failure_report = failure_reports::of_description(&description.unwrap_or_else(|| cause.to_string()));
        failure_report.command("repeat", &command::for_seed(&campaign.kind, seed));
        Some((cause.clone(), failure_report))
    });
    failure_reports.collect()
}

/// The name of a rare situation, with what happens in it if that is declared.
fn described(name: &str) -> String {
    let of_specimen = Sometimes::ALL.iter().map(|it| (it.name(), it.about()));
    let mut all = of_specimen.chain(recovery::rare_situations());
    match all.find(|(known, _)| *known == name) {
        Some((_, about)) => format!("{name}: {about}"),
        None => name.to_owned(),
    }
}

/// The summary, with the real time if it is given. Only `is_verbose` adds the coverage of a campaign that it does not
/// fail.
pub fn text(campaign: &Campaign, titles: &Titles, elapsed: Option<Duration>, is_verbose: bool) -> String {
    let mut name = campaign.kind.profile.clone();
    let is_reference = name.starts_with(recovery::PROFILE);
    if let Some(bug) = campaign.kind.mutant {
        let _ = write!(name, " with {}", bug.name());
    }
    let seeds = format!("{} of {name}", counted(campaign.seeds.len(), "seed"));
    let interrupted = campaign.interrupted;
    let interrupted = interrupted.map(|it| format!("{it} seeds: the others were not run\n"));
    let mut text = interrupted.unwrap_or_default();
    if campaign.seeds.is_empty() {
        return format!("{text}{seeds}: nothing was checked\n");
    }
    let sum = |field: fn(&SeedResult) -> u64| campaign.seeds.values().map(field).sum::<u64>();
    let system = match is_reference {
        true => "Lookback's reference model",
        false => "The specimen, not the reference model",
    };
    let _ = writeln!(text, "{system}, over {} of virtual time\n", virtual_time(campaign));
    let table = promises::Table::of(campaign);
    let width = table.rows.iter().map(|it| it.promise.len()).max();
    for row in &table.rows {
        let (promise, verdict) = (&row.promise, &row.verdict);
        let _ = writeln!(text, "  {promise:0$}   {verdict}", width.unwrap_or(0));
    }
    text += if table.rows.is_empty() { "" } else { "\n" };

    let mut lines = Lines::new(0, 7, None);
    let (calls, recoveries) = (counted(sum(|it| it.calls), "call"), sum(|it| it.artefacts));
    lines.line("checked", &format!("{calls}, and the items of {recoveries} backups, restores and exports"));
    lines.line("faults", &faults(campaign, sum(|it| it.faults as u64)));
    if let unknowns @ 1.. = sum(|it| it.unknowns as u64) {
        let checks = counted(unknowns, "check");
        lines.line("not judged:", &format!("{checks}; a run of a single seed gives the reasons"));
    }
    if is_verbose || !campaign.never_reached().is_empty() {
        lines.line("reached", &coverage(campaign));
    }
    for (cause, seeds) in seeds_by_cause(campaign) {
        let listed = Vec::from_iter(seeds.iter().take(SEEDS_LISTED_MAX).map(u64::to_string));
        let more = if seeds.len() > listed.len() { ", …" } else { "" };
        let count = counted(seeds.len(), "seed");
        let title = titles.get(cause).cloned().unwrap_or_else(|| cause.to_string());
        lines.line("found", &format!("{title}, in {count}: {}{more}", listed.join(", ")));
    }
    let failing = Vec::from_iter(campaign.failing().map(|(seed, _)| seed));
    let outcome = match (failing.as_slice(), table.kept_count(), table.rows.len()) {
        ([seed], ..) => format!("a finding in seed {seed}"),
        ([first, ..], ..) => format!("findings in {} of them, the first in seed {first}", failing.len()),
        _ if campaign.read_no_artefact() => {
            "no backup, restore or export was read; a whole campaign must read one, so run more seeds".to_owned()
        }
        _ if !campaign.never_reached().is_empty() => {
            format!("a campaign of {REACHES_ALL_FROM} seeds must reach every rare situation, so this campaign fails")
        }
        _ if !is_reference => "nothing was found; --system reference judges DynamoDB's six promises".to_owned(),
        (_, kept, all) if kept == all => format!("nothing was found, and all {all} promises are kept"),
        _ => "nothing was found; more --seeds judge more promises".to_owned(),
    };
    let time = elapsed.map(|it| format!(" ({:.1} s)", it.as_secs_f64()));
    lines.line("result", &format!("{seeds}: {outcome}{}", time.unwrap_or_default()));
    text + &lines.text()
}

/// The faults that fired, the most frequent first. Files of earlier releases have only the number that was injected.
fn faults(campaign: &Campaign, injected_count: u64) -> String {
    let mut faults = Vec::from_iter(campaign.totals(|it| &it.faults_by_kind));
    faults.sort_by_key(|(_, count)| Reverse(*count));
    match Vec::from_iter(faults.iter().map(|(kind, count)| format!("{count} {}", fault_name(kind, *count)))) {
        kinds if kinds.is_empty() => injected_count.to_string(),
        kinds => Vec::from_iter(kinds.chunks(FAULT_KINDS_PER_LINE).map(|it| it.join(", "))).join(",\n"),
    }
}

/// What a user calls the faults of a kind that a history names.
pub fn fault_name(kind: &str, count: u64) -> &str {
    let (one, several) = match kind {
        "answer-dropped" => ("lost response", "lost responses"),
        "request-dropped" => ("lost request", "lost requests"),
        "delayed" => ("delayed call", "delayed calls"),
        "duplicated" => ("duplicated call", "duplicated calls"),
        "client-clock" => ("wrong clock of a client", "wrong clocks of clients"),
        "crash" | "crashed" => ("crash", "crashes"),
        "stall" => ("stall", "stalls"),
        "clock-step" => ("step of the clock", "steps of the clock"),
        "clock-drift" => ("drift of the clock", "drifts of the clock"),
        "s3-error" | "objects" | "objects-fail" => ("failure of S3", "failures of S3"),
        "s3-hang" => ("hanging call of S3", "hanging calls of S3"),
        "s3-half-object" => ("half object in S3", "half objects in S3"),
        other => (other, other),
    };
    if count == 1 { one } else { several }
}

/// How many rare situations and kinds of events were reached, and a line for each situation that was not.
fn coverage(campaign: &Campaign) -> String {
    let unreached = Vec::from_iter(campaign.reached.iter().filter(|(_, times)| **times == 0));
    let (all, kinds) = (campaign.reached.len(), campaign.coverage.len());
    let mut text = format!("{} of {all} rare situations", all - unreached.len());
    if let Some(last) = campaign.coverage.values().max() {
        let _ = write!(text, ", and {kinds} kinds of events, the last new one in seed {last}");
    }
    for (name, _) in unreached {
        let _ = write!(text, "\nnever: {}", described(name));
    }
    text
}

#[cfg(test)]
mod tests {
    use lookback_sim::campaign::Kind;

    use super::*;

    #[test]
    fn a_missed_situation_is_listed_on_request_or_if_it_fails_the_campaign() {
        let summary = |seed_count: usize, is_verbose| {
            let profile = "swarm".to_owned();
            let mut campaign = Campaign::new(Kind { profile, mutant: None });
            for seed in 0..seed_count as u64 {
                campaign.seeds.entry(seed).or_default().artefacts = 1;
            }
            campaign.reached.insert("old-map".to_owned(), 0);
            text(&campaign, &Titles::new(), None, is_verbose)
        };
        assert!(!summary(8, false).contains("old-map"));
        assert!(summary(8, true).contains("never: old-map: A request"));
        let failed = summary(REACHES_ALL_FROM, false);
        assert!(failed.contains("never: old-map") && failed.ends_with("this campaign fails\n"));
    }
}
