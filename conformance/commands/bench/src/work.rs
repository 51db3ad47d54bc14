//! The workloads: one operation each, with requests that are generated before measuring.

use oorandom::Rand64;
use serde_json::{Value, json};

use crate::item::{GROUP, INDEX, INDEXED_TABLE, album, item, key, track};

/// The number of items in the table that is read and written.
pub const ITEMS: usize = 10_000;
/// The random seed. It is fixed, so that all services and all runs get the same requests.
const SEED: u128 = 19;
/// The number of items in a page of a Query or a Scan.
const PAGE_ITEMS: usize = 25;
const TRANSACTION_WRITES: usize = 10;
/// The number of writes in a BatchWriteItem request.
pub const BATCH: usize = 25;

/// One operation to measure under load, with the generator of its requests.
#[derive(Clone, Copy, Debug)]
pub struct Workload {
    /// Its name in reports.
    pub name: &'static str,
    /// The DynamoDB operation, such as `PutItem`.
    pub operation: &'static str,
    /// The number of distinct requests. It exceeds any number of connections, and is divisible by the usual ones.
    requests: usize,
    /// Whether the table has point-in-time recovery on.
    pub recovers: bool,
    body: Body,
}

/// Builds a request body from the table name and the request's number.
type Body = fn(&mut Rand64, &str, usize) -> Value;

impl Workload {
    /// A workload on a table without point-in-time recovery.
    const fn new(name: &'static str, operation: &'static str, requests: usize, body: Body) -> Self {
        Self { name, operation, requests, recovers: false, body }
    }
}

/// The workloads on single items and partitions, in report order.
pub const ALL: [Workload; 7] = [
    Workload::new("PutItem", "PutItem", 4096, put),
    Workload { recovers: true, ..Workload::new("PutItem, recovery on", "PutItem", 4096, put) },
    Workload::new("GetItem", "GetItem", 4096, get),
    Workload::new("UpdateItem", "UpdateItem", 4096, update),
    Workload::new("Query, 25 items", "Query", 1024, query),
    Workload::new("TransactWriteItems, 10 puts", "TransactWriteItems", 512, transact),
    Workload::new("BatchWriteItem, 25 puts", "BatchWriteItem", 256, batch),
];

/// The workloads that read one page. They are slow on a service whose cost grows with the table instead of the page.
const PAGES: [Workload; 2] =
    [Workload::new(INDEX_QUERY, "Query", 1024, query_index), Workload::new("Scan, 25 items", "Scan", 1024, scan)];
const INDEX_QUERY: &str = "Query of an index, 25 items";

/// Every workload, in report order.
pub(crate) fn every() -> impl Iterator<Item = Workload> {
    ALL.into_iter().chain(PAGES)
}

impl Workload {
    /// The name of its table, without the run's prefix. Each holds [`ITEMS`] items. One has point-in-time recovery, and
    /// another an index, so that neither slows the other workloads.
    pub(crate) fn table(&self) -> &'static str {
        match self.name {
            INDEX_QUERY => INDEXED_TABLE,
            _ if self.recovers => "10000",
            _ => "items",
        }
    }

    /// The bodies of its requests on this table.
    pub fn bodies(&self, table: &str) -> Vec<Vec<u8>> {
        let mut rng = Rand64::new(SEED);
        let bodies = (0..self.requests).map(|number| (self.body)(&mut rng, table, number));
        bodies.map(|body| body.to_string().into_bytes()).collect()
    }
}

/// The body of a BatchWriteItem request that puts [`BATCH`] consecutive items, starting with number `from`.
pub fn fill(table: &str, from: usize, version: usize) -> Value {
    let puts: Vec<Value> =
        (from..from + BATCH).map(|number| json!({"PutRequest": {"Item": item(number, version)}})).collect();
    json!({"RequestItems": {table: puts}})
}

fn random_item_number(rng: &mut Rand64) -> usize {
    rng.rand_range(0..ITEMS as u64) as usize
}

fn put(rng: &mut Rand64, table: &str, number: usize) -> Value {
    json!({"TableName": table, "Item": item(random_item_number(rng), number)})
}

fn get(rng: &mut Rand64, table: &str, _: usize) -> Value {
    json!({"TableName": table, "Key": key(random_item_number(rng))})
}

fn update(rng: &mut Rand64, table: &str, number: usize) -> Value {
    json!({
        "TableName": table,
        "Key": key(random_item_number(rng)),
        "UpdateExpression": "SET #year = :year ADD Plays :one",
        "ExpressionAttributeNames": {"#year": "Year"},
        "ExpressionAttributeValues": {":year": {"N": (1_900 + number % 100).to_string()}, ":one": {"N": "1"}},
    })
}

/// Reads the start of a random partition. `album` is the partition key, which `GROUP` consecutive items share.
fn query(rng: &mut Rand64, table: &str, _: usize) -> Value {
    json!({
        "TableName": table,
        "KeyConditionExpression": "Album = :album",
        "ExpressionAttributeValues": {":album": {"S": album(random_item_number(rng) / GROUP)}},
        "Limit": PAGE_ITEMS,
    })
}

fn query_index(rng: &mut Rand64, table: &str, _: usize) -> Value {
    json!({
        "TableName": table,
        "IndexName": INDEX,
        "KeyConditionExpression": "Track = :track",
        "ExpressionAttributeValues": {":track": {"S": track(random_item_number(rng))}},
        "Limit": PAGE_ITEMS,
    })
}

/// Reads the page after a random item.
fn scan(rng: &mut Rand64, table: &str, _: usize) -> Value {
    json!({"TableName": table, "ExclusiveStartKey": key(random_item_number(rng)), "Limit": PAGE_ITEMS})
}

/// Transactions use disjoint items, because conflicting ones would be rejected.
fn transact(_: &mut Rand64, table: &str, number: usize) -> Value {
    let from = number * TRANSACTION_WRITES;
    let puts: Vec<Value> = (from..from + TRANSACTION_WRITES)
        .map(|index| json!({"Put": {"TableName": table, "Item": item(index, number)}}))
        .collect();
    json!({"TransactItems": puts})
}

fn batch(_: &mut Rand64, table: &str, number: usize) -> Value {
    fill(table, number * BATCH, number)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn requests_are_the_same_for_every_service() {
        for workload in every() {
            assert_eq!(workload.bodies("t"), workload.bodies("t"), "{}", workload.name);
        }
    }

    #[test]
    fn writes_stay_within_the_table_and_transactions_do_not_overlap() {
        let mut written_keys = BTreeSet::new();
        for body in ALL.iter().find(|workload| workload.operation == "TransactWriteItems").unwrap().bodies("t") {
            let body: Value = serde_json::from_slice(&body).unwrap();
            for put in body["TransactItems"].as_array().unwrap() {
                assert!(
                    written_keys
                        .insert(put["Put"]["Item"]["Album"].to_string() + &put["Put"]["Item"]["Track"].to_string())
                );
            }
        }
        assert!(written_keys.len() <= ITEMS);
        // The BatchWriteItem workload is the one with the fewest requests.
        let batch_item_count = ALL.iter().map(|workload| workload.requests).min().unwrap() * BATCH;
        assert!(batch_item_count <= ITEMS);
    }
}
