//! One action of a TransactWriteItems request: parsing, validation and its effect on an item.

use std::collections::BTreeMap;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::{Condition, Placeholders, Update};
use lookback_protocol::item_op::{Guard, ItemRules, TOO_LARGE, delete, get, put, update};
use lookback_protocol::key::Key;
use lookback_protocol::value::{AttributeValue, ITEM_SIZE_BYTES_MAX, Item, item_size_bytes};
use lookback_protocol::wire::transaction::TransactWriteItem;
use lookback_protocol::wire::{item_from_wire, values_from_wire};

use super::item_call::{condition, validate_write_values};

#[derive(Debug, PartialEq)]
pub(super) enum Action {
    /// A ConditionCheck, which writes nothing.
    Check,
    Put,
    Delete,
    /// An update, with its UpdateExpression.
    Update(String),
}

impl Action {
    /// The action's name in validation error messages.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Check => "conditionCheck",
            Self::Put => "put",
            Self::Delete => "delete",
            Self::Update(_) => "update",
        }
    }
}

/// One element of TransactItems: an action, validated as far as possible without its table.
#[derive(Debug, PartialEq)]
pub(super) struct Member {
    pub table: String,
    pub action: Action,
    /// The item of a put, or the Key parameter of any other action.
    pub item: Item,
    condition: Option<String>,
    names: Option<BTreeMap<String, String>>,
    values: Option<BTreeMap<String, AttributeValue>>,
    /// Whether a failed condition returns the existing item (ReturnValuesOnConditionCheckFailure).
    item_on_failure: bool,
}

/// Parses one element of TransactItems, which must contain exactly one action.
pub(super) fn parse_member(wire: TransactWriteItem) -> Result<Member, ServiceError> {
    /// Extracts the fields that all four actions share.
    macro_rules! member {
        ($wire:expr, $item:expr, $action:expr, $condition:expr) => {
            Member {
                table: $wire.table_name,
                action: $action,
                item: item_from_wire($item)?,
                condition: $condition,
                values: validate_write_values(
                    $wire.expression_attribute_names.as_ref(),
                    $wire.expression_attribute_values,
                    values_from_wire,
                )?,
                names: $wire.expression_attribute_names,
                item_on_failure: $wire.return_values_on_condition_check_failure.as_deref() == Some("ALL_OLD"),
            }
        };
    }
    Ok(match (wire.condition_check, wire.put, wire.delete, wire.update) {
        (Some(check), None, None, None) => {
            member!(check, check.key, Action::Check, Some(check.condition_expression))
        }
        (None, Some(put), None, None) => {
            let member = member!(put, put.item, Action::Put, put.condition_expression);
            if item_size_bytes(&member.item) > ITEM_SIZE_BYTES_MAX {
                return Err(ServiceError::validation(TOO_LARGE).citing("ITEM-006"));
            }
            member
        }
        (None, None, Some(delete), None) => {
            member!(delete, delete.key, Action::Delete, delete.condition_expression)
        }
        (None, None, None, Some(update)) => {
            member!(update, update.key, Action::Update(update.update_expression), update.condition_expression)
        }
        (None, None, None, None) => {
            return Err(ServiceError::validation(
                "Invalid Request: TransactWriteRequest should contain Delete or Put or Update request",
            )
            .citing("ITEM-018"));
        }
        _ => {
            return Err(ServiceError::validation("TransactItems can only contain one of Check, Put, Update or Delete")
                .citing("ITEM-018"));
        }
    })
}

/// The parsed expressions of an action.
pub(super) struct Expressions<'a> {
    pub update: Option<Update<'a>>,
    condition: Option<Condition<'a>>,
}

impl<'a> Expressions<'a> {
    pub fn parse(member: &'a Member) -> Result<Self, ServiceError> {
        let mut placeholders = Placeholders::new(member.names.as_ref(), member.values.as_ref())?;
        // Unlike UpdateItem, a transaction reads the condition first (AWS record 23.6 in `corpus/records`).
        let condition = condition(member.condition.as_deref(), &mut placeholders)?;
        let update = match &member.action {
            Action::Update(text) => Some(Update::parse(text, &mut placeholders)?),
            _ => None,
        };
        // An action without expressions may have unused placeholders (AWS record 12.37 in `corpus/records`).
        if update.is_some() || condition.is_some() {
            placeholders.finish()?;
        }
        Ok(Self { update, condition })
    }

    /// Rejects the whole request for an empty key, of the table or of an index (records 10.7, 15.6).
    pub fn reject_empty_keys(&self, rules: &ItemRules, member: &Member) -> Result<(), ServiceError> {
        rules.refuse_empty(&member.item)?;
        let update = self.update.as_ref();
        update.map_or(Ok(()), |update| rules.refuse_emptying(update))
    }

    /// Validates the action against the table's schema (the `admit` functions) and returns its encoded key. An error
    /// cancels the transaction before any condition is evaluated.
    pub fn validate_key(&self, rules: &ItemRules, member: &Member) -> Result<Key, ServiceError> {
        match (&member.action, &self.update) {
            (Action::Put, _) => put::admit(rules, &member.item),
            (Action::Delete, _) => delete::admit(rules, &member.item),
            (_, Some(update)) => update::admit(rules, &member.item, update),
            (_, None) => get::admit(rules, &member.item),
        }
    }

    /// Computes the action's effect on the existing item.
    pub fn apply(&self, rules: &ItemRules, member: &Member, existing: Option<&Item>) -> Outcome {
        let guard = Guard { condition: self.condition.as_ref(), item_on_failure: member.item_on_failure };
        match (&member.action, &self.update) {
            (Action::Put, _) => put::apply(existing, member.item.clone(), guard).map(|item| Some(Some(item))),
            (Action::Delete, _) => delete::apply(existing, guard).map(|is_deleted| is_deleted.then_some(None)),
            (_, Some(update)) => update::apply(rules, existing, &member.item, update, guard).map(|item| item.map(Some)),
            (_, None) => guard.check(existing).map(|()| None),
        }
    }
}

/// `None` is no write, `Some(None)` a deletion and `Some(Some(_))` a put. An error cancels the transaction.
type Outcome = Result<Option<Option<Item>>, ServiceError>;
