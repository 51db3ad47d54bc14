//! AWS Backup for tables: vaults, recovery points, the jobs that create, copy and restore them, and the plans that
//! start jobs.
//!
//! A recovery point pins a snapshot of its table's items, as a backup of DynamoDB does, and a copy pins the same one. A
//! job gets its times when it is accepted, and its status follows from them. What it does at those times is an `event`,
//! which runs when the model's clock passes it. DynamoDB's rules know nothing of this module.
//!
//! Points are those of *advanced DynamoDB backup*. Roles are not checked, and all accounts count as one
//! organization. "Rule N" cites `corpus/aws-backup.md`.

mod backup_job;
mod choices;
mod content;
mod copy_job;
mod error;
mod event;
mod firing;
mod global_settings;
mod input;
mod job;
mod job_faults;
mod lifecycle;
mod lock;
mod notifications;
mod page;
mod plan;
mod plan_versions;
mod point;
mod points;
mod policy;
mod protected;
mod registry;
mod remarks;
mod restore_job;
mod rule;
mod schedule;
mod selection;
mod settings;
mod tags;
mod vault;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::arn::partition;
use crate::caller::Caller;
use crate::http::Answer;
use crate::invariants::{InvariantViolation, ensure};
use crate::service::{Call, Service};
use crate::storage::{Pin, StoreId, StoreReferences};
use error::Error;
use input::Input;
pub use job_faults::{JobFaults, SCHEDULED_BACKUP, SCHEDULED_COPY};
use registry::Registry;

/// The prefix of a target that names an operation of AWS Backup. The real service has routes instead, whose parameters
/// are members of the body here.
pub(crate) const TARGET_PREFIX: &str = "AWSBackup.";

/// The only `ResourceType` that is served.
const RESOURCE_TYPE: &str = "DynamoDB";

/// The body of an operation's response, or its error.
type Reply = Result<Value, Error>;

