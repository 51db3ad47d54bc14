//! "Kept" is earned: each defect breaks its row of `check --profile promises` and no row that it does not affect, and
//! no lawful habit breaks any. A defect that needs no days is not "kept" on a real clock either.
//!
//! A sample runs by default, and `-- --include-ignored kept-` runs all. With `--nocapture`, each prints its cell.

#[path = "../promises/generated.rs"]
pub mod generated;
#[allow(dead_code, reason = "the tests of the promises use the other limiters")]
#[path = "../promises/limits.rs"]
mod limits;
#[path = "../promises/profile.rs"]
#[allow(dead_code, reason = "the quick tier uses the rest")]
pub mod profile;

use libtest_mimic::Trial;
use lookback_case_format::recovery_paths;
use lookback_check::check::Promise;
use lookback_check::report::promises::{Answer, PromiseRow};
use lookback_mutants::promises as defects;

use crate::prelude::*;
use crate::trial;
use limits::{Algorithm, DOCUMENTED, Limited};
use profile::*;

/// Of the generated and the named mutants, one in so many is in the sample.
const SAMPLE_STRIDE: usize = 17;

/// The named mutants that lose or change ordinary items, although no promise lists their clause.
const NAMED: [(usize, &str); 5] = [
    (
        MINUTE,
        "restore-includes-later-source-writes torn-items later-backups-repeat-the-first backup-rounds-numbers-to-doubles \
         empty-strings-are-lost booleans-become-numbers backup-drops-non-string-keys backup-shares-nested-values \
         writes-reach-the-source a-second-restore-sees-the-first-ones-writes backup-restorable-only-once",
    ),
    (SURVIVAL, "recreating-table-deletes-old-backups"),
    (SYSTEM_BACKUP, "one-system-backup-for-each-name system-backups-can-be-deleted system-backup-without-recovery"),
    (
        RECOVERY,
        "restore-point-a-second-early restore-point-a-minute-early restored-index-reads-live-source history-is-kept-by-table-name \
         history-resumes-after-a-gap enabling-twice-resets-window history-kept-after-pitr-re-enabled",
    ),
    (EXPORTS, "export-without-pitr-succeeds missing-item-wrapper ion-sets-lack-annotation"),
];

/// The named mutants of a promise's clause that need more than an ordinary application does. `--profile smoke` catches
/// them.
const LEFT_TO_SMOKE: [(&str, &str); 3] = [
    ("history-forgets-writes-by-arn", "writes that name their table by its ARN"),
    ("history-forgets-statements", "PartiQL"),
    ("history-keeps-256-writes", "hundreds of requests"),
];

/// The defects that only days show.
const NEED_DAYS: &str = "backup-goes-a-month-after-its-table";

/// The defects that have to be told in these words.
const CELLS: [(&str, &str); 8] = [
    ("system-backup-stays-listed", "after 36 days, it is still listed"),
    ("restore-is-six-seconds-early", "it is more than a second off"),
    ("a-time-before-the-window-is-accepted", "it accepts a time of 100 days ago"),
    ("recovery-need-not-be-on", "it works although recovery is off"),
    ("backups-of-deleted-tables-are-hidden", "although it can be restored, it is not listed by its table's name"),
    (
        "backup-from-before-an-index-is-rejected",
        "after a change of indexes, RestoreTableFromBackup fails with ValidationException",
    ),
    ("backup-IndexIsLost-GlobalSecondaryIndexes", "the restored table lacks an index"),
    ("backup-truncated-to-one-megabyte", "large items are lost"),
];

