//! Compares what a service says about its tables, backups and jobs before and after a restart.

use lookback_client::Request;
use lookback_findings::finding::{Got, Harm, Shown};
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use serde_json::{Map, Value};

use super::is_not_found;
use crate::run::Answer;
use crate::run::observe::overtime::work_in_progress;
use crate::run::observe::session::Session;

/// The fields that DynamoDB updates by itself.
const VOLATILE: [&str; 10] = [
    "BackupSizeBytes",
    "EarliestRestorableDateTime",
    "IndexSizeBytes",
    "ItemCount",
    "LatestRestorableDateTime",
    "NextToken",
    "NumberOfDecreasesToday",
    "RestoreSummary",
    "TableSizeBytes",
    "WarmThroughput",
];
/// An export or an import is described for 90 days.
const JOB_AGE_S_MAX: f64 = 80.0 * 86_400.0;
/// A restart takes less than this.
const RESTART_S_MAX: f64 = 600.0;

/// A description from before the restart, which has to be the same afterwards.
pub struct KeptDescription {
    /// The index of its request among those in the step's `keeps`.
    position: usize,
    request: Request,
    /// `None` if its subject is not found.
    content: Option<Value>,
}

/// Sends the requests in `keeps`, and returns the descriptions that would stay the same without a restart.
pub async fn read(session: &mut Session<'_>, keeps: &[Value]) -> Result<Vec<KeptDescription>, Stop> {
    let mut descriptions = Vec::new();
    let reads = Vec::from_iter(keeps.iter().flat_map(|it| it.fields("")));
    for (position, (operation, input)) in reads.into_iter().enumerate() {
        // An earlier step has reported why a variable has no value.
        let Ok(input) = session.bindings.value(input) else {
            continue;
        };
        let request = Request::of(operation, &input);
        if session.env.check_offered(&request).is_err() {
            continue;
        }
        let answer = session.send(request.clone()).await?;
        let is_settled = work_in_progress(operation.into(), &answer).is_none()
            && !may_expire(&answer, session.env.service_clock_s().await?);
        if is_settled && (answer.is_ok() || is_not_found(&answer)) {
            descriptions.push(KeptDescription { position, request, content: content(&answer) });
        }
    }
    Ok(descriptions)
}

/// Whether the described backup or job may expire before the restart is over. The service may then remove it.
fn may_expire(answer: &Answer, now_s: f64) -> bool {
    let ends = [
        ("/BackupDescription/BackupDetails/BackupExpiryDateTime", 0.0),
        ("/ExportDescription/StartTime", JOB_AGE_S_MAX),
        ("/ImportTableDescription/StartTime", JOB_AGE_S_MAX),
    ];
    let end_s = |(pointer, age_s): (&str, f64)| Some(answer.at(pointer)?.as_f64()? + age_s);
    let mut ends_s = ends.into_iter().filter_map(end_s);
    ends_s.any(|it| it < now_s + RESTART_S_MAX)
}

fn content(answer: &Answer) -> Option<Value> {
    let is_deleted = answer.is("/BackupDescription/BackupDetails/BackupStatus", "DELETED");
    if is_deleted || !answer.is_ok() {
        return None;
    }
    answer.json.as_ref().map(normalised)
}

/// Removes volatile and empty fields and sorts lists, so that equivalent descriptions are equal.
fn normalised(value: &Value) -> Value {
    let is_empty = |it: &Value| match it {
        Value::Array(list) => list.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        scalar => scalar.is_null() || *scalar == false || scalar.as_f64() == Some(0.0) || scalar == "",
    };
    match value {
        Value::Object(fields) => {
            let is_volatile = |name: &str| VOLATILE.contains(&name);
            let stable = fields.iter().filter(|(name, _)| !is_volatile(name));
            let fields = stable.map(|(name, value)| (name, normalised(value)));
            fields.filter(|(_, value)| !is_empty(value)).collect()
        }
        Value::Array(list) => {
            let mut list = Vec::from_iter(list.iter().map(normalised));
            list.sort_by_cached_key(Value::to_string);
            list.into()
        }
        scalar => scalar.clone(),
    }
}

