//! Everything that can be sent is drawn: this test holds the requests of random programs against the API model.

use std::collections::BTreeSet;

use lookback_cases::program::Action;
use lookback_protocol::shape::{self, Kind, Member, Shape};
use serde_json::{Value, json};

use crate::Plan;
use crate::goal::{NEVER_SENT, is_never_sent};
use crate::step::merged;

/// The operations have one of these in their names. Query and Scan count only on an index.
const WORDS: [&str; 9] = [
    "Backup",
    "Restore",
    "Export",
    "Import",
    "TimeToLive",
    "CreateTable",
    "UpdateTable",
    "Query",
    "Scan",
];

/// The ends of the paths of the optional fields that no program leaves out, each with the reason.
#[rustfmt::skip]
const ALWAYS_SENT: [(&str, &str); 15] = [
    ("ImportTable/ClientToken", "it is required after all (IMPORT-003)"),
    ("/ExportFromTime", "it is required after all (EXPORT-INCR-001)"),
    ("/ProjectionType", "no clause gives it a default"),
    ("/Enabled", "only one of its defaults is known (RESTORED-SETTINGS-007)"),
    ("/InputFormatOptions/Csv", "it is the only field of its structure"),
    ("/MaxReadRequestUnits", "DynamoDB mishandles an override without maxima (RESTORE-030), and the catalogue has each alone"),
    ("/MaxWriteRequestUnits", "as for reads"),
    ("ListBackups/TableName", "the listing would have what other programs create and delete meanwhile"),
    ("ListExports/TableArn", "the listing would have all exports of the account"),
    ("/IndexName", "reads of the table itself are not counted"),
    ("Query/KeyConditionExpression", "only legacy parameters replace it"),
    ("Query/ExpressionAttributeNames", "a key may have a name that needs a placeholder"),
    ("Query/ExpressionAttributeValues", "the key condition needs one"),
    ("CreateTable/KeySchema", "only a replica of a global table does without"),
    ("CreateTable/AttributeDefinitions", "as for the keys"),
];

/// Optional fields of one request that starts a job, and that no program sends together.
#[rustfmt::skip]
const NEVER_TOGETHER: [([&str; 2], &str); 4] = [
    (["SourceTableArn", "SourceTableName"], "PITR-RESTORE-001"),
    (["ExportTime", "IncrementalExportSpecification"], "EXPORT-INCR-010"),
    (["ProvisionedThroughputOverride", "OnDemandThroughputOverride"], "RESTORE-024"),
    (["ProvisionedThroughput", "OnDemandThroughput"], "a table or an index has one billing mode"),
];

/// What requests have shown, or could show. A path is that of a field, or ends with `=` and a value of an enumeration.
#[derive(Default)]
struct Paths {
    sent: BTreeSet<String>,
    left_out: BTreeSet<String>,
    /// The path of a structure, and two of its optional fields.
    together: BTreeSet<(String, [String; 2])>,
}

fn is_listed(excuses: &[(&str, &str)], path: &str) -> bool {
    excuses.iter().any(|it| path.ends_with(it.0))
}

impl Paths {
    /// Without a `value`, it notes all that the shape allows.
    fn note(&mut self, path: &str, shape: &Shape, value: Option<&Value>) {
        match (&shape.kind, value) {
            (Kind::Structure(members), _) => self.note_structure(path, members, value),
            (Kind::List { element, .. }, None) => self.note(path, element, None),
            (Kind::List { element, .. }, Some(Value::Array(list))) => list
                .iter()
                .for_each(|it| self.note(path, element, Some(it))),
            (
                Kind::String {
                    values: allowed, ..
                },
                _,
            ) => {
                let values = allowed.iter();
                let values = values.filter(|it| value.is_none_or(|value| value == *it));
                self.sent.extend(values.map(|it| format!("{path}={it}")));
            }
            _ => {}
        }
    }

    fn note_structure(&mut self, path: &str, members: &[Member], value: Option<&Value>) {
        let mut earlier = Vec::<String>::new();
        for member in members {
            let (own, field) = (
                format!("{path}/{}", member.name),
                value.and_then(|it| it.get(&member.name)),
            );
            let is_sent = value.is_none() || field.is_some();
            self.sent.extend(is_sent.then(|| own.clone()));
            if is_never_sent(&own) {
                continue;
            }
            if is_sent {
                self.note(&own, &member.shape, field);
            }
            if !member.required {
                self.left_out.extend(field.is_none().then_some(own));
                let others = earlier.iter().filter(|_| is_sent);
                let pairs = others.map(|it| (path.to_owned(), [it.clone(), member.name.clone()]));
                self.together.extend(pairs);
                earlier.extend(is_sent.then(|| member.name.clone()));
            }
        }
    }
}

