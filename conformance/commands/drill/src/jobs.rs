//! Watches restore jobs of AWS Backup. A job creates its table some time after it is accepted, and cannot be cancelled. So
//! whoever looks for the table of a drill has to wait for the job first.

use lookback_client::listing::Listing;
use lookback_command::CommandError;
use serde_json::{Value, json};

use crate::checkpoint::State;
use crate::json::JsonPointerExt;
use crate::service::Service;

/// In the order in which a job has them.
const UNFINISHED: [&str; 2] = ["PENDING", "RUNNING"];

/// The description of a job, or `None` if there is no such job.
pub async fn describe(service: &Service, id: &str) -> Result<Option<Value>, CommandError> {
    let request = json!({ "RestoreJobId": id });
    service
        .find("DescribeRestoreJob", request, "ResourceNotFoundException")
        .await
}

fn is_unfinished(job: &Value) -> bool {
    UNFINISHED.contains(&job.text("/Status"))
}

pub async fn is_running(service: &Service, id: &str) -> Result<bool, CommandError> {
    Ok(describe(service, id)
        .await?
        .as_ref()
        .is_some_and(is_unfinished))
}

/// The description of a job that has completed, or `None` while it runs. Any other end is an error.
pub async fn completed(service: &Service, id: &str) -> Result<Option<Value>, CommandError> {
    let Some(job) = describe(service, id).await? else {
        let region = service.region();
        return Err(CommandError(format!(
            "there is no restore job {id} in {region}; check the region and the account. Those of the copy are --copy-region, \
             and --copy-profile or --copy-access-key"
        )));
    };
    match job.text("/Status") {
        "COMPLETED" => Ok(Some(job)),
        _ if is_unfinished(&job) => Ok(None),
        status => Err(CommandError(format!(
            "the restore job {id} is {status} ({}); check what its role may do",
            job.text("/StatusMessage")
        ))),
    }
}

/// The ids of the unfinished jobs that restore tables. Nothing shows which table a job is going to create.
pub async fn unfinished(service: &Service) -> Result<Vec<String>, CommandError> {
    let mut ids = Vec::new();
    for status in UNFINISHED {
        let listing = Listing::of_aws_backup("ListRestoreJobs", "RestoreJobs");
        let request = json!({ "ByStatus": status, "ByResourceType": "DynamoDB" });
        let jobs = service.list(listing, request).await?.unwrap_or_default();
        ids.extend(jobs.iter().map(|it| it.text("/RestoreJobId").to_owned()));
    }
    Ok(ids)
}

pub async fn wait_for(service: &Service, ids: &[String]) -> Result<(), CommandError> {
    for id in ids {
        let has_ended = async || Ok((!is_running(service, id).await?).then_some(()));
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
        match self.has_unknown_job() {
            true => wait_for(service, &unfinished(service).await?).await,
            false => wait_for(service, self.job.as_slice()).await,
        }
    }
}
