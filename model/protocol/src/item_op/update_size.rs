//! The size that DynamoDB attributes to an update expression of a transaction, separately from the resulting item
//! (ITEM-006).
//!
//! The constants were measured at the 409,600-byte limit (AWS records 13.14 and 13.15 in `corpus/records`). The costs
//! of nested functions and list indexes are inferred.

use crate::expression::Path;
use crate::expression::path::Step;
use crate::expression::update::{Change, Notation, SetOperand, SetValue, Update};

/// The fixed cost of an expression.
const EXPRESSION_BYTES: usize = 3;
/// The cost of a SET or ADD action.
const WRITE_BYTES: usize = 19;
/// The cost of a REMOVE or DELETE action.
const REMOVAL_BYTES: usize = 1;
/// The cost of each map key or list index in a document path.
const STEP_BYTES: usize = 4;
/// The cost of `+` or `-`.
const ARITHMETIC_BYTES: usize = 49;
/// The cost of `if_not_exists` or `list_append`.
const FUNCTION_BYTES: usize = 54;

/// The size to compare with the item size limit. It is zero for AttributeUpdates.
pub(super) fn update_size_bytes(update: &Update<'_>) -> usize {
    if update.notation == Notation::Legacy {
        return 0;
    }
    let actions = update.actions.iter().map(|action| {
        path_bytes(&action.path)
            + match &action.change {
                Change::Set(value) => WRITE_BYTES + value_bytes(value),
                Change::Add(value) => WRITE_BYTES + value.size_bytes(),
                // The members to delete are not counted.
                Change::Remove | Change::Delete(_) => REMOVAL_BYTES,
            }
    });
    EXPRESSION_BYTES + actions.sum::<usize>()
}

fn path_bytes(path: &Path<'_>) -> usize {
    let steps = path.steps.iter().map(|step| {
        STEP_BYTES
            + match step {
                Step::Name(name) => name.len(),
                Step::Index(_) => 0,
            }
    });
    path.root.len() + steps.sum::<usize>()
}

fn value_bytes(value: &SetValue<'_>) -> usize {
    match value {
        SetValue::Operand(operand) => operand_bytes(operand),
        SetValue::Sum(first, second) | SetValue::Difference(first, second) => {
            ARITHMETIC_BYTES + operand_bytes(first) + operand_bytes(second)
        }
    }
}

fn operand_bytes(operand: &SetOperand<'_>) -> usize {
    match operand {
        SetOperand::Path(path) => path_bytes(path),
        SetOperand::Value(value) => value.size_bytes(),
        SetOperand::IfNotExists(path, fallback) => FUNCTION_BYTES + path_bytes(path) + operand_bytes(fallback),
        SetOperand::ListAppend(lists) => FUNCTION_BYTES + lists.iter().map(operand_bytes).sum::<usize>(),
    }
}
