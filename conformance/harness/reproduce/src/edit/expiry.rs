//! Replaces the expiry of an item by its deletion, so that a failure names the time to live only if no other deletion
//! will do.

use lookback_client::Operation::{DeleteItem, PutItem, UpdateTimeToLive};
use lookback_sequence::json::Json;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step};
use serde_json::{Value, json};

use super::{Edit, edit};

/// For each item with a time to live, an edit that deletes it before the longest later wait, and leaves the time to
/// live off.
pub fn deletions(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (enabling, setting) in sequence.select_setup(|it| it.calls(UpdateTimeToLive)) {
        for (position, put) in sequence.select_setup(|it| it.calls(PutItem)) {
            let later = sequence.iter().enumerate().skip(position.max(enabling) + 1);
            let longest = later.max_by(|(_, a), (_, b)| a.wait_length_s().total_cmp(&b.wait_length_s()));
            if let Some((wait, _)) = longest.filter(|(_, it)| it.is_wait())
                && let Some(deletion) = deletion(sequence, setting.input(), put)
            {
                edits.push(edit(move |sequence| {
                    sequence.steps.insert(wait, deletion.clone());
                    sequence.steps.remove(enabling);
                }));
            }
        }
    }
    edits
}

/// The DeleteItem for the item of a `put`, if the request `setting` lets that item expire.
fn deletion(sequence: &Sequence, setting: &Value, put: &Step) -> Option<Step> {
    let (table, item) = (setting.text("TableName")?, put.item()?);
    let attribute = setting.text("/TimeToLiveSpecification/AttributeName")?;
    if !put.input().is("TableName", table) || item.get(attribute).is_none() {
        return None;
    }
    let definition = sequence.definitions().find(|it| it.is("TableName", table))?;
    let names = step::key_names(definition).into_iter();
    let key = names.map(|name| Some((name, item.get(name)?.clone())));
    let input = json!({ "TableName": table, "Key": key.collect::<Option<Value>>()? });
    Some(step::call(DeleteItem, input))
}
