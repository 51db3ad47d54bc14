//! After the load, tries every *recovery path* (export, point-in-time restore, on-demand backup, SYSTEM backup),
//! because the random operations of the load may have missed some. Each should yield an *artefact*: the items that were
//! read back.
//!
//! On a movable clock, the run tries every recovery path, long after the last write. On a real clock, it tries only
//! those that the load has missed, and waits up to `--max-wait` for each. If the earliest restorable time follows a
//! movable clock, the recovery window never opens, which is a violation. The run then exports the present, and restores
//! the latest restorable time once, instead of naming times.
//!
//! The run can pass without judging a recovery path in these cases:
//!
//! - The service does not offer it: `--lacks pitr`, or UnknownOperationException for one of the path's own operations.
//! - The contract promises nothing about it: a contract file without `export`.
//! - The clock is real. There are no incremental exports. An empty backup, restore or export, or a recovery window on
//!   AWS that has not opened yet, is listed as `skipped`.
//! - The file of `--profile` has no operation that leads to it. The path is listed as `skipped`.

use lookback_gate::evidence::{Coverage, LACKS, paths};
use lookback_traffic::artefact::back_up;
use lookback_traffic::{AdminOperation, AdminOperationKind as Kind, Profile};

use super::final_checks::BOUNDARY_MARGIN;
use super::{AdminClient, AdminError, Driver};
use crate::tasks::lock;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Path {
    Export,
    PointInTime,
    Backup,
    SystemBackup,
}

impl Path {
    fn subject(self) -> paths::Path {
        match self {
            Self::Export => paths::EXPORT,
            Self::PointInTime => paths::POINT_IN_TIME,
            Self::Backup => paths::BACKUP,
            Self::SystemBackup => paths::SYSTEM_BACKUP,
        }
    }
}

const RESTORES: &[Kind] = &[Kind::RestoreToSecond, Kind::RestoreToMillisecond, Kind::RestoreToLatest];

/// Each recovery path with its name, its kinds of artefacts, and the operations of a workload profile that use it. The
/// SYSTEM backup comes last, because it deletes the table.
const PATHS: [(Path, &str, &[&str], &[Kind]); 4] = [
    (Path::Export, "export", &["export", "export-at"], RESTORES),
    (Path::PointInTime, "restore to a point in time", &["point-in-time-restore"], RESTORES),
    (Path::Backup, "on-demand backup", &["on-demand-backup"], &[Kind::Backup, Kind::BackupTwice]),
    (Path::SystemBackup, "SYSTEM backup", &["system-backup"], &[Kind::DeleteTable]),
];

impl Driver {
    /// Tries every recovery path, or only those that the profile `listed` uses, and reports each that has returned no
    /// item. Each may take `wait_us`.
    pub(crate) async fn take_every_path(&self, listed: Option<&Profile>, wait_us: i64) {
        let (time, _task) = (&self.caller.time, self.caller.time.register_task());
        let Some(table) = self.traffic.names().first() else {
            return;
        };
        let client = lock(&self.free_client_ids).first().copied().unwrap_or_default();
        let admin = AdminClient::new(self, client);
        for (path, name, kinds, operations) in PATHS {
            let recorder = &self.caller.recorder;
            let has_items = || kinds.iter().filter_map(|it| recorder.has_items(it)).max();
            let note = |why: &str| format!("no {name} was judged{why}");
            let cover = |coverage| self.record_coverage(path.subject().name, coverage);
            let skip = |why, option| {
                self.record_failure(Err(AdminError::Skipped(note(why))));
                cover(Coverage::left_out(option));
            };
            let is_wanted = |it: &(Kind, u32)| it.1 > 0 && operations.contains(&it.0);
            if listed.is_some_and(|profile| !profile.deeds.iter().any(is_wanted)) {
                skip(", because the profile asks for none", "--profile");
                continue;
            }
            // Where waiting is free, repeat each recovery path far from any write, so that it is judged exactly.
            let is_repeated = time.is_movable() && listed.is_none();
            if has_items() == Some(true) {
                cover(Coverage::Judged);
            }
            if time.is_stopped() || (has_items() == Some(true) && !is_repeated) {
                continue;
            }
            self.set_deadline(time.now_us().saturating_add(wait_us));
            if matches!(path, Path::Export | Path::PointInTime) && admin.is_window_opening(table).await {
                skip(", because the recovery window has not opened yet; run longer", "--seconds");
                continue;
            }
            let result = admin.take(path, table).await;
            let explained = result.as_ref().err().and_then(|it| self.coverage_by(path, kinds, it));
            self.record_failure(result);
            match (has_items(), explained) {
                (Some(true), _) => cover(Coverage::Judged),
                (_, Some(coverage)) => cover(coverage),
                _ if time.is_stopped() => {}
                (Some(false), _) if !time.is_movable() => {
                    skip(", because the run is too short for one to hold an item", "--seconds");
                }
                _ => {
                    self.record_inconclusive(note(""));
                    let advice = "see the lines `left out`, raise --max-wait";
                    cover(path.subject().missing("none has brought back an item", advice));
                }
            }
        }
    }

