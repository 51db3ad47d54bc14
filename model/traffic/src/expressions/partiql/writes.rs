//! INSERT, UPDATE and DELETE: alone, in a batch and in a transaction. Each has an item of its own, which GetItem reads
//! afterwards.

use serde_json::{Value, json};

use super::super::path::assign;
use super::super::{Place, call, call_for, case, with};
use super::{Spelling, typed, typed_members};

/// A statement whose item has the key `KEY`, with that item before and after it.
struct Write {
    form: String,
    values: Value,
    before: Option<Value>,
    after: Option<Value>,
}

fn attributes() -> Value {
    typed_members(&json!({
        "num": 5, "txt": "old", "flag": true, "seq": [4, 5, 6], "doc": { "num": 5, "sub": { "num": 5 } },
        "tags": { "SS": ["red", "ripe"] }, "nums": { "NS": ["1", "2"] },
    }))
}

/// A value of each type, and texts that look like parts of a statement.
#[rustfmt::skip]
fn values() -> Vec<Value> {
    vec![
        json!(7), json!(-0.25), json!({ "N": "12345678901234567890123456789012345678" }), json!(true), json!(null),
        json!("it's"), json!(""), json!("é😀"), json!("a, b = ? WHERE c AND {d: [e]} SET \"f\""), json!({ "B": "AQI=" }),
        json!("a returning guest may remove it from where it is set"),
        json!([1, "a", true]), json!([]), json!({ "a": 1, "b": { "c": ["d"] } }), json!({}),
        json!({ "SS": ["a", "b"] }), json!({ "NS": ["1", "4.5"] }), json!({ "BS": ["AQ=="] }), json!([4, { "SS": ["a"] }]),
    ]
}

/// The actions of an update, their values, and what they assign to paths. The text `gone` stands for a removal.
#[rustfmt::skip]
fn actions() -> Vec<(&'static str, Value, Value)> {
    vec![
        ("SET num=?", json!([7]), json!({ "num": 7 })),
        ("SET num = 7.32e2", json!([]), json!({ "num": 732 })),
        ("SET num = ? SET txt = ?", json!([7, "new"]), json!({ "num": 7, "txt": "new" })),
        ("SET seq = ?, doc = ?", json!([[1, 2], { "a": 1, "b": 2 }]), json!({ "seq": [1, 2], "doc": { "a": 1, "b": 2 } })),
        ("SET num = num + ?", json!([100]), json!({ "num": 105 })),
        ("SET num = num - ?", json!([1]), json!({ "num": 4 })),
        ("SET doc.fresh = ?", json!([[2020]]), json!({ "doc.fresh": [2020] })),
        ("SET doc.sub.num = ?", json!([7]), json!({ "doc.sub.num": 7 })),
        ("SET seq[1] = ?", json!([7]), json!({ "seq[1]": 7 })),
        ("SET seq[9] = ?", json!([7]), json!({ "seq": [4, 5, 6, 7] })),
        ("SET seq = list_append(seq, ?)", json!([[7, "a"]]), json!({ "seq": [4, 5, 6, 7, "a"] })),
        ("SET tags = set_add(tags, ?)", json!([{ "SS": ["red", "sour"] }]), json!({ "tags": { "SS": ["red", "ripe", "sour"] } })),
        ("SET nums = set_add(nums, ?)", json!([{ "NS": ["4.5"] }]), json!({ "nums": { "NS": ["1", "2", "4.5"] } })),
        ("SET fresh = set_add(fresh, ?)", json!([{ "SS": ["a"] }]), json!({ "fresh": { "SS": ["a"] } })),
        ("SET tags = set_delete(tags, ?)", json!([{ "SS": ["red"] }]), json!({ "tags": { "SS": ["ripe"] } })),
        ("SET nums = set_delete(nums, ?)", json!([{ "NS": ["1", "2"] }]), json!({ "nums": "gone" })),
        ("REMOVE txt", json!([]), json!({ "txt": "gone" })),
        ("REMOVE doc.num", json!([]), json!({ "doc.num": "gone" })),
        ("REMOVE seq[1]", json!([]), json!({ "seq[1]": "gone" })),
        ("REMOVE seq[9]", json!([]), json!({})),
        ("REMOVE txt REMOVE flag", json!([]), json!({ "txt": "gone", "flag": "gone" })),
        ("SET num = ? REMOVE txt", json!([7]), json!({ "num": 7, "txt": "gone" })),
        ("REMOVE txt SET num = ?", json!([7]), json!({ "num": 7, "txt": "gone" })),
    ]
}

