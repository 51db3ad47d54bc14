//! Renders a test case as an AWS CLI script that a user can read, change and run by hand against any endpoint.
//!
//! The script prints each request, its response and what the case expects; it gives no verdict. Requests that the AWS
//! CLI cannot express, such as a wrong header or a time with a fraction of a second, are signed and sent by curl.
//!
//! - [`steps`]: the commands of each step; [`request`]: the command of one request; [`functions`]: the shell functions
//!   they call;
//! - [`shell`]: variables and quoting; [`condition`]: an expectation as a jq condition.
//!
//! The script does not allow for delays, and prints a `NOTE` where it cannot do what Lookback does. It stops with
//! status 1 when a poll times out, and with 2 when the service is unreachable.

mod condition;
mod functions;
mod request;
mod shell;
mod steps;

use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lookback_case_format::case::step::OtherCaller;
use lookback_case_format::case::{Case, TableSpec};
use lookback_case_format::corpus::Corpus;
use lookback_case_format::program::{Action, flattened};
use lookback_client::Operation::{CreateTable, PutItem};
use lookback_command::CommandError;
use lookback_findings::json::Json as _;
use lookback_runner::run::{generated_objects, relies_on_transient_status};
use serde_json::{Map, Value};

use crate::check::{add_case_file, case_file_id, find_case};
pub use shell::quote;
use shell::variable;
use steps::ShellScript;

const USAGE: &str = "
Run it with bash; it needs the AWS CLI 2, jq and curl. The case itself is at the end, below the functions.
It prints each request, the answer, and after EXPECTED what the case requires. It gives no verdict: compare the two.
An expected body lists only the fields that matter; docs/cases.md describes operators such as $one_of.";

const TRANSIENT_STATUS_NOTE: &str = "This case needs a short-lived status, such as CREATING, to last over several requests. \
If the status ends sooner, answers differ from EXPECTED although the service is correct. \
`lookback serve --clock manual` keeps the status until this script moves the clock.";

const SETTINGS: &str = r#"region=${AWS_REGION:-us-east-1}
other_region=us-west-2
other_account=444455556666
CASE=lb-by-hand-$(printf %07d $$) # the name of every table and bucket of this run starts with it
WORK=$(mktemp -d)
export AWS_ACCESS_KEY_ID="${AWS_ACCESS_KEY_ID:-111122223333}" AWS_SECRET_ACCESS_KEY="${AWS_SECRET_ACCESS_KEY:-lookback}"
export AWS_CONFIG_FILE="$WORK/config" AWS_MAX_ATTEMPTS=1 AWS_PAGER= AWS_DEFAULT_OUTPUT=json AWS_CLI_FILE_ENCODING=UTF-8
printf '[default]\nparameter_validation = false\ncli_timestamp_format = wire\n' >"$AWS_CONFIG_FILE"
"#;

/// The script of a case. `endpoint` is the default of the variable ENDPOINT.
pub fn script(case: &Case, endpoint: Option<&str>) -> String {
    script_of_case_in(None, case, endpoint, false)
}

/// The script of the case with this id, or of the first case in this file. `case_files` are already in the corpus.
///
/// # Errors
/// There is no such case, or the file is unreadable or invalid.
pub(crate) fn script_by_name(
    corpus: &mut Corpus,
    id_or_file: &str,
    case_files: &[PathBuf],
    endpoint: Option<&str>,
    is_verbose: bool,
) -> Result<String, CommandError> {
    let (mut id, path) = (id_or_file.to_owned(), Path::new(id_or_file));
    let mut file = case_files.iter().map(PathBuf::as_path).find(|file| case_file_id(file) == id);
    if find_case(&corpus.cases, &id).is_err() && (path.is_file() || id.ends_with(".json")) {
        let ids = add_case_file(corpus, path, &case_file_id(path))?;
        id = ids.into_iter().next().unwrap_or(id);
        file = Some(path);
    }
    let case = find_case(&corpus.cases, &id)?;
    Ok(script_of_case_in(file, case, endpoint, is_verbose))
}

