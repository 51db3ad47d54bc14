//! Classifies operations, for retries, the runner of cases and the shrinker alike.

/// What an operation does with a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    ItemWrite,
    /// PartiQL, which may write items.
    Statement,
    ItemRead,
    Listing,
    Description,
    /// Any other operation, known or not, may change something.
    Change,
}

impl Access {
    pub fn of(operation: &str) -> Self {
        match operation {
            "PutItem" | "UpdateItem" | "DeleteItem" | "BatchWriteItem" | "TransactWriteItems" => Self::ItemWrite,
            "ExecuteStatement" | "BatchExecuteStatement" | "ExecuteTransaction" => Self::Statement,
            "GetItem" | "BatchGetItem" | "TransactGetItems" | "Query" | "Scan" => Self::ItemRead,
            _ if operation.starts_with("Describe") || operation.starts_with("Get") => Self::Description,
            _ if operation.starts_with("List") => Self::Listing,
            _ => Self::Change,
        }
    }

    pub fn writes_items(self) -> bool {
        matches!(self, Self::ItemWrite | Self::Statement)
    }

    /// Whether it changes nothing, and so is safe to repeat.
    pub fn is_read(self) -> bool {
        matches!(self, Self::ItemRead | Self::Listing | Self::Description)
    }
}
