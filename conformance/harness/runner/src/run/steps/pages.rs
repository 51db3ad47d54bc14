//! The `pages` step: reads every page of a paginated listing, and checks the concatenated entries.

use lookback_case_format::case::{Expectation, PagesStep};
use lookback_client::Request;
use lookback_client::pagination::Cursors;
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use lookback_judge::judge::response;
use serde_json::Value;

use crate::run::Answer;
use crate::run::observe::propagation::wait_for_propagation;
use crate::run::observe::session::Session;
use crate::run::observe::transient::ignoring_backup_progress;
use crate::run::steps::files::into_answer;

pub async fn run_pages(session: &mut Session<'_>, step: &PagesStep) -> Result<(), Stop> {
    let expectation = session.expectation(&step.expect).await?.unwrap_or_default();
    let mut propagation_poll = None;
    loop {
        match read_all_pages(session, step, &expectation).await {
            Err(Stop::Fail(failure)) => {
                if !wait_for_propagation(session, &expectation, &mut propagation_poll).await? {
                    return Err(Stop::Fail(failure));
                }
            }
            outcome => return outcome,
        }
    }
}

async fn read_all_pages(session: &mut Session<'_>, step: &PagesStep, expectation: &Expectation) -> Result<(), Stop> {
    let mut body = session.value(&step.input).await?;
    let mut collected = Vec::new();
    let mut cursors = Cursors::default();
    let last_page = loop {
        let request = Request::of(step.pages, &body);
        let is_expected = |it: &Answer| it.error().is_some_and(|it| expectation.allows_error(it));
        let answer = session.exchange(&request, Some(&is_expected)).await?;
        if !answer.is_ok() {
            // An error has no pages, and is checked directly.
            let differences = response::findings(expectation, &answer);
            if differences.is_empty() {
                return Ok(());
            }
            session.check_supported(&request, &answer)?;
            return Err(session.fail(differences));
        }
        match answer.at(&step.collect) {
            Some(Value::Array(page)) => collected.extend(page.iter().cloned()),
            None => {}
            Some(other) => {
                return Err(session.fail_with("an array of entries", &other.to_string()));
            }
        }
        let next = cursors.follow(answer.at(&step.cursor), collected.len());
        let next = next.map_err(|got| session.fail_with("a listing that ends", &got.to_string()))?;
        match next {
            Some(cursor) => body.set(&step.as_input, cursor),
            None => break answer,
        }
    };
    let mut joined = into_answer(collected.into());
    joined.raw.headers = last_page.raw.headers;
    let differences = ignoring_backup_progress(step.pages, response::findings(expectation, &joined));
    if !differences.is_empty() {
        return Err(session.fail(differences));
    }
    session.bind(&step.bind, &joined, false)
}
