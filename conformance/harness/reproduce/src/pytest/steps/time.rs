//! Writes the waits of a generated test, and the statement that skips a test which would take too long.
//!
//! Most waits only allow for DynamoDB's delays, such as the *lag* by which the latest restorable time check logs the
//! clock. An emulator has none of those, so a test shortens each wait to its `marks.timing.short_s`, unless the user
//! asks for *full waits*.

use lookback_case_format::case::Quantity;
use lookback_case_format::program::build;
use lookback_findings::margins::{DAY_S, LAG_WAIT_S};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::Step;

use super::TestWriter;
use crate::pytest::values::quoted;
use crate::timing;

const MINUTE_S: f64 = 60.0;
const HOUR_S: f64 = 60.0 * MINUTE_S;
/// If even the shortened waits add up to more than this, the test runs only with full waits.
const SHORT_S_MAX: f64 = 35.0;
/// If the full waits add up to more than this, they need a movable clock.
const SLEEP_S_MAX: f64 = 6.0 * HOUR_S;

/// Finds the waits that are there to outlast the lag, and notes in each the tables whose latest restorable time the
/// test then polls. Where polling is enough, the wait's length becomes zero. `steps` is a copy of the sequence's steps,
/// and only that is changed.
pub fn poll_instead_of_sleeping(sequence: &Sequence, steps: &mut [Step]) {
    for (position, step) in steps.iter_mut().enumerate() {
        let tables = timing::awaited_tables(sequence, position);
        // `is_stuck` means that the service's latest restorable time was not seen to advance, so polling it might never
        // succeed.
        if tables.is_empty() || step.marks.timing.is_stuck {
            continue;
        }
        step.marks.timing.awaited = tables.into_iter().map(str::to_owned).collect();
        // The time itself still has to pass if it may be part of an incremental export's period, which has a minimum
        // length.
        let may_be_in_period = sequence.mentions("INCREMENTAL_EXPORT");
        // The same holds if the wait was shortened, but not to zero. A wait that has no shortened length does not
        // count.
        let has_length_when_shortened = step.marks.timing.short_s.is_some_and(|it| it > 0.0);
        let needs_sleep = may_be_in_period || has_length_when_shortened;
        if step.action == build::wait_for_lag() && !needs_sleep {
            step.action = build::wait(0.0);
        }
    }
}

/// A duration for a message, in the largest unit of which it has at least two.
fn in_words(seconds: f64) -> String {
    if seconds < 2.0 * MINUTE_S {
        format!("{seconds:.0} seconds")
    } else if seconds < 2.0 * HOUR_S {
        format!("{:.0} minutes", seconds / MINUTE_S)
    } else if seconds < 2.0 * DAY_S {
        format!("{:.0} hours", seconds / HOUR_S)
    } else {
        format!("{:.0} days", seconds / DAY_S)
    }
}

/// The total of all waits of a test, in seconds.
struct Waits {
    /// With full waits, which allow for DynamoDB's delays.
    full_s: f64,
    /// With each wait cut to what the failure needs.
    short_s: f64,
}

impl Waits {
    fn of(steps: &[Step]) -> Self {
        let short_s = |step: &Step| step.marks.timing.short_s.unwrap_or(step.wait_length_s());
        Self { full_s: steps.iter().map(Step::wait_length_s).sum(), short_s: steps.iter().map(short_s).sum() }
    }

    /// Whether the shortened waits are brief enough for an ordinary test run.
    fn can_be_short(&self) -> bool {
        self.short_s <= SHORT_S_MAX
    }

    /// Whether the full waits can pass in real time.
    fn can_be_slept(&self) -> bool {
        self.full_s <= SLEEP_S_MAX
    }
}

/// Whether a test is skipped on every service without a movable clock.
pub fn needs_movable_clock(sequence: &Sequence) -> bool {
    let waits = Waits::of(&sequence.steps);
    !waits.can_be_short() && !waits.can_be_slept()
}

/// Seconds as a Python expression, such as `2 * DAY + 61`.
fn python_duration(length_s: f64) -> String {
    match (length_s.div_euclid(DAY_S), length_s % DAY_S) {
        (0.0, seconds) => seconds.to_string(),
        (days, 0.0) => format!("{days} * DAY"),
        (days, seconds) => format!("{days} * DAY + {seconds}"),
    }
}

impl TestWriter<'_> {
    /// Writes a `pytest.skip` for the setups in which the test would wait too long. Writes nothing if both its full and
    /// its shortened waits are tolerable in real time.
    pub(in crate::pytest) fn skip_if_long(&mut self, steps: &[Step]) {
        let waits = Waits::of(steps);
        let use_clock = "make `wait` and `movable_clock` use a fake clock";
        let (condition, advice) = match (waits.can_be_short(), waits.can_be_slept()) {
            (true, true) => return,
            // Shortening saves too little, so the test runs only for a user who asks for full waits.
            (false, true) => ("not has_full_waits()", "set DYNAMODB_WAITS=full"),
            // The shortened test runs anywhere, but its full waits need a movable clock.
            (true, false) => ("has_full_waits() and not movable_clock()", use_clock),
            // This is the case that `needs_movable_clock` recognises.
            (false, false) => ("not movable_clock()", use_clock),
        };
        let reason = format!("needs {} to pass: {advice}", in_words(waits.full_s));
        self.line(&format!("if {condition}:"));
        self.line(&format!("    pytest.skip({})", quoted(&reason)));
    }

    /// Writes a fixed wait for the longest valid lag before a restore or an export, if it is marked `is_stuck`. That
    /// mark says that the latest restorable time was not seen to advance, so the test cannot poll it. Waits have the
    /// mark too, but they are no calls, and get nothing here.
    pub(in crate::pytest) fn write_wait_for_lag(&mut self, step: &Step) {
        if step.marks.timing.is_stuck && step.call().is_some() {
            self.line(&format!("margin({LAG_WAIT_S})  # until the instant is restorable"));
        }
    }

    /// Writes a wait, and then polls the tables whose latest restorable time it is for.
    pub(in crate::pytest) fn write_wait(&mut self, step: &Step, wait_s: &Quantity) {
        let full_s = step.wait_length_s();
        let length = match wait_s {
            // The runner defines `lag`, and a test has no such variable. `full_s` has the seconds that it stands for.
            Quantity::Binding(variable) if variable != "lag" => self.boto3().text(variable),
            _ => python_duration(full_s),
        };
        // A length of zero, as `poll_instead_of_sleeping` leaves it, needs no statement. This tests the expression,
        // because `full_s` is also zero for a length that is computed at run time.
        if length != "0" {
            // The helper `margin` is a wait that is cut short, unless the user asks for full waits.
            let shortened_s = step.marks.timing.short_s.filter(|it| *it < full_s);
            match shortened_s {
                Some(0.0) => self.line(&format!("margin({length})")),
                Some(short_s) => self.line(&format!("margin({length}, short_s={short_s})")),
                None => self.line(&format!("wait({length})")),
            }
        }
        for table in &step.marks.timing.awaited {
            self.line(&format!("wait_until_restorable(ddb, {})", self.boto3().text(table)));
        }
    }
}
