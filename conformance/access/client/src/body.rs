//! Reads the items that a request writes.
//!
//! Bodies stay untyped JSON, because a test case may send an invalid one on purpose. Anything with an unexpected shape
//! is skipped here. That would be unsafe for deciding which tables a request may harm, so
//! [`reach`](crate::ledger::reach) has a stricter parser.

use serde_json::Value;

use crate::Operation;

/// A list in a request that acts on several items.
#[derive(Debug, PartialEq)]
pub struct EntryList<'a> {
    /// The JSON pointer to the list in the body.
    pub pointer: String,
    pub kind: ListKind<'a>,
    pub entries: &'a [Value],
}

/// What the entries of a list are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListKind<'a> {
    /// The actions of a transaction, each of which names its table.
    Transaction,
    /// Statements of PartiQL.
    Statements,
    /// The keys that a BatchGetItem reads from one table.
    BatchKeys,
    /// The writes of a BatchWriteItem to one table.
    BatchWrites { table: &'a str },
}

/// The part of a write that concerns one item.
#[derive(Debug, PartialEq)]
pub struct ItemWrite<'a> {
    pub kind: WriteKind,
    /// A name or an ARN, as the request has it.
    pub table: &'a str,
    pub item_or_key: &'a Value,
    /// The object that holds the item or the key, with any expressions.
    pub fields: &'a Value,
    pub is_in_transaction: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteKind {
    Put,
    Update,
    Delete,
    /// A ConditionCheck, or whatever else names a key and leaves its item alone.
    Check,
}

impl WriteKind {
    /// `name` is that of an operation, or of the field that wraps an entry: `PutItem`, `PutRequest` or `Put`.
    fn of(name: &str) -> Self {
        if name.starts_with("Put") {
            Self::Put
        } else if name.starts_with("Update") {
            Self::Update
        } else if name.starts_with("Delete") {
            Self::Delete
        } else {
            Self::Check
        }
    }
}

/// The lists of a batch or a transaction. A request for a single item has none.
pub fn entry_lists(body: &Value) -> Vec<EntryList<'_>> {
    let mut places = vec![
        ("/TransactItems".to_owned(), ListKind::Transaction),
        ("/Statements".to_owned(), ListKind::Statements),
        ("/TransactStatements".to_owned(), ListKind::Statements),
    ];
    if let Some(Value::Object(tables)) = body.get("RequestItems") {
        for table in tables.keys() {
            let segment = lookback_files::json::segment(table);
            let pointer = format!("/RequestItems/{segment}");
            places.push((format!("{pointer}/Keys"), ListKind::BatchKeys));
            places.push((pointer, ListKind::BatchWrites { table }));
        }
    }
    let mut lists = Vec::new();
    for (pointer, kind) in places {
        if let Some(Value::Array(entries)) = body.pointer(&pointer) {
            lists.push(EntryList { pointer, kind, entries });
        }
    }
    lists
}

/// What a write does to each of its items, in the order of the request. A statement of PartiQL gives nothing.
pub fn item_writes(operation: Operation, body: &Value) -> Vec<ItemWrite<'_>> {
    let mut writes = Vec::new();
    for list in entry_lists(body) {
        let table_of_batch = match list.kind {
            ListKind::BatchWrites { table } => Some(table),
            ListKind::Transaction => None,
            ListKind::Statements | ListKind::BatchKeys => continue,
        };
        for (wrapper, fields) in list.entries.iter().filter_map(first_field) {
            if let Some(mut write) = item_write(wrapper, fields, table_of_batch) {
                write.is_in_transaction = list.kind == ListKind::Transaction;
                writes.push(write);
            }
        }
    }
    writes.extend(item_write(operation.name(), body, None));
    writes
}

fn first_field(entry: &Value) -> Option<(&String, &Value)> {
    entry.as_object()?.iter().next()
}

fn item_write<'a>(name: &str, fields: &'a Value, table_of_batch: Option<&'a str>) -> Option<ItemWrite<'a>> {
    let table = match table_of_batch {
        Some(table) => table,
        None => fields.get("TableName")?.as_str()?,
    };
    Some(ItemWrite {
        kind: WriteKind::of(name),
        table,
        item_or_key: item_or_key(fields)?,
        fields,
        is_in_transaction: false,
    })
}

