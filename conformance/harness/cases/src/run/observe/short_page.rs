//! Fills up a short page of a listing. A service may end a page at any entry, so a case must not see where it did.

use lookback_client::pagination::Cursors;
use lookback_client::{Request, adapt_headers};
use serde_json::{Value, json};

use super::assembled::Assembled;
use super::session::Session;
use crate::journal::Stop;
use crate::run::Answer;
use crate::stored::recording::Added;

/// A List operation: the fields with its entries, the cursor of a response, that of a request, and the limit; and the default
/// limit.
#[rustfmt::skip]
const LISTINGS: [(&str, [&str; 4], usize); 5] = [
    ("ListBackups", ["BackupSummaries", "LastEvaluatedBackupArn", "ExclusiveStartBackupArn", "Limit"], 100),
    ("ListExports", ["ExportSummaries", "NextToken", "NextToken", "MaxResults"], 10),
    ("ListImports", ["ImportSummaryList", "NextToken", "NextToken", "PageSize"], 10),
    ("ListTables", ["TableNames", "LastEvaluatedTableName", "ExclusiveStartTableName", "Limit"], 100),
    ("ListTagsOfResource", ["Tags", "NextToken", "NextToken", ""], usize::MAX),
];

/// The one clause that a short page breaks: a limit counts entries after the filters.
const FULL_PAGES_CLAUSE: &str = "LIST-BACKUPS-021";

/// Appends the following pages to `first`, until it has as many entries as its request allows or the listing ends. If they
/// cannot be read, `first` is judged as it is.
pub async fn fill_page(
    session: &mut Session<'_>,
    request: &Request,
    first: Answer,
) -> Result<Answer, Stop> {
    let listing = LISTINGS
        .iter()
        .find(|(operation, ..)| *operation == request.operation);
    let Some((_, [entries, cursor, start, limit], default)) = listing else {
        return Ok(first);
    };
    let (Some(Value::Object(mut page)), Ok(Value::Object(mut input))) =
        (first.json.clone(), serde_json::from_slice(&request.body))
    else {
        return Ok(first);
    };
    let given_limit = input.get(*limit).and_then(Value::as_u64);
    let wanted = given_limit.map_or(*default, |it| it as usize);
    let list = |page: Option<&Value>| page.and_then(Value::as_array).cloned().unwrap_or_default();
    let (mut listed, mut cursors) = (list(page.get(*entries)), Cursors::default());
    let is_short =
        listed.len() < wanted && lookback_client::pagination::cursor(page.get(*cursor)).is_some();
    let (program, journal) = (session.env.program, session.env.journal);
    let is_under_test = program.clauses.iter().any(|it| it == FULL_PAGES_CLAUSE);
    if !journal.does(Added::FILLED_PAGES, is_short && !is_under_test) {
        return Ok(first);
    }
    while listed.len() < wanted {
        match cursors.follow(page.get(*cursor), listed.len()) {
            Ok(Some(next)) => input.insert((*start).to_owned(), next),
            Ok(None) => break,
            Err(_) => return Ok(first),
        };
        if given_limit.is_some() {
            input.insert((*limit).to_owned(), json!(wanted - listed.len()));
        }
        let body = json!(input).to_string().into_bytes();
        let answer = session
            .send(Request {
                body,
                ..request.clone()
            })
            .await?;
        let (true, Some(Value::Object(next))) = (answer.is_ok(), answer.json) else {
            return Ok(first);
        };
        listed.extend(list(next.get(*entries)));
        page = next;
    }
    page.insert((*entries).to_owned(), Value::Array(listed));
    let (mut raw, body) = (first.raw, json!(page).to_string().into_bytes());
    adapt_headers(&mut raw.headers, &raw.body, &body);
    raw.body = body;
    let filled = Assembled::Pages.marked(Answer::new(raw));
    session.calls.last_exchange = Some((request.clone(), Some(filled.clone())));
    Ok(filled)
}
