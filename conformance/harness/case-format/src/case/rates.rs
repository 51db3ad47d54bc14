//! The traffic that a `$rates` step sends, to test that a service does not throttle below the documented rate limits.
//!
//! A [`RatePattern`] is a list of [`Beat`]s, and a beat is a group of calls that are sent together. For example, the
//! default pattern sends a fifth of each operation's limit per second every 200 ms, for five seconds.

use lookback_client::Operation::{
    self, CreateBackup, DeleteBackup, DescribeBackup, DescribeContinuousBackups, GetItem, ListBackups,
    RestoreTableFromBackup,
};
use lookback_client::pace::per_second;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::generated::{BURST, RATES};
use crate::program::{Action, Call, Program};

/// The operations whose rate limits are tested. Other operations are sent only as background load.
pub const LIMITED: [Operation; 6] =
    [CreateBackup, DeleteBackup, DescribeBackup, ListBackups, RestoreTableFromBackup, DescribeContinuousBackups];
/// The pause before a pattern and after exceeding a limit, in seconds. It lets the service's rate limiter recover.
pub const QUIET_S: f64 = 2.0;

const PATTERNS: &str = "patterns";
/// How long the full rate is sent. A token bucket starts with a second's worth of calls, so a slow refill shows only
/// over time: in five seconds, a bucket that refills at less than four fifths of the documented rate runs empty.
const FULL_RATE_S: u16 = 5;
const BEATS_PER_SECOND: u16 = 5;

/// Calls, and the times between them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RatePattern {
    /// Completes "the operation is throttled", as in `after an hour without calls`.
    pub name: Option<String>,
    /// It begins at the next such time of day, in milliseconds since midnight UTC. Only a movable clock waits for that.
    pub time_of_day_ms: Option<u32>,
    pub beats: Vec<Beat>,
}

/// Calls that are sent together. They are delayed if, with the calls before them, they would exceed a rate limit.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Beat {
    /// The minimum time since the start of the previous beat.
    pub after_ms: u32,
    /// How often the beat is sent, each time after `after_ms`.
    pub rounds: u16,
    /// Whether each call waits for the response to the one before it.
    pub is_in_a_row: bool,
    pub calls: Vec<SameCalls>,
}

/// Calls with the same request. CreateBackup gets its `BackupName` from the runner, and DeleteBackup without a
/// `BackupArn` deletes one of those backups.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SameCalls {
    pub call: Operation,
    #[serde(rename = "in")]
    pub input: Value,
    pub count: u16,
}

/// The documented calls per second of one of the [`LIMITED`] operations.
pub fn judged_rate(operation: Operation) -> Option<u16> {
    let rate = per_second(operation.name()).filter(|_| LIMITED.contains(&operation))?;
    u16::try_from(rate).ok()
}

impl SameCalls {
    pub fn new(operation: Operation, input: Value, count: u16) -> Self {
        Self { call: operation, input, count }
    }

    /// Ordinary calls about a table and one of its backups.
    pub fn about(operation: Operation, table: &Value, arn: &Value, count: u16) -> Self {
        let input = match operation {
            DeleteBackup => json!({}),
            DescribeBackup => json!({ "BackupArn": arn }),
            ListBackups => json!({ "TableName": table, "Limit": 10 }),
            // Real restores would exceed the quota of 50 at a time (RATE-007). A rejected request counts towards the
            // rate too.
            RestoreTableFromBackup => json!({ "BackupArn": arn, "TargetTableName": table }),
            GetItem => json!({ "TableName": table, "Key": { "pk": { "S": "absent" } } }),
            _ => json!({ "TableName": table }),
        };
        Self::new(operation, input, count)
    }
}

impl Beat {
    pub fn count_of(&self, operation: Operation) -> usize {
        let calls = self.calls.iter().filter(|it| it.call == operation);
        calls.map(|it| usize::from(it.count)).sum()
    }

    /// Whether it has more calls of an operation than a second allows. Those may be throttled.
    pub fn exceeds_rate(&self, operation: Operation) -> bool {
        judged_rate(operation).is_some_and(|rate| self.count_of(operation) > rate.into())
    }
}

impl RatePattern {
    /// Calls each limited operation evenly at its full documented rate. GetItem calls are mixed in, to expose a service
    /// that counts every request towards one shared limit.
    pub fn of_full_rates(table: &Value, arn: &Value) -> Self {
        let calls = LIMITED.into_iter().chain([GetItem]).map(|operation| {
            let count = judged_rate(operation).unwrap_or(10) / BEATS_PER_SECOND;
            SameCalls::about(operation, table, arn, count)
        });
        Self::of_beat(Beat {
            after_ms: 1_000 / u32::from(BEATS_PER_SECOND),
            rounds: FULL_RATE_S * BEATS_PER_SECOND,
            is_in_a_row: false,
            calls: calls.collect(),
        })
    }

    pub fn of_beat(beat: Beat) -> Self {
        Self { beats: vec![beat], ..Self::default() }
    }

    /// The patterns that the input of a step spells out, if it has any.
    pub fn of_input(input: &Value) -> Option<Result<Vec<Self>, serde_json::Error>> {
        input.get(PATTERNS).map(Vec::deserialize)
    }

    /// The step that sends patterns, one after the other.
    pub fn step(patterns: &[Self]) -> Action {
        Action::Call(Call::new(RATES, json!({ PATTERNS: patterns })))
    }

    /// The total of the pattern's pauses, assuming that no beat has to be delayed.
    pub fn waits_s(&self) -> f64 {
        let pauses_ms = (self.beats.iter()).map(|it| f64::from(it.after_ms) * f64::from(it.rounds));
        QUIET_S + pauses_ms.sum::<f64>() / 1e3
    }

    /// The same without the calls of other operations.
    pub fn only(mut self, operation: Operation) -> Self {
        for beat in &mut self.beats {
            beat.calls.retain(|it| it.call == operation);
        }
        self
    }
}

/// Whether a program uses up a rate limit, so that programs which run at the same time would be throttled.
pub fn sends_load(program: &Program) -> bool {
    tests_full_rates(program) || program.has_call(BURST)
}

pub fn tests_full_rates(program: &Program) -> bool {
    program.has_call(RATES)
}

/// The total of the pauses in the explicit patterns of a `$rates` call; 0 for any other call.
pub fn waits_s(call: &Call) -> f64 {
    let input = (call.call == RATES).then_some(&call.input);
    let patterns = input.and_then(|it| RatePattern::of_input(it)?.ok());
    patterns.iter().flatten().map(RatePattern::waits_s).sum()
}
