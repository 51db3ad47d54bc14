//! The events of a soak for its timeline: calls by outcome, faults, and each backup, restore and export.

use std::collections::{BTreeMap, BTreeSet};

use lookback_checker::history::{Entry, History, Kinds};
use lookback_checker::picture::timeline::{Bar, Style, Timeline};
use lookback_command::counted;

pub(super) fn from_history(history: &History) -> Timeline {
    let mut timeline = Timeline::default();
    let mut called_us = BTreeMap::new();
    let mut clock_offset_us = None;
    let (mut kinds, mut plotted_calls) = (Kinds::default(), BTreeSet::new());
    for entry in &history.entries {
        match entry {
            Entry::Call(call) => {
                called_us.insert(call.id, call.at_us);
                kinds.add(call);
            }
            Entry::Return(returned) => {
                let style = match (&returned.uncertain, &returned.error) {
                    (Some(_), _) => Style::Uncertain,
                    (None, Some(_)) => Style::Rejected,
                    (None, None) => Style::Success,
                };
                timeline.count_call(returned.at_us, style);
            }
            Entry::Fault(fault) => {
                timeline.add("faults", Bar::new(fault.at_us, fault.at_us, Style::Fault, &fault.kind))
            }
            // The bounds of the target's clock minus the recorder's.
            Entry::Estimate(estimate) => {
                clock_offset_us = Some(estimate.offset_us_min.midpoint(estimate.offset_us_max));
            }
            // The tables of one restored database share a bar.
            Entry::Artefact(artefact) if artefact.call.is_none_or(|id| plotted_calls.insert(id)) => {
                // The bar of a backup, restore or export runs from the time that its data represents (`anchor_us`, on
                // the target's clock) to the time of its request.
                let requested_us = artefact.call.and_then(|id| called_us.get(&id)).copied();
                let captured_us = artefact.anchor_us.zip(clock_offset_us);
                let captured_us = captured_us.map(|(anchor_us, offset_us)| anchor_us.saturating_sub(offset_us));
                if let Some(to_us) = requested_us.or(captured_us) {
                    let (kind, table) = (kinds.of(artefact), &artefact.table);
                    let tooltip =
                        format!("{kind} {} of {table}: {}", artefact.id, counted(artefact.items.len(), "item"));
                    timeline.add(kind, Bar::new(captured_us.unwrap_or(to_us), to_us, Style::Artefact, &tooltip));
                }
            }
            _ => {}
        }
    }
    timeline
}
