//! Condition, filter, key-condition, projection and update expressions (ITEM-014, ITEM-015, ITEM-020).
//!
//! A custom recursive-descent parser is needed to reproduce DynamoDB's error messages, which quote the surrounding
//! tokens. The syntax trees ([`condition`], [`update`]) borrow from the request. [`evaluate`], [`apply_update`],
//! [`projection`] and [`key_condition`] work on these trees, and [`legacy`] converts the older parameters to them.
//!
//! As in DynamoDB, a syntax error anywhere takes precedence over other errors. The other errors are ranked by
//! class (`parser::ErrorClass`), and an error of the most severe class is reported.

pub mod apply_update;
pub mod condition;
pub mod evaluate;
mod functions;
pub mod key_condition;
pub mod legacy;
mod lexer;
mod mentions;
mod parser;
pub mod path;
pub mod placeholders;
pub mod projection;
pub(crate) mod reserved_words;
pub mod update;

pub use apply_update::Applied;
pub use condition::Condition;
pub use key_condition::KeyCondition;
pub use path::Path;
pub use placeholders::Placeholders;
pub use projection::Projection;
pub use update::Update;

use crate::error::ServiceError;

/// The longest expression, in bytes.
pub const EXPRESSION_BYTES_MAX: usize = 4096;

/// The maximum number of operators and functions in one expression.
pub(crate) const OPERATORS_MAX: usize = 300;

/// The maximum number of operands of one IN.
pub(crate) const IN_OPERANDS_MAX: usize = 100;

/// The request parameter that contains an expression. Error messages start with its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExpressionKind {
    /// ConditionExpression
    Condition,
    /// FilterExpression
    Filter,
    /// KeyConditionExpression
    KeyCondition,
    /// ProjectionExpression
    Projection,
    /// UpdateExpression
    Update,
}

impl ExpressionKind {
    /// The name of the request parameter.
    pub fn name(self) -> &'static str {
        match self {
            Self::Condition => "ConditionExpression",
            Self::Filter => "FilterExpression",
            Self::KeyCondition => "KeyConditionExpression",
            Self::Projection => "ProjectionExpression",
            Self::Update => "UpdateExpression",
        }
    }

    /// A ValidationException that starts with "Invalid" and the parameter's name.
    pub(crate) fn validation_error(self, text: impl std::fmt::Display) -> ServiceError {
        ServiceError::validation(format!("Invalid {}: {text}", self.name())).citing("ITEM-043")
    }
}
