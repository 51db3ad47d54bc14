//! Builds Scan and Query requests for a table whose items all share one partition key value, and TransactWriteItems
//! requests.

use std::collections::BTreeMap;
use std::ops::Range;

use lookback_protocol::wire::item::PutItemInput;
use lookback_protocol::wire::query::{QueryInput, ScanInput};
use lookback_protocol::wire::transaction::{Put, TransactWriteItem, TransactWriteItemsInput};
use lookback_protocol::wire::{Request, WireItem, WireValue};

use crate::item::{HASH_ATTRIBUTE, item};
use crate::request::{TABLE, create_table_with_keys};

/// The name of the table whose items all share one partition key value.
const COLLECTION_TABLE: &str = "Shelves";
const PARTITION_ATTRIBUTE: &str = "Shelf";

/// Which of the examined items a read returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadMode {
    /// All of them.
    All,
    /// None: a filter of two clauses that no item meets.
    Filtered,
    /// None, only their count (`Select=COUNT`).
    Counted,
}

impl ReadMode {
    fn filter(self) -> Option<String> {
        (self == Self::Filtered).then(|| "attribute_exists(Artist) AND InStock = :no".to_owned())
    }

    fn select(self) -> Option<String> {
        (self == Self::Counted).then(|| "COUNT".to_owned())
    }

    fn values(self) -> WireItem {
        match self {
            Self::Filtered => BTreeMap::from([(":no".to_owned(), WireValue::Bool(false))]),
            Self::All | Self::Counted => BTreeMap::new(),
        }
    }
}

/// CreateTable of a table whose items form one item collection: they share their partition key value.
pub fn create_collection_table() -> Request {
    let keys = [(PARTITION_ATTRIBUTE, "HASH"), (HASH_ATTRIBUTE, "RANGE")];
    create_table_with_keys(COLLECTION_TABLE, &keys)
}

fn partition_key_value() -> WireValue {
    WireValue::S("A".to_owned())
}

/// PutItem into the table of [`create_collection_table`].
pub fn put_in_collection(number: u32) -> Request {
    let mut item = item(number);
    item.insert(PARTITION_ATTRIBUTE.to_owned(), partition_key_value());
    Request::from(PutItemInput { table_name: COLLECTION_TABLE.to_owned(), item, ..PutItemInput::default() })
}

/// The first page of a Scan of the table of [`create_collection_table`].
pub fn scan_page(mode: ReadMode) -> Request {
    let values = mode.values();
    Request::from(ScanInput {
        table_name: COLLECTION_TABLE.to_owned(),
        filter_expression: mode.filter(),
        select: mode.select(),
        expression_attribute_values: (!values.is_empty()).then_some(values),
        ..ScanInput::default()
    })
}

/// The first page of a Query of all items in the table of [`create_collection_table`].
pub fn query_page(mode: ReadMode) -> Request {
    let mut values = mode.values();
    values.insert(":shelf".to_owned(), partition_key_value());
    Request::from(QueryInput {
        table_name: COLLECTION_TABLE.to_owned(),
        key_condition_expression: Some("Shelf = :shelf".to_owned()),
        filter_expression: mode.filter(),
        select: mode.select(),
        expression_attribute_values: Some(values),
        ..QueryInput::default()
    })
}

/// TransactWriteItems: puts of these items, each under a condition.
pub fn transact_write(numbers: Range<u32>) -> Request {
    let put_action = |number| TransactWriteItem {
        put: Some(Put {
            item: item(number),
            table_name: TABLE.to_owned(),
            condition_expression: Some("attribute_exists(AlbumId)".to_owned()),
            ..Put::default()
        }),
        ..TransactWriteItem::default()
    };
    Request::from(TransactWriteItemsInput {
        transact_items: numbers.map(put_action).collect(),
        ..TransactWriteItemsInput::default()
    })
}
