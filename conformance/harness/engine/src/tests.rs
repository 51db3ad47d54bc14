//! Tests of the order of runs, and of the table of second runs, on a reference model whose responses are edited.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::BoxFuture;
use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::Corpus;
use lookback_client::wrapper::Wrapper;
use lookback_client::{Description, RawAnswer, Request, Target, Unreachable};
use lookback_findings::finding::Tier;
use lookback_in_process::model::Model;
use lookback_runner::run::{CaseResult, Options, Verdict};
use lookback_stored_files::expectations;
use lookback_stored_files::expectations::standing::Rules;
use serde_json::{Value, json};

use crate::pool::Pool;
use crate::{Engine, RerunPolicy, judge_many};

const HOUR_S: f64 = 3_600.0;

/// Gets the operations so far, the last of which is the current one, and the time. Says whether to reject it.
type Defect = Box<dyn Fn(&[String], f64) -> bool + Send + Sync>;

struct Service {
    model: Model,
    description: Description,
    operations: Mutex<Vec<String>>,
    /// The operation that the defect may reject, and the HTTP status of that.
    struck: &'static str,
    status: u16,
    /// The body of that response.
    body: Value,
    defect: Defect,
    /// If set, a wait ends only when a second one has begun.
    rendezvous: Option<tokio::sync::Barrier>,
}

impl Service {
    fn new(defect: impl Fn(&[String], f64) -> bool + Send + Sync + 'static) -> Self {
        let model = Model::new(Default::default());
        let mut description = Target::describe(&model).clone();
        description.url = Some("http://127.0.0.1:1".to_owned());
        Self {
            model,
            description,
            operations: Mutex::default(),
            struck: "ListExports",
            status: 400,
            body: json!({ "__type": "x#ValidationException", "message": "no" }),
            defect: Box::new(defect),
            rendezvous: None,
        }
    }

    fn on_real_clock() -> Self {
        let mut service = Self::new(|_, _| false);
        service.description.movable_clock = false;
        service.description.url = None;
        service
    }
}

impl Wrapper for Service {
    fn inner(&self) -> &dyn Target {
        &self.model
    }

    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            let now_s = Target::now(&self.model).await?;
            let is_rejected = {
                let mut operations = self.operations.lock().unwrap();
                operations.push(request.operation.to_string());
                request.operation == self.struck.into() && (self.defect)(&operations, now_s)
            };
            if !is_rejected {
                return Target::call(&self.model, request).await;
            }
            Ok(RawAnswer { status: self.status, body: self.body.to_string().into_bytes(), ..RawAnswer::default() })
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        Box::pin(async move {
            if let Some(barrier) = &self.rendezvous {
                barrier.wait().await;
            }
            Target::wait(&self.model, time).await
        })
    }
}

lookback_client::target_from_wrapper!(Service);

fn case(name: &str, file: Value) -> Case {
    let mut file = if file.is_array() { json!({ "steps": file }) } else { file };
    file["title"] = json!("t");
    load::of_file(&format!("file/{name}"), file).unwrap()
}

fn lists_exports() -> Case {
    case("z", json!([{ "call": "ListExports" }, { "wait_s": 3 * 3_600 }]))
}

/// Runs cases as `check` does, and returns the last result.
async fn check(service: Service, cases: &[&Case]) -> CaseResult {
    let service = Arc::new(service);
    let pool = Pool::of_target(Arc::new(move || service.clone()), 1);
    let corpus: &Corpus = lookback_case_format::corpus::shared().unwrap();
    let expectations = expectations::Criteria::new(corpus, &Rules::default(), Tier::Wording);
    let policy =
        RerunPolicy { expectations: Some(Arc::new(expectations)), repeats_often: true, ..RerunPolicy::default() };
    let engine = Engine::new(Arc::new(pool), Options::new(), policy);
    engine.results(cases, |_| {}).await.unwrap().pop().unwrap()
}

fn count(operations: &[String], name: &str) -> usize {
    operations.iter().filter(|it| *it == name).count()
}

/// Whether ListImports was called since the previous ListExports.
fn follows_imports(operations: &[String], _: f64) -> bool {
    let earlier = operations.iter().rev().skip(1);
    earlier.take_while(|it| *it != "ListExports").any(|it| it == "ListImports")
}

