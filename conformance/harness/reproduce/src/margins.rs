//! Keeps the shrinker from shortening waits so much that the expected result is no longer guaranteed.
//!
//! A *capture* is a step that records a table's state, such as a backup. A *change* is a restart or any call that is
//! not a read, such as a write. The *gap* between two steps is the sum of the waits between them.
//!
//! A capture's *margin* is the gap from a write that DynamoDB needs to guarantee whether the write is included. The
//! reference model is exact, so it would not notice a gap that is too short. A gap must therefore keep its margin, or
//! its length in the original case if that was shorter.
//!
//! For example, a backup has a margin of 61 s. A wait of 5000 s between a write and the backup may shrink to 61 s, and
//! one of 30 s may not shrink at all. The failing last step, the *final check*, has a margin too, because a read may be
//! stale.

use lookback_client::Operation::{
    CreateBackup, DeleteTable, ExportTableToPointInTime, ListBackups, RestoreTableToPointInTime, UpdateTimeToLive,
};
use lookback_findings::margins::{BAND_S, INSTANT_S, LAG_WAIT_S};
use lookback_sequence::json::{Json, has_string};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{Action, Step};

/// A margin that keeps a gap as long as it was in the original case.
const AS_IN_ORIGINAL: f64 = f64::INFINITY;
/// Allows for the rounding of sums of waits.
const TOLERANCE_S: f64 = 1e-6;

/// The distances that a step needs from writes.
#[derive(Clone, Copy, Default)]
struct Margins {
    from_earlier_write_s: f64,
    to_later_write_s: f64,
}

impl Margins {
    fn around(seconds: f64) -> Self {
        Self { from_earlier_write_s: seconds, to_later_write_s: seconds }
    }

    /// The margins of `step`, or `None` if it captures no state. `BAND_S` is just over the minute by which the items of
    /// a backup or an export may be older or newer than its time.
    fn of(sequence: &Sequence, step: &Step) -> Option<Self> {
        match step.operation() {
            Some(CreateBackup) => Some(Self::around(BAND_S)),
            // The deletion leaves a SYSTEM backup, which matters only if the sequence looks for it with ListBackups.
            Some(DeleteTable) if sequence.calls(ListBackups) => {
                Some(Self { from_earlier_write_s: BAND_S, to_later_write_s: 0.0 })
            }
            Some(ExportTableToPointInTime) if !step.names_time() => Some(Self::around(BAND_S)),
            // This restores the latest restorable time, which lags behind the clock.
            Some(RestoreTableToPointInTime) if !step.names_time() => {
                Some(Self { from_earlier_write_s: LAG_WAIT_S, to_later_write_s: BAND_S })
            }
            // If a restore or an export names its time, the capture is the step that stores that time. An export is
            // accurate to a minute, and a restore to a second. `INSTANT_S` covers that second, and the error in the
            // estimate of the service's clock.
            _ if !step.stores_time() => None,
            _ if sequence.calls(ExportTableToPointInTime) => Some(Self::around(BAND_S)),
            _ => Some(Self::around(INSTANT_S)),
        }
    }
}

/// The least time, in seconds, between any change and the final check.
fn margin_of_check_s(sequence: &Sequence) -> f64 {
    let check = sequence.check();
    // A restart with `keeps` sends some requests, such as DescribeTable, before and after it, and demands equal
    // responses. Just after a change, the responses before the restart may still be stale.
    if matches!(&check.action, Action::Restart(restart) if restart.input.keeps.is_some()) {
        return BAND_S;
    }
    let is_consistent_read = check.input().at("ConsistentRead") == true;
    // Such a check reads nothing that could be stale.
    if check.wants_only_success() || check.writes_items() || is_consistent_read {
        return 0.0;
    }
    // The pattern `$any` only demands that a field is present. In the response to a change, that does not depend on
    // eventual consistency.
    let is_single_change = !check.is_read() && !check.polls();
    if is_single_change && has_string(check.expected_body(), "$any") {
        return 0.0;
    }
    // Only the author of a handwritten case knows for how long the response to this read may be stale.
    if sequence.is_handwritten && check.is_read() {
        return AS_IN_ORIGINAL;
    }
    BAND_S
}

/// A step with the total of the waits up to it, in the edited sequence and in the original case.
struct TimedStep<'s> {
    step: &'s Step,
    position: usize,
    at_s: f64,
    original_at_s: f64,
}

