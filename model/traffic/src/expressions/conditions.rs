//! Conditions and filters.
//!
//! A table has eight items, one for each combination of three *variables*. Variable 0 is bit 0 of an item's sort key,
//! and shows in the attributes whose names end with 0. So the items that a filter returns are its whole truth table.

use serde_json::{Map, Value, json};

use super::spelling::Spelling;
use super::{Place, call, call_for, case, in_turn, number, transaction, with};

/// The items for which a condition holds: bit `n` stands for the item with the sort key `n`.
type Truth = u8;

/// For which items each variable is set.
const VARIABLES: [Truth; 3] = [0b1010_1010, 0b1100_1100, 0b1111_0000];

/// The attributes of a variable, in the order in which the list `lst` has them. `opt` is last, because it may be
/// absent.
const ATTRIBUTES: [&str; 5] = ["num", "txt", "tags", "seq", "opt"];

/// Each test of one attribute `$`, and whether it holds where its variable is set. Otherwise it holds where that is not
/// set.
const TESTS: [(&str, &str, bool); 27] = [
    ("num", "$ = :n7", true),
    ("num", "$ <> :n3", true),
    ("num", "$ > :n3", true),
    ("num", "$ >= :n7", true),
    ("num", "$ < :n7", false),
    ("num", "$ <= :n3", false),
    ("num", ":n3 < $", true),
    ("num", "$ > three", true),
    ("num", "$ BETWEEN :n7 AND :n10", true),
    ("num", "$ BETWEEN three AND :n5", false),
    ("num", ":n5 BETWEEN three AND $", true),
    ("num", "$ IN (:n7)", true),
    ("num", "$ IN (:n1, three, :n10)", false),
    ("txt", "begins_with($, :spe)", true),
    ("txt", "contains($, :sar)", true),
    ("txt", "size($) > :n3", true),
    ("txt", ":n5 = size($)", true),
    ("txt", "size($) > three", true),
    ("txt", "size($) BETWEEN :n4 AND :n10", true),
    ("txt", "size($) IN (:n1, :n5)", true),
    ("tags", "contains($, :sripe)", true),
    ("seq", "contains($, :sripe)", true),
    ("seq", "size($) = :n1", true),
    ("opt", "attribute_exists($)", true),
    ("opt", "attribute_not_exists($)", false),
    ("opt", "attribute_type($, :sS)", true),
    ("opt", "$ = :syes", true),
];

/// One production of each syntax, which holds where the variable `$` is set.
const NEIGHBOURS: [&str; 8] = [
    "num$ = :n7",
    "num$ BETWEEN :n7 AND :n10",
    "num$ IN (:n1, :n7)",
    "attribute_exists(opt$)",
    "begins_with(txt$, :spe)",
    ":n3 < size(txt$)",
    "NOT num$ = :n3",
    "(num$ > :n3)",
];

