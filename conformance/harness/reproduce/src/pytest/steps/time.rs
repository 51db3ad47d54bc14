//! Writes the waits of a generated test, and the statement that skips a test which would take too long.
//!
//! - *Full waits* allow for DynamoDB's delays. On an emulator, a test shortens them by default.
//! - The *lag* is how far the latest restorable time is behind the clock.

use lookback_cases::case::Quantity;
use lookback_cases::margins::{DAY_S, LAG_WAIT_S};
use lookback_cases::program::build;

use super::Writer;
use crate::pytest::values::quoted;
use crate::sequence::Sequence;
use crate::step::Step;
use crate::timing;

/// If even the shortened waits add up to more than this, the test runs only with full waits.
const SHORT_S_MAX: f64 = 35.0;
/// If the full waits add up to more than this, they need a movable clock.
const SLEEP_S_MAX: f64 = 6.0 * 3600.0;

/// Makes the waits for the lag poll the latest restorable time, where possible instead of sleeping. `steps` is a copy of the sequence's
/// steps.
pub fn await_windows(sequence: &Sequence, steps: &mut [Step]) {
    for (position, step) in steps.iter_mut().enumerate() {
        let tables = timing::awaited_tables(sequence, position);
        if tables.is_empty() || step.marks.timing.is_stuck {
            continue;
        }
        step.marks.timing.awaited = tables.into_iter().map(str::to_owned).collect();
        // Keep the sleep if it may be part of an incremental export's period, or if its shortened length is not zero.
        let is_needed = sequence.mentions("INCREMENTAL_EXPORT")
            || step.marks.timing.short_s.is_some_and(|it| it > 0.0);
        if step.action == build::wait_for_lag() && !is_needed {
            step.action = build::wait(0.0);
        }
    }
}

fn in_words(seconds: f64) -> String {
    match seconds {
        ..120.0 => format!("{seconds:.0} seconds"),
        ..7200.0 => format!("{:.0} minutes", seconds / 60.0),
        ..172_800.0 => format!("{:.0} hours", seconds / 3600.0),
        _ => format!("{:.0} days", seconds / DAY_S),
    }
}

/// The seconds that the steps of a test wait in all.
struct Waits {
    full_s: f64,
    /// When each wait is cut to what the failure needs.
    short_s: f64,
}

impl Waits {
    fn of(steps: &[Step]) -> Self {
        let short_s = |step: &Step| step.marks.timing.short_s.unwrap_or(step.length_s());
        Self {
            full_s: steps.iter().map(Step::length_s).sum(),
            short_s: steps.iter().map(short_s).sum(),
        }
    }

    fn can_be_short(&self) -> bool {
        self.short_s <= SHORT_S_MAX
    }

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
fn in_days(length_s: f64) -> String {
    match (length_s.div_euclid(DAY_S), length_s % DAY_S) {
        (0.0, seconds) => seconds.to_string(),
        (days, 0.0) => format!("{days} * DAY"),
        (days, seconds) => format!("{days} * DAY + {seconds}"),
    }
}

impl Writer<'_> {
    /// Skips a test that would wait too long, before it has done anything.
    pub(in crate::pytest) fn skip_if_long(&mut self, steps: &[Step]) {
        let waits = Waits::of(steps);
        let use_clock = "make `wait` and `movable_clock` use a fake clock";
        let (condition, advice) = match (waits.can_be_short(), waits.can_be_slept()) {
            (true, true) => return,
            (false, true) => ("not has_full_waits()", "set DYNAMODB_WAITS=full"),
            (true, false) => ("has_full_waits() and not movable_clock()", use_clock),
            (false, false) => ("not movable_clock()", use_clock),
        };
        let reason = format!("needs {} to pass: {advice}", in_words(waits.full_s));
        self.line(&format!("if {condition}:"));
        self.line(&format!("    pytest.skip({})", quoted(&reason)));
    }

    /// Waits out the longest lag before a restore or an export, on a service whose latest restorable time cannot be polled.
    pub(in crate::pytest) fn wait_before(&mut self, step: &Step) {
        if step.marks.timing.is_stuck && step.call().is_some() {
            self.line(&format!(
                "margin({LAG_WAIT_S})  # until the instant is restorable"
            ));
        }
    }

    pub(in crate::pytest) fn wait(&mut self, step: &Step, wait_s: &Quantity) {
        let full_s = step.length_s();
        let length = match wait_s {
            Quantity::Binding(variable) if variable != "lag" => self.boto3().text(variable),
            _ => in_days(full_s),
        };
        // A margin is a wait that the test cuts short, unless the user asks for full waits.
        match step.marks.timing.short_s.filter(|it| *it < full_s) {
            _ if length == "0" => {}
            Some(0.0) => self.line(&format!("margin({length})")),
            Some(short_s) => self.line(&format!("margin({length}, short_s={short_s})")),
            None => self.line(&format!("wait({length})")),
        }
        for table in &step.marks.timing.awaited {
            self.line(&format!(
                "wait_until_restorable(ddb, {})",
                self.boto3().text(table)
            ));
        }
    }
}