    /// Whether a recovery path that ended with `error` counts as judged, not offered, left out or missing. `None`
    /// unless the error is a violation (even one that the contract does not cover) or an unsupported feature.
    fn coverage_by(&self, path: Path, kinds: &[&str], error: &AdminError) -> Option<Coverage> {
        let (subject, declared) = (path.subject(), Vec::from_iter(self.options.lacks.names()));
        Some(match error {
            AdminError::Violation(..) => Coverage::Judged,
            AdminError::CorruptExport(..) | AdminError::NoSystemBackup => {
                match kinds.iter().any(|it| self.is_guaranteed(it)) {
                    true => Coverage::Judged,
                    false => Coverage::left_out("--contract"),
                }
            }
            AdminError::Unsupported(name) => {
                let lacks = lock(&self.notes).lacks.clone();
                // An export's error may concern only its second format, Ion, so consider every rejected feature.
                let refused = lacks.iter().filter(|it| !declared.contains(&it.as_str()));
                let is_refused = refused.map(|it| subject.without(it.into())).any(|it| !it.is_missing());
                match declared.contains(&name.as_str()) || declared.contains(&subject.feature) {
                    _ if is_refused => Coverage::NotOffered,
                    true => Coverage::left_out(LACKS),
                    false => subject.without(name.into()),
                }
            }
            _ => return None,
        })
    }
}

impl AdminClient<'_> {
    /// Runs one recovery path on the first table.
    async fn take(&self, path: Path, table: &str) -> Result<(), AdminError> {
        let time = &self.caller.time;
        if path != Path::Backup {
            self.set_recovery(table, true).await?;
        }
        self.fill(table).await?;
        if time.is_movable() && matches!(path, Path::PointInTime | Path::Backup) {
            time.sleep(BOUNDARY_MARGIN).await;
        }
        let operation = |kind, draw| AdminOperation { table: 0, kind, draw };
        match path {
            Path::Export if time.is_movable() => self.write_and_export_period(table).await,
            // As the operation's random number, 0 makes an export take the present, and 1 a restore a recent time.
            Path::Export => self.export(operation(Kind::RestoreToLatest, 0), table).await,
            Path::PointInTime if !self.can_window_open(table).await? => self.restore_to_present(table).await,
            Path::PointInTime => {
                let has_items = || self.caller.recorder.has_items("point-in-time-restore") == Some(true);
                let restore = |kind| self.restore_to_point_in_time(operation(kind, 1), table);
                match restore(Kind::RestoreToSecond).await {
                    // On a real clock, the window may hold no time to name yet, or only one before the writes.
                    Ok(()) | Err(AdminError::Skipped(_)) if !has_items() => restore(Kind::RestoreToLatest).await,
                    result => result,
                }
            }
            Path::Backup => back_up(self, table, 1).await,
            Path::SystemBackup => self.delete(0, table).await,
        }
    }
}
