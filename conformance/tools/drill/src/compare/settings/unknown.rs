//! Lists the settings that the drill could not compare, and the fields of table descriptions that it does not know. A
//! report thus never implies that these were restored.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::description::{self, FEATURES_UNKNOWN};
use crate::json::JsonPointerExt;
use crate::plan::Plan;
use crate::record::{Setting, SettingState};

/// The members of the description of a table, or of a backup's source, that are compared or that are no setting.
const TABLE_MEMBERS: &str = "AttributeDefinitions BillingMode BillingModeSummary CreationDateTime DeletionProtectionEnabled \
    GlobalSecondaryIndexes ItemCount KeySchema LatestStreamArn LatestStreamLabel LocalSecondaryIndexes OnDemandThroughput \
    ProvisionedThroughput Replicas RestoreSummary SSEDescription StreamDescription StreamSpecification TableArn \
    TableClassSummary TableCreationDateTime TableId TableName TableSizeBytes TableStatus TableThroughputModeSummary \
    TimeToLiveDescription VectorIndexes WarmThroughput";
/// The same for an index.
const INDEX_MEMBERS: &str = "Backfilling Dimensions DistanceFunction IndexArn IndexName IndexSizeBytes IndexStatus ItemCount \
    KeySchema Projection ProvisionedThroughput SearchSchema VectorAttribute";

fn other_members<'v>(description: &'v Value, known: &'v str) -> impl Iterator<Item = &'v String> {
    let members = description.as_object().into_iter().flatten();
    let names = members.filter(|(_, value)| !value.is_null()).map(|(name, _)| name);
    names.filter(move |name| *name != FEATURES_UNKNOWN && !known.split(' ').any(|it| it == *name))
}

/// The sentences for the report's "not proved" section. `copy` is the copy's description.
pub fn not_proved(plan: &Plan, copy: &Value, settings: &[Setting]) -> Vec<String> {
    let mut members = BTreeSet::new();
    for table in [&plan.source_description, copy].into_iter().chain(&plan.live_description) {
        members.extend(other_members(table, TABLE_MEMBERS).cloned());
        for index in description::indexes(table).chain(description::vectors(table)) {
            members.extend(other_members(index, INDEX_MEMBERS).map(|name| format!("{name} of an index")));
        }
    }
    let unread = settings.iter().filter(|it| matches!(it.state, SettingState::NotCompared { .. }));
    let vectors = description::vectors(copy).iter().map(|it| it.text("/IndexName").to_owned());
    let unrecorded = (!plan.knows_features()).then(|| "the backup does not record them".to_owned());
    let lists: [(&str, Vec<String>); 4] = [
        ("That the copy has all indexes of the source", unrecorded.into_iter().collect()),
        ("The content of the vector indexes, which cannot be scanned", vectors.collect()),
        ("The settings that were not compared", unread.map(|it| it.name.clone()).collect()),
        (
            "Anything about the fields of the tables' descriptions that the drill does not compare",
            members.into_iter().collect(),
        ),
    ];
    let lists = lists.iter().filter(|(_, names)| !names.is_empty());
    lists.map(|(what, names)| format!("{what}: {}.", names.join(", "))).collect()
}
