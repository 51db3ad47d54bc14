//! The ordinary programs of a seed reach every pair of an event and a path, within their budget. The pairs are read
//! from the steps, and not from the generator's own list of events.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::program::Action;
use lookback_client::Operation as Api;
use lookback_findings::json::Json;
use lookback_machine::{Feature, Path, Script};
use serde_json::Value;

use crate::OrdinaryPlan;

/// The most steps that the programs of a seed may have together. The cost of the promises follows from it.
const STEP_COUNT_MAX: usize = 13_000;
const REAL_WAITS_S: i64 = 125;
const PATHS: [Path; 4] = [Path::Backup, Path::SystemBackup, Path::PointInTime, Path::Export];

/// Each event as its operation, and a text that its request has.
const EVENTS: [(&str, &str); 31] = [
    ("PutItem", ""),
    ("UpdateItem", ""),
    ("DeleteItem", ""),
    ("BatchWriteItem", ""),
    ("TransactWriteItems", ""),
    ("UpdateTable", "StreamSpecification"),
    ("UpdateTable", "\"Create\""),
    ("UpdateTable", "\"Delete\""),
    ("UpdateTable", "BillingMode"),
    ("UpdateTable", "ProvisionedThroughput"),
    ("UpdateTable", "OnDemandThroughput"),
    ("UpdateTable", "TableClass"),
    ("UpdateTable", "SSESpecification"),
    ("UpdateTable", "DeletionProtectionEnabled"),
    ("TagResource", ""),
    ("UntagResource", ""),
    ("UpdateTimeToLive", ""),
    ("UpdateContinuousBackups", "true}"),
    ("UpdateContinuousBackups", "false}"),
    ("UpdateContinuousBackups", "RecoveryPeriodInDays"),
    ("CreateBackup", ""),
    ("DeleteBackup", ""),
    ("DescribeBackup", ""),
    ("ListBackups", ""),
    ("RestoreTableFromBackup", ""),
    ("RestoreTableFromBackup", "Override"),
    ("RestoreTableToPointInTime", ""),
    ("ExportTableToPointInTime", ""),
    ("DescribeContinuousBackups", ""),
    ("CreateTable", ""),
    ("DeleteTable", ""),
];

/// What an event lies before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Position {
    Write,
    Capture,
    Recovery,
}

type Pair = ((&'static str, &'static str), Path, Position);

/// A restore or an export, with the positions of its steps.
struct Recovery {
    path: Path,
    /// The name of its source in quotes, and the variable with the ARN of that.
    source: [String; 2],
    created: usize,
    captured: usize,
    recovered: usize,
}

fn scripts(seed: u64, features: &BTreeSet<Feature>, wait_s_max: Option<i64>) -> Vec<Script> {
    let plan = |number| OrdinaryPlan { seed, number, features: features.clone(), wait_s_max };
    (0..OrdinaryPlan::COUNT).map(|it| plan(it).script()).collect()
}

fn all_features() -> BTreeSet<Feature> {
    OrdinaryPlan::features().collect()
}

/// The position of the step that sets each variable, by the text that refers to it.
fn definitions(steps: &[Action]) -> BTreeMap<String, usize> {
    let mut positions = BTreeMap::new();
    for (position, step) in steps.iter().enumerate() {
        let names = match step {
            Action::Call(call) => Vec::from_iter(call.bind.keys()),
            Action::Let(step) => Vec::from_iter(step.values.keys()),
            _ => Vec::new(),
        };
        positions.extend(names.into_iter().map(|it| (format!("${{{it}}}"), position)));
    }
    positions
}

/// The recoveries of backups and of saved times.
fn recoveries(script: &Script) -> Vec<Recovery> {
    let steps = &script.program.steps;
    let defined = definitions(steps);
    let table_of = |position: usize| steps[position].request().unwrap().1.at("TableName");
    let mut found = Vec::new();
    for (recovered, (step, origin)) in steps.iter().zip(&script.origins).enumerate() {
        let (Some((operation, input)), Some(path)) = (step.request(), origin.path) else {
            continue;
        };
        let mut fields = ["BackupArn", "RestoreDateTime", "ExportTime"].into_iter();
        let Some(variable) = fields.find_map(|it| input.text(it)) else {
            continue;
        };
        let is_saved = variable.starts_with("${backup") || variable.starts_with("${instant");
        if operation == Api::DescribeBackup || step.wants_error() || !is_saved {
            continue;
        }
        let captured = defined[variable];
        let arn = input.text("TableArn").or(input.text("SourceTableArn"));
        let mut name: &Value = match (path, arn) {
            (Path::Backup | Path::SystemBackup, _) => table_of(captured),
            (_, Some(arn)) => table_of(defined[arn]),
            (_, None) => input.at("SourceTableName"),
        };
        if let Some(&described) = name.as_str().and_then(|arn| defined.get(arn)) {
            name = table_of(described);
        }
        // A program reads the ARN of each table as soon as that exists.
        let arns = defined.iter().filter(|(it, _)| it.starts_with("${arn"));
        let of_name = arns.filter(|&(_, &at)| at < captured && table_of(at) == name);
        let (arn, &created) = of_name.max_by_key(|&(_, at)| at).unwrap();
        let source = [name.to_string(), arn.clone()];
        found.push(Recovery { path, source, created, captured, recovered });
    }
    found
}

