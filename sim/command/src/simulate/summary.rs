//! The text summary of a campaign.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Write;
use std::time::Duration;

use lookback_command::counted;
use lookback_sim::campaign::PROMISES;
use lookback_sim::{Campaign, Finding, Sometimes, recovery};

use super::command;

const FAULT_KINDS_PER_LINE: usize = 5;
const UNREACHED_LISTED_MAX: usize = 30;
/// How many seeds are named for one cause.
const SEEDS_LISTED_MAX: usize = 5;

/// The progress bar's message: findings and throughput.
pub fn progress_message(campaign: &Campaign, elapsed: Duration) -> String {
    let (seeds_per_s, virtual_s_per_s) = throughput(campaign, elapsed);
    let failing_seeds = campaign.failing().count();
    format!(
        "{failing_seeds} with a finding, {seeds_per_s:.1} seeds/s, {virtual_s_per_s:.0} virtual s/s"
    )
}

/// Seeds and simulated seconds, each per second of wall-clock time.
fn throughput(campaign: &Campaign, elapsed: Duration) -> (f64, f64) {
    let real_s = elapsed.as_secs_f64().max(0.001);
    (
        campaign.seeds.len() as f64 / real_s,
        virtual_s(campaign) / real_s,
    )
}

fn virtual_s(campaign: &Campaign) -> f64 {
    campaign
        .seeds
        .values()
        .map(|it| it.virtual_us as f64 / 1e6)
        .sum()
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

/// One line for each cause that is not among `known`, which gains it: the command that repeats its first seed, and the finding.
pub fn failure_lines(campaign: &Campaign, known: &mut BTreeSet<Finding>) -> String {
    let failing = campaign.failing();
    let firsts = failing.filter(|it| {
        it.1.findings
            .first()
            .is_some_and(|it| known.insert(it.clone()))
    });
    let lines = firsts.map(|(seed, result)| {
        let reproduce_command = command::for_seed(&campaign.kind, seed);
        let finding = result.findings.first().map(ToString::to_string);
        let (finding, description) = (finding.unwrap_or_default(), result.told.as_deref());
        format!(
            "{reproduce_command}   # {finding}: {}\n",
            description.unwrap_or_default()
        )
    });
    lines.collect()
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

/// How often each promise was checked, and which faults fired. Files of earlier releases have neither.
fn promises_and_faults(campaign: &Campaign) -> String {
    let checks = campaign.totals(|it| &it.checks_by_promise);
    let mut faults = Vec::from_iter(campaign.totals(|it| &it.faults_by_kind));
    let mut text = String::new();
    if checks.is_empty() && faults.is_empty() {
        return text;
    }
    text += "  promises:\n";
    for promise in &PROMISES {
        let checked = match checks.get(promise.name) {
            Some(count) => format!("{} ({})", counted(*count, "check"), promise.check),
            None if campaign.kind.profile_without_bug() == recovery::PROFILE => {
                "not checked".to_owned()
            }
            None => "not checked; --system reference checks it".to_owned(),
        };
        let _ = writeln!(text, "    {:<38} {checked}", promise.statement);
    }
    faults.sort_by_key(|(_, count)| Reverse(*count));
    let faults = Vec::from_iter(faults.iter().map(|(kind, count)| format!("{count} {kind}")));
    if !faults.is_empty() {
        let lines = faults.chunks(FAULT_KINDS_PER_LINE).map(|it| it.join(", "));
        let _ = writeln!(
            text,
            "  faults that fired:\n    {}",
            Vec::from_iter(lines).join(",\n    ")
        );
    }
    text
}

/// The summary, with throughput if the elapsed time is given.
pub fn text(campaign: &Campaign, elapsed: Option<Duration>) -> String {
    let mut text = String::new();
    let seeds = campaign.seeds.values();
    let mut heading = format!(
        "{} of {}",
        counted(seeds.len(), "seed"),
        campaign.kind.profile_without_bug()
    );
    if let Some(bug) = campaign.kind.planted_bug() {
        let _ = write!(heading, " with {}", bug.name());
    }
    let failing: Vec<u64> = campaign.failing().map(|(seed, _)| seed).collect();
    let outcome = match failing.as_slice() {
        [] if campaign.seeds.is_empty() => "nothing was checked".to_owned(),
        [] if campaign.read_no_artefact() => {
            "no backup, restore or export was read; a whole campaign must read one, so run more seeds"
                .to_owned()
        }
        [] => "nothing was found".to_owned(),
        [seed] => format!("a finding in seed {seed}"),
        [first, ..] => format!(
            "findings in {} of them, the first in seed {first}",
            failing.len()
        ),
    };
    let _ = writeln!(text, "{heading}: {outcome}");
    for (cause, seeds) in seeds_by_cause(campaign) {
        let listed = Vec::from_iter(seeds.iter().take(SEEDS_LISTED_MAX).map(u64::to_string));
        let more = if seeds.len() > listed.len() {
            ", …"
        } else {
            ""
        };
        let count = counted(seeds.len(), "seed");
        let _ = writeln!(text, "  {cause} in {count}: {}{more}", listed.join(", "));
    }
    if let Some(interrupted) = campaign.interrupted {
        let _ = writeln!(text, "  {interrupted} seeds: the others were not run");
    }
    if campaign.seeds.is_empty() {
        return text;
    }
    let sum = |field: fn(&lookback_sim::campaign::SeedResult) -> u64| -> u64 {
        campaign.seeds.values().map(field).sum()
    };
    let _ = writeln!(
        text,
        "  {}, {}, {}, {:.0} s of virtual time",
        counted(sum(|it| it.calls), "call"),
        counted(sum(|it| it.artefacts), "artefact"),
        counted(sum(|it| it.faults as u64), "fault"),
        virtual_s(campaign),
    );
    text += &promises_and_faults(campaign);
    let unknowns = sum(|it| it.unknowns as u64);
    if unknowns > 0 {
        let _ = writeln!(
            text,
            "  {} that the checker could not decide",
            counted(unknowns, "check")
        );
    }
    if let Some(last) = campaign.coverage.values().max() {
        let kinds = campaign.coverage.len();
        let _ = writeln!(
            text,
            "  {kinds} kinds of events, the last new one in seed {last}"
        );
    }
    if !campaign.reached.is_empty() {
        let reached_count = campaign
            .reached
            .values()
            .filter(|times| **times > 0)
            .count();
        let _ = writeln!(
            text,
            "  {reached_count} of {} rare situations reached",
            campaign.reached.len()
        );
        let mut unreached = campaign.reached.iter().filter(|(_, times)| **times == 0);
        for (name, _) in unreached.by_ref().take(UNREACHED_LISTED_MAX) {
            let _ = writeln!(text, "    never: {}", described(name));
        }
        if let others @ 1.. = unreached.count() {
            let _ = writeln!(text, "    and {others} more (--json has them all)");
        }
    }
    if !campaign.never_reached().is_empty() {
        let _ = writeln!(
            text,
            "  a campaign of {} seeds must reach every rare situation, so this campaign fails",
            lookback_sim::campaign::REACHES_ALL_FROM
        );
    }
    if let Some(elapsed) = elapsed {
        let (seeds_per_s, virtual_s_per_s) = throughput(campaign, elapsed);
        let _ = writeln!(
            text,
            "  {:.1} s: {seeds_per_s:.1} seeds/s, {virtual_s_per_s:.0} virtual seconds per second",
            elapsed.as_secs_f64()
        );
    }
    text
}
