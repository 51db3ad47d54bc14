//! Accessors for a table description, the `Table` of a DescribeTable response.

use serde_json::Value;

use crate::json::JsonPointerExt;

/// A member that the drill adds to a source table's description if the backup does not record the table's features
/// (indexes, stream, time to live and encryption). A SYSTEM backup is such a case (SYSTEM-BACKUP-011).
pub const FEATURES_UNKNOWN: &str = "lookback:features-unknown";

/// The global and local indexes of a table's description.
pub fn indexes(table: &Value) -> impl Iterator<Item = &Value> {
    global_indexes(table).chain(table.list("/LocalSecondaryIndexes"))
}

pub fn global_indexes(table: &Value) -> impl Iterator<Item = &Value> {
    table.list("/GlobalSecondaryIndexes").iter()
}

pub fn find_global_index<'t>(table: &'t Value, name: &str) -> Option<&'t Value> {
    global_indexes(table).find(|index| index.text("/IndexName") == name)
}

/// The vector indexes of a table's description. The drill compares their definitions, but cannot read them.
pub fn vectors(table: &Value) -> &[Value] {
    table.list("/VectorIndexes")
}

pub fn is_index_building(index: &Value) -> bool {
    index.text("/IndexStatus") == "CREATING" || index.at("/Backfilling") == true
}

/// Whether the drill can read a table and its indexes. It does not read vector indexes.
pub fn is_readable(table: &Value) -> bool {
    table.text("/TableStatus") == "ACTIVE" && !indexes(table).any(is_index_building)
}

/// Whether a table or one of its indexes is still being built.
pub fn is_building(table: &Value) -> bool {
    matches!(table.text("/TableStatus"), "CREATING" | "UPDATING")
        || indexes(table).chain(vectors(table)).any(is_index_building)
}

/// Distinguishes a table from others of the same name: its TableId, or else its ARN and creation time.
pub fn identity(table: &Value) -> String {
    match table.text("/TableId") {
        "" => format!("{} of {}", table.text("/TableArn"), table.at("/CreationDateTime")),
        id => id.to_owned(),
    }
}
