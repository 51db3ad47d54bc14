//! Runs a random request sequence (a program) on one of the two services that are compared.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use lookback_traffic::program::{FIRST_TABLE, Program, ProgramStep, Reading, SECOND_TABLE};
use lookback_traffic::{Cursors, EndlessPaginationError};
use serde_json::{Map, Value, json};

use lookback_runner::run::Answer;
use lookback_runner::target::{RawAnswer, Request, Target, Unreachable};

/// The page limit for one Query or Scan segment.
const PAGES_MAX: usize = 200;
/// The maximum number of Scan segments to follow. Of a Scan with more, only the first response is compared.
const SEGMENTS_MAX: i64 = 8;
/// The maximum number of DescribeTable polls.
const POLLS_MAX: u32 = 120;

/// The outcome of a call.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// An answer.
    Answer(Box<Answer>),
    /// The pages of a Query or Scan, joined.
    Pages(Value),
    /// The call got no answer.
    Nothing(Unreachable),
}

impl Outcome {
    /// Whether the call was accepted.
    pub fn is_ok(&self) -> bool {
        match self {
            Self::Answer(answer) => answer.is_ok(),
            Self::Pages(_) => true,
            Self::Nothing(_) => false,
        }
    }

    /// The error type, if the service answered with an error.
    pub fn error(&self) -> Option<&str> {
        match self {
            Self::Answer(answer) if !answer.is_ok() => Some(answer.error().unwrap_or("(no type)")),
            _ => None,
        }
    }

    /// The outcome as one line of text.
    pub fn shown(&self) -> String {
        match self {
            Self::Answer(answer) => answer.shown(),
            Self::Pages(value) => format!("all pages: {value}"),
            Self::Nothing(why) => why.to_string(),
        }
    }
}

/// One of the two compared services, with the tables that one program uses on it.
pub struct Side {
    target: Arc<dyn Target>,
    prefix: String,
    /// The ARN of each table, by the placeholder that stands for its name in the program.
    arns: BTreeMap<&'static str, String>,
}

impl Side {
    /// Prepares to run a program on `target`, with table names that start with `prefix`.
    pub fn new(target: Arc<dyn Target>, prefix: &str) -> Self {
        Self {
            target,
            prefix: prefix.to_owned(),
            arns: BTreeMap::new(),
        }
    }