fn timed_steps(sequence: &Sequence) -> Vec<TimedStep<'_>> {
    let mut timed = Vec::new();
    let mut at_s = 0.0;
    for (position, step) in sequence.iter().enumerate() {
        at_s += step.wait_length_s();
        timed.push(TimedStep {
            step,
            position,
            at_s,
            // A step that has no time from the original case is taken to have been where it is now.
            original_at_s: step.marks.at_s.unwrap_or(at_s),
        });
    }
    timed
}

/// The properties of a whole sequence that affect its margins.
struct Circumstances {
    has_items: bool,
    /// The sequence has items and calls UpdateTimeToLive. For days after an item expires, it may or may not be there
    /// (clause TTL-006), so the gap after a write or after that call may not shrink.
    has_expiry: bool,
    /// The sequence restores or exports at a time that it computes with the function `$add`, such as a stored time plus
    /// 30 s. No step runs at that time, so its distance from the writes is unknown, and no gap to a write may shrink.
    has_computed_instant: bool,
}

impl Circumstances {
    fn of(sequence: &Sequence) -> Self {
        let has_items = sequence.writes_items() || sequence.any(Step::is_upload);
        let adds = |step: &Step| step.computed().any(|(_, value)| value.has("$add"));
        Self {
            has_items,
            has_expiry: has_items && sequence.calls(UpdateTimeToLive),
            has_computed_instant: sequence.any(adds) && sequence.any(Step::names_time),
        }
    }

    /// The seconds that have to lie between a change and a capture with these margins. The first rule that applies
    /// decides: a gap that may not shrink at all, then the margins of a write, and last the distance of a stored time
    /// from any other change.
    fn needed_gap_s(&self, change: &TimedStep<'_>, capture: &TimedStep<'_>, margins: Margins) -> f64 {
        let is_earlier = change.position < capture.position;
        // An earlier restore or import counts as a write of all its items.
        let fills_table = self.has_items && change.step.created_copy().is_some();
        let is_write = change.step.writes_items() || (is_earlier && fills_table);

        let has_unknown_distance = is_write && self.has_computed_instant;
        let starts_expiry = self.has_expiry && (is_write || change.step.calls(UpdateTimeToLive));
        let may_expire_in_gap = is_earlier && starts_expiry;
        if has_unknown_distance || may_expire_in_gap {
            return AS_IN_ORIGINAL;
        }
        if is_write {
            return if is_earlier { margins.from_earlier_write_s } else { margins.to_later_write_s };
        }
        // A capture that is a `let` or a read is one that stores a time. That time must also fall clearly before or
        // after any other change, such as enabling point-in-time recovery. It needs at most `INSTANT_S` for that, and
        // has equal margins on both sides.
        let only_stores_time = capture.step.is_let() || capture.step.is_read();
        if only_stores_time {
            return margins.from_earlier_write_s.min(INSTANT_S);
        }
        0.0
    }
}

/// Whether the gap between two steps is at least `needed_s`, or no shorter than it was in the original case.
fn is_gap_kept(one: &TimedStep<'_>, other: &TimedStep<'_>, needed_s: f64) -> bool {
    let original_gap_s = (one.original_at_s - other.original_at_s).abs();
    let gap_s = (one.at_s - other.at_s).abs();
    let is_too_short = gap_s + TOLERANCE_S < needed_s.min(original_gap_s);
    !is_too_short
}

/// Whether every gap from a change to a capture, or to the final check, is still long enough.
pub fn are_kept(sequence: &Sequence) -> bool {
    let timed = timed_steps(sequence);
    let circumstances = Circumstances::of(sequence);
    let changes = Vec::from_iter(timed.iter().filter(|it| it.step.is_change()));
    for capture in &timed {
        let own_margins = Margins::of(sequence, capture.step);
        let is_check = capture.position == sequence.check_position();
        let (margins, gap_s_min) = if is_check {
            // The final check always counts as a capture, if need be with margins of zero, so that the rules of
            // `Circumstances` that keep a gap as it was apply to it too. It also has a least gap from every change.
            (own_margins.unwrap_or_default(), margin_of_check_s(sequence))
        } else if let Some(margins) = own_margins {
            (margins, 0.0)
        } else {
            continue;
        };
        for change in &changes {
            let needed_s = circumstances.needed_gap_s(change, capture, margins);
            if !is_gap_kept(capture, change, needed_s.max(gap_s_min)) {
                return false;
            }
        }
    }
    true
}
