//! The state machine's description of a write, and the item that results from it. The module `request` turns a write
//! into an API call.

mod edit;
mod request;

use std::collections::BTreeMap;

pub use edit::AttributeEdit;

use crate::Item;
use crate::operation::Name;

/// The attribute that makes an item large. No update is possible on such an item, which may be at the limit of its
/// size.
pub const LARGE: &str = "value";
/// The attribute that most conditions test. No item has it, so the outcome of a condition does not depend on whether
/// the service has corrupted the item.
pub const ABSENT: &str = "absent";
/// An attribute that updates name by a placeholder, although it needs none.
pub const ALIASED: &str = "c";
/// The attribute to which concurrent writers of one item give different values, so that a read shows which one won.
pub const RACED: &str = "v";

/// The most changes that a BatchWriteItem may have (ITEM-016).
pub const BATCH_SIZE_MAX: usize = 25;

/// One request that writes items.
#[derive(Clone, Debug)]
pub struct ItemWrite {
    pub route: Route,
    pub changes: Vec<ItemChange>,
    /// Whether it names its tables by their ARNs.
    pub by_arn: bool,
    /// The condition on its last change.
    pub condition: Option<WriteCondition>,
    pub return_values: Option<&'static str>,
}

/// The kind of request that carries a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route {
    /// PutItem, UpdateItem or DeleteItem.
    Single,
    Batch,
    Transaction {
        has_token: bool,
    },
    /// UpdateItem with AttributeUpdates.
    Legacy,
    /// ExecuteStatement, which writes the attributes `v` and `x` under the key `pk`, `sk`.
    Statement,
    /// BatchExecuteStatement. If the condition on its last change fails, the others still take effect.
    StatementBatch,
    /// ExecuteTransaction.
    StatementTransaction,
}

impl Route {
    pub const TRANSACTION: Self = Self::Transaction { has_token: false };
    pub const TRANSACTION_WITH_TOKEN: Self = Self::Transaction { has_token: true };

    pub fn is_partiql(self) -> bool {
        matches!(self, Self::Statement | Self::StatementBatch | Self::StatementTransaction)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteCondition {
    Holds,
    Fails,
    /// It asks whether the key `pk` exists, so a service needs more than the request to decide it.
    OnKey {
        wants_item: bool,
        holds: bool,
    },
}

/// What a request does to one item of one table.
#[derive(Clone, Debug)]
pub struct ItemChange {
    pub table: Name,
    pub action: ItemAction,
}

/// The action on one item. `Put` holds the whole item, and the other variants hold its key.
#[derive(Clone, Debug)]
pub enum ItemAction {
    Put(Item),
    Update {
        key: Item,
        /// By the names of their attributes.
        edits: BTreeMap<&'static str, AttributeEdit>,
    },
    Delete(Item),
    ConditionCheck(Item),
}

/// The error for an action whose result cannot be predicted: a service may reject it, or services differ in its result.
pub struct Unpredictable;

impl ItemWrite {
    pub fn new(route: Route, table: Name, actions: impl IntoIterator<Item = ItemAction>) -> Self {
        let changes = actions.into_iter().map(|action| ItemChange { table, action });
        Self { route, changes: changes.collect(), by_arn: false, condition: None, return_values: None }
    }

    pub fn single(table: Name, action: ItemAction) -> Self {
        Self::new(Route::Single, table, [action])
    }

    /// As few BatchWriteItem requests as hold these actions.
    pub fn batches(table: Name, actions: &[ItemAction]) -> Vec<Self> {
        actions.chunks(BATCH_SIZE_MAX).map(|chunk| Self::new(Route::Batch, table, chunk.to_vec())).collect()
    }

    pub fn changes_table(&self, table: Name) -> bool {
        self.changes.iter().any(|change| change.table == table)
    }

    pub fn fails_its_condition(&self) -> bool {
        matches!(self.condition, Some(WriteCondition::Fails | WriteCondition::OnKey { holds: false, .. }))
    }
}

impl ItemAction {
    pub fn update(key: Item, edits: impl IntoIterator<Item = (&'static str, AttributeEdit)>) -> Self {
        let edits = edits.into_iter().collect();
        Self::Update { key, edits }
    }

    /// Adds 1 to the attribute `n`, which then shows how often the update was applied.
    pub fn increment(key: Item) -> Self {
        Self::update(key, [("n", AttributeEdit::Add(1))])
    }

    /// The item or the key that the request has.
    pub fn item(&self) -> &Item {
        match self {
            Self::Put(item) => item,
            Self::Update { key, .. } | Self::Delete(key) | Self::ConditionCheck(key) => key,
        }
    }

    /// What the key holds afterwards, given what it held before.
    pub fn result(&self, old: Option<&Item>) -> Result<Option<Item>, Unpredictable> {
        match self {
            Self::Put(item) => Ok(Some(item.clone())),
            Self::Update { key, edits } => updated(key, edits, old).map(Some),
            Self::Delete(_) => Ok(None),
            Self::ConditionCheck(_) => Ok(old.cloned()),
        }
    }
}

/// The item after an update. If there was no `old` item, the update creates one from its key.
fn updated(
    key: &Item,
    edits: &BTreeMap<&'static str, AttributeEdit>,
    old: Option<&Item>,
) -> Result<Item, Unpredictable> {
    if old.is_some_and(|item| item.contains_key(LARGE)) {
        return Err(Unpredictable);
    }
    let before = old.unwrap_or(key);
    let mut item = before.clone();
    for (&name, edit) in edits {
        match edit.result(name, before)? {
            Some(value) => item.insert(name.to_owned(), value),
            None => item.remove(name),
        };
    }
    // Services differ in whether an update that only removes attributes creates its item. The catalogue checks that.
    if old.is_none() && item == *key {
        return Err(Unpredictable);
    }
    Ok(item)
}
