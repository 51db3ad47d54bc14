//! Expressions with one fault each. The table is empty, so a service that finds a fault only while it reads an item
//! shows.

use serde_json::{Value, json};

use super::spelling::Spelling;
use super::{Place, call, case, number, object, transaction, with};

/// The longest expression, in bytes.
const BYTES_MAX: usize = 4_096;
/// The most operands of IN.
const OPERANDS_MAX: usize = 100;
/// The most levels of a document.
const LEVELS_MAX: usize = 32;

const NAMES: &str = "ExpressionAttributeNames";
const VALUES: &str = "ExpressionAttributeValues";

/// A kind of expression.
struct Grammar {
    /// A valid form with the path `$`, and one with the value `:n1` if the grammar has values.
    with_path: &'static str,
    with_value: Option<&'static str>,
    /// The forms that only this grammar forbids.
    faults: &'static [&'static str],
}

const CONDITION: Grammar = Grammar {
    with_path: "attribute_exists($)",
    with_value: Some("num <> :n1"),
    faults: &[
        "num",
        "num =",
        "num == :n1",
        "(num = :n1",
        "((num = :n1))",
        "num = :n1 AND",
        "num = num",
        "num < :la",
        "num BETWEEN :n7 AND :n1",
        "num BETWEEN :n1 AND :sa",
        "num IN ()",
        "size(num)",
        "unknown(num)",
        "BEGINS_WITH(txt, :sa)",
        "begins_with(txt, :n1)",
        "contains(txt, txt)",
        "attribute_type(num, :sX)",
        "attribute_exists(:n1)",
        "attribute_exists(num, txt)",
        "if_not_exists(num, :n1)",
    ],
};

const UPDATE: Grammar = Grammar {
    with_path: "REMOVE $",
    with_value: Some("SET num = :n1"),
    faults: &[
        "num = :n1",
        "CLEAR num",
        "SET num",
        "SET num = :n1,",
        "SET num = :n1 SET txt = :n1",
        "SET num = :n1, num = :n7",
        "SET doc = :n1 REMOVE doc.num",
        "SET doc.num = :n1, doc[0] = :n1",
        "SET num = :n1 + :n1 + :n1",
        "SET num = :sa + :n1",
        "SET num = ((:n1))",
        "SET num = size(txt)",
        "SET num = if_not_exists(:n1, :n1)",
        "SET seq = list_append(:n1, :la)",
        "SET sk = :sb",
        "REMOVE pk",
        "ADD num txt",
        "ADD txt :sa",
        "DELETE tags :n1",
    ],
};

const KEY_CONDITION: Grammar = Grammar {
    with_path: "pk = :sa AND $ = :sa",
    with_value: None,
    faults: &[
        "sk = :sa",
        "pk < :sa",
        "pk = :n1",
        "pk = :s",
        "pk IN (:sa)",
        "NOT pk = :sa",
        "begins_with(pk, :sa)",
        "((pk = :sa))",
        "pk = :sa OR sk = :sa",
        "pk = :sa AND pk = :sb",
        "pk = :sa AND num = :n1",
        "pk = :sa AND sk = :n1",
        "pk = :sa AND sk <> :sa",
        "pk = :sa AND contains(sk, :sa)",
        "pk = :sa AND sk BETWEEN :sb AND :sa",
        "pk = :sa AND sk > :sa AND sk < :sc",
    ],
};

const PROJECTION: Grammar = Grammar {
    with_path: "$",
    with_value: None,
    faults: &["num,", "num txt", "num, num", "doc, doc.num", "doc.num, doc[0]", "size(num)"],
};

