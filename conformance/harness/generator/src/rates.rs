//! Generates programs that test a service's rate limits and job quotas. For example, a program calls ListBackups at
//! exactly the documented rate for half a minute. The service must not throttle any call that is within the limits.
//!
//! `patterns` tests the calls per second, and `jobs` the quotas of concurrent restores and exports. These programs need
//! no state machine, because they compare no items.

mod jobs;
mod patterns;

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::case::TableSpec;
use lookback_case_format::program::build::body;
use lookback_case_format::program::{Action, Call, Program};
use lookback_client::{Need, Operation as Api};
use lookback_machine::Feature;
use lookback_machine::time::POLL_S_MAX;
use lookback_traffic::rng::SeededRng;
use serde_json::json;

/// Which limits a program tests, the simplest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum RateKind {
    Patterns,
    Restores,
    Exports,
}

impl RateKind {
    pub const ALL: [Self; 3] = [Self::Patterns, Self::Restores, Self::Exports];

    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Generates the program of this kind. `None` if it needs more `features` or more time. `wait_s_max` limits its waits
/// on a real clock, and is `None` on a movable clock, which Lookback can advance.
pub fn rate_program(
    kind: RateKind,
    seed: u64,
    features: &BTreeSet<Feature>,
    wait_s_max: Option<i64>,
) -> Option<Program> {
    let has = |feature| features.contains(&feature);
    let generator = Generator {
        kind,
        random: SeededRng::new(seed, kind as u64),
        has_point_in_time: has(Feature::PointInTime),
        wait_s_max,
    };
    let program = match kind {
        RateKind::Patterns if has(Feature::Backups) => generator.patterns_program()?,
        RateKind::Restores if has(Feature::Backups) => generator.restores_program(),
        RateKind::Exports if has(Feature::Exports) => generator.exports_program(),
        _ => return None,
    };
    let has_time = wait_s_max.is_none_or(|it| program.waits_s() <= it as f64);
    has_time.then_some(program)
}

/// What one program is generated from.
struct Generator {
    kind: RateKind,
    random: SeededRng,
    has_point_in_time: bool,
    wait_s_max: Option<i64>,
}

impl Generator {
    fn has_movable_clock(&self) -> bool {
        self.wait_s_max.is_none()
    }

    /// A number from `low` to `high`.
    fn between(&mut self, low: u32, high: u32) -> u32 {
        u32::try_from(self.random.between(low.into(), high.into())).unwrap_or(high)
    }

    /// A program with empty tables of these names.
    fn program(&self, clause: &str, tables: &[&str], steps: Vec<Action>) -> Program {
        let empty_table = TableSpec {
            hash: "pk:S".to_owned(),
            range: None,
            with: serde_json::Map::new(),
            items: Vec::new(),
            settle: true,
        };
        let tables = tables.iter().map(|it| ((*it).to_owned(), empty_table.clone()));
        Program {
            id: format!("rate/drawn-{}", self.kind.name()),
            clauses: vec![clause.to_owned()],
            needs: Vec::from_iter(self.has_movable_clock().then_some(Need::MovableClock)),
            tables: BTreeMap::from_iter(tables),
            steps,
            ..Program::default()
        }
    }

    /// Polls until the response matches `has_ended`. On a real clock, each of `job_count` jobs gets an equal share of
    /// the time, and a slower job ends the program without a failure.
    fn await_job(&self, poll: Call, has_ended: serde_json::Value, job_count: i64) -> Action {
        Action::Call(match self.wait_s_max {
            None => poll.until(body(has_ended), 2 * POLL_S_MAX),
            Some(wait_s_max) => poll
                .until(body(has_ended), wait_s_max / job_count)
                .or_unsupported("its jobs take too long for a real clock"),
        })
    }

    fn await_backup(&self, name: &str, job_count: i64) -> Action {
        let poll = Call::new(Api::DescribeBackup, json!({ "BackupArn": variable(name) }));
        let details = json!({ "BackupDetails": { "BackupStatus": "AVAILABLE" } });
        self.await_job(poll, json!({ "BackupDescription": details }), job_count)
    }
}

fn variable(name: &str) -> String {
    format!("${{{name}}}")
}

/// Takes a backup, whose ARN is then the variable `name`.
fn create_backup(table: &str, name: &str) -> Action {
    let input = json!({ "TableName": variable(table), "BackupName": format!("${{case}}-{name}") });
    Action::Call(Call::new(Api::CreateBackup, input).bind(name, "/BackupDetails/BackupArn"))
}

fn enable_recovery(table: &str) -> serde_json::Value {
    let specification = json!({ "PointInTimeRecoveryEnabled": true });
    json!({ "TableName": variable(table), "PointInTimeRecoverySpecification": specification })
}
