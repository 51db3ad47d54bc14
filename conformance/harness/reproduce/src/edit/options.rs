//! A shrinking pass that removes the optional parts of requests and assertions, such as a `Limit` or a
//! `ConditionExpression`. It is listed in `edit::PASSES`.

use lookback_client::Operation::Query;
use lookback_sequence::json::{Json, child};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Action, ItemLists, Step};
use serde_json::{Value, json};

use super::requests::request_pointers;
use super::{Edit, both, edit, edit_step, expressions, remove_part, replace_step};

/// The optional request fields that can be removed without making the correct response unspecified. Their order is that
/// of the edits, so sorting them would change what a case shrinks to.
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
/// Each field that may have the ARN of a table, and the field that takes the table's name instead.
const TABLE_FIELDS: [(&str, &str); 2] = [("TableName", "TableName"), ("SourceTableArn", "SourceTableName")];
/// A Query is assumed to need only one page if the sequence has at most this many *entries*: single writes, lines of
/// uploads, and elements of batches or transactions.
const ONE_PAGE_WRITES_MAX: usize = 2;

/// One edit for each optional part of each step.
///
/// A [handwritten case](Sequence::is_handwritten) tests one rule of DynamoDB. Only its assertions are edited,
/// because the rule may be about any option of its requests.
pub fn without_options(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        edits.extend(without_partial_items(position, step));
        if sequence.is_handwritten {
            continue;
        }
        for pointer in option_pointers(step) {
            edits.push(without_option(position, step, &pointer));
        }
        edits.extend(with_default_encoding(position, step));
        edits.extend(with_simpler_request(sequence, position, step));
    }
    edits
}

/// Edits that make the source file of an import ordinary: it ends with a line feed, its JSON is not restricted to
/// ASCII, and it is not compressed.
fn with_default_encoding(position: usize, step: &Step) -> Vec<Edit> {
    let mut edits = Vec::new();
    let lacks_final_line_feed = step.marks.has_open_end;
    if lacks_final_line_feed {
        edits.push(edit_step(position, |it| it.marks.has_open_end = false));
    }
    // With this mark, the uploaded JSON is encoded with only ASCII characters.
    if step.marks.format.as_deref() == Some("DYNAMODB_JSON") {
        edits.push(edit_step(position, |it| it.marks.format = None));
    }
    if step.input().has("InputCompressionType") {
        edits.push(edit(remove_compression));
    }
    edits
}

/// Edits of a request that need more care than removing one of the [`OPTIONS`].
fn with_simpler_request(sequence: &Sequence, position: usize, step: &Step) -> Vec<Edit> {
    let mut edits = Vec::new();
    if step.input().has("BillingModeOverride") {
        edits.push(edit_step(position, remove_billing_override));
    }
    if step.input().has("ExportTime") && expects_present_items(sequence) {
        edits.push(remove_part(position, "/ExportTime"));
    }
    if let Some(query) = first_page(step)
        && sequence.iter().flat_map(Step::entries).count() <= ONE_PAGE_WRITES_MAX
    {
        edits.push(replace_step(position, query));
    }
    if let Some(named) = with_names_for_arns(sequence, position, step) {
        edits.push(replace_step(position, named));
    }
    edits
}

/// One edit for each item that a step expects to be present (`contain`) or absent (`lack`).
fn without_partial_items(position: usize, step: &Step) -> Vec<Edit> {
    let ItemLists { contain, lack, .. } = step.lists();
    let mut edits = Vec::new();
    for index in 0..contain.unwrap_or_default().len() {
        edits.push(edit_lists(position, move |lists| {
            remove_element(&mut lists.contain, index);
        }));
    }
    for index in 0..lack.unwrap_or_default().len() {
        edits.push(edit_lists(position, move |lists| {
            remove_element(&mut lists.lack, index);
        }));
    }
    edits
}

fn edit_lists(position: usize, change: impl Fn(&mut ItemLists<Vec<Value>>) + Send + Sync + 'static) -> Edit {
    edit_step(position, move |step| {
        let mut lists = step.take_lists();
        change(&mut lists);
        step.set_lists(lists);
    })
}

