//! Deletes the restored tables (copies) and exported files left behind by killed restore drills. Running drills are skipped.
//!
//! Copies are found by ListTables and exported files by ListExports, so no state of the drill is needed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use lookback_client::{Request, Target, retry};
use lookback_command::{CommandError, counted};
use lookback_runner::aws::clean::CleanupReport;
use lookback_runner::aws::names::{Disposition, ResourceFilter, started_ms};
use serde_json::json;

use crate::cleanup::{Folder, Resources};
use crate::json::JsonPointerExt;
use crate::service::Service;
use crate::{heartbeat, names, restore};

/// The options for cleaning up after killed drills.
#[derive(Clone, Debug)]
pub struct Sweep {
    /// Which drills to consider, by name and age.
    pub filter: ResourceFilter,
    /// Only report what would be deleted.
    pub is_dry_run: bool,
    /// How long to wait for a restore, an export or a deletion to finish.
    pub wait_max: Duration,
    /// How long a drill's heartbeat tag must stay unchanged before the drill counts as killed.
    pub watch: Duration,
}

impl Default for Sweep {
    fn default() -> Self {
        Self {
            filter: ResourceFilter::of_run("lb"),
            is_dry_run: false,
            wait_max: Duration::from_mins(30),
            watch: Duration::from_secs(45),
        }
    }
}

impl Sweep {
    /// Finds and deletes the leftovers, records the results in `report`, and passes a line about each decision to `on_progress`.
    ///
    /// # Errors
    /// The tables cannot be listed.
    pub async fn run(
        &self,
        target: Arc<dyn Target>,
        report: &mut CleanupReport,
        on_progress: &dyn Fn(&str),
    ) -> Result<(), CommandError> {
        let reader = Service {
            target,
            copy_name: String::new(),
            wait_max: self.wait_max,
        };
        let mut drills = BTreeMap::new();
        // List exports before tables. A drill creates its copy first, so whenever a running drill's exports are found, its copy,
        // which carries the heartbeat, is found too.
        if let Err(error) = self.find_exports(&reader, &mut drills).await {
            // `unseen` lists the listings that failed.
            report
                .unseen
                .push(format!("files of drills may have been missed: {error}"));
        }
        for name in reader
            .list("ListTables", json!({}), "/TableNames")
            .await?
            .unwrap_or_default()
        {
            // `Foreign` names are of no selected drill; `Wanted` ones are to be deleted.
            if names::classify(&self.filter, name.text("")) != Disposition::Foreign {
                drills.entry(name.text("").to_owned()).or_default().has_copy = true;
            }
        }
        let mut candidates = Vec::new();
        for (name, resources) in drills {
            match names::classify(&self.filter, &name) {
                Disposition::Wanted => candidates.push((
                    Service {
                        copy_name: name,
                        ..reader.clone()
                    },
                    resources,
                )),
                // `young` counts the resources that are kept because their drill started too recently.
                _ => report.young += resources.labels(&name).len(),
            }
        }
        let reasons = join_all(
            candidates
                .iter()
                .map(|(service, _)| self.reason_to_keep(service, on_progress)),
        )
        .await;
        for ((service, resources), reason) in candidates.iter().zip(reasons) {
            let labels = resources.labels(&service.copy_name);
            match reason {
                Ok(Some(reason)) => {
                    on_progress(&format!("kept: the drill {} {reason}", service.copy_name))
                }
                Ok(None) if self.is_dry_run => labels
                    .iter()
                    .for_each(|label| on_progress(&format!("would delete {label}"))),
                Ok(None) => {
                    labels
                        .iter()
                        .for_each(|label| on_progress(&format!("deleting {label}")));
                    resources.delete(service, report).await;
                }
                Err(error) => report.left.push(format!(
                    "table {}: its drill may still be running: {error}",
                    service.copy_name
                )),
            }
        }
        Ok(())
    }

    /// Adds to `drills` the S3 folders that hold exported files or that a running export will write to.
    async fn find_exports(
        &self,
        reader: &Service,
        drills: &mut BTreeMap<String, Resources>,
    ) -> Result<(), CommandError> {
        let mut unreadable_count = 0;
        let mut is_empty_by_folder = BTreeMap::new();
        for summary in reader
            .list("ListExports", json!({}), "/ExportSummaries")
            .await?
            .unwrap_or_default()
        {
            let arn = summary.text("/ExportArn");
            // Skip the exports of conformance test runs, each of which leaves hundreds.
            if arn
                .split('/')
                .any(|table| started_ms(table, self.filter.now_ms).is_some())
            {
                continue;
            }
            // Unlike `Service::call`, this does not keep retrying when a policy denies access to the exports of other tables.
            let response = retry::call(
                reader.target.as_ref(),
                &Request::of("DescribeExport", &json!({ "ExportArn": arn })),
            )
            .await;
            let Some(export) = response
                .as_ref()
                .ok()
                .and_then(|answer| answer.at("/ExportDescription"))
            else {
                unreadable_count += 1;
                continue;
            };
            let name = export
                .text("/S3Prefix")
                .rsplit('/')
                .next()
                .unwrap_or_default();
            if names::classify(&self.filter, name) == Disposition::Foreign {
                continue;
            }
            let folder = Folder::of(export);
            if !is_empty_by_folder.contains_key(&folder) {
                is_empty_by_folder.insert(
                    folder.clone(),
                    folder
                        .objects(reader)
                        .await
                        .is_ok_and(|objects| objects.is_empty()),
                );
            }
            if export.text("/ExportStatus") == "IN_PROGRESS"
                || is_empty_by_folder.get(&folder) == Some(&false)
            {
                let resources = drills.entry(name.to_owned()).or_default();
                resources.folders.insert(folder);
                resources.exports.push(arn.to_owned());
            }
        }
        match unreadable_count {
            0 => Ok(()),
            _ => Err(CommandError(format!(
                "{} cannot be described",
                counted(unreadable_count, "export")
            ))),
        }
    }

    /// Why a drill's resources must not be deleted yet, or `None` if they can be.
    async fn reason_to_keep(
        &self,
        service: &Service,
        on_progress: &dyn Fn(&str),
    ) -> Result<Option<&'static str>, CommandError> {
        let name = &service.copy_name;
        let describe_copy = async || {
            Ok::<_, CommandError>(
                service
                    .table(name)
                    .await?
                    .filter(|copy| copy.text("/TableStatus") != "DELETING"),
            )
        };
        let Some(copy) = describe_copy().await? else {
            return Ok(None);
        };
        // A table that is being restored can be neither tagged nor deleted.
        if restore::is_building(&copy) {
            // A restore can take hours, so wait in real time only if the filter names exactly this drill.
            if self.is_dry_run
                || (self.filter.prefix != *name && !service.target.describe().movable_clock)
            {
                return Ok(Some(
                    "is still restoring and may be running; sweep again later, or wait for it with its name as --prefix",
                ));
            }
            on_progress(&format!("waiting for the restore of {name}"));
            service
                .poll("the restore", async || {
                    Ok(describe_copy()
                        .await?
                        .is_none_or(|copy| !restore::is_building(&copy))
                        .then_some(()))
                })
                .await?;
        }
        on_progress(&format!(
            "watching {name} for up to {} s, to see whether its drill is running",
            self.watch.as_secs()
        ));
        match heartbeat::is_alive(service, &copy, self.watch).await {
            Err(_) if describe_copy().await?.is_none() => Ok(Some("is cleaning up by itself")),
            is_alive => Ok(is_alive?.then_some("is still running")),
        }
    }
}
