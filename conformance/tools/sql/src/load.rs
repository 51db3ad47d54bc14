//! Generates the clients' operations from a seed. An operation never depends on an earlier response.

use oorandom::Rand64;
use serde_json::{Value, json};

use crate::row::{self, Row};

/// How many keys each table has, and how many of them get half of the calls.
const KEYS: u64 = 48;
const HOT_KEYS: u64 = 6;
/// How long a client waits between two calls at most, in microseconds.
const PAUSE_US_MAX: u64 = 4_000;
/// How long a transaction may stay open between its first row and the next, in microseconds.
const HELD_US_MAX: u64 = 12_000;
/// Every [`Row::number`] that a client writes is below this, and a claim succeeds for half of them.
const NUMBER_LIMIT: usize = 100;
const CLAIM_LIMIT: i64 = 50;
const TRANSACTION_ROWS_MIN: usize = 2;
const TRANSACTION_ROWS_MAX: usize = 4;
const REVERSED_ONE_IN: usize = 30;
const REPEATABLE_ONE_IN: usize = 4;
const HELD_ONE_IN: usize = 5;
const DELETED_ONE_IN: usize = 8;

/// Identifies a row.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RowId {
    /// The table's index.
    pub table: usize,
    pub key: String,
}

/// One call of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Reads a row.
    Get(RowId),
    /// Inserts or replaces a row.
    Put(RowId, Row),
    /// Inserts a row if it does not exist.
    Insert(RowId, Row),
    /// Increments an existing row's number, sets its [`Row::writer`] to the string, and returns the row.
    Count(RowId, String),
    /// A conditional write: replaces a row if its current number is below the given limit.
    Claim(RowId, Row, i64),
    /// Deletes a row.
    Delete(RowId),
    /// Reads rows in one transaction.
    Look(Vec<RowId>),
    /// Writes rows in one transaction; `None` deletes.
    Write(Vec<(RowId, Option<Row>)>, TransactionOptions),
}

/// The options of a write transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TransactionOptions {
    /// REPEATABLE READ instead of READ COMMITTED.
    pub repeatable: bool,
    /// How long the transaction pauses after its first row, in microseconds, so that later transactions commit first.
    pub held_us: u64,
}

/// The generator of one client's operations.
#[derive(Clone, Debug)]
pub struct Calls {
    rng: Rand64,
    client: u32,
    /// How many operations have been generated.
    calls: u64,
    /// The table indexes of each database.
    databases: Vec<Vec<usize>>,
}

impl Calls {
    /// `databases` lists the table indexes of each database.
    pub fn new(seed: u64, client: u32, databases: &[Vec<usize>]) -> Self {
        Self {
            rng: Rand64::new((u128::from(seed) << 64) | u128::from(client + 1)),
            client,
            calls: 0,
            databases: databases.to_vec(),
        }
    }

    fn random_below(&mut self, bound: usize) -> usize {
        let bound = u64::try_from(bound).unwrap_or(u64::MAX).max(1);
        usize::try_from(self.rng.rand_range(0..bound)).unwrap_or(0)
    }

    fn one_in(&mut self, draws: usize) -> bool {
        self.random_below(draws) == 0
    }

    /// The tables of a random database.
    fn tables(&mut self) -> Vec<usize> {
        let database = self.random_below(self.databases.len());
        self.databases.get(database).cloned().unwrap_or_default()
    }

    fn row_id(&mut self, tables: &[usize]) -> RowId {
        let table = self.random_below(tables.len());
        let keys = if self.one_in(2) { HOT_KEYS } else { KEYS };
        RowId { table: tables.get(table).copied().unwrap_or(0), key: format!("k{:02}", self.rng.rand_range(0..keys)) }
    }

    fn row(&mut self, row_id: &RowId) -> Row {
        Row {
            key: row_id.key.clone(),
            number: i64::try_from(self.random_below(NUMBER_LIMIT)).unwrap_or(0),
            writer: self.writer(),
        }
    }

    /// A value that identifies the current call, to be stored in the rows that it writes.
    fn writer(&self) -> String {
        format!("c{}-{}", self.client, self.calls)
    }

    /// Distinct rows of one database. Their order is sometimes reversed, to provoke deadlocks.
    fn row_ids(&mut self) -> Vec<RowId> {
        let tables = self.tables();
        let rows = TRANSACTION_ROWS_MIN + self.random_below(TRANSACTION_ROWS_MAX - TRANSACTION_ROWS_MIN + 1);
        let mut row_ids: Vec<RowId> = (0..rows).map(|_| self.row_id(&tables)).collect();
        row_ids.sort();
        row_ids.dedup();
        if self.one_in(REVERSED_ONE_IN) {
            row_ids.reverse();
        }
        row_ids
    }

    /// The pause before the next call, in microseconds.
    pub fn pause_us(&mut self) -> u64 {
        self.rng.rand_range(0..PAUSE_US_MAX)
    }

