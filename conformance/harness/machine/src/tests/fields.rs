//! Everything that can be sent is drawn: this test compares the requests of random programs with the API model.

use std::collections::BTreeSet;

use lookback_cases::program::Action;
use lookback_protocol::shape::{self, Kind, Member, Shape};
use serde_json::{Value, json};

use crate::Plan;
use crate::goal::fields::{NEVER_SENT, is_never_sent};
use crate::step::merged;

/// The test covers the operations that have one of these in their names. Query and Scan count only on an index.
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

/// The pairs of optional fields of one request that no program sends together, each with the reason.
#[rustfmt::skip]
const NEVER_TOGETHER: [([&str; 2], &str); 4] = [
    (["SourceTableArn", "SourceTableName"], "PITR-RESTORE-001"),
    (["ExportTime", "IncrementalExportSpecification"], "EXPORT-INCR-010"),
    (["ProvisionedThroughputOverride", "OnDemandThroughputOverride"], "RESTORE-024"),
    (["ProvisionedThroughput", "OnDemandThroughput"], "a table or an index has one billing mode"),
];

/// The [`form`] of the shortest legal requests. A new index needs only the definitions of its own keys.
const SHORTEST: [&str; 5] = [
    "CreateTable AttributeDefinitions:1 KeySchema:1 ProvisionedThroughput TableName",
    "CreateTable AttributeDefinitions:1 BillingMode KeySchema:1 TableName",
    "UpdateTable AttributeDefinitions:1 GlobalSecondaryIndexUpdates:1 TableName",
    "Query ExpressionAttributeNames ExpressionAttributeValues IndexName KeyConditionExpression TableName",
    "Scan IndexName TableName",
];

/// What requests have shown, or could show. A path is that of a field, or ends with `=` and a value of an enumeration.
#[derive(Default)]
struct Paths {
    sent: BTreeSet<String>,
    left_out: BTreeSet<String>,
    together: BTreeSet<Pair>,
}

/// Two optional fields of one structure.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Pair {
    structure: String,
    names: [String; 2],
}

impl Paths {
    /// Notes what the part of a request at `path` has. Without a `value`, it notes all that the shape allows.
    fn note(&mut self, path: &str, shape: &Shape, value: Option<&Value>) {
        match (&shape.kind, value) {
            (Kind::Structure(members), _) => self.note_structure(path, members, value),
            (Kind::List { element, .. }, None) => self.note(path, element, None),
            (Kind::List { element, .. }, Some(Value::Array(list))) => {
                for entry in list {
                    self.note(path, element, Some(entry));
                }
            }
            (Kind::String { values, .. }, _) => {
                for allowed in values {
                    if value.is_none_or(|value| value == allowed) {
                        self.sent.insert(format!("{path}={allowed}"));
                    }
                }
            }
            _ => {}
        }
    }

    fn note_structure(&mut self, path: &str, members: &[Member], value: Option<&Value>) {
        let mut optional_names: Vec<&String> = Vec::new();
        for member in members {
            let member_path = format!("{path}/{}", member.name);
            let field = value.and_then(|value| value.get(&member.name));
            let is_sent = value.is_none() || field.is_some();
            if is_sent {
                self.sent.insert(member_path.clone());
            }
            if is_never_sent(&member_path) {
                continue;
            }
            if is_sent {
                self.note(&member_path, &member.shape, field);
            }
            if member.required {
                continue;
            }
            if field.is_none() {
                self.left_out.insert(member_path);
            }
            if is_sent {
                for &earlier in &optional_names {
                    self.together.insert(Pair {
                        structure: path.to_owned(),
                        names: [earlier.clone(), member.name.clone()],
                    });
                }
                optional_names.push(&member.name);
            }
        }
    }
}

impl Pair {
    fn is_excused(&self) -> bool {
        let is_listed =
            |names: &[&str; 2]| self.names.iter().all(|it| names.contains(&it.as_str()));
        // Most changes of a table have to come alone (TABLE-010, TABLE-032).
        self.structure.starts_with("UpdateTable")
            || self.structure.starts_with("List")
            || NEVER_TOGETHER
                .iter()
                .any(|(names, _reason)| is_listed(names))
    }
}