    /// Creates the tables and waits until they are ACTIVE. Returns the answers to CreateTable.
    pub async fn prepare(&mut self, program: &Program) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for (name, table) in [FIRST_TABLE, SECOND_TABLE].into_iter().zip(&program.tables) {
            let outcome = self.send("CreateTable", table.to_string()).await;
            if let Outcome::Answer(answer) = &outcome {
                let arn = answer
                    .at("/TableDescription/TableArn")
                    .and_then(Value::as_str);
                let stored_arn = self.arns.entry(name).or_default();
                *stored_arn = arn.unwrap_or("arn:none").to_owned();
                if answer.is_ok() {
                    self.wait_until_active(name).await;
                }
            }
            outcomes.push(outcome);
        }
        outcomes
    }

    /// Sends the step's request, and follows its pages where the step asks for that.
    pub async fn call(&self, step: &ProgramStep) -> Outcome {
        if step.gap_s > 0 {
            let waited = self
                .target
                .wait(Duration::from_secs(step.gap_s.into()))
                .await;
            if let Err(why) = waited {
                return Outcome::Nothing(why);
            }
        }
        let first = self.send(&step.operation, step.text()).await;
        let first = match first {
            Outcome::Answer(answer) if answer.is_ok() => answer,
            other => return other,
        };
        match step.operation.as_str() {
            "UpdateTable" | "CreateTable" => self.wait_until_active(table_name(step)).await,
            "Query" | "Scan" if step.reading == Reading::Pages => {
                return self.read_all_pages(step, *first).await;
            }
            _ => {}
        }
        Outcome::Answer(first)
    }

    /// Follows LastEvaluatedKey to the last page of every segment, and joins the pages.
    async fn read_all_pages(&self, step: &ProgramStep, first: Answer) -> Outcome {
        let text = step.text();
        let Ok(Value::Object(request)) = serde_json::from_str::<Value>(&text) else {
            return Outcome::Answer(Box::new(first));
        };
        let segments = request
            .get("TotalSegments")
            .and_then(Value::as_i64)
            .unwrap_or(1);
        let is_parallel_scan = segments > 1;
        if segments > SEGMENTS_MAX
            || (!is_parallel_scan
                && first.at("/LastEvaluatedKey").is_none()
                && request.get("Limit").is_none())
        {
            return Outcome::Answer(Box::new(first));
        }
        let mut joined = JoinedPages::default();
        let mut page = first;
        let mut segment = 0;
        let mut cursors = Cursors::new(PAGES_MAX);
        loop {
            joined.add(&page);
            let mut next_request = request.clone();
            match cursors.follow(page.at("/LastEvaluatedKey")) {
                Ok(Some(key)) => drop(next_request.insert("ExclusiveStartKey".to_owned(), key)),
                Ok(None) => {
                    segment += 1;
                    cursors = Cursors::new(PAGES_MAX);
                }
                Err(why) => {
                    joined.pagination_error = Some(why);
                    break;
                }
            }
            if segment >= segments {
                break;
            }
            if is_parallel_scan {
                next_request.insert("Segment".to_owned(), segment.into());
            }
            match self
                .send(&step.operation, Value::Object(next_request).to_string())
                .await
            {
                Outcome::Answer(answer) if answer.is_ok() => page = *answer,
                other => return other,
            }
        }
        Outcome::Pages(joined.into_json())
    }

    /// Polls until a table and its indexes are ACTIVE, at most [`POLLS_MAX`] times.
    async fn wait_until_active(&self, name: &str) {
        let request = json!({ "TableName": name }).to_string();
        for poll in 0..POLLS_MAX {
            let outcome = self.send("DescribeTable", request.clone()).await;
            if let Outcome::Answer(answer) = outcome
                && answer.is_ok()
                && is_active(&answer)
            {
                return;
            }
            let has_movable_clock = self.target.describe().movable_clock;
            let pause_ms = if has_movable_clock {
                5_000
            } else {
                5 + u64::from(poll) * 10
            };
            if self
                .target
                .wait(Duration::from_millis(pause_ms))
                .await
                .is_err()
            {
                return;
            }
        }
    }

    /// Deletes every table that the program may have created.
    pub async fn tear_down(&self, program: &Program) {
        let names = [FIRST_TABLE, SECOND_TABLE];
        let initial_tables = names.into_iter().take(program.tables.len());
        let creates_table = |step: &ProgramStep| step.operation == "CreateTable";
        // The placeholder name of the table that a CreateTable step creates.
        let extra_table = program.steps.iter().any(creates_table).then_some("${t}-x");
        for name in initial_tables.chain(extra_table) {
            self.send("DeleteTable", json!({ "TableName": name }).to_string())
                .await;
        }
    }

    async fn send(&self, operation: &str, text: String) -> Outcome {
        let request = Request {
            body: self.named(text).into_bytes(),
            operation: operation.to_owned(),
            target: Some(format!("DynamoDB_20120810.{operation}")),
            ..Request::default()
        };
        match self.target.call(&request).await {
            Ok(answer) => Outcome::Answer(Box::new(Answer::new(answer))),
            Err(why) => Outcome::Nothing(why),
        }
    }

    /// Replaces placeholders by table names and ARNs.
    pub fn named(&self, mut text: String) -> String {
        if !text.contains("${") {
            return text;
        }
        for (placeholder, letter) in [(FIRST_TABLE, 't'), (SECOND_TABLE, 'u')] {
            if let Some(arn) = self.arns.get(placeholder) {
                text = text.replace(&format!("${{{letter}.arn}}"), arn);
            }
            text = text.replace(placeholder, &format!("{}-{letter}", self.prefix));
        }
        text
    }

    /// Replaces table names and ARNs by placeholders.
    pub fn unnamed(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (placeholder, letter) in [(FIRST_TABLE, 't'), (SECOND_TABLE, 'u')] {
            if let Some(arn) = self
                .arns
                .get(placeholder)
                .filter(|arn| arn.starts_with("arn:aws"))
            {
                text = text.replace(arn, &format!("${{{letter}.arn}}"));
            }
            text = text.replace(&format!("{}-{letter}", self.prefix), placeholder);
        }
        text
    }
}

/// The raw answer, for a quick comparison of bytes.
pub fn raw(outcome: &Outcome) -> Option<&RawAnswer> {
    match outcome {
        Outcome::Answer(answer) => Some(&answer.raw),
        _ => None,
    }
}

fn table_name(step: &ProgramStep) -> &str {
    match &step.body {
        lookback_traffic::program::Body::Json(body) => body
            .get("TableName")
            .and_then(Value::as_str)
            .unwrap_or(FIRST_TABLE),
        lookback_traffic::program::Body::Raw(_) => FIRST_TABLE,
    }
}

fn is_active(answer: &Answer) -> bool {
    let table = answer.at("/Table");
    let active =
        |value: &Value, member: &str| value.get(member).and_then(Value::as_str) == Some("ACTIVE");
    let indexes = table
        .and_then(|table| table.get("GlobalSecondaryIndexes"))
        .and_then(Value::as_array);
    table.is_some_and(|table| active(table, "TableStatus"))
        && indexes.is_none_or(|indexes| indexes.iter().all(|index| active(index, "IndexStatus")))
}

/// The concatenation of pages.
#[derive(Default)]
struct JoinedPages {
    items: Option<Vec<Value>>,
    count: i64,
    scanned: i64,
    /// Why pagination was abandoned before the last page, if it was.
    pagination_error: Option<EndlessPaginationError>,
}

impl JoinedPages {
    fn add(&mut self, page: &Answer) {
        if let Some(items) = page.at("/Items").and_then(Value::as_array) {
            self.items
                .get_or_insert_default()
                .extend(items.iter().cloned());
        }
        let number = |name: &str| page.at(name).and_then(Value::as_i64).unwrap_or(0);
        self.count += number("/Count");
        self.scanned += number("/ScannedCount");
    }

    fn into_json(self) -> Value {
        let mut value = Map::new();
        if let Some(items) = self.items {
            value.insert("Items".to_owned(), items.into());
        }
        value.insert("Count".to_owned(), self.count.into());
        value.insert("ScannedCount".to_owned(), self.scanned.into());
        if let Some(why) = self.pagination_error {
            value.insert("(no last page)".to_owned(), why.to_string().into());
        }
        value.into()
    }
}
