//! Hides the names of *foreign* tables, backups, exports and imports (those that the run did not create) in recorded
//! listings, so that a recording does not reveal what else is in the account.
//!
//! For example, if the run's names begin with `lb-`, the tables `billing` and `users` become `a-hidden-00000` and
//! `z-hidden-00001`. The placeholders keep their order, and sort on the same side of the run's own names, so that a
//! replay finds the same pages. A request that uses such a name as its cursor gets the placeholder too.

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::adapt_headers;
use lookback_findings::json::Json;
use lookback_judge::journal::wire::RecordedBody;
use serde_json::Value;

use super::events::RecordedEvent;

/// The fields whose values are table names.
const TABLE_NAME_FIELDS: [&str; 4] = ["TableName", "TableNames", "LastEvaluatedTableName", "ExclusiveStartTableName"];
/// The other fields of a listed entry that hold names which a user has chosen.
const USER_CHOSEN_FIELDS: [&str; 4] = ["BackupName", "IndexName", "S3Bucket", "S3KeyPrefix"];

/// Calls `visit` for each string, with the name of its field.
pub(super) fn for_each_text(name: &str, value: &mut Value, visit: &mut impl FnMut(&str, &mut String)) {
    match value {
        Value::String(text) => visit(name, text),
        Value::Array(values) => (values.iter_mut()).for_each(|it| for_each_text(name, it, visit)),
        Value::Object(fields) => {
            (fields.iter_mut()).for_each(|(name, it)| for_each_text(name, it, visit));
        }
        _ => {}
    }
}

/// The table that a field names.
fn name_in<'t>(field: &str, text: &'t str) -> Option<&'t str> {
    match text.split_once(":table/") {
        Some((_, resource)) => resource.split('/').next(),
        None => TABLE_NAME_FIELDS.contains(&field).then_some(text),
    }
}

struct Placeholders<'p> {
    prefix: &'p str,
    names: BTreeMap<String, String>,
    /// `NextToken` -> placeholder. A token may encode the foreign name at which its page ended.
    tokens: BTreeMap<String, String>,
}

impl Placeholders<'_> {
    fn is_foreign(&self, field: &str, text: &str) -> bool {
        name_in(field, text).is_some_and(|it| !it.starts_with(self.prefix))
    }

    fn has_foreign(&self, value: &mut Value) -> bool {
        let mut is_found = false;
        for_each_text("", value, &mut |field, text| is_found |= self.is_foreign(field, text));
        is_found
    }

    fn hide_in_response(&mut self, body: &mut Value) {
        if let Some(token) = body.text("NextToken").map(str::to_owned)
            && self.has_foreign(body)
        {
            let placeholder = format!("{:0112x}", self.tokens.len() + 1);
            self.tokens.entry(token).or_insert(placeholder);
        }
        let fields = body.as_object_mut().into_iter().flatten();
        for entry in fields.filter_map(|(_, it)| it.as_array_mut()).flatten() {
            if entry.is_object() && self.has_foreign(entry) {
                for_each_text("", entry, &mut |field, text| {
                    if USER_CHOSEN_FIELDS.contains(&field) {
                        "hidden".clone_into(text);
                    }
                });
            }
        }
        self.hide_names(body);
    }

    fn hide_names(&self, body: &mut Value) {
        for_each_text("", body, &mut |field, text| {
            let name = name_in(field, text).and_then(|it| self.names.get_key_value(it));
            match (name, self.tokens.get(text)) {
                (Some((name, new)), _) if name == text => text.clone_from(new),
                (Some((name, new)), _) => {
                    *text = text.replacen(&format!(":table/{name}"), &format!(":table/{new}"), 1);
                }
                (None, Some(token)) => text.clone_from(token),
                (None, None) => {}
            }
        });
    }
}

fn parsed(body: &RecordedBody) -> Option<Value> {
    serde_json::from_slice(body.bytes()).ok()
}

/// Changes a JSON body. Its bytes stay unless its value changes.
fn edit(body: &mut RecordedBody, change: impl FnOnce(&mut Value)) {
    if let Some(old) = parsed(body) {
        let mut new = old.clone();
        change(&mut new);
        if new != old {
            *body = RecordedBody::Text(new.to_string());
        }
    }
}

/// Hides the foreign names in the events of a case. The run's own names begin with `prefix`.
pub(super) fn hide(events: &mut [RecordedEvent], prefix: &str) {
    let mut listings = Vec::from_iter(events.iter_mut().filter_map(|it| match it {
        RecordedEvent::Exchange { request, answer } if request.operation.is_listing() => Some((request, answer)),
        _ => None,
    }));
    let mut placeholders = Placeholders { prefix, names: BTreeMap::new(), tokens: BTreeMap::new() };
    let mut names = BTreeSet::new();
    let answers = listings.iter().filter_map(|(_, it)| it.as_ref().ok());
    for mut body in answers.filter_map(|it| parsed(&it.body)) {
        for_each_text("", &mut body, &mut |field, text| {
            let name = name_in(field, text).filter(|_| placeholders.is_foreign(field, text));
            names.extend(name.map(str::to_owned));
        });
    }
    for (number, name) in names.into_iter().enumerate() {
        let side = if *name < *prefix { "a" } else { "z" };
        let placeholder = format!("{side}-hidden-{number:05}");
        placeholders.names.insert(name, placeholder);
    }
    for (request, answer) in &mut listings {
        edit(&mut request.body, |it| placeholders.hide_names(it));
        if let Ok(answer) = answer {
            let old = answer.body.bytes().to_vec();
            edit(&mut answer.body, |it| placeholders.hide_in_response(it));
            adapt_headers(&mut answer.headers, &old, answer.body.bytes());
        }
    }
}
