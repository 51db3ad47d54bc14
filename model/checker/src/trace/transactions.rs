//! TransactWriteItems and TransactGetItems: each call accesses all its items atomically.

use std::collections::BTreeSet;
use std::hash::BuildHasher;

use lookback_protocol::item_op::ReturnValues;
use lookback_protocol::wire::transaction::{TransactGetItemsInput, TransactWriteItem, TransactWriteItemsInput};
use lookback_protocol::wire::{AnswerItem, item_from_wire};
use rustc_hash::FxBuildHasher;
use serde::Deserialize;
use serde_json::Value;

use super::builder::{Builder, CompletedCall, Outcome, UnresolvedOp};
use super::reads::ItemBody;
use super::writes::is_all_old;
use super::{Expressions, ItemAction, Observed};
use crate::register::{ABSENT, UNBOUNDED_US};
use crate::verdict::Rule;

/// How long a client token stays valid (ITEM-019). The start of that period is undocumented, so the earliest is
/// assumed.
const TOKEN_VALIDITY_US: i64 = 600_000_000;

/// The first attempt of a transaction with a client token.
#[derive(Clone, Copy, Debug)]
pub(super) struct FirstAttempt {
    /// The atomic group of its operations, as an index into [`super::Trace::ties`].
    atomic_group: u32,
    /// The total number of creations of its tables. A change means that one of them was recreated.
    creation_count: usize,
    /// When it began, in microseconds.
    at_us: i64,
}

/// The body of a cancelled transaction.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct CancellationBody {
    cancellation_reasons: Vec<CancellationReason>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct CancellationReason {
    code: String,
    item: Option<AnswerItem>,
}

/// The response body of TransactGetItems.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct TransactGetBody<'a> {
    #[serde(borrow, default)]
    responses: Option<Vec<ItemBody<'a>>>,
}

/// One parsed action of TransactWriteItems.
struct TransactionAction {
    key: Option<u32>,
    action: ItemAction,
    expressions: Expressions,
    /// Whether a failed condition returns the item.
    returns_item_on_failure: bool,
}

impl Builder {
    pub(super) fn add_transact_write_items(&mut self, completed: &CompletedCall<'_>) {
        let Some(input) = completed.input::<TransactWriteItemsInput>() else {
            return self.record_unknown_write_call(completed, "its request cannot be read");
        };
        match completed.outcome {
            Outcome::Rejected("TransactionCanceledException", body) => {
                return self.record_cancellation(completed, input, body);
            }
            Outcome::Rejected(..) => return,
            Outcome::Answered(_) | Outcome::Uncertain => {}
        }
        let took_effect = matches!(completed.outcome, Outcome::Answered(_));
        let creation_count = self.creation_count(&input.transact_items);
        // With other actions, a token belongs to another transaction: its first use may have expired, or never arrived.
        let token = input.client_request_token.map(|token| {
            let request: Value = completed.input().unwrap_or_default();
            (token, FxBuildHasher.hash_one(request.get("TransactItems")))
        });
        let took_effect = match token.as_ref().and_then(|token| self.first_attempts_by_token.get(token).copied()) {
            Some(first) => {
                let same_tables = first.creation_count == creation_count;
                if same_tables {
                    // The token makes retries idempotent: all attempts together are one transaction.
                    self.merge_retry(completed, first.atomic_group, took_effect);
                }
                let retry_us = if took_effect { completed.at_us } else { completed.call.at_us };
                if same_tables && retry_us.saturating_sub(first.at_us) <= TOKEN_VALIDITY_US {
                    let answered_us = if took_effect { completed.at_us } else { UNBOUNDED_US };
                    let retries = self.retries.entry(first.atomic_group).or_default();
                    return retries.push((completed.call.at_us, answered_us));
                }
                // The token has expired or a table was recreated, so idempotency is not guaranteed: this attempt
                // and each later one may take effect again.
                false
            }
            None => took_effect,
        };
        let source = self.register_call(completed);
        let atomic_group = self.new_atomic_group(Rule::TransactionInstant, source);
        if let Some(token) = token {
            self.first_attempts_by_token.entry(token).or_insert(FirstAttempt {
                atomic_group,
                creation_count,
                at_us: completed.call.at_us,
            });
        }
        let action_count = input.transact_items.len();
        for transact_item in input.transact_items {
            let Some(transact_item) = self.parse_action(transact_item) else {
                self.record_unknown_write_call(completed, "an action of its request cannot be read");
                continue;
            };
            let Some(key) = transact_item.key else {
                // The other actions may take effect only if this one could.
                if matches!(completed.outcome, Outcome::Uncertain) && action_count > 1 {
                    self.skip_unchecked("an unanswered transaction on an item whose table or key is not known");
                }
                self.skip_unknown_item(completed);
                continue;
            };
            let observed = if took_effect {
                Observed::Succeeded { return_values: ReturnValues::None, attributes: None }
            } else {
                Observed::Unknown
            };
            let effect = self.write_effect(transact_item.action, transact_item.expressions, observed);
            self.unresolved_ops.push(UnresolvedOp { atomic_group, ..completed.op(key, effect, took_effect, source) });
        }
    }

    /// How many times the tables of a transaction have been created so far.
    fn creation_count(&mut self, transact_items: &[TransactWriteItem]) -> usize {
        let names = transact_items.iter().filter_map(|it| it.table_name());
        let names: BTreeSet<&str> = names.collect();
        names
            .into_iter()
            .map(|table| {
                let name_id = self.tables.intern_name(table);
                self.tables.creation_count(name_id)
            })
            .sum()
    }