/// The further rows that a defect affects, because their paths share the operation that has it.
const SHARED: [(&str, &[usize]); 4] = [
    (
        "backup-goes-a-month-after-its-table name-of-the-table-stays-taken \
     delete-table-deletes-backups backups-of-deleted-tables-are-hidden a-restore-needs-its-source restore-to-original-name-rejected \
     recreating-table-deletes-old-backups backup-restorable-only-once backup-shares-nested-values",
        &[SYSTEM_BACKUP],
    ),
    (
        "backup-captured-when-first-seen-available later-backups-repeat-the-first restore-copies-live-table \
         restore-includes-later-source-writes backup-includes-next-two-minutes",
        &[SURVIVAL],
    ),
    (
        "history-forgets-deletes-in-batches history-is-kept-by-table-name recovery-window-one-day-short history-keeps-cancelled-transactions",
        &[EXPORTS],
    ),
    ("history-kept-after-pitr-re-enabled", &[SYSTEM_BACKUP, EXPORTS]),
];

/// This defect shows as wrong items in a live table, so it leaves its row without a verdict, which gives status 3.
const BLAMED_ON_THE_LIVE_TABLE: &str = "writes-reach-the-source";

/// The row of the promise that lists a clause.
fn row_of_clause(clause: &str) -> Option<usize> {
    Promise::all().iter().position(|it| it.clauses.iter().any(|it| it == clause))
}

fn named(mutants: &[Mutant]) -> Vec<(usize, Mutant)> {
    let rows = mutants.iter().filter_map(|mutant| {
        let listed = NAMED.iter().find(|it| split_list(it.1).any(|it| it == mutant.name));
        let row = listed.map(|it| it.0).or(row_of_clause(mutant.clause))?;
        let is_left = LEFT_TO_SMOKE.iter().any(|it| it.0 == mutant.name);
        (!is_left).then(|| (row, mutant.clone()))
    });
    let own = [
        (MINUTE, defects::of_the_minute()),
        (SURVIVAL, defects::of_survival()),
        (SYSTEM_BACKUP, defects::of_system_backups()),
        (RECOVERY, defects::of_recovery()),
        (EXPORTS, defects::of_exports()),
    ];
    let own = own.into_iter().flat_map(|(row, all)| all.into_iter().map(move |it| (row, it)));
    rows.chain(own).collect()
}

fn assert_is_broken(name: &str, row: &PromiseRow) {
    println!("{name}: {}", cell(row));
    let expected = match name {
        BLAMED_ON_THE_LIVE_TABLE => Answer::NotJudged,
        _ => Answer::Broken,
    };
    assert_eq!(row.answer, expected, "{row:?}");
    if let Some((_, reason)) = CELLS.iter().find(|it| it.0 == name) {
        assert_eq!(row.reason.as_deref(), Some(*reason));
    }
}

/// Runs the rows `others` beside the mutant's own, and asserts that it breaks none that it does not affect.
fn assert_breaks_only(name: &str, subject: &dyn Subject, own: usize, others: &[usize]) {
    let rows = match others {
        [] => vec![row(subject, own, Clock::Movable)],
        _ => rows(&run(subject, &sample(others.iter().copied().chain([own])), Clock::Movable)),
    };
    let is_own = |row: &&PromiseRow| row.id == Promise::all()[own].id;
    assert_is_broken(name, rows.iter().find(is_own).unwrap());
    let shared = SHARED.iter().filter(|it| split_list(it.0).any(|it| it == name));
    let shared = Vec::from_iter(shared.flat_map(|it| it.1));
    let broken = others.iter().filter(|it| rows[**it].answer == Answer::Broken && !shared.contains(it));
    let broken = Vec::from_iter(broken.map(|it| (rows[*it].id, cell(&rows[*it]))));
    assert!(broken.is_empty(), "it also breaks {broken:?}");
}

fn assert_is_not_kept_on_a_real_clock(subject: &dyn Subject, own: usize) {
    let row = row(subject, own, Clock::Real);
    assert_ne!(row.answer, Answer::Kept, "{row:?}");
}

/// The other rows with a case that takes the path of this one. A generated mutant answers all other cases as the model
/// does.
fn rows_on_the_path_of(own: usize) -> Vec<usize> {
    let path = Promise::all()[own].path.unwrap();
    let takes_path = |id: &str| {
        let case = CORPUS.cases.iter().find(|it| it.id == id).unwrap();
        recovery_paths::all_of(case).contains(&path)
    };
    // Only the cases of survival restore a backup whose table is gone.
    let others = (0..Promise::all().len()).filter(|it| *it != own && own != SURVIVAL);
    others.filter(|it| sample([*it]).into_iter().any(takes_path)).collect()
}

