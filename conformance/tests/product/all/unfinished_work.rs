//! Work that is still unfinished after days fails a run, whatever kind it is. Work that is only slow does not.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use lookback_client::{Operation, RawAnswer, Request, Target, Unreachable};
use lookback_in_process::model::Model;
use lookback_runner::run::{Options, Verdict, judge_case};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::hooks::modified_target::{Hooks, ModifiedTarget};

const DAY_S: f64 = 86_400.0;

/// When the work ends.
#[derive(Clone, Copy, Debug, PartialEq)]
enum End {
    Never,
    /// After so many seconds of the service's clock.
    OnItsClock(f64),
    /// After so much real time, during which it shows nothing.
    Silently(Duration),
    /// Not within the run, but a counter in its description keeps rising.
    WithProgress,
}

/// A kind of work, with a case that waits for it.
#[derive(Clone, Copy, Debug)]
struct Work {
    case_id: &'static str,
    /// The operation that starts it.
    operation: &'static str,
    pointer: &'static str,
    status: &'static str,
    subject: &'static str,
}

const TABLE_STATUS: &str = "/Table/TableStatus";
const WORKS: [Work; 8] = [
    Work {
        case_id: "data-import/json-numbers",
        operation: "ImportTable",
        pointer: "/ImportTableDescription/ImportStatus",
        status: "IN_PROGRESS",
        subject: "an import",
    },
    Work {
        case_id: "export-full/item-count",
        operation: "ExportTableToPointInTime",
        pointer: "/ExportDescription/ExportStatus",
        status: "IN_PROGRESS",
        subject: "an export",
    },
    Work {
        case_id: "restore/all-items",
        operation: "CreateBackup",
        pointer: "/BackupDescription/BackupDetails/BackupStatus",
        status: "CREATING",
        subject: "a backup",
    },
    Work {
        case_id: "restore/all-items",
        operation: "RestoreTableFromBackup",
        pointer: TABLE_STATUS,
        status: "CREATING",
        subject: "table",
    },
    Work {
        case_id: "restore/all-items",
        operation: "CreateTable",
        pointer: TABLE_STATUS,
        status: "CREATING",
        subject: "a table",
    },
    Work {
        case_id: "table/new-index-leaves-out-other-types",
        operation: "UpdateTable",
        pointer: "/Table/GlobalSecondaryIndexes/0/IndexStatus",
        status: "CREATING",
        subject: "an index",
    },
    Work {
        case_id: "table/deletion-protection-by-update",
        operation: "UpdateTable",
        pointer: TABLE_STATUS,
        status: "UPDATING",
        subject: "a table",
    },
    Work {
        case_id: "survival/restored-table-outlives-its-backup",
        operation: "DeleteTable",
        pointer: TABLE_STATUS,
        status: "DELETING",
        subject: "a table",
    },
];

/// Reports the work as in progress from its start until its end.
struct Delay {
    work: Work,
    end: End,
    /// The service's time and the real one at the start.
    started: OnceLock<(f64, Instant)>,
}

#[async_trait]
impl Hooks for Delay {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let mut answer = inner.call(request).await?;
        let now_s = inner.now().await?;
        if request.operation == self.work.operation.into() {
            self.started.get_or_init(|| (now_s, Instant::now()));
        }
        let Some((started_s, started)) = self.started.get() else {
            return Ok(answer);
        };
        let has_ended = match self.end {
            End::Never | End::WithProgress => false,
            End::OnItsClock(took_s) => now_s - started_s > took_s,
            End::Silently(took) => started.elapsed() > took,
        };
        let mut body: Value = serde_json::from_slice(&answer.body).unwrap();
        // The model has forgotten a deleted table.
        if self.work.status == "DELETING" && request.operation == Operation::DescribeTable {
            body = json!({ "Table": { "TableStatus": "" } });
        }
        if let Some(status) = body.pointer_mut(self.work.pointer).filter(|_| !has_ended) {
            *status = json!(self.work.status);
            if self.end == End::WithProgress {
                let description = body.as_object_mut().unwrap().values_mut().next().unwrap();
                description["ItemCount"] = json!(started.elapsed().as_secs());
            }
            answer.status = 200;
            answer.body = body.to_string().into_bytes();
        }
        Ok(answer)
    }
}

#[tokio::test(start_paused = true)]
async fn only_work_that_never_ends_is_held_against_a_service() {
    let corpus = lookback_case_format::corpus::shared().unwrap();
    let seconds = Duration::from_secs;
    for work in WORKS {
        let case = corpus.cases.iter().find(|it| it.id == work.case_id);
        for (end, wait_s_max, verdict) in [
            (End::Never, 90.0, Verdict::Fail),
            (End::Never, 20.0, Verdict::Indeterminate),
            (End::Silently(seconds(80)), 90.0, Verdict::Pass),
            (End::OnItsClock(2.0 * DAY_S), 90.0, Verdict::Indeterminate),
            (End::WithProgress, 90.0, Verdict::Indeterminate),
        ] {
            let delay = Delay { work, end, started: OnceLock::new() };
            let model = Arc::new(Model::new(Default::default()));
            let mut target = ModifiedTarget::with_hooks(model, Arc::new(delay));
            // A service with an address may work in real time.
            target.description.url = Some(crate::closed_port::url());
            target.description.http = true;
            let options = Options { wait_s_max, ..Options::new() };
            let run = judge_case(&target, case.unwrap(), 0, &options).await;
            let run = run.unwrap();
            let about = format!("{work:?}, {end:?}, {wait_s_max} s: {:?}", run.reason);
            assert_eq!(run.verdict, verdict, "{about}");
            let failures = options.shared.incidents.incidents().failures();
            let title = format!("{} is still {} after days", work.subject, work.status);
            match verdict {
                Verdict::Fail => assert!(failures[0].contains(&title), "{about}: {failures:?}"),
                _ => assert!(failures.is_empty(), "{about}: {failures:?}"),
            }
        }
    }
}
