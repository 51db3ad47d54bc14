//! A restore drill's access to DynamoDB, AWS Backup and S3. Its requests can read anything, but change only the table
//! that it restored (its copy) and the S3 folder that it exports to.
//!
//! The *ledger* lists the resources that the drill has or may have created, which the clean-up deletes. The *guard*,
//! [`GuardedTarget`], wraps the connection and protects every other resource.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use lookback_client::ledger::{GuardedTarget, Ledger, Resource};
use lookback_client::listing::{ListError, Listing};
use lookback_client::pagination::Cursors;
use lookback_client::retry::Backoff;
use lookback_client::s3::{Buckets, S3Error};
use lookback_client::wait::Wait;
use lookback_client::{Answer, Caller, Request, Target, Unreachable, aws_backup};
use lookback_command::CommandError;
use lookback_export_files::table::PATIENCE;
use serde_json::{Value, json};

use crate::json::{JsonPointerExt, with_member};

/// The pause between polls, as a fraction of the time waited so far. This bounds the relative error of a measured
/// duration.
const PAUSE_FRACTION: f64 = 0.05;
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// How many pauses of [`PAUSE_MIN`] precede a deadline. Together they exceed [`PAUSE_MAX`], so no long pause passes it.
const SHORT_PAUSES: u32 = 24;
/// DescribeTable may briefly fail to find a new table (TABLE-002). A copy or a job that is missing for this long counts
/// as gone.
pub const VISIBILITY_DELAY_S_MAX: f64 = 120.0;

/// How long a copy that DescribeTable has never shown is awaited. DynamoDB documents no bound for that delay.
const FIRST_SIGHT_S_MAX: f64 = 1_800.0;

/// Distinguishes a table that is gone from one that DescribeTable does not show yet, or has missed for a moment.
pub struct Sightings {
    is_seen: bool,
    missing_since_s: Option<f64>,
}

impl Sightings {
    pub fn new(is_seen: bool) -> Self {
        Self { is_seen, missing_since_s: None }
    }

    /// The table's description, or `None` while it may still appear. Fails once it has been missing for too long.
    pub async fn look(&mut self, service: &Service, name: &str) -> Result<Option<Value>, CommandError> {
        if let Some(table) = service.table(name).await? {
            *self = Self::new(true);
            return Ok(Some(table));
        }
        let now_s = service.now().await?;
        let missing_s = now_s - *self.missing_since_s.get_or_insert(now_s);
        match self.is_seen {
            true if missing_s > VISIBILITY_DELAY_S_MAX => Err(CommandError(format!(
                "the copy {name} has disappeared: its restore failed, or it has been deleted"
            ))),
            false if missing_s > FIRST_SIGHT_S_MAX => Err(CommandError(format!(
                "the restore was accepted, but DescribeTable has not found {name} in {} minutes; run the drill again",
                FIRST_SIGHT_S_MAX / 60.0
            ))),
            _ => Ok(None),
        }
    }
}

/// A client for one drill. It refuses to send a request that would change something that the drill did not create.
#[derive(Clone)]
pub struct Service {
    /// Its ledger holds what the clean-up has to delete.
    pub target: Arc<GuardedTarget>,
    /// The unguarded target. It is used only by [`Self::is_beside`], never for requests.
    inner: Arc<dyn Target>,
    /// The name of the drill and of its copy.
    pub copy_name: String,
    /// The timeout of [`Self::poll`].
    wait_max: Duration,
    /// How long a request is repeated while the service fails.
    pub patience: Duration,
}

/// Whether a request only reads, or affects only the table or S3 folder called `name`. Only the ledger sends deletions.
fn is_allowed(name: &str, operation: &str, body: &Value) -> bool {
    let resource_pointer = match operation {
        "RestoreTableToPointInTime" | "RestoreTableFromBackup" => "/TargetTableName",
        "StartRestoreJob" => "/Metadata/targetTableName",
        "ExportTableToPointInTime" => "/S3Prefix",
        "TagResource" => "/ResourceArn",
        _ => {
            return ["Describe", "List", "Get", "Query"].iter().any(|verb| operation.starts_with(verb));
        }
    };
    !name.is_empty() && body.text(resource_pointer).rsplit('/').next() == Some(name)
}

/// Returns the body of a successful response, and turns any other response into an error.
pub fn require_success(operation: &str, answer: Answer) -> Result<Value, CommandError> {
    match answer.json {
        Some(body) if answer.raw.status == 200 => Ok(body),
        _ if answer.not_implemented().is_some() => {
            Err(CommandError(format!("the service does not implement {operation}")))
        }
        _ => Err(CommandError(format!("{operation} failed: {}", answer.outline()))),
    }
}

/// Whether a quota of the account rejects a restore or an export for now.
pub fn is_over_quota(answer: &Answer) -> bool {
    answer.error() == Some("LimitExceededException")
}