fn pairs(script: &Script) -> BTreeSet<Pair> {
    let steps = &script.program.steps;
    let text_of = |step: &Action| step.request().map_or(String::new(), |it| it.1.to_string());
    let texts = Vec::from_iter(steps.iter().map(text_of));
    let events_of = |(step, text): (&Action, &String)| {
        let is_sent = |(name, part): &(&str, &str)| step.operation() == Some((*name).into()) && text.contains(part);
        Vec::from_iter(EVENTS.into_iter().filter(is_sent))
    };
    let events = Vec::from_iter(steps.iter().zip(&texts).map(events_of));
    let mut pairs = BTreeSet::new();
    for recovery in recoveries(script) {
        let names_source = |at: &usize| recovery.source.iter().any(|it| texts[*at].contains(it));
        let life = recovery.created..recovery.captured;
        let writes = Vec::from_iter(life.filter(|at| steps[*at].writes_items() && names_source(at)));
        for (at, events) in events.iter().enumerate().take(recovery.recovered).skip(recovery.created) {
            let is_before_capture = at < recovery.captured;
            let positions = [
                (Position::Write, writes.last().is_some_and(|&it| at < it)),
                (Position::Capture, is_before_capture && writes.first().is_some_and(|&it| it < at)),
                (Position::Recovery, at > recovery.captured),
            ];
            for &event in events {
                // A setting counts only on the source, unless that is gone. The other operations may affect any table.
                let is_setting = event.0.starts_with("Update") || event.0.ends_with("agResource");
                let is_gone = recovery.path == Path::SystemBackup && !is_before_capture;
                if !is_setting || is_gone || names_source(&at) {
                    let held = positions.iter().filter(|(_, holds)| *holds);
                    pairs.extend(held.map(|&(position, _)| (event, recovery.path, position)));
                }
            }
        }
    }
    pairs
}

fn all_pairs() -> BTreeSet<Pair> {
    let mut pairs = BTreeSet::new();
    for event in EVENTS {
        for path in PATHS {
            pairs.insert((event, path, Position::Write));
            pairs.insert((event, path, Position::Capture));
            // Turning recovery off ends the window.
            let needs_window = matches!(path, Path::PointInTime | Path::Export);
            if !(needs_window && event.1 == "false}") {
                pairs.insert((event, path, Position::Recovery));
            }
        }
    }
    pairs
}

fn check_seed(seed: u64) {
    let scripts = scripts(seed, &all_features(), None);
    let reached = BTreeSet::from_iter(scripts.iter().flat_map(pairs));
    let open = Vec::from_iter(all_pairs().difference(&reached).copied());
    assert!(open.is_empty(), "seed {seed} never reaches {open:?}");
    let step_count: usize = scripts.iter().map(|it| it.program.steps.len()).sum();
    assert!(step_count <= STEP_COUNT_MAX, "seed {seed} has {step_count} steps");
}

#[test]
fn the_default_seed_reaches_every_pair_within_its_budget() {
    check_seed(0);
}

#[test]
#[ignore = "draws the programs of many seeds"]
fn every_seed_reaches_every_pair_within_its_budget() {
    (1..40).chain([u64::MAX]).for_each(check_seed);
}

#[test]
fn each_path_is_tried_without_the_others() {
    for path in PATHS {
        let mut features = all_features();
        features.retain(|it| *it == Feature::of_path(path) || !it.is_path());
        let mut taken = BTreeSet::new();
        for number in [0, 1] {
            let plan = OrdinaryPlan { seed: 1, number, features: features.clone(), wait_s_max: None };
            taken.extend(plan.script().origins.iter().filter_map(|it| it.path));
        }
        assert_eq!(taken, [path].into());
    }
}

#[test]
fn a_real_clock_has_time_for_every_path() {
    let mut features = all_features();
    features.insert(Feature::NoLag);
    let mut compared = BTreeSet::new();
    for script in scripts(2, &features, Some(REAL_WAITS_S)) {
        assert!(script.program.waits_s_without_lag() <= REAL_WAITS_S as f64);
        let comparisons = script.origins.iter().filter(|it| it.compares_items && !it.may_be_empty);
        compared.extend(comparisons.filter_map(|it| it.path));
    }
    assert!(compared.is_superset(&PATHS.into()));
}
