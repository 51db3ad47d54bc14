//! Tests rate limits with timed patterns of calls. A pattern is a list of *beats*: calls that are sent together after a
//! pause, perhaps repeatedly. Each pattern exposes certain defects of a rate limiter:
//!
//! | pattern | exposes a limiter that |
//! | --- | --- |
//! | pairs | spaces its calls, or rejects a repeated request |
//! | bursts | refills slowly |
//! | uneven groups | loses fractions of a token or of a second |
//! | bursts after pauses | forgets or overflows while it is idle, or names a window by a second that comes round again |
//! | rejected requests | charges more for them, punishes them, or keeps a slot of a quota for them |
//! | quiet after an excess | charges for throttled calls, locks out, or stops other operations too |
//! | full rates | has a lower limit for a minute, counts other operations, or trips at midnight |
//! | steady polling | starts a new window only after a pause, or has a lower limit for an hour or a day |
//! | many backups | caps their number, or cannot delete them at the documented rate |

use lookback_case_format::case::rates::{Beat, LIMITED, RatePattern, SameCalls, judged_rate};
use lookback_case_format::program::Program;
use lookback_client::Operation as Api;
use lookback_machine::Known;
use lookback_machine::random::Random;
use serde_json::json;

use super::{Generator, create_backup, enable_recovery, variable};

const SECOND_MS: u32 = 1_000;
const MINUTE_MS: u32 = 60 * SECOND_MS;
const HOUR_MS: u32 = 60 * MINUTE_MS;
const DAY_MS: u32 = 24 * HOUR_MS;

const CREATE: Api = Api::CreateBackup;
const DELETE: Api = Api::DeleteBackup;
/// The operations that an application polls.
const POLLED: [Api; 3] = [Api::DescribeBackup, Api::ListBackups, Api::DescribeContinuousBackups];
/// The tables, each with the variable that holds the ARN of its backup.
const TABLES: [(&str, &str); 2] = [("orders", "first"), ("users", "second")];
/// On a real clock, the patterns get this share of the time. The rest is for their backups, and for a pattern that is
/// sent again.
const SHARE_OF_REAL_TIME: f64 = 0.6;

/// The table, and its backup, that a call names.
#[derive(Clone, Copy)]
enum Subject {
    FirstTable,
    SecondTable,
    /// A table or a backup that does not exist.
    Missing,
}

fn rate(operation: Api) -> u16 {
    judged_rate(operation).known("the rate of an operation")
}

fn calls(operation: Api, subject: Subject, count: u16) -> SameCalls {
    let [first, second] = TABLES.map(|(table, backup)| (variable(table), variable(backup)));
    let (table, arn) = match subject {
        Subject::FirstTable => first,
        Subject::SecondTable => second,
        Subject::Missing => ("${case}-missing".to_owned(), "${orders.arn}/backup/01700000000000-0a1b2c3d".to_owned()),
    };
    let input = match (operation, subject) {
        (DELETE, Subject::Missing) => json!({ "BackupArn": arn }),
        // A limiter may charge by the size of a page.
        (Api::ListBackups, Subject::SecondTable) => json!({ "TableName": table, "Limit": 100 }),
        _ => return SameCalls::about(operation, &json!(table), &json!(arn), count),
    };
    SameCalls::new(operation, input, count)
}

fn beat(after_ms: u32, rounds: u16, calls: impl IntoIterator<Item = SameCalls>) -> Beat {
    Beat { after_ms, rounds, is_in_a_row: false, calls: calls.into_iter().collect() }
}

fn in_a_row(beat: Beat) -> Beat {
    Beat { is_in_a_row: true, ..beat }
}

fn named(name: impl Into<String>, beats: Vec<Beat>) -> RatePattern {
    RatePattern { name: Some(name.into()), time_of_day_ms: None, beats }
}

/// Each backup has to be deleted again, so most patterns create few.
fn all_but_create() -> impl Iterator<Item = Api> {
    LIMITED.into_iter().filter(|it| *it != CREATE)
}

