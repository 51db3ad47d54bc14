//! The scenario: normal business, a corrupting deploy, the recovery, and a check of the result.
//!
//! It runs on a [`Rehearsal`], an in-process DynamoDB model with a virtual clock.

use std::time::Duration;

use lookback_rehearsal::Rehearsal;

use crate::runbook::{Report, StepError, recover};
use crate::shop::{Order, Shop, seconds};

const DAY: Duration = Duration::from_secs(86_400);
const ORDERS_PER_DAY: u32 = 10;

/// Runs the scenario with `noticed_after_days` between the deploy and the recovery.
///
/// # Errors
/// The runbook failed, a recovered order is wrong, or an order was neither recovered nor reported for manual repair.
pub async fn play(rehearsal: &Rehearsal, noticed_after_days: u32) -> Result<Report, StepError> {
    let client = rehearsal.client();
    let shop = Shop(&client);
    shop.open().await?;
    let mut acknowledged = Vec::new();
    run_business_days(rehearsal, &shop, 2, &mut acknowledged).await?;
    // One order arrives in the last minute before the deploy.
    rehearsal.advance(DAY / 2 - Duration::from_secs(20));
    acknowledged.push(place_order(rehearsal, &shop, acknowledged.len()).await?);
    rehearsal.advance(Duration::from_secs(20));

    let deployed_at = rehearsal.now();
    shop.corrupting_deploy().await?;
    run_business_days(rehearsal, &shop, noticed_after_days, &mut acknowledged).await?;

    let report = recover(&client, "orders", deployed_at).await?;
    let recovered = shop.orders().await?;
    let is_correct =
        |order: &Order| acknowledged.iter().any(|original| original.id == order.id && original.cents == order.cents);
    if !recovered.iter().all(is_correct) || recovered.len() + report.needs_manual_repair.len() != acknowledged.len() {
        return Err(format!(
            "{} of {} orders are back",
            recovered.iter().filter(|order| is_correct(order)).count(),
            acknowledged.len()
        )
        .into());
    }
    // The shop must keep working on the restored table.
    run_business_days(rehearsal, &shop, 1, &mut acknowledged).await?;
    Ok(report)
}

async fn run_business_days(
    rehearsal: &Rehearsal,
    shop: &Shop<'_>,
    days: u32,
    acknowledged: &mut Vec<Order>,
) -> Result<(), StepError> {
    for _ in 0..days * ORDERS_PER_DAY {
        rehearsal.advance(DAY / ORDERS_PER_DAY);
        acknowledged.push(place_order(rehearsal, shop, acknowledged.len()).await?);
    }
    Ok(())
}

async fn place_order(rehearsal: &Rehearsal, shop: &Shop<'_>, number: usize) -> Result<Order, StepError> {
    let id = u32::try_from(number)?;
    let order = Order { id, cents: u64::from(1_000 + 7 * id), placed_s: seconds(rehearsal.now()) };
    shop.order(order).await?;
    Ok(order)
}