#[tokio::test(start_paused = true)]
async fn a_failure_that_strikes_once_stands() {
    let service = Service::new(|operations, _| count(operations, "ListExports") == 1);
    let result = check(service, &[&lists_exports()]).await;
    assert_eq!(result.verdict, Verdict::Fail);
    assert!(result.reason.unwrap().contains("only sometimes"));
}

#[tokio::test(start_paused = true)]
async fn wrong_items_that_come_once_stand_and_are_explained() {
    let service = Service {
        struck: "Scan",
        status: 200,
        body: json!({ "Items": [], "Count": 0, "ScannedCount": 0 }),
        ..Service::new(|operations, _| count(operations, "Scan") == 1)
    };
    let item = json!({ "pk": { "S": "a" } });
    let steps = json!([
        { "call": "PutItem", "in": { "TableName": "${t}", "Item": item } },
        { "items": "${t}", "are": [item] },
    ]);
    let file = json!({ "tables": { "t": {} }, "steps": steps });
    let result = check(service, &[&case("z", file)]).await;
    assert!(result.has_wrong_items());
    assert!(result.reason.unwrap().contains("only sometimes"));
}

#[tokio::test(start_paused = true)]
async fn a_failure_of_one_hour_comes_again_at_that_hour() {
    let first_s = Mutex::new(None);
    let service = Service::new(move |_, now_s| {
        let first_s = *first_s.lock().unwrap().get_or_insert(now_s);
        (now_s - first_s + 60.0).rem_euclid(24.0 * HOUR_S) < HOUR_S
    });
    let result = check(service, &[&lists_exports()]).await;
    assert_eq!((result.verdict, result.reason), (Verdict::Fail, None));
}

#[tokio::test(start_paused = true)]
async fn a_failure_beside_other_work_names_the_least_of_it() {
    let harmless = ["a", "c"].map(|name| case(name, json!([{ "call": "DescribeLimits" }])));
    let harmful = case("b", json!([{ "call": "ListImports" }]));
    let cases = [&harmless[0], &harmful, &harmless[1], &lists_exports()];
    let result = check(Service::new(follows_imports), &cases).await;
    assert_eq!(result.verdict, Verdict::Fail);
    let reason = result.reason.unwrap();
    assert!(reason.ends_with("passes alone, and fails with file/b"), "{reason}");
}

#[tokio::test(start_paused = true)]
async fn a_second_run_that_ends_before_the_check_says_nothing_about_it() {
    let steps = json!([
        { "call": "ListExports", "bind": { "all": "/ExportSummaries" } },
        { "call": "ListExports", "expect": { "body": { "ExportSummaries": "${all}" } } },
    ]);
    // The first run fails at its second step, and the second run at its first.
    let service = Service::new(|operations, _| matches!(count(operations, "ListExports"), 2 | 3));
    let result = check(service, &[&case("z", steps)]).await;
    assert_eq!((result.verdict, result.reason), (Verdict::Fail, None));
    let failure = result.failure.unwrap();
    let steps = Vec::from_iter(failure.counted().iter().filter(|it| it.tier().is_some()).map(|it| it.step.index));
    assert_eq!(steps, [Some(1), Some(0)]);
}

