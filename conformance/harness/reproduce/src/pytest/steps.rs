//! Translates the steps of a case into the Python statements of its test. The module `body` calls it. Similar
//! consecutive steps are merged into one call or a loop. [`TestWriter::write_step`] hands each kind of step to its own
//! method.
//!
//! A *helper* is a Python function, such as `put_items`, that is copied into the test file. A step *binds* a variable
//! if it stores a part of its response for later steps. `self.boto3()` translates values into Python, in the form that
//! boto3 takes.

mod data;
mod time;

use lookback_sequence::json::{Json, only_field};
use lookback_sequence::step::{self, Action, Guard, Overlap, Step};
use serde_json::{Value, json};

use super::loops::{self, Loop};
use super::values::{Python, PythonEncoding, joined, quoted};
use super::writer::TestWriter;

pub use time::{needs_movable_clock, poll_instead_of_sleeping};

/// The most steps in one round of a loop.
const PERIOD_MAX: usize = 4;
/// The size of the batches of the helper `put_items`.
const BATCH_WRITES: usize = 25;

/// The items that a BatchWriteItem puts into one table.
struct Puts<'s> {
    table: &'s str,
    items: Vec<Value>,
}

/// `None` unless the step is a batch that only puts items into one table, and that the helper `put_items` can send.
///
/// Unlike `is_repeated_batch`, this need not exclude the step with the mark `is_check`. `body` passes that step
/// straight to [`TestWriter::write_step`], so it never gets here.
fn batch_of_puts(step: &Step) -> Option<Puts<'_>> {
    let needs_response = step.wants_error() || step.binds();
    let has_own_caller_or_fault = step.caller().is_some() || step.fault().is_some();
    // Guards are written before a single step, and would be lost in a merged call. See `TestWriter::write_guards`.
    let is_guarded = !step.marks.guards.is_empty();
    if needs_response || has_own_caller_or_fault || is_guarded {
        return None;
    }
    let (table, writes) = only_field(step.input().at("RequestItems"))?;
    let mut items = Vec::new();
    for write in writes.as_array()? {
        items.push(write.pointer("/PutRequest/Item")?.clone());
    }
    Some(Puts { table, items })
}

/// A loop of two rounds, if the first two steps are the same call or restart. A loop makes it obvious that they are
/// identical.
fn leading_pair(steps: &[Step]) -> Option<Loop<Step>> {
    let [first, second, ..] = steps else {
        return None;
    };
    let is_call_or_restart = first.call().is_some() || first.is_restart();
    if first != second || !is_call_or_restart {
        return None;
    }
    Some(Loop { round: vec![first.clone()], count: 2 })
}

fn uses(value: &Value, variable: &str) -> bool {
    step::variables(value).contains(variable)
}

/// Sorts the variables of a `let` so that each comes after those that its value uses. Otherwise they keep their order.
/// For example, `a = b + 1, b = 2, c = 3` becomes `b, a, c`.
fn in_dependency_order<'s>(mut pending: Vec<(&'s String, &'s Value)>) -> Vec<(&'s String, &'s Value)> {
    let mut ordered = Vec::new();
    while !pending.is_empty() {
        let is_ready = |value: &Value| pending.iter().all(|(name, _)| !uses(value, name));
        let first_ready = pending.iter().position(|(_, value)| is_ready(value));
        // A value that uses the earlier value of its own variable never becomes ready. If none is ready, go on in the
        // given order.
        ordered.push(pending.remove(first_ready.unwrap_or(0)));
    }
    ordered
}

