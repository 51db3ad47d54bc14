//! Expands, or *spells out*, a case into a [`Sequence`]: a flat list of steps that the shrinker can edit and `pytest`
//! can translate. Table definitions, loops, constants and generated data all become explicit steps.
//!
//! For example, a case with a table `t` and a loop over two keys becomes a CreateTable of `${case}-t`, a wait until
//! that table is active, and the steps of the loop once for each key.
//!
//! *Generated data* are items that a case does not list, but has a generator make: `{"$data": ...}` stands for them.

mod data;
mod reads;

use std::collections::BTreeMap;

use lookback_case_format::bind::Bindings;
use lookback_case_format::case::{Case, LetStep, TableSpec};
use lookback_case_format::program::{Each, Program, build};
use lookback_client::Operation::{CreateBackup, CreateTable, DescribeTable, GetItem, PutItem, UpdateContinuousBackups};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::json::{Json, any_string, is_operator, map_strings, substituted};
use crate::sequence::Sequence;
use crate::source;
use crate::step::{self, Action, Group, ItemLists, Step, TABLE_PREFIX};

/// How long a new table may reject backups (PITR-CFG-020), and with which errors.
const NOT_READY_S: i64 = 120;
const NOT_READY_ERRORS: [&str; 2] = ["TableNotFoundException", "ContinuousBackupsUnavailableException"];
/// How long a new table may take to become active.
const ACTIVE_WITHIN_S: i64 = 300;

/// The runner defines variables for each table of a case, such as `t.arn` for the table `t`. These are their suffixes,
/// each with the field of the table's description that has its value.
const TABLE_VARIABLES: [(&str, &str); 3] = [("arn", "TableArn"), ("id", "TableId"), ("created", "CreationDateTime")];

/// What becomes of a step that compares a table or an export with generated items.
#[derive(Clone, Copy, PartialEq)]
enum GeneratedCheck {
    /// The step lists the items.
    SpelledOut,
    /// The step still reads, but expects nothing. This is for the steps before the failing one, because computing the
    /// items is costly.
    Dropped,
}

/// Collects the literal steps of a program.
struct Speller<'c> {
    program: &'c Program,
    /// The variables whose values are known without a service.
    constants: BTreeMap<String, Value>,
    /// The generator of items needs a number for an expiry time that is known only at run time, so it gets a
    /// placeholder. This maps each such number to the `${variable}` that replaces it in the steps.
    times: BTreeMap<String, String>,
    steps: Vec<Step>,
}

/// An equivalent case that lists its items in place of generated data. The reads that the runner would add to a
/// comparison, by key, by Query and through indexes, are steps of it. `None` if the case cannot be spelled out.
pub fn spelled_out(case: &Case) -> Option<Case> {
    let plain = sequence(case, None)?.case()?;
    Some(case.clone().with_steps_of(plain))
}

/// Expands a case. If `last` is the index of one of its steps, the sequence ends with that step, and only that step
/// compares generated items.
pub fn sequence(case: &Case, last: Option<usize>) -> Option<Sequence> {
    let is_saved_finding = case.found().is_some();
    let is_generated = case.kind().is_data_case() || case.has_generated_data() || is_saved_finding;
    let is_handwritten = !is_generated && !case.is_long_history() && !case.clauses.is_empty();
    of_program(case, last, is_handwritten)
}

/// Like [`sequence`], for a program. `None` if it has no step, or one that cannot be spelled out.
///
/// `is_handwritten` says that the program was written by hand to test one rule of DynamoDB (a *clause*). The shrinker
/// then keeps the calls and options that its author has chosen.
pub fn of_program(program: &Program, last: Option<usize>, is_handwritten: bool) -> Option<Sequence> {
    let mut constants = BTreeMap::new();
    for name in program.tables.keys() {
        constants.insert(name.clone(), json!(format!("{TABLE_PREFIX}{name}")));
    }
    let mut speller = Speller { program, constants, times: BTreeMap::new(), steps: Vec::new() };
    for (name, spec) in &program.tables {
        speller.add_table_setup(name, spec);
    }
    for (origin, action) in program.steps.iter().enumerate() {
        let comparison = match last {
            Some(last) if origin > last => break,
            Some(last) if origin < last => GeneratedCheck::Dropped,
            _ => GeneratedCheck::SpelledOut,
        };
        let first_new = speller.steps.len();
        speller.add_action(action, comparison)?;
        for step in speller.steps.iter_mut().skip(first_new) {
            step.marks.origin = Some(origin);
        }
    }
    let mut steps = speller.steps;
    if steps.is_empty() {
        return None;
    }
    mark_times(&mut steps);
    mark_groups(program, &mut steps);
    Some(Sequence { steps, buckets: program.buckets.clone(), is_handwritten, subject: None })
}

