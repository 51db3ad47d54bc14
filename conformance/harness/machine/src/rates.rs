//! Programs that stay within the documented rates and quotas, in drawn patterns. A service may refuse none of their calls for a limit.
//!
//! They need no state machine, because they compare no items.

mod jobs;
mod patterns;

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::case::TableSpec;
use lookback_cases::program::build::body;
use lookback_cases::program::{Action, Call, Program};
use lookback_client::Need;
use lookback_traffic::rng::SeededRng;
use serde_json::json;

use crate::Feature;
use crate::time::POLL_S_MAX;

/// The programs for a service with these features. On a real clock, each waits for at most `wait_s_max`, and they may run side by side.
/// `None` stands for a movable clock.
pub fn rate_programs(
    seed: u64,
    features: &BTreeSet<Feature>,
    wait_s_max: Option<i64>,
) -> Vec<Program> {
    let has = |feature| features.contains(&feature);
    let draw = |stream| Draw {
        random: SeededRng::new(seed, stream),
        has_point_in_time: has(Feature::PointInTime),
        wait_s_max,
    };
    let mut programs = Vec::new();
    if has(Feature::Backups) {
        programs.extend(draw(0).patterns_program());
        programs.push(draw(1).restores_program());
    }
    if has(Feature::Exports) {
        programs.push(draw(2).exports_program());
    }
    programs
}

/// What one program is drawn from.
struct Draw {
    random: SeededRng,
    has_point_in_time: bool,
    wait_s_max: Option<i64>,
}

impl Draw {
    fn has_movable_clock(&self) -> bool {
        self.wait_s_max.is_none()
    }

    /// A number from `low` to `high`.
    fn between(&mut self, low: u32, high: u32) -> u32 {
        u32::try_from(self.random.between(low.into(), high.into())).unwrap_or(high)
    }

    /// A program with empty tables of these names.
    fn program(&self, name: &str, clause: &str, tables: &[&str], steps: Vec<Action>) -> Program {
        let empty_table = TableSpec {
            hash: "pk:S".to_owned(),
            range: None,
            with: serde_json::Map::new(),
            items: Vec::new(),
            settle: true,
        };
        let tables = tables
            .iter()
            .map(|it| ((*it).to_owned(), empty_table.clone()));
        Program {
            id: format!("rate/{name}"),
            clauses: vec![clause.to_owned()],
            needs: Vec::from_iter(self.has_movable_clock().then_some(Need::MovableClock)),
            tables: BTreeMap::from_iter(tables),
            steps,
            ..Program::default()
        }
    }

    /// Polls until a job has a status. On a real clock, a job that outlasts its share of the time ends the program without a failure.
    fn await_job(&self, poll: Call, has_ended: serde_json::Value, job_count: i64) -> Action {
        Action::Call(match self.wait_s_max {
            None => poll.until(body(has_ended), 2 * POLL_S_MAX),
            Some(wait_s_max) => poll
                .until(body(has_ended), wait_s_max / job_count)
                .or_unsupported("its jobs take too long for a real clock"),
        })
    }

    fn await_backup(&self, name: &str, job_count: i64) -> Action {
        let poll = Call::new("DescribeBackup", json!({ "BackupArn": variable(name) }));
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
    Action::Call(Call::new("CreateBackup", input).bind(name, "/BackupDetails/BackupArn"))
}

fn enable_recovery(table: &str) -> serde_json::Value {
    let specification = json!({ "PointInTimeRecoveryEnabled": true });
    json!({ "TableName": variable(table), "PointInTimeRecoverySpecification": specification })
}
