//! Validates the rules of the case format that its types cannot express.
//!
//! Each `check_*` function appends to `problems`. `at` and `step_pointer` are JSON pointers into the case file.

use std::collections::BTreeMap;

use serde_json::Value;

use super::walk::Problem;
use super::{
    CallStep, Case, EachStep, Expectation, ExportStep, ItemsStep, PagesStep, PutStep, Quantity,
    Raw, Step, TableSpec,
};
use super::{generated, names, operations};
use crate::bind;
use crate::pattern;

/// All problems of a case, roughly in file order.
pub fn problems(case: &Case) -> Vec<Problem> {
    let mut problems = Vec::new();
    if case.title.trim().is_empty() {
        problems.push(Problem::new(
            "/title",
            "the title is empty",
            "say the behaviour in one sentence",
        ));
    }
    if case.steps.is_empty() {
        problems.push(Problem::new(
            "/steps",
            "this case does nothing",
            "add at least one step",
        ));
    }
    for (name, spec) in &case.tables {
        check_table(&format!("/tables/{name}"), spec, &mut problems);
    }
    check_steps("/steps", &case.steps, &mut problems);
    problems.extend(names::unbound(case));
    problems
}

fn check_table(at: &str, spec: &TableSpec, problems: &mut Vec<Problem>) {
    for (member, key) in [("hash", Some(&spec.hash)), ("range", spec.range.as_ref())] {
        let is_valid_key = |key: &String| {
            key.rsplit_once(':')
                .is_some_and(|(name, kind)| !name.is_empty() && ["S", "N", "B"].contains(&kind))
        };
        if key.is_some_and(|key| !is_valid_key(key)) {
            problems.push(Problem::new(
                format!("{at}/{member}"),
                "this is not a key",
                "write attribute:type, such as pk:S",
            ));
        }
    }
}

fn check_steps(at: &str, steps: &[Step], problems: &mut Vec<Problem>) {
    for (index, step) in steps.iter().enumerate() {
        let step_pointer = format!("{at}/{index}");
        problems.extend(generated::check_data_use(&step_pointer, step).err());
        match step {
            Step::Call(step) => check_call(&step_pointer, step, problems),
            Step::Wait(step) => {
                let seconds = Some(&step.wait_s).filter(|_| !step.is_for_lag());
                check_duration(&step_pointer, "wait_s", seconds, problems)
            }
            Step::Table(step) => {
                check_duration(&step_pointer, "within_s", step.within_s.as_ref(), problems)
            }
            Step::Items(step) => check_items(&step_pointer, step, problems),
            Step::Pages(step) => check_pages(&step_pointer, step, problems),
            Step::Put(step) => check_put(&step_pointer, step, problems),
            Step::Objects(step) => {
                check_s3_read(&step_pointer, step.expect.as_ref(), &step.bind, problems)
            }
            Step::Object(step) => {
                check_s3_read(&step_pointer, step.expect.as_ref(), &step.bind, problems)
            }
            Step::Export(step) => {
                check_s3_read(&step_pointer, step.expect.as_ref(), &step.bind, problems);
                check_duration(&step_pointer, "within_s", step.within_s.as_ref(), problems);
                check_export(&step_pointer, step, problems);
            }
            Step::Let(step) => {
                for (name, value) in &step.values {
                    if let Err((subpath, message)) = bind::compute::check(value) {
                        problems.push(Problem::new(
                            format!("{step_pointer}/let/{name}{subpath}"),
                            message,
                            "the functions are $add, $replace, $last, $first, $apply and $compose",
                        ));
                    }
                }
            }
            Step::Each(step) => check_each(&step_pointer, step, problems),
        }
    }
}

/// Checks that `name` is a known operation. `verb` is the step's member that holds the name: `call` or `pages`.
fn check_operation(step_pointer: &str, verb: &str, name: &str, problems: &mut Vec<Problem>) {
    if !operations::is_known(name) {
        problems.push(Problem::new(
            format!("{step_pointer}/{verb}"),
            format!("there is no operation {name}"),
            format!(
                "did you mean {}? To send a wrong name on purpose use raw.target",
                operations::nearest(name)
            ),
        ));
    }
}

