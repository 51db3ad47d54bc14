//! Projection expressions, on one item.

use serde_json::{Value, json};

use super::path::project;
use super::spelling::Spelling;
use super::{Place, call_for, case, number, transaction, with};

/// Each kind of path twice, so that the two paths of a form do not overlap. Nothing is called `gone`.
const PATHS: [[&str; 2]; 8] = [
    ["pk", "sk"],
    ["num0", "num1"],
    ["doc.num0", "doc.num1"],
    ["doc.deep.num0", "doc.deep.num1"],
    ["seq[0]", "seq[2]"],
    ["docs[0].num0", "docs[0].num1"],
    ["docs[1].num0", "docs[1].num1"],
    ["gone", "doc.gone"],
];

fn key() -> Value {
    json!({ "pk": { "S": "a" }, "sk": { "S": "b" } })
}

fn item() -> Value {
    let numbers = |from| json!({ "num0": number(from), "num1": number(from + 1) });
    let documents = json!({
        "doc": { "M": with(numbers(2), json!({ "deep": { "M": numbers(4) } })) },
        "seq": { "L": ([6, 7, 8].map(number)) },
        "docs": { "L": [{ "M": numbers(10) }, { "M": numbers(12) }] },
    });
    with(with(key(), numbers(0)), documents)
}

/// Each form that names a part of the item, with that part.
fn forms() -> Vec<(String, Value)> {
    let (item, single) = (item(), PATHS.map(|[it, _]| vec![it]));
    let pairs = PATHS.iter().flat_map(|[first, _]| PATHS.map(|[_, second]| vec![*first, second]));
    let forms = single.into_iter().chain(pairs);
    Vec::from_iter(forms.filter_map(|paths| Some((paths.join(", "), project(&item, &paths)?))))
}

/// The step of a place, from the members of its expressions and the pattern of its item.
type Read = fn(Value, Value) -> Value;

fn strong(members: Value) -> Value {
    with(members, json!({ "TableName": "${t}", "ConsistentRead": true }))
}

const READS: [(&str, Read); 5] = [
    ("get", |members, item| {
        let request = with(strong(members), json!({ "Key": key() }));
        call_for("GetItem", request, json!({ "Item": item }))
    }),
    ("batch", |members, item| {
        let keys = with(members, json!({ "Keys": [key()], "ConsistentRead": true }));
        let request = json!({ "RequestItems": { "${t}": keys } });
        call_for("BatchGetItem", request, json!({ "Responses": { "$exactly": { "${t}": [item] } } }))
    }),
    ("transaction", |members, item| {
        let get = with(members, json!({ "TableName": "${t}", "Key": key() }));
        let request = transaction([("Get", get)]);
        call_for("TransactGetItems", request, json!({ "Responses": [{ "Item": item }] }))
    }),
    ("scan", |members, item| call_for("Scan", strong(members), json!({ "Items": [item] }))),
    ("query", |members, item| call_for("Query", strong(members), json!({ "Items": [item] }))),
];

pub(super) fn places() -> Vec<Place> {
    let forms = forms();
    Vec::from_iter(READS.into_iter().enumerate().map(|(offset, (name, read))| {
        let steps = forms.iter().zip(offset..).map(|((form, part), turn)| {
            let partition = (name == "query").then_some(("KeyConditionExpression", "pk = :sa"));
            let expressions = partition.into_iter().chain([("ProjectionExpression", form.as_str())]);
            let members = Spelling::in_turn(turn).members(&Vec::from_iter(expressions));
            read(members, json!({ "$item": part }))
        });
        let table = json!({ "range": "sk:S", "settle": false, "items": [item()] });
        (name, case(table, steps))
    }))
}
