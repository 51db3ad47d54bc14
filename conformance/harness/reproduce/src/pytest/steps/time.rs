//! The waits of a test, and the skip of one that needs too long.

use lookback_cases::case::Quantity;
use lookback_cases::program::build;

use super::Writer;
use crate::margins::LAG_S;
use crate::pytest::values::quoted;
use crate::sequence::Sequence;
use crate::step::Step;
use crate::timing;

/// A test whose waits cannot be cut to this in all runs only with full waits.
const SHORT_S_MAX: f64 = 35.0;
/// One whose full waits are longer needs a movable clock.
const SLEEP_S_MAX: f64 = 6.0 * 3600.0;
const DAY_S: f64 = 86_400.0;

/// Replaces the waits for the lag by waits for their condition. `steps` are those of the sequence.
pub fn await_windows(sequence: &Sequence, steps: &mut [Step]) {
    for (position, step) in steps
        .iter_mut()
        .enumerate()
        .filter(|it| !it.1.marks.timing.is_stuck)
    {
        let tables = timing::awaited_tables(sequence, position);
        if tables.is_empty() {
            continue;
        }
        step.marks.timing.awaited = tables.into_iter().map(str::to_owned).collect();
        // The period of an incremental export may need the full length.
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

/// The seconds that the steps wait: in full, and with short waits.
fn durations_s(steps: &[Step]) -> [f64; 2] {
    let short = steps
        .iter()
        .map(|it| it.marks.timing.short_s.unwrap_or(it.length_s()));
    [steps.iter().map(Step::length_s).sum(), short.sum()]
}

/// Whether a test is skipped on every service without a movable clock.
pub fn needs_movable_clock(sequence: &Sequence) -> bool {
    let [full_s, short_s] = durations_s(&sequence.steps);
    short_s > SHORT_S_MAX && full_s > SLEEP_S_MAX
}

impl Writer<'_> {
    /// Skips the test before it has done anything.
    pub(super) fn skip_if_long(&mut self, steps: &[Step]) {
        let [full_s, short_s] = durations_s(steps);
        let needs = format!("needs {} to pass", in_words(full_s));
        let clock = format!("{needs}: make `wait` and `movable_clock` use a fake clock");
        let (condition, reason) = match (short_s > SHORT_S_MAX, full_s > SLEEP_S_MAX) {
            (false, false) => return,
            (true, false) => (
                "not has_full_waits()",
                format!("{needs}: set DYNAMODB_WAITS=full"),
            ),
            (false, true) => ("has_full_waits() and not movable_clock()", clock),
            (true, true) => ("not movable_clock()", clock),
        };
        self.line(&format!("if {condition}:"));
        self.line(&format!("    pytest.skip({})", quoted(&reason)));
    }

    /// The wait for the lag that a case leaves out.
    pub(super) fn wait_before(&mut self, step: &Step) {
        if step.marks.timing.is_stuck && step.call().is_some() {
            self.line(&format!(
                "margin({LAG_S})  # until the instant is restorable"
            ));
        }
    }

    pub(super) fn wait(&mut self, step: &Step, wait_s: &Quantity) {
        let full_s = step.length_s();
        let length = match (wait_s, full_s.div_euclid(DAY_S), full_s % DAY_S) {
            (Quantity::Binding(variable), ..) if variable != "lag" => self.names.text(variable),
            (_, 0.0, seconds) => seconds.to_string(),
            (_, days, 0.0) => format!("{days} * DAY"),
            (_, days, seconds) => format!("{days} * DAY + {seconds}"),
        };
        match step.marks.timing.short_s.filter(|it| *it < full_s) {
            _ if length == "0" => {}
            Some(0.0) => self.line(&format!("margin({length})")),
            Some(short_s) => self.line(&format!("margin({length}, short_s={short_s})")),
            None => self.line(&format!("wait({length})")),
        }
        for table in &step.marks.timing.awaited {
            self.line(&format!(
                "wait_until_restorable(ddb, {})",
                self.names.text(table)
            ));
        }
    }
}
