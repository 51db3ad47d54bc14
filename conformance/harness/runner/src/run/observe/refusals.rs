//! Finds operations that a service serves for one table, and calls not implemented for another.
//!
//! "Not implemented" normally makes a case unsupported. But if another request with the same fields and settings has
//! succeeded, the service does have the feature, and the refusal is a defect.

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::Operation::{
    self, CreateBackup, ExportTableToPointInTime, ImportTable, RestoreTableFromBackup, RestoreTableToPointInTime,
    UpdateContinuousBackups, UpdateTimeToLive,
};
use lookback_client::Request;
use serde_json::Value;

/// The requests of these operations are few, and name only a source and settings.
const OPERATIONS: [Operation; 7] = [
    CreateBackup,
    ExportTableToPointInTime,
    ImportTable,
    RestoreTableFromBackup,
    RestoreTableToPointInTime,
    UpdateContinuousBackups,
    UpdateTimeToLive,
];

/// An operation with the fields and settings of its request, without names or numbers.
type RequestForm = (Operation, BTreeSet<String>);

/// A valid request that was called not implemented, although one of the same form has succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartialRefusal {
    pub operation: Operation,
    /// The ids of the two cases.
    pub served_in: String,
    pub refused_in: String,
}

#[derive(Debug, Default)]
pub struct Refusals {
    /// Each form that has succeeded, with the smallest id among the cases in which it has.
    served: BTreeMap<RequestForm, String>,
    refused: BTreeSet<(String, RequestForm)>,
}

impl Refusals {
    pub fn note_served(&mut self, case_id: &str, request: &Request) {
        if let Some(form) = form_of(request) {
            let first = self.served.entry(form).or_insert(case_id.to_owned());
            if case_id < first.as_str() {
                case_id.clone_into(first);
            }
        }
    }

    pub fn note_refused(&mut self, case_id: &str, request: &Request) {
        self.refused.extend(form_of(request).map(|it| (case_id.to_owned(), it)));
    }

    pub fn partial(&self) -> Vec<PartialRefusal> {
        let partial = self.refused.iter().filter_map(|(case_id, form)| {
            Some(PartialRefusal {
                operation: form.0,
                served_in: self.served.get(form)?.clone(),
                refused_in: case_id.clone(),
            })
        });
        partial.collect()
    }
}

fn form_of(request: &Request) -> Option<RequestForm> {
    OPERATIONS.contains(&request.operation).then(|| {
        let mut fields = BTreeSet::from([format!("{:?}", request.caller)]);
        add_fields(&mut fields, "", &request.body.json());
        (request.operation, fields)
    })
}

fn add_fields(fields: &mut BTreeSet<String>, path: &str, value: &Value) {
    let is_constant = |text: &str| text.chars().all(|it| it.is_ascii_uppercase() || it == '_');
    let setting = match value {
        Value::Object(object) if !object.is_empty() => {
            let add = |(name, it)| add_fields(fields, &format!("{path}/{name}"), it);
            return object.iter().for_each(add);
        }
        Value::Array(elements) if !elements.is_empty() => {
            return elements.iter().for_each(|it| add_fields(fields, path, it));
        }
        // The region and the account of a source are settings too.
        Value::String(arn) if arn.starts_with("arn:") => String::from_iter(arn.split(':').take(5)),
        Value::String(text) if is_constant(text) => text.clone(),
        Value::Bool(flag) => flag.to_string(),
        _ => String::new(),
    };
    fields.insert(format!("{path}={setting}"));
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_request_that_differs_in_names_shows_a_partial_refusal() {
        let export = |table: &str, more: Value| {
            let mut body = json!({ "TableArn": format!("arn:aws:dynamodb:r:1:table/{table}"), "ExportFormat": "ION" });
            body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
            Request::of("ExportTableToPointInTime", &body)
        };
        let mut refusals = Refusals::default();
        refusals.note_refused("format", &export("b", json!({ "ExportFormat": "DYNAMODB_JSON" })));
        refusals.note_refused("field", &export("b", json!({ "ExportTime": 1 })));
        refusals.note_refused("table", &export("b", json!({})));
        refusals.note_served("plain", &export("a", json!({})));
        let partial = refusals.partial();
        let ids = partial.iter().map(|it| [&it.served_in, &it.refused_in]);
        assert_eq!(Vec::from_iter(ids), [["plain", "table"]]);
    }
}
