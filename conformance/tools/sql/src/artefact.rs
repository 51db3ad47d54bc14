//! Takes and restores backups during the load. The rows of each restored copy are recorded in the history.

use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use jiff::Timestamp;
use lookback_checker::Contract;
use lookback_checker::contract::{Anchor, Scope};
use lookback_checker::history::Artefact;
use lookback_workload::artefact::Notes;
use lookback_workload::recorder::{CallOutcome, Recorder, raw};
use lookback_workload::time::Time;
use oorandom::Rand64;
use tokio::sync::RwLock;

use crate::clock::Clock;
use crate::command::{CommandError, CommandOutput, Shell};
use crate::failure::Failure;
use crate::isolation;
use crate::profile::{ArtefactCommands, Profile};
use crate::store::Store;

/// The first client id of backup and restore commands. The load uses lower ids.
pub const FIRST_CLIENT: u32 = 1_000;
/// The number of snapshot group ids reserved for each restore, one per database. Restored tables with the same group id
/// must reflect the same instant.
const GROUP_IDS_PER_RESTORE: u64 = 100;
/// The wait after an interrupt, so that a server that just started can write the pid file that the `drop` command
/// needs.
const INTERRUPT_GRACE: Duration = Duration::from_millis(500);
/// The kind of in-place restore whose backup is taken under load. It reports its own time.
const SNAPSHOT_RESTORE: &str = "snapshot-restore";
/// How long clients write after such a backup, beyond the clock skew, so that its restore has writes to undo.
const WRITES_AFTER_SNAPSHOT_US: i64 = 300_000;

/// One scheduled backup and restore.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedRestore {
    /// When it starts, as a fraction of the load's duration. 1 means after the last write.
    pub at: f64,
    /// Its sequence number in the run, from 1.
    pub number: u64,
    /// The kind of backup: the index of its commands in [`Profile::artefacts`].
    pub kind: usize,
}

/// Schedules a run's restores, in order. The last of each kind follows the load, because users usually restore the
/// newest state.
pub(crate) fn plan_restores(seed: u64, profile: &Profile) -> Vec<PlannedRestore> {
    let mut rng = Rand64::new(u128::from(seed) << 64);
    let mut restores = Vec::new();
    for (kind, commands) in profile.artefacts.iter().enumerate() {
        let restore_count = commands.times;
        for repetition in 1..=restore_count {
            let at = if repetition == restore_count { 1.0 } else { rng.rand_float() };
            restores.push(PlannedRestore { at, number: 0, kind });
        }
    }
    restores.sort_by(|a, b| a.at.total_cmp(&b.at));
    for (number, planned) in (1..).zip(&mut restores) {
        planned.number = number;
    }
    restores
}

/// Runs the scheduled backups and restores.
#[derive(Debug)]
pub struct Driver {
    /// The backup and restore commands.
    pub profile: Profile,
    /// The guarantees that are checked.
    pub contract: Contract,
    /// The source databases.
    pub store: Store,
    /// The server's clock.
    pub clock: Clock,
    /// Records the history.
    pub recorder: Recorder,
    /// Runs the commands.
    pub shell: Shell,
    /// The folder of the run.
    pub folder: PathBuf,
    /// Failures and skipped steps, which the history does not record.
    pub notes: Mutex<Notes>,
    /// Locked exclusively by an in-place restore, and shared by all other restores.
    pub alone: RwLock<()>,
}

impl Driver {
    /// Runs the profile's `prepare` commands.
    ///
    /// # Errors
    /// A command failed: nothing can be restored.
    pub async fn prepare(&self) -> Result<(), CommandError> {
        for commands in &self.profile.artefacts {
            if let Some(prepare) = &commands.prepare {
                let step = format!("prepare of {}", commands.kind);
                self.shell.run(&step, prepare, &self.folder).await?;
            }
        }
        Ok(())
    }

    /// Runs one backup and restore. `at_us` is the time to restore to, a past time on the recorder's clock.
    pub async fn run(&self, client: u32, planned: &PlannedRestore, at_us: i64, time: &Time) {
        // Failures are recorded in `self.notes`.
        let _ = self.attempt(client, planned, at_us, time).await;
    }

