//! Property tests that compare exports with each other and with restores (EXPORT-INCR-024).
//!
//! Each function imported from `lookback_formats::laws` makes one such comparison and returns the differences.
//!
//! Each property runs with idealised behaviour (`exact`) and with the worst that the documentation permits
//! (`adversarial`).

use lookback_formats::laws::{Changes, ImageChange, check_replay, composed, composed_effect, quiet_backup, restored};
use lookback_formats::manifest::View;
use lookback_reference::Choices;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::fixture::{CompletedExport, SECOND_US, TestService, export_period, export_time};

const TABLE: &str = "music";

/// One write: a key number, a value, and the seconds to wait beforehand. The values 0 and 1 delete the item instead.
type Step = (u8, u8, i64);

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let gap_s = prop_oneof![2 => Just(0_i64), 3 => 1..300_i64, 1 => 300..2_000_i64];
    prop::collection::vec((0_u8..6, 0_u8..6, gap_s), 1..60)
}

/// A table with writes, and three instants in its recovery window that are between 15 minutes and a day apart.
struct Fixture {
    aws: TestService,
    instants_us: [i64; 3],
}

/// Applies the steps and picks the three instants. `start_fractions` place the first two within their possible ranges,
/// in units of 1/65,535.
fn build_fixture(choices: Choices, steps: &[Step], start_fractions: (u16, u16)) -> Fixture {
    let mut aws = TestService::with_buckets(choices);
    aws.create_table(TABLE);
    // In a later second than the table's creation, so that the window begins before the enabling.
    aws.advance_ms(1_200);
    aws.set_recovery(TABLE, true, None);
    let start_us = aws.recovery_window_us(TABLE).0;
    let mut commits_us = Vec::new();
    for (key, value, gap_s) in steps {
        aws.advance_s(*gap_s);
        let pk = format!("k{key}");
        if *value < 2 {
            aws.delete(TABLE, json!({"pk": pk}));
        } else {
            aws.put(TABLE, json!({"pk": pk, "v": value}));
        }
        commits_us.push(aws.now_us);
    }
    let end_us = aws.now_us.max(start_us + 3 * 900 * SECOND_US);
    // Picks an instant without a commit. A full export would include such a commit, but an incremental export ending
    // there would not.
    let pick_instant = |from_us: i64, to_us: i64, fraction: u16| {
        let length_ms = (to_us - from_us) / 1_000 * i64::from(fraction) / i64::from(u16::MAX);
        let mut us = from_us + length_ms * 1_000;
        while commits_us.contains(&us) {
            us += 1_000;
        }
        us
    };
    let period_us_min = 900 * SECOND_US;
    let first_us = pick_instant(start_us, end_us - 2 * period_us_min, start_fractions.0);
    let second_us_max = (end_us - period_us_min).min(first_us + 40_000 * SECOND_US);
    let second_us =
        pick_instant(first_us + period_us_min, second_us_max.max(first_us + period_us_min), start_fractions.1);
    let third_us = pick_instant(second_us + period_us_min, second_us + period_us_min, 0);
    aws.now_us = end_us.max(third_us) + 2_000 * SECOND_US;
    Fixture { aws, instants_us: [first_us, second_us, third_us] }
}

/// The change of each key in an incremental export.
fn changes(exported: &CompletedExport, view: View) -> Changes<String, Value> {
    let records = exported.changes().into_iter();
    let records = records.map(|(pk, change)| {
        let image = |name: &str| change.get(name).cloned();
        let images = ImageChange { old: image("old"), new: image("new") };
        (pk, images)
    });
    Changes { view, records: records.collect() }
}

/// The request parameters for an incremental export with the view type NEW_IMAGE.
fn new_image_export_period(from_us: i64, to_us: i64) -> Value {
    let mut parameters = export_period(from_us, to_us);
    parameters["IncrementalExportSpecification"]["ExportViewType"] = json!("NEW_IMAGE");
    parameters
}

fn check_replay_equals_later_export(fixture: Fixture) {
    let Fixture { mut aws, instants_us: [first_us, second_us, _] } = fixture;
    let earlier = aws.run_export(TABLE, export_time(first_us)).items();
    let later = aws.run_export(TABLE, export_time(second_us)).items();
    for (parameters, view) in [
        (export_period(first_us, second_us), View::NewAndOldImages),
        (new_image_export_period(first_us, second_us), View::NewImage),
    ] {
        let exported = aws.run_export(TABLE, parameters);
        let changes = changes(&exported, view);
        assert_eq!(check_replay(&earlier, &[changes], &later), []);
        for (pk, change) in &exported.changes() {
            // `us` is the time of the key's last write.
            let us = change["us"].as_i64().unwrap();
            assert!((first_us..second_us).contains(&us), "{pk}: {us}");
        }
    }
}

fn check_restore_equals_full_export(fixture: Fixture) {
    let Fixture { mut aws, instants_us } = fixture;
    for (number, us) in instants_us.into_iter().enumerate() {
        let exported = aws.run_export(TABLE, export_time(us)).items();
        let target = format!("restored-{number}");
        aws.restore_to(TABLE, &target, us);
        assert_eq!(restored(&exported, &aws.items(&target)), []);
    }
}

