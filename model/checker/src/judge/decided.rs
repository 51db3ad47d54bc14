//! Counts how much the writes decide about the items of backups, restores and exports.

use super::CheckContext;
use super::items::{ItemResults, read_interval_of};
use super::live_writes::LiveWrites;
use crate::register::{ABSENT, Changes as _, Effect};
use crate::trace::{ItemChanges, OpSource, TracedItem};
use crate::verdict::Decided;
use crate::witness::is_read;

/// Adds one count for each backup, restore and export that has read this item.
pub(super) fn count(
    context: &CheckContext<'_>,
    changes: &mut ItemChanges<'_>,
    item: &TracedItem,
    results: &mut ItemResults,
) {
    let decided = &mut results.decided;
    let ops = context.trace.ops_of(item);
    let mut live_writes = None;
    for read in ops {
        let (OpSource::Artefact(artefact), Effect::Sees(shown)) = (read.source, read.op.effect) else {
            continue;
        };
        let Some(read_interval) = read_interval_of(context, artefact) else {
            let artefact = context.trace.artefacts.get(artefact as usize);
            *count_of(decided, shown != ABSENT) += u64::from(artefact.is_some_and(|it| it.position.is_some()));
            continue;
        };
        let live_writes = live_writes.get_or_insert_with(|| {
            let ops = ops.iter().map(|traced| traced.op).enumerate();
            LiveWrites::new(ops.filter(|(_, op)| !is_read(changes, op)))
        });
        let read = read_interval.apply_to(read.op);
        let (mut source_count, mut may_be_absent, mut may_be_present) = (0, false, false);
        for write in live_writes.during(&read) {
            let value = match write.and_then(|it| ops.get(it)).map(|it| it.op.effect) {
                None => Some(item.initial),
                Some(Effect::Writes(value) | Effect::Sees(value)) => Some(value),
                Some(Effect::Changes(change)) => changes.writes(change),
            };
            // An update leaves an item, unless it only removes attributes of a missing one.
            let value = value.unwrap_or(shown);
            source_count += 1;
            may_be_present |= value != ABSENT;
            may_be_absent |= value == ABSENT || changes.expires_us(value).is_some_and(|it| it <= read.hi_us);
            if may_be_absent && may_be_present {
                break;
            }
        }
        if may_be_present && !may_be_absent {
            results.nonempty_artefacts.insert(artefact);
        }
        *match (may_be_absent, may_be_present) {
            (true, true) => &mut decided.open,
            (false, _) if source_count > 1 => &mut decided.present,
            _ => count_of(decided, may_be_present),
        } += 1;
    }
}

/// The count of the items that had to have one value, or else of those that had to be absent.
fn count_of(decided: &mut Decided, is_present: bool) -> &mut u64 {
    match is_present {
        true => &mut decided.one_value,
        false => &mut decided.absent,
    }
}