/// Further conditions that hold for [`attributes`], with their values.
#[rustfmt::skip]
fn conditions() -> [(&'static str, Value); 10] {
    [
        ("num = ?", json!([5])), ("txt <> ?", json!(["new"])), ("tags = ?", json!([{ "SS": ["ripe", "red"] }])),
        ("attribute_exists(flag)", json!([])), ("attribute_not_exists(fresh)", json!([])), ("fresh IS MISSING", json!([])),
        ("flag IS BOOL", json!([])), ("NOT begins_with(txt, ?)", json!(["z"])),
        ("num = 5\nAND\tflag = true", json!([])), ("txt <> ? AND num = 5", json!(["Straße"])),
    ]
}

fn update(actions: &str, condition: &str, values: Value, results: &Value) -> Write {
    let mut after = attributes();
    for (path, result) in results.as_object().into_iter().flatten() {
        assign(&mut after, path, (result != "gone").then(|| typed(result)).as_ref());
    }
    let form = format!("UPDATE @ {actions} WHERE pk = 'KEY'{condition}");
    Write { form, values, before: Some(attributes()), after: Some(after) }
}

fn deletion(condition: &str, values: Value, before: Option<Value>) -> Write {
    let form = format!("DELETE FROM @ WHERE pk = 'KEY'{condition}");
    Write { form, values, before, after: None }
}

fn writes() -> Vec<Write> {
    let mut writes = vec![deletion("", json!([]), Some(attributes())), deletion("", json!([]), None)];
    for value in values() {
        let (values, result) = (json!([value]), json!({ "fresh": value }));
        writes.push(update("SET fresh = ?", "", values.clone(), &result));
        let form = "INSERT INTO @ VALUE {'pk': 'KEY', 'fresh': ?}".to_owned();
        writes.push(Write { form, values, before: None, after: Some(typed_members(&result)) });
    }
    writes.extend(actions().into_iter().map(|(it, values, results)| update(it, "", values, &results)));
    for (condition, values) in conditions() {
        let condition = format!(" AND {condition}");
        writes.push(update("SET num = 7", &condition, values.clone(), &json!({ "num": 7 })));
        writes.push(deletion(&condition, values, Some(attributes())));
    }
    writes
}

/// The writes that return an image of their item, each with the images that it returns.
fn returning() -> Vec<(Write, Value)> {
    let changed = json!({ "num": 7 });
    let set = |image| update("SET num = 7", &format!(" RETURNING {image} *"), json!([]), &changed);
    let whole = |item| with(json!({ "pk": { "S": "KEY" } }), item);
    vec![
        (set("ALL OLD"), whole(attributes())),
        (set("ALL NEW"), whole(with(attributes(), typed_members(&changed)))),
        (set("MODIFIED OLD"), typed_members(&json!({ "num": 5 }))),
        (set("MODIFIED NEW"), typed_members(&changed)),
        (deletion(" RETURNING ALL OLD *", json!([]), Some(attributes())), whole(attributes())),
    ]
}

/// The case of a place, in which `step` sends the members of a statement. With `offset`, each place has another
/// spelling of a form.
fn place(name: &'static str, offset: usize, writes: Vec<(Write, Option<Value>)>, step: fn(Value) -> Value) -> Place {
    let (mut items, mut steps) = (Vec::new(), Vec::new());
    for (turn, (write, image)) in writes.into_iter().enumerate() {
        let text = format!("item-{turn}");
        let key = json!({ "pk": { "S": text } });
        let values = write.values.as_array().cloned().unwrap_or_default();
        let members = Spelling::in_turn(turn + offset).members(&write.form.replace("KEY", &text), &values);
        let mut sent = step(members);
        if let Some(mut image) = image {
            if let Some(image_key) = image.pointer_mut("/pk/S") {
                *image_key = text.into();
            }
            sent = with(sent, json!({ "expect": { "body": { "Items": [{ "$item": image }] } } }));
        }
        let lookup = json!({ "TableName": "${t}", "Key": key, "ConsistentRead": true });
        let body = match write.after {
            Some(item) => json!({ "Item": { "$item": with(item, key.clone()) } }),
            None => json!({ "$not": { "Item": { "$any": true } } }),
        };
        steps.extend([sent, call_for("GetItem", lookup, body)]);
        items.extend(write.before.map(|it| with(it, key)));
    }
    let case = case(json!({ "settle": false, "items": items }), steps);
    // The clause of the case file is about SELECT.
    (name, with(case, json!({ "clauses": ["ITEM-065"] })))
}

pub(super) fn places() -> [Place; 3] {
    let plain = || writes().into_iter().map(|it| (it, None));
    let returning = returning().into_iter().map(|(it, image)| (it, Some(image)));
    [
        place("write", 0, plain().chain(returning).collect(), |it| call("ExecuteStatement", it)),
        place("batch", 1, plain().collect(), |it| call("BatchExecuteStatement", json!({ "Statements": [it] }))),
        place("transaction", 2, plain().collect(), |it| {
            call("ExecuteTransaction", json!({ "TransactStatements": [it] }))
        }),
    ]
}
