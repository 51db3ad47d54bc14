//! Keeps a ledger below a command, where every request passes it.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::{BoxFuture, ready};
use serde_json::{Value, json};

use super::reach::{self, Reached};
use super::{Ledger, NOT_SENT, Resource, is_legal_name, is_not_found, is_noted, table_name};
use crate::in_flight::InFlight;
use crate::listing::{ListError, Listing};
use crate::retry::Backoff;
use crate::s3::{Buckets, FetchedObject, ListedObject, S3Error};
use crate::{Answer, Caller, Description, RawAnswer, Request, Target, Unreachable, retry};

/// Keeps the listing short that only asks whether a bucket exists.
const UNUSED_KEY_PREFIX: &str = "lookback-guard/";

/// A target that enters what it creates into a [`Ledger`], and sends no request that could change or delete something foreign.
pub struct GuardedTarget {
    inner: Arc<dyn Target>,
    ledger: Arc<Mutex<Ledger>>,
    in_flight: InFlight,
}

impl GuardedTarget {
    /// Wraps a target.
    pub fn new(inner: Arc<dyn Target>, ledger: Ledger) -> Self {
        Self {
            inner,
            ledger: Arc::new(Mutex::new(ledger)),
            in_flight: InFlight::default(),
        }
    }

    /// The ledger. To clean up, take a copy: deletions that are sent through this target also reach the original.
    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for the requests whose responses may still add to the ledger, for at most `limit`.
    pub async fn wait_until_idle(&self, limit: Duration) {
        self.in_flight.wait_until_idle(limit).await;
    }

    /// Fails if the request is not understood, or would harm an existing resource that is not the run's. One that does not
    /// exist cannot be harmed, and cases ask for such on purpose.
    async fn check(&self, request: &Request) -> Result<(), Unreachable> {
        let (operation, caller) = (&request.operation, request.caller);
        let reached = reach::of(request).map_err(|why| {
            Unreachable::Broken(format!(
                "{NOT_SENT}: {operation} could change something that this run has not created, because {why}"
            ))
        })?;
        for reached in reached {
            let (resource, is_foreign) = match reached {
                Reached::Table(name) => (
                    Resource::Table(caller, table_name(&name).to_owned()),
                    self.is_foreign_table(caller, &name).await?,
                ),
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
                return Err(refusal(operation, &resource));
            }
        }
        Ok(())
    }

