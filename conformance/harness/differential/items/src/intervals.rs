//! Finds the steps of an item program whose responses depend on how long ago an earlier request was.
//!
//! The two services do not spend the same time on a program: one may build an index at once, and the other in half an
//! hour. So a client token may have expired on one and not on the other, and both may be right. Such a step is left
//! out.

use lookback_client::Operation;
use lookback_traffic::program::{Body, ProgramStep};

use crate::side::operation_of;

/// The life of a transaction's client token (ITEM-019).
const TOKEN_S: u32 = 600;
/// The pause that two changes of a time to live need (TTL-004).
const TIME_TO_LIVE_S: u32 = 3_600;

/// An interval that starts with one request. The response to a later request depends on whether it has expired.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RequestInterval<'a> {
    /// The pause between two changes of a time to live.
    TimeToLive,
    /// The life of this client token; `None` stands for a token that is no string.
    Token(Option<&'a str>),
}

impl<'a> RequestInterval<'a> {
    /// The interval that a step starts or depends on.
    pub fn of(step: &'a ProgramStep) -> Option<Self> {
        if operation_of(step) == Operation::UpdateTimeToLive {
            return Some(Self::TimeToLive);
        }
        let Body::Json(body) = &step.body else {
            return None;
        };
        let token = body.get("ClientRequestToken")?;
        Some(Self::Token(token.as_str()))
    }

    fn length_s(self) -> f64 {
        match self {
            Self::TimeToLive => TIME_TO_LIVE_S.into(),
            Self::Token(_) => TOKEN_S.into(),
        }
    }
}

/// One instant by the clocks of both services.
#[derive(Clone, Copy)]
pub(super) struct Clocks {
    pub reference_s: f64,
    pub target_s: f64,
}

/// The requests of a program that may have started an interval.
#[derive(Default)]
pub(super) struct Starts<'a>(Vec<(RequestInterval<'a>, Clocks)>);

impl<'a> Starts<'a> {
    pub fn add(&mut self, interval: RequestInterval<'a>, now: Clocks) {
        self.0.push((interval, now));
    }

    /// Whether the interval of an earlier request has expired by the target's wall clock.
    pub fn has_expired_on_target(&self, interval: RequestInterval<'a>, now: Clocks) -> bool {
        let mut starts = self.0.iter().filter(|(started, _)| *started == interval);
        starts.any(|(_, start)| now.target_s - start.target_s >= interval.length_s())
    }

    /// Whether the interval of an earlier request has expired on only one of the services.
    pub fn has_expired_on_one_side(&self, interval: RequestInterval<'a>, now: Clocks) -> bool {
        let mut starts = self.0.iter().filter(|(started, _)| *started == interval);
        starts.any(|(_, start)| {
            let on_reference = now.reference_s - start.reference_s >= interval.length_s();
            let on_target = now.target_s - start.target_s >= interval.length_s();
            on_reference != on_target
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_expiry_on_one_side_of_the_same_interval_counts() {
        let at = |reference_s, target_s| Clocks { reference_s, target_s };
        let token = RequestInterval::Token(Some("a"));
        let mut starts = Starts::default();
        starts.add(token, at(0.0, 1_000.0));
        assert!(starts.has_expired_on_one_side(token, at(5.0, 1_700.0)));
        assert!(starts.has_expired_on_one_side(token, at(601.0, 1_599.0)));
        assert!(!starts.has_expired_on_one_side(token, at(5.0, 1_500.0)));
        assert!(!starts.has_expired_on_one_side(token, at(601.0, 1_700.0)));
        assert!(!starts.has_expired_on_one_side(RequestInterval::Token(Some("b")), at(5.0, 1_700.0)));
    }
}
