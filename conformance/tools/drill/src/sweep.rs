//! Deletes the restored tables (copies) and exported files left behind by killed restore drills. Running drills are
//! skipped.
//!
//! Copies are found by ListTables, and files by ListExports and in a given bucket, so no state of the drill is needed.
//! Copies cost the most, and are deleted before the files are searched.
//!
//! A drill counts as running if its heartbeat, a tag on its copy or a file in its S3 folder, changes while the sweep
//! watches it for 45 s. A drill that is still restoring is spared too, unless `--prefix` names it. Without
//! `--older-than`, a recent drill is spared like any other recent run of Lookback, unless its tag shows that it has
//! stopped.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use lookback_account::clean::CleanupReport;
use lookback_account::names::{Disposition, ResourceFilter, run_of, started_ms};
use lookback_client::ledger::Resource;
use lookback_client::listing::Listing;
use lookback_client::s3::S3Error;
use lookback_client::{Caller, Target};
use lookback_command::{CommandError, counted};
use serde_json::{Value, json};

use crate::folder::{Folder, s3_error};
use crate::json::JsonPointerExt;
use crate::options::Bucket;
use crate::restore::heartbeat;
use crate::service::Service;
use crate::{cleanup, description, jobs, names};

/// By how much an export may seem to be older than its drill, since two clocks give the times.
const CLOCK_SKEW_MS_MAX: u64 = 3_600_000;
/// After how many described exports a line of progress is printed.
const PROGRESS_EXPORTS: usize = 100;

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
    /// Where to look for the files of a drill that ended before its export.
    pub bucket: Option<Bucket>,
}

impl Default for Sweep {
    fn default() -> Self {
        Self {
            filter: ResourceFilter::of_run("lb"),
            is_dry_run: false,
            wait_max: Duration::from_mins(30),
            watch: Duration::from_secs(45),
            bucket: None,
        }
    }
}

impl Sweep {
    /// Finds and deletes the leftovers, records the results in `report`, and passes a line about each decision to
    /// `on_progress`.
    ///
    /// # Errors
    /// The tables cannot be listed.
    pub async fn run(
        &self,
        target: Arc<dyn Target>,
        report: &mut CleanupReport,
        on_progress: &dyn Fn(&str),
    ) -> Result<(), CommandError> {
        let reader = Service::new(target.clone(), "", self.wait_max);
        if let Err(error) = self.wait_for_jobs(&reader, on_progress).await {
            let name = &self.filter.prefix;
            report.unseen.push(format!("a restore job may still create {name}: {error}"));
        }
        let tables = reader.list(Listing::TABLES, json!({})).await?;
        let names = tables.iter().flatten().map(|name| name.text("").to_owned());
        let sweep = self.with_stopped_drills(&reader, names.clone()).await;
        let copies = names.map(|name| (name.clone(), vec![Resource::Table(Caller::Own, name)]));
        let spared = sweep.delete(&target, copies.collect(), report, on_progress).await;
        let mut folders = BTreeMap::new();
        let searches = [
            self.find_exports(&reader, &mut folders, on_progress).await,
            self.find_folders(&reader, &mut folders).await,
        ];
        for error in searches.into_iter().filter_map(Result::err) {
            report.unseen.push(format!("files of drills may have been missed: {error}"));
        }
        folders.retain(|name, _| !spared.contains(name));
        sweep.delete(&target, folders, report, on_progress).await;
        Ok(())
    }

    /// Adds to the filter the recent drills that are known to have been killed. Their copies cost too much to be left
    /// for days.
    async fn with_stopped_drills(&self, reader: &Service, tables: impl Iterator<Item = String>) -> Self {
        let mut sweep = self.clone();
        for name in tables.filter(|it| names::classify(&self.filter, it) == Disposition::Young) {
            // A drill whose tag cannot be read may be running.
            if let Ok(Some(copy)) = reader.table(&name).await
                && heartbeat::has_stopped(reader, &copy).await.unwrap_or(false)
            {
                sweep.filter.ended.insert(run_of(&name).to_owned());
            }
        }
        sweep
    }

