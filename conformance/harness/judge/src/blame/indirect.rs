//! Decides the blame for an export that is compared with a pattern, or with items that earlier steps have read.
//!
//! Such a step does not list the items of the source table, so a scan of the source cannot rule out the export. A
//! backup, restore or export is therefore blamed only if the source is known to have held exactly what the writes asked
//! for. Otherwise the wrong item is not judged.

use lookback_case_format::bind::Bindings;
use lookback_case_format::program::{Action, Program};
use lookback_findings::equality::{are_equal, has};
use lookback_findings::finding::{Blamed, Findings, Insight};
use lookback_findings::json::Json;
use serde_json::Value;

use crate::judge::wrong::{ComparedItems, FoundItem};
use crate::tracker::writes::KeyEffect;
use crate::tracker::{CopySource, State, TableTracker};

/// The items or records that an earlier step has read from a copy or an export.
pub struct EarlierRead<'t> {
    label: String,
    source: &'t CopySource,
    list: Vec<Value>,
}

/// The lists of items or records that the top-level steps before `index` have stored in variables.
pub fn earlier_reads<'t>(
    tracker: &'t TableTracker,
    program: &Program,
    index: usize,
    bindings: &Bindings,
) -> Vec<EarlierRead<'t>> {
    let reads = program.steps.iter().take(index).filter_map(|step| {
        let (source, bind) = match step {
            Action::Export(it) => (tracker.source_of_export(&bindings.string(&it.export).ok()?), &it.bind),
            Action::Call(it) => {
                let table = bindings.string(it.input.text("TableName")?).ok()?;
                (tracker.source_of(tracker.state_of(&table)?), &it.bind)
            }
            _ => return None,
        };
        let pointers = ["/items", "/records", "/Items"];
        let (name, _) = bind.iter().find(|(_, it)| pointers.contains(&it.as_str()))?;
        Some(EarlierRead { label: step.label(), source: source?, list: bindings.get(name)?.as_array()?.clone() })
    });
    reads.collect()
}

/// What a key held in a state. `None` if that is unknown, or if the source scan repeated or hid items, because the Scan
/// of an earlier step may then be wrong too.
fn item<'t>(tracker: &'t TableTracker, state: State, key: &Value) -> Option<Option<&'t Value>> {
    let source_scan = tracker.source_scan(state).ok()??;
    let is_repeated = source_scan.entry(key).is_some_and(|it| it.len() > 1);
    source_scan.item(key).filter(|_| !is_repeated && !source_scan.hides_items())
}

/// Whether a key held what its last write had asked for, in every state that an export may be of.
fn is_right(tracker: &TableTracker, source: &CopySource, key: &Value) -> bool {
    let mut states = source.states.iter().chain(&source.since);
    let is_right_in = |state: &State| match (tracker.effect(*state, key), item(tracker, *state, key)) {
        (KeyEffect::Item(written), Some(shown)) => are_equal(Some(written), shown),
        (KeyEffect::Absent, Some(None)) => true,
        _ => false,
    };
    !source.states.is_empty() && states.all(is_right_in)
}

/// Marks the items or records that do not match a pattern as `Unjudged`, unless the source table was right.
pub fn of_pattern(tracker: Option<&TableTracker>, arn: &str, findings: &mut Findings) {
    if tracker.is_some_and(|it| has_right_source(it, arn)) {
        return;
    }
    for finding in &mut findings.0 {
        if finding.shows_wrong_items() && finding.pointer() != Some("") {
            finding.blamed = Blamed::Unjudged;
        }
    }
}

/// Whether the table of an export is known to have been right in every key.
fn has_right_source(tracker: &TableTracker, arn: &str) -> bool {
    let Some(source) = tracker.source_of_export(arn) else {
        return false;
    };
    let mut states = source.states.iter().chain(&source.since).peekable();
    let is_right_in = |state: &State| {
        let Ok(Some(source_scan)) = tracker.source_scan(*state) else {
            return false;
        };
        let written = tracker.keys(*state, &Vec::new).into_values();
        let mut keys = written.chain(source_scan.keys());
        keys.all(|key| is_right(tracker, source, &key))
    };
    states.peek().is_some() && states.all(is_right_in)
}

/// Corrects the `blames` of an export whose expected items come from earlier reads. If the export agrees with a source
/// table that was right, the expectation is wrong: the first earlier read that differs from its source is blamed.
pub fn beside_earlier_reads(
    tracker: &TableTracker,
    arn: &str,
    reads: &[EarlierRead<'_>],
    compared: &ComparedItems,
    blames: &mut [Blamed],
) -> Option<Insight> {
    let source = tracker.source_of_export(arn)?;
    let mut insight = None;
    let wrongs = compared.wrongs.iter().zip(blames);
    for (wrong, blamed) in wrongs.filter(|(it, _)| it.found != FoundItem::Failure) {
        let is_known = is_right(tracker, source, &wrong.key);
        let mut reads = reads.iter();
        *blamed = match reads.find(|it| it.differs(tracker, &wrong.key) == Some(true)) {
            Some(read) if is_known && blamed.is_live_table() => {
                insight.get_or_insert(Insight::EarlierRead(read.label.clone()));
                Blamed::Path(read.source.path)
            }
            _ if is_known && !blamed.is_live_table() => *blamed,
            _ => Blamed::Unjudged,
        };
    }
    insight
}

impl EarlierRead<'_> {
    /// Whether this read's item for a key matches none of the states that its source may have had; `None` if unknown.
    fn differs(&self, tracker: &TableTracker, key: &Value) -> Option<bool> {
        let source = self.source;
        let mut list = self.list.iter();
        let found = list.find(|it| has(key, source.since.and(it.get("keys")).unwrap_or(it)));
        let before = source.since.map_or(Some(None), |it| item(tracker, it, key))?;
        let mut agrees = false;
        for state in &source.states {
            let [old, new] = source.filter.images([before, item(tracker, *state, key)?]);
            let (old, new) = (old.as_ref(), new.as_ref());
            agrees |= match found.filter(|_| source.since.is_some()) {
                Some(record) => {
                    are_equal(record.get("new"), new)
                        && are_equal(record.get("old"), old.filter(|_| source.has_old_images))
                }
                None => are_equal(found.or(old), new),
            };
        }
        Some(!agrees && !source.states.is_empty())
    }
}
