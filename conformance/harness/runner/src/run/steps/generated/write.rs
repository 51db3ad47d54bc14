//! The `$write` step: sends the next round (batch) of writes from a generated dataset, and records which of them the
//! service acknowledged.
//!
//! A rejected valid write fails the case in the tier `behaviour`. The case continues without that item, unless more
//! than a quarter of the round was rejected.

use std::collections::BTreeSet;

use lookback_case_format::case::generated::WriteInput;
use lookback_case_format::program;
use lookback_client::Operation::{BatchWriteItem, DescribeTable, PutItem, TransactWriteItems};
use lookback_client::{Operation, Request};
use lookback_findings::equality::key_text;
use lookback_findings::finding::{Damage, Finding, Place, Wanted, WrongPart};
use lookback_findings::json::Json;
use lookback_judge::journal::{Fact, Stop};
use lookback_judge::judge::generated::key_json;
use lookback_judge::tracker::KnownItems;
use lookback_traffic::dataset::{Activity, Expected, Key, Kind, Schema, Write};
use serde_json::{Value, json};

use super::{dataset_of, invalid_case, resolve};
use crate::run::observe::session::Session;
use crate::run::observe::source_scan::note_expected;
use crate::run::steps::files::into_answer;

pub async fn run_write(session: &mut Session<'_>, step: &program::Round) -> Result<(), Stop> {
    let input: WriteInput = resolve(session, &json!(step.input)).await?;
    let dataset = dataset_of(session, &input.data)?;
    let activity = match input.expiring_at.as_ref().map(Value::as_f64) {
        None => input.activity.unwrap_or(Activity::Write),
        Some(Some(at_s)) => Activity::PutExpiring(at_s as u64),
        Some(None) => return Err(invalid_case(session, "`expiring_at` is not a number")),
    };
    note_expected(session, &input.table, &KnownItems::Generated(dataset.clone()));
    let table = match activity {
        Activity::ByArn => arn_of_table(session, &input.table).await?,
        _ => input.table,
    };
    let mut round = RoundProgress {
        schema: dataset.schema(),
        table,
        effect_count: 0,
        omitted_count: 0,
        unexpected_effects: BTreeSet::new(),
        diverged_keys: BTreeSet::new(),
        repeated_transaction: None,
        failure: None,
        misanswered: Vec::new(),
    };
    for write in session.resources.datasets.next_writes(&dataset, activity) {
        round.send_if_judgeable(session, &write, dataset.kind(), activity).await?;
    }
    // After a wrong response, a case about the live table continues only if at most a quarter of the item writes had an
    // unexpected result. A recovery path is judged by whatever the table holds.
    let unexpected_count = round.unexpected_effects.len() - round.omitted_count;
    let goes_on = match session.tracker() {
        Some(_) => unexpected_count < round.effect_count.max(1),
        None => unexpected_count * 4 <= round.effect_count,
    };
    session.note_checked();
    let diverged_keys = round.diverged_keys.iter();
    let diverged_keys = diverged_keys.map(|it| key_text(&key_json(&round.schema, it)));
    session.note(Fact::Diverged(diverged_keys.collect()));
    match round.failure {
        Some(Stop::Fail(mut failure)) if goes_on && session.env.program.unspecified.is_none() => {
            if let Some(first) = failure.0.first_mut() {
                first.parts = round.misanswered.into();
            }
            session.record_mismatch(failure)
        }
        Some(stop) => return Err(stop),
        None => {}
    }
    // Later steps can refer to the dataset as it is now, and as it will be once its expiring items are deleted.
    let written = dataset.after(activity, round.unexpected_effects);
    let expired = written.after(Activity::Expire, BTreeSet::new());
    let answer = into_answer(json!({ "data": written, "expired": expired }));
    session.bind(&step.bind, &answer, false)
}

