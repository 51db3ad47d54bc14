//! Appends the steps that restore or export an end of the recovery window, as the service reports it. Called from
//! `Machine::apply`.
//!
//! A service promises every time that it reports. The machine knows only roughly where a window begins that has slid,
//! so the items alone cannot show that the service has returned a later state, as one does that reports history which
//! it has dropped. For that, some items are *stamps*, which hold the time of their own write. No stamp from after the
//! recovered time may come back.

use lookback_case_format::case::ExportStep;
use lookback_case_format::program::Action;
use serde_json::{Value, json};

use super::reported_time::{LATEST_TIME_POINTER, STAMP, describe_window};
use crate::object::ImportFormat;
use crate::operation::{Export, ExportScope, Name, WindowEnd};
use crate::state::exports::Exported;
use crate::state::jobs::StartedJob;
use crate::state::tables::Snapshot;
use crate::step::{
    call, define, full_name, merged, pages_of_items, read_export_files, seconds_after, variable, variable_name,
};
use crate::time::{BAND_S, INSTANT_S};
use crate::{Api, Known, Machine, Path};

const EARLIEST_TIME_POINTER: &str =
    "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/EarliestRestorableDateTime";

/// A time at one end of a window.
struct ReportedTime {
    end: WindowEnd,
    /// The variable that holds it.
    time: String,
    snapshot: Snapshot,
}

impl Machine {
    pub(super) fn clear_way_for_window_end(&mut self, table: Name) {
        self.await_jobs();
        let Some(since_s) = self.state.window(table).map(|window| window.since_s) else {
            return;
        };
        if self.state.can_wait_after(Some(since_s), BAND_S) {
            self.wait_after(Some(since_s), BAND_S);
            self.wait_until_restorable(since_s + BAND_S);
        }
        self.await_fresh_descriptions();
        self.choose_target_name(None);
    }

    /// Exports the time in this `format`, or restores it if there is none.
    pub fn recover_window_end(&mut self, table: Name, end: WindowEnd, format: Option<ImportFormat>) {
        let tolerance_s = if format.is_some() { BAND_S } else { INSTANT_S };
        let reported = self.ask_for_window_end(table, end, tolerance_s);
        match format {
            Some(format) => self.export_reported_time(table, &reported, format),
            None => self.restore_reported_time(table, &reported),
        }
    }

    /// `tolerance_s` is by how much the recovery may miss its time.
    fn ask_for_window_end(&mut self, table: Name, end: WindowEnd, tolerance_s: i64) -> ReportedTime {
        let (pointer, margin_s, snapshot) = match end {
            WindowEnd::Earliest => {
                // A restore may name the very start of a window that stands still (PITR-RESTORE-010). One that slides
                // has moved on by the next request.
                let window = self.state.window(table).known("a recovery window");
                let is_exact = !window.may_have_slid && tolerance_s == INSTANT_S;
                let margin_s = if is_exact { 0 } else { BAND_S };
                let snapshot = self.state.snapshot_at_earliest_time(table, margin_s, tolerance_s);
                (EARLIEST_TIME_POINTER, margin_s, snapshot)
            }
            WindowEnd::Latest => {
                let mut snapshot = self.state.snapshot_at_latest_time(table);
                snapshot.interval.from_s -= tolerance_s;
                snapshot.interval.to_s += tolerance_s;
                (LATEST_TIME_POINTER, 0, snapshot)
            }
        };
        let number = self.next_number();
        let describe = describe_window(&full_name(table));
        self.label_next_steps("recovery window", "PITR-CFG-019");
        self.send(describe.bind(variable_name("end", number), pointer));
        let mut time = variable("end", number);
        if margin_s > 0 {
            self.push(define("inside", number, seconds_after(&time, margin_s)));
            time = variable("inside", number);
        }
        ReportedTime { end, time, snapshot }
    }

    fn restore_reported_time(&mut self, table: Name, reported: &ReportedTime) {
        let copy = self.target_name(None);
        let input = json!({
            "SourceTableName": full_name(table),
            "TargetTableName": copy,
            "RestoreDateTime": reported.time,
        });
        let snapshot = reported.snapshot;
        self.label_recovery_steps(Path::PointInTime, subject(reported.end), "PITR-RESTORE-011");
        let new_table = self.new_table(copy.clone(), None, self.state.shape_at(snapshot));
        self.send(call(Api::RestoreTableToPointInTime, input));
        self.state.jobs.push(StartedJob::Restore { table: new_table, snapshot });
        self.await_jobs();

        if let Some(scan) = self.scan_for_later_stamps(&copy, reported) {
            self.label_comparison_of_stamps(Path::PointInTime);
            self.push(pages_of_items(Api::Scan, scan, Some(json!([]))));
        }
    }

    fn export_reported_time(&mut self, table: Name, reported: &ReportedTime, format: ImportFormat) {
        let number = self.state.exports.len();
        let export = Export::plain(table, ExportScope::Present).in_format(format);
        let token = self.new_token();
        let mut request = self.export_request(export, &token);
        request.input = merged(request.input.take(), json!({ "ExportTime": reported.time }));
        self.state.exports.push(Exported {
            request: export,
            snapshot: reported.snapshot,
            records: None,
            first_read: None,
            created: self.state.now,
        });
        self.use_bucket();
        self.about_export(export);
        self.send(request.bind(variable_name("export", number), "/ExportDescription/ExportArn"));
        self.state.jobs.push(StartedJob::Export(number));
        self.await_jobs();

        // An export has no filter, so the live table says which stamps are too late for it.
        let Some(input) = self.scan_for_later_stamps(&full_name(table), reported) else {
            return;
        };
        let mut scan = pages_of_items(Api::Scan, input, None);
        if let Action::Pages(pages) = &mut scan {
            // The empty JSON pointer binds the whole list of items.
            pages.bind.insert(variable_name("later", number), String::new());
        }
        self.label_next_steps("live table", "ITEM-024");
        self.push(scan);
        self.label_comparison_of_stamps(Path::Export);
        self.push(Action::Export(ExportStep {
            lack: Some(variable("later", number).into()),
            ..read_export_files(number)
        }));
    }

    /// The Scan of the table with the full name `scanned` for stamps from well after the reported time. `None` if the
    /// comparison of the items has left no doubt about them.
    fn scan_for_later_stamps(&mut self, scanned: &str, reported: &ReportedTime) -> Option<Value> {
        let contents = self.state.contents(reported.snapshot);
        let doubtful = contents.entries.iter().filter(|entry| !entry.is_certain());
        let mut items = doubtful.flat_map(|entry| entry.items());
        if !items.any(|item| item.contains_key(STAMP)) {
            return None;
        }
        let number = self.next_number();
        self.label_next_steps("recovery window", "PITR-CFG-019");
        let limit = self.define_whole_seconds("limit", number, &reported.time, 2 * BAND_S);
        Some(json!({
            "TableName": scanned,
            "ConsistentRead": true,
            "FilterExpression": format!("{STAMP} > :limit"),
            "ExpressionAttributeValues": { ":limit": { "N": limit } },
        }))
    }

    fn label_comparison_of_stamps(&mut self, path: Path) {
        let subject = "write from after the reported end of the window";
        self.label_recovery_steps(path, subject, "PITR-CFG-018");
        self.origin.compares_items = true;
        self.origin.may_be_empty = true;
    }
}

fn subject(end: WindowEnd) -> &'static str {
    match end {
        WindowEnd::Earliest => "reported earliest restorable time",
        WindowEnd::Latest => "reported latest restorable time",
    }
}
