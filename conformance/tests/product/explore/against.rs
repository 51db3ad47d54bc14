//! `explore --against URL` compares two services in both directions.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use axum::response::Response;
use lookback_reference_server::ChoiceMode;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::hooks::proxy::{self, Incoming};
use crate::program::{lookback, program, run_to_end};

const RECOVERY: &str = "--focus recovery --steps 30 --shrink 0";

#[derive(Clone, Copy)]
enum Behaviour {
    Correct(ChoiceMode),
    /// Each item of a table that is restored from a backup has a further attribute with this value.
    StampsRestored(&'static str),
    /// So has each item of any table.
    StampsAll,
    /// Only the first table that is restored has that attribute.
    StampsOnce,
    CannotRestore,
    /// The description of an export counts one item too many.
    MiscountsExports,
}
use Behaviour::*;

const TYPICAL: Behaviour = Correct(ChoiceMode::Typical);

struct State {
    behaviour: Behaviour,
    restored: Mutex<BTreeSet<String>>,
}

async fn respond(state: Arc<State>, request: Incoming) -> Response {
    let input: Value = serde_json::from_slice(&request.body).unwrap_or_default();
    let name = |member: &str| input[member].as_str().unwrap_or_default().to_owned();
    if request.operation() == Some("RestoreTableFromBackup") {
        let mut restored = state.restored.lock().unwrap();
        match state.behaviour {
            CannotRestore => {
                let error = json!({ "__type": "x#UnknownOperationException" });
                let response = Response::builder().status(400);
                return response.body(error.to_string().into()).unwrap();
            }
            StampsOnce if !restored.is_empty() => {}
            _ => drop(restored.insert(name("TargetTableName"))),
        }
    }
    let mut answer = request.forward(request.headers()).await.unwrap();
    let is_restored = state.restored.lock().unwrap().contains(&name("TableName"));
    let stamp = match state.behaviour {
        StampsRestored(stamp) if is_restored => Some(stamp),
        StampsOnce if is_restored => Some("once"),
        StampsAll => Some("all"),
        _ => None,
    };
    if let (Some(stamp), Some("Scan")) = (stamp, request.operation()) {
        proxy::edit_json(&mut answer, |body| {
            let items = body.get_mut("Items").and_then(Value::as_array_mut);
            for item in items.into_iter().flatten() {
                item["stamp"] = json!({ "S": stamp });
            }
        });
    }
    if let (MiscountsExports, Some("DescribeExport")) = (state.behaviour, request.operation()) {
        proxy::edit_json(&mut answer, |body| {
            if let Some(count) = body.pointer_mut("/ExportDescription/ItemCount") {
                *count = json!(count.as_u64().unwrap() + 1);
            }
        });
    }
    proxy::relay(answer)
}

async fn start(behaviour: Behaviour) -> (Running, String) {
    let mut config = Config { clock: ClockKind::Manual, ..Config::default() };
    if let Correct(mode) = behaviour {
        config.settings.choices = mode.choices(7);
    }
    let restored = Mutex::default();
    let state = State { behaviour, restored };
    proxy::start(config, Arc::new(state), respond).await
}

struct Compared {
    status: Option<i32>,
    text: String,
    /// Of `--endpoint` and of `--against`.
    urls: [String; 2],
    folder: TempDir,
    _servers: [Running; 2],
}

impl Compared {
    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.folder.path().join(name)).unwrap()
    }

    fn comparison(&self) -> Value {
        serde_json::from_str::<Value>(&self.read("r.json")).unwrap()["against_service"].take()
    }

    /// The first difference that has this value in this member.
    fn difference_with(&self, member: &str, value: &str) -> Value {
        let comparison = self.comparison();
        let mut differences = comparison["differences"].as_array().unwrap().iter();
        let found = differences.find(|it| it[member] == value);
        found.unwrap_or_else(|| panic!("{}", self.text)).clone()
    }
}

