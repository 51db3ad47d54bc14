//! `explore` as the gate of a change against its baseline.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use lookback_differential_items::ServicePair;
use lookback_differential_items::known::{KnownCauses, Matchers};
use lookback_explore::baseline::{Build, Builds};
use lookback_explore::judge::recovery::RecoverySummary;
use lookback_explore::run::{Explorer, TargetFactory};
use lookback_explore::save;
use lookback_explore::search::regressions::load_regressions;
use lookback_explore::settings::{CampaignControl, ItemSettings, Settings};
use lookback_findings::finding::Tier;
use lookback_gate::baseline::{BaselineStanding, Comparison};
use lookback_in_process::model::Model;
use lookback_reference::{Answer, Buckets, Service};
use serde_json::{Value, json};

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};
use crate::program::{program, run_to_end};

#[derive(Clone, Copy, PartialEq)]
enum Defect {
    /// A restore to a point in time returns the present.
    IgnoresTime,
    /// A restore to a point in time lacks an item that was written once, in the first round.
    LosesOldItem,
    /// Every second restore to a point in time, by chance, lacks any one item.
    LosesByChance,
    /// The same loss in two of five restores, counted over all runs, so that no run escapes it by luck.
    LosesAtTimes,
    CannotRestoreBackups,
    ThrottlesBackups,
    /// Each item that a Scan returns has a further attribute.
    ScanAddsAttribute,
    /// Each item that a Scan returns has another further attribute.
    ScanAddsAnother,
    CreatesNoTable,
    RejectsBatchWrites,
}
use Defect::*;

fn seed() -> u64 {
    std::env::var("PROPTEST_RNG_SEED").map_or(7, |seed| seed.parse().unwrap())
}

/// The random choices of one build. With other choices, a test of a flaky defect can take a hundred times as long.
struct Chance {
    build: &'static str,
    /// For each virtual instant, so that the order in which concurrent programs run changes no choice.
    draw_counts: Mutex<BTreeMap<i64, u64>>,
}

impl Chance {
    fn below(&self, count: usize, now_us: i64) -> usize {
        let mut draw_counts = self.draw_counts.lock().unwrap();
        let draw_count = draw_counts.entry(now_us).or_default();
        *draw_count += 1;
        let mut hasher = DefaultHasher::new();
        (seed(), self.build, now_us, *draw_count).hash(&mut hasher);
        hasher.finish() as usize % count
    }
}

/// Deletes one item of a restored table, which has become ACTIVE.
fn lose_item(call: &mut Call<'_>, table: &Value, chance: Option<&Chance>) {
    let now_us = call.now_us;
    let mut send = |operation: &str, input: Value| {
        let (target, body) = (format!("DynamoDB_20120810.{operation}"), input.to_string());
        let answer = (call.model).answer(call.now_us, call.caller, Some(&target), body.as_bytes());
        serde_json::from_slice::<Value>(&answer.body).unwrap()
    };
    let scanned = send("Scan", json!({ "TableName": table["TableName"], "ConsistentRead": true }));
    let Some(items) = scanned["Items"].as_array().filter(|it| !it.is_empty()) else {
        return;
    };
    let oldest = items.iter().position(|it| it.to_string().contains("k0001000"));
    let item = &items[chance.map_or(oldest.unwrap_or(0), |it| it.below(items.len(), now_us))];
    let names = table["KeySchema"].as_array().unwrap().iter();
    let key = names.map(|it| it["AttributeName"].as_str().unwrap());
    let key = Value::from_iter(key.map(|name| (name, item[name].clone())));
    send("DeleteItem", json!({ "TableName": table["TableName"], "Key": key }));
}

fn respond(defects: &[Defect], chance: &Chance, restoring: &mut Vec<Value>, mut call: Call<'_>) -> Answer {
    let has = |defect| defects.contains(&defect);
    let rejection = |error: &str| response(400, &json!({ "__type": format!("x#{error}") }));
    match call.operation {
        "BatchWriteItem" if has(RejectsBatchWrites) => rejection("ValidationException"),
        "CreateTable" if has(CreatesNoTable) => rejection("ValidationException"),
        "RestoreTableFromBackup" if has(CannotRestoreBackups) => rejection("UnknownOperationException"),
        "CreateBackup" if has(ThrottlesBackups) => response(503, &json!({})),
        "RestoreTableToPointInTime" => {
            if let (Some(time), true) = (call.input.get_mut("RestoreDateTime"), has(IgnoresTime)) {
                *time = json!(call.now_us as f64 / 1e6 - 0.001);
            }
            static COUNT: AtomicUsize = AtomicUsize::new(0);
            let is_due = has(LosesAtTimes) && COUNT.fetch_add(1, Ordering::Relaxed) % 5 < 2;
            if is_due || has(LosesOldItem) || (has(LosesByChance) && chance.below(2, call.now_us) == 0) {
                restoring.push(call.input["TargetTableName"].clone());
            }
            call.forward_input()
        }
        "DescribeTable" if restoring.contains(&call.input["TableName"]) => {
            let answer = (call.model).answer(call.now_us, call.caller, call.target, call.body);
            let table = &serde_json::from_slice::<Value>(&answer.body).unwrap()["Table"];
            if table["TableStatus"] == "ACTIVE" {
                restoring.retain(|it| *it != table["TableName"]);
                lose_item(&mut call, table, (!has(LosesOldItem)).then_some(chance));
            }
            answer
        }
        "Scan" if has(ScanAddsAttribute) => {
            let answer = call.forward();
            let mut body: Value = serde_json::from_slice(&answer.body).unwrap();
            for item in body.get_mut("Items").and_then(Value::as_array_mut).into_iter().flatten() {
                item["added"] = json!({ "BOOL": true });
                if has(ScanAddsAnother) {
                    item["another"] = json!({ "BOOL": true });
                }
            }
            response(answer.status, &body)
        }
        _ => call.forward(),
    }
}