/// Notes on each step how many seconds the case has waited by its end.
fn mark_times(steps: &mut [Step]) {
    let mut at_s = 0.0;
    for step in steps {
        at_s += step.wait_length_s();
        step.marks.at_s = Some(at_s);
    }
}

/// Marks each *group* of calls that are sent concurrently. If the step after a group is a GetItem, the calls are writes
/// that race for one item, and the GetItem stores in a variable the value of the write that has won. Each call gets the
/// name of that variable as its mark `winner`.
fn mark_groups(program: &Program, steps: &mut [Step]) {
    for (first, overlap, calls) in program.groups() {
        // These are positions in `program`. Those in `steps` differ, so each step has its original position as the mark
        // `origin`.
        let origins = first..first + calls.len();
        let winner = variable_of_get_item(steps, origins.end);
        for step in steps.iter_mut() {
            if step.marks.origin.is_some_and(|it| origins.contains(&it)) {
                step.change_call(|call| call.group = Some(Group { overlap, first }));
                step.marks.winner.clone_from(&winner);
            }
        }
    }
}

/// The first variable that the step `origin` of the original case binds, if that step is a GetItem.
fn variable_of_get_item(steps: &[Step], origin: usize) -> Option<String> {
    let get_item = steps.iter().find(|step| step.marks.origin == Some(origin) && step.calls(GetItem))?;
    get_item.defined_variables().next().cloned()
}

/// Splits the `text` of an upload to S3 into lines, which the shrinker can remove one by one. Only a text without a
/// final line feed is split, and the mark `has_open_end` records that it had none. Any other step stays as it is.
fn split_into_lines(step: &mut Step) {
    let Action::Put(put) = &mut step.action else {
        return;
    };
    let Some(text) = put.text.take_if(|it| !it.is_empty() && !it.ends_with('\n')) else {
        return;
    };
    // A line of JSON starts with a brace, and one of Ion with a brace or with `$ion_1_0`.
    let is_csv = !text.starts_with(['{', '$']);
    let rows = source::rows(&text, is_csv);
    put.lines = Some(rows.into_iter().map(Value::from).collect());
    step.marks.has_open_end = true;
}

/// A new table may reject backups for a while. So if a call that needs them has no expectation other than success, this
/// makes it repeat its request while it gets one of those errors.
fn retry_until_backups_are_ready(step: &mut Step) {
    let needs_backups = step.calls_any(&[CreateBackup, UpdateContinuousBackups]);
    let has_to_succeed = step.expectation().is_none() && !step.accepts_any_response();
    if needs_backups && has_to_succeed {
        step.retry(&NOT_READY_ERRORS, NOT_READY_S);
    }
}

