//! What an operation that is neither a plain read nor a plain write does, and what its response showed.

use lookback_protocol::item_op::ReturnValues;

use crate::register::{ABSENT, ValueId};

/// An update, a conditional write, a write with `ReturnValues` or a partial read, with its observed outcome. Equal ones
/// are interchangeable, so they are interned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Change {
    pub action: ItemAction,
    /// The id of its expressions in the trace.
    pub expressions: u32,
    pub observed: Observed,
}

impl Change {
    /// Whether it leaves the item as it is.
    pub fn is_read(&self) -> bool {
        let has_read_only_outcome = matches!(
            self.observed,
            Observed::ConditionFailed { .. } | Observed::Projection(_) | Observed::IndexEntry(_)
        );
        has_read_only_outcome || matches!(self.action, ItemAction::Read)
    }

    /// Whether it can produce this value, which must not be [`ABSENT`].
    pub fn may_write(&self, value: ValueId) -> bool {
        match self.action {
            ItemAction::Put(written) => written == value && !self.is_read(),
            ItemAction::Update(_) => !self.is_read(),
            ItemAction::Delete | ItemAction::Read => false,
        }
    }

    /// The resulting value if it takes effect; `None` if that depends on the previous value.
    pub fn writes(&self) -> Option<ValueId> {
        match self.action {
            ItemAction::Put(value) => Some(value),
            ItemAction::Delete => Some(ABSENT),
            // With ALL_NEW the response states the result, whatever the previous value was.
            ItemAction::Update(_) => match self.observed {
                Observed::Succeeded { return_values: ReturnValues::AllNew, attributes } => attributes,
                _ => None,
            },
            ItemAction::Read => None,
        }
    }
}

/// What is done to the item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum ItemAction {
    /// It is replaced.
    Put(ValueId),
    /// It is deleted.
    Delete,
    /// It is updated. The value holds the key attributes, from which a missing item is created.
    Update(ValueId),
    /// It is only read.
    Read,
}

/// The observed outcome of an operation. Partial items are interned like whole ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Observed {
    /// It succeeded, with these `ReturnValues` and returned attributes.
    Succeeded { return_values: ReturnValues, attributes: Option<ValueId> },
    /// Its condition failed. `item` is the item in the error, if it was requested.
    ConditionFailed { item: Option<ValueId> },
    /// The outcome is unknown.
    Unknown,
    /// A read with a projection returned these attributes; `None` if it returned no item.
    Projection(Option<ValueId>),
    /// A read of an index returned this entry, so the item has at least these attributes.
    IndexEntry(ValueId),
}
