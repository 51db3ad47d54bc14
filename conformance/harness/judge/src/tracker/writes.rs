//! Works out what each key of a table should hold, from the write requests alone. A PutItem gives the whole item, a
//! DeleteItem its absence, and an UpdateItem only that some item exists. `blame` compares scans with this.
//!
//! A write is *misanswered* if the service has accepted it where the case expects a rejection, or the reverse.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use lookback_client::Operation::{BatchWriteItem, DeleteItem, PutItem, TransactWriteItems, UpdateItem};
use lookback_client::Request;
use lookback_client::body::{ItemWrite, WriteKind, item_writes, table_name};
use lookback_findings::equality::{Canonical, canonical_item, canonical_key};
use lookback_findings::finding::RecoveryPath;
use lookback_traffic::statements::without_statements;
use serde_json::Value;

use super::{KnownItems, State, Table, TableTracker, key_of};

/// What a key has to hold after a write.
#[derive(Clone, Debug, PartialEq)]
pub enum KeyEffect {
    Item(Value),
    SomeItem,
    Absent,
    /// The write was wrongly rejected, or wrongly accepted.
    Misanswered,
    /// A statement or an import of unknown items may have written it.
    Unknown,
}

#[derive(Debug)]
pub(super) struct TrackedWrite {
    pub request: Arc<Request>,
    pub is_accepted: bool,
    is_misanswered: bool,
    /// Whether its acceptance leaves open what its keys hold.
    is_inconclusive: bool,
}

/// Whether a write may be accepted without its effect: a transaction that repeats a token, or one of several
/// statements.
fn may_have_no_effect(request: &Request) -> bool {
    match request.operation {
        PutItem | UpdateItem | DeleteItem | BatchWriteItem => false,
        TransactWriteItems => request.input().has_token,
        _ => true,
    }
}

/// The imported items and the writes of one table.
#[derive(Debug, Default)]
pub(super) struct TableWrites {
    /// For an imported table, what the case expects it to hold before its first write.
    pub imported: Option<Arc<KnownItems>>,
    pub list: Vec<TrackedWrite>,
    /// Parsed when it is first needed, and kept up to date from then on.
    by_key: OnceLock<ByKey>,
}

/// Effects, each with the number of its write. An import has the number 0.
#[derive(Debug, Default)]
struct ByKey {
    known: BTreeMap<Canonical, (Value, Vec<(usize, KeyEffect)>)>,
    of_any_key: Vec<(usize, KeyEffect)>,
}

impl Table {
    pub(super) fn note_write(&mut self, request: &Arc<Request>, is_accepted: bool, overlaps: bool) {
        let write = TrackedWrite {
            request: request.clone(),
            is_accepted,
            is_misanswered: false,
            is_inconclusive: overlaps || may_have_no_effect(request),
        };
        if let Some(mut all) = self.writes.by_key.take() {
            all.add_write(&self.name, &self.key_names(), self.writes.list.len() + 1, &write);
            self.writes.by_key = all.into();
        }
        self.revision += 1;
        self.writes.list.push(write);
        if let Some(span) = self.spans.last_mut() {
            (span.write_count, span.readings) = (self.writes.list.len(), Vec::new());
        }
    }

    pub(super) fn revise(&mut self) {
        self.writes.by_key.take();
        self.revision += 1;
    }

    fn by_key(&self) -> &ByKey {
        self.writes.by_key.get_or_init(|| {
            let (names, mut all) = (self.key_names(), ByKey::default());
            for item in self.writes.imported.iter().flat_map(|it| it.to_vec()) {
                all.add(key_of(&names, &item), 0, KeyEffect::Item(item));
            }
            for (number, write) in (1..).zip(&self.writes.list) {
                all.add_write(&self.name, &names, number, write);
            }
            all
        })
    }
}

impl ByKey {
    fn add_write(&mut self, table: &str, names: &[String], number: usize, write: &TrackedWrite) {
        if !write.is_accepted && !write.is_misanswered {
            return;
        }
        let input = write.request.body.json();
        let input = without_statements(&input).unwrap_or(input);
        let parts = item_writes(write.request.operation, &input);
        let unless_misanswered = |effect| match write.is_misanswered {
            true => KeyEffect::Misanswered,
            false => effect,
        };
        if parts.is_empty() {
            self.add(None, number, unless_misanswered(KeyEffect::Unknown));
        }
        for part in parts.iter().filter(|it| table_name(it.table) == table) {
            if let Some((key, effect)) = key_of(names, part.item_or_key).zip(effect_of(part)) {
                self.add(Some(key), number, unless_misanswered(effect));
            }
        }
    }

    fn add(&mut self, key: Option<Value>, number: usize, effect: KeyEffect) {
        let Some(key) = key else {
            return self.of_any_key.push((number, effect));
        };
        let entry = self.known.entry(canonical_item(&key));
        let (_, effects) = entry.or_insert((key, Vec::new()));
        // An update builds on whatever the misanswered write has left, so the key stays `Misanswered`.
        let follows_misanswered = matches!(effects.last(), Some((_, KeyEffect::Misanswered)));
        if !(follows_misanswered && effect == KeyEffect::SomeItem) {
            effects.push((number, effect));
        }
    }
}