fn service(build: &'static str, defects: &'static [Defect]) -> TargetFactory {
    let chance = Arc::new(Chance { build, draw_counts: Mutex::default() });
    Arc::new(move || {
        let model = Service::new(Default::default()).with_buckets(Buckets::Served);
        let (chance, mut restoring) = (chance.clone(), Vec::new());
        let backend = ModifiedBackend::new(model, move |call| respond(defects, &chance, &mut restoring, call));
        Arc::new(Model::with(Box::new(backend)))
    })
}

#[derive(Clone, Copy, PartialEq)]
enum Focus {
    Recovery,
    Items,
}

/// The comparison, and the numbers of steps of the saved cases.
async fn compare(baseline: &'static [Defect], change: &'static [Defect], focus: Focus) -> (Comparison, Vec<usize>) {
    compare_accepting(baseline, change, focus, &[]).await
}

async fn compare_accepting(
    baseline: &'static [Defect],
    change: &'static [Defect],
    focus: Focus,
    accepted_cases: &[&str],
) -> (Comparison, Vec<usize>) {
    let seed = seed();
    let build = |name, defects: &'static [Defect]| {
        let mut settings = Settings::default();
        // As on the command line, the comparison does its own reruns.
        (settings.seed, settings.steps, settings.confirms) = (seed, 60, false);
        // Whether a large table takes a flaky path is chance, and costs a minute.
        settings.has_small_data = defects.contains(&LosesByChance);
        Build {
            name,
            explorer: Explorer::new(service(name, defects), settings),
            pair: ServicePair {
                target: service(name, defects),
                reference: service(name, &[]),
                permitted: Arc::default(),
                matchers: Arc::new(Matchers::new(&KnownCauses::default()).unwrap()),
                prefix: "lb-test".to_owned(),
                tears_down: false,
                has_unmoved_timers: false,
            },
        }
    };
    let plan = ItemSettings { seed, steps: 300, jobs: 1, keeps_going: false, programs: Default::default() };
    let (baseline, change) = (build("the baseline", baseline), build("the change", change));
    let control = CampaignControl::default();
    let builds = Builds::new(&change, &baseline, Tier::Wording, true, &plan, &control);
    let (mut summary, mut item_program_count) = (RecoverySummary::default(), 0);
    let search = async {
        let cases = accepted_cases.iter().map(|id| {
            let corpus = lookback_case_format::corpus::shared().unwrap();
            corpus.cases.iter().find(|it| it.id == *id).unwrap().clone()
        });
        builds.accept(&[], cases.collect()).await?;
        match focus {
            Focus::Recovery => builds.explore_recovery(&mut summary).await,
            Focus::Items => builds.explore_items(Default::default()).await.map(|it| item_program_count = it.programs),
        }
    };
    builds.search_and_confirm(search).await.unwrap();
    let (folder, mut options) = (tempfile::tempdir().unwrap(), save::SaveOptions::default());
    (options.findings_max, options.tries_max) = (1, 200);
    options.folder = Some(folder.path().to_owned());
    let source = lookback_case_format::corpus::Source::BuiltIn;
    builds.save(&source, &options, "test", &Default::default()).await.unwrap();
    let comparison = Comparison {
        entries: builds.entries(focus == Focus::Recovery, focus == Focus::Items).await,
        ..Comparison::default()
    }
    .resting_on(Builds::evidence(&summary, item_program_count));
    let saved = load_regressions(folder.path()).unwrap();
    (comparison, saved.iter().map(|it| it.steps.len()).collect())
}

fn titles(comparison: &Comparison, standing: BaselineStanding) -> Vec<&str> {
    let entries = comparison.entries.iter().filter(|it| it.standing == standing);
    entries.map(|it| it.title.as_str()).collect()
}

