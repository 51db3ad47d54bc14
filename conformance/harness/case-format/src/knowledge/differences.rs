//! Chooses the row of `corpus/api/fields.txt` that judges a difference between the expected response and a service's.
//! The row gives a [`RowRuling`]: the rule that is broken, or a *tolerance* (the reason why the difference is allowed).
//! A *member* is a field, an *option* is an optional member of a request, and a *flaw* is what makes a request invalid.
//!
//! | what differs | its row |
//! | --- | --- |
//! | a member of the response | that of the member |
//! | the service rejects a valid request | that of the request's most specific option, or else of the operation |
//! | the service accepts an invalid request | that of the request's flaw, or else of the member that must be invalid |
//! | any other error is missing, or is replaced | that of the expected error |
//! | the message of an error | a tolerance, unless the row of the error cites an observed message |
//!
//! The file's section `tolerances` is consulted first. It allows specific pairs of expected and actual outcomes, but
//! never a server error.

use lookback_client::Operation;
use lookback_findings::json::Json;
use lookback_protocol::error::ErrorCode;
use serde_json::Value;

use super::RowRuling;
use super::api::{is_about_items, is_number, path_in_response};
use super::changes::reason_for_absence;
use super::request::{RequestFlaw, Survey};
use super::table::{self, FieldClass, KnowledgeRow, Presence, Topic};
use super::tolerances::tolerance_for_request;

const WORDING: &str = "The wording of a message varies by region and release.";
const APPROXIMATE: &str = "The value is approximate, or differs between accounts.";
const EMPTY_AS_ABSENT: &str = "An empty or false member says no more than an absent one.";
const MAY_BE_ADDED: &str = "No document forbids the member here.";
const NOT_YET_ACTIVE: &str = "No record shows whether a table has the member while it is restored.";
const MAY_BE_MISSING: &str = "No document demands the member here.";

/// The rule by which the ARN of a table may stand for its name.
const ARN_AS_NAME: &str = "VALIDATION-004";

/// The members that are validated against the table's key schema. A request about one item has one of them.
const KEYED_MEMBERS: [&str; 2] = ["Item", "Key"];

/// How a service has answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnswerKind<'n> {
    Accepted,
    /// With the name of the error.
    Rejected(&'n str),
    /// An HTTP status from 500.
    ServerError,
}

/// How a member of a response differs from the expected one. It `is_empty` if it is an empty list or map, or false.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberDeviation {
    Missing {
        is_empty: bool,
    },
    Extra {
        is_empty: bool,
    },
    Value,
    /// It has another JSON type than the API declares.
    Type,
}

/// A request whose outcome differs.
#[derive(Clone, Copy, Debug)]
pub struct DifferingRequest<'c> {
    pub operation: Operation,
    /// With real names in place of any placeholders, or null if it is not JSON.
    pub request: &'c Value,
    /// Whether it names a table that does not exist.
    pub has_missing_table: bool,
    /// Whether it was shrunk, so that the difference needs each option that it still has.
    pub is_minimal: bool,
}

/// The path and the row of the member that `pointer` leads to or into. `None` if the API has no such member.
fn documented_member(operation: Operation, pointer: &str) -> Option<(String, &'static KnowledgeRow)> {
    let row = row_of_member(Topic::Response, operation, pointer)?;
    Some((path_in_response(operation, pointer)?, row))
}

/// The row of the member that `pointer` leads to or into, among the rows of `topic`. `None` if it is undocumented.
pub fn row_of_member(topic: Topic, operation: Operation, pointer: &str) -> Option<&'static KnowledgeRow> {
    let row = table::row(topic, operation, &path_in_response(operation, pointer)?)?;
    (row.class != FieldClass::Undocumented).then_some(row)
}

/// Whether `pointer` leads to a member of a response that the API does not have.
pub fn is_unknown_member(operation: Operation, pointer: &str) -> bool {
    documented_member(operation, pointer).is_none()
}

/// The ruling on a member of a response, which `pointer` leads to or into.
pub fn ruling_of_member(operation: Operation, pointer: &str, deviation: MemberDeviation) -> RowRuling {
    let Some((path, row)) = documented_member(operation, pointer) else {
        return RowRuling::UnknownMember;
    };
    if let MemberDeviation::Missing { .. } = deviation
        && let Some(reason) = reason_for_absence(operation, &path)
    {
        return RowRuling::Tolerance(reason);
    }
    let rule = RowRuling::Rule(row.clause);
    let tolerance = match (deviation, row.presence) {
        (MemberDeviation::Value, _) if row.class == FieldClass::Statistic && is_number(operation, pointer) => {
            APPROXIMATE
        }
        (MemberDeviation::Value, _) if row.class == FieldClass::Text => WORDING,
        (MemberDeviation::Value | MemberDeviation::Type, _) | (_, Presence::Literal) => {
            return rule;
        }
        (MemberDeviation::Missing { is_empty: true } | MemberDeviation::Extra { is_empty: true }, _) => EMPTY_AS_ABSENT,
        (MemberDeviation::Missing { .. }, Presence::Optional) => MAY_BE_MISSING,
        // Only the response to a restore has such rows here, and its table is not ACTIVE yet.
        (_, Presence::Active) => NOT_YET_ACTIVE,
        (MemberDeviation::Extra { .. }, Presence::Optional | Presence::Required) => MAY_BE_ADDED,
        _ => return rule,
    };
    RowRuling::Tolerance(row.tolerance.unwrap_or(tolerance))
}

/// The ruling on a number that has the right value, and is written in another way.
pub fn ruling_of_spelling() -> Option<RowRuling> {
    table::rule_named(Topic::Faults, "number").map(RowRuling::Rule)
}