async fn compare(endpoint: Behaviour, against: Behaviour, options: &str) -> Compared {
    let ((first, endpoint), (second, against)) = (start(endpoint).await, start(against).await);
    let folder = tempfile::tempdir().unwrap();
    let line = format!(
        "explore --endpoint {endpoint} --against {against} --seed 7 --small-data {options} \
         --json r.json --junit r.xml --html r.html --traces saved"
    );
    let mut command = program();
    command.current_dir(&folder).args(line.split(' '));
    let run = tokio::task::spawn_blocking(move || run_to_end(&mut command));
    let ran = run.await.unwrap();
    Compared {
        status: ran.status,
        text: ran.out + &ran.err,
        urls: [endpoint, against],
        folder,
        _servers: [first, second],
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_recovery_of_either_service_is_a_difference_and_is_saved_for_that_service() {
    let broken = StampsRestored("x");
    for (endpoint, against, wrong, position) in [(broken, TYPICAL, "endpoint", 0), (TYPICAL, broken, "against", 1)] {
        let options = "--focus recovery --steps 30 --shrink 1 --shrink-tries 20";
        let run = compare(endpoint, against, options).await;
        assert_eq!(run.status, Some(1), "{}", run.text);
        let difference = run.difference_with("wrong", wrong);
        assert_eq!(difference["decided_by"], "model");
        assert!(difference[wrong].as_str().unwrap().contains("\"x\""));
        let repeat = difference["repeat"].as_str().unwrap();
        let on_wrong_service = format!("lookback check --endpoint {} ", run.urls[position]);
        assert!(repeat.starts_with(&on_wrong_service), "{}", run.text);
        assert!(run.text.contains(&format!("--against {}", run.urls[1])));
        assert!(run.read("r.xml").contains("<failure") && run.read("r.html").contains("stamp"));
        let stored = run.folder.path().join("r.json");
        let again = lookback(&["explore", "--report", stored.to_str().unwrap()]);
        assert_eq!(again.status, Some(1), "{}{}", again.out, again.err);
        assert!(again.out.contains("stamp"), "{}", again.out);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_field_that_is_judged_by_the_files_of_an_export_is_a_difference() {
    let run = compare(TYPICAL, MiscountsExports, RECOVERY).await;
    assert_eq!(run.status, Some(1), "{}", run.text);
    let difference = run.difference_with("wrong", "against");
    let count = |service: &str| difference[service].as_str().unwrap().parse::<u64>().unwrap();
    assert_eq!(count("against"), count("endpoint") + 1, "{}", run.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_wrong_values_in_one_place_differ() {
    let run = compare(StampsRestored("x"), StampsRestored("y"), RECOVERY).await;
    assert_eq!(run.status, Some(1), "{}", run.text);
    let difference = run.difference_with("wrong", "both");
    assert!(difference["endpoint"].as_str().unwrap().contains("\"x\""));
    assert!(difference["against"].as_str().unwrap().contains("\"y\""));
}

#[tokio::test(flavor = "multi_thread")]
async fn services_that_are_wrong_alike_do_not_differ_and_are_not_called_right() {
    let run = compare(StampsRestored("x"), StampsRestored("x"), RECOVERY).await;
    assert_eq!(run.status, Some(0), "{}", run.text);
    assert!(run.text.contains("wrong alike"), "{}", run.text);
    assert_ne!(run.comparison()["wrong_alike"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn correct_services_with_other_choices_do_not_differ() {
    let run = compare(Correct(ChoiceMode::Adversarial), TYPICAL, "--steps 500").await;
    assert_eq!(run.status, Some(0), "{}", run.text);
    let extent = run.comparison()["extent"].to_string();
    assert!(extent.contains("recovery program") && extent.contains("item program"));
    assert_eq!(run.comparison()["wrong_alike"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clock_that_only_one_service_can_move_is_no_difference() {
    // A proxy that passes on nothing but DynamoDB and S3 hides the clock.
    let hook = |_: Arc<()>, request: Incoming| async move {
        match request.head.uri.path().starts_with("/_") {
            true => Response::builder().status(404).body("".into()).unwrap(),
            false => proxy::relay(request.forward(request.headers()).await.unwrap()),
        }
    };
    let (_server, url) = proxy::start(Config::default(), Arc::new(()), hook).await;
    let line = format!("explore --endpoint model --against {url} --seed 7 --small-data --max-wait 2 {RECOVERY}");
    let run = tokio::task::spawn_blocking(move || lookback(&Vec::from_iter(line.split(' '))));
    let ran = run.await.unwrap();
    // On a real clock, a slow machine may leave something not judged.
    assert!(matches!(ran.status, Some(0 | 3)), "{}{}", ran.out, ran.err);
    assert!(!ran.out.contains("needs a movable clock"), "{}", ran.out);
    assert!(ran.out.contains("only one service has a clock"), "{}", ran.out);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_live_table_decides_that_a_recovery_is_not_to_blame() {
    let run = compare(TYPICAL, StampsAll, RECOVERY).await;
    let difference = run.difference_with("decided_by", "live-table");
    assert_eq!(difference["wrong"], "against");
}

#[tokio::test(flavor = "multi_thread")]
async fn item_programs_blame_the_service_that_is_wrong() {
    let run = compare(TYPICAL, StampsAll, "--focus items --steps 100 --shrink 0").await;
    assert_eq!(run.status, Some(1), "{}", run.text);
    run.difference_with("wrong", "against");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_that_only_one_service_offers_is_a_difference() {
    let run = compare(CannotRestore, TYPICAL, RECOVERY).await;
    assert_eq!(run.status, Some(1), "{}", run.text);
    run.difference_with("wrong", "endpoint");
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_items_that_never_recur_are_neither_a_difference_nor_a_pass() {
    let run = compare(TYPICAL, StampsOnce, "--focus recovery --steps 1").await;
    assert_eq!(run.status, Some(3), "{}", run.text);
    assert_eq!(run.comparison()["differences"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn options_for_one_service_are_refused() {
    let (_server, third) = start(TYPICAL).await;
    for option in [
        &format!("--baseline-endpoint {third}"),
        "--expectations e.json --update-expectations",
        "--target moto",
        "--sdk",
    ] {
        let run = compare(TYPICAL, TYPICAL, option).await;
        assert_eq!(run.status, Some(2));
        assert!(run.text.contains("--against URL"), "{}", run.text);
    }
}

#[test]
fn the_header_of_a_run_on_one_service_says_what_decides() {
    for (focus, words) in [("recovery", "generator"), ("items", "model")] {
        let line = format!("explore --endpoint model --focus {focus} --steps 30 --seed 7");
        let ran = lookback(&Vec::from_iter(line.split(' ')));
        let (_, header) = ran.out.split_once("decided by").unwrap();
        assert!(header.contains(words), "{}", ran.out);
    }
}
