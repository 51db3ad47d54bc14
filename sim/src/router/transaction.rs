//! The coordinator's side of two-phase commit. The router that receives a transaction coordinates it.
//!
//! The *decider* is the partition of the first action. Its log records whether the transaction commits.

use std::collections::BTreeMap;
use std::rc::Rc;

use futures::future::join_all;
use lookback_protocol::error::{CancellationReason, ErrorCode, ServiceError};
use lookback_protocol::wire::item::{DeleteItemInput, PutItemInput, UpdateItemInput};
use lookback_protocol::wire::transaction::{
    ItemResponse, TransactGetItemsInput, TransactGetItemsOutput, TransactWriteItem, TransactWriteItemsInput,
    TransactWriteItemsOutput,
};

use super::{
    ApiResult, CONFLICTS_BEFORE_RESOLVING, REQUEST_TIMEOUT_US, RETRY_DELAY_US, Router, resolve_lock, unknown_outcome,
};
use crate::bugs::PlantedBug;
use crate::message::{GroupId, Outcome};
use crate::partition::{Action, PartitionCommand, PartitionMeta, Prepare, WriteRequest};
use crate::runtime;
use crate::sometimes::Sometimes;

/// How many times TransactGetItems reads its items before it reports a conflict.
const READS_MAX: usize = 12;

/// The actions of a transaction, by partition.
type Participants = BTreeMap<GroupId, (PartitionMeta, Vec<Action>)>;

enum AttemptResult {
    Answer(ApiResult),
    /// Nothing took effect; it can be tried again.
    Retry,
}

impl Router {
    pub(super) async fn transact_write(&self, input: &TransactWriteItemsInput) -> ApiResult {
        let deadline_us = runtime::now_us() + REQUEST_TIMEOUT_US;
        let mut conflicts = 0;
        while runtime::now_us() < deadline_us {
            match self.attempt_transaction(input, &mut conflicts).await {
                AttemptResult::Answer(answer) => return answer,
                AttemptResult::Retry => runtime::sleep_us(RETRY_DELAY_US).await,
            }
        }
        Err(unknown_outcome())
    }

    /// Runs two-phase commit once. `conflicts` counts the locks that the attempts so far have run into.
    async fn attempt_transaction(&self, input: &TransactWriteItemsInput, conflicts: &mut u32) -> AttemptResult {
        let (participants, decider) = match self.group_by_partition(input).await {
            Ok(participants) => participants,
            Err(error) => return AttemptResult::Answer(Err(error)),
        };
        let number = self.transaction_attempts.get();
        self.transaction_attempts.set(number + 1);
        let id = format!("r{}-{}-{number}", self.host.id, self.started_us);
        let prepare = |meta: &PartitionMeta, actions: &Vec<Action>| {
            let token = input.client_request_token.clone();
            let token = token.filter(|_| !self.host.world.plan.plants(PlantedBug::TokenForgotten));
            PartitionCommand::Prepare(Box::new(Prepare {
                id: id.clone(),
                token: token.filter(|_| meta.group == decider.group),
                decider: decider.group,
                replicas: decider.replicas.clone(),
                members: actions.clone(),
            }))
        };
        // Prepare the decider first: it aborts transactions that it does not know.
        let mut outcomes = Vec::new();
        if let Some((meta, actions)) = participants.get(&decider.group) {
            let proposal = self.group_client.propose(meta, prepare(meta, actions));
            outcomes.push((meta, proposal.await));
        }
        if matches!(outcomes.last(), Some((_, Some(Outcome::Prepared(_))))) {
            let others = participants.values().filter(|(meta, _)| meta.group != decider.group);
            let others = others.map(|(meta, actions)| {
                let proposal = self.group_client.propose(meta, prepare(meta, actions));
                async move { (meta, proposal.await) }
            });
            outcomes.extend(join_all(others).await);
        }
        let plan = &self.host.world.plan;
        let mut commit_us = i64::MIN;
        let (mut reasons, mut locks, mut final_answer) = (Vec::new(), Vec::new(), None);
        for (meta, outcome) in &outcomes {
            match outcome {
                Some(Outcome::Prepared(earliest_us)) => commit_us = commit_us.max(*earliest_us),
                Some(Outcome::AlreadyCommitted(id, commit_us)) => {
                    self.host.world.coverage.count(Sometimes::TokenSentAgain);
                    final_answer = Some(self.finish(id, *commit_us, &participants).await);
                }
                Some(Outcome::InProgress) => final_answer = Some(Err(in_progress_error())),
                Some(Outcome::Cancelled(more_reasons)) => merge_reasons(&mut reasons, more_reasons),
                Some(Outcome::Locked(lock)) => locks.push((*meta, lock.clone())),
                Some(Outcome::Moved | Outcome::Gone) => {
                    for transact_item in &input.transact_items {
                        self.invalidate_map(transact_item.table_name().unwrap_or_default());
                    }
                }
                Some(_) | None => final_answer = Some(Err(unknown_outcome())),
            }
        }
        let all_contacted = outcomes.len() == participants.len();
        let all_prepared = all_contacted
            && outcomes.iter().all(|(_, outcome)| match outcome {
                Some(Outcome::Prepared(_)) => true,
                // A planted bug counts a timeout as prepared. With several outcomes the timeout is not the decider's,
                // because the other partitions are contacted only after the decider has responded.
                None => outcomes.len() > 1 && plan.plants(PlantedBug::CommittedWithoutAll),
                Some(_) => false,
            });
        if all_prepared {
            return AttemptResult::Answer(self.commit(&id, &decider, &participants, commit_us).await);
        }
        self.abort(&id, &decider, &participants).await;
        if let Some(answer) = final_answer {
            return AttemptResult::Answer(answer);
        }
        if !reasons.is_empty() {
            reasons.resize(input.transact_items.len(), None);
            return AttemptResult::Answer(Err(cancellation_error(reasons)));
        }
        for (meta, lock) in locks {
            *conflicts += 1;
            if conflicts.is_multiple_of(CONFLICTS_BEFORE_RESOLVING) {
                resolve_lock(&self.group_client, meta, &lock).await;
            }
        }
        AttemptResult::Retry
    }

