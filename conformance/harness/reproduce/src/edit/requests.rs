//! Makes single requests plainer.

use serde_json::{Value, json};

use super::{Edit, both, edit, edit_step, expressions, remove, replace};
use crate::json::{Json, child, only_field, segments};
use crate::sequence::Sequence;
use crate::source;
use crate::step::{self, Access, Action, Step};

/// The fields without which a response is as well specified as with them.
const OPTIONS: [&str; 37] = [
    "AttributesToGet",
    "ClientRequestToken",
    "ClientToken",
    "ConditionExpression",
    "ConditionalOperator",
    "DeletionProtectionEnabled",
    "ExportFormat",
    "FilterExpression",
    "FilterSpecification",
    "GlobalSecondaryIndexOverride",
    "IncrementalExportSpecification/ExportViewType",
    "Limit",
    "LocalSecondaryIndexOverride",
    "OnDemandThroughput",
    "PointInTimeRecoverySpecification/RecoveryPeriodInDays",
    "ProjectionExpression",
    "ReturnConsumedCapacity",
    "ReturnItemCollectionMetrics",
    "ReturnValues",
    "ReturnValuesOnConditionCheckFailure",
    "SSESpecification",
    "ScanIndexForward",
    "Select",
    "StreamSpecification",
    "TableClass",
    "Tags",
    "UpdateExpression",
    "ExclusiveStartKey",
    "ExportType",
    "OnDemandThroughputOverride",
    "S3BucketOwner",
    "S3BucketSource/S3BucketOwner",
    "S3SseAlgorithm",
    "S3SseKmsKeyId",
    "SSESpecificationOverride",
    "TableCreationParameters/OnDemandThroughput",
    "TableCreationParameters/SSESpecification",
];
/// The legacy fields that have an entry for each attribute.
const LEGACY_MAPS: [&str; 4] = ["AttributeUpdates", "Expected", "QueryFilter", "ScanFilter"];

/// Reads the objects of imports as items. CSV then has commas and a header line.
pub fn decoded_sources(sequence: &Sequence) -> Vec<Edit> {
    let puts = sequence.select(|it| it.is_put() && !sequence.is_scenario);
    let decoded = puts.filter_map(|(position, put)| {
let reads_it = |it: &Step| {
let start = it.input().text("/S3BucketSource/S3KeyPrefix");
matches!(&put.action, Action::Put(it) if start.is_none_or(|start| it.put.starts_with(start)))
};
let imports = sequence.select(|it| it.calls("ImportTable") && reads_it(it));
let (reader, import) = { imports }.find(|it| it.0 > position)?;
        let decode = replace(position, source::decoded(put, import.input())?);
        Some(both(decode, remove(reader, "/InputFormatOptions")))
    });
    decoded.collect()
}

/// The pointers to the request of a step, and to those within its transaction or its batch of reads.
pub fn requests(step: &Step) -> Vec<String> {
    let actions = step.input().list("TransactItems").iter().enumerate();
    let actions = actions
        .filter_map(|(index, it)| Some(format!("/TransactItems/{index}/{}", only_field(it)?.0)));
    let reads = step
        .input()
        .fields("RequestItems")
        .map(|(table, _)| child("/RequestItems", table));
    actions.chain(reads).chain([String::new()]).collect()
}

pub fn without_options(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        // The partial items of `contain` and `lack`.
        for (list, items) in step.lists().into_iter().enumerate().take(3).skip(1) {
            let indexes = 0..items.map_or(0, Vec::len);
            edits.extend(indexes.map(|it| without_listed(position, list, it)));
        }
        if sequence.is_scenario {
            continue;
        }
        for request in requests(step) {
            let options = OPTIONS
                .iter()
                .map(|it| format!("{request}/{it}"))
                .filter(|it| step.input().has(it));
            let maps = LEGACY_MAPS.map(|it| child(&request, it));
            let entries = maps.iter().flat_map(|map| {
                step.input()
                    .fields(map)
                    .map(move |(name, _)| child(map, name))
            });
            let prune = || edit_step(position, expressions::prune_placeholders);
            edits.extend(options.chain(entries).map(|option| {
                // A step may ask for the echo of an option, to learn whether the service offers it.
                let echo = step.expectation().and_then(|it| it.body.as_ref());
                let mut described = echo.into_iter().flat_map(|it| it.fields(""));
                let rest = match step.excuse().is_some() && described.any(|it| it.1.has(&option)) {
                    true => both(prune(), edit_step(position, Step::remove_checks)),
                    false => prune(),
                };
                both(remove(position, &option), rest)
            }));
        }
        if step.marks.has_open_end {
            edits.push(edit_step(position, |it| it.marks.has_open_end = false));
        }
        if step.marks.format.as_deref() == Some("DYNAMODB_JSON") {
            edits.push(edit_step(position, |it| it.marks.format = None));
        }
        edits.extend(
            step.input()
                .has("InputCompressionType")
                .then(|| edit(|it| it.steps.iter_mut().for_each(decompress))),
        );
        edits.extend(step.input().has("BillingModeOverride").then(|| {
            edit_step(position, |step| {
                step.unset("BillingModeOverride");
                step.unset("ProvisionedThroughputOverride");
            })
        }));
        // The present has the same items as an instant after the last write.
        let mut since_instant = sequence.iter().skip_while(|it| !it.is_let());
        let is_as_present = step.input().has("ExportTime")
            && sequence.check().lists()[0].is_some()
            && !since_instant.any(|it| it.writes_items());
        edits.extend(is_as_present.then(|| remove(position, "/ExportTime")));
        edits.extend(
            first_page(step)
                .filter(|_| sequence.iter().flat_map(Step::actions).count() <= 2)
                .map(|it| replace(position, it)),
        );
        edits.extend(by_name(sequence, position, step));
    }
    edits
}

