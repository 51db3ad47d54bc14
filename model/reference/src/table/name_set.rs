//! Formats sets of names for error messages.

/// Formats distinct names in the iteration order of a Java `HashSet`, as DynamoDB does: `[sk, pk]` (AWS record 16.6 in
/// `corpus/records`).
pub(crate) fn format_name_set<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let mut set: Vec<&str> = Vec::new();
    for name in names {
        if !set.contains(&name) {
            set.push(name);
        }
    }
    // A Java hash table starts with 16 buckets and doubles them whenever it is more than three quarters full.
    let mut buckets = 16;
    while set.len() * 4 > buckets * 3 {
        buckets *= 2;
    }
    set.sort_by_key(|name| java_hash(name) as usize % buckets);
    format!("[{}]", set.join(", "))
}

/// Java's `String.hashCode`, with the high bits mixed into the low ones as `HashMap` does.
fn java_hash(text: &str) -> u32 {
    let hash = text.encode_utf16().fold(0_u32, |hash, unit| {
        hash.wrapping_mul(31).wrapping_add(unit.into())
    });
    hash ^ (hash >> 16)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_listed_in_the_recorded_order() {
        assert_eq!(format_name_set(["pk", "sk"]), "[sk, pk]");
        assert_eq!(format_name_set(["pk", "lsi_sk"]), "[lsi_sk, pk]");
        assert_eq!(format_name_set(["pk", "pk"]), "[pk]");
        assert_eq!(format_name_set([]), "[]");
    }
}
