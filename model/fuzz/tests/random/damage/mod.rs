//! Corrupts legal histories in named ways. Each corruption is applied at a random point where the calls alone prove it
//! illegal ([`facts`]), and must then be reported as a violation.
//!
//! The checker's rules that span several items can miss violations. Corruptions that only those rules detect are
//! therefore applied to items for which the rules are complete ([`facts::is_fully_checkable`]).

/// Corruptions of backups, restores and exports.
mod artefacts;
/// What the calls prove without a search.
pub mod facts;
mod reads;
mod tables;
mod transactions;
mod writes;

use lookback_checker::Options;
use lookback_checker::judge::judge_trace;
use lookback_checker::trace::Trace;

use crate::rng::Rng;
use crate::store::{Operation, Outcome, RecordedCall, Scenario, StoreKind};
use crate::witness::check_all_minimal;

/// Corrupts a history; `None` if it has no suitable point.
type Corruption = fn(&mut Scenario, &mut Rng) -> Option<()>;

/// Each corruption with its name for failure messages and the kinds of store that it applies to. The tests select
/// them by index: 16 of backups, restores and exports, then 10 of reads, then the rest.
const CORRUPTIONS: &[(&str, &[StoreKind], Corruption)] = &[
    ("a value from before the permitted read interval", TIME_BASED, artefacts::too_old),
    ("a value from after the permitted read interval", TIME_BASED, artefacts::too_new),
    ("an item dropped from a backup", TIME_BASED, artefacts::dropped),
    ("a deleted item in a backup", TIME_BASED, artefacts::resurrected),
    ("a value never written in a backup", TIME_BASED, artefacts::never_written),
    ("a mixture of two versions", TIME_BASED, artefacts::mixed_versions),
    ("two versions swapped between items", TIME_BASED, artefacts::swapped_items),
    ("an item that expired too early", TIME_BASED, artefacts::expired_too_early),
    ("a counter in a backup above the sum of its increments", TIME_BASED, artefacts::counter_too_high),
    ("a creation time outside its call", DYNAMODB, artefacts::creation_time_outside_call),
    ("two snapshots legal alone that contradict each other", SNAPSHOT, artefacts::contradicting_snapshots),
    ("an SQL statement that reads at two instants", SQL_STATEMENT, artefacts::torn_statement),
    ("a local index behind its table", DYNAMODB, artefacts::stale_local_index),
    ("a global index behind its table after it had time to catch up", DYNAMODB, artefacts::stale_global_index),
    ("a write from after the snapshot's log position", LOG_POSITION, artefacts::write_after_log_position),
    ("a gap in the log up to a position", LOG_POSITION, artefacts::missing_write_before_log_position),
    ("a stale strong read", TIME_BASED, reads::stale),
    ("a strong read from the future", TIME_BASED, reads::future),
    ("a strong read that misses an existing item", TIME_BASED, reads::missing_item),
    ("a value never written in a strong read", TIME_BASED, reads::never_written),
    ("an eventual read from the future", TIME_BASED, reads::eventual_future),
    ("a stale item in a batch or a transaction", TIME_BASED, reads::stale_in_multi_item_read),
    ("a missing item in a complete scan", TIME_BASED, reads::missing_in_scan),
    ("a missing item in a complete query", TIME_BASED, reads::missing_in_query),
    ("a resurrected item in a scan or a query", TIME_BASED, reads::resurrected_in_page),
    ("a stale item in a scan or a query", TIME_BASED, reads::stale_in_page),
    ("a counter below what was acknowledged", TIME_BASED, writes::counter_too_low),
    ("a lost update of a counter", TIME_BASED, writes::lost_update),
    ("a wrong ALL_NEW", TIME_BASED, writes::wrong_all_new),
    ("a wrong ALL_OLD", TIME_BASED, writes::wrong_all_old),
    ("a put-if-absent that overwrites an item", TIME_BASED, writes::put_if_absent_overwrites_item),
    ("a condition that failed without reason", TIME_BASED, writes::spurious_condition_failure),
    ("a rejected write that is visible", TIME_BASED, writes::visible_rejected_write),
    ("an acknowledged write that no read sees", TIME_BASED, writes::lost_write),
    ("a transaction split in strong reads", TIME_BASED, transactions::split_in_reads),
    ("a transaction split in a reading transaction", TIME_BASED, transactions::split_in_transact_get),
    (
        "a transaction under conditions split in a reading transaction",
        TIME_BASED,
        transactions::split_conditional_transaction,
    ),
    ("a transaction split in a snapshot", SNAPSHOT, transactions::split_in_snapshot),
    ("a transaction whose items commit at different times", TIME_BASED, transactions::items_commit_at_different_times),
    ("an unanswered transaction half applied", TIME_BASED, transactions::half_applied),
    ("an item of the deleted table in its recreated successor", TIME_BASED, tables::item_of_deleted_table),
    ("a SYSTEM backup without the last acknowledged write", TIME_BASED, tables::stale_system_backup),
    ("a restore in place that keeps later writes", WITH_IN_PLACE_RESTORE, tables::in_place_restore_keeps_later_write),
];

