//! Repeats an eventually consistent read of an item program while lag may be why its two responses differ.
//!
//! A stale response has to show a state that has existed, and the read has to converge. Otherwise its last response is
//! compared as it is.

use std::time::Duration;

use lookback_client::Operation;
use lookback_client::wait::grace::Awaited;
use lookback_differential_fields::stale::{ItemStates, is_eventually_consistent, responses_over_time};
use lookback_findings::finding::Tier;
use lookback_findings::margins::INDEX_WITHIN_S;
use lookback_traffic::program::{Program, ProgramStep};

use super::difference::{DifferenceKind, ItemCause, between, body};
use super::message::EquivalentMessages;
use super::parts::AnsweredRequest;
use crate::patience::Patience;
use crate::side::{CallOutcome, Side, operation_of};

/// How long a description may be stale. The cases that test the lag of tags have the same limit.
const DESCRIPTION_LAG_MAX: Duration = Duration::from_secs(60);

/// What the reference service and the target have responded to one step.
pub(super) struct Responses {
    pub expected: CallOutcome,
    pub found: CallOutcome,
}

/// The two services of a running program.
#[derive(Clone, Copy)]
pub(super) struct Lockstep<'a> {
    pub program: &'a Program,
    pub equivalent: &'a EquivalentMessages,
    pub reference: &'a Side,
    pub target: &'a Side,
    /// See [`ServicePair::has_unmoved_timers`](super::ServicePair::has_unmoved_timers).
    pub has_unmoved_timers: bool,
}

impl<'a> Lockstep<'a> {
    /// Bundles a request and its two responses with the services that gave them.
    pub fn exchange(
        self,
        request: &'a ProgramStep,
        expected: &'a CallOutcome,
        found: &'a CallOutcome,
    ) -> AnsweredRequest<'a> {
        AnsweredRequest { request, reference: self.reference, expected, target: self.target, found }
    }

    /// Sends a step to both services. A read is repeated until it is no longer stale, or has had its time.
    pub async fn call(self, step: &ProgramStep) -> Responses {
        let mut responses = self.call_once(step).await;
        let Some(awaited) = self.awaited(step, &responses).await else {
            return responses;
        };
        let limit = match awaited {
            Awaited::Items | Awaited::Counts => Duration::from_secs_f64(INDEX_WITHIN_S),
            Awaited::Response(_) => DESCRIPTION_LAG_MAX,
        };
        let repeated = ProgramStep { gap_s: 0, ..step.clone() };
        let mut patience = Patience::new(self.target, awaited, limit);
        while let Some(pause) = patience.pause().await {
            self.reference.keep_up(pause).await;
            responses = self.call_once(&repeated).await;
            if self.awaited(step, &responses).await.is_none() {
                patience.succeed();
                break;
            }
        }
        responses
    }

    async fn call_once(self, step: &ProgramStep) -> Responses {
        let (mut expected, mut found) = futures::join!(self.reference.call(step), self.target.call(step));
        // What several pages have consumed cannot be compared with one page.
        if matches!(expected, CallOutcome::Pages(_)) || matches!(found, CallOutcome::Pages(_)) {
            expected = expected.without_capacity();
            found = found.without_capacity();
        }
        Responses { expected, found }
    }

    pub fn causes(self, step: &ProgramStep, expected: &CallOutcome, found: &CallOutcome) -> Vec<ItemCause> {
        between(self.program, step, self.equivalent, expected, found)
    }

    /// What to wait for, if the responses differ and lag may be why.
    async fn awaited(self, step: &ProgramStep, responses: &Responses) -> Option<Awaited> {
        match operation_of(step) {
            Operation::GetItem | Operation::BatchGetItem | Operation::Query | Operation::Scan => {
                self.awaited_items(step, responses).await
            }
            // These are documented as eventually consistent (TABLE-002, TAG-001).
            Operation::DescribeTable | Operation::ListTagsOfResource => {
                let is_stale = self.is_earlier_description(step, responses).await;
                is_stale.then(|| Awaited::Response(step.operation.clone()))
            }
            _ => None,
        }
    }

    async fn awaited_items(self, step: &ProgramStep, responses: &Responses) -> Option<Awaited> {
        let Responses { expected, found } = responses;
        let read = self.reference.request(operation_of(step), step.text());
        if !(expected.is_ok() && found.is_ok() && is_eventually_consistent(&read)) {
            return None;
        }
        let causes = self.causes(step, expected, found);
        let awaited = if causes.iter().any(|it| it.tier() == Tier::Data) {
            Awaited::Items
        } else if causes.iter().any(is_count_of_other_items) {
            Awaited::Counts
        } else {
            return None;
        };
        let identities = &self.reference.service().describe().identities;
        let states = ItemStates::of(identities, &self.reference.changes(), &read).await;
        states.may_be_stale(&body(found)).then_some(awaited)
    }

    /// Whether one of two different descriptions is what the model gives before one of the program's changes.
    async fn is_earlier_description(self, step: &ProgramStep, responses: &Responses) -> bool {
        let agree = |one: &CallOutcome, other: &CallOutcome| {
            let causes = self.causes(step, one, other);
            causes.iter().all(|it| it.kind == DifferenceKind::Message)
        };
        let Responses { expected, found } = responses;
        if agree(expected, found) {
            return false;
        }
        let read = self.reference.request(operation_of(step), step.text());
        let identities = &self.reference.service().describe().identities;
        let answers = responses_over_time(identities, &self.reference.changes(), &read).await;
        let mut states = answers.into_iter().map(CallOutcome::from);
        states.any(|it| agree(&it, found))
    }
}

/// Whether a member has another value, as it has if the read has passed over other items than it should.
fn is_count_of_other_items(cause: &ItemCause) -> bool {
    match cause.outermost_member() {
        "ScannedCount" | "ConsumedCapacity" => cause.expected == cause.found,
        "LastEvaluatedKey" => true,
        _ => false,
    }
}