    /// The next call.
    pub fn next_operation(&mut self) -> Operation {
        self.calls += 1;
        // Each type of operation has a range of this percentile: 78..94 write transactions, 94..100 read transactions.
        let percentile = self.random_below(100);
        if percentile >= 78 {
            let row_ids = self.row_ids();
            if percentile >= 94 {
                return Operation::Look(row_ids);
            }
            let options = TransactionOptions {
                repeatable: self.one_in(REPEATABLE_ONE_IN),
                held_us: if self.one_in(HELD_ONE_IN) { self.rng.rand_range(0..HELD_US_MAX) } else { 0 },
            };
            let rows = row_ids.into_iter().map(|row_id| {
                let row = (!self.one_in(DELETED_ONE_IN)).then(|| self.row(&row_id));
                (row_id, row)
            });
            return Operation::Write(rows.collect(), options);
        }
        let tables = self.tables();
        let row_id = self.row_id(&tables);
        let row = self.row(&row_id);
        match percentile {
            0..25 => Operation::Get(row_id),
            25..50 => Operation::Put(row_id, row),
            50..56 => Operation::Insert(row_id, row),
            56..66 => Operation::Count(row_id, row.writer),
            66..72 => Operation::Claim(row_id, row, CLAIM_LIMIT),
            _ => Operation::Delete(row_id),
        }
    }
}

impl Operation {
    /// The equivalent DynamoDB operation and request body, for the history. `names` are the table names by index.
    pub fn request(&self, names: &[String]) -> (&'static str, Value) {
        let name = |row_id: &RowId| names.get(row_id.table).cloned().unwrap_or_default();
        let put = |row_id: &RowId, row: &Row| json!({ "TableName": name(row_id), "Item": row.item() });
        let key_request = |row_id: &RowId| json!({ "TableName": name(row_id), "Key": row::key(&row_id.key) });
        let merged = |mut body: Value, members: Value| {
            if let (Some(body), Value::Object(members)) = (body.as_object_mut(), members) {
                body.extend(members);
            }
            body
        };
        match self {
            Self::Get(row_id) => ("GetItem", merged(key_request(row_id), json!({ "ConsistentRead": true }))),
            Self::Put(row_id, row) => ("PutItem", put(row_id, row)),
            Self::Insert(row_id, row) => {
                let condition = json!({ "ConditionExpression": "attribute_not_exists(k)" });
                ("PutItem", merged(put(row_id, row), condition))
            }
            Self::Count(row_id, writer) => {
                let update = json!({
                    "UpdateExpression": "SET v = v + :one, w = :w",
                    "ConditionExpression": "attribute_exists(k)",
                    "ExpressionAttributeValues": { ":one": row::number(1), ":w": row::text(writer) },
                    "ReturnValues": "ALL_NEW",
                });
                ("UpdateItem", merged(key_request(row_id), update))
            }
            Self::Claim(row_id, row, limit) => {
                let condition = json!({
                    "ConditionExpression": "v < :below",
                    "ExpressionAttributeValues": { ":below": row::number(*limit) },
                });
                ("PutItem", merged(put(row_id, row), condition))
            }
            Self::Delete(row_id) => ("DeleteItem", key_request(row_id)),
            Self::Look(row_ids) => {
                let gets = row_ids.iter().map(|row_id| json!({ "Get": key_request(row_id) }));
                ("TransactGetItems", json!({ "TransactItems": gets.collect::<Vec<_>>() }))
            }
            Self::Write(rows, _) => {
                let writes = rows.iter().map(|(row_id, row)| match row {
                    Some(row) => json!({ "Put": put(row_id, row) }),
                    None => json!({ "Delete": key_request(row_id) }),
                });
                ("TransactWriteItems", json!({ "TransactItems": writes.collect::<Vec<_>>() }))
            }
        }
    }

    /// The index of the operation's first table, which determines the database.
    pub fn table(&self) -> usize {
        let first = |row_id: Option<&RowId>| row_id.map_or(0, |row_id| row_id.table);
        match self {
            Self::Get(row_id)
            | Self::Put(row_id, _)
            | Self::Insert(row_id, _)
            | Self::Count(row_id, _)
            | Self::Claim(row_id, ..)
            | Self::Delete(row_id) => row_id.table,
            Self::Look(row_ids) => first(row_ids.first()),
            Self::Write(rows, _) => first(rows.first().map(|(row_id, _)| row_id)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn calls(seed: u64, client: u32) -> Vec<Operation> {
        let mut calls = Calls::new(seed, client, &[vec![0, 1], vec![2, 3]]);
        (0..2_000).map(|_| calls.next_operation()).collect()
    }

    #[test]
    fn calls_are_determined_by_seed_and_client() {
        assert_eq!(calls(7, 1), calls(7, 1));
        assert_ne!(calls(7, 1), calls(8, 1));
        assert_ne!(calls(7, 1), calls(7, 2));
    }

    #[test]
    fn a_transaction_stays_in_one_database_and_names_each_row_once() {
        let all = calls(7, 1);
        let written = all.iter().filter_map(|operation| match operation {
            Operation::Write(rows, _) => Some(rows),
            _ => None,
        });
        let mut multi_table = 0;
        for rows in written {
            let mut row_ids: Vec<&RowId> = rows.iter().map(|(row_id, _)| row_id).collect();
            assert!(row_ids.iter().all(|row_id| row_id.table / 2 == row_ids[0].table / 2));
            multi_table += u32::from(row_ids.iter().any(|row_id| row_id.table != row_ids[0].table));
            row_ids.sort();
            row_ids.dedup();
            assert_eq!(row_ids.len(), rows.len());
        }
        assert!(multi_table > 50, "{multi_table} transactions write several tables");
    }
}
