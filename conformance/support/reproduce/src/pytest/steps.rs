//! The body of a test.

mod data;

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::finding::Finding;
use serde_json::{Value, json};

use super::conditions::negation;
use super::values::{Names, joined, quoted};
use super::{layout, loops};
use crate::json::{Json, any_string, only_field, segments};
use crate::sequence::{GROUP, Sequence, unmarked};
use crate::step::{self, OWN};

/// The most steps in one round of a loop.
const PERIOD_MAX: usize = 4;
/// The most tables that get a variable each.
const NAMED_TABLES_MAX: usize = 4;
/// The size of the batches of the helper `put_items`.
const BATCH_WRITES: usize = 25;

pub struct Body {
    pub text: String,
    /// The values that it needs for the constants of `helpers.py`.
    pub constants: Vec<String>,
}

pub(super) struct Writer<'s> {
    pub sequence: &'s Sequence,
    pub finding: Option<&'s Finding>,
    pub names: Names,
    pub level: usize,
    /// Whether the current step is the one that has failed.
    pub is_check: bool,
    /// Whether a time in a response is used or checked.
    pub reads_times: bool,
    /// The errors after which a request is repeated, and for how many seconds.
    pub delays: BTreeMap<String, u64>,
    used_variables: BTreeSet<String>,
    text: String,
}

/// `finding` is what the last step has found.
pub fn body(sequence: &Sequence, finding: Option<&Finding>) -> Body {
    let has_time = |value: &Value| any_string(value, |it| it.ends_with("Time"));
    let mut writer = Writer {
        sequence,
        finding,
        names: Names::default(),
        level: 1,
        is_check: false,
        reads_times: sequence
            .steps
            .iter()
            .any(|it| has_time(it.at("bind")) || has_time(step::expectation(it))),
        delays: BTreeMap::new(),
        used_variables: sequence.steps.iter().flat_map(step::variables).collect(),
        text: String::new(),
    };
    writer.name_resources();
    for steps in sequence
        .steps
        .chunk_by(|one, next| one.at(GROUP) == next.at(GROUP))
    {
        let has_check = steps
            .last()
            .is_some_and(|it| std::ptr::eq(it, sequence.check()));
        let mut plain = Vec::from_iter(steps.iter().map(unmarked));
        match steps.first().and_then(|it| it.at(GROUP).at("/0").as_str()) {
            Some(helper) => writer.overlap(helper, &plain),
            None => {
                let check = plain.pop_if(|_| has_check);
                writer.steps(&plain);
                writer.is_check = has_check;
                check.iter().for_each(|it| writer.step(it));
            }
        }
    }
    let callers = BTreeSet::from_iter(
        sequence
            .steps
            .iter()
            .filter_map(|it| it.at("as").as_str())
            .chain(["own"]),
    );
    let constants = [
        format!(
            "NOT_READY: dict[str, int] = {}",
            writer.names.value(&json!(writer.delays))
        ),
        format!("CALLERS = {}", writer.names.value(&json!(callers))),
    ];
    Body {
        text: writer.text,
        constants: constants.iter().map(|it| layout::wrapped(it, 0)).collect(),
    }
}

/// The table and the items of a batch that only puts items into one table.
fn batch_of_puts(step: &Value) -> Option<(&str, Vec<Value>)> {
    if step::wants_error(step) || step.has("as") || step.has("bind") {
        return None;
    }
    let (table, writes) = only_field(step.at("/in/RequestItems"))?;
    Some((
        table,
        writes
            .as_array()?
            .iter()
            .map(|it| it.pointer("/PutRequest/Item").cloned())
            .collect::<Option<_>>()?,
    ))
}

