//! Compares one value that the service has `shown` with the reference model's. The field's *class* in
//! `corpus/api/fields.txt` says how.
//!
//! A BackupName has to be equal. A BackupArn cannot be, because each side chooses its own. So [`Memory`] records which
//! value of the service corresponds to the model's, and later responses have to repeat it. A time has to be near the
//! model's. A mismatch gives a [`Wrong`], with a pattern that a saved test can check.

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::Input;
use lookback_client::Operation::{CreateTable, DeleteTable, UpdateTable};
use lookback_findings::json::elements;
use serde_json::{Value, json};

use super::classes::{FieldClass, KnowledgeRow};
use super::compare::DescriptionWalk;
use super::description::{is_pending, source_table};
use super::lifetimes::Lifetimes;
use super::report::Wrong;
use super::{FROM_MODEL, VariableSource};

/// A service may round a time to seconds, and its clock is known to about two.
pub(super) const TOLERANCE_S: f64 = 3.0;
/// A minute more than the longest lag of the latest restorable time that counts as valid.
pub(super) const LAG_S: f64 = lookback_findings::margins::LAG_WAIT_S;
/// The time that a test allows between reading the clock and getting its response.
pub(super) const TEST_LATENCY_S: f64 = 60.0;

/// A value that the service has shown, or that a request has given.
#[derive(Clone)]
struct KnownValue {
    value: Value,
    source: VariableSource,
}

/// What the calls so far have established.
#[derive(Default)]
pub(super) struct Memory {
    /// The prefix of this run's resource names, which a saved test writes as `${case}`.
    pub prefix: String,
    /// The values that the service has to repeat. See `DescriptionWalk::memory_key` for the key.
    known: BTreeMap<(String, String), KnownValue>,
    /// The model's ARN for each of the service's.
    pub arns: BTreeMap<String, String>,
    /// The last status of each backup and job that has ended, by the model's ARN, and when it was first seen.
    pub ended: BTreeMap<String, (Value, f64)>,
    /// The model's time at each change, with its step.
    pub changes: Vec<(f64, usize)>,
    /// The longest time that a call has taken.
    pub latency_s: f64,
    pub lifetimes: Lifetimes,
    /// The tables whose recovery period was lengthened since recovery was turned on.
    pub lengthened: BTreeSet<String>,
}

impl Memory {
    pub fn of_case(prefix: &str) -> Self {
        Self { prefix: prefix.to_owned(), ..Self::default() }
    }

    fn identity(&self, name: &str, model: &str) -> Option<&KnownValue> {
        self.known.get(&(name.to_owned(), model.to_owned()))
    }

    /// The service's ARN for one of the model's, and the response in which it first appeared.
    pub fn arn(&self, model: &str) -> Option<(&str, &VariableSource)> {
        let known = self.identity("arn", model)?;
        Some((known.value.as_str()?, &known.source))
    }

    /// Whether the service has to show the backup or job with this ARN of the model: it is finished, and cannot have
    /// expired.
    pub fn is_due(&self, model: &str, now_s: f64) -> bool {
        let is_due = self.lifetimes.is_due(model, now_s);
        is_due.unwrap_or_else(|| self.ended.contains_key(model))
    }

    /// The step whose change the model has made within a second of this time.
    pub fn step_at(&self, time_s: f64) -> Option<usize> {
        let distances = self.changes.iter().map(|it| ((it.0 - time_s).abs(), it.1));
        let nearest = distances.min_by(|one, other| one.0.total_cmp(&other.0))?;
        (nearest.0 <= 1.0).then_some(nearest.1)
    }
}

/// The JSON pointer to the field with this name in a request, however deeply it is nested in objects.
fn find_in(input: &Value, name: &str) -> Option<String> {
    let fields = input.as_object()?;
    match fields.contains_key(name) {
        true => Some(format!("/{name}")),
        false => (fields.iter()).find_map(|(outer, it)| Some(format!("/{outer}{}", find_in(it, name)?))),
    }
}

fn is_same(one: &Value, other: &Value, tolerance: f64) -> bool {
    match one.as_f64().zip(other.as_f64()) {
        Some((one, other)) => (one - other).abs() <= tolerance,
        None => one == other,
    }
}

