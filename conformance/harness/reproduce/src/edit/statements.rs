//! Simplifies PartiQL statements for the shrinker, and translates them into transactions for the reference model, which
//! lacks PartiQL.
//!
//! [`shorter`] is a shrinking pass. [`as_transaction`] is called by `oracle::model` and by `edit::requests`. Neither
//! parses PartiQL in general: they know only the forms that Lookback's own generators write.

use lookback_sequence::json::Json;
use lookback_sequence::sequence::Sequence;
use serde_json::{Value, json};

use super::{Edit, replace_step};

/// An INSERT whose values are all parameters, such as `INSERT INTO "music" VALUE {'pk': ?, 'v': ?}`.
#[derive(Clone)]
struct Insert<'a> {
    table: &'a str,
    attributes: Vec<(&'a str, &'a Value)>,
}

impl<'a> Insert<'a> {
    /// Reads the input of an ExecuteStatement, if it has exactly the form that [`Insert::input`] writes.
    fn parse(input: &'a Value) -> Option<Self> {
        let rest = input.text("Statement")?.strip_prefix("INSERT INTO \"")?;
        let (table, fields) = rest.strip_suffix('}')?.split_once("\" VALUE {")?;
        let mut names = Vec::new();
        for field in fields.split(", ") {
            let name = field.strip_prefix('\'')?.strip_suffix("': ?")?;
            if name.contains('\'') {
                return None;
            }
            names.push(name);
        }
        let values = input.list("Parameters");
        if names.len() != values.len() {
            return None;
        }
        let attributes = names.into_iter().zip(values).collect();
        Some(Self { table, attributes })
    }

    /// The input of the ExecuteStatement that makes this insert.
    fn input(&self) -> Value {
        let (names, values): (Vec<&str>, Vec<&Value>) = self.attributes.iter().copied().unzip();
        let fields = Vec::from_iter(names.iter().map(|name| format!("'{name}': ?"))).join(", ");
        let statement = format!("INSERT INTO \"{}\" VALUE {{{fields}}}", self.table);
        json!({ "Statement": statement, "Parameters": values })
    }
}

/// The input of a TransactWriteItems that has the same effect as the PartiQL request `input`. `None` if its statements
/// are not of a known form.
pub fn as_transaction(input: &Value) -> Option<Value> {
    let Some(Insert { table, attributes }) = Insert::parse(input) else {
        // The generator of traffic writes all other statements, and knows their effect.
        return lookback_traffic::statements::without_statements(input);
    };
    let item = Value::from_iter(attributes.into_iter().map(|(name, it)| (name, it.clone())));
    Some(json!({ "TransactItems": [{ "Put": { "TableName": table, "Item": item } }] }))
}

/// For each attribute of an INSERT, one edit that leaves it out, and one that gives it the value `a`.
pub fn shorter(sequence: &Sequence) -> Vec<Edit> {
    let simplest_value = json!({ "S": "a" });
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        let Some(insert) = Insert::parse(step.input()) else {
            continue;
        };
        for (index, (name, _)) in insert.attributes.iter().enumerate() {
            let mut without_attribute = insert.clone();
            without_attribute.attributes.remove(index);
            let mut with_simplest_value = without_attribute.clone();
            with_simplest_value.attributes.insert(index, (*name, &simplest_value));

            for shorter in [without_attribute, with_simplest_value] {
                let mut edited = step.clone();
                edited.change_call(|call| call.input = shorter.input());
                edits.push(replace_step(position, edited));
            }
        }
    }
    edits
}
