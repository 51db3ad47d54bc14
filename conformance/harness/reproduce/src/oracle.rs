//! Asks the reference model what an edited sequence has to return, and whether every legal service returns that.

mod expected;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use lookback_cases::case::Case;

use lookback_cases::program::{Program, build};
use lookback_cases::run::{CaseResult, Options, Verdict, judge_program};
use lookback_cases::target::model::Model;
use lookback_cases::target::{Identities, RawAnswer, Request, Target, reference};
use lookback_client::wrapper::{Pending, Wrapper};
use lookback_reference::{Choices, Settings};
use serde_json::{Value, json};

use crate::json::{Json, Strings};
use crate::sequence::Sequence;
use crate::step::{self, Access, Overlap, Step};
use crate::{edit, tidy};

pub use expected::FROM_MODEL;

/// The variables in which a [`question`] leaves what its check has found, and the values of its templates.
const FOUND: &str = "the result";
const TEMPLATES: &str = "the templates";
/// How many steps that the model rejects are removed from one candidate.
const REPAIRS_MAX: usize = 2;
/// The legal services: 0 is exact, 1 is typical, and the others are adversarial.
pub const VARIANTS: std::ops::Range<u64> = 0..6;

/// An invariant that the model or this module has broken. Nothing follows from it about the service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken(pub String);

impl Broken {
    fn by(error: impl std::fmt::Display) -> Self {
        Self(format!("the reference model could not run a case: {error}"))
    }
}

/// What the model has to keep doing, lest a request become invalid for another reason.
#[derive(Clone, Debug)]
pub struct Rejections {
    /// If the model rejects the check.
    pub message_of_check: Option<String>,
    pub has_failed_job: bool,
}

impl Rejections {
    /// Names of tables and times may change.
    fn words(&self) -> impl Iterator<Item = &str> {
        let words = self.message_of_check.iter().flat_map(|it| it.split(' '));
        words.filter(|it| {
            !it.is_empty() && !it.contains(|it: char| it.is_ascii_digit() || "[],".contains(it))
        })
    }

    pub fn are_among(&self, earlier: &Self) -> bool {
        self.words().eq(earlier.words()) && (earlier.has_failed_job || !self.has_failed_job)
    }
}

/// The model, which also takes generated statements, and notes whether an import has failed.
struct Listener {
    model: Arc<dyn Target>,
    has_failed_job: AtomicBool,
}

impl Wrapper for Listener {
    fn inner(&self) -> &dyn Target {
        &*self.model
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        // A case may send a body that is no JSON.
        let parsed = |bytes: &[u8]| serde_json::from_slice::<Value>(bytes).ok();
        Box::pin(async move {
            // The model has no PartiQL, but generated statements have an equivalent.
            let statements = (Access::of(&request.operation) == Access::Statement)
                .then(|| edit::as_transaction(&parsed(&request.body)?))
                .flatten();
            let transaction = statements.map(|it| Request::of("TransactWriteItems", &it));
            let answer = self
                .model
                .call(transaction.as_ref().unwrap_or(request))
                .await?;
            if request.operation == "DescribeImport"
                && parsed(&answer.body)
                    .is_some_and(|it| it.is("/ImportTableDescription/ImportStatus", "FAILED"))
            {
                self.has_failed_job.store(true, Ordering::Relaxed);
            }
            Ok(answer)
        })
    }
}

lookback_client::target_from_wrapper!(Listener);

