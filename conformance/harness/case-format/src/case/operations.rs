//! The operations of DynamoDB, API version 2012-08-10.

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
    #[test]
    fn a_misspelt_name_gets_a_suggestion() {
        assert!(!super::is_known("CreateBakcup"));
        assert_eq!(super::nearest("CreateBakcup"), "CreateBackup");
    }
}