fn generated_trials() -> impl Iterator<Item = Trial> {
    generated::all().into_iter().enumerate().map(|(number, mutant)| {
        let trial = trial(format!("kept-generated-{}", mutant.name), move || {
            assert_breaks_only(&mutant.name, &mutant, mutant.row, &rows_on_the_path_of(mutant.row));
            if mutant.row == MINUTE {
                assert_is_not_kept_on_a_real_clock(&mutant, mutant.row);
            }
        });
        trial.with_ignored_flag(number % SAMPLE_STRIDE != 0)
    })
}

fn named_trials(mutants: &[Mutant]) -> impl Iterator<Item = Trial> + use<> {
    named(mutants).into_iter().enumerate().map(|(number, (own, mutant))| {
        // A stale backup must not break survival.
        let is_sampled = number % SAMPLE_STRIDE == 0
            || CELLS.iter().any(|it| it.0 == mutant.name)
            || [
                "backup-misses-last-two-minutes",
                "recreating-table-deletes-old-backups",
                "system-backup-ages-with-its-table",
            ]
            .contains(&mutant.name);
        let trial = trial(format!("kept-named-{}", mutant.name), move || {
            let others = Vec::from_iter((0..Promise::all().len()).filter(|it| *it != own));
            assert_breaks_only(mutant.name, &mutant, own, &others);
            // The other rows need days to be kept at all.
            if [MINUTE, SURVIVAL, RATES].contains(&own) && !split_list(NEED_DAYS).any(|it| it == mutant.name) {
                assert_is_not_kept_on_a_real_clock(&mutant, own);
            }
        });
        trial.with_ignored_flag(!is_sampled)
    })
}

fn limiter_trials() -> Vec<Trial> {
    use Algorithm::{Bucket, FixedWindow, Lockout, SlidingWindow, Spacing};
    let mut services = Vec::new();
    for algorithm in [Bucket, SlidingWindow, FixedWindow] {
        let lawful = Limited::new(algorithm, &DOCUMENTED);
        let kept = "kept: enforces the limits".to_owned();
        services.push((format!("{algorithm:?}"), lawful.clone(), kept.clone()));
        services.push((format!("{algorithm:?}-slow"), lawful.slow(), kept));
        for (operation, rate) in DOCUMENTED {
            let low = Limited::new(algorithm, &[(operation, rate * 0.6)]);
            let broken = format!("broken: {operation} is throttled below {rate} calls a second");
            let name = format!("{algorithm:?}-slow-{operation}");
            services.push((name, low.clone().slow(), broken.clone()));
            services.push((format!("{algorithm:?}-low-{operation}"), low, broken));
        }
    }
    let all = "CreateBackup DeleteBackup DescribeBackup ListBackups RestoreTableFromBackup DescribeContinuousBackups";
    let shared = |operation| format!("broken: {operation} shares its limit with other operations");
    services.extend([
        ("one-for-all".to_owned(), Limited::new(SlidingWindow, &[(all, 50.0)]), shared("CreateBackup")),
        (
            "one-for-two".to_owned(),
            Limited::new(Bucket, &[("DescribeBackup ListBackups", 10.0)]),
            shared("DescribeBackup"),
        ),
        (
            "no-burst".to_owned(),
            Limited::new(Spacing, &DOCUMENTED),
            "broken: CreateBackup is throttled below 50 calls a second".to_owned(),
        ),
        (
            "lockout".to_owned(),
            Limited::new(Lockout, &[("ListBackups", 5.0)]),
            "broken: after a burst, ListBackups is throttled below 5 calls a second".to_owned(),
        ),
    ]);
    let trials = services.into_iter().map(|(name, service, expected)| {
        let is_sampled =
            expected.starts_with("kept") || name.starts_with("Bucket-slow") || name.starts_with(char::is_lowercase);
        let trial = trial(format!("kept-limiter-{name}"), move || {
            let cell = cell(&row(&service, RATES, Clock::Real));
            // Which operation of a shared limit is throttled first is of no concern.
            let without_operation = |it: &str| it.split_once(" shares ").map_or(it, |it| it.1).to_owned();
            assert_eq!(without_operation(&cell), without_operation(&expected));
        });
        trial.with_ignored_flag(!is_sampled)
    });
    trials.collect()
}