    /// Like [`Self::run`], but returns whether rows were recorded. Returns an error, and stops the run, if the restored
    /// copy could harm the source database. Other failures are recorded in `self.notes` without returning an error;
    /// that of an in-place restore, which overwrites the source database, also stops the run.
    pub(crate) async fn attempt(
        &self,
        client: u32,
        planned: &PlannedRestore,
        at_us: i64,
        time: &Time,
    ) -> Result<bool, Failure> {
        let Some(commands) = self.profile.artefacts.get(planned.kind).filter(|_| !time.is_stopped()) else {
            return Ok(false);
        };
        let name = format!("lookback_{}", planned.number);
        let folder = self.folder.join(&name);
        if let Err(error) = self.shell.make_folder(&folder) {
            self.record_inconclusive(&commands.kind, &format!("cannot make a folder: {error}"));
            return Ok(false);
        }
        let Some(target_us) = self.clock.on_server_us(at_us, time) else {
            self.record_inconclusive(&commands.kind, "the server's clock cannot be read");
            return Ok(false);
        };
        let variables = [
            ("LB_OUT", folder.display().to_string()),
            ("LB_ISOLATE", isolation::options(&folder)),
            ("LB_NAME", name),
            ("LB_TIME", timestamp_text(target_us)),
            ("LB_TIME_US", target_us.to_string()),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value));
        let job = RestoreJob {
            commands,
            shell: self.shell.with(variables),
            folder,
            client,
            target_us,
            number: planned.number,
        };
        let is_in_place = self.contract.promise(&commands.kind).is_some_and(|guarantees| guarantees.in_place);
        let outcome = if is_in_place {
            let _exclusive = self.alone.write().await;
            let mut snapshot = None;
            if commands.kind == SNAPSHOT_RESTORE {
                // The rows are recorded under the call of the restore, since only that call replaces the table.
                snapshot = Some(self.take(&job).await.map(|(_, anchor_us)| (None, anchor_us)));
                time.sleep_until(time.now_us() + 2 * self.contract.skew_us + WRITES_AFTER_SNAPSHOT_US).await;
            }
            // Blocks the clients until the restored rows have been read.
            let _clients_blocked = time.lock_exclusively().await;
            // An in-place restore is never interrupted, because that would leave the database half restored.
            let outcome = self.take_and_restore(&job, snapshot).await;
            if outcome.is_err() {
                // The database's contents are now unknown, so later calls could not be checked.
                time.stop();
            }
            Some(outcome)
        } else {
            let _shared = self.alone.read().await;
            unless_stopped(time, self.take_and_restore(&job, None)).await
        };
        match &outcome {
            None => tokio::time::sleep(INTERRUPT_GRACE).await,
            Some(Ok(())) => {}
            Some(Err(failure)) => self.record_failure(&commands.kind, failure),
        }
        let result = match outcome {
            Some(Err(harmful @ Failure::HarmsSource(_))) => {
                time.stop();
                Err(harmful)
            }
            outcome => Ok(outcome == Some(Ok(()))),
        };
        if let Some(drop) = &commands.drop {
            let step = format!("drop of {}", commands.kind);
            // A restore that failed may have left nothing to drop.
            if let Err(error) = job.shell.run(&step, drop, &job.folder).await
                && result == Ok(true)
            {
                let mut notes = self.notes.lock().unwrap_or_else(PoisonError::into_inner);
                *notes.skipped.entry(error.to_string()).or_default() += 1;
            }
        }
        // If this fails, the remaining files are deleted later with the run's folder.
        let _ = tokio::fs::remove_dir_all(&job.folder).await;
        result
    }

    /// Runs the command `take`, if there is one.
    async fn take(&self, job: &RestoreJob<'_>) -> Taken {
        let Some(take) = &job.commands.take else {
            return Ok((None, None));
        };
        let (call, output) = self.call(job, "take", take).await?;
        Ok((Some(call), output.anchor_us))
    }

    /// Takes the backup, unless it is already `taken`, and restores it.
    async fn take_and_restore(&self, job: &RestoreJob<'_>, taken: Option<Taken>) -> Result<(), Failure> {
        let commands = job.commands;
        let (take_call, anchor_us) = match taken {
            Some(taken) => taken?,
            None => self.take(job).await?,
        };
        let (call, output) = self.call(job, "restore", &commands.restore).await?;
        let guarantees = self.contract.promise(&commands.kind);
        let anchor_us = output.anchor_us.or(anchor_us).or_else(|| {
            let uses_target_time = commands.take.is_none() && guarantees?.anchor == Anchor::Time;
            uses_target_time.then_some(job.target_us)
        });
        let skips_isolation_check = guarantees.is_some_and(|guarantees| guarantees.in_place)
            || job.folder.join(isolation::ISOLATED_MARKER).exists();
        let contents = self.store.read_restored(&output.url.into_vec(), !skips_isolation_check).await;
        let contents = contents
            .map_err(|failure| failure.prefixed_with_step(&format!("reading the result of {}", commands.kind)))?;
        let spans_all_databases = guarantees.is_some_and(|guarantees| guarantees.tied == Scope::Cluster);
        for (database, tables) in self.store.databases().into_iter().enumerate() {
            let database = u64::try_from(database).unwrap_or(0);
            for table in tables {
                let rows = contents.get(table).into_iter().flatten();
                self.recorder.artefact(Artefact {
                    id: 0,
                    kind: commands.kind.clone(),
                    name: Some(job.number.to_string()),
                    table: self.store.names.get(table).cloned().unwrap_or_default(),
                    call: Some(take_call.unwrap_or(call)),
                    anchor_us,
                    // The position in the database's log is unknown. Tables of one `group` share a snapshot.
                    position: None,
                    group: Some(job.number * GROUP_IDS_PER_RESTORE + if spans_all_databases { 0 } else { database }),
                    items: rows.filter_map(|row| raw(row.item().to_string().as_bytes())).collect(),
                    indexes: Vec::new(),
                });
            }
        }
        Ok(())
    }

    /// Runs a command and records it as a call. Returns the call's id and the command's output.
    async fn call(&self, job: &RestoreJob<'_>, verb: &str, script: &str) -> Result<(u64, CommandOutput), Failure> {
        let step = format!("{verb} of {}", job.commands.kind);
        let call = self.recorder.call(job.client, &step, b"{}");
        match job.shell.execute(script, &job.folder).await {
            Ok(output) => {
                self.recorder.returned(call, CallOutcome::Answered(b"{}".to_vec()));
                Ok((call, output.unwrap_or_default()))
            }
            Err(error) => {
                self.recorder.returned(call, CallOutcome::Uncertain(error.to_string()));
                Err(error.prefixed_with_step(&step))
            }
        }
    }

    /// Records an inconclusive check for a restore that was not started before the deadline.
    pub fn left_out(&self, planned: &PlannedRestore) {
        let kind = self.profile.artefacts.get(planned.kind).map_or("", |commands| &commands.kind);
        let why = format!("{kind}: no time was left for it; raise --max-wait or lower times");
        self.record_inconclusive(kind, &why);
    }

    fn record_inconclusive(&self, kind: &str, why: &str) {
        self.record_failure(kind, &Failure::Inconclusive(why.to_owned()));
    }

    /// Counts a failure in `self.notes`. All failures of one step are counted under the first one's message.
    fn record_failure(&self, kind: &str, failure: &Failure) {
        let message = failure.to_string().replace(&*self.folder.to_string_lossy(), "$LB_DIR");
        let mut notes = self.notes.lock().unwrap_or_else(PoisonError::into_inner);
        let counts = match failure {
            Failure::Violation(_) => &mut notes.contradictions,
            Failure::Inconclusive(_) | Failure::HarmsSource(_) => &mut notes.oddities,
        };
        let existing =
            counts.keys().find(|known_message| known_message.split(": ").next() == message.split(": ").next()).cloned();
        let message = existing.unwrap_or(message);
        *counts.entry(message.clone()).or_default() += 1;
        if matches!(failure, Failure::Violation(_)) {
            let cause = format!("{kind}: cannot be restored");
            notes.causes.entry(message).or_default().insert(cause);
        }
    }
}

