//! Watches the calls to a service, to detect when a jump of its clock may have caused a failure that real time would
//! not.
//!
//! - *Work*, such as an export, takes real time in some thread. If the clock jumps by an hour meanwhile, the service
//!   may time that work out.
//! - An *interval*, such as the ten minutes of a ClientRequestToken or the window of a rate limit, may be measured by a
//!   monotonic clock, which does not jump. The token then seems to last too long.
//!
//! Both are recorded as [`Doubts`], so that a failed test can be rerun with precautions. To make that rare, the clock
//! runs at most 20 times as fast as real time during the first real second of work that is CREATING, UPDATING or
//! `IN_PROGRESS`. A jump is also delayed while such a service keeps a processor busy.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use lookback_client::{Answer, RawAnswer, Request};
use serde_json::{Value, json};

/// While work is new, the clock runs at most this many times as fast as real time.
const SPEED_MAX: u32 = 20;
/// For how much real time work counts as new. This bounds the cost of a status that only ends when the clock advances.
const NEW_WORK: Duration = Duration::from_secs(1);
/// A jump up to this length is ignored, because no time-out is expected to be shorter.
const HARMLESS_JUMP: Duration = Duration::from_secs(3);
const RUNNING_STATUSES: [&str; 3] = ["CREATING", "UPDATING", "IN_PROGRESS"];
/// How many tokens, and how many pieces of work, are remembered.
const REMEMBERED_MAX: usize = 1_000;

/// For each kind of work: the operation that describes it, the members with its name and its status, and where
/// responses have them.
const KINDS: [(&str, &str, &str, [&str; 2]); 4] = [
    ("DescribeTable", "TableName", "TableStatus", ["/Table", "/TableDescription"]),
    ("DescribeBackup", "BackupArn", "BackupStatus", ["/BackupDescription/BackupDetails", "/BackupDetails"]),
    ("DescribeExport", "ExportArn", "ExportStatus", ["/ExportDescription"; 2]),
    ("DescribeImport", "ImportArn", "ImportStatus", ["/ImportTableDescription"; 2]),
];

/// How the clock, and not the service, may have caused a failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Doubts {
    /// The clock has jumped while the service said that it was working.
    pub has_jumped_over_work: bool,
    /// A token was reused, or a request was rate-limited, after a jump that may have been meant to outlast it.
    pub has_jumped_over_interval: bool,
}

#[derive(Debug)]
struct Work {
    /// The request that shows whether it still runs.
    poll: Request,
    began: Instant,
    jumped: Duration,
}

/// What has happened since a case began.
#[derive(Debug, Default)]
pub(super) struct Jumps {
    /// The work that was running when it was last described, by its name.
    running: BTreeMap<String, Work>,
    /// The sum of all jumps.
    jumped: Duration,
    /// That sum when each token was first sent.
    tokens: BTreeMap<String, Duration>,
    pub doubts: Doubts,
}

impl Jumps {
    pub fn note_call(&mut self, request: &Request, raw: &RawAnswer) {
        let operation = request.operation.name();
        let is_about_items = operation.contains("Item") || matches!(operation, "Query" | "Scan");
        // Their bodies are large, and say nothing about work or intervals.
        if is_about_items && operation != "TransactWriteItems" {
            return;
        }
        let input: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        let answer = Answer::new(raw.clone());
        self.note_intervals(operation, &input, &answer);
        for (describe, name_member, status_member, pointers) in KINDS {
            let description = pointers.iter().find_map(|it| answer.at(it));
            let subject = description.or((operation == describe).then_some(&input));
            let Some(name) = subject.and_then(|it| it.get(name_member)?.as_str()) else {
                continue;
            };
            if !description.is_some_and(|it| is_running(it, status_member)) {
                self.running.remove(name);
            } else if self.running.len() < REMEMBERED_MAX {
                self.running.entry(name.to_owned()).or_insert_with(|| Work {
                    poll: Request { caller: request.caller, ..Request::of(describe, &json!({ name_member: name })) },
                    began: Instant::now(),
                    jumped: Duration::ZERO,
                });
            }
        }
    }