/// The kinds of store whose backups are identified by time rather than by log position.
const TIME_BASED: &[StoreKind] = &[
    StoreKind::Dynamodb,
    StoreKind::DynamodbObserved,
    StoreKind::DynamodbSkewed,
    StoreKind::Snapshot,
    StoreKind::LogPrefix,
    StoreKind::SqlStatement,
];
const DYNAMODB: &[StoreKind] = &[StoreKind::Dynamodb, StoreKind::DynamodbObserved, StoreKind::DynamodbSkewed];
const SNAPSHOT: &[StoreKind] = &[StoreKind::Snapshot];
const SQL_STATEMENT: &[StoreKind] = &[StoreKind::SqlStatement];
const LOG_POSITION: &[StoreKind] = &[StoreKind::LogPosition];
/// The kinds of store that can restore a table in place.
const WITH_IN_PLACE_RESTORE: &[StoreKind] = &[StoreKind::Snapshot, StoreKind::LogPrefix];

/// The test of a corruption stops once it has been applied to this many histories.
const APPLICATIONS_MAX: usize = 20;
/// The test fails if a corruption can be applied to fewer histories than this.
const APPLICATIONS_MIN: usize = 5;
/// The most histories that are generated for one corruption.
const HISTORIES: u64 = 3_000;

fn assert_all_are_detected(corruptions: &[(&str, &[StoreKind], Corruption)]) {
    let mut failures = Vec::new();
    let (mut single_item_violations, mut reports_without_a_cause) = (0, Vec::new());
    for (name, store_kinds, corrupt) in corruptions {
        let mut applied = 0;
        for seed in 0..HISTORIES {
            let store_kind = store_kinds[seed as usize % store_kinds.len()];
            let mut scenario = Scenario::generate(seed, store_kind);
            if corrupt(&mut scenario, &mut Rng::new(seed)).is_none() {
                continue;
            }
            let contract = store_kind.contract();
            let trace = Trace::new(&scenario.history(), &contract);
            let verdict = judge_trace(&trace, &contract, &Options::default());
            if verdict.violations.is_empty() {
                let text = scenario.text();
                failures.push(format!("{name} in {store_kind:?}, seed {seed}, is not caught:\n{verdict:#?}\n{text}"));
                break;
            }
            match check_all_minimal(&trace, &verdict) {
                Ok(stats) => {
                    single_item_violations += stats.single_item_violations;
                    reports_without_a_cause.extend(stats.reports_without_a_cause);
                }
                Err(reason) => failures.push(format!("{name} in {store_kind:?}, seed {seed}: {reason}")),
            }
            applied += 1;
            if applied == APPLICATIONS_MAX {
                break;
            }
        }
        if applied < APPLICATIONS_MIN {
            failures.push(format!("{name}: caught {applied} times, not {APPLICATIONS_MIN} times"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    // Over 90% of the summaries must name a cause, such as a lost write or a value that is too new or was never
    // written, instead of saying only that the operations fit into no order.
    assert!(
        reports_without_a_cause.len() * 10 < single_item_violations,
        "{} of {single_item_violations}:\n{}",
        reports_without_a_cause.len(),
        reports_without_a_cause.join("\n\n")
    );
}

#[test]
fn each_corruption_of_a_backup_restore_or_export_is_detected() {
    assert_all_are_detected(&CORRUPTIONS[..16]);
}

#[test]
fn each_corruption_of_a_read_is_detected() {
    assert_all_are_detected(&CORRUPTIONS[16..26]);
}

#[test]
fn each_corruption_of_a_write_transaction_or_table_is_detected() {
    assert_all_are_detected(&CORRUPTIONS[26..]);
}

/// Adds a successful call by a new client.
fn add_successful_call(scenario: &mut Scenario, from_us: i64, to_us: i64, operation: Operation) -> &mut RecordedCall {
    let id = 50_000 + scenario.calls.len() as u64;
    scenario.end_us = scenario.end_us.max(to_us + 1);
    scenario.calls.push(RecordedCall {
        id,
        client: id,
        from_us,
        to_us,
        has_return_entry: true,
        operation,
        outcome: Outcome::Done,
        before_and_after: None,
        observed: Vec::new(),
        last_evaluated_key: None,
        position: None,
        duplicated: false,
    });
    scenario.calls.last_mut().unwrap()
}

/// A random candidate, if there is any.
fn pick<T: Clone>(rng: &mut Rng, candidates: &[T]) -> Option<T> {
    (!candidates.is_empty()).then(|| rng.choose(candidates).clone())
}
