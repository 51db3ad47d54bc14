//! The body of a test.

mod data;
mod time;

use std::collections::BTreeSet;

use lookback_cases::case::fault::items_before_restart;
use lookback_cases::finding::{Finding, Got};
use serde_json::{Value, json};

use super::conditions::negation;
use super::delays::THROTTLES;
use super::guard;
use super::values::{Names, joined, quoted};
use super::{layout, loops};
use crate::json::{Json, Strings, any_string, as_text, only_field, segments};

use crate::sequence::Sequence;
use crate::step::{self, Action, OWN, Step};
use crate::timing::PATIENCE_S;

pub use time::needs_movable_clock;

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
    /// The words that select the optional statements of `helpers.py`.
    pub words: BTreeSet<String>,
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
    /// The errors after which the client repeats a request.
    pub transient_errors: BTreeSet<String>,
    pub words: BTreeSet<String>,
    used_variables: BTreeSet<String>,
    text: String,
}

/// `finding` is what the last step has found.
pub fn body(sequence: &Sequence, finding: Option<&Finding>) -> Body {
    let is_time = |it: &str| it.ends_with("Time");
    let mut writer = Writer {
        sequence,
        finding,
        names: Names::default(),
        level: 1,
        is_check: false,
        reads_times: sequence
            .any(|it| it.bound().any(|it| is_time(it.1)) || it.expects_text(is_time)),
        transient_errors: BTreeSet::new(),
        words: words(sequence),
        used_variables: sequence.iter().flat_map(step::variables).collect(),
        text: String::new(),
    };
    let throttles = THROTTLES
        .iter()
        .filter(|it| !sequence.mentions(it) && !writer.is_under_test(it));
    writer.transient_errors = throttles.map(|it| (*it).to_owned()).collect();
    writer
        .words
        .extend(writer.reads_times.then(|| "lookback_times".to_owned()));
    let mut plain = Vec::from_iter(sequence.iter().map(with_timing));
    time::await_windows(sequence, &mut plain);
    if let Err(why) = guard::mark(sequence, &mut plain) {
        writer.line(&format!("pytest.skip({})", quoted(&why)));
    }
    writer.skip_if_long(&plain);
    if plain.iter().any(is_statement) && !writer.is_under_test("UnknownOperationException") {
        writer.line("require_partiql(ddb, prefix)");
    }
    if sequence.restart_count() > 0 {
        writer.line("require_restarts()");
    }
    writer.name_resources();
    let own = Vec::from_iter(sequence.iter().filter(|it| !it.marks.is_sequel));
    let sequel = plain.split_off(own.len());
    let mut plain = plain.into_iter();
    for steps in own.chunk_by(|one, next| one.group() == next.group()) {
        let mut group = Vec::from_iter(plain.by_ref().take(steps.len()));
        match steps.first().and_then(|it| it.group()) {
            Some(it) => writer.overlap(it.overlap.name(), &group),
            None => {
                let check = group.pop_if(|_| plain.len() == 0);
                writer.steps(&group);
                writer.is_check = check.is_some();
                check.iter().for_each(|it| writer.step(it));
            }
        }
    }
    writer.is_check = false;
    writer.steps(&sequel);
    let line_count = sequence.iter().map(|it| it.sent().len()).max();
    let item_count = items_before_restart(line_count.unwrap_or_default());
    (writer.words).extend((item_count > 0).then(|| "lookback_large_import".to_owned()));
    let constants = [
        ("ITEMS_BEFORE_RESTART", json!(item_count)),
        ("TRANSIENT_ERRORS", json!(writer.transient_errors)),
        (
            "REPETITION_ERRORS: list[str]",
            super::faults::repetition_errors(sequence),
        ),
    ];
    let constants = constants
        .map(|(name, it)| layout::wrapped(&format!("{name} = {}", writer.names.value(&it)), 0));
    Body {
        text: writer.text,
        constants: constants.into(),
        words: writer.words,
    }
}

pub fn is_statement(step: &Step) -> bool {
    step.access() == Some(step::Access::Statement)
}

/// A step with only the marks that say how to wait.
fn with_timing(step: &Step) -> Step {
    let mut plain = crate::source::encoded(step);
    plain.marks.timing = std::mem::take(&mut plain.marks).timing;
    plain.change_call(|it| it.group = None);
    plain
}

