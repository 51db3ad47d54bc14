//! TransactWriteItems (ITEM-018, ITEM-019): all or nothing. All actions (the members of TransactItems) commit at one
//! instant, so no point in time ever falls between them.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_protocol::error::{CancellationReason, ErrorCode, ServiceError};
use lookback_protocol::item_op::{TOO_LARGE, update};
use lookback_protocol::value::item_size_bytes;
use lookback_protocol::wire::transaction::{TransactWriteItemsInput, TransactWriteItemsOutput};

use super::capacity::{CapacityDetail, ConsumptionByTable, ReadMode, RequestKind};
use super::item_call::{TargetTable, name_without_arn};
use super::item_collection::{self, ItemCollections};
use super::transaction_member::{Action, Expressions, Member, parse_member};
use crate::client_tokens::{ClientTokens, TokenLookup};
use crate::service::{Call, Service};

/// The bytes that one transaction may read or write.
pub(super) const TRANSACTION_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A write to a table costs twice as much in a transaction. The factor does not apply to index writes.
const TRANSACTION_COST_FACTOR: f64 = 2.0;

/// Transaction tokens last ten minutes (ITEM-019). The outcome is the response to a repetition, or `None` if the
/// transaction was cancelled.
pub(crate) type TransactionTokens = ClientTokens<Parameters, Option<TransactWriteItemsOutput>, 600>;

/// What a repeated request has to agree in. It may spell numbers differently, and name defaults that the first left out
/// (AWS record 22.12 in `corpus/records`).
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Parameters {
    members: Vec<Member>,
    capacity: CapacityDetail,
    reports_collections: bool,
}

/// The responses of a transaction that has committed.
struct Responses {
    first: TransactWriteItemsOutput,
    /// A repetition consumes read capacity for the items as the transaction found or left them (record 22.11).
    repeated: TransactWriteItemsOutput,
}

pub(crate) fn transact_write_items(
    service: &mut Service,
    call: &Call<'_>,
    mut input: TransactWriteItemsInput,
) -> Result<TransactWriteItemsOutput, ServiceError> {
    let mut members = Vec::with_capacity(input.transact_items.len());
    let mut parse_error = None;
    for wire_member in std::mem::take(&mut input.transact_items) {
        match parse_member(wire_member) {
            Ok(member) => members.push(member),
            Err(error) => {
                parse_error = Some(error);
                break;
            }
        }
    }
    let parameters = Parameters {
        members,
        capacity: CapacityDetail::parse(input.return_consumed_capacity.as_deref()),
        reports_collections: item_collection::is_requested(input.return_item_collection_metrics.as_deref()),
    };
    let members = &parameters.members;
    // Each action is validated in turn before any table, token or item is looked up (VALIDATION-029, AWS record 10.9 in
    // `corpus/records`).
    let expressions = members.iter().map(Expressions::parse).collect::<Result<Vec<_>, _>>()?;
    if let Some(error) = parse_error {
        return Err(error);
    }
    let sizes_bytes = members.iter().map(|member| item_size_bytes(&member.item));
    let size_bytes: usize = sizes_bytes.sum();
    if size_bytes > TRANSACTION_BYTES_MAX {
        return Err(ServiceError::validation(format!(
            "Transaction payload size cannot exceed 4MB. Payload Size: {size_bytes}"
        ))
        .citing("ITEM-018"));
    }
    if let Some(token) = &input.client_request_token {
        let tokens = &mut service.tenant(call.caller).transaction_tokens;
        match tokens.look_up(call.now_us, token, &parameters) {
            // A cancelled transaction can be retried with the same parameters (AWS record 15.9).
            TokenLookup::New | TokenLookup::Same(None) => {}
            TokenLookup::Same(Some(response)) => return Ok(response),
            TokenLookup::Different => {
                return Err(ServiceError::new(
                    ErrorCode::IdempotentParameterMismatchException,
                    "Specified idempotent token was used with different request parameters within the idempotency window",
                ).citing("ITEM-019"));
            }
        }
    }
    let outcome = execute(service, call, &input, members, &expressions);
    drop(expressions);
    let is_cancelled = matches!(&outcome, Err(error) if error.code == ErrorCode::TransactionCanceledException);
    if let Some(token) = input.client_request_token
        && (outcome.is_ok() || is_cancelled)
    {
        let tokens = &mut service.tenant(call.caller).transaction_tokens;
        let repeated = outcome.as_ref().ok().map(|it| it.repeated.clone());
        tokens.remember(call.now_us, token, parameters, repeated);
    }
    outcome.map(|it| it.first)
}

