//! Generates items whose time to live (TTL) is changed by a second write: each change of value, by each kind of
//! request. A service that schedules its deletions must update the schedule on every such write. `stages` puts these
//! items into one table of the TTL program.
//!
//! For example, the item labelled "due, then not yet due by a batch" is written with a time that passes during the
//! program. A batch then gives it a later time, so it must survive.

use lookback_machine::Item;
use lookback_machine::write::{AttributeEdit, ItemAction, ItemWrite, Route, WriteCondition};

use super::table::ExpiringTable;
use super::times::{self, A_STRING, DUE, NONE, NOT_YET_DUE, PAST};

/// How the second write reaches an item.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Method {
    Put(Route),
    Update(Route),
    /// An update of another attribute, which leaves the time to live as it is.
    UpdateOtherAttribute,
    /// A put whose condition fails, so the TTL must stay unchanged.
    RejectedPut,
    DeleteAndPut,
}

/// Each method, with the name that appears in the item's label.
const METHODS: [(&str, Method); 8] = [
    ("PutItem", Method::Put(Route::Single)),
    ("UpdateItem", Method::Update(Route::Single)),
    ("a batch", Method::Put(Route::Batch)),
    ("a put in a transaction", Method::Put(Route::TRANSACTION)),
    ("an update in a transaction", Method::Update(Route::TRANSACTION)),
    ("an update of another attribute", Method::UpdateOtherAttribute),
    ("a rejected put", Method::RejectedPut),
    ("a deletion and a put", Method::DeleteAndPut),
];

/// The TTL values before and after the second write, by their names in `times`.
const TRANSITIONS: [(&str, &str); 7] = [
    (DUE, NOT_YET_DUE),
    (DUE, NONE),
    (DUE, A_STRING),
    (NOT_YET_DUE, DUE),
    (NONE, DUE),
    (PAST, NOT_YET_DUE),
    (PAST, NONE),
];

/// An item, and the writes that change it.
pub(super) struct ChangedItem {
    pub first_version: Item,
    /// Whether the time of the first version has already passed when it is written.
    pub is_expired: bool,
    /// The requests that write the second version, or try to.
    pub writes: Vec<ItemWrite>,
}

impl Method {
    fn needs_transactions(self) -> bool {
        matches!(self, Self::Put(Route::TRANSACTION) | Self::Update(Route::TRANSACTION))
    }
}

impl ExpiringTable {
    /// An item for each method and each transition that make sense together.
    pub fn changed_items(&mut self, has_transactions: bool) -> Vec<ChangedItem> {
        let mut items = Vec::new();
        for (method_name, method) in METHODS {
            if method.needs_transactions() && !has_transactions {
                continue;
            }
            for (old, new) in TRANSITIONS {
                let label = match method {
                    Method::UpdateOtherAttribute => format!("{old}, then {method_name}"),
                    _ => format!("{old}, then {new} by {method_name}"),
                };
                items.extend(self.changed_item(&label, old, new, method));
            }
        }
        items
    }

    /// An item whose time to live goes from the value named `old` to the one named `new`. `None` if the table does not
    /// allow the item, or if the outcome could not be predicted.
    fn changed_item(&mut self, label: &str, old: &str, new: &str, method: Method) -> Option<ChangedItem> {
        let first_version = self.new_item(label, times::value_of(old))?;
        let is_expired = old == PAST;
        // The result of that update would depend on whether the service has deleted the item already.
        if is_expired && method == Method::UpdateOtherAttribute {
            return None;
        }
        let mut second_version = first_version.clone();
        self.set_time(&mut second_version, times::value_of(new));
        Some(ChangedItem { first_version, is_expired, writes: self.writes_of(second_version, method)? })
    }

    /// The requests that write the second version of an item, or try to.
    fn writes_of(&self, item: Item, method: Method) -> Option<Vec<ItemWrite>> {
        let key = self.definition.key(&item)?;
        let single = |action| ItemWrite::single(self.name, action);
        let writes = match method {
            Method::Put(route) => vec![ItemWrite::new(route, self.name, [ItemAction::Put(item)])],
            Method::Update(route) => {
                let update = self.update_to(key, &item);
                vec![ItemWrite::new(route, self.name, [update])]
            }
            Method::UpdateOtherAttribute => vec![single(ItemAction::increment(key))],
            Method::RejectedPut => {
                vec![ItemWrite { condition: Some(WriteCondition::Fails), ..single(ItemAction::Put(item)) }]
            }
            Method::DeleteAndPut => vec![single(ItemAction::Delete(key)), single(ItemAction::Put(item))],
        };
        Some(writes)
    }

    /// An update that sets all attributes of an item, so that the result is the same whether or not the service has
    /// already deleted the first version.
    fn update_to(&self, key: Item, item: &Item) -> ItemAction {
        let mut edits = Vec::new();
        // These are all attributes that `new_item` sets beside the key.
        for name in ["a", "g", self.attribute] {
            if let Some(value) = item.get(name) {
                edits.push((name, AttributeEdit::Set(value.clone())));
            }
        }
        if !item.contains_key(self.attribute) {
            edits.push((self.attribute, AttributeEdit::Remove));
        }
        ItemAction::update(key, edits)
    }
}
