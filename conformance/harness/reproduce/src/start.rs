//! Ends a sequence with the one check that has failed, and takes the checks out of the steps before it.

use lookback_cases::finding::{Finding, Got, Harm, Insight, Kind, Place, ReadBy, StepKind, Wanted};
use lookback_cases::program::build::{self, absent};
use serde_json::{Value, json};

use crate::json::{Json, operator, segments};

use crate::oracle::FROM_MODEL;
use crate::sequence::Sequence;
use crate::step::{self, Action, Step};
use crate::symptom::Failure;
use crate::tidy::tidied;

/// How many places are tried for a finding that names no step.
const PLACES_MAX: usize = 6;

/// A check, and how many steps precede it.
pub struct Ending {
    pub position: usize,
    pub check: Step,
    /// Whether the failure was found by this very check, and so has to look the same.
    pub is_original: bool,
}

/// The positions of the steps that a finding may come from.
pub fn positions(whole: &Sequence, finding: &Finding) -> Vec<usize> {
    let read = match &finding.place {
        Place::Read(read) if !finding.is_of_scan() => Some(read),
        _ => None,
    };
    let steps = whole.select(|step| match (finding.step.index, &finding.step.kind) {
        (Some(index), _) => {
            step.marks.origin == Some(index) && step.marks.read.as_ref() == read && !step.is_wait()
        }
        (None, StepKind::Preparation) => step.marks.origin.is_none(),
        (None, _) => {
            step.calls(finding.operation()) || poll_of(step, finding.operation()).is_some()
        }
    });
    steps.map(|it| it.0).collect()
}

/// The call with which a `table` or an `export` step waits, if it is of this operation.
pub fn poll_of(step: &Step, operation: &str) -> Option<Step> {
    let input = match (operation, &step.action) {
        ("DescribeExport", Action::Export(it)) => json!({ "ExportArn": it.export }),
        ("DescribeTable", Action::Table(it)) => json!({ "TableName": it.table }),
        _ => return None,
    };
    Some(step::call(operation, input))
}

/// The checks that may show a failure, the most direct first.
pub fn endings(whole: &Sequence, positions: &[usize], failure: &Failure) -> Vec<Ending> {
    let (finding, mut endings) = (&failure.0, Vec::new());
    let is_bystander = matches!(finding.insight, Some(Insight::ChangedSource(_)));
    // What the live table has wrong needs no recovery to show.
    if is_bystander
        || (finding.blamed.is_live_table() && finding.is_of_scan() && failure.mismatch().is_some())
    {
        let after_job = whole.after_polls(positions.first().copied().unwrap_or(0));
        for table in whole.tables() {
            let last_write = whole
                .iter()
                .rposition(|it| it.writes_items() && step::tables(it).contains(&table));
            let position = if is_bystander {
                Some(after_job)
            } else {
                last_write.map(|it| it + 1)
            };
            endings.extend(position.map(|position| Ending {
                position,
                check: step::items(&table, None, Vec::new()),
                is_original: false,
            }));
        }
    }
    for &position in positions.iter().take(PLACES_MAX).filter(|_| !is_bystander) {
        let Some(step) = whole.steps.get(position) else {
            continue;
        };
        endings.extend(lookup(step, failure).into_iter().map(|check| Ending {
            position,
            check,
            is_original: false,
        }));
        endings.extend(field_check(step, position, finding));
        let is_original = step.marks.read.is_none()
            && !matches!(
                finding.kind,
                Kind::Generated {
                    mismatch: lookback_cases::finding::Mismatch::Unreadable,
                    ..
                }
            );
        endings.push(Ending {
            position,
            check: narrowed(step.clone(), finding),
            is_original: is_original && finding.step.index.is_some(),
        });
    }
    endings
}

/// The read of the one key that a lookup of generated items has got wrong.
fn lookup(step: &Step, failure: &Failure) -> Vec<Step> {
    let (Place::Read(read), Some(key), Some(table)) = (
        &failure.0.place,
        failure.key(),
        step::tables(step).pop_first(),
    ) else {
        return Vec::new();
    };
    let get = step::call(
        "GetItem",
        json!({ "TableName": table, "Key": key, "ConsistentRead": true }),
    );
    let batch = json!({ "RequestItems": { &table: { "Keys": [key], "ConsistentRead": true } } });
    let mut checks = vec![
        get.clone().expecting(json!({ "Item": { "$item": {} } })),
        get.with(|it| it.expect_only(absent("/Item"))),
        step::call("BatchGetItem", batch)
            .expecting(json!({ "Responses": { &table: { "$unordered": [] } } })),
    ];
    checks.retain(|_| matches!(read.by, ReadBy::GetItem | ReadBy::BatchGetItem));
    checks
}

