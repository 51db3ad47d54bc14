//! Recovery points of AWS Backup, and copies in another region or account, for the tests of drills.

use std::sync::Arc;

use lookback_client::wrapper::{Pending, Wrapper};
use lookback_client::{Caller, Description, RawAnswer, Request, Target, aws_backup};
use lookback_drill::{Drill, Options, Origin, Plan, Report};
use serde_json::{Value, json};

use super::service::TestService;

pub const ORDERS: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/orders";
pub const ROLE: &str = "arn:aws:iam::111122223333:role/backup";
pub const OTHER_ROLE: &str = "arn:aws:iam::444455556666:role/restore";

/// A target whose own account and region are those of another caller.
struct Elsewhere(Arc<dyn Target>, Caller, Description);

impl Wrapper for Elsewhere {
    fn inner(&self) -> &dyn Target {
        self.0.as_ref()
    }

    fn describe(&self) -> &Description {
        &self.2
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        let request = Request { caller: self.1, ..request.clone() };
        Box::pin(async move { self.0.call(&request).await })
    }
}

lookback_client::target_from_wrapper!(Elsewhere);

/// The target as `place` sees it.
pub fn at(place: Caller, target: &Arc<dyn Target>) -> Arc<dyn Target> {
    let mut description = target.describe().clone();
    description.identities.region = description.identities.of(place).2.to_owned();
    match place {
        Caller::Own => target.clone(),
        _ => Arc::new(Elsewhere(target.clone(), place, description)),
    }
}

/// Plans a drill whose copy is at `place`.
pub async fn plan(target: Arc<dyn Target>, place: Caller, options: Options) -> Result<Plan, String> {
    let plan = Plan::across_regions(target.clone(), at(place, &target), options).await;
    plan.map_err(|error| error.0)
}

/// Runs such a drill, and cleans up after it.
pub async fn drill(target: Arc<dyn Target>, place: Caller, options: Options) -> Report {
    let drill = Drill::new(plan(target, place, options).await.unwrap());
    let mut report = drill.run(std::future::pending()).await;
    drill.clean_up(&mut report).await;
    report
}

pub fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

impl TestService {
    pub async fn call_backup(&self, caller: Caller, operation: &str, body: Value) -> Value {
        self.send(Request { caller, ..aws_backup::request(operation, &body) }).await
    }

    /// Starts a job that backs `orders` up into the vault `main`. Another vault comes first in some listings.
    pub async fn start_backup_job(&self) -> Value {
        for name in ["main", "empty"] {
            let vault = json!({ "BackupVaultName": name, "CreatorRequestId": name });
            self.call_backup(Caller::Own, "CreateBackupVault", vault).await;
        }
        let job = json!({ "BackupVaultName": "main", "ResourceArn": ORDERS, "IamRoleArn": ROLE });
        self.call_backup(Caller::Own, "StartBackupJob", job).await
    }

    /// Waits for the `Backup`, `Copy` or `Restore` job whose id `started` has, and returns its description.
    pub async fn end_of_job(&self, caller: Caller, kind: &str, started: &Value) -> Value {
        loop {
            self.advance_s(600.0).await;
            let job = self.call_backup(caller, &format!("Describe{kind}Job"), started.clone()).await;
            let job = job.get("CopyJob").unwrap_or(&job);
            if !job["CompletionDate"].is_null() {
                return job.clone();
            }
        }
    }

    /// The options that drill the point of this backup job, after it has been copied to `place`.
    pub async fn drill_of_point(&self, started: &Value, place: Caller) -> Options {
        let mut point = self.end_of_job(Caller::Own, "Backup", started).await["RecoveryPointArn"].take();
        if place != Caller::Own {
            let statement = json!({ "Effect": "Allow", "Principal": "*", "Action": "backup:CopyIntoBackupVault" });
            let vault = json!({ "BackupVaultName": "safe", "Policy": json!({ "Statement": statement }).to_string() });
            let arn = self.call_backup(place, "CreateBackupVault", vault.clone()).await["BackupVaultArn"].take();
            self.call_backup(place, "PutBackupVaultAccessPolicy", vault).await;
            let copy = json!({ "RecoveryPointArn": point, "SourceBackupVaultName": "main", "DestinationBackupVaultArn": arn, "IamRoleArn": ROLE });
            let started = self.call_backup(Caller::Own, "StartCopyJob", copy).await;
            point = self.end_of_job(Caller::Own, "Copy", &started).await["DestinationRecoveryPointArn"].take();
        }
        Options {
            table: None,
            restore_role: (place == Caller::OtherAccount).then(|| OTHER_ROLE.to_owned()),
            ..self.options(Origin::Backup(text(&point)))
        }
    }

    /// Restores the point of these options as a restore test does, and returns the options that judge its job.
    pub async fn restore_test(&self, options: &Options, place: Caller, table: &str) -> Options {
        let metadata = json!({ "targetTableName": table, "encryptionType": "Default" });
        let job =
            json!({ "RecoveryPointArn": options.origin.recovery_point(), "IamRoleArn": ROLE, "Metadata": metadata });
        let started = self.call_backup(place, "StartRestoreJob", job).await;
        self.end_of_job(place, "Restore", &started).await;
        Options { restore_job: Some(text(&started["RestoreJobId"])), table: None, ..self.options(Origin::Latest) }
    }

    /// Like [`Self::is_clean`], and no table is left anywhere else, even after the longest wait of a job.
    pub async fn is_clean_everywhere(&self) -> bool {
        self.advance_s(4.0 * 3_600.0).await;
        let mut is_clean = self.is_clean().await;
        for caller in [Caller::OtherAccount, Caller::OtherRegion] {
            let listed = self.send(Request { caller, ..Request::of("ListTables", &json!({})) }).await;
            is_clean &= listed["TableNames"] == json!([]);
        }
        is_clean
    }
}