/// The ruling on another message for the same error.
pub fn ruling_of_message(operation: Operation, error: &str) -> RowRuling {
    let record = table::row_of_error(operation, error).and_then(|it| it.message_record);
    record.map_or(RowRuling::Tolerance(WORDING), RowRuling::Rule)
}

/// The rule by which a valid request without options succeeds.
pub fn rule_of_operation(operation: Operation) -> Option<&'static str> {
    table::rule_named(Topic::Operations, operation.name())
}

/// The ruling on an outcome other than the expected one. `None` if the outcome is wrong, but it is unknown which rule
/// it breaks.
pub fn ruling_of_outcomes(
    call: DifferingRequest<'_>,
    expected: AnswerKind<'_>,
    found: AnswerKind<'_>,
) -> Option<RowRuling> {
    let survey = Survey::of(call.operation, call.request);
    // What is certainly invalid has to be rejected, whatever else the request has.
    let is_certainly_wrong = is_wrongly_valid(expected, found) && survey.fault(call.operation, call.request).is_some();
    match tolerance_for_request(call, &survey, expected, found) {
        Some(reason) if !is_certainly_wrong => Some(RowRuling::Tolerance(reason)),
        _ => ruling_of_rows(call, expected, found),
    }
}

/// Like [`ruling_of_outcomes`], without the section `tolerances`.
pub(super) fn ruling_of_rows(
    call: DifferingRequest<'_>,
    expected: AnswerKind<'_>,
    found: AnswerKind<'_>,
) -> Option<RowRuling> {
    let operation = call.operation;
    let survey = Survey::of(operation, call.request);
    match expected {
        AnswerKind::Accepted => rule_of_rejection(call, &survey).map(RowRuling::Rule),
        AnswerKind::Rejected(_) if found == AnswerKind::ServerError => {
            ruling_of_error(operation, ErrorCode::InternalServerError.name(), found)
        }
        AnswerKind::Rejected(error) if is_wrongly_valid(expected, found) => rule_of_invalid_member(call, &survey)
            .map(RowRuling::Rule)
            .or_else(|| ruling_of_error(operation, error, found)),
        AnswerKind::Rejected(error) => ruling_of_error(operation, error, found),
        AnswerKind::ServerError => None,
    }
}

/// Whether the service has treated an invalid request as valid: it has accepted the request, or has got as far as
/// evaluating its condition.
pub fn is_wrongly_valid(expected: AnswerKind<'_>, found: AnswerKind<'_>) -> bool {
    let failed_condition = AnswerKind::Rejected(ErrorCode::ConditionalCheckFailedException.name());
    expected == AnswerKind::Rejected(ErrorCode::ValidationException.name())
        && (found == AnswerKind::Accepted || found == failed_condition)
}

/// The ruling on the outcome `found` in place of the expected `error`, whatever the request contains.
pub fn ruling_of_error(operation: Operation, error: &str, found: AnswerKind<'_>) -> Option<RowRuling> {
    let row = table::row_of_error(operation, error)?;
    let tolerance = row.tolerance.filter(|_| found.is_among(&row.alternatives));
    Some(tolerance.map_or(RowRuling::Rule(row.clause), RowRuling::Tolerance))
}

/// The rule of a member of a request, which a service must neither ignore nor reject.
pub fn rule_of_request(operation: Operation, path: &str) -> Option<&'static str> {
    Some(table::row(Topic::Request, operation, path)?.clause)
}

/// The rule of the request's most specific option.
fn rule_of_options(operation: Operation, survey: &Survey<'_>) -> Option<&'static str> {
    Some(survey.rows_of_options(operation).pop()?.row.clause)
}

/// The rule that the rejection of a valid request breaks.
fn rule_of_rejection(call: DifferingRequest<'_>, survey: &Survey<'_>) -> Option<&'static str> {
    let has_arn = call.request.text("TableName").is_some_and(|it| it.starts_with("arn:"));
    match rule_of_options(call.operation, survey) {
        Some(rule) => call.is_minimal.then_some(rule),
        None if !call.request.is_object() => None,
        None if has_arn => Some(ARN_AS_NAME),
        None => rule_of_operation(call.operation),
    }
}

/// The rule of the member that makes a request invalid, where that can be told.
fn rule_of_invalid_member(call: DifferingRequest<'_>, survey: &Survey<'_>) -> Option<&'static str> {
    match survey.fault(call.operation, call.request) {
        Some(RequestFlaw::Named(name)) => return table::rule_named(Topic::Faults, name),
        Some(RequestFlaw::Member(path)) => return rule_of_request(call.operation, &path),
        None => {}
    }
    // Only for operations on items does the rule of a member also say which values are invalid.
    if !is_about_items(call.operation) {
        return None;
    }
    match rule_of_options(call.operation, survey) {
        Some(rule) => call.is_minimal.then_some(rule),
        None => {
            let keyed = KEYED_MEMBERS.iter().find(|it| survey.members.contains(**it))?;
            rule_of_request(call.operation, keyed)
        }
    }
}

impl AnswerKind<'_> {
    /// Whether this outcome matches one of the `words` of a row: `accepted`, `rejected`, `any`, or an error's name.
    pub(super) fn is_among(self, words: &[&str]) -> bool {
        let word = match self {
            Self::Accepted => "accepted",
            Self::Rejected(error) => error,
            Self::ServerError => return false,
        };
        let is_any_rejection = self != Self::Accepted && words.contains(&"rejected");
        words.contains(&word) || words.contains(&"any") || is_any_rejection
    }
}
