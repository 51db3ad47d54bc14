//! Finds the write for which a BatchWriteItem was rejected. After such a rejection the runner sends the batch's writes
//! one by one, so the journal shows which of them the service rejects alone. `journal::events` uses this to report that
//! one write instead of the batch.

use lookback_client::Operation::BatchWriteItem;
use lookback_client::body;
use lookback_findings::equality::items_equal;
use serde_json::Value;

use super::timeline::TimelineEntry;

/// A rejected batch, reduced by what happened when its writes were sent one by one.
pub struct SplitBatch {
    /// The body of the batch with only the first write that is rejected alone, or the whole body if each write succeeds
    /// alone.
    pub input: Value,
    /// What the report prints beside the request, such as "of its 25 writes, only this one fails when it is sent
    /// alone".
    pub remark: String,
}

impl SplitBatch {
    /// `None` unless `batch` was rejected, and the `later` entries begin with each of its writes.
    pub fn of(batch: &TimelineEntry<'_>, later: &[TimelineEntry<'_>]) -> Option<Self> {
        if batch.operation() != Some(BatchWriteItem) || batch.error.is_none() {
            return None;
        }
        let mut input = batch.input();
        let writes = body::item_writes(BatchWriteItem, &input);
        let count = writes.len();
        // The requests that sent one write each. A batch of a single write cannot be reduced.
        let singles = later.get(..count).filter(|singles| singles.len() > 1)?;
        for (write, single) in writes.iter().zip(singles) {
            let alone = single.input();
            if !items_equal(write.item_or_key, body::item_or_key(&alone)?) {
                return None;
            }
        }

        let Some(culprit) = singles.iter().position(|single| single.error.is_some()) else {
            let remark = format!("each of its {count} writes succeeds alone");
            return Some(Self { input, remark });
        };
        let pointer = body::entry_lists(&input).into_iter().next()?.pointer;
        let entries = input.pointer_mut(&pointer)?.as_array_mut()?;
        // `culprit` counts the writes to all tables, so a batch for several tables is shown whole.
        if entries.len() != count {
            return None;
        }
        *entries = vec![entries.get(culprit)?.clone()];
        let rejected_count = singles.iter().filter(|single| single.error.is_some()).count();
        let remark = match rejected_count {
            1 => format!("of its {count} writes, only this one fails when it is sent alone"),
            _ => {
                format!("of its {count} writes, this one and {} more fail when they are sent alone", rejected_count - 1)
            }
        };
        Some(Self { input, remark })
    }
}
