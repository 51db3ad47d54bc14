//! The `table` step of a case: polls DescribeTable until the table has a status, or is gone.

use lookback_case_format::case::TableStep;
use lookback_client::Operation::DescribeTable;
use lookback_client::Request;
use lookback_findings::finding::{Finding, Got, Wanted};
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use serde_json::json;

use crate::run::Answer;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::Session;

/// The default time limit of the step (`within_s`), in seconds.
pub const TABLE_WITHIN_S: f64 = 60.0;

pub async fn run_table(session: &mut Session<'_>, step: &TableStep) -> Result<(), Stop> {
    let name = session.text(&step.table).await?;
    let mut within_s = session.limit(&step.within_s, TABLE_WITHIN_S).await?;
    // If the table of a failed import is missing, the import's description says why.
    let has_failed = |it: &Answer| it.is("/ImportTableDescription/ImportStatus", "FAILED");
    let follows_failed_import = session.calls.last_answer().is_some_and(has_failed);
    let exchange = session.calls.last_exchange.clone();
    // Nothing is going to create that table any more.
    if follows_failed_import {
        let request = Request::of(DescribeTable, &json!({ "TableName": name }));
        if session.send(request).await?.error() == Some("ResourceNotFoundException") {
            within_s = 0.0;
        }
    }
    match wait_for_table_status(session, &name, &step.becomes, within_s).await {
        Err(Stop::Fail(failure)) if follows_failed_import => {
            session.calls.last_exchange = exchange;
            Err(session.fail(failure.0))
        }
        outcome => outcome.map(drop),
    }
}

/// Polls until the table has `status`, and returns the last response. The status `GONE` means that the table does not
/// exist.
pub async fn wait_for_table_status(
    session: &mut Session<'_>,
    name: &str,
    status: &str,
    within_s: f64,
) -> Result<Answer, Stop> {
    let request = Request::of(DescribeTable, &json!({ "TableName": name }));
    let mut poll = Poll::new(session, within_s, None);
    loop {
        let answer = session.send(request.clone()).await?;
        session.check_supported(&request, &answer)?;
        let gone = answer.error() == Some("ResourceNotFoundException");
        let current_status = answer.text("/Table/TableStatus");
        if (gone && status == "GONE") || current_status == Some(status) {
            return Ok(answer);
        }
        if poll.pause(session).await? {
            continue;
        }
        let found = current_status.map_or_else(|| (&answer).into(), |it| Got::Status(it.to_owned()));
        let wanted = Wanted::Status(status.to_owned());
        let difference = Finding::at("/Table/TableStatus", wanted, found);
        return Err(poll.timed_out(session.fail(vec![difference])));
    }
}