/// Applies all actions or none.
fn execute(
    service: &mut Service,
    call: &Call<'_>,
    input: &TransactWriteItemsInput,
    members: &[Member],
    expressions: &[Expressions<'_>],
) -> Result<Responses, ServiceError> {
    // A missing table takes precedence over the remaining errors of any action (record 15.4).
    let targets = members
        .iter()
        .enumerate()
        .map(|(position, member)| {
            TargetTable::find_for_transaction_action(service, call, &member.table, position, member.action.name())
        })
        .collect::<Result<Vec<_>, _>>()?;
    let mut keys = Vec::with_capacity(members.len());
    let mut distinct_keys = BTreeSet::new();
    for ((member, expressions), target) in members.iter().zip(expressions).zip(&targets) {
        expressions.reject_empty_keys(&target.rules, member)?;
        let key = expressions
            .validate_key(&target.rules, member)
            .map_err(|error| cancellation_for_action_error(keys.len(), error, members.len()))?;
        if let Some(update) = &expressions.update {
            update::check_expression_size(update)?;
        }
        if matches!(member.action, Action::Put) {
            target.check_size_with_local_indexes(&member.item, TOO_LARGE)?;
        }
        if !distinct_keys.insert((target.store, key.clone())) {
            return Err(duplicate_item_error());
        }
        keys.push(key);
    }
    let mut outcomes = Vec::with_capacity(members.len());
    for (((member, expressions), target), key) in members.iter().zip(expressions).zip(&targets).zip(&keys) {
        let existing = target.get(service, key);
        outcomes.push(expressions.apply(&target.rules, member, existing.as_deref()));
    }
    if outcomes.iter().any(Result::is_err) {
        return Err(cancellation_error(outcomes.into_iter().map(Result::err).collect()));
    }
    let detail = CapacityDetail::parse(input.return_consumed_capacity.as_deref());
    let mut consumed = ConsumptionByTable::default();
    let mut consumed_again = ConsumptionByTable::default();
    let mut written_items = Vec::with_capacity(outcomes.len());
    for (((member, outcome), target), key) in members.iter().zip(outcomes).zip(targets).zip(&keys) {
        let table = name_without_arn(&member.table);
        let write = outcome?.map(|write| write.map(Arc::new));
        if detail.is_requested() {
            let old = target.get(service, key);
            // A condition check costs as much as writing the item.
            let new = write.as_ref().map_or(old.as_deref(), Option::as_deref);
            let consumption = consumed.for_table(table);
            consumption.write(&target.definition, old.as_deref(), new, TRANSACTION_COST_FACTOR);
            let sizes_bytes = old.as_deref().into_iter().chain(new).map(item_size_bytes);
            let units = ReadMode::Transactional.units(sizes_bytes.max().unwrap_or(0));
            consumed_again.for_table(table).read(units);
        }
        if let Some(write) = write {
            target.commit(service, key, write);
            written_items.push((table, target, &member.item));
        }
    }
    let mut collections = ItemCollections::from_request(input.return_item_collection_metrics.as_deref());
    for (table, target, item) in written_items {
        collections.record_write(service, table, &target, item)?;
    }
    Ok(Responses {
        first: TransactWriteItemsOutput {
            consumed_capacity: consumed.to_wire(detail, RequestKind::TransactionWrite),
            item_collection_metrics: collections.into_wire(),
        },
        repeated: TransactWriteItemsOutput {
            consumed_capacity: consumed_again.to_wire(detail, RequestKind::TransactionRead),
            item_collection_metrics: None,
        },
    })
}

/// The error for two actions on the same item.
pub(super) fn duplicate_item_error() -> ServiceError {
    ServiceError::validation("Transaction request cannot include multiple operations on one item").citing("ITEM-061")
}

/// Cancels the transaction because of one action, without evaluating the others (record 15.5).
pub(super) fn cancellation_for_action_error(position: usize, error: ServiceError, action_count: usize) -> ServiceError {
    let mut errors = vec![None; action_count];
    if let Some(slot) = errors.get_mut(position) {
        *slot = Some(error);
    }
    cancellation_error(errors)
}

/// TransactionCanceledException with one reason for each action.
fn cancellation_error(errors: Vec<Option<ServiceError>>) -> ServiceError {
    let reasons: Vec<CancellationReason> = errors
        .into_iter()
        .map(|error| match error {
            None => CancellationReason { code: "None".to_owned(), message: None, item: None },
            Some(error) => CancellationReason {
                code: match error.code {
                    ErrorCode::ConditionalCheckFailedException => "ConditionalCheckFailed",
                    _ => "ValidationError",
                }
                .to_owned(),
                message: error.message,
                item: error.item.map(|item| *item),
            },
        })
        .collect();
    let codes: Vec<&str> = reasons.iter().map(|reason| reason.code.as_str()).collect();
    let text =
        format!("Transaction cancelled, please refer cancellation reasons for specific reasons [{}]", codes.join(", "));
    ServiceError { cancellation_reasons: reasons, ..ServiceError::new(ErrorCode::TransactionCanceledException, text) }
}