/// Runs a case on a fresh model. Each `era` has its own names and times, which shows an expectation that depends on them.
async fn run(
    program: Program,
    choices: Choices,
    era: u64,
) -> Result<(CaseResult, Listener), Broken> {
    let work = async move {
        let settings = Settings {
            choices,
            ..Settings::default()
        };
        let needs_http = program.steps.iter().any(|it| {
            let is_raw = it.call().is_some_and(|it| it.raw.is_some());
            is_raw || it.expectation().is_some_and(|it| it.looks_at_http())
        });
        let (model, server): (Arc<dyn Target>, _) = match needs_http {
            true => {
                let started = reference::start(settings, Identities::default())
                    .await
                    .map_err(Broken::by)?;
                (Arc::new(started.endpoint), Some(started.running))
            }
            false => (Arc::new(Model::new(settings)), None),
        };
        model
            .wait(Duration::from_secs(era * 1_000_003))
            .await
            .map_err(Broken::by)?;
        let listener = Listener {
            model,

            has_failed_job: AtomicBool::new(false),
        };
        static PREFIX: OnceLock<String> = OnceLock::new();
        let options = Options {
            prefix: PREFIX.get_or_init(|| Options::new().prefix).clone(),
            keeps_variables: true,
            ..Options::new()
        };
        let result = Box::pin(judge_program(&listener, &program, era as usize, &options)).await;
        if let Some(server) = server {
            server.shutdown().await;
        }
        Ok((result.map_err(Broken::by)?, listener))
    };
    // The model never yields, so in the caller's task it would hold up signals and the progress display.
    tokio::spawn(work).await.map_err(Broken::by)?
}

/// The result of a case on the reference model.
pub async fn on_model(case: &Case) -> Option<CaseResult> {
    Some(run(case.program(), Choices::exact(), 0).await.ok()?.0)
}

/// Whether one of the [`VARIANTS`] has no objection to a case.
pub async fn allows(variant: u64, program: &Program) -> Result<bool, Broken> {
    let choices = match variant {
        0 => Choices::exact(),
        1 => Choices::typical(),
        seed => Choices::adversarial(seed),
    };
    let verdict = run(program.clone(), choices, variant + 1).await?.0.verdict;
    Ok(verdict == Verdict::Pass || (variant > 0 && verdict != Verdict::Fail))
}

/// Whether a sequence passes on a model whose latest restorable time does not lag, like that of a plain emulator.
pub async fn passes_without_lag(sequence: &Sequence) -> bool {
    let choices = Choices {
        restorable_lag_us: 0,
        ..Choices::exact()
    };
    let Some(program) = sequence.program(None) else {
        return false;
    };
    let result = run(program, choices, 0).await;
    result.is_ok_and(|it| it.0.verdict == Verdict::Pass)
}

/// Whether a sequence passes whichever of its concurrent clients comes first or last. The model keeps their order.
pub async fn allows_any_winner(sequence: &Sequence) -> Result<bool, Broken> {
    let is_race = |group: &[Step]| {
        let is_together = |it: &Step| it.group().is_some_and(|it| it.overlap == Overlap::Together);
        group
            .iter()
            .all(|it| it.marks.winner.is_some() || is_together(it))
    };
    let clients_max = sequence
        .groups()
        .filter(|it| is_race(it))
        .map(<[_]>::len)
        .max();
    for shift in 1..clients_max.unwrap_or(0) {
        let steps = sequence.groups().flat_map(|group| {
            let shift = if is_race(group) { shift } else { 0 };
            group.iter().cycle().skip(shift).take(group.len()).cloned()
        });
        match sequence.with_steps(steps.collect()).program(None) {
            Some(program) if allows(0, &program).await? => {}
            _ => return Ok(false),
        }
    }
    Ok(true)
}

/// The sequence with the outcomes that its writes now have, and the items that its check now finds. `None` if an edit has made it
/// invalid.
pub async fn completed(mut sequence: Sequence) -> Result<Option<(Sequence, Rejections)>, Broken> {
    if let Some(check) = sequence.steps.last_mut()
        && let Some((_, pattern)) = &check.marks.field
    {
        check.set_expectation(Some(build::body(pattern.clone())));
    }
    for _ in 0..=REPAIRS_MAX {
        let templates = templates(&sequence);
        let Some(program) = question(&sequence, &templates).program(None) else {
            break;
        };
        let (result, listener) = run(program, Choices::exact(), 0).await?;
        let Some(findings) = &result.failure else {
            // A case without a verdict does not come to its end.
            let Some(variables) = result.trail.variables else {
                break;
            };
            let has_failed_job = listener.has_failed_job.into_inner();
            return answered(sequence, &templates, &variables, has_failed_job);
        };
        let first = findings.0.iter().filter_map(|it| it.step.index).min();
        let first = first.filter(|it| *it < sequence.setup().len());
        match first.and_then(|it| tidy::without(sequence, &[it].into())) {
            Some(rest) => sequence = rest,
            None => break,
        }
    }
    Ok(None)
}

