//! Tests the quotas of concurrent restores and exports. A program starts a *wave* of jobs that is within the quota,
//! waits for the wave to end, and starts the next, until it has run more jobs in total than the quota allows at once.
//!
//! A service runs out of slots if it does not free the slot of a finished job, or takes one for a rejected request. A
//! service whose quota is too low rejects part of a large wave. Each request has a note that explains such a rejection.

use lookback_case_format::program::build::wait;
use lookback_case_format::program::{Action, Call, Program};
use lookback_client::Operation as Api;
use lookback_machine::time::{HOUR_S, LAG_WAIT_S};
use serde_json::{Value, json};

use super::{Generator, create_backup, enable_recovery, variable};

/// RATE-007.
const CONCURRENT_RESTORES_MAX: u32 = 50;
/// RATE-008.
const CONCURRENT_EXPORTS_MAX: u32 = 300;
/// DynamoDB throttles after about 20 exports, and accepts one every 1.5 s (RATE-011).
const EXPORTS_PER_WAVE: u32 = 19;
const EXPORT_WAVE_S: f64 = 30.0;
/// The calls between two pauses of `SECOND_S`. The pauses keep each operation of the restores within its rate limit.
const CALLS_PER_SECOND: u32 = 10;
const SECOND_S: f64 = 1.1;
/// The size of a wave of restores on a real clock. It leaves most of the quota to the cases that run concurrently.
const REAL_WAVE_MAX: u32 = 18;

const TABLE: &str = "orders";

#[derive(Clone, Copy)]
enum Restore {
    FromBackup,
    ToPointInTime,
}

impl Restore {
    /// One backup feeds one restore at a time (RESTORE-015), so each `place` in a wave has its own backup.
    fn call(self, place: u32, target: &str) -> Call {
        match self {
            Self::FromBackup => {
                let arn = variable(&backup_name(place));
                let input = json!({ "BackupArn": arn, "TargetTableName": target });
                Call::new(Api::RestoreTableFromBackup, input)
            }
            Self::ToPointInTime => {
                let input = json!({
                    "SourceTableName": variable(TABLE),
                    "TargetTableName": target,
                    "UseLatestRestorableTime": true,
                });
                Call::new(Api::RestoreTableToPointInTime, input)
            }
        }
    }
}

fn backup_name(place: u32) -> String {
    format!("backup{place}")
}

fn ordinal(number: u32) -> String {
    let ending = match (number % 100, number % 10) {
        (11..=13, _) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        (_, 3) => "rd",
        _ => "th",
    };
    format!("{number}{ending}")
}

fn noted(mut call: Call, refusal: &str) -> Action {
    call.note = Some(format!("Otherwise {refusal}"));
    Action::Call(call)
}

/// The steps, with a pause before each group of [`CALLS_PER_SECOND`].
fn paced(steps: impl IntoIterator<Item = Action>) -> Vec<Action> {
    let mut paced = Vec::new();
    for (number, step) in (0..).zip(steps) {
        paced.extend((number % CALLS_PER_SECOND == 0).then(|| wait(SECOND_S)));
        paced.push(step);
    }
    paced
}

impl Generator {
    pub(super) fn restores_program(mut self) -> Program {
        let waves = self.waves_of_restores();
        let job_count = i64::try_from(waves.len()).unwrap_or(1) + 2;
        let places = 0..waves.iter().map(|it| it.1).max().unwrap_or_default();
        let mut steps = Vec::from_iter(places.clone().map(|it| create_backup(TABLE, &backup_name(it))));
        steps.extend(paced(places.map(|it| self.await_backup(&backup_name(it), job_count))));
        if self.has_movable_clock() {
            steps.extend(self.rejected_restores());
        }
        let mut count = 0;
        for (kind, size) in waves {
            let target = |place: u32| format!("${{case}}-copy{}", count + place);
            steps.extend(paced((0..size).map(|place| {
                let nth = ordinal(count + place + 1);
                let refusal = match place {
                    0 => format!("the {nth} restore in a row is refused, although none is running"),
                    _ => format!("the {nth} restore in a row is refused, beside at most {place} of {CONCURRENT_RESTORES_MAX} allowed"),
                };
                noted(kind.call(place, &target(place)), &refusal)
            })));
            for place in 0..size {
                let poll = Call::new(Api::DescribeTable, json!({ "TableName": target(place) }));
                let is_active = json!({ "Table": { "TableStatus": "ACTIVE" } });
                steps.push(self.await_job(poll, is_active, job_count));
            }
            count += size;
        }
        self.program("RATE-007", &[TABLE], steps)
    }

