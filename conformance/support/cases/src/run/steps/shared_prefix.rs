//! Finds the data files of an export that has no file manifest, among those of its *neighbours*: the case's other exports with the
//! same bucket and prefix.
//!
//! Only the time at which a file appears tells whose it is. So once a service is seen to write no manifests, an export starts
//! only after its neighbours have ended, and a case in which they have already overlapped starts again.

use serde_json::Value;

use super::export::EXPORT_WITHIN_S;
use crate::run::observe::session::{Session, Stop};
use crate::target::Request;
use crate::target::buckets::ListedObject;

/// Where an export writes.
#[derive(PartialEq, Eq)]
pub(super) struct Destination {
    pub bucket: String,
    /// `<prefix>AWSDynamoDB/`
    pub root: String,
}

impl Destination {
    /// `members` is a request or a description.
    pub fn of(members: &Value) -> Self {
        let text = |name| members.get(name).and_then(Value::as_str);
        let root = match text("S3Prefix").unwrap_or_default() {
            "" => "AWSDynamoDB/".to_owned(),
            prefix if prefix.ends_with('/') => format!("{prefix}AWSDynamoDB/"),
            prefix => format!("{prefix}/AWSDynamoDB/"),
        };
        let bucket = text("S3Bucket").unwrap_or_default().to_owned();
        Self { bucket, root }
    }

    fn of_request(request: &Request) -> Self {
        Self::of(&serde_json::from_slice(&request.body).unwrap_or_default())
    }
}

/// The name of an export's folder.
pub(super) fn export_id(arn: &str) -> &str {
    arn.rsplit('/').next().unwrap_or_default()
}

pub(super) fn has_file_manifest(listed: &[ListedObject], folder: &str) -> bool {
    listed
        .iter()
        .any(|it| it.key.strip_prefix(folder) == Some("manifest-files.json"))
}

impl Session<'_> {
    /// Before a request that starts an export, waits for the last neighbour and notes its files.
    pub(super) async fn separate_export(&mut self, request: &Request) -> Result<(), Stop> {
        if !self.attempt.plan.separates_exports || request.operation != "ExportTableToPointInTime" {
            return Ok(());
        }
        let destination = Destination::of_request(request);
        if let [last] = self.unseparated_exports(&destination).as_slice() {
            // How it ends is the matter of its own step.
            match self.wait_until_completed(last, EXPORT_WITHIN_S).await {
                Ok(_) | Err(Stop::Fail(_)) => {}
                Err(stop) => return Err(stop),
            }
            let listed = self.list_destination(&destination).await?;
            let files = self.new_data_files(&destination, &listed);
            self.export_files.insert(last.clone(), files);
        }
        Ok(())
    }

    /// The data files of a completed export without a file manifest, given all objects at its destination.
    pub(super) fn unlisted_data_files(
        &mut self,
        arn: &str,
        destination: &Destination,
        listed: &[ListedObject],
    ) -> Result<Vec<ListedObject>, Stop> {
        if let Some(files) = self.export_files.get(arn) {
            return Ok(files.clone());
        }
        // Where a neighbour has a manifest, this export has lost its own, and another attempt could hide that.
        let writes_manifests = self.exports_to(destination).any(|it| {
            has_file_manifest(listed, &format!("{}{}/", destination.root, export_id(it)))
        });
        let files = self.new_data_files(destination, listed);
        let separates = !writes_manifests && !files.is_empty();
        if self.attempt.tape.flag("separates_exports", separates) {
            self.attempt.plan.separates_exports = true;
            if self.unseparated_exports(destination).len() > 1 {
                self.attempt.has_mixed_exports = true;
                return Err(Stop::Indeterminate(format!(
                    "{}: manifest-files.json is missing, so the files of the exports under this prefix cannot be told apart",
                    self.step()
                )));
            }
        }
        Ok(files)
    }

    pub(super) async fn wait_for_neighbours(
        &mut self,
        arn: &str,
        destination: &Destination,
        within_s: f64,
    ) -> Result<(), Stop> {
        let mut others = self.unseparated_exports(destination);
        others.retain(|other| other != arn);
        let last_exchange = self.last_exchange.take();
        for other in &others {
            if let Err(lost @ Stop::TargetLost(_)) =
                self.wait_until_completed(other, within_s).await
            {
                return Err(lost);
            }
        }
        self.last_exchange = last_exchange;
        Ok(())
    }

    /// Whether an export has neighbours, and was kept apart from them.
    pub(super) fn is_separated(&self, arn: &str) -> bool {
        let destination = self.export_requests.get(arn).map(Destination::of_request);
        self.attempt.plan.separates_exports
            && destination.is_some_and(|it| self.exports_to(&it).count() > 1)
    }

    pub(super) async fn list_destination(
        &self,
        Destination { bucket, root }: &Destination,
    ) -> Result<Vec<ListedObject>, Stop> {
        let listed = self.buckets()?.list(bucket, root).await;
        listed.map_err(|error| self.s3_error(error))
    }

    fn exports_to(&self, destination: &Destination) -> impl Iterator<Item = &String> {
        let requests = self.export_requests.iter();
        requests
            .filter(move |(_, it)| Destination::of_request(it) == *destination)
            .map(|(arn, _)| arn)
    }

    /// The ARNs of the exports whose files are not noted.
    fn unseparated_exports(&self, destination: &Destination) -> Vec<String> {
        let all = self.exports_to(destination);
        all.filter(|it| !self.export_files.contains_key(*it))
            .cloned()
            .collect()
    }

    /// The data files that are noted for no export. A file that was overwritten is new.
    fn new_data_files(
        &self,
        destination: &Destination,
        listed: &[ListedObject],
    ) -> Vec<ListedObject> {
        let exports = self.exports_to(destination);
        let noted = Vec::from_iter(exports.filter_map(|it| self.export_files.get(it)).flatten());
        let is_new_data = |it: &&ListedObject| {
            it.key.contains("/data/") && it.key.ends_with(".gz") && !noted.contains(it)
        };
        listed.iter().filter(is_new_data).cloned().collect()
    }
}
