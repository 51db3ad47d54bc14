//! Tests of the search that need a program which no generator generates.

use std::sync::Arc;

use lookback_case_format::program::Action;
use lookback_client::Operation;
use lookback_in_process::model::Model;
use lookback_machine::{Feature, Script};
use serde_json::json;

use crate::generate::Planned;
use crate::judge::recovery::RecoverySummary;
use crate::run::Explorer;
use crate::settings::Settings;

/// A program that makes a backup with an invalid name, and still expects that to succeed.
fn script_with_wrong_expectation() -> Script {
    let has_backups = true;
    let mut script = Feature::Backups.script(has_backups);
    let mut steps = script.program.steps.iter_mut();
    let Some(Action::Call(call)) = steps.find(|it| it.operation() == Some(Operation::CreateBackup)) else {
        panic!("no backup")
    };
    call.input["BackupName"] = json!("?");
    script
}

/// If the reference model fails a program too, the defect is Lookback's, so the user is asked to report it. Only a
/// defect of the generator generates such a program, so this cannot be tested through the command line.
#[tokio::test]
async fn a_program_that_the_model_fails_too_is_no_finding_and_asks_for_a_report() {
    let settings = Settings { seed: 4711, ..Settings::default() };
    let new_model = Arc::new(|| Arc::new(Model::new(Default::default())) as _);
    let explorer = Explorer::new(new_model, settings);
    let step_count = 1;
    let batch = vec![Planned::new(script_with_wrong_expectation, step_count)];

    let wait_s_max = 60;
    let no_deadline = None;
    let no_baseline = None;
    let executions = explorer.run_batch(batch, wait_s_max, no_deadline, no_baseline, |_| {}).await;
    let execution = executions.unwrap().remove(0);
    assert!(execution.run.failure.is_some());

    let mut summary = RecoverySummary::default();
    explorer.record(&mut summary, &execution);
    assert!(summary.findings.is_empty(), "{summary}");
    let asks_for_report = |it: &String| it.contains("please report it with the seed 4711");
    assert!(summary.not_compared.iter().any(asks_for_report), "{summary}");
}