/// The JSON path to the first difference, with both values. The path does not lead into lists. Numbers that differ by
/// less than 1 are equal, because a timestamp may have lost its fraction.
fn difference<'v>(before: &'v Value, after: &'v Value) -> Option<(Vec<&'v str>, &'v Value, &'v Value)> {
    let is_same = match (before, after) {
        (Value::Object(_), Value::Object(_) | Value::Null) | (Value::Null, Value::Object(_)) => {
            let names = [before, after].into_iter().filter_map(Value::as_object).flat_map(Map::keys);
            return names.into_iter().find_map(|name| {
                let [old, new] = [before, after].map(|it| it.get(name).unwrap_or(&Value::Null));
                let (mut path, old, new) = difference(old, new)?;
                path.insert(0, name);
                Some((path, old, new))
            });
        }
        (Value::Array(old), Value::Array(new)) => {
            let mut pairs = old.iter().zip(new);
            old.len() == new.len() && pairs.all(|(old, new)| difference(old, new).is_none())
        }
        _ if let (Some(old), Some(new)) = (before.as_f64(), after.as_f64()) => (old - new).abs() < 1.0,
        _ => before == after,
    };
    (!is_same).then_some((Vec::new(), before, after))
}

/// Records each description that has changed. The case goes on.
pub async fn compare(session: &mut Session<'_>, before: Vec<KeptDescription>) -> Result<(), Stop> {
    for description in before {
        let request = description.request;
        let old = description.content;
        let answer = session.send(request.clone()).await?;
        let harm = |field: &str| Harm::ChangedDescription {
            position: description.position,
            operation: request.operation,
            field: field.to_owned(),
            has_come_back: old.is_none(),
        };
        let finding = match (&old, &content(&answer)) {
            (None, None) => continue,
            (None, Some(_)) => harm("").finding("an error, as before the restart", (&answer).into()),
            (Some(_), None) => harm("").finding("the same response as before the restart", (&answer).into()),
            (Some(old), Some(new)) => {
                let Some((path, old, new)) = difference(old, new) else {
                    continue;
                };
                let old = if old.is_null() { "nothing".to_owned() } else { Shown::of(old).json };
                let got = Got::of(Some(new).filter(|it| !it.is_null()));
                let mut finding =
                    harm(path.last().unwrap_or(&"response")).finding(format!("{old}, as before the restart"), got);
                finding.place = lookback_findings::finding::Place::Member(format!("/{}", path.join("/")));
                finding
            }
        };
        session.record_mismatch(session.findings(vec![finding]));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn changed(before: Value, after: Value) -> Option<String> {
        let [before, after] = [before, after].map(|it| normalised(&json!({ "Table": it })));
        difference(&before, &after).map(|it| it.0.join("/"))
    }

    #[test]
    fn another_spelling_of_the_same_description_is_no_change() {
        let before =
            json!({ "ItemCount": 0, "Time": 10.75, "On": false, "List": [], "Tags": [{ "K": "a" }, { "K": "b" }] });
        let after = json!({ "ItemCount": 7, "Time": 10, "Null": null, "Tags": [{ "K": "b" }, { "K": "a" }] });
        assert_eq!(changed(before, after), None);
    }

    #[test]
    fn a_setting_that_goes_changes_or_comes_back_is_one() {
        for (before, after, path) in [
            (json!({ "On": true }), json!({ "On": false }), "Table/On"),
            (json!({}), json!({ "Stream": { "On": true } }), "Table/Stream/On"),
            (json!({ "Days": 7 }), json!({ "Days": 8 }), "Table/Days"),
            (json!({ "Tags": ["a", "b"] }), json!({ "Tags": ["a"] }), "Table/Tags"),
        ] {
            assert_eq!(changed(before, after).as_deref(), Some(path));
        }
    }
}
