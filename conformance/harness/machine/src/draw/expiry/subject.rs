//! One table, and what happens to it and its items before they expire.

use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use super::times::{version, versions};
use crate::definition::{Attribute, Definition, Index};
use crate::draw::values::{numbered_key, plain};
use crate::object::{Encoding, Format, Object};
use crate::operation::Operation::{self, Configure, CreateTable};
use crate::operation::{Files, Name, Setting, Source};
use crate::state::expiry::EXPIRY_NAMES;
use crate::write::{Action, Edit, LARGE, Route, Write};
use crate::{EXPIRES, Item};

/// How a second write reaches an item.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Put(Route),
    Update(Route),
    /// An update of another attribute.
    Touch,
    /// A put whose condition fails.
    Rejected,
    /// A deletion, and then a put.
    Replace,
}

const TRANSACTION: Route = Route::Transaction { has_token: false };
const CHANGES: [(&str, Change); 8] = [
    ("PutItem", Change::Put(Route::Single)),
    ("UpdateItem", Change::Update(Route::Single)),
    ("a batch", Change::Put(Route::Batch)),
    ("a put in a transaction", Change::Put(TRANSACTION)),
    ("an update in a transaction", Change::Update(TRANSACTION)),
    ("an update of another attribute", Change::Touch),
    ("a rejected put", Change::Rejected),
    ("a deletion and a put", Change::Replace),
];
const TRANSITIONS: [[&str; 2]; 7] = [
    ["due", "not yet due"],
    ["due", "none"],
    ["due", "a string"],
    ["not yet due", "due"],
    ["none", "due"],
    ["past", "not yet due"],
    ["past", "none"],
];

/// What a table is there for. The time to live is on from the start, unless this says otherwise.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    /// It has every version and every change.
    Items,
    Indexes,
    IndexOnExpiry,
    ExpiryAsKey,
    /// Its first page and its first hundreds of keys have nothing to delete.
    Large,
    Off,
    TurnedOff,
    TurnedOnAgain,
    /// UpdateTable follows the setting.
    Updated,
    OtherAttribute,
    Recreated,
    /// A restored copy of the first table, with a time to live if `true`.
    Restored(bool),
    Imported,
}

pub(super) struct Subject {
    pub name: Name,
    pub kind: Kind,
    attribute: &'static str,
    pub definition: Definition,
    item_count: u64,
}

