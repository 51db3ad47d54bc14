//! Detects that a backup, restore or export has changed its own source table, or that a wait, a deletion or a rejected
//! request has changed an unrelated table (a [bystander](crate::tracker::bystanders)).
//!
//! The evidence is three *readings* (scans by the runner) with no write in between: one before the operation, and two
//! after it that agree with each other but not with the first. [`live`](super::live) judges a single wrong reading.

use std::collections::BTreeMap;

use lookback_findings::equality::{are_equal, canonical_item};
use lookback_findings::finding::{Aspect, Blamed, Findings, Insight, Place, Read, StepId, StepKind, Wanted};
use lookback_protocol::wire::AnswerItem;
use serde::Deserialize;
use serde_json::Value;

use super::explains;
use crate::judge::generated::{format_brief, mismatch};
use crate::judge::wrong::{ComparedItems, Wrong};
use crate::tracker::readings::{Lack, Reading};
use crate::tracker::source_scan::SourceScan;
use crate::tracker::writes::KeyEffect;
use crate::tracker::{State, TableTracker};

/// One operation that must not change a table, such as a backup of it, with the reading before and the two after.
struct Handover<'t> {
    state: State,
    blamed: Blamed,
    step: &'t StepId,
    source_scans: [&'t SourceScan; 3],
}

/// Whether one of these DeleteTable steps has removed items from another live table. That defect hits ordinary tables
/// too, so a restore is not blamed if it hits a copy.
pub(super) fn has_hit_live_table(tracker: &TableTracker, deletions: &[StepId]) -> bool {
    let live = tracker.tables().filter(|(_, it)| it.source.is_none()).flat_map(|(state, _)| state.and_earlier());
    let count = |it: &Reading| Some(it.scanned()?.items().count());
    live.flat_map(|it| tracker.readings(it).array_windows()).any(|[before, after]| {
        before.holder() == Some(Blamed::LiveTable)
            && before.deletions.iter().any(|it| deletions.contains(it))
            && count(after).is_some()
            && count(after) < count(before)
    })
}

/// Who is blamed for a change after a reading.
pub(super) fn suspect(tracker: &TableTracker, reading: &Reading) -> Blamed {
    match reading.holder() {
        Some(_) if has_hit_live_table(tracker, &reading.deletions) => Blamed::LiveTable,
        holder => holder.unwrap_or(Blamed::Unjudged),
    }
}

/// Each [`Handover`] of a table up to the state `latest`.
fn handovers(tracker: &TableTracker, latest: State) -> impl Iterator<Item = Handover<'_>> {
    let is_steady = tracker.is_stable(latest);
    let states = latest.and_earlier().filter(move |_| is_steady);
    states.flat_map(move |state| {
        let windows = tracker.readings(state).array_windows();
        windows.filter_map(move |[before, after, again]| {
            let (_, step) = before.handed_to.as_ref().filter(|_| !after.is_handed())?;
            let blamed = suspect(tracker, before);
            let [before, after, again] = [before, after, again].map(|it| it.source_scan.as_deref());
            Some(Handover { state, blamed, step, source_scans: [before?, after?, again?] })
        })
    })
}

impl<'t> Handover<'t> {
    /// What a key held before and after, if the operation has changed it.
    fn change(&self, tracker: &TableTracker, key: &Value) -> Option<[Option<&'t Value>; 2]> {
        let [before, after, again] = self.source_scans.map(|it| it.item(key));
        let (before, after) = (before?, after?);
        if are_equal(before, after) || !are_equal(after, again?) {
            return None;
        }
        // A write that takes effect late is a defect of the live table, and so is what was wrong before.
        let may_be_of_write = match tracker.effect(self.state, key) {
            KeyEffect::Item(item) => are_equal(Some(item), after) || explains(Some(item), after, before),
            KeyEffect::Absent => after.is_none(),
            KeyEffect::SomeItem | KeyEffect::Misanswered | KeyEffect::Unknown => after.is_some(),
        };
        (!may_be_of_write).then_some([before, after])
    }
}

/// What is blamed if a [`Handover`] has changed a key of a table, in this state or in an earlier one.
pub fn changer(tracker: &TableTracker, state: State, key: &Value) -> Result<Option<Blamed>, Lack> {
    if tracker.is_unsettled(state) {
        return Err(Lack::Reading(state));
    }
    // A null key means that the whole read has failed. Blame the operation after which the table became unreadable.
    let readings = tracker.readings(state);
    if key.is_null()
        && let Some(Some(last)) = readings.last().map(|it| &it.source_scan)
        && last.failure.is_some()
        && let Some(before) = readings.iter().rfind(|it| it.scanned().is_some())
        && before.is_handed()
    {
        return Ok(Some(suspect(tracker, before)));
    }
    let changer = handovers(tracker, state).find(|it| it.change(tracker, key).is_some());
    Ok(changer.map(|it| it.blamed))
}

/// The findings of each handover that has changed its table.
pub fn changes(tracker: &TableTracker) -> Vec<Findings> {
    let tables = tracker.tables();
    let handovers = tables.flat_map(|(state, _)| handovers(tracker, state));
    let changes = handovers.map(|it| findings_of(tracker, &it));
    changes.filter(|it| !it.0.is_empty()).collect()
}

fn findings_of(tracker: &TableTracker, handover: &Handover<'_>) -> Findings {
    let keys = handover.source_scans.iter().flat_map(|it| it.keys());
    let keys = BTreeMap::from_iter(keys.map(|it| (canonical_item(&it), it)));
    let wrongs = keys.into_values().filter_map(|key| {
        let [before, after] = handover.change(tracker, &key)?;
        wrong_item(key, before, after)
    });
    let [before, ..] = handover.source_scans;
    let operation = handover.step.operation();
    let step = StepId { label: format!("items of the source after {operation}"), ..handover.step.clone() };
    let insight = Insight::ChangedSource(operation.to_string());
    findings_of_source(step, before, wrongs.collect(), handover.blamed, Some(insight))
}

pub(super) fn wrong_item(key: Value, expected: Option<&Value>, found: Option<&Value>) -> Option<Wrong> {
    let [expected, found] = [expected, found].map(|it| AnswerItem::deserialize(it?).ok());
    let label = || format!("the item {}", format_brief(&key));
    let (mismatch, (wanted, got)) = mismatch(expected.as_deref(), found.as_deref(), label)?;
    let wrong = Wrong::of_read(mismatch, Wanted::Words(wanted), got);
    Some(Wrong { key, ..wrong })
}

/// Reports the wrong items of a table that has held those of `source_scan`, as a reading of items at this step.
pub(super) fn findings_of_source(
    step: StepId,
    source_scan: &SourceScan,
    wrongs: Vec<Wrong>,
    blamed: Blamed,
    insight: Option<Insight>,
) -> Findings {
    let place = Place::Read(Read::default());
    let mut compared = ComparedItems::new(place, wrongs, source_scan.items().count(), 0);
    compared.aspect = Aspect::Source;
    let step = StepId { kind: StepKind::Items { reads_index: false }, ..step };
    let blames = vec![blamed; compared.wrongs.len()];
    let findings = super::findings(step.clone(), &compared, &blames, insight);
    Findings(findings).in_step(&step)
}
