mod fields;
mod goals;

use std::collections::BTreeSet;

use lookback_cases::case::load;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::definition::Definition;
use super::fixed::{CHECK, KEYS, TABLE, item, key, put};
use super::operation::Operation::*;
use super::operation::{Overrides, Setting, Source};
use super::state::DAY_S;
use super::*;

/// The steps of some operations on a new table.
fn steps(operations: Vec<Operation>) -> Vec<Value> {
    let machine = Machine::new(State::new([Feature::PointInTime, Feature::SystemBackups]));
    let program =
        machine.run([vec![CreateTable(TABLE, Definition::of(&KEYS))], operations].concat());
    program.program.steps.iter().map(|it| it.file()).collect()
}

/// What is expected of each restored table.
fn copies(operations: Vec<Operation>) -> Vec<Value> {
    let copies = steps(operations).into_iter().filter_map(|mut step| {
        let table = step.as_object_mut()?.remove("items")?;
        table.as_str()?.contains("copy").then_some(step)
    });
    copies.collect()
}

#[test]
fn a_write_within_a_minute_of_a_backup_is_left_open() {
    let expected = |gap_s| {
        copies(vec![
            put(item("a", "old")),
            Wait(61),
            CreateBackup(TABLE),
            Wait(gap_s),
            put(item("a", "new")),
            CHECK,
        ])
    };
    assert_eq!(expected(60), [json!({ "contain": [key("a")], "lack": [] })]);
    assert_eq!(expected(61), [json!({ "are": [item("a", "old")] })]);
}

#[test]
fn a_backup_outlives_its_table_and_the_system_backup() {
    let count = |days| {
        let enable = Configure(TABLE, Setting::Recovery(None));
        copies(vec![
            enable,
            CreateBackup(TABLE),
            DeleteTable(TABLE),
            Wait(days * DAY_S),
            CHECK,
        ])
        .len()
    };
    assert_eq!([count(34), count(35)], [2, 1]);
}

#[test]
fn an_instant_that_has_left_the_window_does_not_return_with_a_longer_period() {
    let count = |days| {
        let period = |it| Configure(TABLE, Setting::Recovery(Some(it)));
        let check = Check {
            seed: 0,
            instant_count: 9,
        };
        copies(vec![
            period(2),
            Wait(5),
            SaveInstant,
            Wait(days * DAY_S),
            period(35),
            put(key("a")),
            check,
        ])
        .len()
    };
    assert_eq!([count(1), count(2)], [2, 1]);
}

/// What is expected of the first request of a restore that meets an obstacle, if the state has that obstacle.
fn refusal(
    mut operations: Vec<Operation>,
    source: Source,
    obstacle: refusal::Obstacle,
) -> Option<Value> {
    let mut machine = Machine::new(State::new([Feature::PointInTime]));
    operations.insert(0, CreateTable(TABLE, Definition::of(&KEYS)));
    assert!(operations.iter().all(|it| machine.attempt(it)));
    let operation = match source {
        Source::Backup(_) => "RestoreTableFromBackup",
        _ => "RestoreTableToPointInTime",
    };
    machine.refuse(
        &Restore(source, None, Overrides::default()),
        TABLE,
        operation,
        obstacle,
    )?;
    let step = machine
        .program
        .steps
        .iter()
        .find(|it| it.operation() == Some(operation));
    Some(step.unwrap().file()["expect"]["error"].take())
}

#[test]
fn the_state_decides_whether_a_request_is_rejected() {
    let error = |obstacle| refusal(vec![CreateBackup(TABLE)], Source::Backup(0), obstacle);
    assert_eq!(
        error(refusal::Obstacle::TakenName),
        Some(json!("TableAlreadyExistsException"))
    );
    assert_eq!(error(refusal::Obstacle::DeletedBackup), None);
}

#[test]
fn an_instant_before_the_window_is_rejected() {
    let error = |days| {
        let enable = Configure(TABLE, Setting::Recovery(None));
        let operations = vec![
            enable,
            Wait(5),
            SaveInstant,
            Wait(days * DAY_S),
            SaveInstant,
        ];
        refusal(
            operations,
            Source::Instant(TABLE, 1),
            refusal::Obstacle::BeforeWindow,
        )
    };
    assert_eq!(
        [error(34), error(36)],
        [None, Some(json!("InvalidRestoreTimeException"))]
    );
}

