//! Takes time to live through its life, on a table of its own: expiry times are renewed, and it is disabled and enabled
//! again.
//!
//! The checker lets any item vanish whose time has passed, since a history does not show when a service stops deleting.
//! So this client compares the items itself.

use lookback_protocol::error::ErrorCode::{self, ResourceInUseException, ValidationException};
use lookback_protocol::time::{DAY_US, HOUR_US, SECOND_US};
use lookback_protocol::value::AttributeValue;
use lookback_protocol::wire::Operation;
use serde_json::{Value, json};

use super::client::{Client, merged};
use super::coverage::CoveragePoint;
use crate::runtime::{now_us, sleep_us};

const TABLE: &str = "expiring";
/// An item that expires within a day is gone after this time (TTL-006).
const DELETION_US: i64 = 3 * DAY_US + HOUR_US;

/// The expiry time that lies this many days ahead.
fn in_days(days: i64) -> Value {
    json!({ "N": ((now_us() + days * DAY_US) / SECOND_US).to_string() })
}

impl Client {
    pub async fn check_life_of_expiry(&self) -> Option<()> {
        let definition = json!({
            "TableName": TABLE,
            "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
            "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
            "BillingMode": "PAY_PER_REQUEST",
        });
        self.call_recorded_once(Operation::CreateTable, &definition, &[ResourceInUseException], &json!({})).await?;
        self.wait_until_active(TABLE).await?;
        self.switch_expiry(true).await?;
        for (key, days) in [
            ("due", 1),
            ("forward", 300),
            ("overdue", 0),
            ("put", 1),
            ("removed", 1),
            ("updated", 1),
            ("years-overdue", -4 * 365),
            ("too-old", -6 * 365),
        ] {
            self.put_expiring(key, days).await?;
        }
        let text = json!({ "S": (now_us() / SECOND_US).to_string() });
        let input = json!({ "Item": { "pk": { "S": "text" }, "expires_s": text } });
        self.call_on_table(Operation::PutItem, input, &[]).await?;
        // Often before the deletion of the item that has already expired.
        sleep_us(self.rng.between(0, HOUR_US / 3)).await;
        for (key, days) in [("forward", 1), ("overdue", 300), ("put", 300)] {
            self.put_expiring(key, days).await?;
        }
        let renewal =
            json!({ "UpdateExpression": "SET expires_s = :at", "ExpressionAttributeValues": { ":at": in_days(300) } });
        for (key, update) in [("removed", json!({ "UpdateExpression": "REMOVE expires_s" })), ("updated", renewal)] {
            let input = merged(json!({ "Key": { "pk": { "S": key } } }), update);
            self.call_on_table(Operation::UpdateItem, input, &[]).await?;
        }
        let kept = ["overdue", "put", "removed", "text", "too-old", "updated"];
        let message = "time to live does not delete exactly the items whose latest time is a number of the past five years (TTL-005)";
        self.expect_after_deletions(&kept, message).await?;

        self.put_expiring("while-off", 1).await?;
        self.switch_expiry(false).await?;
        let message = "an item expires while time to live is disabled (TTL-001)";
        self.expect_after_deletions(&[&kept[..], &["while-off"]].concat(), message).await?;

        self.switch_expiry(true).await?;
        let message = "an expired item stays after time to live was enabled again (TTL-006)";
        self.expect_after_deletions(&kept, message).await?;
        self.count(CoveragePoint::ExpiryRenewed);
        Some(())
    }

    async fn call_on_table(&self, operation: Operation, members: Value, allowed_errors: &[ErrorCode]) -> Option<()> {
        let input = merged(json!({ "TableName": TABLE }), members);
        self.call(operation, &input, allowed_errors).await.map(drop)
    }

    async fn switch_expiry(&self, is_enabled: bool) -> Option<()> {
        let input = json!({ "TimeToLiveSpecification": { "Enabled": is_enabled, "AttributeName": "expires_s" } });
        // A retry after a lost response finds the change already made.
        self.call_on_table(Operation::UpdateTimeToLive, input, &[ValidationException]).await
    }

    async fn put_expiring(&self, key: &str, days: i64) -> Option<()> {
        let input = json!({ "Item": { "pk": { "S": key }, "expires_s": in_days(days) } });
        self.call_on_table(Operation::PutItem, input, &[]).await
    }

    /// Waits until expired items must be gone, and compares the table's keys with these, which are sorted.
    async fn expect_after_deletions(&self, expected: &[&str], violation_message: &'static str) -> Option<()> {
        sleep_us(DELETION_US).await;
        let items = self.scan(TABLE).await?;
        let mut keys = Vec::from_iter(items.iter().filter_map(|item| match item.get("pk")? {
            AttributeValue::S(key) => Some(&**key),
            _ => None,
        }));
        keys.sort_unstable();
        let sides = [expected, &keys].map(|keys| format!("the items with the keys {}", keys.join(", ")));
        self.ensure(keys == expected, violation_message, TABLE, sides.each_ref().map(String::as_str))
    }
}
