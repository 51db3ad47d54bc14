//! Keeps a ledger below a command, where every request passes it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::{BoxFuture, ready};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::{Ledger, NOT_SENT, Resource, is_legal_name, is_noted, table_name};
use crate::in_flight::InFlight;
use crate::s3::{Buckets, FetchedObject, ListedObject, S3Error};
use crate::{Answer, Description, RawAnswer, Request, Target, Unreachable, retry};

/// A target that enters what it creates into a [`Ledger`], and sends no request that would change or delete something foreign.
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

    /// Fails if the request would harm an existing resource that is not the run's. One that does not exist cannot be harmed,
    /// and cases ask for such on purpose.
    async fn check(&self, request: &Request) -> Result<(), Unreachable> {
        for (resource, name) in endangered(request) {
            if !self.ledger().owns(&resource) {
                self.check_foreign(request, &resource, &name).await?;
            }
        }
        Ok(())
    }

    async fn check_foreign(
        &self,
        request: &Request,
        resource: &Resource,
        name: &str,
    ) -> Result<(), Unreachable> {
        let (operation, body) = match resource {
            Resource::Backup(..) => ("DescribeBackup", json!({ "BackupArn": name })),
            _ => ("DescribeTable", json!({ "TableName": name })),
        };
        let describe = Request {
            caller: request.caller,
            ..Request::of(operation, &body)
        };
        let answer = retry::call(self.inner.as_ref(), &describe).await?;
        // An emulator may crash on a name that it does not know. It then returns no error of DynamoDB.
        let may_exist = answer.is_ok()
            || answer.is_throttle()
            || answer.error().is_some_and(|error| {
                error == "InternalServerError" || error.starts_with("AccessDenied")
            });
        let is_own = || {
            let table = answer.at("/BackupDescription/SourceTableDetails/TableName");
            let name = answer.at("/BackupDescription/BackupDetails/BackupName");
            let mut names = [table, name]
                .into_iter()
                .flatten()
                .filter_map(Value::as_str);
            names.any(|name| self.ledger().is_own_name(name))
        };
        match may_exist && !is_own() {
            true => Err(refusal(&request.operation, resource)),
            false => Ok(()),
        }
    }

    async fn call_guarded(&self, request: &Request) -> Result<RawAnswer, Unreachable> {
        self.check(request).await?;
        if !is_noted(&request.operation) {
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

    /// Fails unless the bucket is the run's or, given a key, the folder of that object is.
    fn check_files(&self, bucket: &str, key: Option<&str>) -> Result<(), S3Error> {
        let (ledger, whole) = (self.ledger(), Resource::Bucket(bucket.to_owned()));
        let holds_key = |resource: &Resource| {
            matches!(resource, Resource::Folder { bucket: name, prefix }
                if name == bucket && key.is_some_and(|key| key.starts_with(prefix)))
        };
        match ledger.owns(&whole) || ledger.adopted.iter().any(holds_key) {
            true => Ok(()),
            false => Err(refusal("the request", &whole).into()),
        }
    }
}

fn refusal(operation: &str, resource: &Resource) -> Unreachable {
    Unreachable::Broken(format!(
        "{NOT_SENT}: {operation} would change {resource}, which this run has not created"
    ))
}

/// The members of a request that name what it changes. Items are skipped unparsed.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Names {
    table_name: Option<String>,
    resource_arn: Option<String>,
    backup_arn: Option<String>,
    request_items: Option<BTreeMap<String, IgnoredAny>>,
    transact_items: Option<Vec<BTreeMap<String, Option<Names>>>>,
}

/// The tables and the backup that a request changes or deletes, each with its name or ARN as the request gives it.
fn endangered(request: &Request) -> Vec<(Resource, String)> {
    // The service goes by the header, which a case may set to another operation.
    let target = request.target.as_deref().unwrap_or_default();
    let operation = target.rsplit('.').next().unwrap_or_default();
    let verbs = [
        "Put",
        "Update",
        "Delete",
        "BatchWrite",
        "TransactWrite",
        "Tag",
        "Untag",
        "Enable",
        "Disable",
    ];
    if !verbs.iter().any(|verb| operation.starts_with(verb)) {
        return Vec::new();
    }
    let names: Names = serde_json::from_slice(&request.body).unwrap_or_default();
    let actions = names.transact_items.into_iter().flatten().flatten();
    let in_transaction = actions
        .filter(|(kind, _)| kind != "ConditionCheck")
        .filter_map(|(_, it)| it?.table_name);
    let in_batch = names.request_items.unwrap_or_default().into_keys();
    let tables = [names.table_name, names.resource_arn]
        .into_iter()
        .flatten()
        .chain(in_batch)
        .chain(in_transaction);
    // Cases send illegal names on purpose, and no table has one.
    let tables = tables.filter(|name| is_legal_name(table_name(name)));
    let tables = tables.map(|name| {
        (
            Resource::Table(request.caller, table_name(&name).to_owned()),
            name,
        )
    });
    let backup = names
        .backup_arn
        .map(|arn| (Resource::Backup(request.caller, arn.clone()), arn));
    tables.chain(backup).collect()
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
        self.ledger().note_possible(resource.clone());
        Box::pin(async move {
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
        self.s3(|s3| s3.put_encrypted(bucket, key, bytes, kms_key))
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
