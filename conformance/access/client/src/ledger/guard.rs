//! The *guard*: a wrapper around a service that keeps a run from changing anything that the run has not created.
//!
//! For example, a test case sends DeleteTable for `orders`, and expects ResourceNotFoundException. The run does not own
//! that name, so the guard first calls DescribeTable. If the user really has such a table, it is *foreign*, and the
//! request is not sent. The guard also records what the run creates in its [`Ledger`].

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::{Value, json};

use super::reach::{self, Reached};
use super::{Ledger, NOT_SENT, Resource, is_legal_name, is_not_found, is_noted, table_name};
use crate::in_flight::InFlight;
use crate::listing::{ListError, Listing};
use crate::retry::Backoff;
use crate::s3::S3Error;
use crate::wrapper::{S3Action, S3Reply, S3Request};
use crate::{Answer, Caller, RawAnswer, Request, Target, Unreachable, retry};

/// A key prefix that matches nothing, for a listing that only tests whether a bucket exists.
const UNUSED_KEY_PREFIX: &str = "lookback-guard/";

/// A target that enters what it creates into a [`Ledger`], and sends no request that could change or delete something
/// foreign.
pub struct GuardedTarget {
    inner: Arc<dyn Target>,
    ledger: Arc<Mutex<Ledger>>,
    in_flight: InFlight,
}

impl GuardedTarget {
    /// Wraps a target.
    pub fn new(inner: Arc<dyn Target>, ledger: Ledger) -> Self {
        Self { inner, ledger: Arc::new(Mutex::new(ledger)), in_flight: InFlight::default() }
    }

    /// The ledger. To clean up, take a copy: deletions that are sent through this target also reach the original.
    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for the requests whose responses may still add to the ledger, for at most `limit`.
    pub async fn wait_until_idle(&self, limit: Duration) {
        self.in_flight.wait_until_idle(limit).await;
    }

    /// Fails if the request is not understood, or would harm an existing resource that is not the run's. Requests for
    /// missing resources pass, because test cases send those on purpose.
    async fn check(&self, request: &Request) -> Result<(), Unreachable> {
        let (operation, caller) = (&request.operation, request.caller);
        let reached = reach::of(request).map_err(|why| {
            Unreachable::NotSent(format!(
                "{NOT_SENT}: {operation} could change something that this run has not created, because {why}"
            ))
        })?;
        for reached in reached {
            let (resource, is_foreign) = match reached {
                Reached::Table(name) => {
                    (Resource::Table(caller, table_name(&name).to_owned()), self.is_foreign_table(caller, &name).await?)
                }
                Reached::AnyTable(words) => match self.foreign_table_among(caller, &words).await {
                    Ok(None) => continue,
                    Ok(Some(table)) => (table, true),
                    Err(error) => {
                        return Err(Unreachable::NotSent(format!(
                            "{NOT_SENT}: {operation} is malformed, and the tables that it could change cannot be listed: {error}"
                        )));
                    }
                },
                Reached::Backup(arn) => {
                    let is_foreign = self.is_foreign_backup(caller, &arn).await?;
                    (Resource::Backup(caller, arn), is_foreign)
                }
                Reached::Files { bucket, prefix } => {
                    let is_foreign = self.is_foreign_destination(&bucket, &prefix).await;
                    (Resource::Bucket(bucket), is_foreign)
                }
            };
            if is_foreign {
                return Err(refusal(operation.name(), &resource));
            }
        }
        Ok(())
    }