/// `file` is the user's file that has the case, if it is not in the catalogue.
fn script_of_case_in(file: Option<&Path>, case: &Case, endpoint: Option<&str>, is_verbose: bool) -> String {
    let plain = without_generated_data(case, file.is_some());
    let case = plain.as_ref().unwrap_or(case);
    let mut script = ShellScript::default();
    script.line("#!/usr/bin/env bash");
    script.comment(&case.id);
    script.comment(&case.title);
    script.comment(&format!("clauses: {}", case.clauses.join(", ")));
    for (name, text) in [("why", &case.why), ("unspecified", &case.unspecified)] {
        if let Some(text) = text {
            script.comment(&format!("{name}: {text}"));
        }
    }
    let default = quote(endpoint.unwrap_or("http://127.0.0.1:8000"));
    let faults = Vec::from_iter(case.faults());
    if case.has_generated_data() || !faults.is_empty() {
        write_outline(&mut script, case, !faults.is_empty());
        write_generated_objects(&mut script, case, is_verbose);
        script.line(&format!("endpoint=${{ENDPOINT:-{default}}}"));
        let has_restarts = faults.iter().any(|it| it.shutdown().is_some());
        script.line(&check_command(case, file, has_restarts));
        return script.text();
    }
    let body = body(case);
    script.comment(USAGE);
    script.line("set -u");
    script.line(&format!("ENDPOINT=${{ENDPOINT:-{default}}}"));
    script.line(SETTINGS);
    script.line("");
    script.line(&functions::used_by(&body));
    script.line("");
    script.line(&body);
    script.text()
}

/// Says why a script runs Lookback instead of the AWS CLI, and lists the steps of its case.
fn write_outline(script: &mut ShellScript, case: &Case, has_faults: bool) {
    let why = match has_faults {
        true => "The AWS CLI cannot inject the faults of this case",
        false => "The generated data of this case is too large for the AWS CLI",
    };
    script.comment(&format!(
        "{why}, so this script runs Lookback.\n\
         If the case fails, give the script `--pytest DIR`, which writes a short pytest file. Its steps:"
    ));
    for step in case.source().list("steps") {
        script.comment(&format!("  {step}"));
    }
}

fn check_command(case: &Case, file: Option<&Path>, has_restarts: bool) -> String {
    let selection = match file {
        Some(file) => format!("--case-file {}", quote(&file.to_string_lossy())),
        None => format!("--case {}", quote(&case.id)),
    };
    let service = match has_restarts {
        true => "--start-cmd \"${START_CMD:?set it to the command that starts the service}\" --persistent",
        false => "--endpoint \"$endpoint\"",
    };
    format!("lookback check {service} {selection} \"$@\"")
}

/// The case with its generated data spelled out, if a shell can hold that.
fn without_generated_data(case: &Case, is_own: bool) -> Option<Case> {
    /// Linux limits one argument to 128 KiB.
    const REQUEST_BYTES_MAX: usize = 100 << 10;
    const BULK_BYTES_MAX: usize = 512 << 10;
    // The bulk data of the catalogue is always too large.
    if !case.has_generated_data() || (case.has_bulk_data() && !is_own) {
        return None;
    }
    let plain = lookback_reproduce::spelled_out(case)?;
    if case.has_bulk_data() && plain.file().to_string().len() > BULK_BYTES_MAX {
        return None;
    }
    let fits = |step: &Action| match step {
        Action::Call(call) => call.input.to_string().len() <= REQUEST_BYTES_MAX,
        Action::Put(put) => {
            let lines = put.lines.iter().flatten().map(Value::as_str);
            lines.chain(put.text.as_deref().map(Some)).all(|it| it.is_some_and(|it| !it.contains('\0')))
        }
        _ => true,
    };
    plain.steps.iter().all(fits).then_some(plain)
}

