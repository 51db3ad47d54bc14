//! SELECT, on a table whose partition `a` has the sort keys 1 to 3. The item of the partition `b` is like the first of
//! them.

use serde_json::{Value, json};

use super::super::{Place, call_for, case, with};
use super::{SPELLINGS, Spelling, typed_members};

fn rows() -> [Value; 4] {
    let first = json!({
        "num": 7, "txt": "pears", "flag": true, "tags": { "SS": ["red", "ripe"] }, "nums": { "NS": ["1", "2"] },
        "seq": ["ripe", 1], "doc": { "num": 7, "seq": [4, 5] }, "opt": "yes", "bin": { "B": "AQI=" }, "lsk": 30,
    });
    [
        with(json!({ "pk": "a", "sk": 1 }), first.clone()),
        json!({
            "pk": "a", "sk": 2, "num": -1.5, "txt": "it's", "flag": false, "tags": { "SS": ["red"] }, "nums": { "NS": ["1"] },
            "seq": [], "doc": { "num": 3 }, "opt": null, "bin": { "B": "/w==" }, "lsk": 20,
        }),
        json!({ "pk": "a", "sk": 3, "num": 700, "txt": "fig" }),
        with(json!({ "pk": "b", "sk": 1 }), first),
    ]
}

/// A condition, its values, and the sort keys for which it holds in the partition `a`.
#[rustfmt::skip]
fn conditions() -> Vec<(&'static str, Value, &'static [usize])> {
    vec![
        ("sk = ?", json!([2]), &[2]),
        ("sk > ?", json!([1]), &[2, 3]),
        ("sk BETWEEN ? AND ?", json!([1, 2]), &[1, 2]),
        ("num = ?", json!([-1.5]), &[2]),
        ("num=?", json!([7]), &[1]),
        ("num = 7e2", json!([]), &[3]),
        ("num = .7e1", json!([]), &[1]),
        ("num <> ?", json!([7]), &[2, 3]),
        ("num < ?", json!([7]), &[2]),
        ("num <= ?", json!([7]), &[1, 2]),
        ("num > ?", json!([7]), &[3]),
        ("num >= ?", json!([7]), &[1, 3]),
        ("num BETWEEN ? AND ?", json!([-2, 7]), &[1, 2]),
        ("num IN [?, ?]", json!([7, 700]), &[1, 3]),
        ("num IN (?, ?, ?)", json!([7, "a", true]), &[1]),
        ("txt = ?", json!(["it's"]), &[2]),
        ("txt > ?", json!(["g"]), &[1, 2]),
        ("txt <> ?", json!(["x AND y = ? OR z"]), &[1, 2, 3]),
        ("flag = ?", json!([false]), &[2]),
        ("bin = ?", json!([{ "B": "AQI=" }]), &[1]),
        ("bin > ?", json!([{ "B": "fw==" }]), &[2]),
        ("tags = ?", json!([{ "SS": ["ripe", "red"] }]), &[1]),
        ("nums = ?", json!([{ "NS": ["1"] }]), &[2]),
        ("seq = ?", json!([["ripe", 1]]), &[1]),
        ("doc = ?", json!([{ "num": 3 }]), &[2]),
        ("opt <> ?", json!(["yes"]), &[2, 3]),
        ("doc.num = ?", json!([3]), &[2]),
        ("seq[1] = ?", json!([1]), &[1]),
        ("doc.seq[1] >= ?", json!([5]), &[1]),
        ("opt IS MISSING", json!([]), &[3]),
        ("opt IS NOT MISSING", json!([]), &[1, 2]),
        ("opt IS STRING", json!([]), &[1]),
        ("flag IS BOOL", json!([]), &[1, 2]),
        ("attribute_exists(opt)", json!([]), &[1, 2]),
        ("attribute_exists(doc.seq)", json!([]), &[1]),
        ("attribute_exists(opt) = TRUE", json!([]), &[1, 2]),
        ("attribute_not_exists(opt)", json!([]), &[3]),
        ("attribute_type(opt, 'NULL')", json!([]), &[2]),
        ("begins_with(txt, ?)", json!(["pe"]), &[1]),
        ("begins_with(bin, ?)", json!([{ "B": "AQ==" }]), &[1]),
        ("contains(txt, ?)", json!(["ar"]), &[1]),
        ("contains(tags, ?)", json!(["ripe"]), &[1]),
        ("contains(nums, ?)", json!([1]), &[1, 2]),
        ("contains(seq, ?)", json!(["ripe"]), &[1]),
        ("size(txt) > ?", json!([3]), &[1, 2]),
        ("size(tags) > ?", json!([1]), &[1]),
        ("NOT num = ?", json!([7]), &[2, 3]),
        ("NOT (num = ?)", json!([7]), &[2, 3]),
        ("NOT num IN [?, ?]", json!([7, 700]), &[2]),
        ("NOT begins_with(txt, ?)", json!(["pe"]), &[2, 3]),
        ("num > ? AND txt = ?", json!([0, "fig"]), &[3]),
        ("num > ?\nAND\ttxt = ?", json!([0, "fig"]), &[3]),
        ("txt <> ? AND num = ?", json!(["Straße", 7]), &[1]),
        ("sk = ?", json!([{ "N": "2.0" }]), &[2]),
        ("(num = ? OR txt = ?)", json!([7, "fig"]), &[1, 3]),
        ("(num = ? OR num < ? AND txt = ?)", json!([700, 8, "pears"]), &[1, 3]),
        ("num BETWEEN ? AND ? AND (txt IN [?] OR flag = ?)", json!([0, 700, "fig", false]), &[3]),
        ("(attribute_not_exists(opt) OR contains(tags, ?))", json!(["ripe"]), &[1, 3]),
    ]
}

