//! Takes backups, restores and exports at random instants that the contract permits.

use super::run::Simulation;
use super::{Artefact, Index, Items, Operation, SECOND_US, StoreKind};

/// Produces the content of every backup, restore and export, including the SYSTEM backup of a deleted table. In-place
/// restores are left to [`Simulation::execute`].
pub fn take_all_requested(run: &mut Simulation) {
    for call in 0..run.calls.len() {
        let recorded = &run.calls[call];
        let (id, from_us, to_us) = (recorded.id, recorded.from_us, recorded.to_us);
        match recorded.operation {
            Operation::RequestArtefact { kind, table } if kind != "in-place-restore" => {
                take_artefact(run, id, (from_us, to_us), kind, table);
            }
            Operation::DeleteTable => take_system_backup(run, id, (from_us, to_us)),
            _ => {}
        }
    }
}

/// Backs up the final state of the deleted table.
fn take_system_backup(run: &mut Simulation, call: u64, read_interval_us: (i64, i64)) {
    let is_deleted = |lifetime: &super::run::TableLifetime| lifetime.table == 0 && lifetime.deleted_us.is_some();
    if let Some(lifetime_index) = run.lifetimes.iter().position(is_deleted) {
        let items = run.items_at(lifetime_index, run.commit_times.len());
        add_artefact(run, "system-backup", (0, Some(call)), None, items, read_interval_us);
    }
}

/// Records a backup, restore or export, sometimes with index contents. `anchor_us` is the time that the service reports
/// for it.
fn add_artefact(
    run: &mut Simulation,
    kind: &'static str,
    (table, call): (u8, Option<u64>),
    anchor_us: Option<i64>,
    items: Items,
    read_interval_us: (i64, i64),
) {
    let id = run.artefacts.len() as u64 + 1;
    let indexes = match run.store_kind.is_dynamodb() && run.rng.one_in(3) {
        true => indexes(run, &items),
        false => Vec::new(),
    };
    run.artefacts.push(Artefact {
        id,
        kind,
        table,
        call,
        anchor_us,
        position: None,
        group: None,
        items,
        indexes,
        read_interval_us,
    });
}

/// A local and a global index; the global one may lag behind.
fn indexes(run: &mut Simulation, items: &Items) -> Vec<Index> {
    let entries: Items = items.iter().filter(|(_, body)| body.v.is_some()).map(|(key, body)| (*key, *body)).collect();
    let projects_all = run.rng.one_in(2);
    // Whether the global index has caught up with its table.
    let settled = run.rng.one_in(2);
    let mut lagging_entries = entries.clone();
    if !settled {
        lagging_entries.pop_first();
    }
    vec![
        Index { global: false, settled: true, projects_all, entries },
        Index { global: true, settled, projects_all: !projects_all, entries: lagging_entries },
    ]
}

/// Takes the backup, restore or export that a call requested. Stores with consistent snapshots sometimes include the
/// other table in the same snapshot.
fn take_artefact(run: &mut Simulation, call: u64, call_us: (i64, i64), kind: &'static str, table: u8) {
    let at_us = run.rng.between(call_us.0, call_us.1);
    let is_alive = |lifetime: &super::run::TableLifetime| {
        lifetime.table == table
            && lifetime.creation.effective_us <= at_us
            && lifetime.deleted_us.is_none_or(|deleted_us| at_us < deleted_us)
    };
    let Some(lifetime_index) = run.lifetimes.iter().position(is_alive) else {
        return;
    };
    let created_us = run.lifetimes[lifetime_index].creation.effective_us;
    if overlapping_lifetime_count(run, table, call_us) > 1 {
        run.has_ambiguous_source_table = true;
    }
    if run.store_kind.is_dynamodb() {
        return take_dynamodb_artefact(run, (call, lifetime_index), call_us, kind, table);
    }
    let nominal_us = match run.store_kind {
        StoreKind::SqlStatement => at_us,
        _ => run.rng.between(created_us, at_us),
    };
    let log_length = run.log_length_at(nominal_us);
    let first_added_index = run.artefacts.len();
    let slack_us = clock_slack_us(run);
    let read_interval_us = match run.store_kind {
        StoreKind::SqlStatement => call_us,
        _ => (nominal_us - slack_us, nominal_us + slack_us),
    };
    let reported_us = (run.store_kind != StoreKind::LogPosition).then(|| run.clocks.target_time_us(nominal_us));
    let items = run.items_at(lifetime_index, log_length);
    add_artefact(run, kind, (table, Some(call)), reported_us, items, read_interval_us);
    let other_lifetime_index = run.lifetimes.iter().position(|lifetime| {
        lifetime.table != table && lifetime.deleted_us.is_none() && lifetime.creation.effective_us <= nominal_us
    });
    if let Some(other_lifetime_index) = other_lifetime_index.filter(|_| run.rng.one_in(2))
        && overlapping_lifetime_count(run, 1 - table, call_us) == 1
    {
        let items = run.items_at(other_lifetime_index, log_length);
        add_artefact(run, kind, (1 - table, Some(call)), reported_us, items, read_interval_us);
    }
    for artefact in &mut run.artefacts[first_added_index..] {
        artefact.group = Some(call);
        if run.store_kind == StoreKind::LogPosition {
            artefact.position = Some(log_length as u64);
        }
    }
}

