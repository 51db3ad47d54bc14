//! Runs one client's operations as SQL and records their outcomes.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use lookback_workload::recorder::{CallOutcome, Recorder};
use lookback_workload::time::Time;
use serde_json::{Value, json};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Error, Row as ResultRow};

use crate::artefact::Driver;
use crate::load::{Calls, Operation, RowId, TransactionOptions};
use crate::row::{self, Row};
use crate::store::{connect, error_message, rows};

/// After this time, a call's outcome is recorded as uncertain.
const TIMEOUT: Duration = Duration::from_secs(20);
/// How long a client waits before it connects again.
const RECONNECT_PAUSE: Duration = Duration::from_millis(50);

/// The error name that the history records when the condition of a write did not hold.
const CONDITION_FAILED: &str = "ConditionalCheckFailedException";

/// Why a call failed.
enum CallError {
    /// Its condition did not hold.
    Condition,
    /// The server or the connection reported an error.
    Error(Error),
}

impl From<Error> for CallError {
    fn from(error: Error) -> Self {
        Self::Error(error)
    }
}

/// Runs a client until `until_us`, or until the run stops. `driver` provides the databases (`store`) and the recorder.
pub async fn run(client_id: u32, mut generator: Calls, driver: &Driver, time: &Time, until_us: &AtomicI64) {
    let (store, recorder) = (&driver.store, &driver.recorder);
    let mut connections: Vec<Option<Client>> = store.urls.iter().map(|_| None).collect();
    while time.now_us() < until_us.load(Ordering::Relaxed) && !time.is_stopped() {
        let operation = generator.next_operation();
        let call_guard = time.lock_for_call().await;
        if time.is_stopped() {
            return;
        }
        let url = store.url_of(operation.table());
        let database = store.urls.iter().position(|it| it == url).unwrap_or(0);
        let Some(connection) = connections.get_mut(database) else {
            return;
        };
        if connection.as_ref().is_none_or(Client::is_closed) {
            *connection = connect(url).await.ok();
        }
        let Some(client) = connection.as_ref() else {
            drop(call_guard);
            tokio::time::sleep(RECONNECT_PAUSE).await;
            continue;
        };
        if !call(client_id, &operation, client, &store.names, recorder).await {
            // Closing the connection aborts a statement that is still running.
            *connection = None;
        }
        drop(call_guard);
        tokio::time::sleep(Duration::from_micros(generator.pause_us())).await;
    }
}

/// Reads a whole table as one call.
pub async fn scan(client_id: u32, client: &Client, table: &str, recorder: &Recorder) {
    let request = json!({ "TableName": table, "ConsistentRead": true });
    let id = recorder.call(client_id, "Scan", request.to_string().as_bytes());
    recorder.returned(
        id,
        match rows(client, table).await {
            Ok(rows) => {
                let items: Vec<Value> = rows.iter().map(Row::item).collect();
                let answer = json!({ "Count": items.len(), "ScannedCount": items.len(), "Items": items });
                CallOutcome::Answered(answer.to_string().into_bytes())
            }
            Err(error) => CallOutcome::Uncertain(error.to_string()),
        },
    );
}

/// Runs and records one operation. Returns false if its outcome is uncertain.
pub async fn call(
    client_id: u32,
    operation: &Operation,
    client: &Client,
    table_names: &[String],
    recorder: &Recorder,
) -> bool {
    let (name, request) = operation.request(table_names);
    let id = recorder.call(client_id, name, request.to_string().as_bytes());
    let result = tokio::time::timeout(TIMEOUT, perform(operation, client, table_names)).await;
    let outcome = match result {
        Ok(Ok(answer)) => CallOutcome::Answered(answer.to_string().into_bytes()),
        Ok(Err(CallError::Condition)) => CallOutcome::Refused(CONDITION_FAILED.to_owned(), b"{}".to_vec()),
        Ok(Err(CallError::Error(error))) => error_outcome(&error),
        Err(_) => CallOutcome::Uncertain("no answer in time".to_owned()),
    };
    let is_known = !matches!(outcome, CallOutcome::Uncertain(_));
    recorder.returned(id, outcome);
    is_known
}

/// Classifies an error for the history.
fn error_outcome(error: &Error) -> CallOutcome {
    match error.code() {
        Some(code) if is_certainly_rolled_back(code) => {
            CallOutcome::Refused(format!("SQLSTATE {}", code.code()), b"{}".to_vec())
        }
        _ => CallOutcome::Uncertain(error_message(error)),
    }
}

/// Whether the transaction was certainly rolled back. After a broken connection or a shutdown, it may have committed.
fn is_certainly_rolled_back(code: &SqlState) -> bool {
    // SQLSTATE classes: 40 transaction rollback, 22 data exception, 23 integrity constraint violation, 42 syntax or
    // access.
    *code != SqlState::T_R_STATEMENT_COMPLETION_UNKNOWN
        && ["40", "22", "23", "42"].contains(&code.code().get(..2).unwrap_or_default())
}

