//! The axis of days.
//!
//! A run does most of its work within a few hours, and waits for weeks in between. On a linear axis, all the work would
//! fall on a few pixels. So the waits share one part of the width in proportion to their days, and the *busy stretches*
//! between them are magnified and shaded. The arithmetic is in integers, so that every machine draws the same picture.

use std::collections::BTreeSet;

use lookback_checker::format_duration;
use lookback_protocol::time::{DAY_US, HOUR_US, SECOND_US};
use maud::{Html, html};

use super::shapes;

/// A longer time between two instants is a wait.
const WAIT_US_MIN: i64 = 6 * HOUR_US;
const WAITS_WIDTH_PCT: i64 = 40;
/// The weight of the shortest interval of a busy stretch. Each doubling of its seconds adds one.
const WEIGHT_MIN: i64 = 3;
/// Instants that are closer than this count as one, like the calls of a burst.
const RESOLUTION_US: i64 = SECOND_US / 4;
const DAYS_PER_TICK: usize = 5;
// In pixels.
const TICK_DISTANCE_MIN: i64 = 30;
const LABELLED_WIDTH_MIN: i64 = 44;
const MAGNIFIED_LABEL_WIDTH_MIN: i64 = 130;
const DAY_LABEL_RISE: i64 = 28;
const STRETCH_LABEL_RISE: i64 = 10;
const HEADER_HEIGHT: i64 = 19;

pub struct Axis {
    /// Ascending in time and in position. Between two of them, the axis is linear.
    knots: Vec<Knot>,
}

#[derive(Clone, Copy)]
struct Knot {
    at_us: i64,
    x: i64,
}

/// The weight of an interval in a busy stretch, or `None` for a wait.
fn busy_weight(duration_us: i64) -> Option<i64> {
    (duration_us < WAIT_US_MIN).then(|| WEIGHT_MIN + i64::from((1 + duration_us / SECOND_US).ilog2()))
}

impl Axis {
    /// An axis from `left` to `right` on which these instants can be told apart.
    pub fn new(instants_us: BTreeSet<i64>, left: i64, right: i64) -> Self {
        let mut instants_us = Vec::from_iter(instants_us);
        instants_us.dedup_by(|next, kept| *next - *kept < RESOLUTION_US);
        let start_us = instants_us.first().copied().unwrap_or(0);
        let durations_us = instants_us.iter().zip(instants_us.iter().skip(1)).map(|(from_us, to_us)| to_us - from_us);
        let total_weight: i64 = durations_us.clone().filter_map(busy_weight).sum();
        let total_wait_us: i64 = durations_us.clone().filter(|it| *it >= WAIT_US_MIN).sum();
        let waits_width = match total_wait_us {
            0 => 0,
            _ => (right - left) * WAITS_WIDTH_PCT / 100,
        };
        let busy_width = right - left - waits_width;

        let mut knot = Knot { at_us: start_us, x: left };
        let mut knots = vec![knot];
        let (mut weight, mut wait_us) = (0, 0);
        for duration_us in durations_us {
            match busy_weight(duration_us) {
                Some(more) => weight += more,
                None => wait_us += duration_us,
            }
            knot.at_us += duration_us;
            knot.x = left + busy_width * weight / total_weight.max(1) + waits_width * wait_us / total_wait_us.max(1);
            knots.push(knot);
        }
        Self { knots }
    }

    /// The position of an instant. One outside the axis is drawn at its end.
    pub fn x(&self, at_us: i64) -> i64 {
        let next = self.knots.partition_point(|knot| knot.at_us <= at_us);
        let before = next.checked_sub(1).and_then(|it| self.knots.get(it));
        match (before, self.knots.get(next)) {
            (Some(from), Some(to)) => from.x + (to.x - from.x) * (at_us - from.at_us) / (to.at_us - from.at_us),
            (Some(end), None) | (None, Some(end)) => end.x,
            (None, None) => 0,
        }
    }

    /// The left and the right end of the longest wait between two instants. Nothing happens there, so it has room for a
    /// label.
    pub fn longest_wait(&self, from_us: i64, to_us: i64) -> Option<(i64, i64)> {
        let intervals = self.knots.iter().zip(self.knots.iter().skip(1));
        intervals
            .filter(|(from, to)| to.at_us - from.at_us >= WAIT_US_MIN)
            .map(|(from, to)| (from.x.max(self.x(from_us)), to.x.min(self.x(to_us))))
            .max_by_key(|(left, right)| right - left)
    }

    /// Draws the days and the busy stretches behind lanes that reach from `top` to `bottom`.
    pub fn draw(&self, top: i64, bottom: i64) -> Html {
        let stretches = self
            .knots
            .chunk_by(|from, to| to.at_us - from.at_us < WAIT_US_MIN)
            .filter_map(|knots| knots.first().zip(knots.last()));
        html! {
            @for (from, to) in stretches {
                @let (width, y) = (to.x - from.x, top - HEADER_HEIGHT);
                rect.busy x=(from.x) y=(y) width=(width) height=(bottom - y) {}
                @if width >= LABELLED_WIDTH_MIN {
                    @let suffix = if width >= MAGNIFIED_LABEL_WIDTH_MIN { ", magnified" } else { "" };
                    @let label = format_duration(to.at_us - from.at_us) + suffix;
                    (shapes::text("note middle", from.x + width / 2, top - STRETCH_LABEL_RISE, &label))
                }
            }
            "\n"
            @for day in self.labelled_days() {
                @let x = self.x(day * DAY_US);
                path.grid d={ "M" (x) " " (top - HEADER_HEIGHT) "V" (bottom) } {}
                @let label = if day == 0 { "day 0".to_owned() } else { day.to_string() };
                (shapes::text("day middle", x, top - DAY_LABEL_RISE, &label))
            }
        }
    }

    /// Every fifth day, as far as there is room for its number.
    fn labelled_days(&self) -> Vec<i64> {
        let last_day = self.knots.last().map_or(0, |knot| knot.at_us / DAY_US);
        let mut days = Vec::from_iter((0..=last_day).step_by(DAYS_PER_TICK));
        days.dedup_by(|next, kept| self.x(*next * DAY_US) - self.x(*kept * DAY_US) < TICK_DISTANCE_MIN);
        days
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_stay_apart_beside_weeks_and_the_days_of_a_wait_are_even() {
        let instants_us = [0, SECOND_US, 40 * DAY_US];
        let axis = Axis::new(instants_us.into(), 0, 1_000);
        assert_eq!(instants_us.map(|it| axis.x(it)), [0, 600, 1_000]);
        assert_eq!(axis.x(20 * DAY_US + SECOND_US), 800);
        assert_eq!([axis.x(-1), axis.x(i64::MAX)], [0, 1_000]);
    }

    #[test]
    fn a_run_in_which_nothing_happens_has_an_axis() {
        assert_eq!(Axis::new([0].into(), 10, 20).x(5), 10);
    }
}