impl Grammar {
    /// The members of each faulty request, which has the expression as `member` and the valid expressions `beside` it.
    fn requests(&self, member: &str, beside: &[(&str, &str)]) -> Vec<Value> {
        let request = |form: &str| Spelling::Plain.members(&[beside, &[(member, form)]].concat());
        // The table's sort key is the only path that a key condition takes, and no update does.
        let path = if member == "KeyConditionExpression" { "sk" } else { "num" };
        let valid = self.with_path.replace('$', path);
        let paths = ["status", "doc.status", "seq[a]", "doc..num", "#undefined", "!num"];
        let mut forms = Vec::from(paths.map(|it| self.with_path.replace('$', it)));
        forms.extend([String::new(), format!("{valid} !"), format!("{valid:0$}", BYTES_MAX + 1)]);
        forms.extend(self.faults.iter().map(|it| (*it).to_owned()));
        if member.starts_with("Condition") || member.starts_with("Filter") {
            forms.push(format!("num IN ({})", [":n1"; OPERANDS_MAX + 1].join(", ")));
        }
        let mut requests = Vec::from_iter(forms.iter().map(|it| request(it)));
        let names = [json!({}), json!({ "#unused": "num" })];
        requests.extend(names.map(|it| with(request(&valid), json!({ NAMES: it }))));
        let Some(form) = self.with_value else {
            return requests;
        };
        // UpdateItem accepts one level more than an item may have (record 24.2).
        let deep = (0..=LEVELS_MAX).fold(json!({ "L": [] }), |inner, _| json!({ "L": [inner] }));
        let values = [
            (":unused", number(1)),
            (":n1", Value::Null),
            (":n1", json!({})),
            (":n1", json!({ "N": "one" })),
            (":n1", json!({ "SS": [] })),
            (":n1", json!({ "NS": ["1", "1.0"] })),
            (":n1", deep),
        ];
        requests.extend(values.map(|(placeholder, value)| {
            let mut request = request(form);
            if let Some(Value::Object(values)) = request.get_mut(VALUES) {
                values.insert(placeholder.to_owned(), value);
                values.retain(|_, it| !it.is_null());
            }
            request
        }));
        requests.push(with(request(&valid), json!({ VALUES: {} })));
        requests
    }
}

pub(super) fn places() -> Vec<Place> {
    let (table, key) = (json!({ "TableName": "${t}" }), json!({ "pk": { "S": "a" }, "sk": { "S": "a" } }));
    let of_key = with(table.clone(), json!({ "Key": key }));
    let partition = [("KeyConditionExpression", "pk = :sa")];
    let conditions = |beside| CONDITION.requests("ConditionExpression", beside);
    let filters = |beside| CONDITION.requests("FilterExpression", beside);
    let projections = |beside| PROJECTION.requests("ProjectionExpression", beside);
    let updates = UPDATE.requests("UpdateExpression", &[]);
    let plain = |operation: &str, subject: &Value, requests: &[Vec<Value>]| {
        let request = |members| with(subject.clone(), members);
        Vec::from_iter(requests.concat().into_iter().map(|it| step(operation, request(it))))
    };
    let in_transaction = |operation: &str, action: &str, requests: Vec<Value>| {
        let request = |it| transaction([(action, with(of_key.clone(), it))]);
        Vec::from_iter(requests.into_iter().map(|it| step(operation, request(it))))
    };
    let batch = |members| {
        let keys = with(members, json!({ "Keys": [key] }));
        step("BatchGetItem", json!({ "RequestItems": { "${t}": keys } }))
    };
    let item = with(table.clone(), json!({ "Item": key }));
    let key_conditions = KEY_CONDITION.requests("KeyConditionExpression", &[]);
    let places = [
        ("put", plain("PutItem", &item, &[conditions(&[])])),
        ("update", plain("UpdateItem", &of_key, std::slice::from_ref(&updates))),
        ("conditional-update", plain("UpdateItem", &of_key, &[conditions(&[("UpdateExpression", "REMOVE txt")])])),
        ("delete", plain("DeleteItem", &of_key, &[conditions(&[])])),
        ("transaction-check", in_transaction("TransactWriteItems", "ConditionCheck", conditions(&[]))),
        ("transaction-update", in_transaction("TransactWriteItems", "Update", updates)),
        ("transaction-get", in_transaction("TransactGetItems", "Get", projections(&[]))),
        ("get", plain("GetItem", &of_key, &[projections(&[])])),
        ("batch", projections(&[]).into_iter().map(batch).collect()),
        ("scan", plain("Scan", &table, &[filters(&[]), projections(&[])])),
        ("query", plain("Query", &table, &[key_conditions, filters(&partition), projections(&partition)])),
    ];
    let table = json!({ "range": "sk:S", "settle": false });
    Vec::from(places.map(|(name, steps)| (name, case(table.clone(), steps))))
}

fn step(operation: &str, request: Value) -> Value {
    let invalid = json!({ "error": "ValidationException" });
    // Which faults of a transaction are the reason of one action is the subject of other cases.
    let cancelled = json!({
        "error": "TransactionCanceledException",
        "body": { "CancellationReasons": [{ "Code": "ValidationError" }] },
    });
    let expectation = match operation.starts_with("Transact") {
        true => json!({ "any_of": [invalid, cancelled] }),
        false => invalid,
    };
    with(call(operation, request), object([("expect", expectation)]))
}
