//! Runs the recovery procedure of the `disaster_recovery` example.

use std::time::Duration;

use lookback_rehearsal::{Choices, Fault, Rehearsal};

use crate::runbook::recover;
use crate::scenario;
use crate::shop::{Order, Shop, seconds};

const HOUR: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(86_400);

async fn recover_after_days(days: u32, choices: Choices) -> Result<crate::runbook::Report, crate::runbook::StepError> {
    scenario::play(&Rehearsal::with(choices), days).await
}

#[tokio::test]
async fn all_orders_are_recovered_after_thirty_four_days() {
    let report = recover_after_days(34, Choices::exact()).await.unwrap();
    assert_eq!(report.table, "orders-restored");
    // Ten orders were placed on each of the 34 days after the deploy.
    assert_eq!(report.carried_over, 340);
    assert_eq!(report.needs_manual_repair, ["20"], "order 20 was placed between the restore point and the deploy");
}

#[tokio::test]
async fn recovery_works_with_behaviour_recorded_from_aws() {
    assert_eq!(recover_after_days(34, Choices::typical()).await.unwrap().carried_over, 340);
}

#[tokio::test]
async fn recovery_works_with_the_worst_documented_behaviour() {
    for seed in 0..3 {
        let report = recover_after_days(34, Choices::adversarial(seed)).await;
        assert_eq!(report.unwrap().carried_over, 340, "seed {seed}");
    }
}

#[tokio::test]
async fn recovery_fails_beyond_the_thirty_five_day_window() {
    let error = recover_after_days(36, Choices::exact()).await.unwrap_err();
    let error = error
        .downcast::<aws_sdk_dynamodb::error::SdkError<
            aws_sdk_dynamodb::operation::restore_table_to_point_in_time::RestoreTableToPointInTimeError,
        >>()
        .unwrap();
    assert!(error.into_service_error().is_invalid_restore_time_exception());
}

/// The example in docs/tools/recovery.md.
#[tokio::test]
async fn the_runbook_brings_the_orders_back() {
    let rehearsal = Rehearsal::with(Choices::adversarial(7));
    let client = rehearsal.client();
    let shop = Shop(&client);
    shop.open().await.unwrap();
    for id in 0..20 {
        let placed_s = seconds(rehearsal.now());
        let order = Order { id, cents: 995, placed_s };
        shop.order(order).await.unwrap();
        rehearsal.advance(HOUR);
    }
    let deployed = rehearsal.now();
    shop.corrupting_deploy().await.unwrap();
    rehearsal.advance(34 * DAY);
    rehearsal.fail_nth("UpdateItem", 1, Fault::LoseAnswer);
    recover(&client, "orders", deployed).await.unwrap();
    let orders = shop.orders().await.unwrap();
    assert_eq!(orders.len(), 20);
    assert!(orders.iter().all(|order| order.cents == 995));
}
