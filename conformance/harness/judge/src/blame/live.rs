//! Checks the scans that the runner has made of *live tables*: those made by CreateTable, and not by a restore or an
//! import. The scans are strongly consistent, so a wrong one fails its case, even if no backup or export was affected.
//!
//! A key has to hold what its last write has asked for. If the request does not determine the item, as with an update,
//! all scans up to the next write have to agree with the last of them. A Scan must not repeat an item, nor lack one
//! that a lookup then finds.

use std::collections::BTreeMap;

use lookback_client::Operation::Scan;
use lookback_findings::equality::{Canonical, are_equal, canonical_item};
use lookback_findings::finding::{Blamed, Findings, Kind, RecoveryPath, StepId, Wanted};
use serde_json::Value;

use super::source::{findings_of_source, wrong_item};
use crate::judge::generated::{format_brief, repetition};
use crate::judge::wrong::Wrong;
use crate::tracker::readings::Reading;
use crate::tracker::source_scan::SourceScan;
use crate::tracker::{State, TableTracker, key_of};

/// What the latest reading has shown for a key after the write with this number.
type Shown<'t> = BTreeMap<(Canonical, usize), Option<&'t Value>>;

/// The findings of the first wrong reading of a live table.
pub fn wrong_reading(tracker: &TableTracker) -> Option<Findings> {
    // After a fault, a write may take effect at any time, or never.
    if tracker.has_faults {
        return None;
    }
    let mut tables = tracker.tables();
    tables.find_map(|(latest, table)| {
        if table.source.is_some() || table.is_volatile {
            return None;
        }
        let (source_scan, wrongs) = first_wrong_scan(tracker, latest, &table.key_names())?;
        let mut readings = latest.and_earlier().flat_map(|it| tracker.readings(it));
        let step = match readings.find_map(|it| it.handed_to.as_ref()) {
            Some((_, step)) => step.clone(),
            None => StepId::of_any_call(StepId::AT_ANY_STEP, Scan),
        };
        let step = StepId { label: "items of the source".to_owned(), ..step };
        let blamed = path_of_shared_write(tracker, &wrongs).map_or(Blamed::LiveTable, Blamed::Path);
        let mut findings = findings_of_source(step, source_scan, wrongs, blamed, None);
        // The copies and exports were still compared, so drop the finding that says they were not.
        findings.0.retain(|it| it.kind != Kind::NotCompared);
        Some(findings)
    })
}

/// If all the wrong keys were written to a copy: the recovery path that made the copy. Writes to the copy have then
/// leaked into its source table.
fn path_of_shared_write(tracker: &TableTracker, wrongs: &[Wrong]) -> Option<RecoveryPath> {
    tracker.tables().find_map(|(latest, table)| {
        let has_all = wrongs.iter().all(|it| tracker.is_written(latest, &it.key));
        table.source.as_ref().filter(|_| has_all).map(|it| it.path)
    })
}

/// The earliest scan of a table that has wrong items, and those items.
fn first_wrong_scan<'t>(
    tracker: &'t TableTracker,
    latest: State,
    key_names: &[String],
) -> Option<(&'t SourceScan, Vec<Wrong>)> {
    let mut shown = Shown::new();
    let mut earliest = None;
    for state in latest.and_earlier() {
        let readings = tracker.readings(state).iter().rev();
        let mut source_scans = Vec::from_iter(readings.filter_map(Reading::scanned));
        // Most readings repeat the one before, and share its memory.
        source_scans.dedup_by(|one, next| std::ptr::eq(*one, *next));
        for source_scan in source_scans {
            let mut wrongs = flaws_of_scan(source_scan, key_names);
            wrongs.extend(wrong_values(tracker, state, source_scan, &mut shown));
            if !wrongs.is_empty() {
                earliest = Some((source_scan, wrongs));
            }
        }
    }
    earliest
}

/// The items that a Scan has hidden or repeated.
fn flaws_of_scan(source_scan: &SourceScan, key_names: &[String]) -> Vec<Wrong> {
    let hidden = source_scan.hidden_items.iter();
    let hidden = hidden.filter_map(|item| wrong_item(key_of(key_names, item)?, Some(item), None));
    let repeated = source_scan.repeated_keys().map(|key| {
        let (mismatch, (wanted, got)) = repetition(&format!("the item {}", format_brief(&key)));
        let wrong = Wrong::of_read(mismatch, Wanted::Words(wanted), got);
        Wrong { key, ..wrong }
    });
    hidden.chain(repeated).collect()
}

/// The keys that hold something else in a source scan than they must. `shown` has what the later source scans hold.
fn wrong_values<'t>(
    tracker: &'t TableTracker,
    state: State,
    source_scan: &'t SourceScan,
    shown: &mut Shown<'t>,
) -> Vec<Wrong> {
    let mut keys = tracker.keys(state, &Vec::new);
    keys.extend(source_scan.keys().map(|it| (canonical_item(&it), it)));
    let wrongs = keys.into_iter().filter_map(|(id, key)| {
        let found = source_scan.item(&key)?;
        let (write_number, promised) = tracker.promise(state, &key);
        let expected = promised.unwrap_or_else(|| *shown.entry((id, write_number)).or_insert(found));
        match are_equal(expected, found) {
            true => None,
            false => wrong_item(key, expected, found),
        }
    });
    wrongs.collect()
}