fn without_listed(position: usize, list: usize, index: usize) -> Edit {
    edit_step(position, move |step| {
        step.change_lists(|lists| {
            let Some(list) = lists.get_mut(list) else {
                return;
            };
            list.iter_mut().for_each(|it| drop(it.remove(index)));
            list.take_if(|it| it.is_empty());
        })
    })
}

/// Reads the only page of a Query.
fn first_page(step: &Step) -> Option<Step> {
    let is_query = step.call().is_none() && step.calls("Query") && !step.input().has("Limit");
    let items = step.expectation()?.body.as_ref().filter(|_| is_query)?;
    let query = step::call("Query", step.input().clone()).expecting(json!({ "Items": items }));
    Some(query.with(|it| it.marks.at_s = step.marks.at_s))
}

fn decompress(step: &mut Step) {
    if let Action::Put(put) = &mut step.action {
        put.compress = None;
    }
    step.unset("InputCompressionType");
}

/// Addresses a table by its name instead of its ARN.
fn by_name(sequence: &Sequence, position: usize, step: &Step) -> Option<Edit> {
    let mut named = step.clone();
    for pointer in requests(step) {
        for (old, new) in [
            ("TableName", "TableName"),
            ("SourceTableArn", "SourceTableName"),
        ] {
            let variable = step::variables(step.input().at(&pointer).at(old)).pop_first();
            let mut earlier = sequence.iter().take(position);
            let origin =
                variable.and_then(|name| earlier.rfind(|it| it.bound().any(|it| *it.0 == name)));
            if let Some((origin, request)) = origin.zip(named.input_mut(&pointer)) {
                request.unset(old);
                let table = origin.created_table().or(origin.input().text("TableName"));
                request.set(new, table?);
            }
        }
    }
    (named != *step).then(|| replace(position, named))
}

fn with_request(step: &Step, operation: &str, input: Value) -> Step {
    let mut step = step.clone();
    if !step.wants_error() {
        step.remove_checks();
    }
    step.change_call(|it| (it.call, it.input) = (operation.to_owned(), input));
    step
}

/// Replaces PartiQL by the equivalent transaction.
pub fn without_statements(sequence: &Sequence) -> Vec<Edit> {
    let steps = sequence.select_setup(|it| it.access() == Some(Access::Statement));
    let edits = steps.filter_map(|(position, step)| {
        let transaction = super::as_transaction(step.input())?;
        let plain = with_request(step, "TransactWriteItems", transaction);
        Some(replace(position, plain))
    });
    edits.collect()
}

/// Sends the writes of a small batch or transaction one by one.
pub fn single_writes(sequence: &Sequence) -> Vec<Edit> {
    const ACTIONS_MAX: usize = 3;
    let steps = sequence.select(|it| it.calls_any(&["BatchWriteItem", "TransactWriteItems"]));
    let edits = steps.filter_map(|(position, step)| {
        let actions = Some(step.actions()).filter(|it| (1..=ACTIONS_MAX).contains(&it.len()))?;
        let writes = actions.iter().map(|(pointer, action)| {
            let (verb, input) = only_field(action)?;
            let mut input = input.clone();
            if !input.has("TableName") {
                input.set("TableName", segments(pointer).get(1)?.as_str());
            }
            let operation = format!("{}Item", verb.trim_end_matches("Request"));
            Some(with_request(step, &operation, input))
        });
        let writes = writes.collect::<Option<Vec<_>>>()?;
        Some(edit(move |it| {
            drop(it.steps.splice(position..=position, writes.clone()))
        }))
    });
    edits.collect()
}

/// Replaces an update by a put of its key, with an attribute that tells it from other versions.
pub fn plain_puts(sequence: &Sequence) -> Vec<Edit> {
    let updates = sequence.select_setup(|it| it.calls("UpdateItem") && it.marks.winner.is_none());
    let edits = updates.map(|(position, step)| {
        let mut item = step.input().at("Key").clone();
        item.set("version", json!({ "S": format!("version {position}") }));
        let input = json!({ "TableName": step.input().at("TableName"), "Item": item });
        replace(position, with_request(step, "PutItem", input))
    });
    edits.collect()
}
