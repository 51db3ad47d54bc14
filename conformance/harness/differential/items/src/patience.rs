//! Bounds the wait of an item program for a change that no status announces: the end of a lag, or of a temporary
//! refusal.

use std::sync::LazyLock;
use std::time::Duration;

use lookback_client::wait::Wait;
use lookback_client::wait::grace::{Awaited, GRACE, Graces, SHORT_GRACE};

use super::side::Side;

/// A real clock has to allow at least this much. Otherwise the service may only be slow, and the rest of the program is
/// not judged.
const WAIT_MIN: Duration = Duration::from_secs(5);

/// A process explores one service, so its search, its second runs and its shrinker all learn from the same graces.
static GRACES: LazyLock<Graces> = LazyLock::new(Graces::default);

/// The pauses before one request is repeated.
pub struct Patience<'s> {
    side: &'s Side,
    awaited: Awaited,
    wait: Wait,
}

impl<'s> Patience<'s> {
    /// Gives the service `limit` by its own clock. A movable clock spends that at once, and only a grace in real time
    /// follows.
    pub fn new(side: &'s Side, awaited: Awaited, limit: Duration) -> Self {
        let real_limit = if !GRACES.may_help(&awaited) {
            SHORT_GRACE
        } else if side.service().describe().movable_clock {
            GRACE
        } else {
            limit
        };
        let wait = Wait::new(real_limit.min(side.wait_max())).with_virtual_limit(limit);
        Self { side, awaited, wait }
    }

    /// Lets time pass, and returns how much. `None` if none is left.
    pub async fn pause(&mut self) -> Option<Duration> {
        let before = self.wait.elapsed();
        let Err(timed_out) = self.wait.pause(self.side.service()).await else {
            return Some(self.wait.elapsed().saturating_sub(before));
        };
        GRACES.note_fruitless(self.awaited.clone(), timed_out.real);
        if timed_out.moved.is_zero() && self.side.wait_max() < WAIT_MIN {
            let what = format!("a response that may lag has not changed {timed_out}");
            self.side.note_time_out(what);
        }
        None
    }

    /// Ends a wait whose response has come.
    pub fn succeed(self) {
        if self.wait.has_slept() {
            GRACES.note_help(self.awaited);
        }
    }
}