fn check_incremental_exports_compose(fixture: Fixture) {
    let Fixture { mut aws, instants_us: [first_us, second_us, third_us] } = fixture;
    let periods = [(first_us, second_us), (second_us, third_us), (first_us, third_us)];
    let [first, second, whole] = periods.map(|(from_us, to_us)| {
        let exported = aws.run_export(TABLE, export_period(from_us, to_us));
        changes(&exported, View::NewAndOldImages)
    });
    assert_eq!(composed(&first, &second, &whole), []);
    // With NEW_IMAGE only, the two parts must have the same effect on a table as the whole period.
    let table = aws.run_export(TABLE, export_time(first_us)).items();
    let [first, second, whole] = periods.map(|(from_us, to_us)| {
        let exported = aws.run_export(TABLE, new_image_export_period(from_us, to_us));
        changes(&exported, View::NewImage)
    });
    assert_eq!(composed_effect(&table, &first, &second, &whole), []);
}

/// A backup with no writes within a minute of its request equals a restore to any instant in that interval. `fraction`
/// selects the instant, from a minute before the request (0) to a minute after it (255).
fn check_idle_backup_equals_nearby_restore(fixture: Fixture, fraction: u8) {
    const TOLERANCE_US: i64 = 60 * SECOND_US;
    let Fixture { mut aws, .. } = fixture;
    aws.now_us += TOLERANCE_US;
    let created_us = aws.now_us;
    let arn = aws.backup(TABLE);
    aws.now_us = aws.now_us.max(created_us + TOLERANCE_US) + 2_000 * SECOND_US;
    aws.restore(&arn, "from-backup");
    let offset_us = 2 * TOLERANCE_US / i64::from(u8::MAX) * i64::from(fraction) - TOLERANCE_US;
    let instant_us = (created_us + offset_us) / SECOND_US * SECOND_US;
    aws.restore_to(TABLE, "from-instant", instant_us);
    let backup = aws.items("from-backup");
    assert_eq!(quiet_backup(&backup, &aws.items("from-instant")), []);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn full_plus_incremental_export_equals_later_full_export(
        steps in steps(),
        start_fractions in any::<(u16, u16)>(),
        seed in any::<u64>(),
    ) {
        check_replay_equals_later_export(build_fixture(Choices::exact(), &steps, start_fractions));
        check_replay_equals_later_export(build_fixture(Choices::adversarial(seed), &steps, start_fractions));
    }

    #[test]
    fn a_restore_equals_the_full_export_of_the_same_instant(
        steps in steps(),
        start_fractions in any::<(u16, u16)>(),
        seed in any::<u64>(),
    ) {
        check_restore_equals_full_export(build_fixture(Choices::exact(), &steps, start_fractions));
        check_restore_equals_full_export(build_fixture(Choices::adversarial(seed), &steps, start_fractions));
    }

    #[test]
    fn consecutive_incremental_exports_compose(
        steps in steps(),
        start_fractions in any::<(u16, u16)>(),
        seed in any::<u64>(),
    ) {
        check_incremental_exports_compose(build_fixture(Choices::exact(), &steps, start_fractions));
        check_incremental_exports_compose(build_fixture(Choices::adversarial(seed), &steps, start_fractions));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_backup_of_an_idle_table_equals_a_restore_within_a_minute_of_it(
        steps in steps(),
        fraction: u8,
        seed in any::<u64>(),
    ) {
        let start_fractions = (0, 0);
        check_idle_backup_equals_nearby_restore(build_fixture(Choices::exact(), &steps, start_fractions), fraction);
        let adversarial = build_fixture(Choices::adversarial(seed), &steps, start_fractions);
        check_idle_backup_equals_nearby_restore(adversarial, fraction);
    }
}

/// Guards against the properties passing vacuously.
#[test]
fn the_generated_periods_contain_changes() {
    let steps: Vec<Step> = (0..40).map(|n| (n % 6, n % 5, 100)).collect();
    let Fixture { mut aws, instants_us: [first_us, second_us, third_us] } =
        build_fixture(Choices::exact(), &steps, (20_000, 20_000));
    assert!(!aws.run_export(TABLE, export_time(first_us)).records.is_empty());
    for (from_us, to_us) in [(first_us, second_us), (second_us, third_us)] {
        let changes = aws.run_export(TABLE, export_period(from_us, to_us)).changes();
        assert!(changes.len() > 3, "{changes:?}");
        assert!(changes.values().any(|change| change.get("new").is_none()));
    }
}

/// The window begins with the whole second, so its first instant precedes the enabling of recovery.
#[test]
fn a_write_in_the_microsecond_of_the_enabling_is_later_than_the_start_of_the_window() {
    let fixture = || build_fixture(Choices::exact(), &[(0, 2, 0)], (0, 0));
    let Fixture { mut aws, instants_us: [first_us, ..] } = fixture();
    let exported = aws.run_export(TABLE, export_time(first_us));
    assert!(exported.records.is_empty());
    check_replay_equals_later_export(fixture());
    check_restore_equals_full_export(fixture());
}