impl TableTracker {
    /// The state of a table that was imported, and has not been written to.
    pub fn fresh_import(&self, name: &str) -> Option<State> {
        let state = self.state_of(name)?;
        let is_imported = self.source_of(state)?.path == RecoveryPath::Import;
        (is_imported && self.write_count(state) == 0).then_some(state)
    }

    pub(super) fn note_misanswered(&mut self, request: &Request) {
        for table in &mut self.tables {
            let last = table.writes.list.last_mut();
            if let Some(write) = last.filter(|it| it.request.body == request.body) {
                write.is_misanswered = true;
                table.writes.by_key.take();
            }
        }
    }

    /// The last effect on a key in its own table, and the number of that write.
    pub(super) fn last_write(&self, state: State, key: &Value) -> Option<&(usize, KeyEffect)> {
        let table = self.table(state)?;
        let (all, key) = (table.by_key(), canonical_key(&table.key_names(), key));
        let own = key.and_then(|it| all.known.get(&it));
        let effects = own.into_iter().flat_map(|(_, it)| it).chain(&all.of_any_key);
        let so_far = effects.filter(|(number, _)| *number <= self.write_count(state));
        so_far.max_by_key(|(number, _)| *number)
    }

    /// The number of the last write to a key of a live table, and what the key has to hold after it: `Some(None)` for
    /// no item, and `None` if that write alone does not determine the item.
    pub fn promise(&self, state: State, key: &Value) -> (usize, Option<Option<&Value>>) {
        let Some((number, effect)) = self.last_write(state, key) else {
            return (0, Some(None));
        };
        let writes = self.table(state).map_or(&[][..], |it| &it.writes.list);
        let write = number.checked_sub(1).and_then(|it| writes.get(it));
        let item = match effect {
            _ if write.is_none_or(|it| it.is_inconclusive) => None,
            KeyEffect::Item(item) => Some(Some(item)),
            KeyEffect::Absent => Some(None),
            KeyEffect::SomeItem | KeyEffect::Misanswered | KeyEffect::Unknown => None,
        };
        (*number, item)
    }

    /// Whether a write to this very table may have concerned a key.
    pub fn is_written(&self, state: State, key: &Value) -> bool {
        self.write_count(state) > 0 && self.last_write(state, key).is_some_and(|it| it.0 > 0)
    }

    /// What a key has to hold in a state, by the writes to its table and to the tables that this one is a copy of.
    pub fn effect(&self, state: State, key: &Value) -> &KeyEffect {
        let knows_start = self.table(state).is_some_and(|it| it.writes.imported.is_some());
        match (self.last_write(state, key), self.source_of(state)) {
            (Some((_, effect)), _) => effect,
            (None, Some(source)) if !knows_start => match source.states.as_slice() {
                [original] => self.effect(*original, key),
                _ => &KeyEffect::Unknown,
            },
            (None, _) => &KeyEffect::Absent,
        }
    }

    /// Whether a wrong response to a write explains what a key holds. A read that names no key depends on all of them.
    pub fn is_misanswered(&self, state: State, key: &Value) -> bool {
        let mut writes = self.tables.iter().flat_map(|it| &it.writes.list);
        writes.any(|it| it.is_misanswered)
            && match key {
                Value::Null => {
                    (self.keys(state, &Vec::new).values()).any(|it| *self.effect(state, it) == KeyEffect::Misanswered)
                }
                key => *self.effect(state, key) == KeyEffect::Misanswered,
            }
    }

    /// The keys that may hold an item in a state. After a write whose keys are unknown, those of the `listed` items
    /// count too.
    pub fn keys(&self, state: State, listed: &dyn Fn() -> Vec<Value>) -> BTreeMap<Canonical, Value> {
        let Some(table) = self.table(state) else {
            return BTreeMap::new();
        };
        let (all, names) = (table.by_key(), table.key_names());
        // Fast path: in a live table whose writes all have known keys, the last write to each key decides.
        if table.source.is_none() && all.of_any_key.is_empty() {
            let write_count = self.write_count(state);
            let present = all.known.iter().filter(|(_, (_, effects))| {
                let last = effects.iter().rfind(|(number, _)| *number <= write_count);
                last.is_some_and(|(_, effect)| *effect != KeyEffect::Absent)
            });
            return present.map(|(id, it)| (id.clone(), it.0.clone())).collect();
        }
        let originals = table.source.iter().flat_map(|it| &it.states);
        let mut keys = BTreeMap::from_iter(originals.flat_map(|it| self.keys(*it, listed)));
        keys.extend(all.known.iter().map(|(id, it)| (id.clone(), it.0.clone())));
        if !all.of_any_key.is_empty() {
            let listed = listed().into_iter().filter_map(|it| key_of(&names, &it));
            keys.extend(listed.map(|it| (canonical_item(&it), it)));
        }
        keys.retain(|_, key| *self.effect(state, key) != KeyEffect::Absent);
        keys
    }
}

/// What a write that succeeds leaves under its key. `None` if it only checks a condition.
fn effect_of(write: &ItemWrite<'_>) -> Option<KeyEffect> {
    match write.kind {
        WriteKind::Put => Some(KeyEffect::Item(write.item_or_key.clone())),
        WriteKind::Update => Some(KeyEffect::SomeItem),
        WriteKind::Delete => Some(KeyEffect::Absent),
        WriteKind::Check => None,
    }
}
