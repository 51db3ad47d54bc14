//! Gets past a way of writing or reading that the service rejects, so that its recovery paths are judged all the same.
//!
//! The rejection is reported once. The case then reaches the same state with PutItem and DeleteItem, reads by Scan, or waits.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::poll::{Poll, is_item_operation};
use super::scratch_model::ScratchModel;
use super::session::{Session, Stop};
use crate::case::paths::is_data_case_id;
use crate::case::{CallStep, Step};
use crate::finding::{Finding, Place, StepId, StepKind, Wanted};
use crate::judge::response::statement_errors;
use crate::pattern::item::has;
use crate::run::Answer;
use crate::target::{RawAnswer, Request};
use crate::transcript::key_of;
use crate::transcript::writes::{actions, writes_items};

/// The errors of a write that has no effect because of what it says, and not because of its table's status.
const ERRORS_OF_THE_WRITE: [&str; 4] = [
    "ConditionalCheckFailedException",
    "TransactionCanceledException",
    "IdempotentParameterMismatchException",
    "ValidationException",
];

/// How long a request waits for a table that calls itself busy, in seconds.
const BUSY_S_MAX: f64 = 60.0;

/// The detours that a case has taken.
#[derive(Default)]
pub(in crate::run) struct Detours {
    /// The operations and errors that have been reported.
    reported: BTreeSet<(String, Option<String>)>,
    /// Why a write that the case lists was not sent.
    pub unsupported: Option<String>,
    /// Whether the service has rejected a consistent Scan or Query, and accepted it without that member.
    omits_consistent_read: bool,
    /// Whether a request has met a table that calls itself busy, and whether one has waited for it in vain.
    has_met_busy_table: bool,
    stays_busy: bool,
}

