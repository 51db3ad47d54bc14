//! Tests that random programs use all of DynamoDB's API for recovery, by comparing their requests with AWS's model of
//! that API.
//!
//! Some program has to send each field and each value of an enumeration, leave out each optional field, and send each
//! pair of optional fields together. The constants below list the exceptions. A *path* names a field, as in
//! `CreateTable/KeySchema/KeyType`.

use std::collections::BTreeSet;

use lookback_case_format::program::Action;
use lookback_machine::goal::fields::{NEVER_SENT, is_never_sent};
use lookback_machine::step::merged;
use lookback_protocol::shape::{self, Kind, Member, Shape};
use serde_json::{Value, json};

use super::{SEED, SMALL_DATA};
use crate::ProgramPlan;

/// The test covers the operations that have one of these in their names. Query and Scan count only on an index.
const WORDS: [&str; 9] =
    ["Backup", "Restore", "Export", "Import", "TimeToLive", "CreateTable", "UpdateTable", "Query", "Scan"];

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

/// Where the fields of a part of a request come from.
#[derive(Clone, Copy)]
enum Fields<'a> {
    /// Whatever the API model allows. Each optional field counts both as sent and as left out.
    Allowed,
    /// What one request has at this place.
    Sent(&'a Value),
}

impl Paths {
    /// Notes the fields of the part of a request at `path`, and everything below them.
    fn note(&mut self, path: &str, shape: &Shape, fields: Fields<'_>) {
        match (&shape.kind, fields) {
            (Kind::Structure(members), _) => self.note_structure(path, members, fields),
            (Kind::List { element, .. }, Fields::Allowed) => self.note(path, element, fields),
            (Kind::List { element, .. }, Fields::Sent(Value::Array(list))) => {
                for entry in list {
                    self.note(path, element, Fields::Sent(entry));
                }
            }
            (Kind::String { values, .. }, _) => {
                for allowed in values {
                    let is_sent = match fields {
                        Fields::Allowed => true,
                        Fields::Sent(value) => value == allowed,
                    };
                    if is_sent {
                        self.sent.insert(format!("{path}={allowed}"));
                    }
                }
            }
            _ => {}
        }
    }

    fn note_structure(&mut self, path: &str, members: &[Member], fields: Fields<'_>) {
        let mut sent_optional_names: Vec<&String> = Vec::new();
        for member in members {
            let member_path = format!("{path}/{}", member.name);
            let sent = match fields {
                Fields::Allowed => Some(Fields::Allowed),
                Fields::Sent(value) => value.get(&member.name).map(Fields::Sent),
            };
            if sent.is_some() {
                self.sent.insert(member_path.clone());
            }
            if is_never_sent(&member_path) {
                continue;
            }
            if let Some(inner_fields) = sent {
                self.note(&member_path, &member.shape, inner_fields);
            }
            if member.required {
                continue;
            }
            if sent.is_some() {
                sent_optional_names.push(&member.name);
            }
            if matches!(sent, None | Some(Fields::Allowed)) {
                self.left_out.insert(member_path);
            }
        }
        self.note_pairs(path, &sent_optional_names);
    }

    fn note_pairs(&mut self, structure: &str, names: &[&String]) {
        for (position, &later) in names.iter().enumerate() {
            for &earlier in names.iter().take(position) {
                self.together.insert(Pair { structure: structure.to_owned(), names: [earlier.clone(), later.clone()] });
            }
        }
    }
}

impl Pair {
    fn is_excused(&self) -> bool {
        let is_listed = |names: &[&str; 2]| self.names.iter().all(|it| names.contains(&it.as_str()));
        // Most changes of a table have to come alone (TABLE-010, TABLE-032).
        self.structure.starts_with("UpdateTable")
            || self.structure.starts_with("List")
            || NEVER_TOGETHER.iter().any(|(names, _reason)| is_listed(names))
    }
}

/// An operation and the names of its fields, each list with its length, such as `CreateTable KeySchema:1 TableName`.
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
        Action::Call(call) if !step.wants_error() => vec![(call.call.name(), call.input.clone())],
        Action::Pages(read) if read.pages.name().starts_with("List") || read.input.get("IndexName").is_some() => {
            let with_cursor = merged(read.input.clone(), json!({ &read.as_input: "" }));
            vec![(read.pages.name(), read.input.clone()), (read.pages.name(), with_cursor)]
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
            gaps.push(format!("never together: {}/{}", pair.structure, pair.names.join(", ")));
        }
    }
    gaps
}

fn is_covered(operation: &str) -> bool {
    WORDS.iter().any(|word| operation.contains(word)) && !operation.contains("Replica")
}

/// The turns of a run whose programs the test generates. Every sixth turn aims at fields and is cheap to generate, so
/// all of those are taken, and only a few of the others. The test stops as soon as it has seen everything.
fn sampled_turns() -> impl Iterator<Item = u64> {
    (0..2_000).filter(|turn| {
        let aims_at_fields = turn % 6 == 2;
        aims_at_fields || turn % 60 == 0
    })
}

#[test]
fn every_field_of_a_request_is_drawn_with_the_others_and_left_out_or_is_excused() {
    let operations = &shape::api().unwrap().operations;
    let mut allowed = Paths::default();
    for (name, operation) in operations {
        if is_covered(name) {
            allowed.note(name, &operation.input, Fields::Allowed);
        }
    }

    let mut drawn = Paths::default();
    let mut missing_forms = BTreeSet::from(SHORTEST);
    for turn in sampled_turns() {
        let steps = ProgramPlan::of_turn(SEED, turn, SMALL_DATA, &[]).script().program.steps;
        for (name, input) in steps.iter().flat_map(requests) {
            if is_covered(name) {
                drawn.note(name, &operations[name].input, Fields::Sent(&input));
                missing_forms.remove(form(name, &input).as_str());
            }
        }
        if missing_forms.is_empty() && gaps(&allowed, &drawn).is_empty() {
            break;
        }
    }

    let gaps = gaps(&allowed, &drawn);
    assert!(gaps.is_empty(), "draw these, or excuse them: {gaps:#?}");
    assert!(missing_forms.is_empty(), "draw these shortest forms: {missing_forms:?}");
    for end in NEVER_SENT {
        let mut unsent = allowed.sent.difference(&drawn.sent);
        assert!(unsent.any(|path| path.ends_with(end)), "{end} needs no excuse");
    }
}
