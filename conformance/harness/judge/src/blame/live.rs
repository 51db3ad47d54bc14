//! Judges the readings of live tables that the runner has added. They are strongly consistent, so a wrong one fails its
//! case, even if no path was misled by it.
//!
//! A key has to hold what its last write has asked for. Where a request does not say that, as with an update, it has to
//! hold what the last reading before its next write shows. A Scan must not repeat an item, nor lack one that a lookup
//! then finds.

use std::collections::BTreeMap;

use lookback_client::Operation::Scan;
use lookback_findings::equality::{Canonical, are_equal, canonical_item};
use lookback_findings::finding::{Blamed, Findings, Kind, RecoveryPath, StepId, Wanted};
use serde_json::Value;

use super::source::{findings_of_source, wrong_item};
use crate::judge::generated::{format_brief, repetition};
use crate::judge::wrong::Wrong;
use crate::transcript::control::Control;
use crate::transcript::readings::Reading;
use crate::transcript::{State, Transcript, key_of};

/// What the latest reading has shown for a key after the write with this number.
type Shown<'t> = BTreeMap<(Canonical, usize), Option<&'t Value>>;

/// The findings of the first wrong reading of a live table.
pub fn wrong_reading(transcript: &Transcript) -> Option<Findings> {
    // After a fault, a write may take effect at any time, or never.
    if transcript.has_faults {
        return None;
    }
    let mut tables = transcript.tables();
    tables.find_map(|(latest, table)| {
        if table.source.is_some() || table.is_volatile {
            return None;
        }
        let (control, wrongs) = first_wrong_control(transcript, latest, &table.key_names())?;
        let mut readings = latest.and_earlier().flat_map(|it| transcript.readings(it));
        let step = match readings.find_map(|it| it.handed_to.as_ref()) {
            Some((_, step)) => step.clone(),
            None => StepId::of_any_call(StepId::AT_ANY_STEP, Scan),
        };
        let step = StepId { label: "items of the source".to_owned(), ..step };
        let blamed = path_of_shared_write(transcript, &wrongs).map_or(Blamed::LiveTable, Blamed::Path);
        let mut findings = findings_of_source(step, control, wrongs, blamed, None);
        // The paths were compared all the same.
        findings.0.retain(|it| it.kind != Kind::NotCompared);
        Some(findings)
    })
}

/// The path of a copy to which all these keys were written. Its writes have then reached the table that it was made
/// from.
fn path_of_shared_write(transcript: &Transcript, wrongs: &[Wrong]) -> Option<RecoveryPath> {
    transcript.tables().find_map(|(latest, table)| {
        let has_all = wrongs.iter().all(|it| transcript.is_written(latest, &it.key));
        table.source.as_ref().filter(|_| has_all).map(|it| it.path)
    })
}

/// The earliest control of a table that has wrong items, with those.
fn first_wrong_control<'t>(
    transcript: &'t Transcript,
    latest: State,
    key_names: &[String],
) -> Option<(&'t Control, Vec<Wrong>)> {
    let mut shown = Shown::new();
    let mut earliest = None;
    for state in latest.and_earlier() {
        let readings = transcript.readings(state).iter().rev();
        let mut controls = Vec::from_iter(readings.filter_map(Reading::scanned));
        // Most readings repeat the one before, and share its memory.
        controls.dedup_by(|one, next| std::ptr::eq(*one, *next));
        for control in controls {
            let mut wrongs = flaws_of_scan(control, key_names);
            wrongs.extend(wrong_values(transcript, state, control, &mut shown));
            if !wrongs.is_empty() {
                earliest = Some((control, wrongs));
            }
        }
    }
    earliest
}

/// The items that a Scan has hidden or repeated.
fn flaws_of_scan(control: &Control, key_names: &[String]) -> Vec<Wrong> {
    let hidden = control.hidden_items.iter();
    let hidden = hidden.filter_map(|item| wrong_item(key_of(key_names, item)?, Some(item), None));
    let repeated = control.repeated_keys().map(|key| {
        let (mismatch, (wanted, got)) = repetition(&format!("the item {}", format_brief(&key)));
        let wrong = Wrong::of_read(mismatch, Wanted::Words(wanted), got);
        Wrong { key, ..wrong }
    });
    hidden.chain(repeated).collect()
}

/// The keys that hold something else in a control than they must. `shown` has what the later controls hold.
fn wrong_values<'t>(
    transcript: &'t Transcript,
    state: State,
    control: &'t Control,
    shown: &mut Shown<'t>,
) -> Vec<Wrong> {
    let mut keys = transcript.keys(state, &Vec::new);
    keys.extend(control.keys().map(|it| (canonical_item(&it), it)));
    let wrongs = keys.into_iter().filter_map(|(id, key)| {
        let found = control.item(&key)?;
        let (write_number, promised) = transcript.promise(state, &key);
        let expected = promised.unwrap_or_else(|| *shown.entry((id, write_number)).or_insert(found));
        match are_equal(expected, found) {
            true => None,
            false => wrong_item(key, expected, found),
        }
    });
    wrongs.collect()
}
