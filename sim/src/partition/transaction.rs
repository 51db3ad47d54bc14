//! The participant's side of two-phase commit: prepare, decide, finish.
//!
//! The first item's partition is the decider: its record alone says whether the transaction commits. So the coordinator
//! may crash at any time. A request that runs into a lock asks the decider, which aborts the transaction if it is
//! undecided.

use std::rc::Rc;

use lookback_protocol::error::{CancellationReason, ErrorCode, ServiceError};
use lookback_protocol::wire::{AnswerItem, item_from_wire};
use serde::{Deserialize, Serialize};

use super::write::{WriteRequest, evaluate};
use super::{Partition, storage_key_of};
use crate::bugs::PlantedBug;
use crate::message::{GroupId, Lock, NodeId, Outcome};

/// The actions of a transaction that concern one partition.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Prepare {
    /// The transaction id. Each attempt has its own.
    pub id: String,
    /// The client token. Only the partition that records the commit decision receives it.
    pub token: Option<String>,
    /// The partition that records the commit decision.
    pub decider: GroupId,
    /// The decider's replicas.
    pub replicas: Vec<NodeId>,
    /// The actions.
    pub members: Vec<Action>,
}

/// One action of a transaction.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Action {
    /// Its index in the request.
    pub index: usize,
    /// The write or condition check.
    pub write: WriteRequest,
}

/// A prepared transaction.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Prepared {
    /// The partition that records the commit decision.
    pub decider: GroupId,
    /// The decider's replicas.
    pub replicas: Vec<NodeId>,
    /// The storage keys that it has locked.
    pub storage_keys: Vec<String>,
    /// The changes to apply on commit.
    pub changes: Vec<(String, Option<AnswerItem>)>,
}

/// The state of a transaction at the partition that records its commit decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decision {
    /// Undecided.
    Pending,
    /// Committed at this time.
    Committed(i64),
    Aborted,
}

impl Partition {
    /// The lock on an item, if any.
    pub(super) fn lock_of(&self, storage_key: &str) -> Option<Lock> {
        let id = self.locks.get(storage_key)?;
        debug_assert!(self.prepared.contains_key(id), "{id} holds a lock but is not prepared");
        let prepared = self.prepared.get(id)?;
        Some(Lock { transaction: id.clone(), decider: prepared.decider, replicas: prepared.replicas.clone() })
    }

    pub(super) fn any_lock(&self) -> Option<Lock> {
        self.lock_of(self.locks.keys().next()?)
    }

    /// The first phase of two-phase commit: evaluates this partition's actions and locks their items.
    pub(super) fn prepare(&mut self, at_us: i64, prepare: &Prepare, bug: Option<PlantedBug>) -> Outcome {
        let is_decider = prepare.decider == self.meta.group;
        if let Some(earlier_id) = prepare.token.as_ref().and_then(|it| self.tokens.get(it)) {
            match self.decisions.get(earlier_id) {
                Some(Decision::Committed(at_us)) => {
                    return Outcome::AlreadyCommitted(earlier_id.clone(), *at_us);
                }
                Some(Decision::Pending) => return Outcome::InProgress,
                Some(Decision::Aborted) | None => {}
            }
        }
        let Some(rules) = self.rules() else {
            return Outcome::Gone;
        };
        let mut prepared = Prepared {
            decider: prepare.decider,
            replicas: prepare.replicas.clone(),
            storage_keys: Vec::new(),
            changes: Vec::new(),
        };
        let mut reasons: Vec<Option<CancellationReason>> = Vec::new();
        for action in &prepare.members {
            let item_or_key = item_from_wire(action.write.item_or_key().clone()).ok();
            let found = item_or_key.and_then(|item_or_key| Some((storage_key_of(&rules, &item_or_key)?, item_or_key)));
            let Some((storage_key, item_or_key)) = found else {
                add_cancellation(&mut reasons, action.index, ServiceError::validation("no key"));
                continue;
            };
            if !self.holds(&storage_key) {
                return Outcome::Moved;
            }
            if let Some(lock) = self.lock_of(&storage_key) {
                return Outcome::Locked(lock);
            }
            let skips_checks = bug == Some(PlantedBug::CheckNotEvaluated);
            if skips_checks && matches!(action.write, WriteRequest::Check(_)) {
                continue;
            }
            let existing = self.item(&storage_key);
            match evaluate(&rules, existing.as_deref(), &action.write, item_or_key) {
                Ok(evaluated) => {
                    if let Some(change) = evaluated.change {
                        let change = change.map(AnswerItem::from);
                        prepared.changes.push((storage_key.clone(), change));
                    }
                    prepared.storage_keys.push(storage_key);
                }
                Err(error) => add_cancellation(&mut reasons, action.index, error),
            }
        }
        if !reasons.is_empty() {
            return Outcome::Cancelled(Rc::new(reasons));
        }
        if is_decider {
            self.decisions.insert(prepare.id.clone(), Decision::Pending);
            if let Some(token) = &prepare.token {
                self.tokens.insert(token.clone(), prepare.id.clone());
            }
        }
        for storage_key in &prepared.storage_keys {
            self.locks.insert(storage_key.clone(), prepare.id.clone());
        }
        self.prepared.insert(prepare.id.clone(), prepared);
        Outcome::Prepared(self.next_timestamp(at_us))
    }

    /// Records the decision to commit at `commit_us` or to abort (`None`), and returns the decision in force: the first
    /// one wins. An unknown transaction is aborted.
    pub(super) fn decide(&mut self, id: &str, commit_us: Option<i64>) -> Outcome {
        let decision = self.decisions.entry(id.to_owned()).or_insert(Decision::Aborted);
        if *decision == Decision::Pending {
            *decision = commit_us.map_or(Decision::Aborted, Decision::Committed);
        }
        Outcome::Decided(match decision {
            Decision::Committed(commit_us) => Some(*commit_us),
            Decision::Pending | Decision::Aborted => None,
        })
    }

    /// Releases the locks and, on commit, applies the changes. All partitions record them with the same commit time.
    pub(super) fn finish(&mut self, id: &str, commit_us: Option<i64>, bug: Option<PlantedBug>) -> Outcome {
        if commit_us.is_none() && bug == Some(PlantedBug::LockKeptForEver) {
            return Outcome::Done;
        }
        let Some(prepared) = self.prepared.remove(id) else {
            return Outcome::Done;
        };
        for storage_key in &prepared.storage_keys {
            let owner = self.locks.remove(storage_key);
            debug_assert!(owner.is_none_or(|owner| owner == id), "{id} released another transaction's lock");
        }
        if let Some(commit_us) = commit_us {
            self.timestamp_us = self.timestamp_us.max(commit_us);
            if !prepared.changes.is_empty() {
                self.record(commit_us, prepared.changes);
            }
        }
        Outcome::Done
    }
}

/// Records why the action at `index` cancels its transaction.
fn add_cancellation(reasons: &mut Vec<Option<CancellationReason>>, index: usize, error: ServiceError) {
    let code = match error.code {
        ErrorCode::ConditionalCheckFailedException => "ConditionalCheckFailed",
        _ => "ValidationError",
    };
    reasons.resize(reasons.len().max(index + 1), None);
    if let Some(slot) = reasons.get_mut(index) {
        *slot = Some(CancellationReason {
            code: code.to_owned(),
            message: error.message,
            item: error.item.map(|item| *item),
        });
    }
}
