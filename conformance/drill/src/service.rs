//! A restore drill's access to DynamoDB and S3. Its DynamoDB requests can read anything, but change only the table that it
//! restored (its copy) and the S3 folder that it exports to.

use std::sync::Arc;
use std::time::{Duration, Instant};

use lookback_client::pagination::Cursors;
use lookback_client::s3::Buckets;
use lookback_client::{Answer, Target};
use lookback_command::CommandError;
use lookback_verify_export::table::send;
use serde_json::{Value, json};

use crate::json::{JsonPointerExt, with_member};

/// The pause between polls, as a fraction of the time waited so far. This bounds the relative error of a measured duration.
const PAUSE_FRACTION: f64 = 0.05;
const PAUSE_S_MIN: f64 = 0.5;
const PAUSE_S_MAX: f64 = 10.0;
/// How many seconds of polling are simulated by advancing an emulator's clock alone. After that, polls also sleep in real time.
const FAST_FORWARD_S_MAX: f64 = 1_900.0;
/// How many polls in a row may fail.
const POLL_FAILURES_MAX: u32 = 3;

/// A client for one drill. It refuses to send a DynamoDB request that would change something that the drill did not create.
#[derive(Clone)]
pub struct Service {
    pub target: Arc<dyn Target>,
    /// The name of the drill and of its copy.
    pub copy_name: String,
    /// The timeout of [`Self::poll`].
    pub wait_max: Duration,
}

/// Whether a request only reads, or affects only the table or S3 folder called `name`.
fn is_allowed(name: &str, operation: &str, body: &Value) -> bool {
    let resource_pointer = match operation {
        "RestoreTableToPointInTime" | "RestoreTableFromBackup" => "/TargetTableName",
        "ExportTableToPointInTime" => "/S3Prefix",
        "TagResource" => "/ResourceArn",
        "DeleteTable" => "/TableName",
        _ => {
            return ["Describe", "List", "Get", "Query"]
                .iter()
                .any(|verb| operation.starts_with(verb));
        }
    };
    !name.is_empty() && body.text(resource_pointer).rsplit('/').next() == Some(name)
}

/// Returns the body of a successful response, and turns any other response into an error.
pub fn require_success(operation: &str, answer: Answer) -> Result<Value, CommandError> {
    match answer.json {
        Some(body) if answer.raw.status == 200 => Ok(body),
        _ if answer.not_implemented().is_some() => Err(CommandError(format!(
            "the service does not implement {operation}"
        ))),
        _ => Err(CommandError(format!(
            "{operation} failed: {}",
            answer.outline()
        ))),
    }
}

impl Service {
    /// Sends a request if it is allowed, and returns the response, even an error response.
    pub async fn send(&self, operation: &str, body: &Value) -> Result<Answer, CommandError> {
        if !is_allowed(&self.copy_name, operation, body) {
            return Err(CommandError(format!(
                "{operation} was not sent, because it would change something other than the drill's copy"
            )));
        }
        send(self.target.as_ref(), operation, body)
            .await
            .map(Answer::new)
    }

    /// Like [`Self::send`], but returns the body, and fails on an error response.
    pub async fn call(&self, operation: &str, body: Value) -> Result<Value, CommandError> {
        require_success(operation, self.send(operation, &body).await?)
    }

    /// As [`Self::call`], but the error `not_found_code` gives `None`.
    pub async fn find(
        &self,
        operation: &str,
        body: Value,
        not_found_code: &str,
    ) -> Result<Option<Value>, CommandError> {
        let answer = self.send(operation, &body).await?;
        (answer.error() != Some(not_found_code))
            .then(|| require_success(operation, answer))
            .transpose()
    }

    /// A table's description, or `None` if it does not exist.
    pub async fn table(&self, name: &str) -> Result<Option<Value>, CommandError> {
        let found = self
            .find(
                "DescribeTable",
                json!({ "TableName": name }),
                "ResourceNotFoundException",
            )
            .await?;
        Ok(found.map(|found| found.at("/Table").clone()))
    }

