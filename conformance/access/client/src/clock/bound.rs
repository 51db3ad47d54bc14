//! Detects that someone else has moved a service's clock.
//!
//! For example, the clock showed 1000 s. Since then 2 real seconds have passed, and this run has advanced it by 60 s.
//! It can show at most 1062 s, so a reading of 4600 s proves a foreign move. A clock may run or stand still, and
//! several requests may be in flight, so only this upper bound is known. Each reading tightens it.

use std::time::{Instant, SystemTime};

/// How far a clock may be beyond its bound, in seconds. Such excesses add up, so many small moves are noticed too.
const TOLERANCE_S: f64 = 0.5;
/// By how much a service may round a move up, in seconds.
const ROUNDING_S: f64 = 0.001;

pub(super) struct Bound {
    started: (Instant, SystemTime),
    /// The clock shows at most this, plus the real time since `started`, plus `requested_s`. `None` before a reading.
    base_s: Option<f64>,
    latest_s: f64,
    /// The sum of the moves that were sent.
    requested_s: f64,
    /// The sum of those that were answered. Any other may still take effect.
    answered_s: f64,
}

/// A request to the clock: the real time plus the confirmed moves when it was sent, and the move that it asks for.
#[derive(Clone, Copy)]
pub(super) struct Sent {
    passed_s: f64,
    move_s: f64,
}

impl Bound {
    pub fn new() -> Self {
        Self {
            started: (Instant::now(), SystemTime::now()),
            base_s: None,
            latest_s: 0.0,
            requested_s: 0.0,
            answered_s: 0.0,
        }
    }

    /// The real seconds since the start, by whichever clock shows more: the monotonic clock stops while the machine
    /// sleeps, and the wall clock may be set back.
    fn real_s(&self) -> f64 {
        let wall = self.started.1.elapsed().unwrap_or_default();
        wall.max(self.started.0.elapsed()).as_secs_f64()
    }

    fn max_s(&self) -> Option<f64> {
        Some(self.base_s? + self.real_s() + self.requested_s)
    }

    pub fn latest_s(&self) -> f64 {
        self.latest_s
    }

    /// Notes a request that moves the clock by `move_s`, or only reads it.
    pub fn send(&mut self, move_s: f64) -> Sent {
        self.requested_s += move_s;
        Sent { passed_s: self.real_s() + self.answered_s, move_s }
    }

    /// Records the time that a request has returned. Returns by how many seconds someone else has moved the clock, if
    /// that is more than `allowed_s`.
    pub fn read(&mut self, sent: Sent, now_s: f64, allowed_s: f64) -> Option<f64> {
        self.answered_s += sent.move_s;
        let excess_s = self.max_s().map_or(0.0, |max_s| now_s - max_s);
        // A clock may show whole seconds.
        let resolution_s = if now_s.fract() == 0.0 { 1.0 } else { 0.0 };
        let base_s = now_s + resolution_s - sent.passed_s - sent.move_s;
        let earlier_s = self.base_s.unwrap_or(base_s) + sent.move_s.min(ROUNDING_S);
        self.base_s = Some(base_s.min(earlier_s + allowed_s));
        self.latest_s = now_s;
        Some(excess_s).filter(|it| *it > allowed_s + TOLERANCE_S)
    }

    /// Whether a Date header, which has whole seconds, shows the time that the clock should have.
    pub fn allows_date(&self, date_s: f64) -> bool {
        self.max_s().is_some_and(|max_s| (self.latest_s.floor()..=max_s).contains(&date_s))
    }

    /// Forgets the readings, because a service that was down may come back with another time.
    pub fn forget(&mut self) {
        self.base_s = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_S: f64 = 86_400.0;

    fn bound() -> Bound {
        let mut bound = Bound::new();
        let sent = bound.send(0.0);
        assert_eq!(bound.read(sent, 0.25, 0.0), None);
        bound
    }

    #[test]
    fn the_runs_own_moves_may_be_answered_in_any_order_or_never() {
        let mut bound = bound();
        let [first, second, _lost, reading] = [DAY_S, DAY_S, DAY_S, 0.0].map(|it| bound.send(it));
        for (sent, days) in [(second, 2.0), (first, 1.0), (reading, 0.0)] {
            assert_eq!(bound.read(sent, 0.25 + days * DAY_S, 0.0), None);
        }
        let sent = bound.send(0.0);
        assert_eq!(bound.read(sent, 0.25 + 3.0 * DAY_S, 0.0), None);
    }

    #[test]
    fn another_move_is_noticed_unless_the_service_was_down() {
        let mut bound = bound();
        let sent = bound.send(DAY_S);
        assert!(bound.read(sent, 2.0 * DAY_S, 0.0).is_some());
        bound.forget();
        let sent = bound.send(0.0);
        assert_eq!(bound.read(sent, 9.0 * DAY_S, 0.0), None);
    }
}
