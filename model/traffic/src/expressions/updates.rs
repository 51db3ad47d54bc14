//! Update expressions. Each has an item of its own, whose key is its form, with the attributes that it names and one
//! more.

use serde_json::{Value, json};

use super::path::{assign, project};
use super::spelling::{Spelling, tokens, value};
use super::{Place, call, call_for, case, in_turn, number, object, transaction, with};

/// One action. `$` in its text stands for its position in the expression, so that two actions have different targets.
#[derive(Clone)]
struct Action {
    clause: &'static str,
    target: String,
    /// What follows the target.
    rest: String,
    /// What the target holds afterwards. `KEY` stands for the item's key.
    result: Option<Value>,
}

const KEY: Value = Value::Null;

fn action(clause: &'static str, target: &str, rest: &str, result: Option<Value>) -> Action {
    Action { clause, target: target.to_owned(), rest: rest.to_owned(), result }
}

fn set(target: &str, operand: &str, result: Value) -> Action {
    action("SET", target, &format!(" = {operand}"), Some(result))
}

fn remove(target: &str) -> Action {
    action("REMOVE", target, "", None)
}

fn strings(texts: [&str; 2]) -> Value {
    json!({ "L": texts.map(|it| json!({ "S": it })) })
}

/// What the attributes hold before an update. The names `fresh0` and `fresh1` are absent everywhere.
fn attributes() -> Value {
    let numbers = json!({ "M": { "num0": number(5), "num1": number(5) } });
    let tags = json!({ "SS": ["red", "ripe"] });
    json!({
        "num0": number(5), "num1": number(5), "two": number(2), "other": { "S": "untouched" },
        "lst0": value("la"), "lst1": value("la"), "tail": value("lb"),
        "tags0": tags, "tags1": tags,
        "doc": numbers, "docs": { "L": [numbers] }, "seq": { "L": ([4, 5, 6].map(number)) },
    })
}