impl Speller<'_> {
    /// A value with the constants in place of their variables. `${unique:x}` becomes a name with the case's prefix, and
    /// `${base64:x}` is computed. All other variables stay.
    fn resolved(&self, value: &Value) -> Value {
        let value_of = |name: &str| match name.split_once(':') {
            Some(("unique", name)) => Some(format!("{TABLE_PREFIX}{}", name.replace(':', "-")).into()),
            Some(("base64", _)) => Bindings::new().get(name),
            _ => self.constants.get(name).cloned(),
        };
        map_strings(value, &|it| substituted(it, &value_of))
    }

    /// Adds the steps by which the runner prepares a table of the case.
    fn add_table_setup(&mut self, name: &str, spec: &TableSpec) {
        let table = format!("{TABLE_PREFIX}{name}");
        let create = step::call(CreateTable, self.resolved(&spec.create_body(&table)));
        let active = build::table(&table, "ACTIVE", ACTIVE_WITHIN_S);
        self.steps.extend([create, active.into()]);
        let mut bind = BTreeMap::new();
        for (suffix, field) in TABLE_VARIABLES {
            let variable = format!("{name}.{suffix}");
            if self.program.mentions(&variable) {
                bind.insert(variable, format!("/Table/{field}"));
            }
        }
        if !bind.is_empty() {
            let mut describe = step::call(DescribeTable, json!({ "TableName": table }));
            describe.change_bindings(|it| *it = bind);
            self.steps.push(describe);
        }
        for item in &spec.items {
            let input = json!({ "TableName": table, "Item": self.resolved(&json!(item)) });
            self.steps.push(step::call(PutItem, input));
        }
    }

    /// Adds the literal steps of one action. `None` if it cannot be spelled out.
    fn add_action(&mut self, action: &Action, comparison: GeneratedCheck) -> Option<()> {
        if let Action::Each(each) = action {
            return self.unroll(each, comparison);
        }
        let mut step = self.resolved_step(action)?;
        // A variable that this step defines hides an earlier constant of the same name.
        for name in step.defined_variables() {
            self.constants.remove(name);
        }
        retry_until_backups_are_ready(&mut step);
        split_into_lines(&mut step);
        self.add_step(step, comparison)
    }

    /// The step for an action, with the constants in place of their variables. `None` if the result is no valid action.
    fn resolved_step(&self, action: &Action) -> Option<Step> {
        // Substituting a constant may turn a string into a number or a list, so substitute in the step's JSON and
        // deserialize it again.
        let mut file = self.resolved(&action.file());
        // These remarks may describe steps that shrinking removes.
        file.unset("note");
        file.unset("why");
        Some(Step::from(Action::deserialize(file).ok()?))
    }

    /// Adds a resolved step, or the steps that take its place if it writes, uploads or expects generated data.
    fn add_step(&mut self, step: Step, comparison: GeneratedCheck) -> Option<()> {
        // The JSON by which the step refers to generated items, such as `{"$data": ...}`.
        let generated_data = step.data_reference().cloned();
        match (&step.action, generated_data) {
            // A `Round` is a series of generated writes, and a `Put` is an upload to S3.
            (Action::Round(round), _) => self.add_writes(round)?,
            (Action::Put(put), Some(reference)) => self.add_objects(put, &reference)?,
            // Those two send generated items. Any other step that refers to them expects them.
            (_, Some(reference)) => match comparison {
                GeneratedCheck::SpelledOut => self.add_comparison(step, &reference)?,
                GeneratedCheck::Dropped => self.add_read_without_comparison(step),
            },
            (Action::Let(it), None) => self.add_let(it.clone()),
            (_, None) => self.steps.push(step),
        }
        Some(())
    }

    /// Adds a step that still reads its table or export, but passes whatever it finds.
    fn add_read_without_comparison(&mut self, mut step: Step) {
        // `contain` lists the items that have to be present.
        step.set_lists(ItemLists { contain: Some(Vec::new()), ..ItemLists::default() });
        self.steps.push(step);
    }

    /// Adds the steps of a loop once for each iteration. The loop has a list of values for each of its variables, and
    /// in iteration `n` each variable is a constant with the `n`th value of its list.
    fn unroll(&mut self, each: &Each, comparison: GeneratedCheck) -> Option<()> {
        let lists = self.resolved(&json!(each.each));
        for iteration in 0..each.rounds() {
            for (name, values) in lists.fields("") {
                self.constants.insert(name.clone(), values.get(iteration)?.clone());
            }
            for action in &each.steps {
                self.add_action(action, comparison)?;
            }
        }
        Some(())
    }

    /// Keeps the literal values of a `let` as constants, and adds a step for the others.
    fn add_let(&mut self, mut step: LetStep) {
        let is_constant = |it: &Value| step::variables(it).is_empty() && !any_string(it, is_operator);
        let constants = step.values.extract_if(.., |_, it| is_constant(it));
        self.constants.extend(constants);
        for value in step.values.values_mut() {
            *value = self.resolved(value);
        }
        if !step.values.is_empty() {
            self.steps.push(Action::Let(step).into());
        }
    }
}
