//! The writes of stories and recovery programs in PartiQL (ITEM-045), and the way back for a service that does not
//! offer it.

use serde_json::{Value, json};

/// A kind of write: its text before and after the quoted table name, and the attributes that its parameters stand for.
type Form = (&'static str, &'static str, &'static str, &'static [&'static str]);

#[rustfmt::skip]
const FORMS: [Form; 3] = [
    ("Put", "INSERT INTO \"", "\" VALUE {'pk': ?, 'sk': ?, 'v': ?, 'x': ?}", &["pk", "sk", "v", "x"]),
    ("Update", "UPDATE \"", "\" SET v = ? SET x = ? WHERE pk = ? AND sk = ?", &["v", "x", "pk", "sk"]),
    ("Delete", "DELETE FROM \"", "\" WHERE pk = ? AND sk = ?", &["pk", "sk"]),
];

/// Statements with literals are for a service that knows little PartiQL, so their update has one clause.
#[rustfmt::skip]
const SHORT_UPDATE: Form = ("Update", "UPDATE \"", "\" SET x = ? WHERE pk = ? AND sk = ?", &["x", "pk", "sk"]);

/// A further condition of an update or a deletion, which no item meets.
const FAILING_CONDITION: &str = " AND absent = 1";

/// The same statement, with a condition that fails. `None` for an INSERT, which has no condition.
pub fn refused(mut statement: Value) -> Option<Value> {
    let text = statement.get_mut("Statement")?;
    let with_condition = text.as_str().filter(|it| !it.starts_with("INSERT"))?;
    *text = format!("{with_condition}{FAILING_CONDITION}").into();
    Some(statement)
}

fn is_refused(statement: &Value) -> bool {
    let text = statement.get("Statement").and_then(Value::as_str);
    text.is_some_and(|it| it.ends_with(FAILING_CONDITION))
}

/// The members `Statement` and `Parameters` of a write. `item` is its result, or the key that it deletes.
pub fn statement(kind: &str, table: &str, item: &Value) -> Option<Value> {
    let (_, start, end, names) = FORMS.iter().find(|it| it.0 == kind)?;
    let parameters = Vec::from_iter(names.iter().map(|it| item.get(it)));
    Some(json!({ "Statement": format!("{start}{table}{end}"), "Parameters": parameters }))
}

/// The TransactWriteItems that has the effect of a story's request in PartiQL. `None` for any other request.
pub fn without_statements(input: &Value) -> Option<Value> {
    let statements = match input.get("Statements").or(input.get("TransactStatements")) {
        Some(list) => list.as_array()?,
        None => std::slice::from_ref(input),
    };
    // A batch goes on without a statement that is refused, whereas that cancels a transaction.
    let is_batch = input.get("Statements").is_some();
    let effective = statements.iter().filter(|it| !(is_batch && is_refused(it)));
    let actions: Option<Vec<_>> = effective.map(action).collect();
    Some(json!({ "TransactItems": actions? }))
}

/// The values that stand in `text` where `form` has question marks.
fn literals(form: &str, text: &str) -> Option<Vec<Value>> {
    let mut parts = form.split('?');
    let mut rest = text.strip_prefix(parts.next()?)?;
    let mut values = Vec::new();
    for part in parts {
        let (value, after) = match rest.strip_prefix('\'') {
            Some(quoted) => {
                let (text, after) = quoted.split_once('\'')?;
                (json!({ "S": text }), after)
            }
            None => {
                let length = rest.bytes().take_while(u8::is_ascii_digit).count();
                let (digits, after) = rest.split_at_checked(length).filter(|_| length > 0)?;
                (json!({ "N": digits }), after)
            }
        };
        values.push(value);
        rest = after.strip_prefix(part)?;
    }
    rest.is_empty().then_some(values)
}

fn action(statement: &Value) -> Option<Value> {
    let text = statement.get("Statement")?.as_str()?;
    let text = text.strip_suffix(FAILING_CONDITION).unwrap_or(text);
    let mut forms = FORMS.iter().chain([&SHORT_UPDATE]);
    forms.find_map(|&(kind, start, end, names)| {
        let rest = text.strip_prefix(start)?;
        let (table, rest) = rest.split_at_checked(rest.find('"')?)?;
        let values = match statement.get("Parameters") {
            Some(parameters) => parameters.as_array().filter(|_| rest == end)?.clone(),
            None => literals(end, rest)?,
        };
        let item = Value::from_iter(names.iter().copied().zip(values));
        let key = json!({ "pk": item.get("pk")?, "sk": item.get("sk")? });
        let mut members = match kind {
            "Put" => json!({ "TableName": table, "Item": item }),
            "Delete" => json!({ "TableName": table, "Key": key }),
            _ => {
                let set = names.iter().filter(|it| key.get(it).is_none());
                let clauses = Vec::from_iter(set.clone().map(|it| format!("{it} = :{it}")));
                let values = set.map(|it| Some((format!(":{it}"), item.get(it)?.clone())));
                json!({
                    "TableName": table,
                    "Key": key,
                    "UpdateExpression": format!("SET {}", clauses.join(", ")),
                    "ExpressionAttributeValues": values.collect::<Option<Value>>()?,
                })
            }
        };
        if is_refused(statement) {
            let condition = json!("attribute_exists(absent)");
            let members = members.as_object_mut()?;
            members.insert("ConditionExpression".to_owned(), condition);
        }
        Some(json!({ kind: members }))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_statement_cancels_a_transaction_and_not_a_batch() {
        let key = json!({ "pk": { "S": "a" }, "sk": { "S": "1" } });
        let deletion = statement("Delete", "t", &key).unwrap();
        let both = json!([deletion, refused(deletion.clone()).unwrap()]);
        let batch = without_statements(&json!({ "Statements": both }));
        assert_eq!(batch, without_statements(&deletion));
        let transaction = without_statements(&json!({ "TransactStatements": both })).unwrap();
        let last = &transaction["TransactItems"][1]["Delete"];
        assert_eq!(last["ConditionExpression"], "attribute_exists(absent)");
        assert_eq!(refused(statement("Put", "t", &key).unwrap()), None);
    }

    #[test]
    fn a_statement_with_literals_has_the_effect_of_one_with_parameters() {
        let item = json!({ "pk": { "S": "a/b" }, "sk": { "S": "1" }, "v": { "N": "12" }, "x": { "S": "a" } });
        let put = json!({ "Statement": "INSERT INTO \"t\" VALUE {'pk': 'a/b', 'sk': '1', 'v': 12, 'x': 'a'}" });
        assert_eq!(without_statements(&put), without_statements(&statement("Put", "t", &item).unwrap()));
        let text = "UPDATE \"t\" SET x = 'a' WHERE pk = 'a/b' AND sk = '1'";
        let update = json!({ "Statement": text });
        let members = &without_statements(&update).unwrap()["TransactItems"][0]["Update"];
        assert_eq!(members["UpdateExpression"], "SET x = :x");
        let other = json!({ "Statement": format!("{text} RETURNING ALL OLD *") });
        assert_eq!(without_statements(&other), None);
    }
}