/// A statement, its values, and a pattern for its items.
fn statements() -> Vec<(&'static str, Value, Value)> {
    let [first, second, third, other] = rows();
    let item = |it: &Value| json!({ "$item": typed_members(it) });
    let ordered = |rows: &[&Value]| Value::from_iter(rows.iter().map(|it| item(it)));
    let unordered = |rows: &[&Value]| json!({ "$unordered": ordered(rows) });
    let all = unordered(&[&first, &second, &third, &other]);
    let keys = |sort_key, index_key| json!({ "pk": "a", "sk": sort_key, "lsk": index_key });
    #[rustfmt::skip]
    let statements = vec![
        ("SELECT * FROM @", json!([]), all.clone()),
        ("SELECT * FROM @ WHERE pk IN [?, ?]", json!(["a", "b"]), all.clone()),
        ("SELECT * FROM @ WHERE pk = ? OR pk = ?", json!(["a", "b"]), all),
        ("SELECT * FROM @ WHERE num = ?", json!([7]), unordered(&[&first, &other])),
        ("SELECT * FROM @ WHERE pk = ?", json!(["c"]), ordered(&[])),
        ("SELECT * FROM @ WHERE pk = ?", json!(["a"]), ordered(&[&first, &second, &third])),
        ("SELECT * FROM @ WHERE pk = ? ORDER BY sk ASC", json!(["a"]), ordered(&[&first, &second, &third])),
        ("SELECT * FROM @ WHERE pk = ? ORDER BY sk DESC", json!(["a"]), ordered(&[&third, &second, &first])),
        ("SELECT txt, tags FROM @ WHERE pk = ?", json!(["b"]), ordered(&[&json!({ "txt": "pears", "tags": { "SS": ["red", "ripe"] } })])),
        ("SELECT doc.num FROM @ WHERE pk = ?", json!(["b"]), ordered(&[&json!({ "num": 7 })])),
        ("SELECT * FROM @.\"by-lsk\" WHERE pk = ?", json!(["a"]), unordered(&[&keys(2, 20), &keys(1, 30)])),
        ("SELECT * FROM @.\"by-lsk\" WHERE pk = ? AND lsk = ?", json!(["a", 30]), ordered(&[&keys(1, 30)])),
        ("SELECT * FROM @.\"by-lsk\" WHERE pk = ? ORDER BY lsk DESC", json!(["a"]), ordered(&[&keys(1, 30), &keys(2, 20)])),
    ];
    statements
}

/// A step that reads all pages of a statement.
fn select(request: Value, items: &Value) -> Value {
    json!({
        "pages": "ExecuteStatement", "in": with(request, json!({ "ConsistentRead": true })),
        "collect": "/Items", "cursor": "/NextToken", "as_input": "NextToken", "expect": { "body": items },
    })
}

/// The steps that read whole items by their keys, in a batch and in a transaction. The last item does not exist.
fn lookups(spelling: Spelling) -> [Value; 2] {
    let form = "SELECT * FROM @ WHERE pk = ? AND sk = ?";
    let statements = [2, 1, 9].map(|it| spelling.members(form, &[json!("a"), json!(it)]));
    let [first, second, ..] = rows().map(|it| json!({ "Item": { "$item": typed_members(&it) } }));
    let body = json!({ "Responses": [second, first, { "$not": { "Item": { "$any": true } } }] });
    let consistent = statements.clone().map(|it| with(it, json!({ "ConsistentRead": true })));
    [
        call_for("BatchExecuteStatement", json!({ "Statements": consistent }), body.clone()),
        call_for("ExecuteTransaction", json!({ "TransactStatements": statements }), body),
    ]
}

pub(super) fn place() -> Place {
    let list = |values: &Value| values.as_array().cloned().unwrap_or_default();
    let mut steps = Vec::new();
    for (form, values, items) in statements() {
        steps.extend(SPELLINGS.map(|it| select(it.members(form, &list(&values)), &items)));
    }
    let limited = json!({ "Statement": "SELECT sk FROM \"${t}\" WHERE pk = 'a'", "Limit": 1 });
    let sort_keys = |keys: &[usize]| Value::from_iter(keys.iter().map(|it| typed_members(&json!({ "sk": it }))));
    steps.push(select(limited, &sort_keys(&[1, 2, 3])));
    for (condition, values, keys) in conditions() {
        let form = format!("SELECT * FROM @ WHERE pk = 'a' AND {condition}");
        let items = json!({ "$unordered": sort_keys(keys) });
        steps.extend(SPELLINGS.map(|it| select(it.members(&form, &list(&values)), &items)));
    }
    // A form without values has the same request with parameters as with literals.
    steps.dedup();
    steps.extend(SPELLINGS.into_iter().flat_map(lookups));
    let key = |name, kind| json!({ "AttributeName": name, "KeyType": kind });
    let defined = |name, kind| json!({ "AttributeName": name, "AttributeType": kind });
    let table = json!({
        "range": "sk:N", "settle": false, "items": rows().map(|it| typed_members(&it)),
        "with": {
            "AttributeDefinitions": [defined("pk", "S"), defined("sk", "N"), defined("lsk", "N")],
            "LocalSecondaryIndexes": [{
                "IndexName": "by-lsk", "KeySchema": [key("pk", "HASH"), key("lsk", "RANGE")], "Projection": { "ProjectionType": "KEYS_ONLY" },
            }],
        },
    });
    ("select", case(table, steps))
}