/// The [`form`] of the shortest legal requests. A new index needs only the definitions of its own keys.
const SHORTEST: [&str; 5] = [
    "CreateTable AttributeDefinitions:1 KeySchema:1 ProvisionedThroughput TableName",
    "CreateTable AttributeDefinitions:1 BillingMode KeySchema:1 TableName",
    "UpdateTable AttributeDefinitions:1 GlobalSecondaryIndexUpdates:1 TableName",
    "Query ExpressionAttributeNames ExpressionAttributeValues IndexName KeyConditionExpression TableName",
    "Scan IndexName TableName",
];

/// An operation and its fields, each list with its length.
fn form(operation: &str, input: &Value) -> String {
    let fields = input
        .as_object()
        .unwrap()
        .iter()
        .map(|(name, it)| match it.as_array() {
            Some(list) => format!(" {name}:{}", list.len()),
            None => format!(" {name}"),
        });
    operation.to_owned() + &String::from_iter(BTreeSet::from_iter(fields))
}

/// The requests that a step stands for.
fn requests(step: &Action) -> Vec<(&str, Value)> {
    match step {
        Action::Call(it) if it.expect.as_ref().is_some_and(|it| it.wants_error()) => Vec::new(),
        Action::Call(it) => vec![(&it.call, it.input.clone())],
        Action::Pages(it)
            if !it.pages.starts_with("List") && it.input.get("IndexName").is_none() =>
        {
            Vec::new()
        }
        Action::Pages(it) => {
            let next = merged(it.input.clone(), json!({ &it.as_input: "" }));
            vec![(&it.pages, it.input.clone()), (&it.pages, next)]
        }
        Action::Export(it) => vec![("DescribeExport", json!({ "ExportArn": it.export }))],
        Action::Wait(it) if it.wait_s.number().is_none() => {
            vec![("DescribeContinuousBackups", json!({ "TableName": "" }))]
        }
        _ => Vec::new(),
    }
}

/// What the API model allows, no program has sent so far, and nothing excuses.
fn gaps(allowed: &Paths, drawn: &Paths) -> Vec<String> {
    let unsent = allowed.sent.difference(&drawn.sent);
    let unsent = unsent.filter(|it| !is_never_sent(it));
    let constant = allowed.left_out.difference(&drawn.left_out);
    let constant = constant.filter(|it| !is_listed(&ALWAYS_SENT, it));
    let apart = allowed.together.difference(&drawn.together);
    let apart = apart.filter(|(path, pair)| {
        let is_excused = |it: &([&str; 2], &str)| pair.iter().all(|name| it.0.contains(&&**name));
        // Most changes of a table have to come alone (TABLE-010, TABLE-032).
        !path.starts_with("List")
            && !path.starts_with("UpdateTable")
            && !NEVER_TOGETHER.iter().any(is_excused)
    });
    unsent
        .map(|it| format!("never sent: {it}"))
        .chain(constant.map(|it| format!("never left out: {it}")))
        .chain(apart.map(|(path, [one, other])| format!("never together: {path}/{one}, {other}")))
        .collect()
}

#[test]
fn every_field_of_a_request_is_drawn_with_the_others_and_left_out_or_is_excused() {
    let mut operations = Vec::from_iter(&shape::api().unwrap().operations);
    operations
        .retain(|(name, _)| WORDS.iter().any(|it| name.contains(it)) && !name.contains("Replica"));
    let [mut allowed, mut drawn] = [Paths::default(), Paths::default()];
    for (name, operation) in &operations {
        allowed.note(name, &operation.input, None);
    }
    let mut shortest = BTreeSet::from(SHORTEST);
    // Chance decides how many programs it takes. Most are those that aim at fields, which are cheap.
    for turn in (0..2_000).filter(|it| it % 6 == 2 || it % 60 == 0) {
        let program = Plan::of_turn(7, turn, true, &[]).script();
        for (name, input) in program.program.steps.iter().flat_map(requests) {
            if let Some((_, operation)) = operations.iter().find(|it| it.0 == name) {
                drawn.note(name, &operation.input, Some(&input));
                shortest.remove(&*form(name, &input));
            }
        }
        if shortest.is_empty() && gaps(&allowed, &drawn).is_empty() {
            break;
        }
    }
    assert_eq!(
        gaps(&allowed, &drawn),
        [""; 0],
        "draw these, or excuse them"
    );
    for end in NEVER_SENT.iter().flat_map(|it| it.0.split(' ')) {
        let mut unsent = allowed.sent.difference(&drawn.sent);
        assert!(unsent.any(|it| it.ends_with(end)), "{end} needs no excuse");
    }
    assert_eq!(
        Vec::from_iter(shortest),
        [""; 0],
        "draw these shortest forms"
    );
}