impl Generator {
    /// The simplest patterns come first, so that a failure is reported with the simplest pattern that shows it. `None`
    /// if no pattern fits into the time.
    pub(super) fn patterns_program(mut self) -> Option<Program> {
        let mut patterns = vec![self.pairs(), self.bursts(), self.uneven_groups(), self.rejected_requests()];
        patterns.extend(self.quiet_after_excess());
        patterns.extend([self.quick_polling(), self.full_rates()]);
        match self.wait_s_max {
            Some(wait_s_max) => {
                let mut left_s = wait_s_max as f64 * SHARE_OF_REAL_TIME;
                patterns.retain(|it| {
                    left_s -= it.waits_s();
                    left_s >= 0.0
                });
            }
            None => {
                patterns.extend(self.slow_polling());
                patterns.extend(self.bursts_after_pauses());
                patterns.extend(self.many_backups());
            }
        }
        let mut steps = Vec::from(TABLES.map(|(table, backup)| create_backup(table, backup)));
        steps.extend(TABLES.map(|(_, backup)| self.await_backup(backup, 4)));
        steps.push(RatePattern::step(&patterns));
        let tables = TABLES.map(|it| it.0);
        let program = self.program("RATE-003", &tables, steps);
        (!patterns.is_empty()).then_some(program)
    }

    fn table(&mut self) -> Subject {
        (self.random).one_of(&[Subject::FirstTable, Subject::SecondTable])
    }

    fn count_between(&mut self, low: u16, high: u16) -> u16 {
        u16::try_from(self.between(low.into(), high.into())).unwrap_or(high)
    }

    fn pairs(&mut self) -> RatePattern {
        let mut pair = |after_ms| {
            let pairs = LIMITED.map(|it| calls(it, self.table(), 2));
            beat(after_ms, 1, pairs)
        };
        let beats = vec![in_a_row(pair(0)), pair(SECOND_MS)];
        named("in a pair of calls", beats)
    }

    fn bursts(&mut self) -> RatePattern {
        let burst = all_but_create().map(|it| calls(it, self.table(), rate(it)));
        named("in bursts a second apart", vec![beat(SECOND_MS, 2, burst)])
    }

    /// Sends each second's allowance in five groups and then pauses. The groups are closer together than the interval
    /// at which a token bucket gains a token.
    fn uneven_groups(&mut self) -> RatePattern {
        let mut beats = Vec::new();
        for _ in 0..3 {
            let group = Vec::from_iter(all_but_create().map(|it| calls(it, self.table(), rate(it) / 5)));
            let gap_ms = self.between(30, 90);
            beats.push(beat(SECOND_MS - 4 * gap_ms, 1, group.clone()));
            beats.push(beat(gap_ms, 4, group));
        }
        named("when the calls of a second come unevenly", beats)
    }

    fn rejected_requests(&mut self) -> RatePattern {
        let rejected = LIMITED.map(|it| calls(it, Subject::Missing, rate(it).min(10)));
        let valid = LIMITED.map(|it| calls(it, self.table(), rate(it).min(10)));
        let beats = vec![beat(SECOND_MS, 2, rejected), beat(SECOND_MS, 1, valid)];
        named("after requests for what does not exist", beats)
    }

    /// Half of the operations exceed their rates while the others keep to theirs (RATE-013). Then the halves change
    /// places.
    fn quiet_after_excess(&mut self) -> [RatePattern; 2] {
        let operations = self.random.shuffled(LIMITED.to_vec());
        let (first_half, second_half) = operations.split_at(LIMITED.len() / 2);
        [(first_half, second_half), (second_half, first_half)].map(|(exceeding, others)| {
            let mut excess = Vec::new();
            for operation in exceeding {
                let extra_count = self.count_between(35, 45);
                let count = rate(*operation) + extra_count;
                excess.push(calls(*operation, Subject::SecondTable, count));
            }
            excess.extend(others.iter().map(|it| calls(*it, Subject::SecondTable, 2)));
            let full = exceeding.iter().map(|it| calls(*it, Subject::SecondTable, rate(*it)));
            let beats = vec![in_a_row(beat(0, 1, excess)), beat(2 * SECOND_MS, 1, full)];
            named("after a burst above a limit", beats)
        })
    }