impl Session<'_> {
    /// Lets a case go on after a write that prepares a recovery has ended with `stop`, if it can.
    pub(in crate::run) async fn past_write(&mut self, step: &Step, stop: Stop) -> Result<(), Stop> {
        let Step::Call(call) = step else {
            return Err(stop);
        };
        let is_plain = call.raw.is_none() && call.caller.is_none() && call.bind.is_empty();
        let is_judged = self.case.unspecified.is_none() && self.missing_variable.is_none();
        if !(writes_items(&call.call) && is_plain && is_judged) {
            return Err(stop);
        }
        if self.controls.of_case().is_none() {
            return self.past_rejected_write(call, stop).await;
        }
        let sent = self
            .last_exchange
            .as_ref()
            .map(|(it, _)| String::from_utf8_lossy(&it.body));
        let names_arn = sent.is_some_and(|it| it.contains(":table/"));
        let has_effect = !call.expect.iter().any(|it| it.wants_error());
        match stop {
            Stop::Unsupported(why)
                if (is_data_case_id(&self.case.id) || self.case.takes_detours())
                    && !call.observe =>
            {
                if has_effect && !self.write_plainly(call).await? {
                    return Err(Stop::Unsupported(why));
                }
                self.detours.unsupported.get_or_insert(why);
            }
            // A service may leave the same writes of a batch unprocessed each time.
            Stop::StateNotReached(_) | Stop::StatusMissed(_)
                if self.case.takes_detours() && self.write_plainly(call).await? => {}
            Stop::Fail(findings)
                if findings
                    .0
                    .iter()
                    .any(|it| is_defect_of_the_write(it, names_arn)) =>
            {
                self.note_misanswered();
                let error = findings.error().and_then(|it| it.error.clone());
                if self.detours.reported.insert((call.call.clone(), error)) {
                    self.record_mismatch(findings);
                }
                if has_effect {
                    self.write_plainly(call).await?;
                }
            }
            stop => return Err(stop),
        }
        Ok(())
    }

    /// Beside a baseline, a valid write that both builds reject must not hide the rest of a case about the live table.
    async fn past_rejected_write(&mut self, call: &CallStep, stop: Stop) -> Result<(), Stop> {
        let findings = match &stop {
            Stop::Fail(it) if self.options.shared.is_beside_baseline => it,
            _ => return Err(stop),
        };
        let is_rejected =
            |it: &Finding| it.is_wrong_rejection() && is_defect_of_the_write(it, true);
        let exchange = self.last_exchange.clone();
        if findings.0.iter().any(is_rejected)
            && matches!(self.store_results_of(call).await, Ok(Some(true)))
        {
            self.record_mismatch(findings.clone());
            return Ok(());
        }
        self.last_exchange = exchange;
        Err(stop)
    }

    /// The name and the definition of a table that the case has created.
    fn definition_of(&self, table: &str) -> Option<(String, Value)> {
        if let Some(transcript) = &self.controls.transcript {
            let table = transcript.table(transcript.state_of(table)?)?;
            return Some((table.name.clone(), table.definition.clone()?));
        }
        let mut prepared = self.case.tables.iter();
        let (_, spec) = prepared.find(|(name, _)| format!("{}-{name}", self.prefix) == table)?;
        Some((table.to_owned(), spec.create_body(table)))
    }

    /// Notes that the last request was a write that got the wrong response.
    pub(in crate::run) fn note_misanswered(&mut self) {
        if let Some((transcript, (request, _))) =
            self.controls.of_case().zip(self.last_exchange.as_ref())
        {
            transcript.note_misanswered(request);
        }
    }

    /// Gives the items of a write the values that the model gives them. Returns whether the model knows those.
    async fn write_plainly(&mut self, call: &CallStep) -> Result<bool, Stop> {
        Ok(self.store_results_of(call).await?.is_some())
    }

    /// Like [`Self::write_plainly`]. Returns whether the service has accepted all those values, or `None` if they are not known.
    async fn store_results_of(&mut self, call: &CallStep) -> Result<Option<bool>, Stop> {
        let mut input = self.value(&call.input).await?;
        let answer = self.last_exchange.as_ref().and_then(|it| it.1.as_ref());
        let mut errors = answer.map(statement_errors).unwrap_or_default().into_iter();
        if let Some(Value::Array(statements)) = input.get_mut("Statements") {
            statements.retain(|_| errors.next() != Some(None));
        }
        let (operation, input) = match lookback_traffic::story::without_statements(&input) {
            Some(transaction) => ("TransactWriteItems", transaction),
            None => (call.call.as_str(), input),
        };
        let keys = actions(operation, &input).into_iter().map(|action| {
            let (table, definition) = self.definition_of(action.table)?;
            let schema = definition.get("KeySchema")?.as_array()?.iter();
            let names = schema.filter_map(|it| Some(it.get("AttributeName")?.as_str()?.to_owned()));
            let key = key_of(&Vec::from_iter(names), action.item)?;
            Some(Keyed {
                table,
                definition,
                key,
                item: None,
            })
        });
        let Some(mut before) = keys.collect::<Option<Vec<_>>>().filter(|it| !it.is_empty()) else {
            return Ok(None);
        };
        for keyed in &mut before {
            let input =
                json!({ "TableName": keyed.table, "Key": keyed.key, "ConsistentRead": true });
            let answer = self.send(Request::of("GetItem", &input), |_| false).await?;
            keyed.item = answer.at("/Item").cloned();
        }
        let Some(after) = on_the_model(&before, operation, &input).await else {
            return Ok(None);
        };
        let mut is_stored = true;
        for (Keyed { table, key, .. }, item) in before.into_iter().zip(after) {
            let request = match item {
                Some(item) => Request::of("PutItem", &json!({ "TableName": table, "Item": item })),
                None => Request::of("DeleteItem", &json!({ "TableName": table, "Key": key })),
            };
            is_stored &= self.try_write(request).await?.is_some_and(|it| it.is_ok());
        }
        Ok(Some(is_stored))
    }

    /// Waits if a read of all items or a generated write finds its table busy, as during an UpdateTable. Returns whether to send
    /// the request again. Which requests meet that status depends on the speed of the machine, so the finding names no step.
    pub(in crate::run) async fn waits_for_busy_table(
        &mut self,
        request: &Request,
        answer: &Answer,
        poll: &mut Option<Poll>,
    ) -> Result<bool, Stop> {
        let is_busy = answer.error() == Some("ResourceInUseException")
            && is_item_operation(&request.operation)
            && matches!(
                self.step_kind,
                StepKind::GeneratedWrites | StepKind::Items { .. }
            )
            && self.case.unspecified.is_none();
        // Recordings of earlier releases lack the further requests.
        if !is_busy
            || self.detours.stays_busy
            || !self.attempt.tape.flag("waits_for_busy_table", true)
        {
            return Ok(false);
        }
        let poll = poll.get_or_insert_with(|| Poll::new(self, BUSY_S_MAX, None));
        self.detours.stays_busy = !Box::pin(poll.pause(self)).await?;
        if !self.detours.stays_busy
            && !std::mem::replace(&mut self.detours.has_met_busy_table, true)
        {
            let (wanted, step) = (
                Wanted::Success(request.operation.to_string()),
                StepId::of_any_call("steps/any", &request.operation),
            );
            let rejection = self.findings(vec![Finding::new(Place::Error, wanted, answer.into())]);
            self.record_mismatch(rejection.in_step(&step));
        }
        Ok(!self.detours.stays_busy)
    }

    /// A story calls GetItem only to learn whether an item is there. If that is rejected, a Scan supplies the response.
    pub(in crate::run) async fn past_rejected_lookup(
        &mut self,
        request: &Request,
        answer: Answer,
    ) -> Result<Answer, Stop> {
        let is_rejected = answer.error() == Some("ValidationException");
        if !(is_rejected && request.operation == "GetItem" && self.case.is_story()) {
            return Ok(answer);
        }
        let input: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        let (Some(Value::String(table)), Some(key)) = (input.get("TableName"), input.get("Key"))
        else {
            return Ok(answer);
        };
        let (operation, error) = ("GetItem".to_owned(), answer.error().map(str::to_owned));
        if self.detours.reported.insert((operation.clone(), error)) {
            let finding = Finding::new(Place::Error, Wanted::Success(operation), (&answer).into());
            self.record_mismatch(self.findings(vec![finding]));
        }
        let items = Box::pin(self.scan(table, None)).await?;
        let item = items.into_iter().find(|it| has(key, it));
        let body = Value::from_iter(item.map(|it| ("Item", it)));
        Ok(Answer::new(RawAnswer {
            status: 200,
            body: body.to_string().into_bytes(),
            ..answer.raw
        }))
    }

    /// Sends one page's request of a Scan or a Query.
    pub(in crate::run) async fn send_read(
        &mut self,
        operation: &str,
        input: &Value,
    ) -> Result<Answer, Stop> {
        let mut plain = input.clone();
        let is_consistent = plain
            .as_object_mut()
            .and_then(|it| it.remove("ConsistentRead"))
            .is_some();
        let plain = Request::of(operation, &plain);
        let request = match self.detours.omits_consistent_read {
            true => plain.clone(),
            false => Request::of(operation, input),
        };
        let may_omit =
            is_consistent && self.controls.transcript.is_some() && request.body != plain.body;
        let answer = match self.send(request.clone(), |_| false).await {
            Err(Stop::Unsupported(_)) if may_omit => return self.send(plain, |_| false).await,
            answer => answer?,
        };
        self.check_supported(&request, &answer)?;
        if !may_omit || answer.error() != Some("ValidationException") {
            return Ok(answer);
        }
        let wanted = Wanted::Success(operation.to_owned());
        let rejection = self.findings(vec![Finding::new(Place::Error, wanted, (&answer).into())]);
        let last_exchange = self.last_exchange.take();
        let second = self.send(plain, |_| false).await?;
        if !second.is_ok() {
            self.last_exchange = last_exchange;
            return Ok(answer);
        }
        if self.controls.aside.is_none() {
            self.detours.omits_consistent_read = true;
            self.record_mismatch(rejection.in_step(&StepId::of_any_call("steps/any", operation)));
        }
        Ok(second)
    }
}

