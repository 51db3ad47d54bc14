//! Spells a case out: its prepared tables, loops, constants and generated data become plain steps.

mod data;
pub mod reads;

use std::collections::BTreeMap;

use lookback_cases::bind::Bindings;
use lookback_cases::bind::text::{Piece, pieces};
use lookback_cases::case::{Case, LetStep, TableSpec};
use lookback_cases::program::{Each, Program, build};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::json::{Json, any_string, as_text, is_operator, map_strings};
use crate::sequence::Sequence;
use crate::source;
use crate::step::{self, Action, Group, OWN, Step};

/// How long a new table may reject backups (PITR-CFG-020), and with which errors.
const NOT_READY: (i64, [&str; 2]) = (
    120,
    [
        "TableNotFoundException",
        "ContinuousBackupsUnavailableException",
    ],
);

struct Speller<'c> {
    program: &'c Program,
    /// The variables whose values are known without a service.
    constants: BTreeMap<String, Value>,
    /// The templates that stand for the times in generated items.
    times: BTreeMap<String, String>,
    steps: Vec<Step>,
    /// Whether the generated items that the current step expects are worth computing.
    lists_items: bool,
}

/// An equivalent case without generated data, with the reads by key, by Query and through indexes that the runner would add.
pub fn spelled_out(case: &Case) -> Option<Case> {
    let plain = sequence(case, None)?.case()?;
    Some(Case {
        source: plain.source,
        tables: plain.tables,
        steps: plain.steps,
        ..case.clone()
    })
}

/// With `last`, the sequence ends at that step of the case, and compares generated items only there.
pub fn sequence(case: &Case, last: Option<usize>) -> Option<Sequence> {
    let program = case.program();
    let is_generated =
        case.kind().is_data_case() || program.has_generated_data() || case.found().is_some();
    of_program(&program, last, !is_generated && !case.clauses.is_empty())
}

pub fn of_program(program: &Program, last: Option<usize>, is_scenario: bool) -> Option<Sequence> {
    let names = program.tables.keys();
    let names = names.map(|it| (it.clone(), json!(format!("{OWN}{it}"))));
    let mut speller = Speller {
        program,
        constants: names.collect(),
        times: BTreeMap::new(),
        steps: Vec::new(),
        lists_items: false,
    };
    for (name, spec) in &program.tables {
        speller.prepare(name, spec);
    }
    for (origin, step) in (0..=last.unwrap_or(usize::MAX)).zip(&program.steps) {
        let first = speller.steps.len();
        speller.lists_items = last.is_none_or(|it| it == origin);
        speller.add(step)?;
        let added = speller.steps.iter_mut().skip(first);
        added.for_each(|it| it.marks.origin = Some(origin));
    }
    let (mut steps, mut at_s) = (speller.steps, 0.0);
    for step in &mut steps {
        at_s += step.length_s();
        step.marks.at_s = Some(at_s);
    }
    mark_groups(program, &mut steps);
    (!steps.is_empty()).then(|| Sequence {
        steps,
        buckets: program.buckets.clone(),
        is_scenario,
        subject: None,
    })
}

fn mark_groups(program: &Program, steps: &mut [Step]) {
    for (first, overlap, calls) in program.groups() {
        let end = first + calls.len();
        let is_lookup = |it: &&Step| it.marks.origin == Some(end) && it.calls("GetItem");
        let lookup = steps.iter().find(is_lookup);
        let winner = lookup.and_then(|it| it.defined_variables().next().cloned());
        for step in steps.iter_mut() {
            if step
                .marks
                .origin
                .is_some_and(|it| (first..end).contains(&it))
            {
                step.change_call(|it| it.group = Some(Group { overlap, first }));
                step.marks.winner.clone_from(&winner);
            }
        }
    }
}

/// Replaces the variables of a text for which `value_of` has a value.
pub fn substituted(text: &str, value_of: &dyn Fn(&str) -> Option<Value>) -> Value {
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
}

