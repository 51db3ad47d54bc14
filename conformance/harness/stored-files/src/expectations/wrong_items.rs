//! Which items a known failure has wrong, so that the example of a larger loss is a new one. No verdict depends on it.

use std::collections::{BTreeMap, BTreeSet};

use lookback_findings::finding::{EXACT_COUNT_MAX, Finding, Findings, WrongItem};
use lookback_judge::stored::wording;

use super::Expectations;
use super::changes::Change;

/// A short name for a wrong item of one read.
fn mark(finding: &Finding, item: &WrongItem) -> String {
    let (step, place) = (finding.step.index, wording::wildcard_place(finding));
    let text = format!("{} {place} {}", step.unwrap_or_default(), item.checksum);
    format!("{:04x}", crc32fast::hash(text.as_bytes()) >> 16)
}

impl Expectations {
    pub(super) fn note_wrong_items(&mut self, id: &str, failure: Option<&Findings>) {
        let findings = failure.into_iter().flat_map(Findings::counted);
        let few = findings.filter(|it| it.kind.count() <= EXACT_COUNT_MAX);
        let marks = BTreeSet::from_iter(few.flat_map(|of| of.items.iter().map(|it| mark(of, it))));
        match Vec::from_iter(marks).join(" ") {
            text if text.is_empty() => self.wrong_items.remove(id),
            text => self.wrong_items.insert(id.to_owned(), text),
        };
    }

    /// Gives each changed finding of a known failure an example that was right before. In a step that has one, the
    /// other changes are dropped: they are the known items, whose entries depend on all that came back.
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
                let is_new = |it: &&WrongItem| !known.contains(&mark(finding, it));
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