/// Whether a write was rejected or accepted by mistake, or was left partly undone. A service that does not take a table's ARN
/// does not find the table.
fn is_defect_of_the_write(finding: &Finding, names_arn: bool) -> bool {
    let error = finding.got.reply().and_then(|it| it.error.as_deref());
    match &finding.wanted {
        _ if finding.is_wrong_rejection() => {
            names_arn || !error.is_some_and(|it| it.starts_with("Resource"))
        }
        Wanted::HttpStatus(400) => true,
        Wanted::Error(names) if finding.is_wrong_acceptance() => names
            .iter()
            .any(|it| ERRORS_OF_THE_WRITE.contains(&it.as_str())),
        _ => finding
            .pointer()
            .is_some_and(|it| it.starts_with("/Unprocessed")),
    }
}

/// One item that a write concerns, as the service has it.
struct Keyed {
    table: String,
    definition: Value,
    key: Value,
    item: Option<Value>,
}

/// The items after a write on a model that holds only them.
async fn on_the_model(
    before: &[Keyed],
    operation: &str,
    input: &Value,
) -> Option<Vec<Option<Value>>> {
    let model = ScratchModel::new()?;
    for keyed in before {
        model.create_table(&keyed.table, &keyed.definition).await?;
        if let Some(item) = &keyed.item {
            model
                .call(
                    "PutItem",
                    &json!({ "TableName": keyed.table, "Item": item }),
                )
                .await?;
        }
    }
    model.call(operation, input).await.filter(Answer::is_ok)?;
    let mut after = Vec::new();
    for Keyed { table, key, .. } in before {
        let answer = model
            .call("GetItem", &json!({ "TableName": table, "Key": key }))
            .await?;
        after.push(answer.at("/Item").cloned());
    }
    Some(after)
}
