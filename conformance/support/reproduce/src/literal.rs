//! Spells a case out: its prepared tables, loops, constants and generated data become plain steps.

mod data;
pub mod reads;

use std::collections::BTreeMap;

use lookback_cases::bind::Bindings;
use lookback_cases::bind::text::{Piece, pieces};
use lookback_cases::case::paths::is_data_case_id;
use lookback_cases::case::{Case, TableSpec};
use serde_json::{Value, json};

use crate::json::{Json, any_string, as_text, is_operator, map_strings};
use crate::sequence::{AT_S, CONCURRENCY, GROUP, ORIGIN, Sequence, WINNER};
use crate::source;
use crate::step::{self, OWN};

/// How long a new table may reject backups (PITR-CFG-020), and with which errors.
const NOT_READY: (u32, [&str; 2]) = (
    120,
    [
        "TableNotFoundException",
        "ContinuousBackupsUnavailableException",
    ],
);

struct Speller<'c> {
    case: &'c Case,
    /// The variables whose values are known without a service.
    constants: BTreeMap<String, Value>,
    /// The templates that stand for the times in generated items.
    times: BTreeMap<String, String>,
    steps: Vec<Value>,
    /// Whether the generated items that the current step expects are worth computing.
    lists_items: bool,
}

/// An equivalent case without generated data, with the reads by key, by Query and through indexes that the runner would add.
pub fn spelled_out(case: &Case) -> Option<Case> {
    let plain = sequence(case, None)?.case(case.clause())?;
    Some(Case {
        source: plain.source,
        tables: plain.tables,
        steps: plain.steps,
        ..case.clone()
    })
}

/// With `last`, the sequence ends at that step of the case, and compares generated items only there.
pub fn sequence(case: &Case, last: Option<usize>) -> Option<Sequence> {
    let names = case
        .tables
        .keys()
        .map(|it| (it.clone(), json!(format!("{OWN}{it}"))));
    let mut speller = Speller {
        case,
        constants: names.collect(),
        times: BTreeMap::new(),
        steps: Vec::new(),
        lists_items: false,
    };
    case.tables
        .iter()
        .for_each(|(name, spec)| speller.prepare(name, spec));
    for (origin, step) in case
        .source
        .list("steps")
        .iter()
        .enumerate()
        .take(last.map_or(usize::MAX, |it| it + 1))
    {
        let first = speller.steps.len();
        speller.lists_items = last.is_none_or(|it| it == origin);
        speller.add(step)?;
        speller
            .steps
            .iter_mut()
            .skip(first)
            .for_each(|it| it.set(ORIGIN, origin));
    }
    let (mut steps, mut at_s) = (speller.steps, 0.0);
    for step in &mut steps {
        at_s += step::wait_s(step);
        step.set(AT_S, at_s);
    }
    mark_groups(case, &mut steps);
    let is_generated =
        is_data_case_id(&case.id) || case.has_generated_data() || case.source.has("found");
    Some(Sequence {
        steps,
        buckets: case.buckets.clone(),
        is_scenario: !is_generated && !case.clauses.is_empty(),
        subject: None,
    })
}

fn mark_groups(case: &Case, steps: &mut [Value]) {
    for field in CONCURRENCY {
        for (first, count) in case.source.fields(field) {
            let first = first.parse().unwrap_or(0);
            let last = first + count.as_u64().unwrap_or(0);
            let origin = |step: &Value| step.at(ORIGIN).as_u64();
            let lookup = steps
                .iter()
                .find(|it| origin(it) == Some(last + 1) && step::operation(it) == "GetItem");
            let winner = json!(lookup.and_then(|it| step::defined_variables(it).next()));
            for step in steps
                .iter_mut()
                .filter(|it| origin(it).is_some_and(|it| (first..=last).contains(&it)))
            {
                step.set(GROUP, json!([field, first]));
                step.set(WINNER, winner.clone());
            }
        }
    }
}

