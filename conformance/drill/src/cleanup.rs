//! Deletes the restored table (the copy) and the exported files of one restore drill.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use lookback_client::s3::{ListedObject, S3Error};
use lookback_command::CommandError;
use lookback_runner::aws::clean::CleanupReport;
use serde_json::{Value, json};

use crate::exports;
use crate::json::JsonPointerExt;
use crate::service::{Service, require_success};

/// How long to wait before trusting a "not found": DescribeTable may miss a table that was just created (TABLE-002).
pub const VISIBILITY_DELAY: Duration = Duration::from_secs(5);
const PARALLEL_DELETES: usize = 16;

/// A drill's folder in a bucket.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Folder {
    bucket: String,
    prefix: String,
}

impl Folder {
    /// The destination folder of an export, from its request or its description.
    pub fn of(export: &Value) -> Self {
        Self {
            bucket: export.text("/S3Bucket").to_owned(),
            prefix: format!("{}/", export.text("/S3Prefix")),
        }
    }

    fn label(&self) -> String {
        format!("files in s3://{}/{}", self.bucket, self.prefix)
    }

    /// Lists the objects in the folder. A missing bucket counts as empty.
    pub async fn objects(&self, service: &Service) -> Result<Vec<ListedObject>, CommandError> {
        match service.buckets()?.list(&self.bucket, &self.prefix).await {
            // The service may ignore the prefix. Filter again, because the listed objects will be deleted.
            Ok(objects) => Ok(objects
                .into_iter()
                .filter(|object| object.key.starts_with(&self.prefix))
                .collect()),
            Err(S3Error::Missing(_)) => Ok(Vec::new()),
            Err(error) => Err(CommandError(error.to_string())),
        }
    }
}

/// What a drill may have created.
#[derive(Debug, Default)]
pub struct Resources {
    /// Whether the restored table may exist.
    pub has_copy: bool,
    pub folders: BTreeSet<Folder>,
    /// The ARNs of exports that may still be writing. An export cannot be cancelled.
    pub exports: Vec<String>,
    /// Whether an export request got no response or a server error, so that an export with an unknown ARN may be running.
    pub has_unknown_export: bool,
}

impl Resources {
    /// Describes each resource for the report.
    pub fn labels(&self, copy_name: &str) -> Vec<String> {
        self.has_copy
            .then(|| format!("table {copy_name}"))
            .into_iter()
            .chain(self.folders.iter().map(Folder::label))
            .collect()
    }

    /// Deletes the resources, and records in `report` which were deleted and which remain.
    pub async fn delete(&self, service: &Service, report: &mut CleanupReport) {
        let mut results = Vec::new();
        if self.has_copy {
            results.push(delete_copy(service).await);
        }
        for folder in &self.folders {
            results.push(self.delete_folder(service, folder).await);
        }
        for (label, result) in self.labels(&service.copy_name).into_iter().zip(results) {
            // `left` lists the resources that remain, each with the reason.
            match result {
                Ok(()) => report.deleted.push(label),
                Err(error) => report.left.push(format!("{label}: {error}")),
            }
        }
    }

    async fn delete_folder(&self, service: &Service, folder: &Folder) -> Result<(), CommandError> {
        for arn in &self.exports {
            exports::wait_until_finished(service, arn).await?;
        }
        let (buckets, objects) = (service.buckets()?, folder.objects(service).await?);
        let deletions =
            stream::iter(&objects).map(|object| buckets.delete(&folder.bucket, &object.key));
        deletions
            .buffer_unordered(PARALLEL_DELETES)
            .try_collect::<()>()
            .await
            .map_err(|error| CommandError(error.to_string()))?;
        match self.has_unknown_export {
            true => Err(CommandError(
                "an export whose response was lost may still write there".to_owned(),
            )),
            false => Ok(()),
        }
    }
}

async fn delete_copy(service: &Service) -> Result<(), CommandError> {
    if service.table(&service.copy_name).await?.is_none() {
        service.wait(VISIBILITY_DELAY).await?;
    }
    service
        .poll("the deletion of the copy", async || {
            let Some(copy) = service.table(&service.copy_name).await? else {
                return Ok(Some(()));
            };
            if !matches!(copy.text("/TableStatus"), "CREATING" | "DELETING") {
                let answer = service
                    .send("DeleteTable", &json!({ "TableName": service.copy_name }))
                    .await?;
                if !matches!(
                    answer.error(),
                    Some(
                        "ResourceInUseException"
                            | "LimitExceededException"
                            | "ResourceNotFoundException"
                    )
                ) {
                    require_success("DeleteTable", answer)?;
                }
            }
            Ok(None)
        })
        .await
}
