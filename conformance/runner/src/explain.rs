//! Renders a test case as an AWS CLI script that a user can read, change and run by hand against any endpoint.
//!
//! The script prints each answer, and has the expectations as comments. Requests that the AWS CLI cannot express, such as a wrong
//! header or invalid JSON, are signed and sent by curl.
//!
//! - [`shell`]: shell quoting; [`condition`]: an expectation as a jq condition; [`steps`]: the commands of each step.

mod condition;
mod shell;
mod steps;

use serde_json::Value;

use crate::case::Case;
pub use shell::quote;
use shell::{NumericBindings, json_word};
use steps::Script;

const PREAMBLE: &str = r#"set -u
endpoint="${ENDPOINT:-DEFAULT_ENDPOINT}"
region="${AWS_REGION:-us-east-1}"
other_region=us-west-2
other_account=444455556666
export AWS_ACCESS_KEY_ID="${AWS_ACCESS_KEY_ID:-111122223333}" AWS_SECRET_ACCESS_KEY="${AWS_SECRET_ACCESS_KEY:-lookback}"
export AWS_CONFIG_FILE="$(mktemp)" AWS_MAX_ATTEMPTS=1 AWS_PAGER= AWS_DEFAULT_OUTPUT=json
printf '[default]\nparameter_validation = false\ncli_timestamp_format = wire\n' >"$AWS_CONFIG_FILE"
case_="lb-by-hand-$$"

call() { aws dynamodb "$@" --endpoint-url "$endpoint" --region "$region"; }
now() { curl -sf "$endpoint/_lookback/clock" | jq -e .now 2>/dev/null || date +%s; }
let_pass() { curl -sf -X POST "$endpoint/_lookback/clock" -d "{\"advance_s\": $1}" >/dev/null || sleep "$1"; }
cleanup() {
REMOVE_BUCKETS  for backup in $(call list-backups --backup-type USER --output text \
    --query "BackupSummaries[?starts_with(TableName, '$case_')].BackupArn" 2>/dev/null); do
    call delete-backup --backup-arn "$backup" >/dev/null
  done
  for table in $(call list-tables --query 'TableNames[]' --output text); do
    case "$table" in "$case_"*) call delete-table --table-name "$table" >/dev/null ;; esac
  done
  rm -f "$AWS_CONFIG_FILE"
}
trap cleanup EXIT
"#;

/// The additional clean-up of a case with buckets.
const REMOVE_BUCKETS: &str = r#"  for bucket in "${buckets[@]}"; do s3 rb --force "s3://$bucket" >/dev/null; done
"#;

/// The script of a case. `endpoint` is the default of the variable ENDPOINT.
pub fn script(case: &Case, endpoint: Option<&str>) -> String {
    let mut script = Script::new();
    script.line("#!/usr/bin/env bash");
    script.line(&format!("# {}", case.id));
    script.comment(&case.title);
    script.comment(&format!("clauses: {}", case.clauses.join(", ")));
    for (name, text) in [("why", &case.why), ("unspecified", &case.unspecified)] {
        if let Some(text) = text {
            script.comment(&format!("{name}: {text}"));
        }
    }
    if case.has_generated_data() {
        script.comment(
            "The data of this case is generated, so the AWS CLI cannot repeat it. Its steps:",
        );
        let steps = case.source.get("steps").and_then(Value::as_array);
        for step in steps.into_iter().flatten() {
            script.comment(&format!("  {step}"));
        }
        let default = shell::quote(endpoint.unwrap_or("http://127.0.0.1:8000"));
        script.line(&format!("endpoint=${{ENDPOINT:-{default}}}"));
        script.line(&format!(
            "lookback check --endpoint \"$endpoint\" --case {} \"$@\"",
            shell::quote(&case.id)
        ));
        return script.text();
    }
    script.line("# needs: bash, the AWS CLI 2, jq, curl; expectations are in the comments");
    let bucket_cleanup = match case.buckets.is_empty() {
        true => "",
        false => REMOVE_BUCKETS,
    };
    let endpoint = endpoint.unwrap_or("http://127.0.0.1:8000");
    let head = PREAMBLE.replace("DEFAULT_ENDPOINT", endpoint);
    script.line(&head.replace("REMOVE_BUCKETS", bucket_cleanup));
    let mut numeric_bindings = NumericBindings::default();
    for (name, spec) in &case.tables {
        write_table_setup(&mut script, &mut numeric_bindings, name, spec);
    }
    if !case.buckets.is_empty() {
        script.line(
            "s3() { aws s3 \"$@\" --endpoint-url \"${S3_ENDPOINT:-$endpoint}\" --region \"$region\"; }",
        );
        script.line("buckets=()");
    }
    for name in &case.buckets {
        let variable = shell::variable(name);
        script.line(&format!(
            "{variable}=\"$case_-{name}\"; s3 mb \"s3://${variable}\" && buckets+=(\"${variable}\")"
        ));
        script.line("");
    }
    if !case.tables.is_empty() || mentions_account_bindings(&case.source) {
        write_account_bindings(&mut script, case.tables.keys().next());
    }
    script.steps(&case.steps, &mut numeric_bindings);
    script.text()
}

fn write_table_setup(
    script: &mut Script,
    numeric_bindings: &mut NumericBindings,
    name: &str,
    spec: &crate::case::TableSpec,
) {
    let variable = shell::variable(name);
    script.line(&format!("{variable}=\"$case_-{name}\""));
    let body = spec.create_body(&format!("${{{name}}}"));
    script.line(&format!(
        "call create-table --cli-input-json {} >/dev/null",
        json_word(&body, numeric_bindings)
    ));
    script.line(&format!(
        "call wait table-exists --table-name \"${variable}\""
    ));
    script.line(&format!(
        "described=$(call describe-table --table-name \"${variable}\")"
    ));
    for (member, path) in [
        ("arn", "TableArn"),
        ("id", "TableId"),
        ("created", "CreationDateTime"),
    ] {
        script.line(&format!(
            "{variable}_{member}=$(jq -r .Table.{path} <<<\"$described\")"
        ));
    }
    numeric_bindings.mark_numeric(&format!("{name}.created"));
    for item in &spec.items {
        let item = json_word(&Value::Object(item.clone()), numeric_bindings);
        script.line(&format!(
            "call put-item --table-name \"${variable}\" --item {item}"
        ));
    }
    if spec.settle {
        script.line("let_pass 6 # until backups can be taken");
    }
    script.line("");
}

fn mentions_account_bindings(source: &Value) -> bool {
    ["account", "region", "partition"]
        .iter()
        .any(|name| crate::bind::mentions(source, name))
}

/// Sets the shell variables `partition` and `account`: from the ARN of `table`, or to defaults if the case has no table.
fn write_account_bindings(script: &mut Script, table: Option<&String>) {
    match table {
        Some(table) => {
            let arn = format!("{}_arn", shell::variable(table));
            script.line(&format!("partition=$(cut -d: -f2 <<<\"${arn}\")"));
            script.line(&format!("account=$(cut -d: -f5 <<<\"${arn}\")"));
        }
        None => script.line("partition=aws account=\"$AWS_ACCESS_KEY_ID\""),
    }
    script.line("");
}

#[cfg(test)]
mod tests;