/// Executes an operation as SQL, and returns the equivalent DynamoDB response. The columns are `k` (the key), `v` (a
/// number) and `w` (the writer).
async fn perform(operation: &Operation, client: &Client, table_names: &[String]) -> Result<Value, CallError> {
    let name = |row_id: &RowId| table_names.get(row_id.table).map_or("", String::as_str);
    match operation {
        Operation::Get(row_id) => Ok(get(client, name(row_id), &row_id.key).await?),
        Operation::Put(row_id, row) => put(client, name(row_id), row).await,
        Operation::Insert(row_id, row) => {
            let statement =
                format!("INSERT INTO {} (k, v, w) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", name(row_id));
            require_row(client.execute_typed(&statement, &parameters(row)).await?)
        }
        // Increments the row's number.
        Operation::Count(row_id, writer) => {
            let statement = format!("UPDATE {} SET v = v + 1, w = $2 WHERE k = $1 RETURNING v, w", name(row_id));
            let arguments: [(&(dyn ToSql + Sync), Type); 2] = [(&row_id.key, Type::TEXT), (writer, Type::TEXT)];
            let found = client.query_typed_opt(&statement, &arguments).await?;
            let found = found.ok_or(CallError::Condition)?;
            Ok(json!({ "Attributes": item(&row_id.key, &found) }))
        }
        // Replaces the row only if its number is below `limit`.
        Operation::Claim(row_id, row, limit) => {
            let statement = format!("UPDATE {} SET v = $2, w = $3 WHERE k = $1 AND v < $4 RETURNING v", name(row_id));
            let [key, number, writer] = parameters(row);
            let arguments = [key, number, writer, (limit as &(dyn ToSql + Sync), Type::INT8)];
            require_row(client.execute_typed(&statement, &arguments).await?)
        }
        Operation::Delete(row_id) => match delete_existing(client, name(row_id), &row_id.key).await {
            Err(CallError::Condition) => transaction(client, "BEGIN", delete(client, name(row_id), &row_id.key)).await,
            result => result,
        },
        // Reads several rows from one snapshot.
        Operation::Look(row_ids) => {
            let begin = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";
            let reading = async {
                let mut found = Vec::new();
                for row_id in row_ids {
                    found.push(get(client, name(row_id), &row_id.key).await?);
                }
                Ok(json!({ "Responses": found }))
            };
            transaction(client, begin, reading).await
        }
        // Writes several rows in one transaction, which pauses for `held_us` after the first.
        Operation::Write(rows, TransactionOptions { repeatable, held_us }) => {
            let begin = match repeatable {
                true => "BEGIN ISOLATION LEVEL REPEATABLE READ",
                false => "BEGIN",
            };
            let writing = async {
                for (index, (row_id, row)) in rows.iter().enumerate() {
                    // Keeps the transaction open after its first write, so that later transactions commit before it.
                    if index == 1 && *held_us > 0 {
                        tokio::time::sleep(Duration::from_micros(*held_us)).await;
                    }
                    match row {
                        Some(row) => put(client, name(row_id), row).await?,
                        None => delete(client, name(row_id), &row_id.key).await?,
                    };
                }
                Ok(json!({}))
            };
            transaction(client, begin, writing).await
        }
    }
}

async fn transaction(
    client: &Client,
    begin: &str,
    work: impl Future<Output = Result<Value, CallError>>,
) -> Result<Value, CallError> {
    client.batch_execute(begin).await?;
    match work.await {
        Ok(answer) => {
            client.batch_execute("COMMIT").await?;
            Ok(answer)
        }
        Err(error) => {
            // Report the first error. If ROLLBACK fails, the connection is gone, and the transaction with it.
            let _ = client.batch_execute("ROLLBACK").await;
            Err(error)
        }
    }
}

async fn get(client: &Client, table: &str, key: &String) -> Result<Value, Error> {
    let statement = format!("SELECT v, w FROM {table} WHERE k = $1");
    let found = client.query_typed_opt(&statement, &[(key, Type::TEXT)]).await?;
    Ok(match found {
        Some(found) => json!({ "Item": item(key, &found) }),
        None => json!({}),
    })
}

async fn put(client: &Client, table: &str, row: &Row) -> Result<Value, CallError> {
    let statement = format!(
        "INSERT INTO {table} (k, v, w) VALUES ($1, $2, $3) ON CONFLICT (k) DO UPDATE SET v = excluded.v, w = excluded.w"
    );
    client.execute_typed(&statement, &parameters(row)).await?;
    Ok(json!({}))
}

/// Deletes within a transaction. A DELETE that finds no row locks nothing and logs nothing, so it is not the atomic
/// write that the history records. Inserting a missing row before deleting it makes the deletion such a write.
async fn delete(client: &Client, table: &str, key: &String) -> Result<Value, CallError> {
    match delete_existing(client, table, key).await {
        Err(CallError::Condition) => {
            let row = Row { key: key.clone(), number: 0, writer: "deleted".to_owned() };
            put(client, table, &row).await?;
            delete_existing(client, table, key).await
        }
        result => result,
    }
}

/// Deletes a row. Fails with [`CallError::Condition`] if there is none.
async fn delete_existing(client: &Client, table: &str, key: &String) -> Result<Value, CallError> {
    let statement = format!("DELETE FROM {table} WHERE k = $1");
    require_row(client.execute_typed(&statement, &[(key, Type::TEXT)]).await?)
}

/// A conditional write succeeded if it affected a row.
fn require_row(rows: u64) -> Result<Value, CallError> {
    match rows {
        0 => Err(CallError::Condition),
        _ => Ok(json!({})),
    }
}

fn parameters(row: &Row) -> [(&(dyn ToSql + Sync), Type); 3] {
    [(&row.key, Type::TEXT), (&row.number, Type::INT8), (&row.writer, Type::TEXT)]
}

/// Converts a result row with the columns `v` and `w` to a DynamoDB item.
fn item(key: &str, found: &ResultRow) -> Value {
    let row = Row { key: key.to_owned(), number: found.get(0), writer: found.get(1) };
    row::Row::item(&row)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_certain_rollback_is_a_rejection() {
        for certain in ["40001", "40P01", "23505", "22003", "42P01"] {
            assert!(is_certainly_rolled_back(&SqlState::from_code(certain)), "{certain}");
        }
        for uncertain in ["40003", "57P01", "08006", "XX000", "53300"] {
            assert!(!is_certainly_rolled_back(&SqlState::from_code(uncertain)), "{uncertain}");
        }
    }
}