    /// Records the commit at the decider, then applies it on every partition.
    async fn commit(
        &self,
        id: &str,
        decider: &PartitionMeta,
        participants: &Participants,
        commit_us: i64,
    ) -> ApiResult {
        let decide = PartitionCommand::Decide(id.to_owned(), Some(commit_us));
        match self.group_client.propose(decider, decide).await {
            Some(Outcome::Decided(Some(commit_us))) => {
                let mut participants = participants.clone();
                let plan = &self.host.world.plan;
                if plan.plants(PlantedBug::TransactionHalfApplied) {
                    // Aborts the transaction everywhere but at the decider.
                    let others = participants.extract_if(.., |group, _| *group != decider.group).collect();
                    self.send_outcome(id, None, &others).await;
                }
                self.finish(id, commit_us, &participants).await
            }
            // Another request, blocked by the transaction's locks, has aborted the transaction.
            Some(Outcome::Decided(None)) => {
                self.abort(id, decider, participants).await;
                Err(conflict_error())
            }
            _ => Err(unknown_outcome()),
        }
    }

    /// Applies a committed transaction on every partition. The client gets no success until all have applied it.
    async fn finish(&self, id: &str, commit_us: i64, participants: &Participants) -> ApiResult {
        for finished in self.send_outcome(id, Some(commit_us), participants).await {
            // Even if this step failed, the transaction is committed: the next request that runs into its locks
            // completes it.
            if !matches!(finished.ok_or_else(unknown_outcome)?, Outcome::Done) {
                return Err(unknown_outcome());
            }
        }
        Ok(TransactWriteItemsOutput::default().into())
    }

    /// Tells each partition when the transaction commits, or with `None` that it is aborted.
    async fn send_outcome(
        &self,
        id: &str,
        commit_us: Option<i64>,
        participants: &Participants,
    ) -> Vec<Option<Outcome>> {
        let finish = participants.values().map(|(meta, _)| {
            let finish = PartitionCommand::Finish(id.to_owned(), commit_us);
            self.group_client.propose(meta, finish)
        });
        join_all(finish).await
    }

    /// Asks the decider to abort the transaction and, if it confirms, releases the transaction's locks.
    async fn abort(&self, id: &str, decider: &PartitionMeta, participants: &Participants) {
        let decide = PartitionCommand::Decide(id.to_owned(), None);
        let decided = self.group_client.propose(decider, decide).await;
        if matches!(decided, Some(Outcome::Decided(None))) {
            self.send_outcome(id, None, participants).await;
        }
    }