/// The call that took a backup, and the time that its rows should reflect.
type Taken = Result<(Option<u64>, Option<i64>), Failure>;

/// Abandons the work when the run is stopped.
pub(crate) async fn unless_stopped<T>(time: &Time, work: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        () = time.sleep_until(i64::MAX) => None,
        outcome = work => Some(outcome),
    }
}

/// A backup and restore in progress.
struct RestoreJob<'a> {
    commands: &'a ArtefactCommands,
    shell: Shell,
    folder: PathBuf,
    client: u32,
    /// The time to restore to, on the server's clock.
    target_us: i64,
    /// The restore's sequence number in the run.
    number: u64,
}

/// Formats a time for PostgreSQL, with an explicit UTC offset.
pub(crate) fn timestamp_text(us: i64) -> String {
    let time = Timestamp::from_microsecond(us).unwrap_or_default();
    time.strftime("%F %T.%6f+00").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restores_are_ordered_and_one_of_each_kind_follows_the_load() {
        let text = "about = 'x'\ncontract = 'x'\n[[artefact]]\nkind = 'a'\ntimes = 30\nrestore = ''\n[[artefact]]\nkind = 'b'\nrestore = ''\n";
        let profile = Profile::read(text, "x").unwrap();
        let restores = plan_restores(7, &profile);
        assert_eq!(restores, plan_restores(7, &profile));
        assert_eq!(restores.len(), 31);
        assert!(restores.windows(2).all(|pair| pair[0].at <= pair[1].at && pair[0].number < pair[1].number));
        let last_kinds: Vec<usize> = restores[29..].iter().map(|planned| planned.kind).collect();
        assert_eq!(last_kinds, [0, 1]);
        assert!(restores[28].at < 1.0);
    }

    #[test]
    fn times_have_microseconds_and_a_zone() {
        assert_eq!(timestamp_text(1_000_001), "1970-01-01 00:00:01.000001+00");
    }
}
