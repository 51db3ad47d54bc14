//! What a parser's first stage has to get right: reserved words behind placeholders, and white space.
//!
//! The forms are few and plain, so that these cases fail for no other reason. `$` stands for an attribute's name.

use serde_json::{Value, json};

use super::spelling::Spelling;
use super::{Place, call, call_for, case, number, transaction, with};

/// Common names, a function and a keyword.
const RESERVED_WORDS: [&str; 4] = ["status", "Data", "size", "set"];
/// What stands between tokens, and around the expression. DynamoDB accepts line breaks (moto's pull request 7128), and
/// the expression builder of AWS's SDK for Go writes them.
const GAPS: [[&str; 2]; 4] = [["   ", ""], [" ", " "], ["\n", ""], ["\n    ", "\n"]];

/// Each holds for the item.
const CONDITIONS: [&str; 4] =
    ["$ = :n1", "doc.$ = :n1", "attribute_exists( $ ) AND NOT $ > :n1", "$ BETWEEN :n0 AND :n1 OR $ IN ( :n2 , :n3 )"];
/// Each with what the attribute holds afterwards. Together they leave the item as it was.
const UPDATES: [(&str, usize); 4] = [
    ("SET $ = :n5", 5),
    ("SET $ = $ + :n1 , doc.$ = :n1", 6),
    ("ADD $ :n1 REMOVE doc.$", 7),
    ("SET $ = if_not_exists( gone , :n1 ) , doc.$ = :n1", 1),
];

struct Style {
    name: &'static str,
    spelling: Spelling,
    gaps: [&'static str; 2],
}

pub(super) fn with_reserved_words() -> Vec<Place> {
    let spellings = [Spelling::Placeholders, Spelling::Numbered].into_iter().cycle();
    let styles =
        RESERVED_WORDS.into_iter().zip(spellings).map(|(name, spelling)| Style { name, spelling, gaps: [" ", ""] });
    places(["name", "date"], &Vec::from_iter(styles))
}

pub(super) fn with_white_space() -> Vec<Place> {
    places(["pk", "sk"], &GAPS.map(|gaps| Style { name: "num", spelling: Spelling::Plain, gaps }))
}

impl Style {
    fn request(&self, member: &str, form: &str, more: &Value) -> Value {
        let form = match self.gaps {
            [" ", ""] => form.replace("( ", "(").replace(" )", ")").replace(" ,", ","),
            [gap, edge] => format!("{edge}{}{edge}", form.replace(' ', gap)),
        };
        let members = self.spelling.members(&[(member, &form.replace('$', self.name))]);
        with(with(members, json!({ "TableName": "${t}" })), more.clone())
    }
}

fn places([hash, range]: [&str; 2], styles: &[Style]) -> Vec<Place> {
    let key = json!({ hash: { "S": "a" }, range: number(1) });
    let attributes = Value::from_iter(styles.iter().map(|it| (it.name, number(1))));
    let item = with(with(key.clone(), json!({ "doc": { "M": attributes } })), attributes);
    let (strong, keyed, found) = (json!({ "ConsistentRead": true }), json!({ "Key": key }), json!({ "Items": [key] }));
    let table = json!({ "hash": format!("{hash}:S"), "range": format!("{range}:N"), "settle": false, "items": [item] });
    let place = |name, steps: &dyn Fn(&Style) -> Vec<Value>| (name, case(table.clone(), styles.iter().flat_map(steps)));
    vec![
        place("filter", &|style| {
            CONDITIONS.map(|it| call_for("Scan", style.request("FilterExpression", it, &strong), found.clone())).into()
        }),
        place("condition", &|style| {
            CONDITIONS
                .map(|it| call("PutItem", style.request("ConditionExpression", it, &json!({ "Item": item }))))
                .into()
        }),
        place("key-condition", &|style| {
            let forms = [format!("{hash} = :sa"), format!("{hash} = :sa AND {range} BETWEEN :n0 AND :n1")];
            forms
                .map(|it| call_for("Query", style.request("KeyConditionExpression", &it, &strong), found.clone()))
                .into()
        }),
        place("projection", &|style| {
            let part = json!({ style.name: number(1) });
            let forms = [("$", part.clone()), ("doc.$ , $", with(json!({ "doc": { "M": part } }), part))];
            forms
                .map(|(form, part)| {
                    let request = with(style.request("ProjectionExpression", form, &keyed), strong.clone());
                    call_for("GetItem", request, json!({ "Item": { "$item": part } }))
                })
                .into()
        }),
        place("update", &|style| {
            UPDATES
                .map(|(form, result)| {
                    let request =
                        with(style.request("UpdateExpression", form, &keyed), json!({ "ReturnValues": "ALL_NEW" }));
                    call_for("UpdateItem", request, json!({ "Attributes": { style.name: number(result) } }))
                })
                .into()
        }),
        place("transaction", &|style| {
            let actions =
                [("Update", "UpdateExpression", "SET $ = :n2"), ("ConditionCheck", "ConditionExpression", "$ = :n2")];
            actions
                .map(|(action, member, form)| {
                    call("TransactWriteItems", transaction([(action, style.request(member, form, &keyed))]))
                })
                .into()
        }),
    ]
}