    /// The kind and size of each wave. The waves of each kind together exceed the quota. On a movable clock, the last
    /// wave of each kind needs the whole quota, which reveals even a single leaked slot.
    fn waves_of_restores(&mut self) -> Vec<(Restore, u32)> {
        if !self.has_movable_clock() {
            return vec![(Restore::FromBackup, REAL_WAVE_MAX); 3];
        }
        let mut kinds = vec![Restore::FromBackup];
        kinds.extend(self.has_point_in_time.then_some(Restore::ToPointInTime));
        let mut waves = Vec::new();
        for kind in kinds {
            let sizes = [self.between(2, 6), CONCURRENT_RESTORES_MAX];
            waves.extend(sizes.map(|it| (kind, it)));
        }
        waves
    }

    /// Point-in-time restores that are rejected because their target exists, and so must not take slots. `patterns`
    /// already sends enough rejected restores from backups.
    fn rejected_restores(&self) -> Vec<Action> {
        let mut steps = Vec::new();
        if self.has_point_in_time {
            let rejected = Restore::ToPointInTime.call(0, &variable(TABLE)).observed();
            let enabling = Call::new(Api::UpdateContinuousBackups, enable_recovery(TABLE));
            steps.push(Action::Call(enabling));
            // This wait also lets the restores of earlier programs end.
            steps.push(wait((2 * HOUR_S + LAG_WAIT_S) as f64));
            steps.extend(paced((0..CONCURRENT_RESTORES_MAX).map(|_| Action::Call(rejected.clone()))));
        } else {
            steps.push(wait((2 * HOUR_S) as f64));
        }
        steps
    }

    /// Waits only for the last export of each wave, which is enough to stay below the quota. A real clock has time
    /// for one wave.
    pub(super) fn exports_program(self) -> Program {
        let wave_count = match self.has_movable_clock() {
            true => CONCURRENT_EXPORTS_MAX / EXPORTS_PER_WAVE + 1,
            false => 1,
        };
        let enabling = Call::new(Api::UpdateContinuousBackups, enable_recovery(TABLE));
        let mut steps = vec![Action::Call(enabling)];
        for wave in 0..wave_count {
            steps.extend(self.has_movable_clock().then(|| wait(EXPORT_WAVE_S)));
            let size = match self.has_movable_clock() {
                true => EXPORTS_PER_WAVE,
                false => EXPORTS_PER_WAVE / 2 + 2,
            };
            for number in (1..=size).map(|it| wave * EXPORTS_PER_WAVE + it) {
                let nth = ordinal(number);
                let refusal = format!(
                    "the {nth} export in a row is refused, although fewer than {CONCURRENT_EXPORTS_MAX} are running"
                );
                let export = Call::new(Api::ExportTableToPointInTime, export_request(number));
                steps.push(noted(export.bind("export", "/ExportDescription/ExportArn"), &refusal));
            }
            let poll = Call::new(Api::DescribeExport, json!({ "ExportArn": "${export}" }));
            let has_ended = json!({ "ExportDescription": { "ExportStatus": "COMPLETED" } });
            steps.push(self.await_job(poll, has_ended, 1));
        }
        Program { buckets: vec!["files".to_owned()], ..self.program("RATE-008", &[TABLE], steps) }
    }
}

fn export_request(number: u32) -> Value {
    json!({
        "TableArn": "${orders.arn}",
        "S3Bucket": "${files}",
        "S3Prefix": format!("export-{number}"),
        "ClientToken": format!("${{case}}-{number}"),
    })
}
