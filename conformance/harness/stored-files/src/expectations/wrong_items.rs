//! Remembers which items a known failure has wrong. If a restore that is known to lose item A also starts to lose item
//! B, the report can then show B as its example. No verdict depends on this.

use std::collections::{BTreeMap, BTreeSet};

use lookback_findings::finding::{EXACT_COUNT_MAX, Finding, Findings, WrongItem};
use lookback_judge::stored::wording;

use super::Expectations;
use super::changes::Change;

/// A 16-bit checksum that identifies a wrong item of one read.
fn item_id(finding: &Finding, item: &WrongItem) -> String {
    let (step, place) = (finding.step.index, wording::wildcard_place(finding));
    let text = format!("{} {place} {}", step.unwrap_or_default(), item.checksum);
    format!("{:04x}", crc32fast::hash(text.as_bytes()) >> 16)
}

impl Expectations {
    pub(super) fn note_wrong_items(&mut self, id: &str, failure: Option<&Findings>) {
        let findings = failure.into_iter().flat_map(Findings::counted);
        let few = findings.filter(|it| it.kind.count() <= EXACT_COUNT_MAX);
        let ids = BTreeSet::from_iter(few.flat_map(|of| of.items.iter().map(|it| item_id(of, it))));
        match Vec::from_iter(ids).join(" ") {
            text if text.is_empty() => self.wrong_items.remove(id),
            text => self.wrong_items.insert(id.to_owned(), text),
        };
    }

    /// Makes each changed finding of a known failure show a newly wrong item as its example. In a step with such an
    /// item, changes that concern only known items are dropped: their entries have changed only because they depend on
    /// everything that the read returned.
    pub fn show_new_losses(&self, id: &str, failure: &mut Findings, changes: &mut Vec<Change>) {
        let Some(known) = self.wrong_items.get(id) else {
            return;
        };
        let mut steps_with_new_item = BTreeSet::new();
        // The step of each finding whose items are all known, by its position.
        let mut all_known = BTreeMap::new();
        for change in changes.iter() {
            if let Change::New { position, .. } = change
                && let Some(finding) = failure.0.get_mut(*position)
                && !finding.items.is_empty()
            {
                let is_new = |it: &&WrongItem| !known.contains(&item_id(finding, it));
                if let Some(new) = finding.items.iter().find(is_new).cloned() {
                    finding.wanted = new.wanted;
                    finding.got = new.got;
                    steps_with_new_item.insert(wording::step(finding));
                } else {
                    all_known.insert(*position, wording::step(finding));
                }
            }
        }
        changes.retain(|change| {
            let step = match change {
                Change::New { position, .. } => all_known.get(position),
                Change::Gone { step, .. } => Some(step),
            };
            !step.is_some_and(|it| steps_with_new_item.contains(it))
        });
    }
}