/// Replaces the variables for which `value_of` has a value.
pub fn substituted(value: &Value, value_of: &dyn Fn(&str) -> Option<Value>) -> Value {
    map_strings(value, &|text| {
        if !text.contains('$') {
            return text.into();
        }
        let parts = pieces(text).into_iter().map(|piece| match piece {
            Piece::Text(text) => text.into(),
            Piece::Name(name) => value_of(name).unwrap_or_else(|| format!("${{{name}}}").into()),
        });
        match <[Value; 1]>::try_from(Vec::from_iter(parts)) {
            Ok([whole]) => whole,
            Err(parts) => String::from_iter(parts.iter().map(as_text)).into(),
        }
    })
}

impl Speller<'_> {
    fn resolved(&self, value: &Value) -> Value {
        substituted(value, &|name| match name.split_once(':') {
            Some(("unique", name)) => Some(format!("{OWN}{}", name.replace(':', "-")).into()),
            Some(("base64", _)) => Bindings::new().get(name),
            _ => self.constants.get(name).cloned(),
        })
    }

    fn prepare(&mut self, name: &str, spec: &TableSpec) {
        let table = format!("{OWN}{name}");
        self.steps
            .push(json!({ "call": "CreateTable", "in": self.resolved(&spec.create_body(&table)) }));
        self.steps
            .push(json!({ "table": table, "becomes": "ACTIVE", "within_s": 300 }));
        let fields = [
            ("arn", "TableArn"),
            ("id", "TableId"),
            ("created", "CreationDateTime"),
        ];
        let mut bind = BTreeMap::from(
            fields.map(|(suffix, field)| (format!("{name}.{suffix}"), format!("/Table/{field}"))),
        );
        bind.retain(|name, _| lookback_cases::bind::mentions(&self.case.source, name));
        if !bind.is_empty() {
            self.steps.push(
                json!({ "call": "DescribeTable", "in": { "TableName": table }, "bind": bind }),
            );
        }
        for item in &spec.items {
            self.steps.push(json!({ "call": "PutItem", "in": { "TableName": table, "Item": self.resolved(&json!(item)) } }));
        }
    }

    fn add(&mut self, step: &Value) -> Option<()> {
        if step.has("each") {
            return self.unroll(step);
        }
        let mut step = self.resolved(step);
        // They would describe steps that are gone.
        step.unset("note");
        step.unset("why");
        for name in step::defined_variables(&step) {
            self.constants.remove(name);
        }
        let needs_backups = matches!(
            step::operation(&step),
            "CreateBackup" | "UpdateContinuousBackups"
        );
        if needs_backups
            && ["expect", "until", "observe"]
                .iter()
                .all(|it| !step.has(it))
        {
            step::retry(&mut step, &NOT_READY.1, NOT_READY.0);
        }
        // The lines of an object can be removed one by one.
        if let Some(text) = step
            .at("text")
            .as_str()
            .filter(|it| !it.is_empty() && !it.ends_with('\n'))
        {
            let lines = json!(source::rows(text, !text.starts_with(['{', '$'])));
            step.set("lines", lines);
            step.set(source::OPEN_END, true);
            step.unset("text");
        }
        match step.text("call") {
            "$write" => self.add_writes(&step)?,
            _ if step.has("/lines/0/$data") => self.add_objects(&step)?,
            _ if step.has("/are/0/$data") || step.has("/changes/0/$data") => {
                self.add_comparison(step)?
            }
            _ if step.has("let") => self.add_values(&step),
            _ => self.steps.push(step),
        }
        Some(())
    }

    fn unroll(&mut self, step: &Value) -> Option<()> {
        let lists = self.resolved(step.at("each"));
        for round in 0..lists.fields("").map(|(_, it)| it.list("").len()).min()? {
            for (name, values) in lists.fields("") {
                self.constants
                    .insert(name.clone(), values.get(round)?.clone());
            }
            step.list("do").iter().try_for_each(|it| self.add(it))?;
        }
        Some(())
    }

    fn add_values(&mut self, step: &Value) {
        let values = step
            .fields("let")
            .map(|(name, it)| (name.clone(), it.clone()));
        let (constants, computed): (BTreeMap<_, _>, BTreeMap<_, _>) = values
            .partition(|(_, it)| step::variables(it).is_empty() && !any_string(it, is_operator));
        self.constants.extend(constants);
        if !computed.is_empty() {
            self.steps.push(self.resolved(&json!({ "let": computed })));
        }
    }
}
