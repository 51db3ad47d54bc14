//! Watches restore jobs of AWS Backup. A job creates its table some time after it is accepted, and cannot be cancelled.
//! So a clean-up has to wait for the job, or the table could appear after it.

use lookback_client::listing::Listing;
use lookback_command::CommandError;
use serde_json::{Value, json};

use crate::checkpoint::State;
use crate::json::JsonPointerExt;
use crate::service::{Service, VISIBILITY_DELAY_S_MAX};

/// The statuses of an unfinished job, in the order in which it passes through them.
const UNFINISHED: [&str; 2] = ["PENDING", "RUNNING"];
/// No job runs for so long, and AWS Backup may then have forgotten it (rule 16 in `corpus/aws-backup.md`).
const JOB_LIFETIME_S: f64 = 30.0 * 86_400.0;

/// The description of a job, or `None` if there is no such job.
pub async fn describe(service: &Service, id: &str) -> Result<Option<Value>, CommandError> {
    let request = json!({ "RestoreJobId": id });
    service.find("DescribeRestoreJob", request).await
}

fn is_unfinished(job: &Value) -> bool {
    UNFINISHED.contains(&job.text("/Status"))
}

/// As [`describe`], but waits for a job that the drill has started: like a new table, a new job may be unknown at
/// first.
async fn find_own(service: &Service, id: &str) -> Result<Option<Value>, CommandError> {
    let mut first_miss_s = None;
    let look = async || {
        if let Some(job) = describe(service, id).await? {
            return Ok(Some(Some(job)));
        }
        let now_s = service.now().await?;
        let unknown_s = now_s - *first_miss_s.get_or_insert(now_s);
        Ok((unknown_s > VISIBILITY_DELAY_S_MAX).then_some(None))
    };
    service.poll("AWS Backup to know the restore job", look).await
}

/// As [`find_own`], but a job that stays unknown is an error, because nothing shows that it has ended.
pub async fn describe_own(service: &Service, id: &str) -> Result<Value, CommandError> {
    find_own(service, id)
        .await?
        .ok_or_else(|| CommandError(format!("AWS Backup has accepted the restore job {id}, but does not know it")))
}

pub async fn is_own_running(service: &Service, id: &str) -> Result<bool, CommandError> {
    Ok(find_own(service, id).await?.as_ref().is_some_and(is_unfinished))
}

/// Whether the job has completed. A job that has ended in any other way is an error.
pub fn has_completed(job: &Value) -> Result<bool, CommandError> {
    match job.text("/Status") {
        "COMPLETED" => Ok(true),
        _ if is_unfinished(job) => Ok(false),
        status => Err(CommandError(format!(
            "the restore job {} is {status} ({}); check what its role may do",
            job.text("/RestoreJobId"),
            job.text("/StatusMessage")
        ))),
    }
}

/// The ids of all unfinished DynamoDB restore jobs, or only of those for the recovery point `point`. A job does not
/// show which table it will create, so any of them may be the drill's.
pub async fn unfinished(service: &Service, point: Option<&str>) -> Result<Vec<String>, CommandError> {
    let may_be_own = |job: &&Value| {
        let restored = job.at("/RecoveryPointArn").as_str();
        restored.zip(point).is_none_or(|(restored, point)| restored == point)
    };
    let mut ids = Vec::new();
    for status in UNFINISHED {
        let listing = Listing::of_aws_backup("ListRestoreJobs", "RestoreJobs");
        let request = json!({ "ByStatus": status, "ByResourceType": "DynamoDB" });
        let jobs = service.list(listing, request).await?.unwrap_or_default();
        ids.extend(jobs.iter().filter(may_be_own).map(|it| it.text("/RestoreJobId").to_owned()));
    }
    Ok(ids)
}

pub async fn wait_for(service: &Service, ids: &[String]) -> Result<(), CommandError> {
    for id in ids {
        let has_ended = async || Ok((!is_unfinished(&describe_own(service, id).await?)).then_some(()));
        service.poll("a restore job", has_ended).await?;
    }
    Ok(())
}

impl State {
    /// For a drill of a recovery point: whether it has asked for a job, and has not seen the response.
    pub fn has_unknown_job(&self) -> bool {
        self.job.is_none() && self.timing.requested_s > 0.0
    }

    /// Waits until the drill's job, if it has one, can no longer create the copy.
    pub async fn wait_for_job(&self, service: &Service) -> Result<(), CommandError> {
        let ids = match &self.job {
            _ if self.timing.active_s.is_some() => Vec::new(),
            Some(_) if service.now().await? - self.timing.requested_s > JOB_LIFETIME_S => Vec::new(),
            Some(id) => vec![id.clone()],
            None if self.has_unknown_job() => unfinished(service, self.subject.at("/origin").as_str()).await?,
            None => Vec::new(),
        };
        wait_for(service, &ids).await
    }
}
