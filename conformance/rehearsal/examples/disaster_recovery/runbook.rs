//! The recovery procedure for a corrupted orders table. This is ordinary SDK code that does not depend on Lookback.

use std::error::Error;
use std::time::{Duration, SystemTime};

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::client::Waiters;
use aws_sdk_dynamodb::primitives::DateTime;
use aws_sdk_dynamodb::types::{AttributeValue, PointInTimeRecoverySpecification, TableDescription};

use crate::shop::{SETTINGS_TABLE, seconds};

/// The error of a failed step.
pub type StepError = Box<dyn Error + Send + Sync>;

const RESTORE_TIMEOUT: Duration = Duration::from_secs(6 * 3600);

/// The result of a recovery.
#[derive(Debug)]
pub struct Report {
    /// The table that is in use now.
    pub table: String,
    /// The number of orders placed after the deploy and copied to the restored table.
    pub carried_over: usize,
    /// Orders that need manual repair: they were placed between the restore point and the deploy.
    pub needs_manual_repair: Vec<String>,
}

/// Restores the table to a minute before the deploy, copies the newer orders, and switches the shop over.
pub async fn recover(client: &Client, damaged_table: &str, deployed_at: SystemTime) -> Result<Report, StepError> {
    let table = format!("{damaged_table}-restored");
    let restore_point = deployed_at - Duration::from_secs(60);
    let source = describe(client, damaged_table).await?;
    client
        .restore_table_to_point_in_time()
        .source_table_name(damaged_table)
        .target_table_name(&table)
        .restore_date_time(DateTime::from(restore_point))
        .send()
        .await?;
    client.wait_until_table_exists().table_name(&table).wait(RESTORE_TIMEOUT).await?;
    reapply_settings(client, &source, &table).await?;
    let (carried_over, needs_manual_repair) =
        copy_newer_orders(client, damaged_table, &table, restore_point, deployed_at).await?;
    switch_shop_to_table(client, damaged_table, &table).await?;
    back_up_and_delete(client, damaged_table).await?;
    Ok(Report { table, carried_over, needs_manual_repair })
}

async fn describe(client: &Client, table: &str) -> Result<TableDescription, StepError> {
    let answer = client.describe_table().table_name(table).send().await?;
    Ok(answer.table.ok_or("no description")?)
}

/// A restored table comes without tags, without point-in-time recovery and without deletion protection.
async fn reapply_settings(client: &Client, source: &TableDescription, table: &str) -> Result<(), StepError> {
    let pitr_enabled = PointInTimeRecoverySpecification::builder().point_in_time_recovery_enabled(true).build()?;
    client
        .update_continuous_backups()
        .table_name(table)
        .point_in_time_recovery_specification(pitr_enabled)
        .send()
        .await?;
    let tags = client.list_tags_of_resource().resource_arn(source.table_arn().unwrap_or_default()).send().await?;
    let restored = describe(client, table).await?;
    client.tag_resource().resource_arn(restored.table_arn().unwrap_or_default()).set_tags(tags.tags).send().await?;
    client
        .update_table()
        .table_name(table)
        .set_deletion_protection_enabled(source.deletion_protection_enabled)
        .send()
        .await?;
    client.wait_until_table_exists().table_name(table).wait(RESTORE_TIMEOUT).await?;
    Ok(())
}

/// Copies the orders placed after the deploy, and lists those placed between the restore point and the deploy.
async fn copy_newer_orders(
    client: &Client,
    damaged_table: &str,
    table: &str,
    restore_point: SystemTime,
    deployed_at: SystemTime,
) -> Result<(usize, Vec<String>), StepError> {
    let mut items = client
        .scan()
        .table_name(damaged_table)
        .filter_expression("placed >= :cut")
        .expression_attribute_values(":cut", AttributeValue::N(seconds(restore_point).to_string()))
        .consistent_read(true)
        .into_paginator()
        .items()
        .send();
    let (mut carried_over, mut needs_manual_repair) = (0, Vec::new());
    while let Some(item) = items.next().await {
        let item = item?;
        let placed_s = item.get("placed").and_then(|value| value.as_n().ok()?.parse::<u64>().ok());
        if placed_s >= Some(seconds(deployed_at)) {
            client.put_item().table_name(table).set_item(Some(item)).send().await?;
            carried_over += 1;
        } else {
            needs_manual_repair.extend(item.get("id").and_then(|id| id.as_s().ok()).cloned());
        }
    }
    needs_manual_repair.sort();
    Ok((carried_over, needs_manual_repair))
}

/// Points the shop at the restored table, unless it was switched to a third table. The update is idempotent, because
/// the SDK retries after a lost response.
async fn switch_shop_to_table(client: &Client, damaged_table: &str, table: &str) -> Result<(), StepError> {
    client
        .update_item()
        .table_name(SETTINGS_TABLE)
        .key("id", text("orders"))
        .update_expression("SET #table = :restored")
        .condition_expression("#table IN (:damaged, :restored)")
        .expression_attribute_names("#table", "table")
        .expression_attribute_values(":restored", text(table))
        .expression_attribute_values(":damaged", text(damaged_table))
        .send()
        .await?;
    Ok(())
}

/// Keeps the damaged table as evidence, in a backup, and deletes it.
async fn back_up_and_delete(client: &Client, damaged_table: &str) -> Result<(), StepError> {
    client.create_backup().table_name(damaged_table).backup_name("evidence").send().await?;
    client.update_table().table_name(damaged_table).deletion_protection_enabled(false).send().await?;
    client.wait_until_table_exists().table_name(damaged_table).wait(RESTORE_TIMEOUT).await?;
    client.delete_table().table_name(damaged_table).send().await?;
    client.wait_until_table_not_exists().table_name(damaged_table).wait(RESTORE_TIMEOUT).await?;
    Ok(())
}

/// Wraps a string in an attribute value.
pub fn text(value: &str) -> AttributeValue {
    AttributeValue::S(value.to_owned())
}