/// The rows that are not simply kept, and what the others leave out.
fn remarks(subject: &dyn Subject, clock: Clock) -> String {
    let mut text = String::new();
    for row in rows(&run(subject, &sample(0..Promise::all().len()), clock)) {
        assert_ne!(row.answer, Answer::Broken, "{row:?}");
        if row.answer != Answer::Kept || !row.left_out.is_empty() {
            text += &format!("{}: {} {:?}\n", row.id, cell(&row), row.left_out);
        }
    }
    text
}

pub fn trials(mutants: &'static [Mutant]) -> Vec<Trial> {
    let mut trials = Vec::from_iter(generated_trials().chain(named_trials(mutants)));
    trials.extend(limiter_trials());
    trials.extend(defects::of_no_promise().into_iter().enumerate().map(|(number, defect)| {
        let trial = trial(format!("kept-not-broken-by-{}", defect.name), move || {
            println!("{}:\n{}", defect.name, remarks(&defect, Clock::Movable));
        });
        trial.with_ignored_flag(number > 0)
    }));
    trials.push(trial("kept-one-restore-at-a-time", || {
        let defect = mutant("one-restore-at-a-time", "").handles(|model, call| {
            if call.has("TargetTableName") {
                let last = model.recall("last copy").as_str().unwrap_or("none").to_owned();
                if model.describe_table(last)["TableStatus"] == "CREATING" {
                    return Reply::error("LimitExceededException", "too many restores");
                }
                model.remember("last copy", call.text("TargetTableName"));
            }
            model.forward(&call)
        });
        let others = Vec::from_iter((0..Promise::all().len()).filter(|it| *it != RATES));
        assert_breaks_only(defect.name, &defect, RATES, &others);
    }));
    trials.push(trial("kept-on-a-real-clock-only-without-days", || {
        let correct = mutant("correct", "").handles(|model, call| model.forward(&call));
        let expected = [
            r#"one-minute-window: kept ["a backup that is weeks old"]"#,
            r#"survival: kept ["a backup after the expiry of a SYSTEM backup", "a backup long after its table's deletion"]"#,
            r#"system-backup-expiry: kept for the first minutes; 35 days need a movable clock ["the last hours of a SYSTEM backup", "whether it lasts until that expiry", "the SYSTEM backup of a table that is weeks old"]"#,
            "point-in-time-recovery: not judged: needs --max-wait 695, or a movable clock []",
            r#"exports: kept in part; an export of an earlier time needs --max-wait 787, or a movable clock ["exports of a table that is weeks old"]"#,
        ];
        assert_eq!(
            Vec::from_iter(remarks(&correct, Clock::Real).lines()),
            expected
        );
    }));
    trials.push(trial("kept-clauses-have-mutants", move || {
        let named = named(mutants);
        for clause in Promise::all().iter().flat_map(|it| &it.clauses) {
            // Each documented rate has its limiters.
            let is_of_rate = row_of_clause(clause) == Some(RATES);
            assert!(is_of_rate || named.iter().any(|it| it.1.clause == clause), "{clause}");
        }
        assert_eq!(Promise::all()[RATES].clauses.len(), DOCUMENTED.len());
        let listed = NAMED.iter().flat_map(|it| split_list(it.1));
        for name in listed.chain(LEFT_TO_SMOKE.map(|it| it.0)) {
            assert!(mutants.iter().any(|it| it.name == name), "{name}");
        }
    }));
    trials
}