impl Speller<'_> {
    fn resolved(&self, value: &Value) -> Value {
        let value_of = |name: &str| match name.split_once(':') {
            Some(("unique", name)) => Some(format!("{OWN}{}", name.replace(':', "-")).into()),
            Some(("base64", _)) => Bindings::new().get(name),
            _ => self.constants.get(name).cloned(),
        };
        map_strings(value, &|it| substituted(it, &value_of))
    }

    fn prepare(&mut self, name: &str, spec: &TableSpec) {
        let table = format!("{OWN}{name}");
        let create = step::call("CreateTable", self.resolved(&spec.create_body(&table)));
        let active = build::table(&table, "ACTIVE", 300);
        self.steps.extend([create, active.into()]);
        let fields = [
            ("arn", "TableArn"),
            ("id", "TableId"),
            ("created", "CreationDateTime"),
        ];
        let mut bind = BTreeMap::from(
            fields.map(|(suffix, field)| (format!("{name}.{suffix}"), format!("/Table/{field}"))),
        );
        bind.retain(|name, _| self.program.mentions(name));
        if !bind.is_empty() {
            let mut describe = step::call("DescribeTable", json!({ "TableName": table }));
            describe.change_bindings(|it| *it = bind);
            self.steps.push(describe);
        }
        for item in &spec.items {
            let input = json!({ "TableName": table, "Item": self.resolved(&json!(item)) });
            self.steps.push(step::call("PutItem", input));
        }
    }

    fn add(&mut self, action: &Action) -> Option<()> {
        if let Action::Each(each) = action {
            return self.unroll(each);
        }
        // A constant may be a number or a list where its variable was a text, so the step is read anew.
        let mut file = self.resolved(&action.file());
        // They would describe steps that are gone.
        file.unset("note");
        file.unset("why");
        let mut step = Step::from(Action::deserialize(file).ok()?);
        for name in step.defined_variables() {
            self.constants.remove(name);
        }
        let needs_backups = step.calls_any(&["CreateBackup", "UpdateContinuousBackups"]);
        if needs_backups && step.expectation().is_none() && !step.observes() {
            step.retry(&NOT_READY.1, NOT_READY.0);
        }
        // The lines of an object can be removed one by one.
        if let Action::Put(put) = &mut step.action
            && let Some(text) = put.text.take_if(|it| !it.is_empty() && !it.ends_with('\n'))
        {
            let rows = source::rows(&text, !text.starts_with(['{', '$']));
            put.lines = Some(rows.into_iter().map(Value::from).collect());
            step.marks.has_open_end = true;
        }
        match (&step.action, step.data_reference().cloned()) {
            (Action::Round(round), _) => self.add_writes(round)?,
            (Action::Put(put), Some(reference)) => self.add_objects(put, &reference)?,
            (_, Some(reference)) => self.add_comparison(step, &reference)?,
            (Action::Let(it), _) => self.add_values(it.clone()),
            _ => self.steps.push(step),
        }
        Some(())
    }

    fn unroll(&mut self, each: &Each) -> Option<()> {
        let lists = self.resolved(&json!(each.each));
        for round in 0..each.rounds() {
            for (name, values) in lists.fields("") {
                self.constants
                    .insert(name.clone(), values.get(round)?.clone());
            }
            each.steps.iter().try_for_each(|it| self.add(it))?;
        }
        Some(())
    }

    fn add_values(&mut self, mut step: LetStep) {
        let is_constant =
            |it: &Value| step::variables(it).is_empty() && !any_string(it, is_operator);
        let constants = step.values.extract_if(.., |_, it| is_constant(it));
        self.constants.extend(constants);
        step.values
            .values_mut()
            .for_each(|it| *it = self.resolved(it));
        if !step.values.is_empty() {
            self.steps.push(Action::Let(step).into());
        }
    }
}
