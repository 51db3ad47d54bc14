//! The condition that a write depends on (ITEM-014).

use crate::error::{ErrorCode, ServiceError};
use crate::expression::Condition;
use crate::value::Item;

/// The condition of a write, and whether a failed check returns the existing item.
#[derive(Clone, Copy, Debug, Default)]
pub struct Guard<'a> {
    /// The condition, or `None` for an unconditional write.
    pub condition: Option<&'a Condition<'a>>,
    /// Whether a failure carries the item that failed (ReturnValuesOnConditionCheckFailure is ALL_OLD).
    pub item_on_failure: bool,
}

impl<'a> Guard<'a> {
    /// `on_failure` is the parameter ReturnValuesOnConditionCheckFailure.
    pub fn new(condition: &'a Option<Condition<'a>>, on_failure: &Option<String>) -> Self {
        Self { condition: condition.as_ref(), item_on_failure: on_failure.as_deref() == Some("ALL_OLD") }
    }
}

impl Guard<'_> {
    /// Evaluates the condition against the existing item.
    ///
    /// # Errors
    /// ConditionalCheckFailedException, with the item if requested.
    pub fn check(&self, existing: Option<&Item>) -> Result<(), ServiceError> {
        if self.condition.is_none_or(|condition| condition.holds(existing)) {
            return Ok(());
        }
        let mut error = ServiceError::new(ErrorCode::ConditionalCheckFailedException, "The conditional request failed");
        if self.item_on_failure {
            error.item = existing.cloned().map(Box::new);
        }
        Err(error)
    }
}