/// What follows the account in an ARN, without the id that the service has chosen.
fn resource(arn: &str) -> Option<&str> {
    let resource = arn.splitn(6, ':').nth(5)?;
    match *Vec::from_iter(resource.split('/')) {
        [_, _, "backup" | "export" | "import", id] => resource.strip_suffix(id),
        _ => Some(resource),
    }
}

fn id_of(arn: &str) -> &str {
    arn.rsplit('/').next().unwrap_or(arn)
}

/// A variable for a saved test: the service's time before a step, plus an offset.
pub(super) fn clock_before(step: usize, offset_s: f64) -> VariableSource {
    VariableSource::Before(step, json!({ "$add": ["${now}", offset_s.round() as i64] }))
}

impl DescriptionWalk<'_> {
    /// Demands exactly the model's value. Outside lists, the pattern is a placeholder, so that the shrinker can ask the
    /// model again after each edit of the test.
    fn literal(&self, model: &Value) -> Wrong {
        let value = self.template(model);
        let pattern = if self.position.is_in_list() { value.clone() } else { FROM_MODEL.into() };
        Wrong { value, ..Wrong::new(model.to_string(), pattern) }
    }

    /// The value with this run's prefix replaced by `${case}`, so that it holds in another run.
    pub fn template(&self, value: &Value) -> Value {
        match value.as_str() {
            Some(text) => text.replace(&self.memory.prefix, "${case}").into(),
            None => value.clone(),
        }
    }

    /// What the current field should have been. `None` if `shown` is acceptable.
    pub fn compare_values(&mut self, row: &KnowledgeRow, model: &Value, shown: &Value) -> Option<Wrong> {
        let name = self.position.name();
        let name = name.as_str();
        match row.class {
            FieldClass::Equal | FieldClass::Count => {
                let is_in_transition = name.ends_with("Status") && (is_pending(shown) || is_pending(model));
                (!is_same(model, shown, 0.0) && !is_in_transition).then(|| self.literal(model))
            }
            FieldClass::Status => self.compare_statuses(name, model, shown),
            FieldClass::Text => (!shown.is_string()).then(|| Wrong::new("a text", json!({ "$type": "string" }))),
            FieldClass::Past => self.compare_with_present(shown),
            FieldClass::Statistic => {
                let is_size = shown.as_f64().is_some_and(|it| it >= 0.0);
                (!is_size).then(|| Wrong::new("a number from 0", json!({ "$at_least": 0 })))
            }
            FieldClass::Lines => {
                let count = self.call.line_count.filter(|it| !is_same(it, shown, 0.0))?;
                let wanted = format!("{count}, the number of lines in the data files");
                Some(Wrong { wanted, ..self.literal(count) })
            }
            FieldClass::Key => {
                let (arn, source) = self.memory.arn(self.described.arn)?;
                let with_id = |id| Some(model.as_str()?.replace(id_of(self.described.arn), id));
                let key = Value::from(with_id(id_of(arn))?);
                let id = VariableSource::Before(self.call.step, json!({ "$last": ["${export}", "/"] }));
                let wrong = Wrong::new(key.to_string(), self.template(&with_id("${export_id}")?.into()));
                (key != *shown).then(|| wrong.with("export", source.clone()).with("export_id", id))
            }
            // The label of a stream is a time of unknown precision, which two streams may share.
            FieldClass::Id if name.starts_with("LatestStream") => None,
            FieldClass::Expiry => self.compare_expiries(model, shown),
            FieldClass::Near => self.compare_times(name, model, shown),
            FieldClass::Arn | FieldClass::Id | FieldClass::Kept | FieldClass::Time => {
                self.compare_with_known(row.class, name, model, shown)
            }
            // These are compared elsewhere, or not at all.
            FieldClass::Entries
            | FieldClass::Cursor
            | FieldClass::File
            | FieldClass::Items
            | FieldClass::Write
            | FieldClass::Undocumented => None,
        }
    }

    /// Any status that the resource can have at this point is allowed, because a job may end at once or take long. Once
    /// it has ended, it has to keep its status.
    fn compare_statuses(&self, name: &str, model: &Value, shown: &Value) -> Option<Wrong> {
        let ended = self.memory.ended.get(self.described.arn).map(|it| &it.0);
        let allowed = match (model.as_str()?, ended) {
            ("DELETED", _) => {
                return (shown != model).then(|| self.literal(model).by("BACKUP-DELETE-001"));
            }
            _ if name == "IndexStatus" && self.call.operation != CreateTable => {
                json!(["CREATING", "UPDATING", "DELETING", "ACTIVE"])
            }
            _ if self.call.operation == DeleteTable => {
                return (shown != model).then(|| self.literal(model).by("TABLE-012"));
            }
            _ if self.call.operation == UpdateTable => json!(["UPDATING", "ACTIVE"]),
            (_, Some(ended)) => json!([ended]),
            _ if self.section.subject == "backup" => json!(["CREATING", "AVAILABLE"]),
            _ if self.section.subject == "table" => json!(["CREATING", "ACTIVE"]),
            _ => json!(["IN_PROGRESS", "COMPLETED", "FAILED"]),
        };
        let words = Vec::from_iter(elements(&allowed).iter().map(Value::to_string)).join(" or ");
        (!elements(&allowed).contains(shown)).then(|| Wrong::new(words, json!({ "$one_of": allowed })))
    }

    /// For a time that the model cannot predict: it only must not be in the future.
    fn compare_with_present(&self, shown: &Value) -> Option<Wrong> {
        let now_s = self.call.now_s + TOLERANCE_S;
        if shown.as_f64().is_some_and(|it| it <= now_s) {
            return None;
        }
        let pattern = json!({ "$at_most": "${latest}" });
        let latest = clock_before(self.call.step, TEST_LATENCY_S);
        Some(Wrong::new(format!("a time until {now_s:.0}"), pattern).with("latest", latest))
    }

    /// Identifies the fact that a field shows, by its kind and its owner in the model. Several fields can show one
    /// fact: for example, a table's creation time is also in the descriptions of its backups.
    fn memory_key(&self, class: FieldClass, name: &str, model: &Value) -> (String, String) {
        let value = model.as_str().map_or_else(|| model.to_string(), str::to_owned);
        let (kind, owner) = match (class, name) {
            (FieldClass::Arn, _) => ("arn", value.as_str()),
            (FieldClass::Id, _) => ("id", value.as_str()),
            (_, "CreationDateTime" | "TableCreationDateTime") => ("table time", self.described.table_id),
            (_, "BackupCreationDateTime") => ("backup time", self.described.arn),
            (_, "RestoreDateTime") => match self.described.source_backup {
                Some(backup) => ("backup time", backup),
                None => ("restore time", self.described.table_id),
            },
            _ => (name, self.described.arn),
        };
        (kind.to_lowercase(), owner.to_owned())
    }

    /// Whether an earlier response has shown the fact of the current field.
    pub fn was_shown(&self, row: &KnowledgeRow, model: &Value) -> bool {
        let key = self.memory_key(row.class, &self.position.name(), model);
        self.memory.known.contains_key(&key)
    }

    /// For values that the service chooses, such as ARNs, ids and times. The first one is remembered. Wherever the
    /// model then repeats its own value, the service has to repeat the remembered one.
    fn compare_with_known(&mut self, class: FieldClass, name: &str, model: &Value, shown: &Value) -> Option<Wrong> {
        let call = self.call;
        let key = self.memory_key(class, name, model);
        let given = find_in(call.input, name).filter(|_| matches!(class, FieldClass::Kept | FieldClass::Time));
        let given = given.and_then(|pointer| {
            let value = call.input.pointer(&pointer)?.clone();
            let source = VariableSource::Request(call.step, pointer);
            Some(KnownValue { value, source })
        });
        if let Some(known) = given.or_else(|| self.memory.known.get(&key).cloned()) {
            self.memory.known.entry(key).or_insert_with(|| known.clone());
            let (tolerance, pattern) = match class {
                FieldClass::Time => (1.0, json!({ "$near": ["${original}", 1] })),
                _ => (0.0, json!("${original}")),
            };
            let origin = match &known.source {
                VariableSource::Response(_, operation, _) => format!("the response of {operation}"),
                _ => "the request".to_owned(),
            };
            let wrong = || Wrong::new(format!("{}, as in {origin}", known.value), pattern);
            return (!is_same(&known.value, shown, tolerance)).then(|| wrong().with("original", known.source.clone()));
        }
        let wrong = match class {
            FieldClass::Time => self.compare_times(name, model, shown),
            FieldClass::Arn => self.compare_new_arns(model, shown).or_else(|| self.repeated(&key.0, shown)),
            FieldClass::Id => self.repeated(&key.0, shown),
            _ => None,
        };
        if let (FieldClass::Arn, Some(arn)) = (class, shown.as_str()) {
            self.memory.arns.entry(arn.to_owned()).or_insert_with(|| key.1.clone());
        }
        // Remember the value, with two exceptions. A wrong time says nothing about what later responses have to show.
        // And a saved test takes variables from responses, so it could not refer to a value in a manifest.
        if (class != FieldClass::Time || wrong.is_none()) && !call.is_of_files() {
            let source = VariableSource::Response(call.step, call.operation.to_string(), self.position.pointer());
            let value = shown.clone();
            self.memory.known.insert(key, KnownValue { value, source });
        }
        wrong
    }

    fn compare_new_arns(&self, model: &Value, shown: &Value) -> Option<Wrong> {
        let wanted = resource(model.as_str()?)?;
        let end = if wanted.ends_with('/') { "" } else { "$" };
        let pattern = json!({ "$regex": self.template(&format!(":{wanted}{end}").into()) });
        let wrong = Wrong::new(format!("an ARN with :{wanted}"), pattern);
        (shown.as_str().and_then(resource) != Some(wanted)).then(|| match wanted.rsplit('/').nth(1) {
            Some("backup") => wrong.by("VALIDATION-006"),
            Some("export" | "import") => wrong.by("VALIDATION-007"),
            _ => wrong,
        })
    }

    /// Rejects an ARN or id that the service has used before, where the model has a new one.
    fn repeated(&self, kind: &str, shown: &Value) -> Option<Wrong> {
        let mut earlier = self.memory.known.iter();
        let (_, earlier) = earlier.find(|(key, it)| key.0 == kind && it.value == *shown)?;
        let wrong = Wrong::new("a new value, and not that of an earlier response", json!({ "$not": "${earlier}" }));
        Some(wrong.with("earlier", earlier.source.clone()))
    }

    /// Checks that a time is in a window around the model's. The model does everything at the instant of the request,
    /// so the window allows for the service's latency and lag.
    fn compare_times(&self, name: &str, model: &Value, shown: &Value) -> Option<Wrong> {
        let (model_s, now_s) = (model.as_f64()?, self.call.now_s);
        let Some(shown_s) = shown.as_f64() else {
            return Some(Wrong::new("a time", json!({ "$type": "number" })));
        };
        let change = self.memory.step_at(model_s);
        let (early_s, late_s) = match name {
            "EarliestRestorableDateTime" => (change.map_or(LAG_S, |_| 0.0), 0.0),
            "LatestRestorableDateTime" | "ExportToTime" | "exportToTime" | "RestoreDateTime" => (LAG_S, 0.0),
            _ => (0.0, now_s - model_s),
        };
        let from_s = model_s - early_s - TOLERANCE_S;
        let to_s = model_s + late_s + self.memory.latency_s + TOLERANCE_S;
        if (from_s..=to_s).contains(&shown_s) {
            return None;
        }
        let (step, offset_s) = match change {
            _ if shown_s > to_s && late_s == now_s - model_s => (self.call.step, -late_s),
            Some(step) => (step, 0.0),
            None => (self.call.step, model_s - now_s),
        };
        let (operator, variable, offset_s) = match shown_s < from_s {
            true => ("$at_least", "earliest", offset_s - early_s - TOLERANCE_S),
            false if shown_s > to_s + TEST_LATENCY_S => ("$at_most", "latest", offset_s + late_s + TEST_LATENCY_S),
            false => ("$at_most", "latest", offset_s + late_s + TOLERANCE_S),
        };
        let wrong = Wrong::new(
            format!("a time from {from_s:.0} to {to_s:.0}"),
            json!({ operator: format!("${{{variable}}}") }),
        );
        let wrong = wrong.with(variable, clock_before(step, offset_s));
        let input = Input::of(self.call.input);
        let table = source_table(&input).unwrap_or_default();
        let reaches_back = name == "EarliestRestorableDateTime" && shown_s < from_s;
        Some(match reaches_back && self.memory.lengthened.contains(table) {
            true => wrong.by("PITR-CFG-018"),
            false => wrong,
        })
    }
}
