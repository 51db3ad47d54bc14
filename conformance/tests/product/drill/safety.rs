//! A drill changes only what it created, and leaves nothing that a sweep cannot find.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use lookback_conformance::aws::clean::CleanupReport;
use lookback_drill::report::Status;
use lookback_drill::sweep::Sweep;
use lookback_drill::{Options, Origin};
use lookback_reference::Choices;
use serde_json::Value;
use tokio::sync::Notify;

use super::shop::{Fate, Shop, write};

/// One call from each phase of a drill.
const PHASES: [&str; 4] = [
    "RestoreTableToPointInTime",
    "ExportTableToPointInTime",
    "DescribeExport",
    "Scan",
];

async fn sweep(shop: &Arc<Shop>, watch: Duration, is_dry_run: bool) -> String {
    let (mut report, lines) = (CleanupReport::default(), RefCell::new(String::new()));
    let sweep = Sweep {
        watch,
        is_dry_run,
        ..Sweep::default()
    };
    sweep
        .run(shop.clone(), &mut report, &|line| {
            lines.borrow_mut().push_str(line)
        })
        .await
        .unwrap();
    assert!(
        report.left.is_empty() && report.unseen.is_empty(),
        "{report:?}"
    );
    lines.into_inner()
}

/// From the first call of `operation` on, `fate` decides. Returns a signal for that call.
fn from_call(shop: &Shop, operation: &'static str, fate: fn(&str) -> Fate) -> Arc<Notify> {
    let (reached, mut is_past) = (Arc::new(Notify::new()), false);
    let signal = reached.clone();
    shop.hook(move |called, _| {
        let fate = if is_past {
            fate(called)
        } else {
            Fate::Answered
        };
        if called == operation {
            is_past = true;
            signal.notify_one();
        }
        fate
    });
    reached
}

/// The actions of a statement of the documented policy.
fn documented(statement: &str) -> BTreeSet<String> {
    let page = include_str!("../../../../docs/drill.md");
    let policy: Value = serde_json::from_str(
        page.split("```")
            .find_map(|block| block.strip_prefix("json"))
            .unwrap(),
    )
    .unwrap();
    let statement = policy["Statement"]
        .as_array()
        .unwrap()
        .iter()
        .find(|it| it["Sid"] == statement)
        .unwrap();
    statement["Action"]
        .as_array()
        .unwrap()
        .iter()
        .map(|action| action.as_str().unwrap().replace("dynamodb:", ""))
        .collect()
}

#[tokio::test]
async fn the_calls_change_only_the_copy_and_equal_the_documented_policy() {
    let shop = Shop::open(Choices::exact(), 3_600.0).await;
    let backup = shop.backup().await;
    shop.pass(1.0).await;
    shop.send(write("1", Some(1))).await;
    shop.planned(shop.options(Origin::Latest)).await;
    assert!(
        shop.log
            .lock()
            .unwrap()
            .iter()
            .all(|(operation, _)| operation.starts_with("Describe")),
        "a plan only reads"
    );
    let (mut on_source, mut on_copy) = (BTreeSet::new(), BTreeSet::new());
    for options in [
        shop.options(Origin::Latest),
        shop.options(backup.clone()),
        Options {
            bucket: None,
            ..shop.options(backup)
        },
    ] {
        let copy = shop.drill(options).await.copy;
        for (operation, body) in shop.log.lock().unwrap().drain(..) {
            let names_copy = |member: &str| {
                body[member]
                    .as_str()
                    .is_some_and(|name| name.ends_with(&copy))
            };
            if names_copy("TableName") || names_copy("ResourceArn") {
                on_copy.insert(operation);
                continue;
            }
            let only_reads = ["Describe", "List", "Get", "Scan"]
                .iter()
                .any(|verb| operation.starts_with(verb));
            assert!(
                only_reads || names_copy("TargetTableName") || names_copy("S3Prefix"),
                "{operation} {body}"
            );
            on_source.insert(operation);
        }
    }
    assert_eq!(
        on_source,
        &documented("ReadTheSource") | &documented("OnlyWithoutBucket")
    );
    assert_eq!(on_copy, documented("UseTheCopy"));
    assert!(shop.is_clean().await);
}

#[tokio::test]
async fn an_interrupt_in_any_phase_leaves_nothing() {
    let shop = Shop::open(Choices::typical(), 3_600.0).await;
    for operation in PHASES {
        let reached = from_call(&shop, operation, |_| Fate::Answered);
        let drill = shop.planned(shop.options(Origin::Latest)).await;
        let mut report = drill.run(reached.notified()).await;
        drill.clean_up(&mut report).await;
        assert_eq!(report.verdict(), Status::Error);
        assert!(
            report.left.is_empty() && shop.is_clean().await,
            "{operation}"
        );
    }
}

/// To the service, a kill looks the same: no further call takes effect.
#[tokio::test]
async fn a_sweep_finds_what_expired_credentials_leave_in_any_phase() {
    let shop = Shop::open(Choices::typical(), 3_600.0).await;
    for operation in PHASES {
        from_call(&shop, operation, |_| {
            Fate::Rejected("ExpiredTokenException")
        });
        let report = shop.drill(shop.options(Origin::Latest)).await;
        assert!(
            report.verdict() == Status::Error && !report.left.is_empty(),
            "{}",
            report.text()
        );
        shop.hook(|_, _| Fate::Answered);
        assert!(
            sweep(&shop, Duration::ZERO, true)
                .await
                .contains(&report.copy)
        );
        assert!(
            sweep(&shop, Duration::ZERO, false)
                .await
                .contains("deleting table")
        );
        assert!(shop.is_clean().await, "{operation}");
    }
    assert_eq!(sweep(&shop, Duration::ZERO, false).await, "");
}

#[tokio::test]
async fn a_sweep_spares_a_running_drill() {
    let shop = Shop::open(Choices::typical(), 3_600.0).await;
    let reached = from_call(&shop, "Scan", |called| {
        if called == "Scan" {
            Fate::Rejected("ThrottlingException")
        } else {
            Fate::Answered
        }
    });
    let drill = shop.planned(shop.options(Origin::Latest)).await;
    let sweeping = async {
        reached.notified().await;
        let lines = sweep(&shop, Duration::from_mins(5), false).await;
        shop.hook(|_, _| Fate::Answered);
        lines
    };
    let (report, lines) = tokio::join!(drill.run(pending()), sweeping);
    assert!(lines.ends_with("is still running"), "{lines}");
    assert_eq!(report.verdict(), Status::Passed, "{}", report.text());
}

#[tokio::test]
async fn lost_responses_create_nothing_twice() {
    let shop = Shop::open(Choices::exact(), 3_600.0).await;
    let mut unlost = BTreeSet::from(PHASES);
    shop.hook(move |operation, _| {
        if unlost.remove(operation) {
            Fate::AnswerLost
        } else {
            Fate::Answered
        }
    });
    let report = shop.drill(shop.options(Origin::Latest)).await;
    assert_eq!(report.verdict(), Status::Passed, "{}", report.text());
    assert_eq!(
        shop.ask("ListExports", serde_json::json!({})).await["ExportSummaries"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
    assert!(shop.is_clean().await);
}
