//! Deletes the resources that a case has created.
//!
//! A rejected deletion is reported, but never fails the case.

use lookback_client::Target;
use lookback_client::ledger::Ledger;
use lookback_client::wait::Wait;

use crate::run::{CreatedResources, Options};

/// Deletes what a ledger holds, and returns a message for each resource that remains.
pub(crate) async fn clean_up(mut ledger: Ledger, target: &dyn Target, options: &Options) -> Vec<String> {
    // A service that Lookback has started takes its resources with it. They are still deleted where that costs no real
    // time, because the instance may serve further cases.
    let ends_with_run = options.shared.service_ends_with_run;
    let wait_s_max = if ends_with_run { 0.0 } else { options.wait_s_max };
    let (mut wait, backoff) = (Wait::of_seconds(wait_s_max), options.backoff());
    let cleanup = ledger.clean_up(target, &mut wait, &backoff, |_| {}).await;
    match ends_with_run {
        true => Vec::new(),
        false => cleanup.leftovers(),
    }
}

/// Deletes everything, and returns a message for each resource that remains.
pub async fn delete_created(created: CreatedResources, target: &dyn Target, options: &Options) -> Vec<String> {
    clean_up(created.added_to(Ledger::default()), target, options).await
}