/// An operation and its fields, each list with its length.
fn form(operation: &str, input: &Value) -> String {
    let mut fields = BTreeSet::new();
    for (name, value) in input.as_object().unwrap() {
        match value.as_array() {
            Some(list) => fields.insert(format!(" {name}:{}", list.len())),
            None => fields.insert(format!(" {name}")),
        };
    }
    operation.to_owned() + &String::from_iter(fields)
}

/// The valid requests that the runner sends for a step, each as its operation and its body.
fn requests(step: &Action) -> Vec<(&str, Value)> {
    match step {
        Action::Call(call) if !step.wants_error() => vec![(&call.call, call.input.clone())],
        Action::Pages(read)
            if read.pages.starts_with("List") || read.input.get("IndexName").is_some() =>
        {
            let with_cursor = merged(read.input.clone(), json!({ &read.as_input: "" }));
            vec![
                (&read.pages, read.input.clone()),
                (&read.pages, with_cursor),
            ]
        }
        Action::Export(files) => vec![("DescribeExport", json!({ "ExportArn": files.export }))],
        // A wait for the lag asks for the latest restorable time.
        Action::Wait(wait) if wait.wait_s.number().is_none() => {
            vec![("DescribeContinuousBackups", json!({ "TableName": "" }))]
        }
        _ => Vec::new(),
    }
}

/// What the API model allows, no program has done so far, and nothing excuses.
fn gaps(allowed: &Paths, drawn: &Paths) -> Vec<String> {
    let mut gaps = Vec::new();
    for path in allowed.sent.difference(&drawn.sent) {
        if !is_never_sent(path) {
            gaps.push(format!("never sent: {path}"));
        }
    }
    for path in allowed.left_out.difference(&drawn.left_out) {
        if !ALWAYS_SENT.iter().any(|(end, _reason)| path.ends_with(end)) {
            gaps.push(format!("never left out: {path}"));
        }
    }
    for pair in allowed.together.difference(&drawn.together) {
        if !pair.is_excused() {
            gaps.push(format!(
                "never together: {}/{}",
                pair.structure,
                pair.names.join(", ")
            ));
        }
    }
    gaps
}

fn is_covered(operation: &str) -> bool {
    WORDS.iter().any(|word| operation.contains(word)) && !operation.contains("Replica")
}

#[test]
fn every_field_of_a_request_is_drawn_with_the_others_and_left_out_or_is_excused() {
    let operations = &shape::api().unwrap().operations;
    let mut allowed = Paths::default();
    for (name, operation) in operations {
        if is_covered(name) {
            allowed.note(name, &operation.input, None);
        }
    }

    let mut drawn = Paths::default();
    let mut missing_forms = BTreeSet::from(SHORTEST);
    // Chance decides how many programs it takes. Most of these turns aim at fields, and so are cheap to draw.
    for turn in (0..2_000).filter(|turn| turn % 6 == 2 || turn % 60 == 0) {
        let steps = Plan::of_turn(7, turn, true, &[]).script().program.steps;
        for (name, input) in steps.iter().flat_map(requests) {
            if is_covered(name) {
                drawn.note(name, &operations[name].input, Some(&input));
                missing_forms.remove(form(name, &input).as_str());
            }
        }
        if missing_forms.is_empty() && gaps(&allowed, &drawn).is_empty() {
            break;
        }
    }

    assert_eq!(
        gaps(&allowed, &drawn),
        [""; 0],
        "draw these, or excuse them"
    );
    assert!(
        missing_forms.is_empty(),
        "draw these shortest forms: {missing_forms:?}"
    );
    for end in NEVER_SENT {
        let mut unsent = allowed.sent.difference(&drawn.sent);
        assert!(
            unsent.any(|path| path.ends_with(end)),
            "{end} needs no excuse"
        );
    }
}