/// The variable in which a [`question`] leaves the error of a write, or null.
fn error_of(position: usize) -> String {
    format!("error {position}")
}

/// Makes a sequence expect what the `variables` of its [`question`] hold on the model.
fn answered(
    mut sequence: Sequence,
    templates: &[String],
    variables: &BTreeMap<String, Value>,
    has_failed_job: bool,
) -> Result<Option<(Sequence, Rejections)>, Broken> {
    let (tables, mut invalid) = (sequence.tables(), BTreeSet::new());
    for (position, write) in sequence.iter_mut().enumerate() {
        match variables.get(&error_of(position)).map(Value::is_string) {
            None => {}
            Some(false) => write.expect_success(),
            Some(true) if write.wants_error() || write.observes() => {
                write.expect_only(build::status(400))
            }
            Some(true) => drop(invalid.insert(position)),
        }
    }
    let values = variables.get(TEMPLATES).and_then(Value::as_array);
    let Some((values, check)) = values.zip(sequence.steps.last_mut()) else {
        return Err(Broken(format!("the model has not computed {TEMPLATES}")));
    };
    let found = variables.get(FOUND).unwrap_or(&Value::Null);
    if !expected::update(check, found, &Vec::from_iter(values.iter().zip(templates)))? {
        return Ok(None);
    }
    let message = found.text("message").or(found.text("Message"));
    let rejections = Rejections {
        message_of_check: message.map(str::to_owned),
        has_failed_job,
    };
    let valid = sequence.without(&invalid);
    Ok(valid.map(|it| (tidy::tidied(it, &tables), rejections)))
}

/// The strings with variables whose values may come back.
fn templates(sequence: &Sequence) -> Vec<String> {
    let mut templates = BTreeSet::new();
    let is_about_items = !sequence.mentions(FROM_MODEL);
    for step in sequence.setup() {
        if !is_about_items || step.calls("GetItem") {
            templates.extend(step.defined_variables().map(|it| format!("${{{it}}}")));
        }
    }
    for sent in sequence.iter().flat_map(Step::sent) {
        sent.each_string(&mut |text| {
            templates.extend(text.contains("${").then(|| text.to_owned()))
        });
    }
    // Lines of text hide their values, but the check has listed them.
    sequence.check().each_string(&mut |text| {
        let is_constant = text.contains("${") && step::variables(&Value::from(text)).is_empty();
        templates.extend(is_constant.then(|| text.to_owned()));
    });
    templates.into_iter().collect()
}

/// A sequence that keeps in variables, and does not check, the outcomes of its writes, the values of `templates` and what its check finds.
fn question(sequence: &Sequence, templates: &[String]) -> Sequence {
    let mut steps = sequence.setup().to_vec();
    for (position, step) in steps.iter_mut().enumerate() {
        let is_open = step.group().is_some() && !step.wants_only_success()
            || step.has_alternatives() && !step.polls();
        step.change_call(|it| it.group = None);
        if step.writes_items() && step.bound().next().is_none() && !is_open {
            step.remove_checks();
            step.change_call(|it| {
                // A fault changes no outcome, and fits only a call that has to succeed.
                (it.fault, it.observe) = (None, true);
                it.bind.insert(error_of(position), "/__type".into());
            });
        }
    }
    steps.push(expected::read_of(sequence.check(), FOUND));
    steps.push(build::define(TEMPLATES, json!(templates)).into());
    sequence.with_steps(steps)
}