impl Writer<'_> {
    pub fn line(&mut self, line: &str) {
        self.text += &layout::wrapped(line, self.level);
    }

    fn name_resources(&mut self) {
        let mut tables = self.sequence.tables();
        tables.retain(|it| {
            it.strip_prefix(OWN)
                .is_some_and(|it| step::split_name(it).1.is_empty())
        });
        for table in tables.iter().filter(|_| tables.len() <= NAMED_TABLES_MAX) {
            let name = self.names.define(table, table.trim_start_matches(OWN));
            self.line(&format!("{name} = {}", self.names.interpolated(table)));
        }
        for bucket in self.sequence.used_buckets() {
            let name = self
                .names
                .define(bucket, if bucket == "files" { "bucket" } else { bucket });
            self.line(&format!(
                "{name} = {}",
                self.names
                    .interpolated(&format!("{OWN}{}", bucket.to_lowercase()))
            ));
            self.line(&format!("s3.create_bucket(Bucket={name})"));
        }
    }

    fn steps(&mut self, mut steps: &[Value]) {
        while let Some(first) = steps.first() {
            let count = self
                .full_batches(steps)
                .or_else(|| self.repeated(steps))
                .unwrap_or_else(|| {
                    self.step(first);
                    1
                });
            steps = steps.split_at(count).1;
        }
    }

    /// Writes the leading batches of puts as one call, and returns their number.
    fn full_batches(&mut self, steps: &[Value]) -> Option<usize> {
        let (table, mut items) = batch_of_puts(steps.first()?).filter(|it| it.1.len() > 1)?;
        let mut count = 1;
        while let Some((_, more)) = steps
            .get(count)
            .and_then(batch_of_puts)
            .filter(|it| it.0 == table && items.len() % BATCH_WRITES == 0)
        {
            items.extend(more);
            count += 1;
        }
        self.line(&format!(
            "put_items(ddb, {}, {})",
            self.names.text(table),
            self.names.list(&items)
        ));
        Some(count)
    }

    /// Writes the leading steps as a loop, and returns their number.
    fn repeated(&mut self, steps: &[Value]) -> Option<usize> {
        let (round, count) = (1..=PERIOD_MAX).find_map(|it| loops::leading_loop(steps, it))?;
        let counts = |value: &Value| any_string(value, |it| it.contains("${count:"));
        (!round.iter().any(|it| counts(it.at("bind")))).then_some(())?;
        self.line(&format!(
            "for {} in range({count}):",
            if round.iter().any(counts) { "i" } else { "_" }
        ));
        self.level += 1;
        round.iter().for_each(|it| self.step(it));
        self.level -= 1;
        Some(count * round.len())
    }

    fn overlap(&mut self, helper: &str, steps: &[Value]) {
        let Some(first) = steps.first() else { return };
        self.note_delays(first);
        let request = |step: &Value| match step::wants_error(step)
            || step.has("observe")
            || step.has("/expect/any_of")
        {
            true => format!("error_of(lambda: {})", self.request(step)),
            false => self.request(step),
        };
        let requests = match loops::leading_loop(steps, 1).filter(|it| it.1 == steps.len()) {
            Some((round, count)) => format!(
                "*(lambda i=i: {} for i in range({count}))",
                joined(round.iter().map(request))
            ),
            None => joined(steps.iter().map(|it| format!("lambda: {}", request(it)))),
        };
        self.check_body(first, &format!("{helper}({requests})"), &Value::Null);
    }

    fn step(&mut self, step: &Value) {
        let [table, bucket] = ["table", "bucket"].map(|it| self.names.value(step.at(it)));
        if step.has("wait_s") {
            self.wait(step);
        } else if step.has("let") {
            self.assign(step);
        } else if step.has("table") && self.is_check {
            self.line(&format!(
                "assert wait_for_table(ddb, {table}) == {}",
                quoted(step.text("becomes"))
            ));
        } else if step.has("table") {
            self.line(&format!("wait_for_table(ddb, {table})"));
        } else if step.has("items") {
            self.items(step);
        } else if step.has("export") {
            self.export(step);
        } else if step.has("put") {
            self.put(step);
        } else if step.has("object") {
            self.check_body(
                step,
                &format!(
                    "describe_object(s3, {bucket}, {})",
                    self.names.value(step.at("object"))
                ),
                step.at("expect"),
            );
        } else if step.has("objects") {
            let [bucket, start] = ["objects", "prefix"].map(|it| self.names.text(step.text(it)));
            self.check_body(
                step,
                &format!("list_objects(s3, {bucket}, {start})"),
                step.at("expect"),
            );
        } else {
            self.call(step);
        }
    }

    fn wait(&mut self, step: &Value) {
        let recovering = self
            .sequence
            .steps
            .iter()
            .filter(|it| step::operation(it) == "UpdateContinuousBackups");
        let tables = BTreeSet::from_iter(recovering.map(|it| it.text("/in/TableName")));
        let line = match (step.at("wait_s"), Vec::from_iter(tables).as_slice()) {
            (lag, [table])
                if lag == "lag"
                    && table.starts_with(OWN)
                    && !self.sequence.calls("DeleteTable")
                    // Its period may need the full length of this wait.
                    && !self.sequence.mentions("INCREMENTAL_EXPORT") =>
            {
                format!("wait_until_restorable(ddb, {})", self.names.text(table))
            }
            (Value::String(variable), _) if variable != "lag" => {
                format!("wait({})", self.names.text(variable))
            }
            _ => match (
                step::wait_s(step).div_euclid(86_400.0),
                step::wait_s(step) % 86_400.0,
            ) {
                (0.0, seconds) => format!("wait({seconds})"),
                (days, 0.0) => format!("wait({days} * DAY)"),
                (days, seconds) => format!("wait({days} * DAY + {seconds})"),
            },
        };
        self.line(&line);
    }

    fn assign(&mut self, step: &Value) {
        let mut open = Vec::from_iter(step.fields("let"));
        if open
            .iter()
            .filter(|it| step::variables(it.1).contains("now"))
            .count()
            > 1
        {
            self.line("time_s = now()");
            self.names.set_now("time_s");
        }
        while !open.is_empty() {
            let is_ready =
                |value: &Value| open.iter().all(|it| !step::variables(value).contains(it.0));
            let (name, value) = open.remove(open.iter().position(|it| is_ready(it.1)).unwrap_or(0));
            let (value, name) = (self.names.computed(value), self.names.define(name, name));
            self.line(&format!("{name} = {value}"));
        }
        self.names.set_now("now()");
    }

    pub fn used_bindings<'v>(&self, step: &'v Value) -> Vec<(&'v String, &'v Value)> {
        step.fields("bind")
            .filter(|it| self.used_variables.contains(it.0))
            .collect()
    }

    pub fn bind(&mut self, step: &Value, response: &str) {
        for (name, pointer) in self.used_bindings(step) {
            let path = segments(pointer.text("")).into_iter().map(|it| {
                it.parse::<usize>()
                    .map_or_else(|_| quoted(&it), |it| it.to_string())
            });
            let value = match step.has("observe") {
                true => format!("optional({response}, [{}])", joined(path)),
                false => path.fold(response.to_owned(), |value, it| format!("{value}[{it}]")),
            };
            self.names
                .optional
                .extend(step.has("observe").then(|| name.clone()));
            let name = self.names.define(name, name);
            self.line(&format!("{name} = {value}"));
        }
    }

    /// Asserts the conditions, or skips the test if the step only sets its scene.
    pub fn require(&mut self, step: &Value, conditions: &[String]) {
        match step::excuse(step).filter(|_| !step.has("until") && !conditions.is_empty()) {
            Some(reason) => {
                self.line(&format!("if {}:", negation(conditions)));
                self.level += 1;
                self.line(&format!("pytest.skip({})", quoted(reason)));
                self.level -= 1;
            }
            None => conditions
                .iter()
                .for_each(|it| self.line(&format!("assert {it}"))),
        }
    }

    /// Repeats what `write` adds until it holds, if there is a time limit.
    pub fn polling(&mut self, within_s: Option<f64>, write: impl FnOnce(&mut Self)) {
        let Some(within_s) = within_s else {
            return write(self);
        };
        self.line(&format!("for attempt in attempts({within_s}):"));
        self.line("    with attempt:");
        self.level += 2;
        write(self);
        self.level -= 2;
    }
}