/// Each way to nest one connective in another. Rust's operators have the same precedence.
fn nestings() -> [(&'static str, Truth); 24] {
    let [a, b, c] = VARIABLES;
    [
        ("$0 AND $1 AND $2", a & b & c),
        ("$0 OR $1 OR $2", a | b | c),
        ("$0 AND $1 OR $2", a & b | c),
        ("$0 OR $1 AND $2", a | b & c),
        ("($0 AND $1) AND $2", a & b & c),
        ("$0 AND ($1 AND $2)", a & b & c),
        ("($0 OR $1) OR $2", a | b | c),
        ("$0 OR ($1 OR $2)", a | b | c),
        ("($0 AND $1) OR $2", a & b | c),
        ("$0 OR ($1 AND $2)", a | b & c),
        ("($0 OR $1) AND $2", (a | b) & c),
        ("$0 AND ($1 OR $2)", a & (b | c)),
        ("($0 AND $1)", a & b),
        ("(($0) OR ($1))", a | b),
        ("(($0 OR $1) AND $2)", (a | b) & c),
        ("($0 OR ($1 AND $2))", a | b & c),
        ("($0 AND $1) OR ($1 AND $2)", b & (a | c)),
        ("($0 OR $1) AND ($1 OR $2)", b | a & c),
        ("NOT ($0 AND $1)", !(a & b)),
        ("NOT ($0 OR $1)", !(a | b)),
        ("NOT ($0) AND $1", !a & b),
        ("(NOT $0) OR (NOT ($1))", !a | !b),
        ("NOT (NOT $0)", a),
        ("$0 AND NOT ($1 OR $2)", a & !(b | c)),
    ]
}

fn forms() -> Vec<(String, Truth)> {
    let ([a, b, _], mut forms) = (VARIABLES, Vec::new());
    for (attribute, test, holds_if_set) in TESTS {
        let index = ATTRIBUTES.iter().take_while(|it| **it != attribute).count();
        let paths = ["", "doc.", "docs[1]."].map(|parent| format!("{parent}{attribute}0"));
        for path in paths.into_iter().chain([format!("lst[{index}]")]) {
            forms.push((test.replace('$', &path), if holds_if_set { a } else { !a }));
        }
    }
    for left in NEIGHBOURS.map(|it| it.replace('$', "0")) {
        // DynamoDB rejects doubled parentheses, and no record has NOT twice in a row.
        if !left.starts_with('(') {
            forms.push((format!("({left})"), a));
        }
        if !left.starts_with("NOT") {
            forms.push((format!("NOT {left}"), !a));
        }
        for right in NEIGHBOURS.map(|it| it.replace('$', "1")) {
            forms.push((format!("{left} AND {right}"), a & b));
            forms.push((format!("{left} OR {right}"), a | b));
        }
    }
    for (nesting, truth) in nestings() {
        let test = |text: String, it| text.replace(&format!("${it}"), &format!("num{it} = :n7"));
        forms.push(((0..3).fold(nesting.to_owned(), test), truth));
    }
    forms
}

/// The sort keys of the items for which a condition holds.
fn sort_keys(truth: Truth) -> Vec<usize> {
    (0..8).filter(|it| truth >> it & 1 == 1).collect()
}

fn key(sort_key: usize) -> Value {
    json!({ "pk": { "S": "a" }, "sk": number(sort_key) })
}

fn item(sort_key: usize) -> Value {
    let attributes = |variable: usize| {
        let values = match sort_key >> variable & 1 {
            1 => vec![
                number(7),
                json!({ "S": "pears" }),
                json!({ "SS": ["red", "ripe"] }),
                json!({ "L": [{ "S": "ripe" }] }),
                json!({ "S": "yes" }),
            ],
            _ => vec![number(3), json!({ "S": "fig" }), json!({ "SS": ["red"] }), json!({ "L": [] })],
        };
        let names = ATTRIBUTES.map(|it| format!("{it}{variable}"));
        names.into_iter().zip(values)
    };
    let first = Map::from_iter(attributes(0));
    let documents = json!({
        "three": number(3),
        "doc": { "M": first },
        "docs": { "L": [{ "NULL": true }, { "M": first }] },
        "lst": { "L": Vec::from_iter(attributes(0).map(|(_, value)| value)) },
    });
    let plain = Map::from_iter((0..3).flat_map(attributes));
    with(with(key(sort_key), documents), plain.into())
}

/// The case of a place. `steps` gets a form, its truth and its turn.
fn place((offset, name): (usize, &'static str), steps: impl Fn(&str, Truth, usize) -> Option<Vec<Value>>) -> Place {
    let items = Map::from_iter((0..8).map(|it| (format!("item{it}"), item(it))));
    let table = json!({ "range": "sk:N", "settle": false, "items": Vec::from_iter(items.values()) });
    let forms = forms().into_iter().zip(offset..);
    let rows = forms.filter_map(|((form, truth), turn)| steps(&form, truth, turn));
    (name, case(table, [json!({ "let": items })].into_iter().chain(rows.flatten())))
}

pub(super) fn of_reads() -> Vec<Place> {
    let partition = ("KeyConditionExpression", "pk = :sa");
    let reads = [("scan", "Scan", None), ("query", "Query", Some(partition))];
    let places = reads.into_iter().enumerate();
    Vec::from_iter(places.map(|(offset, (name, operation, key_condition))| {
        place((offset, name), |form, truth, turn| {
            let expressions = key_condition.into_iter().chain([("FilterExpression", form)]);
            let members = Spelling::in_turn(turn).members(&Vec::from_iter(expressions));
            let items = sort_keys(truth).into_iter().map(|it| json!({ "sk": number(it) }));
            let request = with(members, json!({ "TableName": "${t}", "ConsistentRead": true }));
            let body = json!({ "Items": { "$unordered": Vec::from_iter(items) } });
            Some(vec![call_for(operation, request, body)])
        })
    }))
}

/// The request of a conditional write, as an action of a transaction names it. No write changes what a condition reads.
fn write(action: &str, form: &str, sort_key: usize, turn: usize) -> Value {
    let update = (action == "Update").then_some(("UpdateExpression", "SET seen = :n1"));
    let expressions = update.into_iter().chain([("ConditionExpression", form)]);
    let subject = match action {
        "Put" => json!({ "TableName": "${t}", "Item": format!("${{item{sort_key}}}") }),
        _ => json!({ "TableName": "${t}", "Key": key(sort_key) }),
    };
    with(Spelling::in_turn(turn).members(&Vec::from_iter(expressions)), subject)
}

pub(super) fn of_writes() -> Vec<Place> {
    let writes = [("put", "Put"), ("update", "Update"), ("delete", "Delete")];
    let single = writes.into_iter().enumerate().map(|(offset, (name, action))| {
        place((offset, name), |form, truth, turn| {
            let holds = turn % 2 == 0;
            let sort_key = in_turn(&sort_keys(if holds { truth } else { !truth }), turn / 2)?;
            let request = write(action, form, sort_key, turn);
            let step = call(&format!("{action}Item"), request);
            let item = json!({ "TableName": "${t}", "Item": format!("${{item{sort_key}}}") });
            let refusal = json!({ "expect": { "error": "ConditionalCheckFailedException" } });
            Some(match (holds, action) {
                (false, _) => vec![with(step, refusal)],
                (true, "Delete") => vec![step, call("PutItem", item)],
                (true, _) => vec![step],
            })
        })
    });
    // The reasons tell both results, and a cancelled transaction changes nothing.
    let both = place((writes.len(), "transaction"), |form, truth, turn| {
        let action = in_turn(&["ConditionCheck", "Put", "Update", "Delete"], turn + turn / 4)?;
        let member = |truth| {
            let sort_key = in_turn(&sort_keys(truth), turn)?;
            Some((action, write(action, form, sort_key, turn)))
        };
        let reasons = json!([{ "Code": "None" }, { "Code": "ConditionalCheckFailed" }]);
        let step = call("TransactWriteItems", transaction([member(truth)?, member(!truth)?]));
        let cancellation = json!({ "expect": { "error": "TransactionCanceledException", "body": { "CancellationReasons": reasons } } });
        Some(vec![with(step, cancellation)])
    });
    single.chain([both]).collect()
}

#[test]
fn every_form_holds_for_some_items_and_not_for_others() {
    for (form, truth) in forms() {
        assert!(truth != 0 && truth != Truth::MAX, "{form}");
    }
}
