//! Implements `drill --join`: combines the JSON reports (*records*) of CI jobs that each ran one `--shard K/N` of a
//! drill. The result passes only if all N reports are of the same drill, and every shard passes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use lookback_command::{CommandError, Shard, counted};
use lookback_formats::manifest::ManifestTime;
use lookback_protocol::time::MINUTE_US;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Limits, derived_checks};
use crate::json::JsonPointerExt;
use crate::options::{Options, Origin};
use crate::record::{Check, Data, Report, Status};

/// How many missing shards are named.
const MISSING_SHOWN_MAX: usize = 10;

/// The record of one shard.
struct Part<'a> {
    path: &'a Path,
    shard: Shard,
    record: Report,
}

impl<'a> Part<'a> {
    fn read(path: &'a Path) -> Result<Self, String> {
        let text = lookback_command::read(path).map_err(|error| format!("cannot be read: {error}"))?;
        let not_a_report = |why: &dyn ToString| {
            let why = why.to_string();
            format!("is no report of `lookback drill --json` ({why})")
        };
        let members: Value = lookback_files::json::parse(text.as_bytes()).map_err(|it| not_a_report(&it))?;
        if members.at("/version") != 1 {
            return Err(not_a_report(&"it lacks the version 1"));
        }
        let mut record = Report::deserialize(&members).map_err(|it| not_a_report(&it))?;
        if record.band.is_none() {
            migrate(&mut record);
        }
        let shard = record.shard.as_deref().unwrap_or("0/1");
        Ok(Self { path, shard: shard.parse().map_err(|it| not_a_report(&it))?, record })
    }

    /// What all shards of one drill have in common. Each restores a copy of its own, unless they are given one.
    fn subject(&self) -> Vec<(&'static str, Value)> {
        let record = &self.record;
        let copy = record.is_copy_given.then(|| record.copy.rsplit('/').next());
        let mut subject = vec![
            ("table", json!(record.table)),
            ("region", json!(record.region)),
            ("account", json!(record.account)),
            ("backup", json!(record.backup)),
            ("instant", json!(record.instant)),
            ("copy", json!(copy)),
        ];
        subject.extend(record.copy_id.as_ref().map(|id| ("copy's id", json!(id))));
        subject
    }

    fn keys(&self) -> u64 {
        self.record.data.as_ref().map_or(0, Data::keys)
    }

    /// The worst result of this shard: of the checks in its report, and of those that follow from `limits`. The `data`
    /// check of an empty shard is ignored and derived again, because other shards may have keys.
    fn judge(&self, limits: &Limits) -> Check {
        let record = &self.record;
        let is_empty = record.data.as_ref().is_some_and(Data::is_of_empty_shard);
        let recorded = record.checks.iter().filter(|it| !is_empty || it.name != "data");
        let unfinished =
            (!record.is_complete).then(|| Check::new("drill", Status::Unproved, "not every comparison was made"));
        let checks = unfinished.into_iter().chain(recorded.cloned());
        let worst = checks.chain(derived_checks(record, limits)).max_by_key(|it| it.status);
        let worst = worst.filter(|it| it.status != Status::Passed);
        let finding = worst.as_ref().map(|it| format!("; {}: {}", it.name, it.detail));
        let (keys, path) = (counted(self.keys(), "key"), self.path.display());
        Check::new(
            &format!("shard {}", self.shard),
            worst.map_or(Status::Passed, |it| it.status),
            format!("{keys}, in {path}{}", finding.unwrap_or_default()),
        )
    }
}

/// Fills in what the report of an earlier release has only in words, or not at all.
fn migrate(record: &mut Report) {
    record.is_complete = record.check("data").is_some() && record.check("drill").is_none();
    record.is_instant_requested = record.backup.is_none();
    let is_measured = record.check("time").map(|it| it.detail.starts_with("ACTIVE"));
    let ready_s = record.times.indexes_ready_s;
    record.times.unready_s = is_measured.map(|it| ready_s.filter(|_| it).unwrap_or(0.0));
    // Those releases gave a copy of unknown origin the band of a backup.
    if let Some(data) = &mut record.data
        && record.is_copy_given
        && record.backup.is_none()
        && data.band.is_some_and(|[from, to]| to.0.saturating_sub(from.0) > MINUTE_US)
    {
        data.right_in_a_backup = std::mem::take(&mut data.within_band);
        data.undecided = data.undecided.saturating_add(data.right_in_a_backup);
    }
}