    /// If the filter names a drill whose copy may be yet to come, waits for every job that could create it.
    async fn wait_for_jobs(&self, reader: &Service, on_progress: &dyn Fn(&str)) -> Result<(), CommandError> {
        let name = &self.filter.prefix;
        if !names::starts_job(name) || reader.table(name).await?.is_some() {
            return Ok(());
        }
        let ids = jobs::unfinished(reader, None).await?;
        if !ids.is_empty() {
            let verb = if self.is_dry_run { "would wait" } else { "waiting" };
            on_progress(&format!("{verb} for {}, which may create {name}", counted(ids.len(), "restore job")));
        }
        match self.is_dry_run {
            true => Ok(()),
            false => jobs::wait_for(reader, &ids).await,
        }
    }

    /// Deletes the resources of the selected drills that are not running. Returns the names of those that are kept or
    /// may be running.
    async fn delete(
        &self,
        target: &Arc<dyn Target>,
        drills: BTreeMap<String, Vec<Resource>>,
        report: &mut CleanupReport,
        on_progress: &dyn Fn(&str),
    ) -> BTreeSet<String> {
        let (mut candidates, mut spared) = (Vec::new(), BTreeSet::new());
        for (name, resources) in drills {
            let service = Service::new(target.clone(), &name, self.wait_max);
            resources.into_iter().for_each(|it| service.adopt(it));
            match names::classify(&self.filter, &name) {
                Disposition::Foreign => {}
                Disposition::Young => {
                    let count = report.young.entry(run_of(&name).to_owned()).or_default();
                    *count += cleanup::labels(&service).len();
                }
                Disposition::Held => {
                    on_progress(&format!(
                        "kept: the drill {name} ran with --keep or --resume; to delete it, add --prefix {name}"
                    ));
                    spared.insert(name);
                }
                Disposition::Wanted => candidates.push(service),
            }
        }
        let reasons = candidates.iter().map(|service| self.reason_to_keep(service, on_progress));
        for (service, reason) in candidates.iter().zip(join_all(reasons).await) {
            let name = &service.copy_name;
            match reason {
                Ok(Some(reason)) => on_progress(&format!("kept: the drill {name} {reason}")),
                Err(error) => report.left.push(format!("{name}: its drill may still be running: {error}")),
                Ok(None) => {
                    let verb = if self.is_dry_run { "would delete" } else { "deleting" };
                    for label in cleanup::labels(service) {
                        on_progress(&format!("{verb} {label}"));
                    }
                    if !self.is_dry_run {
                        let caveats = cleanup::delete(service, report).await;
                        caveats.iter().for_each(|caveat| on_progress(caveat));
                    }
                    continue;
                }
            }
            spared.insert(name.clone());
        }
        spared
    }

    /// Whether an entry of ListExports has to be described to find the files of the selected drills.
    fn may_be_of_a_drill(&self, reader: &Service, summary: &Value) -> bool {
        let arn = summary.text("/ExportArn");
        // Each run of `lookback check` leaves hundreds of exports, whose table names identify them.
        let is_of_a_case = arn.split('/').any(|table| started_ms(table, self.filter.now_ms).is_some());
        // A drill's folder is found by its full export.
        let is_ended_increment =
            summary.text("/ExportType") == "INCREMENTAL_EXPORT" && summary.text("/ExportStatus") != "IN_PROGRESS";
        // An export's id begins with its start time, in 14 digits.
        let id = arn.rsplit('/').next().and_then(|id| id.split_once('-'));
        let export_ms = id.filter(|(time, _)| time.len() == 14).and_then(|(time, _)| time.parse::<u64>().ok());
        let is_too_old = export_ms.zip(names::started_ms(&self.filter.prefix)).is_some_and(|(export_ms, drill_ms)| {
            export_ms + CLOCK_SKEW_MS_MAX < drill_ms && !reader.target.describe().movable_clock
        });
        !(is_of_a_case || is_ended_increment || is_too_old)
    }

