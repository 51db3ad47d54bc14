//! Finds out whether instances of a service can run side by side. For example, instances that all store their data in
//! `./emulator.db` cannot, and the test cases then have to share a single instance.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use lookback_client::Target as _;
use lookback_command::CommandError;

use super::proof::NoSecond;
use super::{Instance, Launcher, proof};

impl Launcher {
    /// Starts a second instance before any case runs, since its start may wipe the files of the first. If the two are
    /// not independent, it says so and returns none: then only one instance may run at a time.
    ///
    /// # Errors
    /// The first instance does not start again.
    pub async fn start_second(&self, first: &Instance) -> Result<Option<Arc<Instance>>, CommandError> {
        let first_incident = self.incidents().next_position();
        let NoSecond { why, may_have_harmed_first } = match proof::second_instance(self, first).await {
            Ok(second) => match shared_file(first, &second) {
                None => return Ok(Some(second)),
                Some(file) => {
                    second.stop().await;
                    NoSecond { why: format!("they share the file {}", file.display()), may_have_harmed_first: true }
                }
            },
            Err(no_second) => no_second,
        };
        tracing::warn!(
            "instances of {} cannot run side by side, so the cases run on one, which takes longer; put {{port}} into the names of \
             its files. The reason: {why}",
            first.describe().name
        );
        if may_have_harmed_first {
            first.revive().await;
            // A correct service may crash when a second process takes its files.
            self.incidents().withdraw_from(first_incident);
            first.restart_by(first.shutdown()).await?;
        }
        Ok(None)
    }
}

/// A file that both instances update, and have not inherited from this process. Always `None` outside Linux.
fn shared_file(first: &Instance, second: &Instance) -> Option<PathBuf> {
    let [first, second] = [first, second].map(|instance| {
        let processes = instance.process_id().map(family).unwrap_or_default();
        BTreeSet::from_iter(processes.into_iter().flat_map(updated_files))
    });
    let inherited = updated_files(std::process::id());
    first.intersection(&second).find(|it| !inherited.contains(it)).cloned()
}

fn entries(folder: String) -> impl Iterator<Item = PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|it| it.path())
}

/// A process and its descendants.
fn family(id: u32) -> Vec<u32> {
    let threads = entries(format!("/proc/{id}/task"));
    let children = threads.filter_map(|it| fs::read_to_string(it.join("children")).ok());
    let children = Vec::from_iter(children).join(" ");
    let children = children.split_whitespace().filter_map(|it| it.parse().ok());
    children.flat_map(family).chain([id]).collect()
}

/// The files that a process has open for both reading and writing, as a database has. A log is only written, and a lock
/// is empty.
fn updated_files(id: u32) -> Vec<PathBuf> {
    let is_updated = |descriptor: &Path| {
        let number = descriptor.file_name()?.to_str()?;
        let info = fs::read_to_string(format!("/proc/{id}/fdinfo/{number}")).ok()?;
        let flags = info.lines().find_map(|it| it.strip_prefix("flags:"))?;
        // The last octal digit is the access mode, and 2 is O_RDWR.
        Some(flags.ends_with('2'))
    };
    let descriptors = entries(format!("/proc/{id}/fd")).filter(|it| is_updated(it) == Some(true));
    let files = descriptors.filter_map(|it| fs::read_link(it).ok());
    files.filter(|it| it.metadata().is_ok_and(|it| it.is_file() && it.len() > 0)).collect()
}
