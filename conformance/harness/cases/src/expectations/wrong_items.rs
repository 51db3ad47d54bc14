//! Which items a known failure has wrong, so that the example of a larger loss is a new one. No verdict depends on it.

use std::collections::BTreeSet;

use super::Expectations;
use super::changes::Change;
use crate::finding::{EXACT_COUNT_MAX, Finding, Findings, WrongItem};
use crate::stored::wording;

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

    /// Gives each changed finding of a known failure an example that was right before. In a step that has one, the other changes
    /// are dropped: they are the known items, whose entries depend on all that came back.
    pub fn show_new_losses(&self, id: &str, failure: &mut Findings, changes: &mut Vec<Change>) {
        let Some(known) = self.wrong_items.get(id) else {
            return;
        };
        let (mut steps, mut known_positions) = (BTreeSet::new(), BTreeSet::new());
        for change in changes.iter() {
            if let Change::New { position, .. } = change
                && let Some(finding) = failure
                    .0
                    .get_mut(*position)
                    .filter(|it| !it.items.is_empty())
            {
                let mut items = finding.items.iter();
                match items
                    .find(|it| !known.contains(&mark(finding, it)))
                    .cloned()
                {
                    Some(new) => {
                        (finding.wanted, finding.got) = (new.wanted, new.got);
                        steps.insert(wording::step(finding))
                    }
                    None => known_positions.insert(*position),
                };
            }
        }
        changes.retain(|change| match change {
            Change::New { position, .. } => !(failure.0.get(*position)).is_some_and(|it| {
                known_positions.contains(position) && steps.contains(&wording::step(it))
            }),
            Change::Gone { step, .. } => !steps.contains(step),
        });
    }
}