async fn arn_of_table(session: &mut Session<'_>, table: &str) -> Result<String, Stop> {
    let request = Request::of(DescribeTable, &json!({ "TableName": table }));
    let answer = session.send(request).await?;
    match answer.text("/Table/TableArn") {
        Some(arn) => Ok(arn.to_owned()),
        None => Err(session.give_up(format!("DescribeTable gives no ARN of {table}"))),
    }
}

/// Whether a write that has just succeeded fails with its condition negated, which shows that the service evaluates
/// conditions. Otherwise the write is applied again, which changes nothing.
async fn rejects_opposite_condition(session: &mut Session<'_>, write: &Write, mut body: Value) -> Result<bool, Stop> {
    let Some(Value::String(condition)) = body.get_mut("ConditionExpression") else {
        return Ok(false);
    };
    *condition = format!("NOT {condition}");
    let request = Request::of(write.operation, &body);
    let answer = session.send(request).await?;
    Ok(answer.error() == Some("ConditionalCheckFailedException"))
}

/// Whether a write puts an item whose time to live is earlier than `at_s`.
fn expires_before(write: &Write, at_s: u64) -> bool {
    let items = write.effects.iter().filter_map(|(_, item)| item.as_deref());
    let mut times = items.filter_map(|item| item.get("expires_s"));
    let seconds = |time| json!(time).text("N")?.parse::<u64>().ok();
    times.any(|time| seconds(time).is_some_and(|it| it < at_s))
}

/// The progress of one round of writes.
struct RoundProgress {
    schema: Schema,
    table: String,
    /// The number of effects (puts or deletions of single items) so far.
    effect_count: usize,
    /// How many of them were left out on purpose.
    omitted_count: usize,
    /// The indices of the effects whose write did not get the expected response.
    unexpected_effects: BTreeSet<usize>,
    /// The keys of those effects.
    diverged_keys: BTreeSet<Key>,
    /// The failure to report if a transaction turns out to have had an effect when it was repeated with its token.
    repeated_transaction: Option<Stop>,
    /// The first write that did not get the expected response.
    failure: Option<Stop>,
    /// All such writes, each under its first key.
    misanswered: Vec<WrongPart>,
}

impl RoundProgress {
    /// Sends as much of a write as has a known result, and records the rest as having no effect.
    async fn send_if_judgeable(
        &mut self,
        session: &mut Session<'_>,
        write: &Write,
        kind: Kind,
        activity: Activity,
    ) -> Result<(), Stop> {
        // In a random dataset, the result of a write depends on the earlier writes of its key.
        let mut keys = write.effects.iter().map(|(key, _)| key);
        if kind == Kind::Mixed && keys.any(|it| self.diverged_keys.contains(it)) {
            self.record(write, !write.expected.is_accepted());
            return Ok(());
        }
        // Only an index that this table lacks would make the write invalid.
        let omitted_indexes = &session.resources.omitted_indexes;
        if omitted_indexes.would_be_sole_cause_of_rejection(&self.schema, write) {
            self.record(write, true);
            return Ok(());
        }
        let Activity::PutExpiring(at_s) = activity else {
            return self.send(session, write).await;
        };
        // A service that wrongly deletes items with an earlier expiry does it when its timer happens to fire. Only a
        // case that waits for the timer shows that in every run.
        if session.env.program.waits_for_expiry() {
            return self.send(session, write).await;
        }
        for single in write.effects.iter().cloned().map(Write::single) {
            match expires_before(&single, at_s) {
                true => self.omit(&single),
                false => self.send(session, &single).await?,
            }
        }
        Ok(())
    }