/// Each production of a value of SET, with its result.
fn operands() -> [(&'static str, Value); 19] {
    [
        (":n7", number(7)),
        (":spk", value("spk")),
        ("two", number(2)),
        ("pk", KEY),
        ("docs[0].num1", number(5)),
        ("two + :n1", number(3)),
        (":n7 - two", number(5)),
        ("seq[2] - doc.num1", number(1)),
        ("if_not_exists(two, :n7)", number(2)),
        ("if_not_exists(fresh1, :n7)", number(7)),
        ("if_not_exists(doc.fresh1, seq[2])", number(6)),
        ("if_not_exists(fresh1, :n7) + :n1", number(8)),
        (":n7 - if_not_exists(two, :n1)", number(5)),
        ("if_not_exists(two, :n1) + if_not_exists(fresh1, :n7)", number(9)),
        ("list_append(tail, :lx)", strings(["b", "x"])),
        ("list_append(:lx, tail)", strings(["x", "b"])),
        ("list_append(lst1, tail)", strings(["a", "b"])),
        ("list_append(if_not_exists(fresh1, :l), :lx)", value("lx")),
        ("list_append(:lx, if_not_exists(tail, :l))", strings(["x", "b"])),
    ]
}

/// One action of each syntax.
fn neighbours() -> [Action; 12] {
    [
        set("num$", ":n7", number(7)),
        set("doc.num$", ":n7", number(7)),
        set("docs[0].fresh$", "two", number(2)),
        set("seq[$]", ":n7", number(7)),
        set("num$", "num$ + :n1", number(6)),
        set("fresh$", "if_not_exists(fresh$, :n7)", number(7)),
        set("lst$", "list_append(lst$, :lx)", strings(["a", "x"])),
        remove("num$"),
        remove("doc.num$"),
        remove("seq[$]"),
        action("ADD", "num$", " :n1", Some(number(6))),
        action("DELETE", "tags$", " :tred", Some(value("tripe"))),
    ]
}

fn forms() -> Vec<Vec<Action>> {
    let mut single = vec![
        set("num$", ":n5", number(5)),
        set("num$", "num$", number(5)),
        set("num$", "if_not_exists(num$, :n7)", number(5)),
        action("ADD", "fresh$", " :n1", Some(number(1))),
        action("ADD", "seq[$]", " :n1", Some(number(5))),
        action("ADD", "fresh$", " :tred", Some(value("tred"))),
        action("ADD", "tags$", " :tsour", Some(json!({ "SS": ["red", "ripe", "sour"] }))),
        action("DELETE", "fresh$", " :tred", None),
    ];
    single.extend(["fresh$", "doc.fresh$", "docs[0].num$"].map(remove));
    for target in ["fresh$", "doc.num$", "seq[$]"] {
        single.extend(operands().map(|(operand, result)| set(target, operand, result)));
    }
    let mut forms = Vec::from_iter(single.into_iter().map(|it| vec![it]));
    for first in neighbours() {
        forms.extend(neighbours().map(|second| vec![first.clone(), second]));
    }
    forms
}

/// A form with its item before and after the update.
struct Update {
    form: String,
    actions: Vec<Action>,
    before: Value,
    after: Value,
}

impl Update {
    fn new(mut actions: Vec<Action>, attributes: &Value) -> Self {
        let (mut form, mut clause) = (String::new(), "");
        for (position, it) in actions.iter_mut().enumerate() {
            it.target = it.target.replace('$', &position.to_string());
            form += &match std::mem::replace(&mut clause, it.clause) {
                "" => format!("{} ", it.clause),
                earlier if earlier == it.clause => ", ".to_owned(),
                _ => format!(" {} ", it.clause),
            };
            form += &(it.target.clone() + &it.rest.replace('$', &position.to_string()));
        }
        let key = json!({ "S": form });
        let named = Vec::from_iter(tokens(&form).chain(["other"]));
        let before = with(json!({ "pk": key }), project(attributes, &named).unwrap_or_default());
        let mut after = before.clone();
        // An index means the element before the update, and the second action has the higher one.
        for it in actions.iter().rev() {
            let result = it.result.as_ref().map(|it| if *it == KEY { &key } else { it });
            assign(&mut after, &it.target, result);
        }
        Self { form, actions, before, after }
    }

    fn request(&self, turn: usize) -> Value {
        let members = Spelling::in_turn(turn).members(&[("UpdateExpression", &self.form)]);
        with(members, json!({ "TableName": "${t}", "Key": { "pk": { "S": self.form } } }))
    }

    /// A value of ReturnValues, with what it returns.
    fn returned(&self, turn: usize) -> (&'static str, Value) {
        let targets = Vec::from_iter(self.actions.iter().map(|it| it.target.as_str()));
        let modes: &[&str] = match targets.len() {
            1 => &["UPDATED_NEW"],
            _ => &["UPDATED_NEW", "UPDATED_OLD", "ALL_NEW", "ALL_OLD", "ALL_NEW"],
        };
        // No record tells what UPDATED_NEW shows of a list that has lost an element.
        let removes = self.actions.iter().any(|it| it.result.is_none());
        let returned = in_turn(modes, turn).and_then(|mode| match mode {
            "UPDATED_NEW" if !removes => Some((mode, project(&self.after, &targets)?)),
            "UPDATED_OLD" => Some((mode, project(&self.before, &targets)?)),
            "ALL_OLD" => Some((mode, self.before.clone())),
            _ => None,
        });
        returned.unwrap_or_else(|| ("ALL_NEW", self.after.clone()))
    }
}

pub(super) fn places() -> Vec<Place> {
    let attributes = attributes();
    let updates = Vec::from_iter(forms().into_iter().map(|it| Update::new(it, &attributes)));
    let of_steps = |step: fn((usize, &Update)) -> Value| {
        let before = Value::from_iter(updates.iter().map(|it| it.before.clone()));
        let after = Value::from_iter(updates.iter().map(|it| it.after.clone()));
        let comparison = object([("items", "${t}".into()), ("are", after)]);
        let steps = updates.iter().enumerate().map(step).chain([comparison]);
        case(object([("settle", false.into()), ("items", before)]), steps)
    };
    // With the quotient, an action meets every spelling, although their number divides that of the neighbours.
    let alone = of_steps(|(turn, update)| {
        let (mode, attributes) = update.returned(turn);
        let request = with(update.request(turn + turn / 12), json!({ "ReturnValues": mode }));
        call_for("UpdateItem", request, object([("Attributes", object([("$item", attributes)]))]))
    });
    let in_transaction = of_steps(|(turn, update)| {
        let action = ("Update", update.request(turn + turn / 12 + 1));
        call("TransactWriteItems", transaction([action]))
    });
    vec![("update", alone), ("transaction", in_transaction)]
}