    /// No pause lasts a second, and each operation gets more calls in all than a second allows.
    fn quick_polling(&mut self) -> RatePattern {
        let beats = [(210, 290, 6), (400, 600, 4), (850, 980, 4)].map(|(low, high, rounds)| {
            let count = |operation| if operation == CREATE { 4 } else { 1 };
            let polls = LIMITED.map(|it| calls(it, Subject::FirstTable, count(it)));
            beat(self.between(low, high), rounds, polls)
        });
        named("in steady calls with short pauses", beats.into())
    }

    /// Calls all operations but CreateBackup at their full rates for 10 s, and two of them for 22 s more. On a movable
    /// clock, the pattern begins just before midnight.
    fn full_rates(&mut self) -> RatePattern {
        let on_both_tables = |operation| {
            let first_count = rate(operation) / 2;
            [
                calls(operation, Subject::FirstTable, first_count),
                calls(operation, Subject::SecondTable, rate(operation) - first_count),
            ]
        };
        let item = json!({ "TableName": "${orders}", "Item": { "pk": { "S": "a" } } });
        let mut all = Vec::from_iter(all_but_create().flat_map(on_both_tables));
        all.extend([Api::DescribeTable, Api::Scan].map(|it| calls(it, Subject::FirstTable, 1)));
        all.push(SameCalls::new(Api::PutItem, item, 1));
        if self.has_point_in_time {
            let input = enable_recovery("users");
            all.push(SameCalls::new(Api::UpdateContinuousBackups, input, 1));
        }
        let polled = POLLED.into_iter().take(2).flat_map(on_both_tables);
        let beats = vec![beat(SECOND_MS, 10, all), beat(SECOND_MS, 22, polled)];
        RatePattern {
            time_of_day_ms: Some(DAY_MS - self.between(3 * SECOND_MS, 8 * SECOND_MS)),
            ..named("when it is called at that rate for up to half a minute", beats)
        }
    }

    /// Each pattern polls more slowly than the one before it, so together they are one long, uninterrupted series of
    /// polls.
    fn slow_polling(&mut self) -> [RatePattern; 3] {
        let lengths = [("minutes", 4 * SECOND_MS, 80), ("an hour", 50 * SECOND_MS, 70), ("a day", 50 * MINUTE_MS, 30)];
        lengths.map(|(length, pause_ms, rounds)| {
            let polls = POLLED.map(|it| calls(it, Subject::FirstTable, 1));
            let pause_ms = self.between(pause_ms, pause_ms + pause_ms / 6);
            let name = format!("after up to {length} of steady polling");
            named(name, vec![beat(pause_ms, rounds, polls)])
        })
    }

    /// Two bursts that are a whole minute, hour or number of days apart, and begin in the middle of a second.
    fn bursts_after_pauses(&mut self) -> [RatePattern; 3] {
        // This many milliseconds overflow a signed 32-bit integer.
        let weeks_ms = self.between(26, 45) * DAY_MS;
        let pauses = [("a minute", MINUTE_MS), ("an hour", HOUR_MS), ("weeks", weeks_ms)];
        pauses.map(|(length, pause_ms)| {
            let table = self.table();
            let burst = |create_count| {
                let others = all_but_create().map(|it| calls(it, table, rate(it)));
                Vec::from_iter(others.chain([calls(CREATE, table, create_count)]))
            };
            let create_count = if pause_ms == weeks_ms { rate(CREATE) } else { 2 };
            let beats = vec![beat(0, 1, burst(0)), beat(pause_ms, 1, burst(create_count))];
            RatePattern {
                time_of_day_ms: Some(self.between(0, DAY_MS / SECOND_MS - 1) * SECOND_MS + 300),
                ..named(format!("in a burst after a pause of {length}"), beats)
            }
        })
    }

    /// There is no cap on the number of backups (RATE-014).
    fn many_backups(&mut self) -> [RatePattern; 2] {
        let creations = [calls(CREATE, Subject::SecondTable, rate(CREATE))];
        let deletions = [calls(DELETE, Subject::SecondTable, rate(DELETE))];
        let wait = beat(self.between(HOUR_MS, DAY_MS), 1, []);
        [
            named("when a table has hundreds of backups", vec![beat(SECOND_MS, 5, creations)]),
            named("when hundreds of backups are deleted", vec![wait, beat(SECOND_MS, 25, deletions)]),
        ]
    }
}