/// How many lifetimes of this table overlap the interval. Each counts from the start of its creation until the next
/// creation is acknowledged.
fn overlapping_lifetime_count(run: &Simulation, table: u8, (from_us, to_us): (i64, i64)) -> usize {
    let lifetimes: Vec<_> = run.lifetimes.iter().filter(|lifetime| lifetime.table == table).collect();
    let ends = lifetimes.iter().skip(1).map(|lifetime| lifetime.creation.acknowledged_us).chain([i64::MAX]);
    let overlapping = lifetimes
        .iter()
        .zip(ends)
        .filter(|(lifetime, end_us)| lifetime.creation.requested_us <= to_us && from_us <= *end_us);
    overlapping.count()
}

/// The most by which clock uncertainty can widen a permitted interval.
pub fn clock_slack_us(run: &Simulation) -> i64 {
    let clocks = &run.clocks;
    match clocks.estimate_period_us {
        0 => 0,
        period_us => 2 * clocks.uncertainty_us + 4 * period_us * clocks.drift_ppm.abs() / 1_000_000 + 4,
    }
}

/// Takes a backup, restore or export as DynamoDB may: each item is read at its own instant, within a band around
/// the reported time.
fn take_dynamodb_artefact(
    run: &mut Simulation,
    (call, lifetime_index): (u64, usize),
    call_us: (i64, i64),
    kind: &'static str,
    table: u8,
) {
    let service_chooses_time = matches!(kind, "on-demand-backup" | "export");
    let tolerance_us = match (kind, run.store_kind) {
        ("point-in-time-restore", _) => SECOND_US,
        ("on-demand-backup" | "export", StoreKind::DynamodbObserved) => SECOND_US,
        _ => 60 * SECOND_US,
    };
    let tolerance_us = tolerance_us + run.store_kind.skew_us();
    let created_us = run.lifetimes[lifetime_index].creation.effective_us;
    let (first_us, last_us) = match service_chooses_time {
        true => (call_us.0 - SECOND_US, call_us.1 + SECOND_US),
        false => (created_us, call_us.0.max(created_us)),
    };
    let nominal_us = run.rng.between(first_us, last_us);
    let reported_us = run.clocks.target_time_us(nominal_us).div_euclid(1_000) * 1_000;
    let reads_all_at_nominal_time = run.rng.one_in(3);
    let mut items = Items::new();
    for key in run.keys_of(table) {
        let at_us = match (reads_all_at_nominal_time, run.rng.below(4)) {
            (false, 0) => nominal_us - tolerance_us,
            (false, 1) => nominal_us + tolerance_us,
            (false, _) => run.rng.between(nominal_us - tolerance_us, nominal_us + tolerance_us),
            (true, _) => nominal_us,
        };
        let log_length = run.log_length_at(at_us);
        if let Some(body) = run.state_at(lifetime_index, key, log_length) {
            items.insert(key, body);
        }
    }
    let slack_us = clock_slack_us(run) + 1_000;
    let read_interval_us = (nominal_us - tolerance_us - slack_us, nominal_us + tolerance_us + slack_us);
    add_artefact(run, kind, (table, Some(call)), Some(reported_us), items, read_interval_us);
}