    /// Adds to `drills` the S3 folders that hold exported files or that a running export will write to.
    async fn find_exports(
        &self,
        reader: &Service,
        drills: &mut BTreeMap<String, Vec<Resource>>,
        on_progress: &dyn Fn(&str),
    ) -> Result<(), CommandError> {
        let mut unreadable_count = 0;
        let mut is_empty_by_folder = BTreeMap::new();
        let summaries = reader.list(Listing::EXPORTS, json!({ "MaxResults": 25 })).await?;
        let summaries = Vec::from_iter(summaries.iter().flatten().filter(|it| self.may_be_of_a_drill(reader, it)));
        for (number, summary) in summaries.iter().enumerate() {
            if summaries.len() > PROGRESS_EXPORTS && number % PROGRESS_EXPORTS == 0 {
                on_progress(&format!("looking for files of drills: {number} of {} exports described", summaries.len()));
            }
            let arn = summary.text("/ExportArn");
            let response = reader.impatient().call("DescribeExport", json!({ "ExportArn": arn })).await;
            let Some(export) = response.iter().find_map(|it| it.get("ExportDescription")) else {
                // An export that a policy kept from its bucket is reported as a denial, and has written nothing.
                unreadable_count += u64::from(summary.text("/ExportStatus") != "FAILED");
                continue;
            };
            let name = export.text("/S3Prefix").rsplit('/').next().unwrap_or_default();
            if names::classify(&self.filter, name) == Disposition::Foreign {
                continue;
            }
            let folder = Folder {
                bucket: export.text("/S3Bucket").to_owned(),
                prefix: format!("{}/", export.text("/S3Prefix")),
            };
            if !is_empty_by_folder.contains_key(&folder) {
                let is_empty = folder.etags(reader, "").await.is_ok_and(|it| it.is_empty());
                is_empty_by_folder.insert(folder.clone(), is_empty);
            }
            if export.text("/ExportStatus") == "IN_PROGRESS" || is_empty_by_folder.get(&folder) == Some(&false) {
                let resources = drills.entry(name.to_owned()).or_default();
                resources.extend([folder.resource(), Resource::RunningExport(arn.to_owned())]);
            }
        }
        match unreadable_count {
            0 => Ok(()),
            _ => Err(CommandError(format!("{} cannot be described", counted(unreadable_count, "export")))),
        }
    }

    /// Adds to `drills` the folders of [`Self::bucket`], which need not belong to an export.
    async fn find_folders(
        &self,
        reader: &Service,
        drills: &mut BTreeMap<String, Vec<Resource>>,
    ) -> Result<(), CommandError> {
        let Some(bucket) = &self.bucket else {
            return Ok(());
        };
        let prefix = format!("{}{}", bucket.prefix, self.filter.prefix);
        let objects = match reader.s3(|s3| s3.list(&bucket.name, &prefix)).await {
            Err(S3Error::Missing(_)) => return Ok(()),
            objects => objects.map_err(s3_error)?,
        };
        let folder_names =
            objects.iter().filter_map(|it| Some(it.key.strip_prefix(&bucket.prefix)?.split_once('/')?.0));
        for name in BTreeSet::from_iter(folder_names) {
            let folder = Folder { bucket: bucket.name.clone(), prefix: format!("{}{name}/", bucket.prefix) };
            drills.entry(name.to_owned()).or_default().push(folder.resource());
        }
        Ok(())
    }

    /// Why a drill's resources must not be deleted yet, or `None` if they can be.
    async fn reason_to_keep(
        &self,
        service: &Service,
        on_progress: &dyn Fn(&str),
    ) -> Result<Option<&'static str>, CommandError> {
        let name = &service.copy_name;
        let describe_copy = async || {
            Ok::<_, CommandError>(service.table(name).await?.filter(|copy| copy.text("/TableStatus") != "DELETING"))
        };
        let watching =
            format!("watching {name} for up to {} s, to see whether its drill is running", self.watch.as_secs());
        let Some(copy) = describe_copy().await? else {
            on_progress(&watching);
            let ledger = service.target.ledger().clone();
            for resource in ledger.remaining().cloned() {
                if let Resource::Folder { bucket, prefix } = resource
                    && heartbeat::is_alive_in(service, &Folder { bucket, prefix }, self.watch).await?
                {
                    return Ok(Some("is still running"));
                }
            }
            return Ok(None);
        };
        // A table that is being restored can be neither tagged nor deleted.
        if description::is_building(&copy) {
            // A restore can take hours, so wait in real time only if the filter names exactly this drill.
            if self.is_dry_run || (self.filter.prefix != *name && !service.target.describe().movable_clock) {
                return Ok(Some(
                    "is still restoring and may be running; sweep again later, or wait for it with its name as --prefix",
                ));
            }
            on_progress(&format!("waiting for the restore of {name}"));
            service
                .poll("the restore", async || {
                    Ok(describe_copy().await?.is_none_or(|copy| !description::is_building(&copy)).then_some(()))
                })
                .await?;
        }
        on_progress(&watching);
        match heartbeat::is_alive(service, &copy, self.watch).await {
            Err(_) if describe_copy().await?.is_none() => Ok(Some("is cleaning up by itself")),
            is_alive => Ok(is_alive?.then_some("is still running")),
        }
    }
}