#[tokio::test(start_paused = true)]
async fn known_defects_and_repairs_pass() {
    const ALL: &[Defect] = &[IgnoresTime, LosesOldItem, CannotRestoreBackups, ScanAddsAttribute];
    for focus in [Focus::Recovery, Focus::Items] {
        for change in [ALL, &[]] {
            let (comparison, _) = compare(ALL, change, focus).await;
            assert_eq!(comparison.exit_status(), 0, "{}", comparison.text(None));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_known_defect_hides_no_new_loss_on_its_path() {
    let (comparison, saved) = compare(&[IgnoresTime], &[IgnoresTime, LosesOldItem], Focus::Recovery).await;
    assert_eq!(titles(&comparison, BaselineStanding::Worse), ["point in time: wrong items"]);
    assert!(matches!(saved[..], [..=12]), "{saved:?}");
}

#[tokio::test(start_paused = true)]
async fn a_known_defect_hides_no_new_one_in_its_response() {
    let change = &[ScanAddsAttribute, ScanAddsAnother];
    let (comparison, saved) = compare(&[ScanAddsAttribute], change, Focus::Items).await;
    assert_eq!(titles(&comparison, BaselineStanding::Worse), ["Scan differs at /Items"]);
    assert!(comparison.text(None).contains("/another: nothing"));
    // CreateTable and its poll, a write, and the Scan.
    assert!(matches!(saved[..], [..=4]), "{saved:?}");
}

/// The baseline's chance must acquit the change, which the rule of the turns gets wrong less than once in a thousand
/// times.
#[tokio::test(start_paused = true)]
async fn a_defect_that_both_builds_show_by_chance_passes() {
    let (comparison, _) = compare(&[LosesByChance], &[LosesByChance], Focus::Recovery).await;
    assert_eq!(comparison.exit_status(), 0, "{}", comparison.text(None));
}

#[tokio::test(start_paused = true)]
async fn an_intermittent_defect_of_the_change_is_worse() {
    let (comparison, _) = compare(&[], &[LosesAtTimes], Focus::Recovery).await;
    assert_eq!(comparison.exit_status(), 1, "{}", comparison.text(None));
}

#[tokio::test(start_paused = true)]
async fn an_accepted_case_covers_its_own_regression_and_no_other() {
    let case = ["item/batch-writes-two-tables"];
    let (comparison, _) = compare_accepting(&[], &[RejectsBatchWrites], Focus::Items, &case).await;
    assert_eq!(comparison.exit_status(), 0, "{}", comparison.text(None));
    assert!(!titles(&comparison, BaselineStanding::Accepted).is_empty());
    let change = &[RejectsBatchWrites, ScanAddsAttribute];
    let (comparison, _) = compare_accepting(&[], change, Focus::Items, &case).await;
    assert_eq!(titles(&comparison, BaselineStanding::Worse), ["Scan differs at /Items"]);
}

#[tokio::test(start_paused = true)]
async fn a_withdrawn_operation_is_worse() {
    let (comparison, _) = compare(&[], &[CannotRestoreBackups], Focus::Recovery).await;
    let worse = titles(&comparison, BaselineStanding::Worse);
    assert!(worse.iter().any(|it| it.starts_with("RestoreTableFromBackup rejects")), "{worse:?}");
}

#[tokio::test(start_paused = true)]
async fn what_was_not_compared_does_not_pass() {
    for (baseline, change, focus) in
        [(&[][..], &[ThrottlesBackups][..], Focus::Recovery), (&[CreatesNoTable], &[CreatesNoTable], Focus::Items)]
    {
        let (comparison, _) = compare(baseline, change, focus).await;
        assert_eq!(comparison.exit_status(), 3, "{}", comparison.text(None));
    }
}

#[test]
fn the_verdict_comes_first_and_is_in_every_report() {
    let folder = tempfile::tempdir().unwrap();
    let serve = format!("{} serve --port {{port}}", env!("CARGO_BIN_EXE_lookback"));
    let options = "--steps 100 --json r.json --junit r.xml --html r.html".split(' ');
    let builds = ["explore", "--start-cmd", &serve, "--baseline-cmd", &serve];
    let ran = run_to_end(program().current_dir(&folder).args(builds).args(options));
    assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);
    assert!(ran.out.starts_with("passed: "), "{}", ran.out);
    let read = |name| std::fs::read_to_string(folder.path().join(name)).unwrap();
    let report: Value = serde_json::from_str(&read("r.json")).unwrap();
    assert_eq!(report["against_baseline"]["baseline"], lookback_command::program_of(&serve));
    assert!(ran.out.contains(&format!("seed {}", report["seed"])));
    assert!(read("r.xml").contains("nothing got worse") && read("r.html").contains("passed"));
}

#[test]
fn a_page_needs_a_run_but_no_baseline() {
    let folder = tempfile::tempdir().unwrap();
    let explore = |options: &str| {
        let words = format!("explore {options} --html r.html");
        run_to_end(program().current_dir(&folder).args(words.split(' ')))
    };
    let refused = explore("--report r.json");
    assert_eq!(refused.status, Some(2));
    assert!(refused.err.contains("cannot be used with '--html"));
    let ran = explore("--endpoint model --focus items --steps 100 --seed 1");
    assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);
    let page = std::fs::read_to_string(folder.path().join("r.html")).unwrap();
    assert!(page.contains(">No new failure was found</h1>") && page.contains("--seed 1"));
}
