//! ListBackups among 100 and among 100,000 backups. A page's cost should depend only on its size.
//!
//! Most backups are of one table; a hundred, spread over the whole time, are of another, and one is a SYSTEM backup.
//! Each benchmark's name includes the number of backups on its page.

#![allow(clippy::expect_used, clippy::panic)] // A bench may panic.

use std::time::Duration;

use criterion::{BatchSize, BenchmarkId, Criterion, criterion_group, criterion_main};
use lookback_benches::request::{create_backup_of, create_table, delete_table, set_recovery_of};
use lookback_benches::{CpuTime, Model, TABLE, backup_arn};
use lookback_protocol::wire::backup::ListBackupsInput;
use lookback_protocol::wire::{Request, Response, Timestamp};

/// The numbers of backups of the main table to measure with.
const BACKUPS: [usize; 2] = [100, 100_000];

/// The number of additional backups of [`OTHER_TABLE`].
const OTHER_TABLE_BACKUPS: usize = 100;

/// The table that has few backups.
const OTHER_TABLE: &str = "Singles";

/// Interval between backups.
const INTERVAL_US: i64 = 20_000;

/// Small batches, so that allocations and frees alternate as they do in a server.
const BATCH: BatchSize = BatchSize::NumIterations(16);

/// A model with many backups.
struct Fixture {
    model: Model,
    /// The ARN and creation time (in microseconds) of each backup of [`TABLE`], oldest first.
    created_backups: Vec<(String, i64)>,
}

impl Fixture {
    fn with_backups(backups: usize) -> Self {
        let mut model = Model::with_empty_table().expect("there is a table");
        for table in [OTHER_TABLE, "Gone"] {
            let created = model.apply(create_table(table));
            created.expect("there is another table");
            model.advance_one_minute();
        }
        // Deleting a table with point-in-time recovery creates the SYSTEM backup.
        let recovery_enabled = model.apply(set_recovery_of("Gone", Some(1)));
        recovery_enabled.expect("recovery is on");
        let deleted = model.apply(delete_table("Gone"));
        deleted.expect("the table is deleted");
        let mut created_backups = Vec::with_capacity(backups);
        let mut other_table_backups = 0;
        for number in 0..backups {
            model.advance(INTERVAL_US);
            if other_table_backups * backups < number * OTHER_TABLE_BACKUPS {
                other_table_backups += 1;
                let created = model.apply(create_backup_of(OTHER_TABLE));
                created.expect("a backup of the other table");
            }
            let created = model.apply(create_backup_of(TABLE));
            let arn = backup_arn(&created.expect("a backup")).expect("it has an ARN");
            created_backups.push((arn, model.now_us()));
        }
        model.advance_one_minute();
        Self { model, created_backups }
    }

    /// The ARN and creation time of the backup at this percentile.
    fn at_percentile(&self, percent: usize) -> (String, Timestamp) {
        let index = (self.created_backups.len() * percent / 100).min(self.created_backups.len() - 1);
        self.at_index(index)
    }

    /// The ARN and creation time of one backup.
    fn at_index(&self, index: usize) -> (String, Timestamp) {
        let (arn, created_us) = self.created_backups.get(index).expect("there is a backup");
        (arn.clone(), Timestamp(*created_us))
    }

    /// The requests to measure, each with its benchmark name.
    fn pages(&self) -> Vec<(&'static str, ListBackupsInput)> {
        let all = ListBackupsInput::default;
        let of_table = |table: &str| ListBackupsInput { table_name: Some(table.to_owned()), ..all() };
        let after = |arn: &String, input| ListBackupsInput { exclusive_start_backup_arn: Some(arn.clone()), ..input };
        let within =
            |from, to, input| ListBackupsInput { time_range_lower_bound: from, time_range_upper_bound: to, ..input };
        let system_backups = ListBackupsInput { backup_type: Some("SYSTEM".to_owned()), ..all() };
        let ((_, first_time), (middle, middle_time)) = (self.at_percentile(0), self.at_percentile(50));
        let later_time = Timestamp(middle_time.0 + 50 * INTERVAL_US);
        let bounded = within(Some(middle_time), Some(later_time), of_table(TABLE));
        // Far enough from the end for a nearly full page.
        let (last, _) = self.at_index(self.created_backups.len().saturating_sub(98));
        vec![
            ("first", all()),
            ("middle", after(&middle, all())),
            ("last", after(&last, all())),
            ("first of a table with many", of_table(TABLE)),
            ("middle of a table with many", after(&middle, of_table(TABLE))),
            ("of a table with few", of_table(OTHER_TABLE)),
            ("from a time on", within(Some(middle_time), None, all())),
            ("up to a time", within(None, Some(first_time), all())),
            ("of a table, between two times", bounded),
            ("SYSTEM backups", system_backups),
        ]
    }
}

fn pages(criterion: &mut Criterion<CpuTime>) {
    let mut group = criterion.benchmark_group("ListBackups");
    for backups in BACKUPS {
        let fixture = Fixture::with_backups(backups);
        let pages = fixture.pages();
        let mut model = fixture.model;
        for (name, input) in pages {
            let response = model.apply(Request::from(input.clone()));
            let Response::ListBackups(response) = response.expect("a page") else {
                panic!("ListBackups answers a list");
            };
            let page_size = response.backup_summaries.map_or(0, |page| page.len());
            let label = format!("{name} ({page_size})");
            group.bench_function(BenchmarkId::new(label, backups), |bencher| {
                bencher.iter_batched(
                    || Request::from(input.clone()),
                    |request| model.apply(request).expect("a page"),
                    BATCH,
                );
            });
        }
    }
    group.finish();
}

criterion_group! {
    name = benches;
    config = Criterion::default()
        .with_measurement(CpuTime)
        .sample_size(20)
        .warm_up_time(Duration::from_millis(500))
        .measurement_time(Duration::from_secs(1));
    targets = pages
}
criterion_main!(benches);
