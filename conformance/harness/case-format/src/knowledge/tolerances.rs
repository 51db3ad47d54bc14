//! Evaluates the section `tolerances` of `corpus/api/fields.txt`. A *tolerance* allows another outcome than the
//! reference model's, for requests that meet its conditions.
//!
//! For example, `any ValidationException formerly-invalid` lets a service reject a request that DynamoDB itself once
//! rejected, whatever the model does.

use lookback_client::Operation;
use lookback_findings::json::Json;

use super::differences::{AnswerKind, DifferingRequest};
use super::request::{Irregularity, Survey};
use super::table::{COMMON, TABLE, Tolerance};

/// A condition that cannot be decided from the request alone. The caller has to find out whether it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proviso {
    /// The service gives this outcome only for a while.
    AtFirst,
    /// The model rejects the transaction in the same way if it has no token.
    InvalidAction,
    /// The model accepts the read on the table itself, and on the index without its projection.
    UnprojectedAttribute,
}

/// Whether `found` is allowed in place of `expected`, if the proviso holds.
pub fn is_allowed(proviso: Proviso, operation: Operation, expected: AnswerKind<'_>, found: AnswerKind<'_>) -> bool {
    let condition = match proviso {
        Proviso::AtFirst => "at-first",
        Proviso::InvalidAction => "invalid-action",
        Proviso::UnprojectedAttribute => "unprojected-attribute",
    };
    let mut tolerances = tolerances_for(operation, expected, found);
    tolerances.any(|it| it.conditions == [condition])
}

/// Why the request of a call allows `found` in place of `expected`, if it does.
pub(super) fn tolerance_for_request(
    call: DifferingRequest<'_>,
    survey: &Survey<'_>,
    expected: AnswerKind<'_>,
    found: AnswerKind<'_>,
) -> Option<&'static str> {
    let applies = |tolerance: &&Tolerance| tolerance.conditions.iter().all(|it| holds(it, call, survey));
    let tolerance = tolerances_for(call.operation, expected, found).find(applies)?;
    Some(tolerance.reason)
}

fn tolerances_for<'a>(
    operation: Operation,
    expected: AnswerKind<'a>,
    found: AnswerKind<'a>,
) -> impl Iterator<Item = &'static Tolerance> + 'a {
    TABLE.tolerances.iter().filter(move |tolerance| {
        (tolerance.operations.contains(&operation.name()) || tolerance.operations.contains(&COMMON))
            && expected.is_among(&tolerance.model_outcomes)
            && found.is_among(&tolerance.service_outcomes)
    })
}

/// Whether a request meets a condition. The name of a [`Proviso`] is looked up as a member, so it is never met here.
fn holds(condition: &str, call: DifferingRequest<'_>, survey: &Survey<'_>) -> bool {
    match condition {
        "any" => true,
        "null" => survey.irregularities.contains(&Irregularity::Null),
        "empty" => survey.irregularities.contains(&Irregularity::Empty),
        "unknown-member" => survey.irregularities.contains(&Irregularity::UnknownMember),
        "convertible" => survey.irregularities.contains(&Irregularity::Convertible),
        "other-type" => survey.irregularities.contains(&Irregularity::OtherType),
        "no-object" => survey.irregularities.contains(&Irregularity::NoObject),
        "missing-table" => call.has_missing_table,
        "fault" => survey.fault(call.operation, call.request).is_some(),
        "formerly-invalid" => survey.is_formerly_invalid(call.request),
        "segments" => call.request.at("TotalSegments").as_u64() > Some(1),
        member => survey.members.contains(member),
    }
}