/// The item that these fields of a request put, or else the key that they name.
pub fn item_or_key(fields: &Value) -> Option<&Value> {
    fields.get("Item").or(fields.get("Key"))
}

/// The JSON pointer to the name of the table that an operation creates, for code that replaces that name.
pub fn created_table_pointer(operation: Operation) -> Option<&'static str> {
    match operation {
        Operation::CreateTable => Some("/TableName"),
        Operation::RestoreTableFromBackup | Operation::RestoreTableToPointInTime => Some("/TargetTableName"),
        Operation::ImportTable => Some("/TableCreationParameters/TableName"),
        Operation::Other("StartRestoreJob") => Some("/Metadata/targetTableName"),
        _ => None,
    }
}

/// The table's name in a name, or in the ARN of a table or of its backup, export, import or index.
pub fn table_name(name_or_arn: &str) -> &str {
    match name_or_arn.split_once(":table/") {
        Some((_, resource)) => resource.split('/').next().unwrap_or(resource),
        None => name_or_arn,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const ARN: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/music";

    fn key() -> Value {
        json!({ "pk": { "S": "a" } })
    }

    /// The kind and the table of each write, and whether it is in a transaction.
    fn summary<'a>(operation: &str, body: &'a Value) -> Vec<(WriteKind, &'a str, bool)> {
        let writes = item_writes(operation.into(), body);
        assert!(writes.iter().all(|it| *it.item_or_key == key()));
        Vec::from_iter(writes.iter().map(|it| (it.kind, it.table, it.is_in_transaction)))
    }

    #[test]
    fn a_single_write_has_the_kind_of_its_operation() {
        for (operation, field, kind) in [
            ("PutItem", "Item", WriteKind::Put),
            ("UpdateItem", "Key", WriteKind::Update),
            ("DeleteItem", "Key", WriteKind::Delete),
        ] {
            let body = json!({ "TableName": "t", field: key() });
            assert_eq!(summary(operation, &body), [(kind, "t", false)]);
        }
    }

    #[test]
    fn a_batch_names_its_tables_outside_its_writes() {
        let put = json!({ "PutRequest": { "Item": key() } });
        let delete = json!({ "DeleteRequest": { "Key": key() } });
        let body = json!({ "RequestItems": { ARN: [put], "t": [delete] } });
        assert_eq!(summary("BatchWriteItem", &body), [(WriteKind::Put, ARN, false), (WriteKind::Delete, "t", false)]);
    }

    #[test]
    fn a_transaction_may_only_check_an_item() {
        let fields = json!({ "TableName": "t", "Key": key() });
        let body = json!({ "TransactItems": [{ "Update": fields }, { "ConditionCheck": fields }] });
        assert_eq!(
            summary("TransactWriteItems", &body),
            [(WriteKind::Update, "t", true), (WriteKind::Check, "t", true)]
        );
    }

    #[test]
    fn statements_and_malformed_bodies_have_no_writes() {
        for body in [
            json!({ "Statements": [{ "Statement": "DELETE FROM t WHERE pk = 'a'" }] }),
            json!({ "Item": key() }),
            json!({ "TableName": 1, "Item": key() }),
            json!({ "RequestItems": { "t": [1, {}, { "PutRequest": null }] } }),
            json!({ "RequestItems": [], "TransactItems": {} }),
            json!("text"),
        ] {
            assert_eq!(item_writes(Operation::PutItem, &body), [], "{body}");
        }
    }

    #[test]
    fn the_pointer_of_a_list_leads_to_it_even_through_an_arn() {
        let body = json!({ "RequestItems": { ARN: { "Keys": [key()] } } });
        let lists = entry_lists(&body);
        assert_eq!(lists.len(), 1);
        assert_eq!(lists[0].kind, ListKind::BatchKeys);
        assert_eq!(body.pointer(&lists[0].pointer), Some(&json!([key()])));
    }

    #[test]
    fn every_arn_below_a_table_gives_the_name_of_that_table() {
        for suffix in ["", "/backup/01-ab", "/export/01-ab", "/index/by-year"] {
            assert_eq!(table_name(&format!("{ARN}{suffix}")), "music");
        }
        assert_eq!(table_name("music"), "music");
    }
}