#[test]
fn the_order_of_a_list_is_a_change_and_that_of_a_set_is_not() {
    let text = |value| history::canonical(&json!({ "M": { "a": value } }));
    assert_eq!(
        text(json!({ "NS": ["1.50", "2"] })),
        text(json!({ "NS": ["2", "1.5"] }))
    );
    assert_ne!(
        text(json!({ "L": [{ "N": "1" }, { "N": "2" }] })),
        text(json!({ "L": [{ "N": "2" }, { "N": "1" }] }))
    );
}

#[test]
fn either_of_two_imported_items_may_win_but_not_their_mixture() {
    let with = |names: &[&str]| {
        Item::from_iter(
            key("a").into_iter().chain(
                names
                    .iter()
                    .map(|it| (it.to_string(), json!({ "NULL": true }))),
            ),
        )
    };
    let absent = |items| {
        let encoding = object::Encoding::of(object::Format::Json, None);
        copies(fixed::import(encoding, items))[0]["lack"][0].clone()
    };
    assert_eq!(
        absent(vec![with(&["x"]), with(&["y"])]),
        json!(with(&["x", "y"]))
    );
    assert_eq!(absent(vec![with(&["x"]), with(&["x", "y"])]), Value::Null);
}

#[test]
fn the_second_program_takes_over_a_mebibyte_of_difficult_text_through_each_path() {
    for seed in 0..3 {
        let program = Plan::new(seed, 1, false).script();
        let bytes = |step: &Value| -> usize {
            let items = step["are"]
                .as_array()
                .or(step["contain"].as_array())
                .or(step["changes"].as_array())
                .into_iter()
                .flatten();
            let texts =
                items.filter_map(|it| it.get("new").unwrap_or(it)[write::LARGE]["S"].as_str());
            let parts = texts.map(|it| Vec::from_iter(it.trim_end_matches('}').split(':')));
            parts
                .filter(|it| it[1].contains("\",\n"))
                .map(|it| it[1].len() * it[2].parse::<usize>().unwrap())
                .sum()
        };
        let steps = program.program.steps.iter().zip(&program.origins);
        let paths = BTreeSet::from_iter(
            steps
                .filter(|it| bytes(&it.0.file()) > 1 << 20)
                .filter_map(|it| it.1.path),
        );
        assert_eq!(paths, Path::ALL.into(), "seed {seed}");
    }
}

#[test]
fn a_repeated_transaction_counts_again_only_after_its_ten_minutes() {
    let count_after = |wait_s| {
        let add = write::Action::Update(key("a"), [("n", write::Edit::Add(1))].into());
        let route = write::Route::Transaction { has_token: true };
        let mut machine = Machine::new(State::default());
        machine.attempt(&CreateTable(TABLE, Definition::of(&KEYS)));
        machine.attempt(&Write(write::Write::new(route, TABLE, [add])));
        machine.attempt(&Wait(wait_s));
        machine.attempt(&Repeat(1)).then(|| {
            let contents = machine.state.existing(TABLE).history.present();
            contents.certain_items().next().unwrap()["n"]["N"].clone()
        })
    };
    assert_eq!(
        [300, 600, 700].map(count_after),
        [Some(json!("1")), None, Some(json!("2"))]
    );
}

#[test]
fn an_item_expires_only_by_the_current_attribute_and_within_five_years() {
    let stays = |attribute: &str, age_days: i64| {
        let (mut expiring, (_, spelling)) = (key("a"), state::expiry::Spelling::OTHERS[0]);
        expiring.insert(attribute.to_owned(), json!({ "N": spelling.text(0) }));
        let steps = steps(vec![
            DefineExpiry(-age_days * DAY_S, spelling),
            Configure(TABLE, Setting::ToggleTimeToLive("ttl")),
            put(expiring),
            Wait(6 * DAY_S),
            CheckExpiry(TABLE),
        ]);
        steps
            .iter()
            .find_map(|it| it["are"].as_array())
            .unwrap()
            .len()
            == 1
    };
    assert_eq!(
        [
            stays("ttl", 1_500),
            stays("TTL", 1_500),
            stays("ttl", 2_000)
        ],
        [false, true, true]
    );
}

#[test]
fn no_object_begins_like_utf_16() {
    use super::object::{Encoding, Object};
    let encoding = Encoding {
        header_list: Some(vec!["pk", "sk"]),
        ..Encoding::of(object::Format::Csv, None)
    };
    let upload = |name| {
        Machine::new(State::default()).attempt(&Upload(Object::new(
            "a".to_owned(),
            &encoding,
            vec![key(name)],
        )))
    };
    assert_eq!([upload("a\0"), upload("abcd\0")], [false, true]);
}