/// The values that every report must have, according to the options. They keep the reports of an earlier drill from
/// being taken for this one's.
fn demanded_subject(options: &Options) -> Result<BTreeMap<&'static str, Value>, CommandError> {
    let origin = match &options.origin {
        Origin::Backup(arn) => ("backup", json!(arn)),
        Origin::At(at_us) => ("instant", json!(ManifestTime(at_us - at_us % 1_000))),
        Origin::Latest => {
            return Err(CommandError(
                "--join needs the --at or --backup that every job was given, to tell their reports from older ones"
                    .to_owned(),
            ));
        }
    };
    let tables = [("table", &options.table), ("copy", &options.copy)];
    let tables = tables.map(|(member, name)| Some((member, json!(name.as_ref()?.rsplit('/').next()))));
    Ok(tables.into_iter().flatten().chain([origin]).collect())
}

/// Reads the reports of the shards, and joins them. A missing shard counts as an error.
///
/// # Errors
/// A file is no report of the drill that the options name, or repeats a shard.
pub fn join(options: &Options, paths: &[PathBuf]) -> Result<Report, CommandError> {
    let (mut subject, mut count) = (demanded_subject(options)?, None);
    let mut parts = BTreeMap::<u64, Part>::new();
    for path in paths {
        let located = |why| CommandError(format!("{} {why}", path.display()));
        let part = Part::read(path).map_err(located)?;
        for (name, found) in part.subject() {
            let expected = subject.entry(name).or_insert(found.clone());
            if found != *expected {
                return Err(located(format!(
                    "is of another drill: its {name} is {found} instead of {expected}; give every job the same --table, --copy and --at, or --backup"
                )));
            }
        }
        let count = *count.get_or_insert(part.shard.count());
        if part.shard.count() != count {
            let (shard, shards) = (part.shard, counted(count, "shard"));
            return Err(located(format!("is of shard {shard}, but the first file is of {shards}")));
        }
        if let Some(Part { path, shard, .. }) = parts.insert(part.shard.index(), part) {
            let earlier = path.display();
            return Err(located(format!("repeats shard {shard} of {earlier}; give each job a --shard of its own")));
        }
    }
    merge(&parts, Limits::of(options)).ok_or(CommandError("give --join a report".to_owned()))
}

/// One record with a check for each shard. `None` without a part.
fn merge(parts: &BTreeMap<u64, Part>, limits: Limits) -> Option<Report> {
    let first = parts.values().next()?;
    let (mut joined, count) = (first.record.clone(), first.shard.count());
    let keys = parts.values().map(Part::keys).fold(0, u64::saturating_add);
    // Each job has applied its own --tolerate. That of the join is for all shards together.
    let limits_of_shard = Limits { tolerated: u64::MAX, has_other_keys: keys > 0, ..limits };
    joined.checks = parts.values().map(|it| it.judge(&limits_of_shard)).collect();
    let passed = joined.checks.iter().filter(|it| it.status == Status::Passed).count();
    let missing = (0..count).filter(|index| !parts.contains_key(index));
    joined.checks.extend(
        missing
            .take(MISSING_SHOWN_MAX)
            .map(|index| Check::new(&format!("shard {index}/{count}"), Status::Error, "no report; run its job")),
    );
    let records = || parts.values().map(|part| &part.record);
    let data = records().filter_map(|it| it.data.as_ref());
    let unproved = data.map(Data::unproved).fold(0, u64::saturating_add);
    if limits.tolerated > 0 && unproved > limits.tolerated {
        let keys = counted(unproved, "key");
        let detail = format!("{keys} not judged in all, more than --tolerate {}", limits.tolerated);
        joined.add_check("data", Status::Unproved, detail);
    }
    // A shard without a time may have been the slowest.
    let longest = |time: fn(&Report) -> Option<f64>| {
        let longest_s = records().try_fold(0.0_f64, |most_s, it| Some(most_s.max(time(it)?)));
        longest_s.filter(|_| parts.len() as u64 == count)
    };
    joined.times.unready_s = longest(|it| it.times.unready_s);
    joined.times.active_s = longest(|it| it.times.active_s);
    joined.times.indexes_ready_s = longest(|it| it.times.indexes_ready_s);
    joined.data = joined.data.map(|data| Data { items: data.items, ..Data::default() });
    joined.left = records().flat_map(|it| it.left.clone()).collect();
    joined.not_proved.clear();
    for sentence in records().flat_map(|it| &it.not_proved) {
        if !sentence.contains("outside shard") && !joined.not_proved.contains(sentence) {
            joined.not_proved.push(sentence.clone());
        }
    }
    if !joined.is_copy_given && count > 1 {
        joined.copy = Vec::from_iter(records().map(|it| it.copy.as_str())).join(", ");
        let limitation = "That any one copy is right as a whole: each shard was compared in a copy of its own.";
        joined.not_proved.push(limitation.to_owned());
    }
    (joined.shard, joined.is_complete) = (None, true);
    let (shards, keys) = (counted(count, "shard"), counted(keys, "key"));
    let rest = match unproved {
        0 => String::new(),
        _ => format!(", {unproved} of them not judged"),
    };
    joined.joined = Some(format!("{passed} of {shards} passed; {keys} compared{rest}"));
    Some(joined)
}
