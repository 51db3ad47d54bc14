//! A disaster recovery test: a deploy corrupts a shop's orders, and weeks later a runbook restores them.
//!
//! ```text
//! cargo run -p lookback-rehearsal --example disaster_recovery [DAYS]
//! ```
//!
//! `DAYS` is the time until the damage is noticed (default: 34). After 35 days, recovery is impossible.

mod runbook;
mod scenario;
mod shop;

use lookback_rehearsal::{Choices, Rehearsal};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), runbook::StepError> {
    let noticed_after_days = match std::env::args().nth(1) {
        Some(days) => days.parse().map_err(|_| "give a number of days, such as 34")?,
        None => 34,
    };
    // Run against three service behaviours: idealised, as recorded from AWS, and the worst that the documentation
    // allows.
    for choices in [Choices::exact(), Choices::typical(), Choices::adversarial(7)] {
        let mode = choices.mode;
        let rehearsal = Rehearsal::with(choices);
        let report = scenario::play(&rehearsal, noticed_after_days).await?;
        println!(
            "{mode:?}: the shop is on {}, {} orders carried over, to be repaired by hand: {:?}; {} calls",
            report.table,
            report.carried_over,
            report.needs_manual_repair,
            rehearsal.calls()
        );
    }
    Ok(())
}
