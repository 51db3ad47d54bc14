//! Says what the keys of the wrong items have in common.
//!
//! In a fixed scenario, the partition key `second/batch-delete-arn/bytes` says when and how its item was written, and
//! what it holds. So a word that only the wrong keys have points at the defect:
//!
//! ```text
//! 6 items are wrong: those that have "batch" in their keys
//! ```

use std::collections::BTreeSet;

use lookback_findings::finding::Mismatch;
use lookback_findings::json::Json;
use serde_json::Value;

use super::wrong::Wrong;

/// Fewer keys often share a word by chance.
const KEYS_PER_WORD_MIN: usize = 3;

pub(super) struct KeyPattern {
    pub sentence: String,
    /// Whether the sentence is more than a count.
    pub names_cause: bool,
}

/// `expected` has items, or the records of an incremental export. `None` unless their keys are those of a scenario.
pub(super) fn of(expected: &[Value], wrongs: &[&Wrong]) -> Option<KeyPattern> {
    let expected = Vec::from_iter(expected.iter().filter_map(partition_key));
    let wrong = Vec::from_iter(wrongs.iter().filter_map(|it| partition_key(&it.key)));
    if !expected.first()?.contains('/') || wrong.is_empty() {
        return None;
    }
    if wrong.len() == expected.len() && wrongs.iter().all(|it| it.mismatch == Mismatch::Missing) {
        return Some(KeyPattern { sentence: "every item is missing".to_owned(), names_cause: true });
    }
    Some(pattern(&expected, &wrong))
}

fn pattern(expected: &[&str], wrong: &[&str]) -> KeyPattern {
    let count = wrong.len();
    let right = Vec::from_iter(expected.iter().filter(|key| !wrong.contains(key)).map(|key| words(key)));
    let common = wrong.iter().map(|key| words(key)).reduce(|one, other| &one & &other).unwrap_or_default();
    // A defect may last for several rounds of writes, which the first parts of the keys name.
    let rounds = BTreeSet::from_iter(wrong.iter().filter_map(|key| key.split('/').next()));
    let candidates = common.into_iter().map(|word| BTreeSet::from([word])).chain([rounds]);
    let counted = candidates.map(|words| (right.iter().filter(|it| !it.is_disjoint(&words)).count(), words));
    let telling =
        counted.filter(|(right_count, words)| count >= KEYS_PER_WORD_MIN * words.len() && *right_count < count);
    let Some((right_count, words)) = telling.min() else {
        let sentence = if count == 1 { "1 item is wrong".to_owned() } else { format!("{count} items are wrong") };
        return KeyPattern { sentence, names_cause: false };
    };
    let words = Vec::from_iter(words.iter().map(|word| format!("\"{word}\""))).join(" or ");
    let sentence = match right_count {
        0 => format!("{count} items are wrong: those that have {words} in their keys"),
        _ => format!("{count} items are wrong, of the {} that have {words} in their keys", count + right_count),
    };
    KeyPattern { sentence, names_cause: true }
}

fn partition_key(item_or_record: &Value) -> Option<&str> {
    item_or_record.get("keys").unwrap_or(item_or_record).text("/pk/S")
}

/// The parts of a key, and the words of each part.
fn words(key: &str) -> BTreeSet<&str> {
    key.split('/').chain(key.split(['/', '-'])).filter(|it| !it.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::pattern;

    const KEYS: [&str; 6] =
        ["a/put/text", "a/batch-put/sets", "a/batch-delete/text", "b/put/sets", "b/batch-put/bytes", "b/set/bytes"];

    #[test]
    fn a_word_of_only_the_wrong_keys_is_named() {
        let found = pattern(&KEYS, &[KEYS[1], KEYS[2], KEYS[4]]);
        assert_eq!(found.sentence, r#"3 items are wrong: those that have "batch" in their keys"#);
        assert!(found.names_cause);
    }

    #[test]
    fn few_keys_and_unrelated_keys_are_only_counted() {
        for wrong in [&[KEYS[4], KEYS[5]][..], &[KEYS[0], KEYS[3], KEYS[5]]] {
            let found = pattern(&KEYS, wrong);
            assert_eq!(found.sentence, format!("{} items are wrong", wrong.len()));
            assert!(!found.names_cause);
        }
    }
}
