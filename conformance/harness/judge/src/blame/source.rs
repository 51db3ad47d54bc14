//! A path must not change the table that it is given, and nothing must change a
//! [bystander](crate::transcript::bystanders).
//!
//! It has done so if two readings in a row differ from the one before it got the table, with no write in between.
//! A single wrong reading is a matter of the [live table](super::live).

use std::collections::BTreeMap;

use lookback_findings::equality::{are_equal, canonical_item};
use lookback_findings::finding::{Aspect, Blamed, Findings, Insight, Place, Read, StepId, StepKind, Wanted};
use lookback_protocol::wire::AnswerItem;
use serde::Deserialize;
use serde_json::Value;

use super::explains;
use crate::judge::generated::{format_brief, mismatch};
use crate::judge::wrong::{ComparedItems, Wrong};
use crate::transcript::control::Control;
use crate::transcript::readings::Lack;
use crate::transcript::readings::Reading;
use crate::transcript::writes::KeyEffect;
use crate::transcript::{State, Transcript};

/// One time that a path has had a state: the reading before, and the two after.
struct Handover<'t> {
    state: State,
    blamed: Blamed,
    step: &'t StepId,
    controls: [&'t Control; 3],
}

/// Whether one of these DeleteTable steps has taken items from a live table. It then does so whatever a table's origin
/// is.
pub(super) fn has_hit_live_table(transcript: &Transcript, deletions: &[StepId]) -> bool {
    let live = transcript.tables().filter(|(_, it)| it.source.is_none()).flat_map(|(state, _)| state.and_earlier());
    let count = |it: &Reading| Some(it.scanned()?.items().count());
    live.flat_map(|it| transcript.readings(it).array_windows()).any(|[before, after]| {
        before.holder() == Some(Blamed::LiveTable)
            && before.deletions.iter().any(|it| deletions.contains(it))
            && count(after).is_some()
            && count(after) < count(before)
    })
}

/// Who is blamed for a change after a reading.
pub(super) fn suspect(transcript: &Transcript, reading: &Reading) -> Blamed {
    match reading.holder() {
        Some(_) if has_hit_live_table(transcript, &reading.deletions) => Blamed::LiveTable,
        holder => holder.unwrap_or(Blamed::Unjudged),
    }
}

/// The handovers of a table up to a state, after which it was read twice.
fn handovers(transcript: &Transcript, latest: State) -> impl Iterator<Item = Handover<'_>> {
    let is_steady = transcript.is_stable(latest);
    let states = latest.and_earlier().filter(move |_| is_steady);
    states.flat_map(move |state| {
        let windows = transcript.readings(state).array_windows();
        windows.filter_map(move |[before, after, again]| {
            let (_, step) = before.handed_to.as_ref().filter(|_| !after.is_handed())?;
            let blamed = suspect(transcript, before);
            let [before, after, again] = [before, after, again].map(|it| it.control.as_deref());
            Some(Handover { state, blamed, step, controls: [before?, after?, again?] })
        })
    })
}

impl<'t> Handover<'t> {
    /// What a key held before and after, if the path has changed it.
    fn change(&self, transcript: &Transcript, key: &Value) -> Option<[Option<&'t Value>; 2]> {
        let [before, after, again] = self.controls.map(|it| it.item(key));
        let (before, after) = (before?, after?);
        if are_equal(before, after) || !are_equal(after, again?) {
            return None;
        }
        // A write that takes effect late is a defect of the live table, and so is what was wrong before.
        let may_be_of_write = match transcript.effect(self.state, key) {
            KeyEffect::Item(item) => are_equal(Some(item), after) || explains(Some(item), after, before),
            KeyEffect::Absent => after.is_none(),
            KeyEffect::SomeItem | KeyEffect::Misanswered | KeyEffect::Unknown => after.is_some(),
        };
        (!may_be_of_write).then_some([before, after])
    }
}

/// Who is blamed if a path has changed a key of a table, in this state or in an earlier one.
pub fn changer(transcript: &Transcript, state: State, key: &Value) -> Result<Option<Blamed>, Lack> {
    if transcript.is_unsettled(state) {
        return Err(Lack::Reading(state));
    }
    // A table that can no longer be read has no items to compare.
    let readings = transcript.readings(state);
    if key.is_null()
        && let Some(Some(last)) = readings.last().map(|it| &it.control)
        && last.failure.is_some()
        && let Some(before) = readings.iter().rfind(|it| it.scanned().is_some())
        && before.is_handed()
    {
        return Ok(Some(suspect(transcript, before)));
    }
    let changer = handovers(transcript, state).find(|it| it.change(transcript, key).is_some());
    Ok(changer.map(|it| it.blamed))
}

/// The findings of each handover that has changed its table.
pub fn changes(transcript: &Transcript) -> Vec<Findings> {
    let tables = transcript.tables();
    let handovers = tables.flat_map(|(state, _)| handovers(transcript, state));
    let changes = handovers.map(|it| findings_of(transcript, &it));
    changes.filter(|it| !it.0.is_empty()).collect()
}

fn findings_of(transcript: &Transcript, handover: &Handover<'_>) -> Findings {
    let keys = handover.controls.iter().flat_map(|it| it.keys());
    let keys = BTreeMap::from_iter(keys.map(|it| (canonical_item(&it), it)));
    let wrongs = keys.into_values().filter_map(|key| {
        let [before, after] = handover.change(transcript, &key)?;
        wrong_item(key, before, after)
    });
    let [before, ..] = handover.controls;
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

/// Reports the wrong items of a table that has held those of `control`, as a reading of items at this step.
pub(super) fn findings_of_source(
    step: StepId,
    control: &Control,
    wrongs: Vec<Wrong>,
    blamed: Blamed,
    insight: Option<Insight>,
) -> Findings {
    let place = Place::Read(Read::default());
    let mut compared = ComparedItems::new(place, wrongs, control.items().count(), 0);
    compared.aspect = Aspect::Source;
    let step = StepId { kind: StepKind::Items { reads_index: false }, ..step };
    let blames = vec![blamed; compared.wrongs.len()];
    let findings = super::findings(step.clone(), &compared, &blames, insight);
    Findings(findings).in_step(&step)
}
