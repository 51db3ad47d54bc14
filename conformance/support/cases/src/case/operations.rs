//! The operations of DynamoDB, API version 2012-08-10.

pub use lookback_protocol::wire::{
    OPERATION_NAMES as OPERATIONS, is_known_operation_name as is_known,
};

/// What an operation does with a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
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
            "PutItem" | "UpdateItem" | "DeleteItem" | "BatchWriteItem" | "TransactWriteItems" => {
                Self::ItemWrite
            }
            "ExecuteStatement" | "BatchExecuteStatement" | "ExecuteTransaction" => Self::Statement,
            "GetItem" | "BatchGetItem" | "TransactGetItems" | "Query" | "Scan" => Self::ItemRead,
            "GetResourcePolicy" => Self::Description,
            _ if operation.starts_with("Describe") => Self::Description,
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

/// The known operation whose name is most similar to `name`, as a suggestion for a typo.
pub fn nearest(name: &str) -> &'static str {
    OPERATIONS
        .into_iter()
        .min_by_key(|operation| distance(operation, name))
        .unwrap_or_default()
}

/// The Levenshtein distance between two names.
pub fn distance(left: &str, right: &str) -> usize {
    strsim::levenshtein(left, right)
}

#[cfg(test)]
mod tests {
    use super::{Access, OPERATIONS};

    #[test]
    fn no_operation_on_items_and_no_read_counts_as_another_change() {
        for name in OPERATIONS {
            let is_special = ["Item", "Execute", "Get"].iter().any(|it| name.contains(it));
            assert!(!is_special || Access::of(name) != Access::Change, "{name}");
        }
    }

    #[test]
    fn a_misspelt_name_gets_a_suggestion() {
        assert!(!super::is_known("CreateBakcup"));
        assert_eq!(super::nearest("CreateBakcup"), "CreateBackup");
    }
}