#[tokio::test(start_paused = true)]
async fn a_saved_case_runs_at_its_time_of_day_and_beside_its_company() {
    let defect =
        |operations: &[String], now_s: f64| follows_imports(operations, now_s) && (now_s / HOUR_S) as u64 % 24 == 23;
    let other_programs = json!([{ "title": "t", "steps": [{ "call": "ListImports" }] }]);
    for (hour, beside, verdict) in
        [(23, &other_programs, Verdict::Fail), (22, &other_programs, Verdict::Pass), (23, &json!([]), Verdict::Pass)]
    {
        let found =
            json!({ "causes": [], "tier": "data", "shrunk": false, "time_of_day_s": hour * 3_600, "beside": beside });
        let saved = case("z", json!({ "found": found, "steps": [{ "call": "ListExports" }] }));
        assert_eq!(check(Service::new(defect), &[&saved]).await.verdict, verdict, "{found}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_case_that_was_saved_as_flaky_passes_only_after_all_its_runs() {
    let found = json!({ "causes": [], "tier": "data", "shrunk": true, "runs": 12 });
    let saved = case("z", json!({ "found": found, "steps": [{ "call": "ListExports" }] }));
    for (failing_run, verdict) in [(2, Verdict::Fail), (12, Verdict::Fail), (13, Verdict::Pass)] {
        let run_count = AtomicUsize::new(0);
        let service = Service::new(move |_, _| run_count.fetch_add(1, Ordering::Relaxed) + 1 == failing_run);
        assert_eq!(check(service, &[&saved]).await.verdict, verdict, "{failing_run}");
    }
}

#[tokio::test(start_paused = true)]
async fn long_waits_overlap_even_with_a_concurrency_of_one() {
    let service = Arc::new(Service { rendezvous: Some(tokio::sync::Barrier::new(2)), ..Service::on_real_clock() });
    let cases = ["a", "b"].map(|name| case(name, json!([{ "wait_s": 61 }, { "call": "ListTables" }])));
    // Without a limit, each case calls `Target::wait` exactly once, so the two meet at the barrier.
    let options = Options { wait_s_max: f64::INFINITY, ..Options::new() };
    let cases = cases.each_ref();
    let runs = judge_many(move || service.clone(), &cases, 1, &options, |_| {});
    let runs = tokio::time::timeout(Duration::from_secs(60), runs).await;
    let runs = runs.expect("the waits should overlap").unwrap();
    assert!(runs.iter().all(|run| run.verdict == Verdict::Pass));
}

#[tokio::test(start_paused = true)]
async fn a_case_that_may_break_the_service_runs_last_and_is_named_if_it_does() {
    let service = Arc::new(Service {
        struck: "ListTables",
        status: 500,
        ..Service::new(|operations, _| count(operations, "CreateBackup") > 0)
    });
    let unnamed_backup = json!([{ "call": "CreateBackup", "in": {}, "expect": { "error": "ValidationException" } }]);
    let cases =
        [case("a", unnamed_backup.clone()), case("b", unnamed_backup), case("c", json!([{ "call": "ListTables" }]))];
    let (cases, options) = (cases.each_ref(), Options::new());
    let results = judge_many(move || service.clone(), &cases, 1, &options, |_| {});
    let results = results.await.unwrap();
    assert_eq!(results[2].verdict, Verdict::Pass);
    assert_eq!(results[1].verdict, Verdict::Indeterminate);
    let reason = format!("{:?}", results[1].reason);
    assert!(reason.contains("broken since file/a"), "{reason}");
}

/// The operations of these cases in the order in which they begin, without those that check the service.
async fn order_on(service: Service, steps: &[Value]) -> Vec<String> {
    let service = Arc::new(service);
    let cases = Vec::from_iter(steps.iter().enumerate().map(|(number, it)| case(&number.to_string(), it.clone())));
    let (target, cases) = (service.clone(), Vec::from_iter(&cases));
    judge_many(move || target.clone(), &cases, 1, &Options::new(), |_| {}).await.unwrap();
    let mut operations = service.operations.lock().unwrap().clone();
    operations.retain(|it| it != "ListTables" && it != "ListBackups");
    operations.dedup();
    operations
}

#[tokio::test(start_paused = true)]
async fn cases_that_may_be_idle_longest_start_first() {
    let steps = [
        json!([{ "call": "DescribeLimits" }]),
        json!([{ "call": "DescribeEndpoints", "until": {} }]),
        json!([{ "call": "ListImports" }, { "wait_s": 61 }]),
        json!([{ "call": "ListExports", "until": {} }, { "wait_s": 61 }]),
    ];
    let order = order_on(Service::on_real_clock(), &steps).await;
    assert_eq!(order, ["ListExports", "ListImports", "DescribeEndpoints", "DescribeLimits"]);
}

#[tokio::test(start_paused = true)]
async fn no_case_moves_a_shared_clock_while_another_waits_in_real_time() {
    let steps = [
        json!([{ "call": "ListImports", "until": { "status": 400 }, "within_s": 2 }]),
        json!([{ "call": "ListExports" }]),
    ];
    let order = order_on(Service::new(|_, _| false), &steps).await;
    assert_eq!(order, ["ListImports", "ListExports"]);
}
