//! Describes the expectation that would catch a wrong field. The comparison with the reference model finds wrong fields
//! that no step checks. To save such a failure as a case, that expectation has to be added to a step.

use serde_json::Value;

/// In a pattern, this string stands for whatever the model returns there.
pub const FROM_MODEL: &str = "$model";

/// What a step would have to check in order to show a wrong field.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assertion {
    /// Names the operation or the file, and the field.
    pub title: String,
    /// Equal for the findings that show the same wrong field in different responses.
    pub topic: String,
    /// Whether lost or wrong items would explain it.
    pub may_follow_loss: bool,
    /// The index of the step that has got the response.
    pub step: usize,
    /// Whether the pattern is for the document of an `export` step, and not for a response.
    pub is_of_files: bool,
    pub pattern: Value,
    /// What [`FROM_MODEL`] stands for in the program as it is.
    pub value: Value,
    /// The variables of the pattern, each after those that it uses.
    pub variables: Vec<(String, VariableSource)>,
}

/// Where a variable gets its value. Steps are given by their index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VariableSource {
    /// A pointer into the request of a step.
    Request(usize, String),
    /// An operation that a step calls, and a pointer into its response.
    Response(usize, String, String),
    /// An expression that is evaluated before a step.
    Before(usize, Value),
}