    /// Groups the actions by partition. Also returns the decider, which is the first action's partition.
    async fn group_by_partition(
        &self,
        input: &TransactWriteItemsInput,
    ) -> Result<(Participants, PartitionMeta), ServiceError> {
        let mut participants = Participants::new();
        let mut decider = None;
        for (index, transact_item) in input.transact_items.iter().enumerate() {
            let route = self.route(transact_item.table_name().unwrap_or_default()).await?;
            let write = to_write_request(transact_item).ok_or_else(unknown_outcome)?;
            let (meta, _) = route.locate(write.item_or_key())?;
            decider.get_or_insert_with(|| meta.clone());
            let participant = participants.entry(meta.group).or_insert((meta, Vec::new()));
            participant.1.push(Action { index, write });
        }
        Ok((participants, decider.ok_or_else(unknown_outcome)?))
    }

    /// Reads all items until two consecutive reads return the same versions, which then existed at one instant.
    pub(super) async fn transact_get(&self, input: &TransactGetItemsInput) -> ApiResult {
        let mut previous_read: Option<Vec<_>> = None;
        for _ in 0..READS_MAX {
            let reads = input
                .transact_items
                .iter()
                .map(|transact_item| self.read(&transact_item.get.table_name, &transact_item.get.key, true));
            let read: Result<Vec<_>, ServiceError> = join_all(reads).await.into_iter().collect();
            let read = read?;
            let versions_unchanged = previous_read.as_ref().is_some_and(|previous_read| {
                let versions = previous_read.iter().zip(&read);
                versions.into_iter().all(|((_, old_version), (_, new_version))| old_version == new_version)
            });
            if versions_unchanged {
                let items = read.into_iter().map(|(item, _)| ItemResponse { item });
                return Ok(TransactGetItemsOutput {
                    responses: Some(items.collect()),
                    ..TransactGetItemsOutput::default()
                }
                .into());
            }
            previous_read = Some(read);
        }
        Err(conflict_error())
    }
}

/// Converts an action to the equivalent single-item request.
fn to_write_request(transact_item: &TransactWriteItem) -> Option<WriteRequest> {
    /// Copies the fields that all four kinds of action share.
    macro_rules! single_item_input {
        ($input:ident, $transact_item:expr, $item_or_key:ident, $condition:expr) => {
            $input {
                table_name: $transact_item.table_name,
                $item_or_key: $transact_item.$item_or_key,
                condition_expression: $condition,
                expression_attribute_names: $transact_item.expression_attribute_names,
                expression_attribute_values: $transact_item.expression_attribute_values,
                return_values_on_condition_check_failure: $transact_item.return_values_on_condition_check_failure,
                ..$input::default()
            }
        };
    }
    let transact_item = transact_item.clone();
    if let Some(put) = transact_item.put {
        let input = single_item_input!(PutItemInput, put, item, put.condition_expression);
        return Some(WriteRequest::Put(input));
    }
    if let Some(update) = transact_item.update {
        let input = single_item_input!(UpdateItemInput, update, key, update.condition_expression);
        return Some(WriteRequest::Update(UpdateItemInput {
            update_expression: Some(update.update_expression),
            ..input
        }));
    }
    if let Some(delete) = transact_item.delete {
        let input = single_item_input!(DeleteItemInput, delete, key, delete.condition_expression);
        return Some(WriteRequest::Delete(input));
    }
    let check = transact_item.condition_check?;
    let condition = Some(check.condition_expression);
    let input = single_item_input!(DeleteItemInput, check, key, condition);
    Some(WriteRequest::Check(input))
}

fn merge_reasons(reasons: &mut Vec<Option<CancellationReason>>, new_reasons: &Rc<Vec<Option<CancellationReason>>>) {
    reasons.resize(reasons.len().max(new_reasons.len()), None);
    for (reason, new_reason) in reasons.iter_mut().zip(new_reasons.iter()) {
        if new_reason.is_some() {
            reason.clone_from(new_reason);
        }
    }
}

fn reason(code: &str) -> CancellationReason {
    CancellationReason { code: code.to_owned(), message: None, item: None }
}

fn conflict_error() -> ServiceError {
    cancellation_error(vec![Some(reason("TransactionConflict"))])
}

fn cancellation_error(reasons: Vec<Option<CancellationReason>>) -> ServiceError {
    let or_no_failure = |it: Option<_>| it.unwrap_or_else(|| reason("None"));
    let mut error = ServiceError::new(
        ErrorCode::TransactionCanceledException,
        "Transaction cancelled, please refer cancellation reasons for specific reasons",
    );
    error.cancellation_reasons = reasons.into_iter().map(or_no_failure).collect();
    error
}

fn in_progress_error() -> ServiceError {
    ServiceError::new(ErrorCode::TransactionInProgressException, "Transaction is still in progress")
}
