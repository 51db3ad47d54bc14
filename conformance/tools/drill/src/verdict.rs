//! Derives a drill's verdict from its *record* (the [`Report`] with what was measured) and the user's limits, such as
//! `--max-restore-time`. It sends no requests, so `--join` can judge the saved reports of shards again with other
//! limits.

mod data;
mod join;
mod time;

use crate::layout::duration;
use crate::options::Options;
use crate::record::{Check, Report, STALE_AFTER_S, Status};
pub use join::join;

/// What the user accepts.
pub struct Limits {
    restore_s_max: Option<f64>,
    tolerated: u64,
    /// Whether other shards hold keys, so that one without any does no harm.
    has_other_keys: bool,
}

impl Limits {
    pub fn of(options: &Options) -> Self {
        Self {
            restore_s_max: options.restore_time_max.map(|it| it.as_secs_f64()),
            tolerated: options.tolerated,
            has_other_keys: false,
        }
    }
}

/// The checks that follow from a record's figures and the limits.
fn derived_checks(record: &Report, limits: &Limits) -> Vec<Check> {
    let times = &record.times;
    let time = match times.unready_s {
        Some(least_s) => {
            let seen_s = times.active_s.zip(times.indexes_ready_s);
            Some(time::judge(seen_s, least_s, limits.restore_s_max))
        }
        None if record.is_complete && limits.restore_s_max.is_some() => {
            let detail = "the drill has not restored the copy, so it has not measured the time";
            Some(Check::new("time", Status::Unproved, detail))
        }
        None => None,
    };
    let data = record.data.as_ref();
    let data = data.map(|data| data::judge(record, data, limits));
    let age = times.resumed_after_s.filter(|it| *it > STALE_AFTER_S);
    let age = age.map(|after_s| {
        let detail =
            format!("resumed {} after its start, so it says nothing about today's restores", duration(after_s));
        Check::new("age", Status::Unproved, detail)
    });
    [time, data, age].into_iter().flatten().collect()
}

/// Brings the derived checks of a record up to date.
pub fn judge(record: &mut Report, limits: &Limits) {
    for check in derived_checks(record, limits) {
        record.checks.retain(|it| it.name != check.name);
        record.checks.push(check);
    }
    let rank = |check: &Check| ["data", "schema", "time"].iter().position(|it| *it == check.name);
    record.checks.sort_by_key(|it| std::cmp::Reverse(rank(it)));
}

impl Report {
    /// The worst status of any check. A drill passes only if it has made every comparison.
    pub fn verdict(&self) -> Status {
        let best = match self.is_complete {
            true => Status::Passed,
            false => Status::Unproved,
        };
        self.checks.iter().map(|it| it.status).fold(best, Ord::max)
    }
}