impl Subject {
    pub(super) fn new(
        (name, kind, types): (Name, Kind, &[&'static str]),
        attribute: &'static str,
    ) -> Self {
        let is_key = matches!(kind, Kind::IndexOnExpiry | Kind::ExpiryAsKey);
        let attribute = if is_key { EXPIRES } else { attribute };
        let keys = ["pk", "sk"].into_iter().zip(types);
        let mut definition = Definition::of(&Vec::from_iter(keys.map(|it| Attribute(it.0, it.1))));
        let [hash, g] = ["pk", "g"].map(|it| Attribute(it, "S"));
        let index = |name, keys: [Attribute; 2], included| Index {
            included,
            ..Index::new(name, keys.into(), keys.first() == Some(&hash))
        };
        let time = Attribute(attribute, "N");
        match kind {
            Kind::ExpiryAsKey => definition.keys.push(time),
            Kind::Indexes => {
                let global = index("index", [g, hash], Some(&[][..]));
                definition.indexes = vec![global, index("local", [hash, g], None)];
            }
            Kind::IndexOnExpiry => {
                let local = index("local", [hash, time], Some(&[][..]));
                definition.indexes = vec![index("index", [g, time], None), local];
            }
            _ => {}
        }
        Self {
            name,
            kind,
            attribute,
            definition,
            item_count: 0,
        }
    }

    /// A report shows only the key of a wrong item, so that tells its story if it can.
    pub(super) fn key(&self, number: u64, story: &str) -> Item {
        let (keys, number) = (&self.definition.keys, 1_000 + number);
        let width = if self.kind == Kind::ExpiryAsKey { 1 } else { 3 };
        let mut key = numbered_key(keys, number, width);
        if let Some(Attribute(name, "S")) = keys.last() {
            key.insert(
                (*name).to_owned(),
                json!({ "S": format!("{number}: {story}") }),
            );
        }
        key
    }

    /// A new item, unless the table cannot have it.
    pub(super) fn item(&mut self, story: &str, time: Option<Value>) -> Option<Item> {
        self.item_count += 1;
        let mut item = self.key(self.item_count, story);
        item.insert("a".to_owned(), plain("S", 0));
        item.extend((!self.definition.indexes.is_empty()).then(|| ("g".to_owned(), plain("S", 0))));
        let item = self.with(&item, time);
        let is_admitted = self
            .definition
            .attributes()
            .iter()
            .all(|it| it.admits(&item));
        self.definition
            .key(&item)
            .filter(|_| is_admitted)
            .map(|_| item)
    }

    fn with(&self, item: &Item, time: Option<Value>) -> Item {
        let mut item = item.clone();
        item.remove(self.attribute);
        item.extend(time.map(|it| (self.attribute.to_owned(), it)));
        item
    }

    /// The first is due. None expires before the long wait, which would leave it uncertain in a copy or after a change of the setting.
    fn basic_items(&mut self) -> Vec<Item> {
        let names = ["due", "due", "due", "not yet due", "none"];
        let mut items = Vec::from_iter(
            names
                .into_iter()
                .filter_map(|it| self.item(it, version(it))),
        );
        let due = version("due");
        if let Some(mut item) = self.item("due under other names", None) {
            let others = EXPIRY_NAMES.into_iter().filter(|it| *it != self.attribute);
            item.extend(others.map(|it| (it.to_owned(), json!(due))));
            let nested = json!({ "M": { "at": due, self.attribute: due } });
            item.insert("expires".to_owned(), nested);
            items.push(item);
        }
        items
    }

    /// They come first by their keys, and by the order of the writes.
    fn crowd(&mut self, count: usize) -> Vec<Item> {
        let lasting = (0..count).filter_map(|_| self.item("not yet due", version("not yet due")));
        let mut items = Vec::from_iter(lasting);
        for item in items.iter_mut().take(4) {
            item.insert(LARGE.to_owned(), json!({ "S": "${repeat:x:280000}" }));
        }
        items.extend((0..count).filter_map(|_| self.item("due", version("due"))));
        items
    }

    pub(super) fn puts(&self, items: Vec<Item>) -> impl Iterator<Item = Operation> + use<> {
        let actions = Vec::from_iter(items.into_iter().map(Action::Put));
        let batches = Write::batches(self.name, &actions);
        batches.into_iter().map(Operation::Write)
    }

    /// An item, and the writes that change its time to live.
    fn change(
        &mut self,
        [old, new]: [&str; 2],
        (by, change): (&str, Change),
    ) -> Option<(Item, Vec<Write>)> {
        let story = match change {
            Change::Touch => format!("{old}, then {by}"),
            _ => format!("{old}, then {new} by {by}"),
        };
        let item = self.item(&story, version(old))?;
        let (key, put) = (
            self.definition.key(&item)?,
            Action::Put(self.with(&item, version(new))),
        );
        let single = |action| Write::single(self.name, action);
        let writes = match change {
            // It would depend on whether the item is still there.
            Change::Touch if old == "past" => return None,
            Change::Touch => vec![single(Action::Update(key, [("n", Edit::Add(1))].into()))],
            Change::Put(route) => vec![Write::new(route, self.name, [put])],
            // It sets all attributes, so it leaves the same item if that has been deleted.
            Change::Update(route) => {
                let others = ["a", "g"]
                    .into_iter()
                    .filter_map(|it| Some((it, Edit::Set(item.get(it)?.clone()))));
                let edits =
                    others.chain([(self.attribute, version(new).map_or(Edit::Remove, Edit::Set))]);
                vec![Write::new(
                    route,
                    self.name,
                    [Action::Update(key, edits.collect())],
                )]
            }
            Change::Rejected => vec![Write {
                condition: Some(false),
                ..single(put)
            }],
            Change::Replace => vec![single(Action::Delete(key)), single(put)],
        };
        Some((item, writes))
    }

    fn toggle(&self) -> Operation {
        Configure(self.name, Setting::ToggleTimeToLive(self.attribute))
    }

    /// Its operations up to the long wait, in three stages with some time between them.
    pub(super) fn operations(
        &mut self,
        rng: &mut SeededRng,
        has_transactions: bool,
        crowd: usize,
    ) -> [Vec<Operation>; 3] {
        let mut items = self.crowd(if self.kind == Kind::Large { crowd } else { 0 });
        items.extend(self.basic_items());
        let (mut expired, mut writes) = (Vec::new(), Vec::new());
        if self.kind == Kind::Items {
            items.extend(
                versions()
                    .into_iter()
                    .filter_map(|(name, it)| self.item(name, it)),
            );
            let changes = CHANGES.into_iter().filter(|it| {
                has_transactions
                    || !matches!(it.1, Change::Put(TRANSACTION) | Change::Update(TRANSACTION))
            });
            for (transition, change) in
                changes.flat_map(|change| TRANSITIONS.map(|it| (it, change)))
            {
                let Some((item, own)) = self.change(transition, change) else {
                    continue;
                };
                // No time passes between its two writes, so a service is likely to have it still.
                let is_past = transition.first() == Some(&"past");
                if is_past { &mut expired } else { &mut items }.push(item);
                writes.extend(own.into_iter().map(Operation::Write));
            }
            items = rng.sample(items, usize::MAX);
            // A service that goes on where it has last looked would miss them.
            let late = ["past", "four years old"].into_iter();
            expired.extend(
                late.filter_map(|it| self.item(&format!("{it}, and written late"), version(it))),
            );
        }
        let create = CreateTable(self.name, self.definition.clone());
        // Some are written before the time to live is on.
        let later = items.split_off(if items.len() > 6 { items.len() / 2 } else { 1 });
        let all = [items.clone(), later.clone()].concat();
        let former = match self.kind {
            Kind::OtherAttribute => EXPIRY_NAMES.into_iter().find(|it| *it != self.attribute),
            _ => None,
        };
        let mut first = vec![create.clone()];
        first.extend(self.puts(items));
        first.push(Configure(
            self.name,
            Setting::ToggleTimeToLive(former.unwrap_or(self.attribute)),
        ));
        first.extend(self.puts(later));
        let second = match self.kind {
            Kind::TurnedOff | Kind::TurnedOnAgain | Kind::OtherAttribute => vec![self.toggle()],
            Kind::Updated => vec![Configure(self.name, Setting::ToggleStream("KEYS_ONLY"))],
            Kind::Recreated => [Operation::DeleteTable(self.name), create]
                .into_iter()
                .chain(self.puts(all.clone()))
                .collect(),
            _ => self.puts(expired).chain(writes).collect(),
        };
        match self.kind {
            Kind::TurnedOnAgain | Kind::OtherAttribute => [first, second, vec![self.toggle()]],
            Kind::Off => {
                first.retain(|it| !matches!(it, Configure(..)));
                [first, second, Vec::new()]
            }
            // Their items are loaded, and never written.
            Kind::Restored(is_on) => {
                let restore =
                    Operation::Restore(Source::Backup(0), Some(self.name), Default::default());
                [
                    Vec::new(),
                    vec![restore],
                    Vec::from_iter(is_on.then(|| self.toggle())),
                ]
            }
            Kind::Imported => {
                let encoding = Encoding::of(Format::Json, None);
                let upload = Operation::Upload(Object::new("in/a".to_owned(), &encoding, all));
                let files = Files::Under("in/".to_owned(), encoding);
                let import = Operation::Import(
                    files,
                    self.definition.clone(),
                    Some(self.name),
                    Default::default(),
                );
                [vec![upload], vec![import], vec![self.toggle()]]
            }
            _ => [first, second, Vec::new()],
        }
    }
}
