//! Runs one client of the load, one call at a time.

use std::time::Duration;

use lookback_client::pagination::Cursors;
use lookback_protocol::time::SECOND_US;
use lookback_protocol::wire::WireItem;
use lookback_traffic::{Call, Client, Pause, Step, next_page};

use super::artefact::Bands;
use super::caller::{Caller, request_body};

/// How many pages of one Query or Scan the load asks for.
const LOAD_PAGES: usize = 20;
/// The pause after a failed call during a restart.
const RESTART_PAUSE: Duration = Duration::from_millis(200);

/// On a real clock, the longest wait for the end of the time window in which a backup may capture items.
const WINDOW_END_WAIT_US_MAX: i64 = 2 * SECOND_US;

/// Runs a client's steps until `end_us`, or until the run stops. `backup_windows` holds the ends of the time windows in
/// which backups may capture items.
pub async fn run(caller: &Caller, client_id: u32, steps: Client, backup_windows: &Bands, end_us: i64) {
    run_steps(caller, client_id, steps, backup_windows, end_us).await;
}

/// Like [`run`], for any sequence of steps.
pub(crate) async fn run_steps(
    caller: &Caller,
    client_id: u32,
    steps: impl Iterator<Item = Step>,
    backup_windows: &Bands,
    end_us: i64,
) {
    let _task = caller.time.register_task();
    for step in steps {
        if caller.time.is_stopped() || caller.time.now_us() >= end_us {
            return;
        }
        match step {
            Step::Pause(pause) => sleep(caller, pause, backup_windows, end_us).await,
            Step::Call(call) => call_all_pages(caller, client_id, *call).await,
            // Admin operations (backups, restores, exports, deletions) are not run by the load's clients.
            Step::Deed(_) => {}
        }
    }
}

/// Sends a request and follows its pagination.
pub(crate) async fn call_all_pages(caller: &Caller, client_id: u32, call: Call) {
    let mut request = call.request;
    let mut cursors = Cursors::default();
    for _ in 0..LOAD_PAGES {
        let body = request_body(&request);
        let (_, answer) = caller.call(client_id, request.operation().name(), body).await;
        let Some(answer) = answer else {
            if caller.is_restarting() {
                caller.time.sleep(RESTART_PAUSE).await;
            }
            return;
        };
        let last_evaluated_key = cursors.follow(answer.at("/LastEvaluatedKey"), 0).unwrap_or_default();
        let last_evaluated_key = last_evaluated_key.and_then(|key| serde_json::from_value::<WireItem>(key).ok());
        match last_evaluated_key.and_then(|key| next_page(&request, key)) {
            Some(next) => request = next,
            None => return,
        }
    }
}

/// Pauses for a duration, until just before the target's next whole second, or until just before the end of a backup's
/// time window.
async fn sleep(caller: &Caller, pause: Pause, backup_windows: &Bands, end_us: i64) {
    let time = &caller.time;
    let now_us = time.now_us();
    let (boundary_us, before_us) = match pause {
        Pause::For { us } => {
            let us = i64::try_from(us).unwrap_or(i64::MAX);
            let until_us = now_us.saturating_add(us).min(end_us);
            return time.sleep_until(until_us).await;
        }
        Pause::SecondEdge { before_us } => (None, before_us),
        // Wakes just before the end of the time window in which a backup may capture items.
        Pause::BandEdge { before_us } => {
            // On a real clock, a long wait would leave the target without load.
            let is_near = |boundary_us: &i64| time.is_movable() || boundary_us - now_us <= WINDOW_END_WAIT_US_MAX;
            let boundary_us = backup_windows.next_edge_us(now_us).filter(is_near);
            (boundary_us, before_us)
        }
    };
    let boundary_us = boundary_us.unwrap_or_else(|| next_whole_second_us(caller, now_us));
    let at_us = (boundary_us - i64::try_from(before_us).unwrap_or(0)).max(now_us);
    time.sleep_exactly_until(at_us.min(end_us)).await;
}

/// The next whole second of the target's clock, in the recorder's time.
fn next_whole_second_us(caller: &Caller, now_us: i64) -> i64 {
    let target_us = caller.target_now_us().unwrap_or(now_us);
    now_us + SECOND_US - target_us.rem_euclid(SECOND_US)
}