fn check_call(step_pointer: &str, step: &CallStep, problems: &mut Vec<Problem>) {
    // `$write`, which writes generated test items, is not an operation of DynamoDB.
    if step.call != generated::WRITE {
        check_operation(step_pointer, "call", &step.call, problems);
    }
    check_expectation(
        &format!("{step_pointer}/expect"),
        step.expect.as_ref(),
        problems,
    );
    check_expectation(
        &format!("{step_pointer}/until"),
        step.until.as_ref(),
        problems,
    );
    check_expectation(
        &format!("{step_pointer}/always"),
        step.always.as_ref(),
        problems,
    );
    check_pointers(step_pointer, "bind", step.bind.values(), problems);
    check_duration(step_pointer, "within_s", step.within_s.as_ref(), problems);
    check_duration(step_pointer, "every_s", step.every_s.as_ref(), problems);
    if let Some(raw) = &step.raw {
        check_raw_request(&format!("{step_pointer}/raw"), raw, problems);
    }
    let problem = |member: &str, message: &str, help: &str| {
        Problem::new(format!("{step_pointer}/{member}"), message, help)
    };
    if step.until.is_some() && step.expect.is_some() {
        problems.push(problem(
            "expect",
            "`expect` and `until` exclude each other",
            "keep only `until`: it also checks the answer",
        ));
    }
    if step.until.is_none() {
        let poll_members = [
            ("always", step.always.is_some()),
            ("within_s", step.within_s.is_some()),
            ("every_s", step.every_s.is_some()),
        ];
        for (member, _) in poll_members
            .into_iter()
            .filter(|(_, is_present)| *is_present)
        {
            problems.push(problem(
                member,
                "this has no meaning without `until`",
                "add `until`, or leave this out",
            ));
        }
    }
    if step.observe && (step.expect.is_some() || step.until.is_some()) {
        problems.push(problem(
            "observe",
            "`observe` records the answer without checking it",
            "leave out `observe` or the expectation",
        ));
    }
}

fn check_raw_request(at: &str, raw: &Raw, problems: &mut Vec<Problem>) {
    let is_header_name = |text: &str| {
        !text.is_empty()
            && text
                .bytes()
                .all(|byte| byte.is_ascii_graphic() && byte != b':')
    };
    for name in raw.headers.keys().filter(|name| !is_header_name(name)) {
        problems.push(Problem::new(
            format!("{at}/headers/{name}"),
            "this is not a header name",
            "use letters, digits, `-`",
        ));
    }
    if raw.path.as_ref().is_some_and(|path| !path.starts_with('/')) {
        problems.push(Problem::new(
            format!("{at}/path"),
            "a path starts with /",
            "add the slash",
        ));
    }
}

fn check_items(step_pointer: &str, step: &ItemsStep, problems: &mut Vec<Problem>) {
    check_duration(step_pointer, "within_s", step.within_s.as_ref(), problems);
    let has_partial_lists = step.contain.is_some() || step.lack.is_some();
    if step.are.is_some() == has_partial_lists {
        problems.push(Problem::new(
            step_pointer,
            "an `items` step compares with `are`, or with `contain` and `lack`",
            "give one or the other",
        ));
    }
}

fn check_put(step_pointer: &str, step: &PutStep, problems: &mut Vec<Problem>) {
    if step.lines.is_some() == step.text.is_some() {
        problems.push(Problem::new(
            step_pointer,
            "a `put` step puts `lines` or `text`",
            "give one or the other; \"text\": \"\" puts an empty object",
        ));
    }
}

/// Validates `expect` and `bind` of a step that reads from S3.
fn check_s3_read(
    step_pointer: &str,
    expectation: Option<&Expectation>,
    bind: &BTreeMap<String, String>,
    problems: &mut Vec<Problem>,
) {
    check_expectation(&format!("{step_pointer}/expect"), expectation, problems);
    check_pointers(step_pointer, "bind", bind.values(), problems);
    let expects_http = expectation
        .is_some_and(|expectation| expectation.looks_at_http() || expectation.wants_error());
    if expects_http {
        problems.push(Problem::new(
            format!("{step_pointer}/expect"),
            "what is read from a bucket has no status, error or headers",
            "expect a `body`, and `absent` pointers",
        ));
    }
}

fn check_export(step_pointer: &str, step: &ExportStep, problems: &mut Vec<Problem>) {
    for (name, list) in step.lists() {
        let is_binding = list.as_str().is_some_and(|text| text.starts_with("${"));
        if !list.is_array() && !is_binding {
            problems.push(Problem::new(
                format!("{step_pointer}/{name}"),
                "this is not a list",
                "give a list, or the name of one",
            ));
        }
    }
}

