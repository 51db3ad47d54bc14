//! Runs a soak test on a temporary server and checks its history.

use lookback_checker::history::{Header, VERSION};
use lookback_checker::{Contract, Options, Verdict, judge};
use lookback_sql::profile::ArtefactCommands;
use lookback_sql::{Plan, Profile, soak};
use lookback_workload::artefact::Notes;
use lookback_workload::run::Progress;

/// A plan that uses the built-in `postgres` profile.
pub fn plan(seed: u64, seconds: f64) -> Plan {
    Plan {
        seed,
        clients: 8,
        seconds,
        wait_s_max: 600.0,
        profile: Profile::load("postgres").unwrap(),
        contract: Contract::postgresql(),
        urls: Vec::new(),
        header: Header { version: VERSION, ..Header::default() },
        file: None,
    }
}

/// Keeps only one kind of backup in the profile, to be restored `restore_count` times. Returns its commands.
pub fn keep_only_kind<'a>(plan: &'a mut Plan, kind: &str, restore_count: u32) -> &'a mut ArtefactCommands {
    let prepare = plan.profile.artefacts.iter().find_map(|it| it.prepare.clone());
    plan.profile.artefacts.retain(|it| it.kind == kind);
    let commands = &mut plan.profile.artefacts[0];
    commands.times = restore_count;
    // The profile takes its base backup in the `prepare` command of one kind, but other kinds restore from it too.
    commands.prepare = prepare;
    commands
}

/// Adds settings to the server of the run.
pub fn add_server_settings(plan: &mut Plan, settings: &str) {
    let start = &mut plan.profile.server.as_mut().unwrap().start;
    let line = "archive_mode = on\n";
    assert!(start.contains(line), "{line:?} is not in {start}");
    *start = start.replacen(line, &format!("{line}{settings}\n"), 1);
}

/// Runs the plan. Returns the checker's verdict, and the failures and skipped steps that the history does not record.
pub async fn run_and_judge(plan: &Plan) -> (Verdict, Notes) {
    let recorded = soak(plan, &Progress::default(), std::future::pending()).await;
    let recorded = recorded.unwrap_or_else(|error| panic!("{error}"));
    let options = Options { threads: 2, ..Options::default() };
    (judge(&recorded.history, &plan.contract, &options), recorded.notes)
}
