//! Writes the Python statements for the steps of a test's body. Similar consecutive steps are merged into one call or a loop.
//!
//! A *guard* verifies at run time that a step will not change someone else's resource.

mod data;
mod time;

use serde_json::{Value, json};

use super::loops::{self, Loop};
use super::values::{Encoding, Python, joined, quoted};
use super::writer::Writer;
use crate::json::{Json, only_field};
use crate::step::{self, Action, Guard, Overlap, Step};

pub use time::{await_windows, needs_movable_clock};

/// The most steps in one round of a loop.
const PERIOD_MAX: usize = 4;
/// The size of the batches of the helper `put_items`.
const BATCH_WRITES: usize = 25;

/// The table and the items of a batch that only puts items into one table, and needs no statement of its own.
fn batch_of_puts(step: &Step) -> Option<(&str, Vec<Value>)> {
    if step.wants_error()
        || step.caller().is_some()
        || step.binds()
        || !step.marks.guards.is_empty()
        || step.fault().is_some()
    {
        return None;
    }
    let (table, writes) = only_field(step.input().at("RequestItems"))?;
    let mut items = Vec::new();
    for write in writes.as_array()? {
        items.push(write.pointer("/PutRequest/Item")?.clone());
    }
    Some((table, items))
}

/// A loop of two rounds, if the first two steps are the same call or restart. A loop makes it obvious that they are identical.
fn leading_pair(steps: &[Step]) -> Option<Loop<Step>> {
    let [first, second, ..] = steps else {
        return None;
    };
    if first != second || (first.call().is_none() && !first.is_restart()) {
        return None;
    }
    Some(Loop {
        round: vec![first.clone()],
        count: 2,
    })
}