/// The commands that save the source objects of the case's imports as files. They may have megabytes.
fn write_generated_objects(script: &mut ShellScript, case: &Case, is_verbose: bool) {
    let objects = case.steps.iter().filter_map(|step| match step {
        Action::Put(put) => generated_objects(put.lines.as_ref()?.first()?, put.compress).ok(),
        _ => None,
    });
    let mut objects = objects.flatten().peekable();
    if objects.peek().is_none() {
        return;
    } else if !is_verbose {
        return script.comment("With --verbose, this script also saves the objects that the case imports.");
    }
    script.line(r#"objects=$(mktemp -d) && echo "the objects that the case imports are in $objects" || exit 2"#);
    for (number, (_, bytes)) in objects.enumerate() {
        let text = BASE64_STANDARD.encode(bytes);
        script.line(&format!("base64 -d >\"$objects/{number}\" <<<'{text}'"));
    }
}

/// The lines that are specific to the case: clean-up, set-up and steps.
fn body(case: &Case) -> String {
    let mut script = ShellScript::default();
    write_cleanup(&mut script, case);
    let needs_transient_status = relies_on_transient_status(&case.steps);
    if needs_transient_status {
        script.print_note(TRANSIENT_STATUS_NOTE);
        script.line("");
    }
    for (name, spec) in &case.tables {
        script.comment(&format!("Set-up: the table that the steps call ${}", variable(name)));
        write_table(&mut script, case, name, spec);
    }
    if case.mentions("account") || case.mentions("partition") {
        write_account(&mut script, case);
    }
    for name in &case.buckets {
        let bucket = variable(name);
        script.comment(&format!("Set-up: the bucket that the steps call ${bucket}"));
        script.assign(name, &Value::from(format!("${{case}}-{name}")));
        script.line(&format!("s3 mb \"s3://${bucket}\" || exit 2"));
        script.line("");
    }
    script.steps(&case.steps);
    // By now the first note has scrolled off the screen.
    if needs_transient_status {
        script.print_note(TRANSIENT_STATUS_NOTE);
    }
    script.text()
}

fn write_cleanup(script: &mut ShellScript, case: &Case) {
    let steps = flattened(&case.steps);
    script.line("clean_up() {");
    for name in &case.buckets {
        let bucket = quote(name);
        script.line(&format!("  s3 rb --force \"s3://$CASE-\"{bucket} >/dev/null"));
    }
    script.line("  delete_tables");
    for caller in [OtherCaller::OtherAccount, OtherCaller::OtherRegion] {
        let caller = Some(caller);
        if steps.iter().any(|step| matches!(step, Action::Call(call) if call.caller == caller)) {
            let prefix = request::caller_prefix(caller);
            script.line(&format!("  {prefix}delete_tables"));
        }
    }
    script.line("  rm -r \"$WORK\"");
    script.line("}");
    script.line("trap clean_up EXIT");
    script.line("");
}

fn write_table(script: &mut ShellScript, case: &Case, name: &str, spec: &TableSpec) {
    let table = format!("${{{name}}}");
    script.assign(name, &Value::from(format!("${{case}}-{name}")));
    script.set_up(CreateTable, &spec.create_body(&table));
    script.line(&format!("wait_for_table \"${{{}}}\" ACTIVE 300 >/dev/null", variable(name)));
    for (field, pointer) in
        [("arn", "/Table/TableArn"), ("id", "/Table/TableId"), ("created", "/Table/CreationDateTime")]
    {
        let binding = format!("{name}.{field}");
        if case.mentions(&binding) {
            script.bind(&binding, pointer);
        }
    }
    if spec.settle {
        script.line("let_pass 6 # until backups can be taken");
    }
    for item in &spec.items {
        script.set_up(PutItem, &serde_json::json!({ "Item": item, "TableName": table }));
    }
    script.line("");
}

/// Sets `partition` and `account` from the ARN of a table. A case without tables gets one for this purpose.
fn write_account(script: &mut ShellScript, case: &Case) {
    script.comment("Set-up: the caller's partition and account, from the ARN of a table");
    let table = match case.tables.keys().next() {
        Some(name) => name.as_str(),
        None => {
            let spec =
                TableSpec { hash: "pk:S".to_owned(), range: None, with: Map::new(), items: Vec::new(), settle: false };
            write_table(script, case, "identity", &spec);
            "identity"
        }
    };
    script.line(&format!("wait_for_table \"${{{}}}\" ACTIVE 300 >/dev/null", variable(table)));
    script.line("partition=$(text_at .Table.TableArn | cut -d: -f2)");
    script.line("account=$(text_at .Table.TableArn | cut -d: -f5)");
    script.line("");
}

#[cfg(test)]
mod tests;