fn check_pages(step_pointer: &str, step: &PagesStep, problems: &mut Vec<Problem>) {
    check_operation(step_pointer, "pages", &step.pages, problems);
    check_expectation(
        &format!("{step_pointer}/expect"),
        step.expect.as_ref(),
        problems,
    );
    check_pointers(step_pointer, "bind", step.bind.values(), problems);
    check_pointers(step_pointer, "collect", [&step.collect], problems);
    check_pointers(step_pointer, "cursor", [&step.cursor], problems);
}

fn check_each(step_pointer: &str, step: &EachStep, problems: &mut Vec<Problem>) {
    let iterations = step.rounds();
    if iterations == 0 {
        problems.push(Problem::new(
            format!("{step_pointer}/each"),
            "`each` has no values",
            "list at least one value",
        ));
    }
    for name in step
        .each
        .iter()
        .filter(|(_, values)| values.len() != iterations)
        .map(|(name, _)| name)
    {
        problems.push(Problem::new(
            format!("{step_pointer}/each/{name}"),
            "the lists of one `each` have different lengths",
            "the lists advance together: give each list the same number of values",
        ));
    }
    if step.steps.is_empty() {
        problems.push(Problem::new(
            format!("{step_pointer}/do"),
            "`each` does nothing",
            "add at least one step to `do`",
        ));
    }
    check_steps(&format!("{step_pointer}/do"), &step.steps, problems);
}

fn check_duration(
    step_pointer: &str,
    member: &str,
    quantity: Option<&Quantity>,
    problems: &mut Vec<Problem>,
) {
    let is_invalid = match quantity {
        Some(Quantity::Number(number)) => !number.is_finite() || *number < 0.0,
        Some(Quantity::Binding(text)) => !text.starts_with("${"),
        None => false,
    };
    if is_invalid {
        problems.push(Problem::new(
            format!("{step_pointer}/{member}"),
            "this is not a time",
            "give seconds, 0 or more",
        ));
    }
}

fn check_pointers<'a>(
    step_pointer: &str,
    member: &str,
    list: impl IntoIterator<Item = &'a String>,
    problems: &mut Vec<Problem>,
) {
    for pointer in list
        .into_iter()
        .filter(|pointer| !pointer.is_empty() && !pointer.starts_with('/'))
    {
        problems.push(Problem::new(
            format!("{step_pointer}/{member}"),
            format!("{pointer} is not a JSON pointer"),
            "a pointer starts with /, as in /BackupDetails/BackupArn",
        ));
    }
}

fn check_expectation(at: &str, expectation: Option<&Expectation>, problems: &mut Vec<Problem>) {
    let Some(expectation) = expectation else {
        return;
    };
    check_pointers(at, "absent", &expectation.absent, problems);
    // A quoted "400" would be parsed as a `${name}` variable reference, and the status would not be checked.
    if matches!(&expectation.status, Some(Quantity::Binding(text)) if !text.starts_with("${")) {
        problems.push(Problem::new(
            format!("{at}/status"),
            "this is not an HTTP status",
            "write a number without quotes",
        ));
    }
    let mut check = |subpath: String, pattern: &Value| {
        if let Err((pointer_in_pattern, message)) = pattern::check(pattern) {
            problems.push(Problem::new(
                format!("{at}{subpath}{pointer_in_pattern}"),
                message,
                "the operators are in docs/cases.md under `Expectations`",
            ));
        }
    };
    if let Some(body) = &expectation.body {
        check("/body".to_owned(), body);
    }
    for (name, pattern) in &expectation.headers {
        check(format!("/headers/{name}"), pattern);
    }
    for name in expectation
        .headers
        .keys()
        .filter(|name| name.bytes().any(|byte| byte.is_ascii_uppercase()))
    {
        problems.push(Problem::new(
            format!("{at}/headers/{name}"),
            "header names are in lower case",
            "write the name in lower case",
        ));
    }
    for text in expectation
        .message
        .iter()
        .flat_map(|message| message.texts())
    {
        if let Err(message) = pattern::check_regex(text) {
            problems.push(Problem::new(
                format!("{at}/message"),
                message,
                "escape what is meant literally with \\\\",
            ));
        }
    }
    for (index, variant) in expectation.any_of.iter().enumerate() {
        check_expectation(&format!("{at}/any_of/{index}"), Some(variant), problems);
    }
}