impl TestWriter<'_> {
    /// Writes consecutive steps, and merges as many as possible at each point.
    pub(super) fn write_steps(&mut self, steps: &[Step]) {
        // Loops are found by comparing JSON, so convert each step only once.
        let all_as_json = Vec::from_iter(steps.iter().map(|step| json!(step)));
        let mut position = 0;
        while let Some(next) = steps.get(position) {
            let (_, rest) = steps.split_at(position);
            let (_, rest_as_json) = all_as_json.split_at(position);
            if let Some(count) = self.write_leading_batches(rest) {
                position += count;
            } else if let Some(count) = self.write_leading_loop(rest, rest_as_json) {
                position += count;
            } else {
                self.write_step(next);
                position += 1;
            }
        }
    }

    /// If the steps begin with batches of puts, writes those as one call of `put_items`, and returns the number of
    /// steps that it covers.
    fn write_leading_batches(&mut self, steps: &[Step]) -> Option<usize> {
        let Puts { table, mut items } = batch_of_puts(steps.first()?)?;
        if items.len() <= 1 {
            return None;
        }
        let mut count = 1;
        // The helper cuts its items into full batches. So a further batch may only be merged if all earlier ones are
        // full, or else the test would send other requests than the case.
        while items.len() % BATCH_WRITES == 0
            && let Some(next) = steps.get(count).and_then(batch_of_puts)
            && next.table == table
        {
            items.extend(next.items);
            count += 1;
        }
        let python = self.boto3();
        self.line(&format!("put_items(ddb, {}, {})", python.text(table), python.list(&items)));
        Some(count)
    }

    /// If the steps begin with a repetition, writes that as a loop, and returns the number of steps that it covers.
    fn write_leading_loop(&mut self, steps: &[Step], steps_as_json: &[Value]) -> Option<usize> {
        let Loop { round, count } = (1..=PERIOD_MAX)
            .find_map(|period| loops::leading_steps(steps_as_json, period))
            .or_else(|| leading_pair(steps))?;
        // The JSON pointer of a binding becomes literal Python subscripts, such as `["Items"][0]`. So there is no loop
        // if a pointer differs from round to round.
        let mut bindings = round.iter().flat_map(|step| step.bound());
        if bindings.any(|(_, pointer)| loops::is_counted(pointer)) {
            return None;
        }
        let variable = if round.iter().any(loops::has_counter) { "i" } else { "_" };
        self.line(&format!("for {variable} in range({count}):"));
        self.indented(|writer| {
            for step in &round {
                writer.write_step(step);
            }
        });
        Some(count * round.len())
    }

    /// Writes steps that are sent at once as one call of a helper, which returns the response to the first.
    pub(super) fn write_concurrent(&mut self, overlap: Overlap, steps: &[Step]) {
        let Some(first) = steps.first() else { return };
        for step in steps {
            // This only tells the test's client which errors to retry: a concurrent step gets no retry loop of its own.
            self.register_retries(step);
            self.write_guards(step);
        }
        let functions = self.lambdas(steps);
        // `helpers.py` defines a function for each of these names: `meanwhile` and `together`.
        let helper = overlap.name();
        let call = format!("{helper}({functions})");
        // Without an expectation, `write_result` only demands success, and assigns the variables that `first` binds.
        let expectation = None;
        self.write_result(first, &call, expectation, PythonEncoding::Boto3);
    }

    /// The arguments for the helper that sends concurrent steps: a lambda for each step, or one generator expression if
    /// the steps form a loop, for example because they differ only in a counter.
    fn lambdas(&self, steps: &[Step]) -> String {
        let steps_as_json = json!(steps);
        if let Some(Loop { round, count }) = loops::leading_steps(steps_as_json.list(""), loops::SINGLE)
            && count == steps.len()
        {
            let request = joined(round.iter().map(|step| self.racing_request(step)));
            // `i=i` gives each lambda the value that `i` has in its round.
            return format!("*(lambda i=i: {request} for i in range({count}))");
        }
        let lambda = |step| format!("lambda: {}", self.racing_request(step));
        joined(steps.iter().map(lambda))
    }

    /// The expression for a concurrent request. If a correct service may reject it, the error is returned instead of
    /// raised.
    fn racing_request(&self, step: &Step) -> String {
        let request = self.request(step);
        let has_several_outcomes = step.accepts_any_response() || (step.has_alternatives() && !step.polls());
        if step.wants_error() || has_several_outcomes {
            return format!("response_of(lambda: {request})");
        }
        request
    }

    /// Writes the step's [guards](super::guard), which verify at run time that it will not change someone else's
    /// resource.
    fn write_guards(&mut self, step: &Step) {
        let client = self.client(step);
        for guard in &step.marks.guards {
            let python = self.boto3();
            let statement = match guard {
                Guard::Table(name) => format!("guard_table({client}, prefix, {})", python.interpolated(name)),
                Guard::NewTable(name) => {
                    let name = python.interpolated(name);
                    format!("guard_table({client}, prefix, {name}, creates=True)")
                }
                Guard::Backup(arn) => format!("guard_backup({client}, prefix, {})", python.interpolated(arn)),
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

    /// Writes one step of any kind. Before it come its guards and, if a restore or an export needs one, a fixed wait
    /// until its point in time can be restored.
    pub(super) fn write_step(&mut self, step: &Step) {
        self.write_guards(step);
        self.write_wait_for_lag(step);
        match &step.action {
            Action::Wait(wait) => self.write_wait(step, &wait.wait_s),
            Action::Let(_) => self.write_let(step),
            Action::Table(poll) => self.write_wait_for_table(step, &poll.table, &poll.becomes),
            Action::Items(items) => self.write_comparison(step, items),
            Action::Export(export) => self.write_export(step, export),
            Action::Put(put) => self.write_upload(step, put),
            Action::Object(read) => {
                let bucket = self.boto3().text(&read.bucket);
                let key = self.boto3().text(&read.object);
                let request = format!("describe_object(s3, {bucket}, {key})");
                self.write_result(step, &request, step.expectation(), PythonEncoding::Boto3);
            }
            Action::Objects(listing) => {
                let bucket = self.boto3().text(&listing.objects);
                let prefix = self.boto3().text(listing.prefix.as_deref().unwrap_or_default());
                let request = format!("list_objects(s3, {bucket}, {prefix})");
                self.write_result(step, &request, step.expectation(), PythonEncoding::Boto3);
            }
            Action::Restart(restart) => self.write_restart(step, restart),
            Action::Call(call) if call.fault.is_some() => {
                self.write_call_with_fault(step, call.call);
            }
            Action::Call(_) | Action::Pages(_) => self.write_call(step),
            // `lookback_sequence::literal` has replaced rounds of generated writes, and loops, by plain steps.
            Action::Round(_) | Action::Each(_) => unreachable!("a sequence is spelled out"),
        }
    }

    /// Writes a call of the helper `wait_for_table`. If the failure is that this table never gets its status, the call
    /// stays the same, but the test file also gets the optional code of `helpers.py` that stops such a wait early.
    fn write_wait_for_table(&mut self, step: &Step, table: &str, status: &str) {
        self.give_up_early_if_stuck(step);
        let name = self.boto3().text(table);
        if status == "ACTIVE" {
            self.line(&format!("wait_for_table(ddb, {name})"));
        } else {
            self.line(&format!("wait_for_table(ddb, {name}, {})", quoted(status)));
        }
    }

    /// Writes the values of a `let` step, each after those that it uses.
    fn write_let(&mut self, step: &Step) {
        let values = Vec::from_iter(step.computed());
        // All values of one `let` must see the same time. So if several read the clock, read it into a variable first.
        let clock_reads = values.iter().filter(|(_, value)| uses(value, "now")).count();
        let now = if clock_reads > 1 {
            self.line("time_s = now()");
            "time_s"
        } else {
            "now()"
        };
        for (variable, value) in in_dependency_order(values) {
            let python = Python { now, ..self.boto3() };
            let expression = python.computed(value);
            let name = self.names.define(variable, variable);
            self.line(&format!("{name} = {expression}"));
        }
    }
}