type Handler = fn(&mut Service, &Call<'_>, &Input) -> Reply;

const OPERATIONS: [(&str, Handler); 48] = [
    ("CreateBackupVault", vault::create),
    ("DescribeBackupVault", vault::describe),
    ("DeleteBackupVault", vault::delete),
    ("ListBackupVaults", vault::list),
    ("PutBackupVaultAccessPolicy", policy::put),
    ("StartBackupJob", backup_job::start),
    ("DescribeBackupJob", backup_job::describe),
    ("ListBackupJobs", backup_job::list),
    ("DescribeRecoveryPoint", point::describe),
    ("DeleteRecoveryPoint", point::delete),
    ("ListRecoveryPointsByBackupVault", point::list_by_vault),
    ("ListRecoveryPointsByResource", point::list_by_resource),
    ("GetRecoveryPointRestoreMetadata", point::restore_metadata),
    ("StartCopyJob", copy_job::start),
    ("DescribeCopyJob", copy_job::describe),
    ("StartRestoreJob", restore_job::start),
    ("DescribeRestoreJob", restore_job::describe),
    ("ListRestoreJobs", restore_job::list),
    ("PutRestoreValidationResult", restore_job::put_validation),
    ("GetBackupVaultAccessPolicy", policy::get),
    ("DeleteBackupVaultAccessPolicy", policy::delete),
    ("PutBackupVaultLockConfiguration", lock::put),
    ("DeleteBackupVaultLockConfiguration", lock::delete),
    ("ListCopyJobs", copy_job::list),
    ("GetRestoreJobMetadata", restore_job::metadata),
    ("CreateBackupPlan", plan::create),
    ("UpdateBackupPlan", plan::update),
    ("GetBackupPlan", plan_versions::get),
    ("DeleteBackupPlan", plan::delete),
    ("ListBackupPlans", plan::list),
    ("CreateBackupSelection", selection::create),
    ("GetBackupSelection", selection::get),
    ("DeleteBackupSelection", selection::delete),
    ("ListBackupSelections", selection::list),
    ("TagResource", tags::add),
    ("UntagResource", tags::remove),
    ("ListTags", tags::list),
    ("DescribeRegionSettings", settings::describe),
    ("UpdateRegionSettings", settings::update),
    ("PutBackupVaultNotifications", notifications::put),
    ("GetBackupVaultNotifications", notifications::get),
    ("DeleteBackupVaultNotifications", notifications::delete),
    ("ListBackupPlanVersions", plan_versions::list),
    ("DescribeProtectedResource", protected::describe),
    ("ListProtectedResources", protected::list),
    ("ListProtectedResourcesByBackupVault", protected::list_by_vault),
    ("DescribeGlobalSettings", global_settings::describe),
    ("UpdateGlobalSettings", global_settings::update),
];

/// The state of AWS Backup in every account and region.
#[derive(Debug, Default)]
pub(crate) struct AwsBackup {
    holdings: BTreeMap<Caller, Holdings>,
    /// By account.
    global_settings: BTreeMap<String, global_settings::GlobalSettings>,
    events: BTreeSet<event::Event>,
    job_faults: Option<std::sync::Arc<dyn JobFaults>>,
    remarks: remarks::Remarks,
}

/// What one account has in one region. Vaults go by their names, points by their ARNs, and jobs and plans by their ids.
#[derive(Debug, Default)]
struct Holdings {
    vaults: Registry<vault::Vault>,
    points: points::Points,
    backup_jobs: Registry<backup_job::BackupJob>,
    copy_jobs: Registry<copy_job::CopyJob>,
    restore_jobs: Registry<restore_job::RestoreJob>,
    plans: Registry<plan::Plan>,
    deleted_plans: Registry<plan::Plan>,
    settings: settings::Settings,
    /// The ids of the backup jobs whose end is still to come, by the ARN of their table.
    unfinished_backups: BTreeMap<String, Vec<String>>,
    /// The ids of the jobs of plans, by the time after which they are forgotten and their serial numbers.
    scheduled_jobs: BTreeMap<(i64, u64), String>,
    /// The request that started a job and its response, by the operation and the IdempotencyToken.
    tokens: BTreeMap<(&'static str, String), (Input, Value)>,
}

impl AwsBackup {
    /// The holdings of an account in a region. The entry is created on first use.
    fn of(&mut self, owner: &Caller) -> &mut Holdings {
        self.holdings.entry(owner.clone()).or_default()
    }

    /// Adds the pins of points and unfinished jobs to `references`, and checks that nothing is kept that has ended,
    /// and that the indexes match what they list.
    pub fn collect_references(
        &self,
        now_us: i64,
        references: &mut BTreeMap<StoreId, StoreReferences>,
    ) -> Result<(), InvariantViolation> {
        for holdings in self.holdings.values() {
            ensure!(
                holdings.vaults.is_consistent()
                    && holdings.points.is_consistent()
                    && holdings.backup_jobs.is_consistent()
                    && holdings.copy_jobs.is_consistent()
                    && holdings.restore_jobs.is_consistent()
                    && holdings.plans.is_consistent()
                    && holdings.deleted_plans.is_consistent(),
                "an index of AWS Backup differs from its entries"
            );
            let backups = holdings.backup_jobs.values().map(|it| &it.run);
            let copies = holdings.copy_jobs.values().map(|it| &it.run);
            let restores = holdings.restore_jobs.values().map(|it| &it.run);
            let mut contents = Vec::new();
            for run in backups.chain(copies).chain(restores) {
                ensure!(
                    run.content.is_none() || now_us < run.end_us,
                    "the job {} has ended, but still pins items",
                    run.id
                );
                contents.extend(&run.content);
            }
            for point in holdings.points.values() {
                ensure!(holdings.vaults.contains(&point.vault), "{} has outlived its vault", point.arn);
                contents.extend(&point.content);
            }
            for content in contents {
                let pins = &mut references.entry(content.store).or_default().pins;
                pins.push(Pin::Snapshot(content.snapshot));
            }
        }
        Ok(())
    }
}

impl Service {
    /// Responds to a request for AWS Backup.
    pub(crate) fn answer_aws_backup(&mut self, now_us: i64, caller: &Caller, operation: &str, body: &[u8]) -> Answer {
        let mut respond = || {
            let found = OPERATIONS.into_iter().find(|(name, _)| *name == operation);
            let (name, handler) = found.ok_or_else(|| Error::not_served(operation))?;
            let input = Input::parse(body)?;
            // Under its own name, TagResource would share the rate limit of DynamoDB's.
            let call = self.begin_call(now_us, caller, TARGET_PREFIX)?;
            policy::authorize(self, &call, name, &input)?;
            match name.starts_with("Start") {
                true => job::start_once(self, &call, name, input, handler),
                false => handler(self, &call, &input),
            }
        };
        respond().map_or_else(Error::into_answer, |output| Answer {
            status: 200,
            body: output.to_string().into_bytes(),
            clause: None,
        })
    }
}

/// The ARN of a `backup-vault` or a `recovery-point` (rules 7 and 20).
fn arn(owner: &Caller, kind: &str, name: &str) -> String {
    let Caller { account, region } = owner;
    let partition = partition(region);
    format!("arn:{partition}:backup:{region}:{account}:{kind}:{name}")
}

/// A time on the wire: epoch seconds with milliseconds (rule 2).
fn time(instant_us: i64) -> Value {
    json!(instant_us.div_euclid(1_000) as f64 / 1e3)
}

/// The members of two objects together.
fn joined(mut first: Value, second: Value) -> Value {
    if let (Some(members), Value::Object(more)) = (first.as_object_mut(), second) {
        members.extend(more);
    }
    first
}