impl Writer<'_> {
    pub(super) fn steps(&mut self, steps: &[Step]) {
        let forms = Vec::from_iter(steps.iter().map(|step| json!(step)));
        let mut position = 0;
        while let Some(rest @ [first, ..]) = steps.get(position..) {
            if let Some(count) = self.leading_batches(rest) {
                position += count;
            } else if let Some(count) = self.leading_loop(rest, forms.split_at(position).1) {
                position += count;
            } else {
                self.step(first);
                position += 1;
            }
        }
    }

    /// Writes the leading batches of puts as one call, and returns their number.
    fn leading_batches(&mut self, steps: &[Step]) -> Option<usize> {
        let (table, mut items) = batch_of_puts(steps.first()?)?;
        if items.len() <= 1 {
            return None;
        }
        let mut count = 1;
        // The helper sends the same batches only if all but the last are full.
        while items.len() % BATCH_WRITES == 0
            && let Some((next_table, more)) = steps.get(count).and_then(batch_of_puts)
            && next_table == table
        {
            items.extend(more);
            count += 1;
        }
        let python = self.boto3();
        self.line(&format!(
            "put_items(ddb, {}, {})",
            python.text(table),
            python.list(&items)
        ));
        Some(count)
    }

    /// Writes the leading steps as a loop, and returns their number. `forms` are the steps as JSON.
    fn leading_loop(&mut self, steps: &[Step], forms: &[Value]) -> Option<usize> {
        let Loop { round, count } = (1..=PERIOD_MAX)
            .find_map(|period| loops::leading_steps(forms, period))
            .or_else(|| leading_pair(steps))?;
        // The pointer of a binding is written as literal subscripts, so it cannot contain a loop counter.
        let mut bindings = round.iter().flat_map(|step| step.bound());
        if bindings.any(|(_, pointer)| loops::is_counted(pointer)) {
            return None;
        }
        let variable = if round.iter().any(loops::has_counter) {
            "i"
        } else {
            "_"
        };
        self.line(&format!("for {variable} in range({count}):"));
        self.indented(1, |writer| {
            for step in &round {
                writer.step(step);
            }
        });
        Some(count * round.len())
    }

    /// Writes steps that are sent at once as one call of a helper, which returns the response to the first.
    pub(super) fn overlap(&mut self, overlap: Overlap, steps: &[Step]) {
        let Some(first) = steps.first() else { return };
        for step in steps {
            self.note_delays(step);
            self.guard(step);
        }
        let forms = json!(steps);
        let functions = match loops::leading_steps(forms.list(""), 1) {
            Some(Loop { round, count }) if count == steps.len() => {
                let request = joined(round.iter().map(|step| self.racing_request(step)));
                format!("*(lambda i=i: {request} for i in range({count}))")
            }
            _ => joined(
                steps
                    .iter()
                    .map(|step| format!("lambda: {}", self.racing_request(step))),
            ),
        };
        let call = format!("{}({functions})", overlap.name());
        self.check_body(first, &call, None, Encoding::Boto3);
    }

    /// The expression for a concurrent request. If a correct service may reject it, the error is returned instead of raised.
    fn racing_request(&self, step: &Step) -> String {
        let request = self.request(step);
        if step.wants_error() || step.observes() || (step.has_alternatives() && !step.polls()) {
            return format!("response_of(lambda: {request})");
        }
        request
    }

    fn guard(&mut self, step: &Step) {
        let client = self.client(step);
        for guard in &step.marks.guards {
            let python = self.boto3();
            let statement = match guard {
                Guard::Table(name) => format!(
                    "guard_table({client}, prefix, {})",
                    python.interpolated(name)
                ),
                Guard::NewTable(name) => {
                    let name = python.interpolated(name);
                    format!("guard_table({client}, prefix, {name}, creates=True)")
                }
                Guard::Backup(arn) => format!(
                    "guard_backup({client}, prefix, {})",
                    python.interpolated(arn)
                ),
                Guard::Bucket(name) => {
                    let name = python.interpolated(name);
                    format!("require_missing(s3.list_objects_v2, Bucket={name})")
                }
                Guard::Request(body) => {
                    format!("guard_request({client}, prefix, {})", python.value(body))
                }
            };
            self.line(&statement);
        }
    }

    pub(super) fn step(&mut self, step: &Step) {
        self.guard(step);
        self.wait_before(step);
        match &step.action {
            Action::Wait(wait) => self.wait(step, &wait.wait_s),
            Action::Let(_) => self.assign(step),
            Action::Table(poll) => {
                self.note_stuck(step);
                let name = self.boto3().text(&poll.table);
                self.line(&match &*poll.becomes {
                    "ACTIVE" => format!("wait_for_table(ddb, {name})"),
                    status => format!("wait_for_table(ddb, {name}, {})", quoted(status)),
                });
            }
            Action::Items(items) => self.items(step, items),
            Action::Export(export) => self.export(step, export),
            Action::Put(put) => self.put(step, put),
            Action::Object(read) => {
                let bucket = self.boto3().text(&read.bucket);
                let key = self.boto3().text(&read.object);
                let request = format!("describe_object(s3, {bucket}, {key})");
                self.check_body(step, &request, step.expectation(), Encoding::Boto3);
            }
            Action::Objects(listing) => {
                let bucket = self.boto3().text(&listing.objects);
                let prefix = self
                    .boto3()
                    .text(listing.prefix.as_deref().unwrap_or_default());
                let request = format!("list_objects(s3, {bucket}, {prefix})");
                self.check_body(step, &request, step.expectation(), Encoding::Boto3);
            }
            Action::Restart(restart) => self.restart(step, restart),
            Action::Call(call) if call.fault.is_some() => self.call_with_fault(step, &call.call),
            Action::Call(_) | Action::Pages(_) => self.call(step),
            Action::Round(_) | Action::Each(_) => unreachable!("a sequence is spelled out"),
        }
    }

    /// Writes the values of a `let`, each after those that it uses.
    fn assign(&mut self, step: &Step) {
        let uses = |value: &Value, name: &str| step::variables(value).contains(name);
        let mut open = Vec::from_iter(step.computed());
        // All values of one `let` see the same time.
        let reads_clock_once = open.iter().filter(|(_, value)| uses(value, "now")).count() > 1;
        if reads_clock_once {
            self.line("time_s = now()");
        }
        let now = if reads_clock_once { "time_s" } else { "now()" };
        while !open.is_empty() {
            let is_ready = |value: &Value| open.iter().all(|(name, _)| !uses(value, name));
            let next = open.iter().position(|(_, value)| is_ready(value));
            let (variable, value) = open.remove(next.unwrap_or(0));
            let expression = Python {
                now,
                ..self.boto3()
            }
            .computed(value);
            let name = self.names.define(variable, variable);
            self.line(&format!("{name} = {expression}"));
        }
    }
}
