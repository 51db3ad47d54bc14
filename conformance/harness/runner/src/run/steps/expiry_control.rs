//! Distinguishes a service that never deletes expired items from one that overlooks only the table of this case.
//!
//! Some cases test what follows an expiry, and have the precondition that an item is gone. If it is still there, the
//! runner makes a control experiment: a small built-in case with the simplest possible table. If nothing expires there
//! either, the case is unsupported, since other cases report missing expiry. Otherwise the service does offer time to
//! live, and the case has found a defect.

use lookback_case_format::case::load;
use lookback_client::Request;
use lookback_findings::finding::{Blamed, Finding, Wanted};
use lookback_stored_files::recording::JournalWriter;

use crate::run::observe::session::Session;
use crate::run::schedule::attempt::run_alone;
use crate::run::{Answer, Options, Verdict};

const WANTED: &str = "no item: its time to live has passed, and expired items of other tables are deleted";

/// The control experiment. Its item is overdue by three days, the shortest delay after which a case demands a deletion.
const CONTROL: &str = r#"{
    "title": "An item of the plainest table expires", "clauses": ["TTL-006"], "tables": { "t": {} },
    "steps": [
        { "call": "UpdateTimeToLive", "in": { "TableName": "${t}", "TimeToLiveSpecification": { "Enabled": true, "AttributeName": "expires" } } },
        { "let": { "soon": { "$add": ["${now}", 7200] } } },
        { "let": { "s": { "$first": ["${soon}.", "."] } } },
        { "call": "PutItem", "in": { "TableName": "${t}", "Item": { "pk": { "S": "a" }, "expires": { "N": "${s}" } } } },
        { "wait_s": 270060, "why": "Three days after its time, and the hour that follows the wait for a real timer" },
        { "items": "${t}", "are": [] }
    ]
}"#;

/// Records a failure if the unmet precondition of a step is an overdue item, and the service deletes others. The
/// control moves the clock by days, so the case must not go on.
pub async fn judge_unmet_precondition(
    session: &mut Session<'_>,
    request: &Request,
    answer: &Answer,
    differences: &[Finding],
) {
    let env = session.env;
    let is_defect = env.has_movable_clock()
        && !env.journal.is_replay()
        && session.resources.timed.returns_overdue_item(env, request, answer).await
        && expires_elsewhere(session).await;
    if env.journal.flag("expires_elsewhere", is_defect) {
        let findings = differences.iter().map(|it| Finding {
            clause: Some("TTL-006".to_owned()),
            blamed: Blamed::LiveTable,
            wanted: Wanted::words(WANTED),
            ..it.clone()
        });
        session.record_mismatch(session.findings(findings.collect()));
    }
}

async fn expires_elsewhere(session: &Session<'_>) -> bool {
    let Ok(control) = load::parse("own/expiry-control", "", CONTROL) else {
        return false;
    };
    let options = Options {
        prefix: format!("{}-control", session.resources.prefix),
        keeper: None,
        stops_at: None,
        ..session.env.options.clone()
    };
    let journal = JournalWriter::default();
    let control = control.program();
    let run = Box::pin(run_alone(session.env.service, control, 0, &options, &journal));
    run.await.is_ok_and(|it| it.verdict == Verdict::Pass)
}
