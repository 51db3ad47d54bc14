//! Finds the data files of an export that has no file manifest, among those of its *neighbours*: the case's other
//! exports with the same bucket and prefix.
//!
//! Only the time at which a file appears tells whose it is. So once a service is seen to write no manifests, an export
//! starts only after its neighbours have ended, and a case in which they have already overlapped starts again.

use std::collections::BTreeMap;

use lookback_client::Operation::ExportTableToPointInTime;
use lookback_client::s3::ListedObject;
use lookback_client::{Caller, Input, Request};
use lookback_judge::journal::Stop;
use serde_json::Value;

use super::export::{EXPORT_WITHIN_S, wait_until_completed};
use super::files::s3_error;
use crate::run::observe::session::Session;

/// Where an export writes.
#[derive(PartialEq, Eq)]
pub(super) struct Destination {
    pub bucket: String,
    /// `<prefix>AWSDynamoDB/`
    pub root: String,
}

impl Destination {
    /// `fields` are those of a request or a description.
    pub fn of(fields: &Input) -> Self {
        let root = match fields.prefix.as_deref().unwrap_or_default() {
            "" => "AWSDynamoDB/".to_owned(),
            prefix if prefix.ends_with('/') => format!("{prefix}AWSDynamoDB/"),
            prefix => format!("{prefix}/AWSDynamoDB/"),
        };
        let bucket = fields.bucket.clone().unwrap_or_default();
        Self { bucket, root }
    }
}

/// The name of an export's folder.
pub(super) fn export_id(arn: &str) -> &str {
    arn.rsplit('/').next().unwrap_or_default()
}

pub(super) fn has_file_manifest(listed: &[ListedObject], folder: &str) -> bool {
    listed.iter().any(|it| it.key.strip_prefix(folder) == Some("manifest-files.json"))
}

/// An export that the case has started.
pub struct Started {
    pub caller: Caller,
    pub input: Value,
    destination: Destination,
    /// Its data files, if it has ended before the next one under its prefix started, and no manifest lists them.
    files: Option<Vec<ListedObject>>,
}

/// The exports by their ARNs. A resumed case no longer knows those that it started earlier.
#[derive(Default)]
pub struct Exports {
    by_arn: BTreeMap<String, Started>,
}

impl Exports {
    pub fn note(&mut self, arn: &str, request: &Request) {
        let input = request.body.json();
        self.by_arn.entry(arn.to_owned()).or_insert(Started {
            caller: request.caller,
            destination: Destination::of(request.input()),
            input,
            files: None,
        });
    }

    pub fn get(&self, arn: &str) -> Option<&Started> {
        self.by_arn.get(arn)
    }

    pub fn has_neighbours(&self, arn: &str) -> bool {
        self.get(arn).is_some_and(|it| self.to(&it.destination).count() > 1)
    }

    fn to(&self, destination: &Destination) -> impl Iterator<Item = (&String, &Started)> {
        let all = self.by_arn.iter();
        all.filter(|(_, it)| it.destination == *destination)
    }

    /// The ARNs of the exports to `destination` whose data files have not been identified yet.
    fn unseparated(&self, destination: &Destination) -> Vec<String> {
        let open = self.to(destination).filter(|(_, it)| it.files.is_none());
        open.map(|(arn, _)| arn.clone()).collect()
    }

    /// The data files that are noted for no export. A file that was overwritten is new.
    fn new_files(&self, destination: &Destination, listed: &[ListedObject]) -> Vec<ListedObject> {
        let noted = self.to(destination).flat_map(|(_, it)| &it.files);
        let noted = Vec::from_iter(noted.flatten());
        let is_new_data =
            |it: &&ListedObject| it.key.contains("/data/") && it.key.ends_with(".gz") && !noted.contains(it);
        listed.iter().filter(is_new_data).cloned().collect()
    }
}

/// Before a request that starts an export, waits for the last neighbour and notes its files.
pub(super) async fn separate_export(session: &mut Session<'_>, request: &Request) -> Result<(), Stop> {
    if !session.attempt.plan.separates_exports || request.operation != ExportTableToPointInTime {
        return Ok(());
    }
    let destination = Destination::of(request.input());
    let unseparated = session.resources.exports.unseparated(&destination);
    if let [last] = unseparated.as_slice() {
        // If that export fails, its own step reports it.
        match wait_until_completed(session, last, EXPORT_WITHIN_S).await {
            Ok(_) | Err(Stop::Fail(_)) => {}
            Err(stop) => return Err(stop),
        }
        let listed = list_destination(session, &destination).await?;
        let files = session.resources.exports.new_files(&destination, &listed);
        let last = session.resources.exports.by_arn.entry(last.clone());
        last.and_modify(|it| it.files = Some(files));
    }
    Ok(())
}

/// The data files of a completed export without a file manifest, given all objects at its destination.
pub(super) fn unlisted_data_files(
    session: &mut Session<'_>,
    arn: &str,
    destination: &Destination,
    listed: &[ListedObject],
) -> Result<Vec<ListedObject>, Stop> {
    let started = session.resources.exports.get(arn);
    if let Some(files) = started.and_then(|it| it.files.as_ref()) {
        return Ok(files.clone());
    }
    // Where a neighbour has a manifest, this export has lost its own, and another attempt could hide that.
    let writes_manifests = session
        .resources
        .exports
        .to(destination)
        .any(|(it, _)| has_file_manifest(listed, &format!("{}{}/", destination.root, export_id(it))));
    let files = session.resources.exports.new_files(destination, listed);
    let separates = !writes_manifests && !files.is_empty();
    if session.env.journal.flag("separates_exports", separates) {
        session.attempt.plan.separates_exports = true;
        if session.resources.exports.unseparated(destination).len() > 1 {
            session.attempt.has_mixed_exports = true;
            return Err(session.give_up(
                "manifest-files.json is missing, so the files of the exports under this prefix cannot be told apart",
            ));
        }
    }
    Ok(files)
}

pub(super) async fn list_destination(
    session: &Session<'_>,
    Destination { bucket, root }: &Destination,
) -> Result<Vec<ListedObject>, Stop> {
    let listed = session.env.buckets()?.list(bucket, root).await;
    listed.map_err(|error| s3_error(session, error))
}