/// The check of a field that the runner has demanded by itself: for a later step, or by a relation between calls.
fn field_check(step: &Step, position: usize, finding: &Finding) -> Option<Ending> {
    let leaf = match (&finding.wanted, &finding.got) {
        (Wanted::Binding(_), _) => json!({ "$any": true }),
        _ if finding.clause.is_none() => return None,
        (_, Got::Nothing) => json!({ "$any": true }),
        (Wanted::Absent, _) => json!({ "$not": { "$any": true } }),
        _ => json!(FROM_MODEL),
    };
    let body = segments(finding.pointer()?)
        .into_iter()
        .rfold(leaf, |inner, name| match name.parse::<usize>() {
            Ok(_) if crate::json::any_string(&inner, |it| it == FROM_MODEL) => {
                json!([{ "$all": [inner] }])
            }
            Ok(_) => json!({ "$contains": [inner] }),
            Err(_) => json!({ name: inner }),
        });
    let poll = poll_of(step, finding.operation());
    let mut check = poll.unwrap_or_else(|| step.clone().with(Step::remove_lists));
    check.expectation_mut()?;
    Some(Ending {
        position: position + usize::from(step.awaits_work()),
        check: check.expecting(body),
        is_original: false,
    })
}

/// A step that demands only what the finding is about.
fn narrowed(mut step: Step, finding: &Finding) -> Step {
    if let Action::Restart(restart) = &mut step.action {
        let reads = restart.input.keeps.take();
        if let Some(Harm::ChangedDescription { position, .. }) = finding.harm() {
            restart.input.keeps = reads.map(|it| Vec::from_iter(it.into_iter().nth(*position)));
        }
    }
    if step.is_export() {
        let is_of_pattern = finding.kind == Kind::Differs
            && !matches!(finding.wanted, Wanted::ReadableFiles | Wanted::Status(_));
        match is_of_pattern {
            true => step.remove_lists(),
            false => step.set_expectation(None),
        }
    }
    if finding.is_wrong_rejection() && !step.is_read() && step.retried_errors().is_none() {
        step.remove_checks();
    }
    // Only with its status is a failed job recognised as the same failure.
    if matches!(finding.insight, Some(Insight::Failure { .. }))
        && finding.got.string().is_none_or(|it| it != "FAILED")
    {
        return step;
    }
    if step.always().is_some() || step.has_alternatives() {
        return step;
    }
    let Some(Some(expectation)) = step.expectation_mut() else {
        return step;
    };
    expectation
        .message
        .take_if(|_| finding.place != Place::Message);
    match finding.pointer() {
        Some(pointer) if expectation.absent.iter().any(|it| it == pointer) => {
            (expectation.absent, expectation.body) = (vec![pointer.to_owned()], None);
        }
        Some(pointer) => {
            expectation.absent.clear();
            (expectation.body.iter_mut()).for_each(|it| narrow(it, &segments(pointer)));
        }
        None if finding.is_wrong_acceptance() => expectation.body = None,
        None => {}
    }
    step
}

fn narrow(pattern: &mut Value, path: &[String]) {
    if let (None, Some((name, rest))) = (operator(pattern), path.split_first())
        && let Value::Object(fields) = pattern
        && fields.contains_key(name)
    {
        fields.retain(|it, _| it == name);
        fields.values_mut().for_each(|it| narrow(it, rest));
    }
}

/// A step with the same requests, which fails only if later steps cannot work. `None` for a read that only the runner has added.
pub fn unchecked(step: &Step) -> Option<Step> {
    let mut plain = step.marks.read.is_none().then(|| step.clone())?;
    // The runner waits out the errors that a step does not name.
    let is_waited_out = |it: &str| it.contains("Exceeded") || it.contains("Throttling");
    match (&mut plain.action, step.expected_once()) {
        (Action::Restart(it), _) => it.input.keeps = None,
        (Action::Items(it), _) => return Some(step::scan(it)),
        (Action::Export(_), _) => plain = plain.with(Step::remove_lists).with(Step::remove_checks),
        _ if step.excuse().is_some() => {}
        (_, Some(it)) if let (Some(names), None) = (&it.error, &it.status) => {
            plain.set_expectation(Some(match names.texts().any(is_waited_out) {
                true => build::error(names.clone()),
                false => build::status(400),
            }));
        }
        (_, Some(it)) if !it.wants_error() && it.any_of.is_empty() => plain.set_expectation(None),
        _ => {}
    }
    Some(plain)
}

impl Ending {
    pub fn of(&self, whole: &Sequence, finding: &Finding) -> Sequence {
        let mut steps = Vec::from_iter(whole.iter().take(self.position).filter_map(unchecked));
        let mut check = self.check.clone();
        // An import that has failed is not worth polling.
        let status = |it| json!({ "ImportTableDescription": { "ImportStatus": it } });
        if check.polls()
            && check
                .expected_body()
                .is("/ImportTableDescription/ImportStatus", "COMPLETED")
            && finding.got.string().is_some_and(|it| it == "FAILED")
        {
            let has_ended = status(json!({ "$one_of": ["COMPLETED", "FAILED"] }));
            check.change_call(|it| (it.always, it.until) = (None, Some(build::body(has_ended))));
            steps.push(check.clone());
            check = check.expecting(status(json!("COMPLETED")));
        }
        let previous = whole.steps.get(self.position.saturating_sub(1));
        check.marks.at_s = previous.and_then(|it| it.marks.at_s);
        // The check itself may be the read that follows a race.
        steps
            .iter_mut()
            .rev()
            .take_while(|it| it.marks.winner.is_some())
            .for_each(|it| it.marks.winner = None);
        steps.push(check);
        tidied(whole.with_steps(steps), &[])
    }
}
