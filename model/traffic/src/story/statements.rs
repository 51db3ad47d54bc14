//! The writes of a story in PartiQL (ITEM-045), and the way back for a service that does not offer it.

use serde_json::{Value, json};

/// For each kind of write: its text before and after the quoted table name, and the attributes that its parameters stand for.
#[rustfmt::skip]
const FORMS: [(&str, &str, &str, &[&str]); 3] = [
    ("Put", "INSERT INTO \"", "\" VALUE {'pk': ?, 'sk': ?, 'v': ?, 'x': ?}", &["pk", "sk", "v", "x"]),
    ("Update", "UPDATE \"", "\" SET v = ? SET x = ? WHERE pk = ? AND sk = ?", &["v", "x", "pk", "sk"]),
    ("Delete", "DELETE FROM \"", "\" WHERE pk = ? AND sk = ?", &["pk", "sk"]),
];

/// The members `Statement` and `Parameters` of a write. `item` is its result, or the key that it deletes.
pub(super) fn statement(kind: &str, table: &str, item: &Value) -> Option<Value> {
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
    let actions: Option<Vec<_>> = statements.iter().map(action).collect();
    Some(json!({ "TransactItems": actions? }))
}

fn action(statement: &Value) -> Option<Value> {
    let text = statement.get("Statement")?.as_str()?;
    let parameters = statement.get("Parameters")?.as_array()?;
    FORMS.iter().find_map(|&(kind, start, end, names)| {
        let table = text.strip_prefix(start)?.strip_suffix(end)?;
        let item = Value::from_iter(names.iter().copied().zip(parameters.iter().cloned()));
        let key = json!({ "pk": item.get("pk")?, "sk": item.get("sk")? });
        let members = match kind {
            "Put" => json!({ "TableName": table, "Item": item }),
            "Delete" => json!({ "TableName": table, "Key": key }),
            _ => json!({
                "TableName": table,
                "Key": key,
                "UpdateExpression": "SET v = :v, x = :x",
                "ExpressionAttributeValues": { ":v": item.get("v")?, ":x": item.get("x")? },
            }),
        };
        Some(json!({ kind: members }))
    })
}