    /// Reads all pages of a listing, and concatenates the arrays at the JSON pointer `elements`. `None` if the service does not
    /// implement the operation.
    pub async fn list(
        &self,
        operation: &str,
        mut body: Value,
        elements: &str,
    ) -> Result<Option<Vec<Value>>, CommandError> {
        let (cursor_pointer, cursor_parameter) = match operation {
            "ListTables" => ("/LastEvaluatedTableName", "ExclusiveStartTableName"),
            _ => ("/NextToken", "NextToken"),
        };
        let (mut all, mut cursors) = (Vec::new(), Cursors::default());
        loop {
            let answer = self.send(operation, &body).await?;
            if answer.not_implemented().is_some() {
                return Ok(None);
            }
            let page = require_success(operation, answer)?;
            all.extend_from_slice(page.list(elements));
            if page.at(cursor_pointer).is_null() || page.at(cursor_pointer) == "" {
                return Ok(Some(all));
            }
            cursors
                .advance_within_limits(page.at(cursor_pointer), all.len())
                .map_err(|pagination_error| {
                    CommandError(format!("{operation} returns {pagination_error}"))
                })?;
            body = with_member(body, cursor_parameter, page.at(cursor_pointer).clone());
        }
    }

    /// The tags of the table with this description. `None` if the service does not implement ListTagsOfResource.
    pub async fn tags(&self, table: &Value) -> Result<Option<Vec<Value>>, CommandError> {
        self.list(
            "ListTagsOfResource",
            json!({ "ResourceArn": table.at("/TableArn") }),
            "/Tags",
        )
        .await
    }

    /// The S3 client. Unlike [`Self::send`], it does not restrict what is changed.
    pub fn buckets(&self) -> Result<&dyn Buckets, CommandError> {
        self.target.buckets().ok_or_else(|| {
            CommandError("the service's S3 is not known; give --s3-endpoint".to_owned())
        })
    }

    /// The service's time, in seconds since the Unix epoch.
    pub async fn now(&self) -> Result<f64, CommandError> {
        self.target
            .now()
            .await
            .map_err(|error| CommandError(error.to_string()))
    }

    /// Lets time pass for the service: advances an emulator's virtual clock, and otherwise sleeps.
    pub async fn wait(&self, time: Duration) -> Result<(), CommandError> {
        self.target
            .wait(time)
            .await
            .map_err(|error| CommandError(error.to_string()))
    }

    /// Calls `check` until it gives a value. `description` completes "gave up waiting for" in the timeout error.
    pub async fn poll<T>(
        &self,
        description: &str,
        mut check: impl AsyncFnMut() -> Result<Option<T>, CommandError>,
    ) -> Result<T, CommandError> {
        let (started, mut waited_s, mut failures) = (Instant::now(), 0.0_f64, 0);
        loop {
            match check().await {
                Ok(Some(found)) => return Ok(found),
                Ok(None) => failures = 0,
                Err(error) if failures + 1 >= POLL_FAILURES_MAX => return Err(error),
                Err(_) => failures += 1,
            }
            if waited_s.max(started.elapsed().as_secs_f64()) >= self.wait_max.as_secs_f64() {
                return Err(CommandError(format!(
                    "gave up waiting for {description} after {} s; raise --max-wait",
                    self.wait_max.as_secs()
                )));
            }
            let pause_s = (waited_s * PAUSE_FRACTION).clamp(PAUSE_S_MIN, PAUSE_S_MAX);
            self.wait(Duration::from_secs_f64(pause_s)).await?;
            waited_s += pause_s;
            if waited_s > FAST_FORWARD_S_MAX && self.target.describe().movable_clock {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_copy_can_be_changed() {
        assert!(is_allowed(
            "copy",
            "DeleteTable",
            &json!({ "TableName": "copy" })
        ));
        for operation in [
            "DeleteTable",
            "TagResource",
            "PutItem",
            "UpdateTable",
            "DeleteBackup",
            "RestoreTableFromBackup",
        ] {
            let body = json!({ "TableName": "orders", "ResourceArn": "arn:table/my-copy" });
            assert!(
                !is_allowed("copy", operation, &body) && !is_allowed("", operation, &body),
                "{operation}"
            );
        }
    }
}
