//! The order of a Java hash table, in which DynamoDB's messages list names and violations (AWS records 16.6 and 23.2 in
//! `corpus/records`).

/// The number of buckets of a table that was created without a size.
pub const BUCKETS_DEFAULT: usize = 16;

/// The number of buckets for so many entries. A table doubles its buckets whenever it is more than three quarters full.
pub(crate) fn bucket_count(entry_count: usize, initial_count: usize) -> usize {
    let mut count = initial_count;
    while entry_count * 4 > count * 3 {
        count *= 2;
    }
    count
}

/// The bucket of a text: its `String.hashCode`, with the high bits mixed into the low ones as `HashMap` does.
pub(crate) fn bucket(text: &str, bucket_count: usize) -> usize {
    let hash = text.encode_utf16().fold(0_u32, |hash, unit| hash.wrapping_mul(31).wrapping_add(unit.into()));
    (hash ^ (hash >> 16)) as usize % bucket_count
}

/// Formats distinct names as a `HashSet` that has begun with so many buckets prints them: `[sk, pk]`.
pub fn format_set<'a>(names: impl IntoIterator<Item = &'a str>, initial_count: usize) -> String {
    let mut set: Vec<&str> = Vec::new();
    for name in names {
        if !set.contains(&name) {
            set.push(name);
        }
    }
    let count = bucket_count(set.len(), initial_count);
    set.sort_by_key(|name| bucket(name, count));
    format!("[{}]", set.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_listed_in_the_recorded_order() {
        let format = |names: &[&'static str]| format_set(names.iter().copied(), BUCKETS_DEFAULT);
        assert_eq!(format(&["pk", "sk"]), "[sk, pk]");
        assert_eq!(format(&["pk", "lsi_sk"]), "[lsi_sk, pk]");
        assert_eq!(format(&["pk", "pk"]), "[pk]");
        assert_eq!(format(&[]), "[]");
        assert_eq!(format_set(["pk", "alpha", "beta"], 1), "[beta, pk, alpha]");
    }
}
