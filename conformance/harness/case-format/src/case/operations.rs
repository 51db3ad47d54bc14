//! The operations of DynamoDB, API version 2012-08-10.

pub use lookback_client::access::Access;
pub use lookback_protocol::wire::{OPERATION_NAMES as OPERATIONS, is_known_operation_name as is_known};

/// The known operation whose name is most similar to `name`, as a suggestion for a typo.
pub fn nearest(name: &str) -> &'static str {
    OPERATIONS.into_iter().min_by_key(|operation| distance(operation, name)).unwrap_or_default()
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
        // An operation that starts a job, such as StartBulkPutItems, has no items in its request.
        for name in OPERATIONS.into_iter().filter(|it| !it.starts_with("Start")) {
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