#[test]
fn every_story_is_possible() {
    for (name, story) in story_scripts() {
        assert!(!story.named(name).steps.is_empty());
    }
}

#[test]
fn a_program_is_the_case_that_its_file_gives() {
    for number in [0, 2] {
        let typed = Plan::new(7, number, true).on_real_clock(7_200).script();
        let text = typed.case_file("t", "", "").to_string();
        let read = load::parse("a/b", "b.json", &text).unwrap().program();
        let typed = typed.named("a/b".to_owned());
        assert!(
            format!("{typed:?}") == format!("{read:?}"),
            "program {number}"
        );
    }
}

#[test]
fn an_operation_that_needs_more_time_than_is_left_is_not_possible() {
    let is_possible = |wait_s_left, feature: Option<Feature>| {
        let mut machine = Machine::new(State {
            wait_s_left: Some(wait_s_left),
            ..State::new(feature)
        });
        let enable = Configure(TABLE, Setting::Recovery(None));
        for operation in [
            CreateTable(TABLE, Definition::of(&KEYS)),
            enable,
            Wait(5),
            SaveInstant,
        ] {
            assert!(machine.attempt(&operation));
        }
        machine.attempt(&Restore(
            Source::Instant(TABLE, 0),
            None,
            Overrides::default(),
        ))
    };
    assert_eq!(
        [is_possible(664, None), is_possible(665, None)],
        [false, true]
    );
    let no_lag = Some(Feature::NoLag);
    assert_eq!(
        [is_possible(9, no_lag), is_possible(10, no_lag)],
        [false, true]
    );
}

#[test]
fn a_restore_after_the_latest_restorable_time_may_be_older_but_not_newer() {
    let state = State {
        wait_s_left: Some(15),
        ..State::new([Feature::RecentRestores])
    };
    let program = Machine::new(state).run([
        CreateTable(TABLE, Definition::of(&KEYS)),
        put(key("before the window")),
        Wait(5),
        Configure(TABLE, Setting::Recovery(None)),
        put(key("in the window")),
        Wait(5),
        SaveInstant,
        Wait(5),
        put(key("later")),
        Restore(Source::Instant(TABLE, 0), None, Overrides::default()),
        Await,
    ]);
    let scan = program.origins.iter().position(|it| it.compares_items);
    let scan = program.program.steps[scan.unwrap()].file();
    assert_eq!(
        [&scan["contain"], &scan["lack"]],
        [&json!([key("before the window")]), &json!([key("later")])]
    );
}

#[test]
fn no_program_waits_longer_than_a_real_clock_allows() {
    for (number, wait_s_max) in (0..).zip([1, 20, 75, 75, 75, 200, 800, 1_200, 2_000]) {
        let mut plan = Plan::new(7, number, true).on_real_clock(wait_s_max);
        let without_lag_s = plan.script().named(String::new()).waits_s_without_lag();
        plan.features.remove(&Feature::NoLag);
        let with_lag_s = plan.script().named(String::new()).waits_s();
        assert!(
            without_lag_s.max(with_lag_s) <= wait_s_max as f64,
            "program {number}"
        );
    }
}

#[test]
#[should_panic = "has lost the table of a snapshot"]
fn a_snapshot_of_no_table_is_not_taken_for_an_empty_one() {
    State::default().contents(state::Snapshot::around(0, 0, 1));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(6))]

    #[test]
    fn a_program_depends_on_its_plan_alone_and_uses_only_its_features(seed: u64, number in 0..64_u64) {
        let plan = Plan::new(seed, number, true);
        let fields = plan.script().file();
        let text = json!(fields).to_string();
        prop_assert!(fields == plan.script().file());
        for (feature, word) in [
            (Feature::Imports, "ImportTable"),
            (Feature::Transactions, "TransactWriteItems"),
            (Feature::TimeToLive, "UpdateTimeToLive"),
            (Feature::RecoveryPeriods, "RecoveryPeriodInDays"),
            (Feature::LocalIndexes, "LocalSecondaryIndex"),
            (Feature::CapacityChanges, "PROVISIONED"),
        ] {
            prop_assert!(plan.features.contains(&feature) || !text.contains(word), "{word}");
        }
    }
}

#[test]
fn a_service_without_any_feature_gets_a_valid_program_in_every_turn() {
    let faults = [lookback_cases::case::fault::Fault::LostResponse];
    for number in 0..4 {
        let mut plan = crate::Plan::new(7, number, false).with_one_of(&faults);
        plan.features.clear();
        assert!(!plan.script().named(String::new()).steps.is_empty());
    }
}
