//! A three-way merge of JSON, for two runs that update the same file of expectations (known failures) concurrently.

use serde_json::Value;

/// The text of `ours`, plus what another run has changed between `base` and `theirs`. `None` stands for a file that
/// does not exist.
///
/// # Errors
/// One of the texts is not JSON.
pub fn merged(base: Option<&str>, ours: &str, theirs: Option<&str>) -> serde_json::Result<String> {
    let Some(theirs) = theirs.filter(|it| Some(*it) != base) else {
        return Ok(ours.to_owned());
    };
    let base = base.map(str::parse).transpose()?.unwrap_or_default();
    Ok(format!("{:#}\n", merge(&base, &ours.parse()?, &theirs.parse()?)))
}

/// Null stands for an absent member, and an array for a set. Where both have changed a value, ours holds.
fn merge(base: &Value, ours: &Value, theirs: &Value) -> Value {
    match (ours, theirs) {
        _ if ours == base => theirs.clone(),
        (Value::Object(our_members), Value::Object(their_members)) => {
            let members = our_members.keys().chain(their_members.keys()).map(|name| {
                let [base, ours, theirs] = [base, ours, theirs].map(|it| it.get(name).unwrap_or(&Value::Null));
                (name.clone(), merge(base, ours, theirs))
            });
            Value::Object(members.filter(|(_, value)| !value.is_null()).collect())
        }
        (Value::Array(ours), Value::Array(theirs)) => {
            let is_old = |entry: &Value| base.as_array().is_some_and(|it| it.contains(entry));
            let kept = ours.iter().filter(|it| theirs.contains(it) || !is_old(it));
            let added = theirs.iter().filter(|it| !ours.contains(it) && !is_old(it));
            let mut entries = Vec::from_iter(kept.chain(added).cloned());
            entries.sort_by_key(Value::to_string);
            entries.into()
        }
        _ => ours.clone(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_additions_and_removals_of_both_runs_hold() {
        let file = |seed: u8, causes: &str| {
            let causes = Vec::from_iter(causes.split(' '));
            let tiers = Value::from_iter(causes.iter().map(|it| (*it, "data")));
            format!("{:#}\n", json!({ "seed": seed, "causes": causes, "items": tiers }))
        };
        let (base, ours, theirs) = (file(1, "a b c"), file(2, "a b e"), file(3, "a c d"));
        assert_eq!(merged(Some(&base), &ours, Some(&theirs)).unwrap(), file(2, "a d e"));
        assert_eq!(merged(None, &ours, Some(&theirs)).unwrap(), file(2, "a b c d e"));
        assert_eq!(merged(Some(&base), &ours, Some(&base)).unwrap(), ours);
        merged(Some(&base), &ours, Some("<<<<<<< a conflict")).unwrap_err();
    }
}