/// Removes an element, and sets the list to `None` if that leaves it empty.
fn remove_element<T>(list: &mut Option<Vec<T>>, index: usize) {
    if let Some(elements) = list {
        elements.remove(index);
    }
    list.take_if(|elements| elements.is_empty());
}

/// Where the input of a step has an option, or an entry of a legacy map.
fn option_pointers(step: &Step) -> Vec<String> {
    let input = step.input();
    let mut pointers = Vec::new();
    for request in request_pointers(step) {
        let options = OPTIONS.iter().map(|option| format!("{request}/{option}"));
        pointers.extend(options.filter(|pointer| input.has(pointer)));
        for map in LEGACY_MAPS.map(|name| child(&request, name)) {
            pointers.extend(input.fields(&map).map(|(name, _)| child(&map, name)));
        }
    }
    pointers
}

fn without_option(position: usize, step: &Step, pointer: &str) -> Edit {
    // A step may test whether the service supports an option, by expecting it back in a description such as
    // `TableDescription`. Such a step has an *excuse*: a reason why another response makes the case inconclusive
    // instead of failed. Without the option, that expectation cannot hold, so it is removed too.
    let mut descriptions = step.expected_body().fields("");
    let asks_for_echo = step.excuse().is_some() && descriptions.any(|(_, description)| description.has(pointer));
    let clean_up = edit_step(position, move |step| {
        expressions::prune_placeholders(step);
        if asks_for_echo {
            step.remove_checks();
        }
    });
    both(remove_part(position, pointer), clean_up)
}

fn remove_compression(sequence: &mut Sequence) {
    for step in &mut sequence.steps {
        if let Action::Put(put) = &mut step.action {
            put.compress = None;
        }
        step.unset("InputCompressionType");
    }
}

fn remove_billing_override(step: &mut Step) {
    step.unset("BillingModeOverride");
    step.unset("ProvisionedThroughputOverride");
}

/// Whether the failing last step lists all items that it expects, and nothing is written after the first `let` step,
/// which is taken to be the one that saves the time for `ExportTime`. An export of the present state then has the same
/// items.
fn expects_present_items(sequence: &Sequence) -> bool {
    let mut since_instant = sequence.iter().skip_while(|step| !step.is_let());
    sequence.check().lists().are.is_some() && !since_instant.any(|step| step.writes_items())
}

/// A single Query in place of a step that reads all pages of one.
fn first_page(step: &Step) -> Option<Step> {
    // Of the steps that send Query, only a `pages` step is not a single `Call`.
    let reads_all_pages = step.calls(Query) && step.call().is_none();
    if !reads_all_pages || step.input().has("Limit") {
        return None;
    }
    let items = step.expectation()?.body.as_ref()?;
    let query = step::call(Query, step.input().clone()).expecting(json!({ "Items": items }));
    Some(query.at_time_of(step))
}

/// The step with the names of tables in place of the variables that hold their ARNs. `None` if it has no such variable.
fn with_names_for_arns(sequence: &Sequence, position: usize, step: &Step) -> Option<Step> {
    let mut named = step.clone();
    for pointer in request_pointers(step) {
        for (arn_field, name_field) in TABLE_FIELDS {
            let arn = step.input().at(&pointer).at(arn_field);
            let Some(variable) = step::variables(arn).pop_first() else {
                continue;
            };
            let binds_it = |other: &&Step| other.bound().any(|(name, _)| *name == variable);
            // The step that has stored the ARN either creates the table, or names it in its request.
            if let Some(binder) = sequence.iter().take(position).rfind(binds_it)
                && let Some(request) = named.input_mut(&pointer)
            {
                let requested_table = binder.input().text("TableName");
                let table = binder.created_table().or(requested_table)?;
                request.unset(arn_field);
                request.set(name_field, table);
            }
        }
    }
    (named != *step).then_some(named)
}
