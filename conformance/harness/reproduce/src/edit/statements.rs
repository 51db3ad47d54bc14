//! PartiQL, which the reference model lacks: the statements that have an equivalent, and simpler ones.

use serde_json::{Value, json};

use super::{Edit, replace};
use crate::json::Json;
use crate::sequence::Sequence;

/// The table and the attributes of an INSERT whose values are all parameters.
fn insertion(input: &Value) -> Option<(&str, Vec<(&str, &Value)>)> {
    let rest = input.text("Statement")?.strip_prefix("INSERT INTO \"")?;
    let (table, fields) = rest.strip_suffix('}')?.split_once("\" VALUE {")?;
    let names = fields.split(", ").map(|it| {
        let name = it.strip_prefix('\'')?.strip_suffix("': ?")?;
        (!name.contains('\'')).then_some(name)
    });
    let (names, values) = (names.collect::<Option<Vec<_>>>()?, input.list("Parameters"));
    (names.len() == values.len()).then(|| (table, names.into_iter().zip(values).collect()))
}

/// The TransactWriteItems with the effect of a request's generated statements.
pub fn as_transaction(input: &Value) -> Option<Value> {
    let Some((table, attributes)) = insertion(input) else {
        return lookback_traffic::story::without_statements(input);
    };
    let item = Value::from_iter(attributes.into_iter().map(|(name, it)| (name, it.clone())));
    Some(json!({ "TransactItems": [{ "Put": { "TableName": table, "Item": item } }] }))
}

/// Leaves an attribute out of an INSERT, or gives it the plainest value.
pub fn shorter(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        let Some((table, attributes)) = insertion(step.input()) else {
            continue;
        };
        let plain = json!({ "S": "a" });
        for (index, (name, _)) in attributes.iter().enumerate() {
            for replacement in [None, Some((*name, &plain))] {
                let mut rest = attributes.clone();
                rest.splice(index..=index, replacement);
                let fields = Vec::from_iter(rest.iter().map(|it| format!("'{}': ?", it.0)));
                let text = format!("INSERT INTO \"{table}\" VALUE {{{}}}", fields.join(", "));
                let values = Vec::from_iter(rest.iter().map(|it| it.1));
                let input = json!({ "Statement": text, "Parameters": values });
                let mut shorter = step.clone();
                shorter.change_call(|it| it.input = input);
                edits.push(replace(position, shorter));
            }
        }
    }
    edits
}