    async fn is_foreign_table(&self, caller: Caller, given: &str) -> Result<bool, Unreachable> {
        let name = table_name(given);
        if self.ledger().owns(&Resource::Table(caller, name.into())) {
            return Ok(false);
        }
        let describe = |name: &str| Request {
            caller,
            ..Request::of("DescribeTable", &json!({ "TableName": name }))
        };
        // Cases send illegal names on purpose. Only an emulator that shows such a table has one.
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

    async fn is_foreign_backup(&self, caller: Caller, arn: &str) -> Result<bool, Unreachable> {
        if self.ledger().owns(&Resource::Backup(caller, arn.into())) {
            return Ok(false);
        }
        let describe = Request {
            caller,
            ..Request::of("DescribeBackup", &json!({ "BackupArn": arn }))
        };
        let answer = retry::call(self.inner.as_ref(), &describe).await?;
        let names = ["SourceTableDetails/TableName", "BackupDetails/BackupName"]
            .map(|it| answer.at(&format!("/BackupDescription/{it}"))?.as_str());
        let mut names = names.into_iter().flatten();
        Ok(match existence(&answer) {
            Some(exists) => exists && !names.any(|name| self.ledger().is_own_name(name)),
            None => {
                self.may_list(Listing::BACKUPS, caller, "/BackupArn", arn)
                    .await
            }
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
        if self.owns_files(bucket, Some(prefix)) {
            return false;
        }
        // A lenient service could find a bucket in an ARN or a path.
        let name = bucket.rsplit(':').next().unwrap_or(bucket);
        let name = name.split('/').find(|it| !it.is_empty()).unwrap_or(name);
        if !is_legal_name(name) {
            return false;
        }
        match self.s3(|s3| s3.list(name, UNUSED_KEY_PREFIX)).await {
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
            let was_not_served = |error: &Unreachable| {
                matches!(error, Unreachable::Refused(_)) || !error.is_transient()
            };
            if !answer.as_ref().is_err_and(was_not_served) {
                let mut ledger = ledger.lock().unwrap_or_else(PoisonError::into_inner);
                ledger.note(&request, answer.as_ref().ok());
            }
            answer.map(|answer| answer.raw)
        });
        call.await
            .unwrap_or_else(|error| Err(Unreachable::Broken(error.to_string())))
    }

    /// Runs a request on the target's S3.
    fn s3<'a, T: Send + 'a>(
        &'a self,
        request: impl FnOnce(&'a dyn Buckets) -> BoxFuture<'a, Result<T, S3Error>>,
    ) -> BoxFuture<'a, Result<T, S3Error>> {
        match self.inner.buckets() {
            Some(buckets) => request(buckets),
            None => Box::pin(ready(Err(S3Error::NoS3(self.describe().name.clone())))),
        }
    }

    /// Whether the bucket is the run's or, given a key, the folder of that object is.
    fn owns_files(&self, bucket: &str, key: Option<&str>) -> bool {
        let holds_key = |resource: &Resource| {
            matches!(resource, Resource::Folder { bucket: name, prefix }
                if name == bucket && key.is_some_and(|key| key.starts_with(prefix)))
        };
        // In a URL or a file's path, `..` leads out of the folder and the bucket.
        let escapes = key.is_some_and(|key| key.split(['/', '\\']).any(|part| part == ".."));
        let ledger = self.ledger();
        (ledger.owns(&Resource::Bucket(bucket.to_owned())) || ledger.adopted.iter().any(holds_key))
            && !bucket.contains(['/', '\\'])
            && !escapes
    }

    fn check_files(&self, bucket: &str, key: Option<&str>) -> Result<(), S3Error> {
        match self.owns_files(bucket, key) {
            true => Ok(()),
            false => Err(refusal("the request", &Resource::Bucket(bucket.to_owned())).into()),
        }
    }
}

/// Whether the resource may exist that a Describe operation has asked for. `None` if the response does not say: an emulator may
/// crash on a name that it does not know.
fn existence(answer: &Answer) -> Option<bool> {
    let error = answer.error().unwrap_or_default();
    if is_not_found(answer) || error == "ValidationException" {
        return Some(false);
    }
    let is_withheld =
        answer.is_throttle() || error == "InternalServerError" || error.starts_with("AccessDenied");
    (answer.is_ok() || is_withheld).then_some(true)
}

fn refusal(operation: &str, resource: &Resource) -> Unreachable {
    Unreachable::Broken(format!(
        "{NOT_SENT}: {operation} would change {resource}, which this run has not created"
    ))
}

impl Target for GuardedTarget {
    fn describe(&self) -> &Description {
        self.inner.describe()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(self.call_guarded(request))
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        self.inner.wait(time)
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        self.inner.now()
    }

    fn buckets(&self) -> Option<&dyn Buckets> {
        self.inner.buckets().map(|_| self as &dyn Buckets)
    }
}

impl Buckets for GuardedTarget {
    fn are_prefixes(&self) -> bool {
        self.inner.buckets().is_some_and(Buckets::are_prefixes)
    }

    fn create<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        // S3 also accepts the creation of a bucket that the account already has, so only the prefix shows whose it is.
        let resource = Resource::Bucket(bucket.to_owned());
        Box::pin(async move {
            self.check_files(bucket, None)?;
            self.ledger().note_possible(resource.clone());
            let created = self.s3(|s3| s3.create(bucket)).await;
            if matches!(created, Err(S3Error::NoS3(_))) {
                self.ledger().release(&resource);
            }
            created
        })
    }

    fn names(&self) -> BoxFuture<'_, Result<Vec<String>, S3Error>> {
        self.s3(Buckets::names)
    }

    fn remove<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            self.check_files(bucket, None)?;
            self.s3(|s3| s3.remove(bucket)).await?;
            self.ledger().release(&Resource::Bucket(bucket.to_owned()));
            Ok(())
        })
    }

    fn put<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
        bytes: Vec<u8>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            self.check_files(bucket, Some(key))?;
            self.s3(|s3| s3.put(bucket, key, bytes)).await
        })
    }

    fn encryption<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
    ) -> BoxFuture<'a, Result<Option<String>, S3Error>> {
        self.s3(|s3| s3.encryption(bucket, key))
    }

    fn put_policy<'a>(
        &'a self,
        bucket: &'a str,
        policy: Vec<u8>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            self.check_files(bucket, None)?;
            self.s3(|s3| s3.put_policy(bucket, policy)).await
        })
    }

    fn get<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
    ) -> BoxFuture<'a, Result<FetchedObject, S3Error>> {
        self.s3(|s3| s3.get(bucket, key))
    }

    fn delete<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            self.check_files(bucket, Some(key))?;
            self.s3(|s3| s3.delete(bucket, key)).await
        })
    }

    fn put_encrypted<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
        bytes: Vec<u8>,
        kms_key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            self.check_files(bucket, Some(key))?;
            self.s3(|s3| s3.put_encrypted(bucket, key, bytes, kms_key))
                .await
        })
    }

    fn delete_versioned<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
    ) -> BoxFuture<'a, Result<bool, S3Error>> {
        Box::pin(async move {
            self.check_files(bucket, Some(key))?;
            self.s3(|s3| s3.delete_versioned(bucket, key)).await
        })
    }

    fn list<'a>(
        &'a self,
        bucket: &'a str,
        prefix: &'a str,
    ) -> BoxFuture<'a, Result<Vec<ListedObject>, S3Error>> {
        self.s3(|s3| s3.list(bucket, prefix))
    }
}