    async fn is_foreign_table(&self, caller: Caller, given: &str) -> Result<bool, Unreachable> {
        let name = table_name(given);
        if self.ledger().owns(&Resource::Table(caller, name.into())) {
            return Ok(false);
        }
        let describe = |name: &str| Request { caller, ..Request::of("DescribeTable", &json!({ "TableName": name })) };
        // Test cases send illegal names on purpose. Such a table exists only if the emulator describes it successfully.
        if !is_legal_name(name) {
            let answer = self.inner.call(&describe(name)).await;
            return Ok(answer.is_ok_and(|it| it.status == 200));
        }
        // A service may take an ARN in one operation and not in another.
        for spelling in BTreeSet::from([name, given]) {
            let answer = retry::call(self.inner.as_ref(), &describe(spelling)).await?;
            let exists = match existence(&answer) {
                Some(exists) => exists,
                None => self.may_list(Listing::TABLES, caller, "", name).await,
            };
            if exists {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn foreign_table_among(
        &self,
        caller: Caller,
        words: &BTreeSet<String>,
    ) -> Result<Option<Resource>, ListError> {
        let backoff = Backoff::default();
        let listed = Listing::TABLES.read(self.inner.as_ref(), caller, json!({}), &backoff).await?;
        let names = listed.iter().filter_map(Value::as_str).filter(|it| !it.is_empty() && words.contains(*it));
        let mut tables = names.map(|name| Resource::Table(caller, name.to_owned()));
        Ok(tables.find(|table| !self.ledger().owns(table)))
    }

    async fn is_foreign_backup(&self, caller: Caller, arn: &str) -> Result<bool, Unreachable> {
        if self.ledger().owns(&Resource::Backup(caller, arn.into())) {
            return Ok(false);
        }
        let describe = Request { caller, ..Request::of("DescribeBackup", &json!({ "BackupArn": arn })) };
        let answer = retry::call(self.inner.as_ref(), &describe).await?;
        let names = ["SourceTableDetails/TableName", "BackupDetails/BackupName"]
            .map(|it| answer.at(&format!("/BackupDescription/{it}"))?.as_str());
        let mut names = names.into_iter().flatten();
        Ok(match existence(&answer) {
            Some(exists) => exists && !names.any(|name| self.ledger().is_own_name(name)),
            None => self.may_list(Listing::BACKUPS, caller, "/BackupArn", arn).await,
        })
    }

    /// Whether a listing has an entry with this name at `pointer`, or cannot be read.
    async fn may_list(&self, listing: Listing, caller: Caller, pointer: &str, name: &str) -> bool {
        let backoff = Backoff::default();
        let listed = listing.read(self.inner.as_ref(), caller, json!({}), &backoff);
        let has_name = |entry: &Value| entry.pointer(pointer).is_some_and(|it| it == name);
        match listed.await {
            Ok(entries) => entries.iter().any(has_name),
            Err(error) => !matches!(error, ListError::Unsupported(_)),
        }
    }

    /// Whether an export would write into a bucket that exists, and outside the run's folders.
    async fn is_foreign_destination(&self, bucket: &str, prefix: &str) -> bool {
        if self.owns_files(bucket, prefix) {
            return false;
        }
        // A lenient service could find a bucket in an ARN or a path.
        let name = bucket.rsplit(':').next().unwrap_or(bucket);
        let name = name.split('/').find(|it| !it.is_empty()).unwrap_or(name);
        if !is_legal_name(name) {
            return false;
        }
        let listing = S3Request { action: S3Action::List, bucket: name, key: UNUSED_KEY_PREFIX };
        match listing.send(self.inner.as_ref()).await {
            Ok(_) => true,
            Err(S3Error::Missing(_)) => false,
            Err(_) => name == bucket,
        }
    }

    async fn call_guarded(&self, request: &Request) -> Result<RawAnswer, Unreachable> {
        self.check(request).await?;
        if !is_noted(reach::operation(request)) {
            return self.inner.call(request).await;
        }
        // In a task of its own, the call reaches the ledger even if its caller is cancelled.
        let (inner, ledger, request) = (self.inner.clone(), self.ledger.clone(), request.clone());
        let in_flight = self.in_flight.enter();
        let call = tokio::spawn(async move {
            let _in_flight = in_flight;
            let answer = inner.call(&request).await.map(Answer::new);
            let was_not_served = |error: &Unreachable| match error {
                Unreachable::Refused(_) => true,
                // A foreign move of the clock is noticed after the response.
                Unreachable::Clock(_) => false,
                _ => !error.is_transient(),
            };
            if !answer.as_ref().is_err_and(was_not_served) {
                let mut ledger = ledger.lock().unwrap_or_else(PoisonError::into_inner);
                ledger.note(&request, answer.as_ref().ok());
            }
            answer.map(|answer| answer.raw)
        });
        crate::in_flight::response_of(call).await
    }

    /// Whether the bucket is the run's, or the folder in which the key lies.
    fn owns_files(&self, bucket: &str, key: &str) -> bool {
        let holds_key = |resource: &Resource| {
            matches!(resource, Resource::Folder { bucket: name, prefix }
                if name == bucket && key.starts_with(prefix))
        };
        // In a URL or a file's path, `..` leads out of the folder and the bucket.
        let escapes = key.split(['/', '\\']).any(|part| part == "..");
        let ledger = self.ledger();
        (ledger.owns(&Resource::Bucket(bucket.to_owned())) || ledger.adopted.iter().any(holds_key))
            && !bucket.contains(['/', '\\'])
            && !escapes
    }
}

/// Whether the resource may exist that a Describe operation has asked for. `None` if the response does not say: an
/// emulator may crash on a name that it does not know.
fn existence(answer: &Answer) -> Option<bool> {
    let error = answer.error().unwrap_or_default();
    if is_not_found(answer) || error == "ValidationException" {
        return Some(false);
    }
    let is_withheld = answer.is_throttle() || error == "InternalServerError" || error.starts_with("AccessDenied");
    (answer.is_ok() || is_withheld).then_some(true)
}

fn refusal(operation: &str, resource: &Resource) -> Unreachable {
    Unreachable::NotSent(format!("{NOT_SENT}: {operation} would change {resource}, which this run has not created"))
}

impl crate::wrapper::Wrapper for GuardedTarget {
    fn inner(&self) -> &dyn Target {
        self.inner.as_ref()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(self.call_guarded(request))
    }

    fn s3<'a>(&'a self, request: S3Request<'a>) -> BoxFuture<'a, Result<S3Reply, S3Error>> {
        Box::pin(async move {
            let bucket = Resource::Bucket(request.bucket.to_owned());
            if !request.is_read() && !self.owns_files(request.bucket, request.key) {
                return Err(refusal("the request", &bucket).into());
            }
            // S3 also accepts the creation of a bucket that the account already has, so only the name's prefix, and not
            // a successful response, proves that the bucket is the run's.
            let creates = matches!(request.action, S3Action::Create);
            let removes = matches!(request.action, S3Action::Remove);
            if creates {
                self.ledger().note_possible(bucket.clone());
            }
            let reply = request.send(self.inner.as_ref()).await;
            if (removes && reply.is_ok()) || (creates && matches!(reply, Err(S3Error::NoS3(_)))) {
                self.ledger().release(&bucket);
            }
            reply
        })
    }
}

crate::target_from_wrapper!(GuardedTarget);
