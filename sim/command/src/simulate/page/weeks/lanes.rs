//! Lays out and draws the lanes: one for each table, and a last one for the faults.
//!
//! The lane of a table has a row for the table, one for each backup, and one where the arrows of its restores and
//! exports end. A restored table gets a lane of its own only if the run goes on to use it.

use std::collections::BTreeMap;

use lookback_checker::format_duration;
use lookback_command::counted;
use lookback_protocol::time::{DAY_US, MINUTE_US};
use maud::{Html, html};

use super::axis::Axis;
use super::events::{Backup, CopyKind, Events, Source, Table, TableCopy};
use super::{MARGIN, WIDTH, shapes};
use crate::simulate::summary::fault_name;

const SYSTEM_BACKUP_US_MAX: i64 = 35 * DAY_US;
// In pixels.
const ROW_HEIGHT: i64 = 16;
/// The extra room above the row of copies, for the arrows.
const ARROW_ROOM: i64 = 6;
const LANE_PADDING: i64 = 3;
const LANE_GAP: i64 = 4;
const NAME_X: i64 = MARGIN + 6;
const PART_X: i64 = NAME_X + 10;
/// An upper bound for the width of a character of a note.
const CHARACTER_WIDTH: i64 = 6;

pub struct Lanes<'a> {
    events: &'a Events,
    axis: &'a Axis,
    /// By the position of their table in [`Events::tables`].
    lanes: BTreeMap<usize, Lane<'a>>,
    faults_top: i64,
}

/// Where the rows of a table are.
struct Lane<'a> {
    table: &'a Table,
    top: i64,
    table_y: i64,
    /// For each backup. Those that are never restored share a row, because a burst makes a hundred of them.
    backups_y: Vec<i64>,
    copies_y: Option<i64>,
    bottom: i64,
}

impl<'a> Lane<'a> {
    fn new(table: &'a Table, top: i64) -> Self {
        let table_y = top + LANE_PADDING + ROW_HEIGHT / 2;
        let mut y = table_y;
        let mut next_row = || {
            y += ROW_HEIGHT;
            y
        };
        let mut shared_y = None;
        let mut backups_y = Vec::new();
        for (index, backup) in table.backups.iter().enumerate() {
            let source = Source::Backup(index);
            let is_restored = table.copies.iter().any(|copy| copy.source == source);
            backups_y.push(if is_restored || backup.expires_us.is_some() {
                next_row()
            } else {
                *shared_y.get_or_insert_with(&mut next_row)
            });
        }
        let copies_y = (!table.copies.is_empty()).then(|| next_row() + ARROW_ROOM);
        Self { table, top, table_y, backups_y, copies_y, bottom: copies_y.unwrap_or(y) + ROW_HEIGHT / 2 + LANE_PADDING }
    }
}

impl<'a> Lanes<'a> {
    pub fn new(events: &'a Events, axis: &'a Axis, mut top: i64) -> Self {
        let mut lanes = BTreeMap::new();
        for (index, table) in events.tables.iter().enumerate() {
            if !table.is_mere_copy() {
                let lane = Lane::new(table, top);
                top = lane.bottom + LANE_GAP;
                lanes.insert(index, lane);
            }
        }
        Self { events, axis, lanes, faults_top: top }
    }

    pub fn bottom(&self) -> i64 {
        // One row is for the throttled calls.
        let row_count = self.events.faults_us.len() as i64 + 1;
        self.faults_top + row_count * ROW_HEIGHT + 2 * LANE_PADDING
    }

    /// The background of the lanes.
    pub fn panels(&self) -> Html {
        let tables = self.lanes.values().map(|lane| (lane.top, lane.bottom));
        html! {
            @for (top, bottom) in tables.chain([(self.faults_top, self.bottom())]) {
                rect.panel x=(MARGIN) y=(top) width=(WIDTH - 2 * MARGIN) height=(bottom - top) rx="4" {}
            }
        }
    }

    pub fn draw(&self) -> Html {
        html! {
            @for lane in self.lanes.values() {
                (self.table_row(lane)) "\n"
                (self.backup_rows(lane)) "\n"
            }
            // Arrows may cross other lanes, so they lie on top of all.
            @for lane in self.lanes.values() { (self.copies(lane)) }
            (self.fault_rows())
        }
    }

    fn table_row(&self, lane: &Lane<'_>) -> Html {
        let (table, y) = (lane.table, lane.table_y);
        let right = self.axis.x(table.deleted_us.unwrap_or(self.events.end_us));
        let writes = table.writes_us.iter().map(|at_us| self.axis.x(*at_us));
        html! {
            (shapes::text("name", NAME_X, y, &table.name))
            g {
                title { (table.name) ": " (counted(table.writes_us.len(), "write")) }
                (shapes::bar("table", self.axis.x(table.created_us), right, y))
                (shapes::ticks("write", writes, y))
            }
            @if table.deleted_us.is_some() {
                (shapes::cross(right, y))
                (shapes::text("note", right + 8, y, "deleted"))
            }
        }
    }