    async fn send(&mut self, session: &mut Session<'_>, write: &Write) -> Result<(), Stop> {
        let is_valid = write.expected.is_accepted();
        let takes_detours = session.tracker().is_some();
        let sent = self.send_and_check(session, write).await;
        let is_plain = |write: &Write| {
            let single = write.effects.first().cloned().map(Write::single);
            single.is_none_or(|it| it.body(&self.schema, "") == write.body(&self.schema, ""))
        };
        // A transaction without effects repeats an earlier one. Its round tests only that, so it has no fallback.
        let is_transaction = Operation::from(write.operation) == TransactWriteItems && !write.effects.is_empty();
        let is_expected = match sent {
            // A service that lacks a way of writing can still be tested with the others.
            Err(Stop::Unsupported(_)) if is_transaction || (takes_detours && !is_plain(write)) => !is_valid,
            sent => sent?,
        };
        // A rejected write is retried item by item. One bad item must not keep the other 24 of a batch from being
        // checked, and one rejected way of writing must not keep a recovery path from being checked.
        let has_detour = || Operation::from(write.operation) == BatchWriteItem || (takes_detours && !is_plain(write));
        if is_expected || !is_valid || !has_detour() {
            self.record(write, is_expected);
            return Ok(());
        }
        for single in write.effects.iter().cloned().map(Write::single) {
            let is_expected = self.send_and_check(session, &single).await?;
            self.record(&single, is_expected);
        }
        Ok(())
    }

    /// Counts the effects of a write. `is_expected`: it was accepted or rejected as the dataset expects.
    fn record(&mut self, write: &Write, is_expected: bool) {
        let effects = self.effect_count..self.effect_count + write.effects.len();
        self.effect_count = effects.end;
        if !is_expected {
            self.unexpected_effects.extend(effects);
            self.diverged_keys.extend(write.effects.iter().map(|(key, _)| key.clone()));
        }
    }

    /// Records a valid write that is not sent.
    fn omit(&mut self, write: &Write) {
        self.omitted_count += write.effects.len();
        self.record(write, false);
    }

    /// Sends a write, and returns whether it was accepted or rejected as the dataset expects.
    async fn send_and_check(&mut self, session: &mut Session<'_>, write: &Write) -> Result<bool, Stop> {
        let body = write.body(&self.schema, &self.table);
        let request = Request::of(write.operation, &body);
        let is_valid = write.expected.is_accepted();
        let answer = session.send_batch(request, "/UnprocessedItems", |_| {}).await?;
        // An `AcceptedOnce` write fails its condition only if an earlier try has applied it.
        let was_already_applied =
            write.expected == Expected::AcceptedOnce && answer.error() == Some("ConditionalCheckFailedException");
        if is_valid == (answer.is_ok() || was_already_applied) {
            if Operation::from(write.operation) == TransactWriteItems && write.effects.is_empty() {
                let difference = Finding {
                    clause: Some("ITEM-019".to_owned()),
                    ..Finding::new(Place::Error, Wanted::NoSecondEffect, (&answer).into())
                };
                self.repeated_transaction = Some(session.fail(vec![difference]));
            }
            return Ok(true);
        }
        let operation = Operation::from(write.operation);
        let wanted = match write.expected {
            Expected::Invalid => Wanted::Invalid(operation),
            Expected::ConditionFails => Wanted::FailedCondition(operation),
            _ => Wanted::Success(operation),
        };
        let key = write.effects.first().map(|(key, _)| key);
        self.misanswered.push(WrongPart {
            key: key.map(|it| key_text(&key_json(&self.schema, it))),
            within: vec![operation.to_string()],
            damage: Damage::Other,
            wanted: wanted.clone(),
            got: (&answer).into(),
            found_checksum: None,
        });
        let failure = session.fail(vec![Finding::new(Place::Error, wanted, (&answer).into())]);
        // From operations other than PutItem, this error may mean a missing item. That must not end a case with a
        // recovery path.
        let table_is_gone = Operation::from(write.operation) == PutItem || session.tracker().is_none();
        if table_is_gone && answer.error() == Some("ResourceNotFoundException") {
            return Err(failure);
        }
        // The conditional writes after a repeated transaction succeed if it was applied again, or if conditions are
        // ignored.
        let is_probe = write.expected == Expected::ConditionFails && answer.is_ok();
        let failure = match self.repeated_transaction.take().filter(|_| is_probe) {
            Some(transaction) if rejects_opposite_condition(session, write, body).await? => transaction,
            _ => failure,
        };
        self.failure.get_or_insert(failure);
        Ok(false)
    }
}
