//! Creates and fills the tables of a case before its first step.

use std::sync::atomic::Ordering;

use lookback_client::Operation::{self, CreateTable, DescribeContinuousBackups, ExportTableToPointInTime, ImportTable};
use lookback_client::Request;
use lookback_findings::finding::{Finding, Wanted};
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use serde_json::{Value, json};

use super::files::prepare_buckets;
use super::table::wait_for_table_status;
use crate::run::Answer;
use crate::run::observe::detour::note_misanswered;
use crate::run::observe::identity::bind_identity;
use crate::run::observe::omitted_indexes::OmittedIndexes;
use crate::run::observe::poll::Poll;
use crate::run::observe::reads::put_item;
use crate::run::observe::session::Session;

/// How long a table may take to become ACTIVE, in seconds.
const ACTIVE_WITHIN_S: f64 = 300.0;
/// How long a new table may take to accept backups, in seconds (DynamoDB takes about 3 to 6).
const BACKUPS_AVAILABLE_WITHIN_S: f64 = 20.0;

const USES_OF_BUCKETS: [Operation; 2] = [ExportTableToPointInTime, ImportTable];

/// Creates the buckets and tables of the case, writes the initial items, and stores each table's name, ARN, id and
/// creation time in `${name}` variables. Ends the case as unsupported if it needs a capability that is declared missing
/// (`--lacks`).
pub async fn prepare(session: &mut Session<'_>) -> Result<(), Stop> {
    if let Some(why) = session.env.lacks().reason_to_skip(session.env.program) {
        return Err(Stop::Unsupported(why));
    }
    super::early_skip::skip_if_unsupported(session)?;
    session.bindings.make_names_unique(&session.resources.prefix);
    match prepare_buckets(session).await {
        Err(Stop::Unsupported(why)) if why.kind.lacks_buckets() => {
            check_use_of_buckets_is_offered(session).await?;
            return Err(Stop::Unsupported(why));
        }
        outcome => outcome?,
    }
    let mut first_arn = None;
    for (name, spec) in &session.env.program.tables {
        session.at.label = format!("preparation of table {name}");
        let table_name = format!("{}-{name}", session.resources.prefix);
        prepare_table(session, &spec.create_body(&table_name)).await?;
        session.bindings.set(name, table_name);
    }
    for (name, spec) in &session.env.program.tables {
        session.at.label = format!("preparation of table {name}");
        let table_name = format!("{}-{name}", session.resources.prefix);
        let answer = wait_for_table_status(session, &table_name, "ACTIVE", ACTIVE_WITHIN_S).await?;
        for (field, pointer) in
            [("arn", "/Table/TableArn"), ("id", "/Table/TableId"), ("created", "/Table/CreationDateTime")]
        {
            let value = answer.at(pointer).cloned().unwrap_or(Value::Null);
            session.bindings.set(format!("{name}.{field}"), value);
        }
        first_arn = first_arn.or(answer.text("/Table/TableArn").map(str::to_owned));
        // With `settle`, the case starts only once backups of the table can be taken.
        if spec.settle {
            wait_for_backups(session, &table_name).await?;
        }
        for item in &spec.items {
            let item = session.value(&Value::Object(item.clone())).await?;
            let request = put_item(&table_name, &item);
            let answer = session.send(request.clone()).await?;
            match check_preparation_succeeded(session, &request, &answer) {
                // The source scan will show that the live table lacks this item.
                Err(Stop::Fail(rejection))
                    if session.tracker().is_some() && session.env.program.unspecified.is_none() =>
                {
                    note_misanswered(session);
                    session.record_mismatch(rejection)
                }
                outcome => outcome?,
            }
        }
    }
    session.at.label = "preparation".to_owned();
    bind_identity(session, first_arn.as_deref()).await
}

/// A service without S3 may have no exports or imports either, which is the better reason why a case does not run. An
/// empty request shows that, and changes nothing.
async fn check_use_of_buckets_is_offered(session: &mut Session<'_>) -> Result<(), Stop> {
    let mut calls = session.env.program.calls();
    let Some(call) = calls.find(|it| USES_OF_BUCKETS.contains(&it.call)) else {
        return Ok(());
    };
    let request = Request::of(call.call, &json!({}));
    session.env.check_offered(&request)?;
    match session.env.target.call(&request).await {
        Ok(raw) => session.check_supported(&request, &Answer::new(raw)),
        Err(_) => Ok(()),
    }
}

pub async fn create_table(session: &mut Session<'_>, definition: &Value) -> Result<(), Stop> {
    let mut body = session.value(definition).await?;
    session.resources.omitted_indexes.remove_from(&mut body);
    let request = Request::of(CreateTable, &body);
    // The quota on concurrent table creations is not under test here, so it is waited out.
    let mut poll = Poll::new(session, ACTIVE_WITHIN_S, Some(1.0));
    loop {
        let answer = session.send(request.clone()).await?;
        if answer.error() != Some("LimitExceededException") {
            return check_preparation_succeeded(session, &request, &answer);
        }
        if !poll.pause(session).await? {
            return Err(session.give_up(answer.outline()));
        }
    }
}

fn check_preparation_succeeded(session: &Session<'_>, request: &Request, answer: &Answer) -> Result<(), Stop> {
    if answer.is_ok() {
        return Ok(());
    }
    session.check_supported(request, answer)?;
    session.env.note_rejected(request, answer);
    let wanted = Wanted::Success(request.operation);
    Err(session.fail(vec![Finding::at("", wanted, answer.into())]))
}

/// Creates one of the case's `tables`. If the service rejects it and the case can do without some indexes, tries again
/// without them. The first rejection is still reported, unless it says that the request is unsupported.
async fn prepare_table(session: &mut Session<'_>, definition: &Value) -> Result<(), Stop> {
    let stop = match create_table(session, definition).await {
        Err(stop @ (Stop::Fail(_) | Stop::Unsupported(_))) if session.tracker().is_some() => stop,
        outcome => return outcome,
    };
    for omitted in OmittedIndexes::to_try(session.env.program, definition) {
        let earlier = std::mem::replace(&mut session.resources.omitted_indexes, omitted);
        match create_table(session, definition).await {
            Err(Stop::Fail(_) | Stop::Unsupported(_)) => session.resources.omitted_indexes = earlier,
            outcome => {
                if let Stop::Fail(rejection) = stop {
                    session.record_mismatch(rejection);
                }
                return outcome;
            }
        }
    }
    Err(stop)
}

/// Waits until backups can be taken. The rest of the run skips this wait after one time-out, or if the target does not
/// implement DescribeContinuousBackups.
async fn wait_for_backups(session: &mut Session<'_>, name: &str) -> Result<(), Stop> {
    let request = Request::of(DescribeContinuousBackups, &json!({ "TableName": name }));
    // Do not wait if the target is declared not to offer this request.
    if session.env.check_offered(&request).is_err() {
        return Ok(());
    }
    let mut poll = Poll::new(session, BACKUPS_AVAILABLE_WITHIN_S, None).without_failure_on_timeout();
    let journal = session.env.journal;
    let skips = &session.env.shared().skips_backup_wait;
    while !journal.input("skips_backup_wait", skips.load(Ordering::Relaxed)) {
        let answer = session.send(request.clone()).await?;
        let status = answer.text("/ContinuousBackupsDescription/ContinuousBackupsStatus");
        if status != Some("DISABLED") && answer.error() != Some("TableNotFoundException") {
            skips.fetch_or(answer.not_implemented().is_some(), Ordering::Relaxed);
            break;
        }
        skips.fetch_or(!poll.pause(session).await?, Ordering::Relaxed);
    }
    Ok(())
}
