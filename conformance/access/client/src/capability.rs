//! The names by which `--lacks` declares what a service does not support, and which requests use each of them.
//!
//! A name is a feature (`pitr`), an operation (`ImportTable`), a request member (`CreateTable.TableClass`) or a
//! [`Need`].

use std::collections::BTreeSet;

use lookback_protocol::shape::{self, Kind, Shape};
use lookback_protocol::value::AttributeValue;
use lookback_protocol::wire::is_known_operation_name;

use crate::{Need, Request};

/// A capability that is not exactly one API operation: it covers several operations, or one option of an operation.
struct Feature {
    name: &'static str,
    /// The groups of cases that test it.
    groups: &'static [&'static str],
    /// The operations that use the feature whenever their request body contains `marker`.
    operations: &'static [&'static str],
    marker: &'static str,
}

const TABLE_DEFINING_OPERATIONS: &[&str] =
    &["CreateTable", "UpdateTable", "RestoreTableFromBackup", "RestoreTableToPointInTime", "ImportTable"];

const fn feature(
    name: &'static str,
    groups: &'static [&'static str],
    operations: &'static [&'static str],
    marker: &'static str,
) -> Feature {
    Feature { name, groups, operations, marker }
}

/// A feature may have several rows. A broader feature precedes a narrower one, so that it is suggested first.
#[rustfmt::skip]
const FEATURES: &[Feature] = &[
    feature("backups", &["list-backups", "system-backup"], &["CreateBackup", "DescribeBackup", "DeleteBackup", "RestoreTableFromBackup"], ""),
    feature("pitr", &["pitr-cfg", "pitr-restore"], &["UpdateContinuousBackups"], r#""PointInTimeRecoveryEnabled":true"#),
    feature("pitr", &[], &["RestoreTableToPointInTime"], ""),
    feature("system-backups", &["system-backup"], &["ListBackups"], r#""SYSTEM""#),
    feature("exports", &["export-api"], &["ExportTableToPointInTime", "DescribeExport"], ""),
    feature("incremental-exports", &["export-incr"], &["ExportTableToPointInTime"], r#""INCREMENTAL_EXPORT""#),
    feature("imports", &["import"], &["ImportTable", "DescribeImport"], ""),
    feature("ion", &[], &["ExportTableToPointInTime", "ImportTable"], r#"Format":"ION""#),
    feature("csv", &[], &["ImportTable"], r#"Format":"CSV""#),
    feature("zstd", &[], &["ImportTable"], r#"Type":"ZSTD""#),
    feature("transactions", &[], &["TransactWriteItems", "TransactGetItems"], ""),
    feature("ttl", &["ttl"], &["UpdateTimeToLive"], ""),
    feature("tags", &["tag"], &["TagResource", "UntagResource", "ListTagsOfResource"], ""),
    feature("tags", &[], &["CreateTable"], r#""Tags":"#),
    feature("resource-policies", &["policy"], &["PutResourcePolicy", "GetResourcePolicy", "DeleteResourcePolicy"], ""),
    feature("resource-policies", &[], &["CreateTable"], r#""ResourcePolicy":"#),
    feature("kinesis", &["kinesis"], &["EnableKinesisStreamingDestination", "UpdateKinesisStreamingDestination"], ""),
    feature("kinesis", &[], &["DisableKinesisStreamingDestination", "DescribeKinesisStreamingDestination"], ""),
    feature("insights", &["insights"], &["UpdateContributorInsights", "DescribeContributorInsights", "ListContributorInsights"], ""),
    feature("streams", &["stream"], TABLE_DEFINING_OPERATIONS, r#""StreamEnabled":true"#),
    feature("global-indexes", &[], TABLE_DEFINING_OPERATIONS, r#""GlobalSecondaryIndex"#),
    feature("local-indexes", &[], TABLE_DEFINING_OPERATIONS, r#""LocalSecondaryIndex"#),
    feature("encryption", &[], TABLE_DEFINING_OPERATIONS, r#""SSESpecification"#),
];

/// The needs of cases, which count as capabilities too.
pub const NEEDS: [Need; 3] = [Need::MovableClock, Need::TwoAccounts, Need::TwoRegions];

fn body_contains(request: &Request, text: &str) -> bool {
    text.is_empty() || String::from_utf8_lossy(&request.body).contains(text)
}

/// The names of the members of a shape, at any depth.
fn member_names(shape: &Shape) -> Vec<&str> {
    match &shape.kind {
        Kind::Structure(members) => {
            let nested = members.iter().flat_map(|it| member_names(&it.shape));
            members.iter().map(|it| it.name.as_str()).chain(nested).collect()
        }
        Kind::List { element: inner, .. } | Kind::Map { value: inner, .. } => member_names(inner),
        _ => Vec::new(),
    }
}

/// The names of the features that a request uses, followed by the name of its operation.
pub fn capabilities_used(request: &Request) -> impl Iterator<Item = &str> {
    let operation = request.operation.name();
    let uses =
        move |feature: &&Feature| feature.operations.contains(&operation) && body_contains(request, feature.marker);
    FEATURES.iter().filter(uses).map(|feature| feature.name).chain([operation])
}

/// Whether `name` is a member of this request, written as in `CreateTable.TableClass`.
pub fn is_member_of(name: &str, request: &Request) -> bool {
    name.split_once('.').is_some_and(|(operation, member)| {
        operation == request.operation.name() && body_contains(request, &format!("\"{member}\":"))
    })
}

/// The names of the features that a group of cases tests.
pub fn of_group(group: &str) -> impl Iterator<Item = &str> {
    let features = FEATURES.iter().filter(move |it| it.groups.contains(&group));
    features.map(|feature| feature.name)
}

/// Checks that each name is a feature, a [`Need`], an operation, a member of a request, or one that `is_other` accepts.
///
/// # Errors
/// A name is none of these.
pub fn validate(names: &[String], is_other: impl Fn(&str) -> bool) -> Result<(), String> {
    let features = FEATURES.iter().map(|feature| feature.name);
    let features: BTreeSet<&str> = features.chain(NEEDS.map(Need::name)).collect();
    let is_known = |name: &str| {
        let operation = name.split_once('.').map_or(name, |(operation, _)| operation);
        features.contains(name) || is_known_operation_name(operation) || is_other(name)
    };
    if let Some(name) = names.iter().find(|name| !is_known(name)) {
        return Err(format!(
            "{name:?} is not a feature; give one of {}, an operation (ImportTable), a field of its request \
                 (CreateTable.TableClass), or, to `check`, a group or id of `lookback cases`",
            Vec::from_iter(features).join(", ")
        ));
    }
    let members = names.iter().filter_map(|name| name.split_once('.'));
    for (operation, member) in members {
        let shapes = shape::api().ok().and_then(|api| api.operations.get(operation));
        let known = shapes.map(|it| member_names(&it.input)).unwrap_or_default();
        if let Some(nearest) = known.into_iter().min_by_key(|it| strsim::levenshtein(it, member))
                && nearest != member
                // The type of an attribute value, such as BS, is a member too, but has no shape.
                && !AttributeValue::DESCRIPTORS.contains(&member)
        {
            return Err(format!(
                "the request of {operation} has no field {member:?}; did you mean {operation}.{nearest}?"
            ));
        }
    }
    Ok(())
}