    /// Merges a retry: the transaction took effect between the earliest start and the first success. Attempts may
    /// overlap, and the first to end need not be the first to begin.
    fn merge_retry(&mut self, completed: &CompletedCall<'_>, atomic_group: u32, is_acknowledged: bool) {
        for unresolved in self.unresolved_ops.iter_mut().filter(|unresolved| unresolved.atomic_group == atomic_group) {
            unresolved.lo_us = unresolved.lo_us.min(completed.call.at_us);
            if is_acknowledged {
                unresolved.hi_us = unresolved.hi_us.min(completed.at_us);
                unresolved.is_required = true;
            }
        }
        let group = self.atomic_groups.get(atomic_group as usize);
        let call = group.and_then(|it| self.calls.get_mut(it.call as usize));
        if let Some(call) = call.filter(|_| is_acknowledged) {
            call.answered_us = call.answered_us.min(completed.at_us);
        }
    }

    /// Each action whose condition failed is a read. The other actions reveal nothing.
    fn record_cancellation(
        &mut self,
        completed: &CompletedCall<'_>,
        input: TransactWriteItemsInput,
        body: Option<&str>,
    ) {
        let cancelled = body.and_then(|body| serde_json::from_str::<CancellationBody>(body).ok());
        let reasons = cancelled.unwrap_or_default().cancellation_reasons;
        let mut source = None;
        for (transact_item, reason) in input.transact_items.into_iter().zip(reasons) {
            if reason.code != "ConditionalCheckFailed" {
                continue;
            }
            let transact_item = self.parse_action(transact_item);
            let Some((key, transact_item)) = transact_item.and_then(|it| Some((it.key?, it))) else {
                self.skip_unknown_item(completed);
                continue;
            };
            let item = transact_item.returns_item_on_failure.then(|| match &reason.item {
                Some(item) => self.values.intern(item),
                None => ABSENT,
            });
            let source = *source.get_or_insert_with(|| self.register_call(completed));
            let observed = Observed::ConditionFailed { item };
            let effect = self.write_effect(transact_item.action, transact_item.expressions, observed);
            self.record_read(completed, key, effect, false, 0, source);
        }
    }

    fn parse_action(&mut self, transact_item: TransactWriteItem) -> Option<TransactionAction> {
        if let Some(put) = transact_item.put {
            let item = item_from_wire(put.item).ok()?;
            let name_id = self.tables.intern_name(&put.table_name);
            return Some(TransactionAction {
                key: self.key_of(name_id, &item),
                action: ItemAction::Put(self.values.intern(&item)),
                returns_item_on_failure: is_all_old(&put.return_values_on_condition_check_failure),
                expressions: Expressions::new(
                    put.condition_expression,
                    None,
                    put.expression_attribute_names,
                    put.expression_attribute_values,
                ),
            });
        }
        if let Some(update) = transact_item.update {
            let name_id = self.tables.intern_name(&update.table_name);
            let key_attributes = item_from_wire(update.key.clone()).ok()?;
            return Some(TransactionAction {
                key: self.key_of_argument(name_id, update.key),
                action: ItemAction::Update(self.values.intern(&key_attributes)),
                returns_item_on_failure: is_all_old(&update.return_values_on_condition_check_failure),
                expressions: Expressions::new(
                    update.condition_expression,
                    Some(update.update_expression),
                    update.expression_attribute_names,
                    update.expression_attribute_values,
                ),
            });
        }
        if let Some(delete) = transact_item.delete {
            let name_id = self.tables.intern_name(&delete.table_name);
            return Some(TransactionAction {
                key: self.key_of_argument(name_id, delete.key),
                action: ItemAction::Delete,
                returns_item_on_failure: is_all_old(&delete.return_values_on_condition_check_failure),
                expressions: Expressions::new(
                    delete.condition_expression,
                    None,
                    delete.expression_attribute_names,
                    delete.expression_attribute_values,
                ),
            });
        }
        let check = transact_item.condition_check?;
        let name_id = self.tables.intern_name(&check.table_name);
        Some(TransactionAction {
            key: self.key_of_argument(name_id, check.key),
            action: ItemAction::Read,
            returns_item_on_failure: is_all_old(&check.return_values_on_condition_check_failure),
            expressions: Expressions::new(
                Some(check.condition_expression),
                None,
                check.expression_attribute_names,
                check.expression_attribute_values,
            ),
        })
    }

    pub(super) fn add_transact_get_items(&mut self, completed: &CompletedCall<'_>) {
        let parsed = self.parse_read::<TransactGetItemsInput, TransactGetBody>(completed);
        let Some((input, output)) = parsed else {
            return;
        };
        let responses = output.responses.unwrap_or_default();
        if responses.len() != input.transact_items.len() {
            return self.skip_unchecked("TransactGetItems without an answer for each item");
        }
        let source = self.register_call(completed);
        let atomic_group = self.new_atomic_group(Rule::ReadInstant, source);
        for (transact_item, response) in input.transact_items.into_iter().zip(responses) {
            let get = transact_item.get;
            let name_id = self.tables.intern_name(&get.table_name);
            let Some(key) = self.key_of_argument(name_id, get.key) else {
                self.skip_unknown_item(completed);
                continue;
            };
            let projection = Expressions::new(None, get.projection_expression, get.expression_attribute_names, None);
            let Some(effect) = self.read_effect(&response, projection) else {
                self.skip_unchecked("a read of TransactGetItems that cannot be read");
                continue;
            };
            self.record_read(completed, key, effect, false, atomic_group, source);
        }
    }
}