    fn note_intervals(&mut self, operation: &str, input: &Value, answer: &Answer) {
        let token = input.get("ClientRequestToken").or(input.get("ClientToken"));
        if let Some(token) = token.filter(|_| self.tokens.len() < REMEMBERED_MAX) {
            let first = *self.tokens.entry(token.to_string()).or_insert(self.jumped);
            self.doubts.has_jumped_over_interval |= self.jumped - first > HARMLESS_JUMP;
        }
        // A second change of the time to live within an hour is rejected as invalid.
        let is_limited = answer.is_throttle()
            || answer.error() == Some("LimitExceededException")
            || (operation == "UpdateTimeToLive" && !answer.is_ok());
        self.doubts.has_jumped_over_interval |= is_limited && self.jumped > HARMLESS_JUMP;
    }

    /// How much of a wait of `time` has to pass in real time, for the sake of new work.
    pub fn real_time_before(&self, time: Duration) -> Duration {
        let left = self.running.values().map(|it| NEW_WORK.saturating_sub(it.began.elapsed()));
        left.max().unwrap_or_default().min(time / SPEED_MAX)
    }

    /// The requests that describe the work which has run for less than `limit` of real time.
    pub fn polls(&self, limit: Duration) -> Vec<Request> {
        let awaited = self.running.values().filter(|it| it.began.elapsed() < limit);
        awaited.map(|it| it.poll.clone()).collect()
    }

    pub fn note_jump(&mut self, time: Duration) {
        self.jumped = self.jumped.saturating_add(time);
        for work in self.running.values_mut() {
            work.jumped = work.jumped.saturating_add(time);
            self.doubts.has_jumped_over_work |= work.jumped > HARMLESS_JUMP;
        }
    }
}

fn is_running(description: &Value, status_member: &str) -> bool {
    let indexes = description.get("GlobalSecondaryIndexes").and_then(Value::as_array);
    let statuses = indexes.into_iter().flatten().map(|it| it.get("IndexStatus"));
    let statuses = statuses.chain([description.get(status_member)]);
    statuses.flatten().any(|it| RUNNING_STATUSES.iter().any(|running| it == running))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    fn call(jumps: &mut Jumps, operation: &str, input: &Value, output: &Value) {
        let raw = RawAnswer {
            status: if output.get("__type").is_some() { 400 } else { 200 },
            body: output.to_string().into_bytes(),
            ..RawAnswer::default()
        };
        jumps.note_call(&Request::of(operation, input), &raw);
    }

    #[test]
    fn only_work_that_may_still_run_slows_the_clock_and_raises_a_doubt() {
        let table = |status| json!({ "TableName": "t", "TableStatus": status });
        for (described, is_running) in [
            (json!({ "Table": table("CREATING") }), true),
            (json!({ "Table": table("ACTIVE") }), false),
            (json!({ "__type": "ResourceNotFoundException" }), false),
        ] {
            let mut jumps = Jumps::default();
            let started = json!({ "TableDescription": table("CREATING") });
            call(&mut jumps, "RestoreTableFromBackup", &json!({}), &started);
            call(&mut jumps, "DescribeTable", &json!({ "TableName": "t" }), &described);
            assert_eq!(jumps.polls(Duration::MAX).len(), usize::from(is_running));
            assert!(is_running || jumps.real_time_before(MINUTE).is_zero());
            jumps.note_jump(MINUTE);
            assert_eq!(jumps.doubts.has_jumped_over_work, is_running);
        }
    }

    #[test]
    fn only_a_token_or_a_limit_that_meets_a_jump_raises_a_doubt() {
        let (accepted, limited) = (json!({}), json!({ "__type": "LimitExceededException" }));
        for (token, output, jump, is_doubted) in [
            ("first", &accepted, MINUTE, true),
            ("first", &accepted, Duration::ZERO, false),
            ("second", &accepted, MINUTE, false),
            ("second", &limited, MINUTE, true),
            ("second", &limited, Duration::ZERO, false),
        ] {
            let mut jumps = Jumps::default();
            call(&mut jumps, "ImportTable", &json!({ "ClientToken": "first" }), &accepted);
            jumps.note_jump(jump);
            call(&mut jumps, "ImportTable", &json!({ "ClientToken": token }), output);
            assert_eq!(jumps.doubts.has_jumped_over_interval, is_doubted);
        }
    }
}