/// The operations, fields and other words of the steps. Variables are none.
fn words(sequence: &Sequence) -> BTreeSet<String> {
    let mut words = BTreeSet::new();
    for step in &sequence.steps {
        words.extend(
            any_string(&json!([step.expectation(), step.always()]), |it| {
                it == "crc"
            })
            .then(|| "crc".to_owned()),
        );
        step.each_string(&mut |text| {
            let parts = text.split(|it: char| !it.is_ascii_alphanumeric() && !"_${}".contains(it));
            words.extend(
                parts
                    .filter(|it| !it.starts_with("lookback_"))
                    .map(str::to_owned),
            );
        });
    }
    words
}

/// The table and the items of a batch that only puts items into one table.
fn batch_of_puts(step: &Step) -> Option<(&str, Vec<Value>)> {
    if step.wants_error()
        || step.caller().is_some()
        || step.bound().next().is_some()
        || !step.marks.guards.is_empty()
        || step.fault().is_some()
    {
        return None;
    }
    let (table, writes) = only_field(step.input().at("RequestItems"))?;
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
            let text = self
                .names
                .interpolated(&format!("{OWN}{}", bucket.to_lowercase()));
            self.line(&format!("{name} = create_bucket(s3, {text})"));
        }
    }

    fn steps(&mut self, mut steps: &[Step]) {
        let all_forms = Vec::from_iter(steps.iter().map(|it| json!(it)));
        while let Some(first) = steps.first() {
            let forms = all_forms.split_at(all_forms.len() - steps.len()).1;
            let count = self
                .full_batches(steps)
                .or_else(|| self.repeated(steps, forms))
                .unwrap_or_else(|| {
                    self.step(first);
                    1
                });
            steps = steps.split_at(count).1;
        }
    }

    /// Writes the leading batches of puts as one call, and returns their number.
    fn full_batches(&mut self, steps: &[Step]) -> Option<usize> {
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
    fn repeated(&mut self, steps: &[Step], forms: &[Value]) -> Option<usize> {
        let twice = || match steps {
            [first, second, ..]
                if first == second && (first.call().is_some() || first.is_restart()) =>
            {
                Some((vec![first.clone()], 2))
            }
            _ => None,
        };
        let (round, count) = (1..=PERIOD_MAX)
            .find_map(|it| loops::leading_steps(forms, it))
            .or_else(twice)?;
        let counts = |step: &Step| any_string(step, |it| it.contains("${count:"));
        let mut pointers = round.iter().flat_map(|it| it.bound());
        (!pointers.any(|it| it.1.contains("${count:"))).then_some(())?;
        self.line(&format!(
            "for {} in range({count}):",
            if round.iter().any(counts) { "i" } else { "_" }
        ));
        self.level += 1;
        round.iter().for_each(|it| self.step(it));
        self.level -= 1;
        Some(count * round.len())
    }

    fn overlap(&mut self, helper: &str, steps: &[Step]) {
        let Some(first) = steps.first() else { return };
        for step in steps {
            self.note_delays(step);
            self.guard(step);
        }
        let request = |step: &Step| match step.wants_error()
            || step.observes()
            || (step.has_alternatives() && !step.polls())
        {
            true => format!("response_of(lambda: {})", self.request(step)),
            false => self.request(step),
        };
        let requests =
            match loops::leading_steps(json!(steps).list(""), 1).filter(|it| it.1 == steps.len()) {
                Some((round, count)) => format!(
                    "*(lambda i=i: {} for i in range({count}))",
                    joined(round.iter().map(request))
                ),
                None => joined(steps.iter().map(|it| format!("lambda: {}", request(it)))),
            };
        self.check_body(first, &format!("{helper}({requests})"), None);
    }

    fn guard(&mut self, step: &Step) {
        for (kind, subject) in &step.marks.guards {
            let (client, name) = (
                self.client(step),
                self.names.interpolated(&as_text(subject)),
            );
            self.line(&match &**kind {
                "table" => format!("guard_table({client}, prefix, {name})"),
                "new table" => format!("guard_table({client}, prefix, {name}, creates=True)"),
                "backup" => format!("guard_backup({client}, prefix, {name})"),
                "bucket" => format!("require_missing(s3.list_objects_v2, Bucket={name})"),
                _ => format!(
                    "guard_request({client}, prefix, {})",
                    self.names.value(subject)
                ),
            });
        }
    }

    fn step(&mut self, step: &Step) {
        self.guard(step);
        self.wait_before(step);
        match &step.action {
            Action::Wait(it) => self.wait(step, &it.wait_s),
            Action::Let(_) => self.assign(step),
            Action::Table(it) => {
                self.note_stuck(step);
                let name = self.names.text(&it.table);
                self.line(&match &*it.becomes {
                    "ACTIVE" => format!("wait_for_table(ddb, {name})"),
                    status => format!("wait_for_table(ddb, {name}, {})", quoted(status)),
                });
            }
            Action::Items(it) => self.items(step, it),
            Action::Export(it) => self.export(step, it),
            Action::Put(it) => self.put(step, it),
            Action::Object(it) => {
                let [bucket, key] = [&it.bucket, &it.object].map(|it| self.names.text(it));
                let request = format!("describe_object(s3, {bucket}, {key})");
                self.check_body(step, &request, step.expectation());
            }
            Action::Objects(it) => {
                let start = self.names.text(it.prefix.as_deref().unwrap_or_default());
                let request = format!(
                    "list_objects(s3, {}, {start})",
                    self.names.text(&it.objects)
                );
                self.check_body(step, &request, step.expectation());
            }
            Action::Restart(it) => self.restart(it),
            Action::Call(it) if it.fault.is_some() => self.call_with_fault(step, &it.call),
            Action::Call(_) | Action::Pages(_) => self.call(step),
            Action::Round(_) | Action::Each(_) => unreachable!("a sequence is spelled out"),
        }
    }

    /// If the check is about work that never ends, neither it nor the clean-up may wait for as long as the service says.
    pub fn note_stuck(&mut self, step: &Step) {
        let has_ended = |status: &str| !status.ends_with("ING") && status != "IN_PROGRESS";
        let is_stuck = |finding: &Finding| match &finding.got {
            Got::Status(status) => !has_ended(status),
            got => got
                .string()
                .map_or(matches!(step.action, Action::Table(_)), |it| {
                    !has_ended(&it)
                }),
        };
        if self.is_check && self.finding.is_some_and(is_stuck) {
            self.words.insert("lookback_stuck".to_owned());
        }
    }

    /// Whether the service has wrongly responded with this error.
    pub fn is_under_test(&self, error: &str) -> bool {
        let reply = self.finding.and_then(|it| it.got.reply());
        reply.is_some_and(|it| it.error.as_deref() == Some(error))
    }

    fn assign(&mut self, step: &Step) {
        let mut open = Vec::from_iter(step.computed());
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

    pub fn used_bindings<'v>(&self, step: &'v Step) -> Vec<(&'v String, &'v String)> {
        let is_used = |it: &(&String, _)| self.used_variables.contains(it.0);
        step.bound().filter(is_used).collect()
    }

    pub fn bind(&mut self, step: &Step, response: &str) {
        for (name, pointer) in self.used_bindings(step) {
            let path = segments(pointer).into_iter().map(|it| {
                it.parse::<usize>()
                    .map_or_else(|_| quoted(&it), |it| it.to_string())
            });
            let value = match step.observes() {
                true => format!("optional({response}, [{}])", joined(path)),
                false => path.fold(response.to_owned(), |value, it| format!("{value}[{it}]")),
            };
            self.names
                .optional
                .extend(step.observes().then(|| name.clone()));
            let name = self.names.define(name, name);
            self.line(&format!("{name} = {value}"));
        }
    }

    /// Asserts the conditions, or skips the test if the step only sets its scene.
    pub fn require(&mut self, step: &Step, conditions: &[String]) {
        match step.excuse() {
            Some(reason) if !step.polls() && !conditions.is_empty() => {
                self.line(&format!("if {}:", negation(conditions)));
                self.level += 1;
                self.line(&format!("pytest.skip({})", quoted(reason)));
                self.level -= 1;
            }
            _ => self.assert(conditions),
        }
    }

    pub fn assert(&mut self, conditions: &[String]) {
        (conditions.iter()).for_each(|it| self.line(&format!("assert {it}")));
    }

    /// Repeats what `write` adds until it holds, if there is a time limit.
    pub fn polling(&mut self, within_s: Option<f64>, write: impl FnOnce(&mut Self)) {
        let Some(within_s) = within_s else {
            return write(self);
        };
        // Earlier steps have succeeded on the service, so only the check may use up its time.
        self.line(&match self.is_check && within_s > PATIENCE_S {
            true => format!("for attempt in attempts(patience({within_s})):"),
            false => format!("for attempt in attempts({within_s}):"),
        });
        self.line("    with attempt:");
        self.level += 2;
        write(self);
        self.level -= 2;
    }
}