    fn backup_rows(&self, lane: &Lane<'_>) -> Html {
        let mut rows: BTreeMap<i64, Vec<&Backup>> = BTreeMap::new();
        for (backup, y) in lane.table.backups.iter().zip(&lane.backups_y) {
            rows.entry(*y).or_default().push(backup);
        }
        html! {
            @for (y, backups) in rows {
                @let name = match backups.as_slice() {
                    [only] if only.expires_us.is_some() => "SYSTEM backup".to_owned(),
                    [only] => only.name.clone(),
                    several => counted(several.len(), "backup"),
                };
                (shapes::text("note", PART_X, y, &name))
                @for backup in backups {
                    @match backup.expires_us {
                        Some(expires_us) => (self.system_backup(lane.table, backup, expires_us, y)),
                        None => (self.user_backup(lane.table, backup, y)),
                    }
                }
            }
        }
    }

    fn user_backup(&self, table: &Table, backup: &Backup, y: i64) -> Html {
        let x = |offset_us| self.axis.x(backup.created_us + offset_us);
        let end_us = backup.deleted_us.unwrap_or(self.events.end_us);
        html! {
            (shapes::bar("backup", x(0), self.axis.x(end_us), y))
            (shapes::minute(x(-MINUTE_US), x(0), x(MINUTE_US), y))
            @if backup.deleted_us.is_some() { (shapes::cross(self.axis.x(end_us), y)) }
            @if let Some(deleted_us) = table.deleted_us {
                (self.note("outlives its table", deleted_us, end_us, y).unwrap_or_default())
            }
        }
    }

    fn system_backup(&self, table: &Table, backup: &Backup, expires_us: i64, y: i64) -> Html {
        let (left, right) = (self.axis.x(backup.created_us), self.axis.x(expires_us));
        let lifetime_us = expires_us - backup.created_us;
        let mut note = format!("expires after {}", days(lifetime_us));
        if table.period_us == Some(lifetime_us) && lifetime_us < SYSTEM_BACKUP_US_MAX {
            note += ", its recovery period";
        }
        // A short bar has no room for the note, but ends early enough to leave room behind it.
        let inside = self.note(&note, backup.created_us, expires_us, y);
        let behind = self.note(&note, expires_us, self.events.end_us, y);
        html! {
            g { title { (note) } (shapes::bar("system", left, right, y)) }
            (inside.or(behind).unwrap_or_default())
        }
    }

    fn copies(&self, lane: &Lane<'_>) -> Html {
        let Some(y) = lane.copies_y else {
            return html! {};
        };
        let copies = &lane.table.copies;
        let export_count = copies.iter().filter(|it| it.kind == CopyKind::Export).count();
        let name = match export_count {
            0 => "restores",
            _ if export_count == copies.len() => "exports",
            _ => "restores, exports",
        };
        let longest_reach = copies.iter().filter_map(|copy| match copy.source {
            Source::Time(time_us) => Some((copy.requested_us - time_us, time_us)),
            Source::Backup(_) => None,
        });
        html! {
            (shapes::text("note", PART_X, y, name))
            @for copy in copies { (self.copy(lane, copy, y)) "\n" }
            @if let Some((age_us, time_us)) = longest_reach.max().filter(|it| it.0 >= DAY_US) {
                @let note = format!("the table as it was {} before", days(age_us));
                (self.note(&note, time_us, time_us + age_us, y).unwrap_or_default())
            }
        }
    }

    fn copy(&self, lane: &Lane<'_>, copy: &TableCopy, y: i64) -> Html {
        let x = self.axis.x(copy.requested_us);
        let from = match copy.source {
            Source::Backup(index) => (x, lane.backups_y.get(index).copied().unwrap_or(y)),
            Source::Time(time_us) => (self.axis.x(time_us), lane.table_y),
        };
        match copy.kind {
            CopyKind::RefusedRestore => shapes::refusal(x, y),
            CopyKind::Export => shapes::arrow("export", from, (x, y)),
            CopyKind::Restore(target) => {
                let y = self.lanes.get(&target).map_or(y, |own| own.table_y);
                let name = self.events.tables.get(target).map(|it| it.name.as_str());
                html! {
                    g {
                        title { "restored as " (name.unwrap_or_default()) }
                        (shapes::arrow("restore", from, (x, y)))
                    }
                }
            }
        }
    }

    /// A note in the longest wait between two times, if it fits there.
    fn note(&self, note: &str, from_us: i64, to_us: i64, y: i64) -> Option<Html> {
        match self.axis.longest_wait(from_us, to_us) {
            Some((left, right)) if right - left >= note.len() as i64 * CHARACTER_WIDTH => {
                Some(shapes::text("remark middle", i64::midpoint(left, right), y, note))
            }
            _ => None,
        }
    }

    fn fault_rows(&self) -> Html {
        let faults = self.events.faults_us.iter();
        let rows = faults
            .map(|(kind, times_us)| ("fault", fault_name(kind, times_us.len() as u64), times_us))
            .chain([("throttle", "throttled calls", &self.events.throttled_us)]);
        html! {
            @for ((class, name, times_us), row) in rows.zip(0..) {
                @let y = self.faults_top + LANE_PADDING + row * ROW_HEIGHT + ROW_HEIGHT / 2;
                (shapes::text("note", NAME_X, y, name))
                g {
                    title { (name) ": " (times_us.len()) }
                    (shapes::ticks(class, times_us.iter().map(|at_us| self.axis.x(*at_us)), y))
                }
                "\n"
            }
        }
    }
}

/// A duration in whole days, or more exactly if it is shorter than one.
fn days(duration_us: i64) -> String {
    match (duration_us + DAY_US / 2) / DAY_US {
        0 => format_duration(duration_us),
        days => counted(days, "day"),
    }
}
