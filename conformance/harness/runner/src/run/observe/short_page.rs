//! Completes a [short page](lookback_client::pagination::short_page) from the pages that follow it.
//!
//! For example, a step lists backups with `Limit` 3, and the service returns one entry and a cursor. That is allowed,
//! so the runner follows the cursor, and the step checks a page with three entries.

use lookback_case_format::case::CallStep;
use lookback_client::Request;
use lookback_client::pagination::short_page::ShortPage;
use lookback_findings::finding::Finding;
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;

use super::assembled::Assembled;
use super::session::Session;
use crate::run::Answer;

/// The one clause that a short page breaks: a limit counts entries after the filters.
const FULL_PAGES_CLAUSE: &str = "LIST-BACKUPS-021";
/// How often a step that is about the size of a page asks for a full one.
pub const FULL_PAGE_TRIES: usize = 10;

/// Whether a step tests where a Query or a Scan is cut at 1 MB: it sets no limit, and yet expects or uses a cursor.
/// Such a page cannot be filled up, because no response says how much was read.
pub fn is_about_page_size(step: &CallStep) -> bool {
    let pattern = step.expect.as_ref().and_then(|it| it.body.as_ref());
    let expects_cursor = pattern.is_some_and(|it| it.has("LastEvaluatedKey"));
    let binds_cursor = step.bind.values().any(|it| it == "/LastEvaluatedKey");
    !step.input.has("Limit") && (expects_cursor || binds_cursor)
}

/// Whether a page differs from its expectation only in the consumed capacity, which is unknown because it was filled
/// up.
pub fn lacks_only_capacity(page: &Answer, differences: &[Finding]) -> bool {
    let is_of_capacity = |it: &Finding| it.pointer().is_some_and(|it| it.starts_with("/ConsumedCapacity"));
    Assembled::of(page) == Some(Assembled::Pages) && differences.iter().all(is_of_capacity)
}

/// Appends the following pages to `first`, until it has as many entries as its request allows or the pages end. If they
/// cannot be read, `first` is judged as it is.
pub async fn fill_page(session: &mut Session<'_>, request: &Request, first: Answer) -> Result<Answer, Stop> {
    let Some(mut page) = ShortPage::of(request, &first) else {
        return Ok(first);
    };
    if session.env.program.clauses.iter().any(|it| it == FULL_PAGES_CLAUSE) {
        return Ok(first);
    }
    while let Some(next) = page.next_request() {
        // `send` leaves a long page unparsed.
        page.add(Answer::new(session.send(next).await?.raw));
    }
    let judged = page.filled().map_or(first, |it| Assembled::Pages.marked(it));
    session.calls.last_exchange = Some((request.clone(), Some(judged.clone())));
    Ok(judged)
}
