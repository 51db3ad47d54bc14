//! Proves by the timestamps of new tables that a service follows the clock that Lookback moves for it.

use std::time::Duration;

use lookback_client::ledger::Ledger;
use lookback_client::retry::Backoff;
use lookback_client::wait::Wait;
use lookback_client::{Caller, Target};

use crate::one_clock::{NoTimestamp, TOLERANCE_S, creation_s};

/// Longer than the 15 minutes for which a signature is valid, so that a part of the service that stays behind rejects requests.
const ADVANCE_S: f64 = 3600.0;
/// How long the deletion of a table may take in real time. One that stays does no harm: the service ends with the run.
const DELETION_S_MAX: f64 = 5.0;

pub(super) enum Unproved {
    /// The service gives no timestamp on any clock.
    NoTimestamp(String),
    NotFollowed(String),
}

/// The tables of one proof.
struct Tables<'a> {
    target: &'a dyn Target,
    prefix: String,
    ledger: Ledger,
}

impl<'a> Tables<'a> {
    fn new(target: &'a dyn Target) -> Self {
        let prefix = format!("{}-0", lookback_account::names::new_prefix());
        Self {
            target,
            ledger: Ledger::new(&prefix),
            prefix,
        }
    }

    /// Creates a table. Returns its CreationDateTime, and by how much that precedes the clock's time at the request.
    async fn create(&mut self, name: &str) -> Result<(f64, f64), NoTimestamp> {
        let now_s = self
            .target
            .now()
            .await
            .map_err(|error| NoTimestamp::Unanswered(error.to_string()))?;
        let name = format!("{}-clock-{name}", self.prefix);
        let created_s = creation_s(self.target, Caller::Own, &name, &mut self.ledger).await?;
        Ok((created_s, (now_s - created_s).max(0.0)))
    }

    async fn delete(mut self) {
        let (mut wait, backoff) = (Wait::of_seconds(DELETION_S_MAX), Backoff::default());
        let _ = self
            .ledger
            .clean_up(self.target, &mut wait, &backoff, |_| {})
            .await;
    }
}

/// Returns the lag of the timestamps behind the clock, which is no matter while it stays the same.
pub(super) async fn prove(target: &dyn Target) -> Result<f64, Unproved> {
    let mut tables = Tables::new(target);
    let (before_s, _) = tables
        .create("before")
        .await
        .map_err(|why| Unproved::NoTimestamp(why.to_string()))?;
    let advanced = target.wait(Duration::from_secs_f64(ADVANCE_S)).await;
    advanced.map_err(|error| Unproved::NotFollowed(error.to_string()))?;
    let after = tables.create("after").await;
    let (after_s, lag_s) = after
        .map_err(|why| Unproved::NotFollowed(format!("after an advance of {ADVANCE_S} s {why}")))?;
    let passed_s = after_s - before_s;
    if passed_s < ADVANCE_S - TOLERANCE_S {
        return Err(Unproved::NotFollowed(format!(
            "an advance of {ADVANCE_S} s moved CreationDateTime by {passed_s:.0} s"
        )));
    }
    tables.delete().await;
    Ok(lag_s)
}

/// Like [`prove`], for a clock that was advanced since its lag was `lag_s`. A service that does not answer proves nothing either
/// way; that is a matter of its health.
pub(super) async fn prove_again(
    target: &dyn Target,
    lag_s: f64,
    advanced: Duration,
) -> Result<f64, String> {
    let mut tables = Tables::new(target);
    match tables.create("again").await {
        // A clock that has stopped following misses a whole advance, and less is left to rounding and time zones.
        Ok((_, now_lag_s)) if now_lag_s - lag_s > advanced.as_secs_f64() / 2.0 => Err(format!(
            "the CreationDateTime of a new table is {now_lag_s:.0} s behind"
        )),
        Ok((_, now_lag_s)) => {
            tables.delete().await;
            Ok(now_lag_s)
        }
        Err(NoTimestamp::Unanswered(_)) => Ok(lag_s),
        Err(why) => Err(why.to_string()),
    }
}
