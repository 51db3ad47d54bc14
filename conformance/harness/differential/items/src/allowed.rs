//! Finds out whether a response that differs is among the outcomes that a tolerance allows, where that takes further
//! calls.
//!
//! | the tolerance | the further calls |
//! | --- | --- |
//! | a change is refused for a while, and then accepted | it is sent again, and the last response is compared |
//! | UpdateTable shows a setting before or after the change | the reference service describes the table before and after |
//! | an invalid action is rejected before a reused token | the reference service gets the transaction without its token |
//! | a Scan may name an attribute that its index lacks | the reference service gets it without the index, and without the projection |
//!
//! The tolerances that a request and its two responses settle by themselves are left to `ruling`.

use std::time::Duration;

use lookback_case_format::knowledge::{self, Proviso, States};
use lookback_client::Operation;
use lookback_client::wait::grace::Awaited;
use lookback_findings::json::Json;
use lookback_traffic::program::{ProgramStep, Reading};
use serde_json::{Value, json};

use super::difference::body;
use super::lag::{Lockstep, Responses};
use super::steps::immediate_step;
use crate::patience::Patience;
use crate::side::{CallOutcome, operation_of};

/// The longest that an earlier change was seen to keep another waiting is 82 s (record 20.14).
const REFUSAL_MAX: Duration = Duration::from_secs(120);
/// How many tables an account may have in a region, by default (RATE-012).
const TABLE_QUOTA: usize = 2_500;

impl Lockstep<'_> {
    /// Sends a step to both services. Of the outcomes that are allowed, the one that is nearest to the target's is
    /// expected.
    pub async fn call_within_tolerances(self, step: &ProgramStep) -> Responses {
        let is_update = operation_of(step) == Operation::UpdateTable;
        let mut before = Value::Null;
        if is_update {
            before = self.description_by_reference(step).await;
        }
        let mut responses = self.call(step).await;
        self.repeat_while_refused(step, &mut responses).await;
        if is_update && responses.expected.is_ok() && responses.found.is_ok() {
            let before = &before;
            let after = &self.description_by_reference(step).await;
            expect_nearest_state(step, &mut responses, States { before, after });
        }
        if is_allowed(Proviso::InvalidAction, step, &responses) {
            self.expect_invalid_action(step, &mut responses).await;
        }
        if is_allowed(Proviso::UnprojectedAttribute, step, &responses)
            && self.has_only_unprojected_attribute(step).await
        {
            responses.expected = responses.found.clone();
        }
        responses
    }

    /// The table that a step names. Null if there is none.
    async fn description_by_reference(self, step: &ProgramStep) -> Value {
        let input = json!({ "TableName": input_of(step).at("TableName") });
        let describe = immediate_step(Operation::DescribeTable, input);
        let mut response = body(&self.reference.call(&describe).await);
        response.unset("Table").unwrap_or_default()
    }

    async fn repeat_while_refused(self, step: &ProgramStep, responses: &mut Responses) {
        if !is_allowed(Proviso::AtFirst, step, responses) {
            return;
        }
        let repeated = ProgramStep { gap_s: 0, ..step.clone() };
        let awaited = Awaited::Response(step.operation.clone());
        let mut patience = Patience::new(self.target, awaited, REFUSAL_MAX);
        while let Some(pause) = patience.pause().await {
            self.reference.keep_up(pause).await;
            responses.found = self.target.call(&repeated).await;
            if !is_allowed(Proviso::AtFirst, step, responses) {
                return patience.succeed();
            }
        }
        if operation_of(step) == Operation::CreateTable && self.is_account_full().await {
            let why = format!("the account has {TABLE_QUOTA} tables, and gets no further one");
            self.target.note_time_out(why);
        }
    }

    async fn is_account_full(self) -> bool {
        let (mut input, mut count) = (json!({}), 0);
        while count < TABLE_QUOTA {
            let listing = ProgramStep { reading: Reading::Outcome, ..immediate_step(Operation::ListTables, input) };
            let page = body(&self.target.call(&listing).await);
            let names = page.list("TableNames");
            count += names.len();
            match page.text("LastEvaluatedTableName") {
                Some(last) if !names.is_empty() => input = json!({ "ExclusiveStartTableName": last }),
                _ => break,
            }
        }
        count >= TABLE_QUOTA
    }

    /// Whether all that is wrong with a Scan is that its projection names an attribute which its index lacks.
    async fn has_only_unprojected_attribute(self, step: &ProgramStep) -> bool {
        let input = input_of(step);
        let without = |members: &[&str]| {
            let mut rest = input.clone();
            members.iter().for_each(|it| drop(rest.unset(it)));
            immediate_step(operation_of(step), rest)
        };
        let has_projection = input.has("ProjectionExpression") || input.has("AttributesToGet");
        let of_table = without(&["IndexName", "ExclusiveStartKey"]);
        // A Scan may filter by any attribute, so the read of the table has settled the filter and the placeholders.
        let of_index = without(&[
            "ProjectionExpression",
            "AttributesToGet",
            "Select",
            "FilterExpression",
            "ExpressionAttributeNames",
            "ExpressionAttributeValues",
        ]);
        has_projection && self.reference.call(&of_table).await.is_ok() && self.reference.call(&of_index).await.is_ok()
    }

    /// Expects the rejection that the transaction gets without its token, if that is for an invalid action.
    async fn expect_invalid_action(self, step: &ProgramStep, responses: &mut Responses) {
        let mut input = input_of(step);
        input.unset("ClientRequestToken");
        let without_token = immediate_step(operation_of(step), input);
        let outcome = self.reference.call(&without_token).await;
        if is_invalid(&outcome) {
            responses.expected = outcome;
        } else if outcome.is_ok() {
            // The two services have to go on with the same items.
            self.target.call(&without_token).await;
        }
    }
}

/// Whether the two outcomes differ in a way that a tolerance allows, if its proviso holds.
fn is_allowed(proviso: Proviso, step: &ProgramStep, responses: &Responses) -> bool {
    let [expected, found] = [&responses.expected, &responses.found].map(|it| match it.error() {
        Some(name) => Some(knowledge::AnswerKind::Rejected(name)),
        None => it.is_ok().then_some(knowledge::AnswerKind::Accepted),
    });
    let Some((expected, found)) = expected.zip(found) else {
        return false;
    };
    expected != found && knowledge::is_allowed(proviso, operation_of(step), expected, found)
}

fn expect_nearest_state(step: &ProgramStep, responses: &mut Responses, states: States<'_>) {
    if let CallOutcome::Answer(answer) = &mut responses.expected
        && let Some(expected) = &mut answer.json
    {
        let shown = body(&responses.found);
        knowledge::expect_nearest_state(operation_of(step), expected, &shown, states);
        // The comparison takes responses with equal bytes to be equal.
        answer.raw.body = expected.to_string().into_bytes();
    }
}

/// Whether a transaction was rejected for more than a failed condition.
fn is_invalid(outcome: &CallOutcome) -> bool {
    let response = body(outcome);
    let reasons = response.list("CancellationReasons");
    let has_invalid_action = reasons.iter().any(|it| it.is("Code", "ValidationError"));
    outcome.error().is_some() && (reasons.is_empty() || has_invalid_action)
}

fn input_of(step: &ProgramStep) -> Value {
    step.text().parse().unwrap_or_default()
}
