//! A backup has one content (BACKUP-CREATE-017): its restores may not differ, even where each alone is permitted.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::availability::violation;
use super::{CheckContext, Findings};
use crate::trace::{OpSource, TracedOp};
use crate::verdict::Violation;
use crate::witness::{fact, item_name};

/// Reports the first item that differs between two readings of one backup or export, and counts the others. An item
/// that is `non_linearizable` has been reported already.
pub(super) fn judge(context: &CheckContext<'_>, non_linearizable: &[u32], findings: &mut Findings) {
    let trace = context.trace;
    // For each reading: the index of the first reading of the same content.
    let mut first_by_content = BTreeMap::new();
    let readings = trace.artefacts.iter().zip(&trace.artefact_origins);
    let contents: Vec<usize> = (0..)
        .zip(readings)
        .map(|(index, (it, origin))| match origin {
            None => index,
            Some(call) => {
                *first_by_content.entry((call, &it.kind, it.table, it.anchor_us, it.position)).or_insert(index)
            }
        })
        .collect();
    if (0..).zip(&contents).all(|(index, first)| index == *first) {
        return;
    }
    let mut differences = (0..).zip(&trace.items).filter_map(|(index, item)| {
        let mut first_reads: BTreeMap<usize, &TracedOp> = BTreeMap::new();
        let pair = trace.ops_of(item).iter().find_map(|read| {
            let OpSource::Artefact(artefact) = read.source else {
                return None;
            };
            match first_reads.entry(*contents.get(artefact as usize)?) {
                Entry::Occupied(first) if first.get().op.effect != read.op.effect => Some([*first.get(), read]),
                entry => {
                    entry.or_insert(read);
                    None
                }
            }
        })?;
        non_linearizable.binary_search(&index).err()?;
        Some((item, pair))
    });
    let Some((item, pair)) = differences.next() else {
        return;
    };
    let [first, second] = pair.map(|read| fact(trace, context.read_intervals, item, read));
    let summary = format!(
        "Two restores of one backup differ. {}: {} {}, and {} {}.",
        item_name(trace, item),
        first.lane,
        first.what,
        second.lane,
        second.what
    );
    findings.violations.push(Violation {
        also: differences.count() as u64,
        ..violation(
            trace,
            "BACKUP-CREATE-017",
            summary,
            "the same items in each restore of the backup",
            vec![first, second],
        )
    });
}