pub fn unless_over_quota(answer: Answer) -> Option<Answer> {
    Some(answer).filter(|it| !is_over_quota(it))
}

impl Service {
    /// A client for the drill with this name, with an empty ledger.
    pub fn new(target: Arc<dyn Target>, name: &str, wait_max: Duration) -> Self {
        Self {
            target: Arc::new(GuardedTarget::new(target.clone(), Ledger::new(name))),
            inner: target,
            copy_name: name.to_owned(),
            wait_max,
            patience: PATIENCE.min(wait_max),
        }
    }

    /// A client that retries only briefly, for requests that the drill can do without. An emulator may always respond
    /// to those with HTTP 500.
    pub fn impatient(&self) -> Self {
        Self { patience: Duration::ZERO, ..self.clone() }
    }

    /// Whether both clients are for the same account and region.
    pub fn is_beside(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.inner, &other.inner)
    }

    pub fn region(&self) -> &str {
        &self.target.describe().identities.region
    }

    pub fn is_aws(&self) -> bool {
        self.target.describe().name == "aws"
    }

    pub fn backoff(&self) -> Backoff {
        Backoff::default().with_patience(self.patience)
    }

    /// The drill's own copy, as an entry of the ledger.
    pub fn copy(&self) -> Resource {
        Resource::Table(Caller::Own, self.copy_name.clone())
    }

    /// Whether a request for the copy has succeeded, or may have.
    pub fn may_have_copy(&self) -> bool {
        self.may_have(&self.copy())
    }

    pub fn may_have(&self, resource: &Resource) -> bool {
        self.target.ledger().remaining().any(|it| it == resource)
    }

    /// Enters the copy in the ledger, so that the clean-up looks for it.
    pub fn note_possible_copy(&self) {
        self.target.ledger().note_possible(self.copy());
    }

    pub fn adopt(&self, resource: Resource) {
        self.target.ledger().adopt(resource);
    }

    /// Sends a request if it is allowed, and returns the response, even an error response.
    pub async fn send(&self, operation: &str, body: &Value) -> Result<Answer, CommandError> {
        if !is_allowed(&self.copy_name, operation, body) {
            return Err(CommandError(format!(
                "{operation} was not sent, because it would change something other than the drill's copy"
            )));
        }
        self.send_unchecked(operation, body).await
    }

    /// Like [`Self::send`], but without [`is_allowed`], for a change that the user has asked for. The guard still
    /// applies.
    pub async fn send_unchecked(&self, operation: &str, body: &Value) -> Result<Answer, CommandError> {
        let request = match aws_backup::is_operation(operation) {
            true => aws_backup::request(operation, body),
            false => Request::of(operation, body),
        };
        let answer = self.backoff().send(self.target.as_ref(), &request).await;
        answer.map(Answer::new).map_err(|error| CommandError(format!("{operation} failed: {error}")))
    }

    /// Like [`Self::send`], but returns the body, and fails on an error response.
    pub async fn call(&self, operation: &str, body: Value) -> Result<Value, CommandError> {
        require_success(operation, self.send(operation, &body).await?)
    }

    /// As [`Self::call`], but the error for a missing resource or policy gives `None`.
    pub async fn find(&self, operation: &str, body: Value) -> Result<Option<Value>, CommandError> {
        let not_found_code = match operation {
            "GetResourcePolicy" => "PolicyNotFoundException",
            _ => "ResourceNotFoundException",
        };
        let answer = self.send(operation, &body).await?;
        (answer.error() != Some(not_found_code)).then(|| require_success(operation, answer)).transpose()
    }

    /// A table's description, or `None` if it does not exist.
    pub async fn table(&self, name: &str) -> Result<Option<Value>, CommandError> {
        let request = json!({ "TableName": name });
        let found = self.find("DescribeTable", request).await?;
        Ok(found.map(|found| found.at("/Table").clone()))
    }

    /// As [`Self::table`], but looks twice: DescribeTable may miss a table that was just created (TABLE-002).
    pub async fn table_or_soon(&self, name: &str) -> Result<Option<Value>, CommandError> {
        if let Some(table) = self.table(name).await? {
            return Ok(Some(table));
        }
        self.wait(Duration::from_secs(5)).await?;
        self.table(name).await
    }

    /// The first page of a Query that has items, or else the last. An empty page with a cursor does not end a Query.
    pub async fn query(&self, mut request: Value) -> Result<Value, CommandError> {
        let mut cursors = Cursors::default();
        loop {
            let page = self.call("Query", request.clone()).await?;
            match cursors.follow(page.get("LastEvaluatedKey"), 0) {
                Ok(Some(key)) if page.list("/Items").is_empty() => {
                    request = with_member(request, "ExclusiveStartKey", key);
                }
                _ => return Ok(page),
            }
        }
    }

    /// The entries of all pages of a listing. `None` if the service does not implement it.
    pub async fn list(&self, listing: Listing, body: Value) -> Result<Option<Vec<Value>>, CommandError> {
        match listing.read(self.target.as_ref(), Caller::Own, body, &self.backoff()).await {
            Err(ListError::Unsupported(_)) => Ok(None),
            listed => listed.map(Some).map_err(|error| CommandError(error.to_string())),
        }
    }

    /// The tags of the table with this description. `None` if the service does not implement ListTagsOfResource.
    pub async fn tags(&self, table: &Value) -> Result<Option<Vec<Value>>, CommandError> {
        let listing = Listing::with_token("ListTagsOfResource", "Tags");
        self.list(listing, json!({ "ResourceArn": table.at("/TableArn") })).await
    }

    /// The response to GetResourcePolicy, or `None` if the table has no policy.
    pub async fn policy(&self, arn: &str) -> Result<Option<Value>, CommandError> {
        let request = json!({ "ResourceArn": arn });
        self.find("GetResourcePolicy", request).await
    }

    /// Sends a request to S3, and repeats it after transient failures.
    pub async fn s3<'a, T>(
        &'a self,
        request: impl Fn(&'a dyn Buckets) -> BoxFuture<'a, Result<T, S3Error>>,
    ) -> Result<T, S3Error> {
        let unknown = || S3Error::Refused("the service's S3 is not known; give --s3-endpoint".to_owned());
        let (buckets, mut backoff) = (self.target.buckets().ok_or_else(unknown)?, self.backoff());
        loop {
            match request(buckets).await {
                Err(error) if backoff.retries_s3(&error).await => {}
                result => return result,
            }
        }
    }

    /// Sends a request to the service's clock, which is down when the service is.
    async fn clock<'a, T>(
        &self,
        request: impl Fn() -> BoxFuture<'a, Result<T, Unreachable>>,
    ) -> Result<T, CommandError> {
        let mut backoff = self.backoff();
        loop {
            match request().await {
                Err(error) if backoff.retries_unanswered(&error).await => {}
                result => return result.map_err(|error| CommandError(error.to_string())),
            }
        }
    }

    /// The service's time, in seconds since the Unix epoch.
    pub async fn now(&self) -> Result<f64, CommandError> {
        self.clock(|| self.target.now()).await
    }

    /// Lets time pass for the service: advances an emulator's virtual clock, and otherwise sleeps.
    pub async fn wait(&self, time: Duration) -> Result<(), CommandError> {
        self.clock(|| self.target.wait(time)).await
    }

    /// A wait of at most `--max-wait`.
    pub fn new_wait(&self) -> Wait {
        Wait::new(self.wait_max).with_pauses(PAUSE_MIN, PAUSE_FRACTION, PAUSE_MAX)
    }

    /// Calls `check` until it gives a value. `description` completes "gave up waiting for" in the timeout error.
    pub async fn poll<T>(
        &self,
        description: &str,
        check: impl AsyncFnMut() -> Result<Option<T>, CommandError>,
    ) -> Result<T, CommandError> {
        self.poll_around(None, description, check).await
    }

    /// As [`Self::poll`], with short pauses before `deadline_s` and a call just after it, to show whether the deadline
    /// was met.
    pub async fn poll_around<T>(
        &self,
        deadline_s: Option<f64>,
        description: &str,
        mut check: impl AsyncFnMut() -> Result<Option<T>, CommandError>,
    ) -> Result<T, CommandError> {
        let (mut wait, mut short_pauses) = (self.new_wait(), 0);
        loop {
            if let Some(found) = check().await? {
                return Ok(found);
            }
            if let Some(deadline_s) = deadline_s.filter(|_| short_pauses <= SHORT_PAUSES) {
                let left_s = deadline_s - self.now().await?;
                if (0.0..(PAUSE_MIN * SHORT_PAUSES).as_secs_f64()).contains(&left_s) {
                    short_pauses += 1;
                    self.wait(Duration::from_secs_f64(left_s + 0.001).min(PAUSE_MIN)).await?;
                    continue;
                }
            }
            wait.pause(self.target.as_ref()).await.map_err(|timed_out| {
                CommandError(format!("gave up waiting for {description} {timed_out}; raise --max-wait"))
            })?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_copy_can_be_changed() {
        assert!(is_allowed("copy", "TagResource", &json!({ "ResourceArn": "arn:table/copy" })));
        for operation in [
            "DeleteTable",
            "TagResource",
            "PutItem",
            "UpdateTable",
            "DeleteBackup",
            "RestoreTableFromBackup",
            "StartRestoreJob",
            "DeleteRecoveryPoint",
            "DeleteBackupVault",
            "PutRestoreValidationResult",
        ] {
            let body = json!({ "TableName": "orders", "ResourceArn": "arn:table/my-copy" });
            assert!(!is_allowed("copy", operation, &body) && !is_allowed("", operation, &body), "{operation}");
        }
    }
}
