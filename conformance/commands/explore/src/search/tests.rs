use std::sync::Arc;

use lookback_cases::program::Action;
use lookback_cases::target::model::Model;
use lookback_machine::Feature;
use serde_json::json;

use crate::draw::Planned;
use crate::judge::recovery::Summary;
use crate::run::Explorer;
use crate::settings::Settings;

/// Only a defect of the generator draws such a program, so no service can provoke it.
#[tokio::test]
async fn a_program_that_the_model_fails_too_accuses_nobody_and_names_the_seed() {
    let with_wrong_expectation = || {
        let mut script = Feature::Backups.script(true);
        let mut steps = script.program.steps.iter_mut();
        let Some(Action::Call(call)) = steps.find(|it| it.operation() == Some("CreateBackup"))
        else {
            panic!("no backup")
        };
        call.input["BackupName"] = json!("?");
        script
    };
    let settings = Settings {
        seed: 4711,
        confirms: true,
        ..Settings::default()
    };
    let model = Arc::new(|| Arc::new(Model::new(Default::default())) as _);
    let explorer = Explorer::new(model, settings);
    let batch = vec![Planned::of_machine(with_wrong_expectation, 1)];
    let executions = explorer.run_batch(batch, 60, None, None, |_| {}).await;
    let execution = executions.unwrap().remove(0);
    let mut summary = Summary::default();
    assert!(execution.run.failure.is_some());
    explorer.record(&mut summary, &execution);
    // Only findings are saved.
    assert!(summary.findings.is_empty(), "{summary}");
    let asks_for_report = |it: &String| it.contains("please report it with the seed 4711");
    assert!(
        summary.not_compared.iter().any(asks_for_report),
        "{summary}"
    );
}
