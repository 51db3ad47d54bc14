//! Injects a network fault into one request, and retries that request as a client would.
//!
//! The request is lost, duplicated or disconnected, or its response is lost. The service must not crash, and a retry
//! with the same client token must not start a second export or import.

use std::time::{Duration, Instant};

use lookback_case_format::case::fault::{Fault, errors_of_overlap, errors_of_repetition};
use lookback_client::Operation::{CreateBackup, DescribeTable, ImportTable, ListBackups, ListImports, ListTables};
use lookback_client::fault::Cut;
use lookback_client::tokens::token_field;
use lookback_client::{Request, Unreachable};
use lookback_findings::finding::{Got, Harm};
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use serde_json::{Value, json};

use super::{empty_answer, has_error_among, job};
use crate::run::Answer;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::Session;
use crate::run::steps::files::into_answer;

/// The real time between a closed connection and the retry, so that the first copy usually comes first.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

pub async fn retry(session: &mut Session<'_>, fault: Fault, request: &Request) -> Result<Answer, Stop> {
    // The responses that the client has not seen.
    let mut unseen = Vec::new();
    match fault {
        Fault::LostRequest => cut(session, request, Cut::InRequest).await?,
        Fault::Disconnect => cut(session, request, Cut::BeforeResponse).await?,
        Fault::Duplicate => {
            let copies = [(); 2].map(|()| session.env.call(request));
            for raw in futures::future::join_all(copies).await {
                let answer = raw.ok().map(Answer::new);
                session.resources.created.note(request, answer.as_ref());
                unseen.extend(answer.filter(Answer::is_ok));
            }
        }
        _ => match session.send(request.clone()).await? {
            rejection if !rejection.is_ok() => return Ok(rejection),
            answer => unseen.push(answer),
        },
    }
    let last = match unseen.pop_if(|_| fault == Fault::Duplicate) {
        Some(answer) => answer,
        None => send_again(session, request).await?,
    };
    let operation = request.operation;
    if let (Some(first), Some(second), Some(_)) =
        (unseen.first().and_then(job::arn), job::arn(&last), token_field(operation))
        && first != second
    {
        let harm = Harm::SecondJob { operation };
        let finding = harm.finding(format!("the first job, {first}"), Got::of(Some(second)));
        return Err(session.fail(vec![finding]));
    }
    // Each copy makes a backup (BACKUP-CREATE-007), and no later step waits for the others.
    if operation == CreateBackup && last.is_ok() && fault != Fault::LostRequest {
        let listing = json!({ "TableName": request.input().table_name });
        job::await_end(session, operation, &Request::of(ListBackups, &listing)).await?;
    }
    let is_done = fault != Fault::LostRequest && has_error_among(&last, errors_of_repetition(operation));
    Ok(match (is_done, unseen.pop()) {
        (false, _) => last,
        (true, Some(first)) => first,
        (true, None) if operation == ImportTable => find_import(session, request).await?,
        (true, None) => empty_answer(200),
    })
}

/// Finds the import that the first copy of `request` has started, because later steps need its ARN. The retry may have
/// been rejected because that import has already created the table.
async fn find_import(session: &mut Session<'_>, request: &Request) -> Result<Answer, Stop> {
    let name = json!({ "TableName": request.created_table() });
    let table = session.call(DescribeTable, &name).await?;
    let arn = json!({ "TableArn": table.at("/Table/TableArn") });
    let listing = session.call(ListImports, &arn).await?;
    // Earlier tables of that name have the same ARN.
    let imports = listing.list("ImportSummaryList").iter();
    let start_s = |it: &Value| it.get("StartTime").and_then(Value::as_f64);
    let latest_s = imports.clone().filter_map(start_s).reduce(f64::max);
    match *Vec::from_iter(imports.filter(|it| start_s(it) == latest_s)) {
        [only] => Ok(into_answer(json!({ "ImportTableDescription": only }))),
        _ => {
            Err(session.give_up("the retry of an import was rejected, and ListImports does not say which is the first"))
        }
    }
}

async fn cut(session: &mut Session<'_>, request: &Request, cut: Cut) -> Result<(), Stop> {
    let is_remote = session.env.target.describe().http;
    if cut == Cut::BeforeResponse {
        session.resources.created.note(request, None);
    } else if !is_remote {
        return Ok(());
    }
    let request = Request { cut: Some(cut), ..request.clone() };
    if let Err(error @ (Unreachable::Refused(_) | Unreachable::Timeout(_))) = session.env.call(&request).await {
        return Err(session.give_up(format!("the fault was not injected: {error}")));
    }
    if is_remote {
        session.calls.last_cut = Some((Instant::now(), session.at.id()));
        tokio::time::sleep(RETRY_PAUSE).await;
    }
    check_listens(session).await
}

/// Fails if the service has crashed. This calls the service directly, because the runner's usual requests would wait
/// for it to be started again. Only a refused connection proves a crash: a service may close any idle connection.
async fn check_listens(session: &mut Session<'_>) -> Result<(), Stop> {
    let listing = Request::of(ListTables, &json!({ "Limit": 1 }));
    let send = || session.env.service.call(&listing);
    let answer = match send().await {
        Err(error) if error.is_lost_connection() => send().await,
        answer => answer,
    };
    match answer {
        Err(Unreachable::Refused(_)) => {
            let got = Got::words("a refused connection");
            let finding = Harm::Crash.finding("a response to the next request", got);
            Err(session.fail(vec![finding]))
        }
        _ => Ok(()),
    }
}

async fn send_again(session: &mut Session<'_>, request: &Request) -> Result<Answer, Stop> {
    let mut poll = Poll::new(session, job::WITHIN_S, None);
    loop {
        let answer = session.send(request.clone()).await?;
        let waits = has_error_among(&answer, errors_of_overlap(request.operation));
        if !waits || !poll.retries(session, Vec::new).await? {
            return Ok(answer);
        }
    }
}
