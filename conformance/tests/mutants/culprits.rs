//! Failure reports are tested as verdicts are: for each generated defect, the failure report names what the defect has
//! touched. That is the wrong item with its write, or else the operation and its field.
//!
//! A sample runs by default, and `-- --include-ignored culprit-` runs all. With `--nocapture`, each prints its failure
//! report.

use libtest_mimic::Trial;
use lookback_case_format::corpus::Corpus;
use lookback_check::report::{Outcome, terminal};
use lookback_findings::failure_report;
use lookback_findings::finding::{Finding, Kind, Mismatch};
use lookback_reporting::failure_report::{Event, plain};
use lookback_runner::run::CaseResult;

use crate::kept::generated::{self, Damage, Generated};
use crate::kept::profile::{self, CORPUS, Clock, EXPORTS, RECOVERY};
use crate::prelude::*;
use crate::{control, trial};

/// Of the generated mutants, one in so many is in the sample.
pub const SAMPLE_STRIDE: usize = 19;
/// A failure report that is longer has not chosen its calls.
const EVENTS_MAX: usize = 30;
const WRITES: [&str; 7] =
    ["PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems", "ExecuteStatement", "PutObject"];

/// A failure report as the terminal shows it.
struct Printed(String);

impl Printed {
    /// The failure report of the first case of a promise that a generated mutant fails.
    fn of(mutant: &Generated) -> Self {
        let mut runs =
            profile::sample([mutant.row]).into_iter().flat_map(|id| profile::run(mutant, &[id], Clock::Movable));
        let report = profile::report(&[runs.find(|run| run.failure.is_some()).unwrap()]);
        let outcome = Outcome::of(&report);
        let text = terminal::of_run(&report, Default::default(), &outcome, false, false, &CORPUS);
        let failure_report = text.split("\n\n").find(|block| block.contains("FAIL  "));
        Self(failure_report.expect(&text).to_owned())
    }

    /// The lines of the calls, and those of what was expected and what came.
    fn calls_and_sides(&self) -> (Vec<&str>, String) {
        let (calls, facts) = self.0.split_once("\n  expected  ").unwrap();
        let sides = Vec::from_iter(facts.lines().take(2)).join("\n");
        (calls.lines().skip(1).collect(), sides)
    }

    /// The calls with the item that the two sides are about.
    fn calls_of_item(&self) -> Vec<&str> {
        let (mut calls, sides) = self.calls_and_sides();
        let start = sides.find("pk: ").expect("no item is named");
        let partition_key = sides[start..].split([',', '}']).next().unwrap();
        calls.retain(|call| call.contains(partition_key));
        calls
    }
}

fn assert_names_damage(mutant: &Generated) {
    let failure_report = Printed::of(mutant);
    println!("{}", failure_report.0);
    let (calls, sides) = failure_report.calls_and_sides();
    assert!(calls.len() <= EVENTS_MAX);
    let recovery = match mutant.row {
        RECOVERY => RESTORE_TO_TIME,
        EXPORTS => "ExportTableToPointInTime",
        _ => RESTORE_FROM_BACKUP,
    };
    assert!(calls.iter().any(|call| call.contains(recovery)), "no {recovery}");
    let has_write = |parts: [&str; 2]| {
        let mut writes = failure_report.calls_of_item().into_iter();
        writes.any(|write| parts.iter().all(|part| write.contains(part)))
    };
    match mutant.damage {
        Damage::WriteIsLost(operation, kind) | Damage::LaterWriteIsKept(operation, kind) => {
            assert!(has_write([operation, kind]), "no such write");
        }
        Damage::RejectedWriteIsKept(operation) => {
            assert!(has_write([operation, "(fails with "]), "no such write");
        }
        Damage::ValueIsLost(_) | Damage::ValueIsChanged(_) => {
            let (_, path) = sides.split_once("in the attribute \"").expect("no attribute is named");
            let attribute = path.split('"').next().unwrap();
            assert!(has_write(["Item", attribute]), "no write of {attribute}");
        }
        Damage::IndexIsLost(kind) | Damage::IndexHasAnotherProjection(kind) | Damage::IndexHasAnotherSortKey(kind) => {
            let reads_index = calls.last().unwrap().contains("IndexName=");
            assert!(sides.contains(kind) || reads_index, "no index is named");
        }
    }
}

/// Whether an event writes the item with this key, to a table or to a file.
fn writes(event: &Event, key: &Value) -> bool {
    let partition_key = key.get("pk").unwrap_or(&key["id"]);
    // A file has the key in its own notation, in which only letters and digits are sure to be the same.
    let text = partition_key.as_object().unwrap().values().next().unwrap().text("");
    let plain_start = text.split(|it: char| !it.is_ascii_alphanumeric()).next().unwrap();
    let is_in_file =
        event.operation == "PutObject" && event.details.contains(": ") && event.details.contains(plain_start);
    is_in_file || (WRITES.contains(&event.operation.as_str()) && event.details.contains(&plain::value(partition_key)))
}

/// Asserts that the failure report of a case's first wrong items has the `recovery` that has returned them, and a write
/// of its example.
pub fn assert_shows_wrong_item(result: &CaseResult, recovery: Option<&str>) {
    let findings = control::findings(result);
    let finding = findings.into_iter().find(|it| it.shows_wrong_items()).unwrap();
    let failure_report = failure_report::of(finding);
    println!("{}", failure_report.text(None));
    assert!(failure_report.events.len() <= EVENTS_MAX);
    if let Some(recovery) = recovery {
        assert!(failure_report.events.iter().any(|it| it.operation == recovery), "no {recovery}");
    }
    let item = &finding.items[0];
    // The order of a read is about no one item, and nobody may have written an extra one.
    let is_extra = matches!(finding.kind, Kind::Generated { mismatch: Mismatch::Extra, .. });
    if item.key.is_object() && !is_extra {
        assert!(failure_report.events.iter().any(|it| writes(it, &item.key)), "no write of {}", item.key);
    }
}

/// The findings of one case on a mutant of the model.
fn findings(corpus: &Corpus, mutant: &Mutant, id: &str) -> Vec<Finding> {
    let result = control::judge(mutant, &[control::case(corpus, id)]).remove(0);
    control::findings(&result).into_iter().cloned().collect()
}

fn first_story(corpus: &Corpus, mutant: &Mutant, id: &str) -> String {
    let text = failure_report::of(&findings(corpus, mutant, id)[0]).text(None);
    println!("{text}");
    text
}

fn a_rejected_batch_shows_the_item_that_is_refused(corpus: &Corpus) {
    let mutant = mutant("rejects-one-item", "")
        .on("BatchWriteItem PutItem")
        .when(|model, call| {
            if model.recall("refused").is_null() {
                let writes = call.body["RequestItems"].as_object().and_then(|it| it.values().next());
                let item = writes.map(|it| it[7]["PutRequest"]["Item"].clone());
                model.remember("refused", item.unwrap_or_default());
            }
            let refused = model.recall("refused");
            !refused.is_null() && call.body.to_string().contains(&refused.to_string())
        })
        .rejects("ValidationException");
    let mut findings = findings(corpus, &mutant, "data-backup/restores-numbers").into_iter();
    let failure_report = failure_report::of(&findings.find(Finding::is_wrong_rejection).unwrap()).text(None);
    println!("{failure_report}");
    assert!(failure_report.contains("only this one fails when it is sent alone"));
    assert_eq!(failure_report.matches("PutRequest").count(), 1);
}

fn a_restore_that_is_rejected_is_the_title_of_its_missing_table(corpus: &Corpus) {
    let mutant = mutant("rejects-restores", "").on(RESTORE_TO_TIME).rejects("ValidationException");
    for name in ["put", "transaction", "version"] {
        let failure_report = first_story(corpus, &mutant, &format!("pitr-restore/never-a-later-{name}"));
        assert!(failure_report.starts_with("RestoreTableToPointInTime fails with ValidationException\n"));
        // These cases poll a table that is named after the error, which must not show.
        assert!(!failure_report.contains("DescribeTable") && !failure_report.contains("ResourceNotFound"));
    }
}

fn a_full_export_in_place_of_an_incremental_one_shows_its_line(corpus: &Corpus) {
    let mutant = mutant("exports-in-full", "").ignores("ExportType IncrementalExportSpecification");
    let mut findings = findings(corpus, &mutant, "export-incr/insert").into_iter();
    let failure_report = failure_report::of(&findings.find(Finding::shows_wrong_items).unwrap()).text(None);
    println!("{failure_report}");
    assert!(failure_report.starts_with("an incremental export has the lines of a full one\n"));
    assert!(failure_report.contains(r#"{"Item":{"#) && failure_report.contains("no such record"));
}

fn a_deleted_backup_in_a_listing_is_named(corpus: &Corpus) {
    let mutant = mutant("deletes-no-backup", "").on("DeleteBackup").handles(|model, call| {
        let mut reply = model.forward(&Call::of("DescribeBackup", &call.body));
        reply.body.put("/BackupDescription/BackupDetails/BackupStatus", "DELETED");
        reply
    });
    let failure_report = first_story(corpus, &mutant, "backup-delete/list-drops-the-deleted-backup");
    assert!(failure_report.starts_with("ListBackups lists a deleted backup\n"));
}

fn a_call_in_another_region_says_so(corpus: &Corpus) {
    let mut mutants = crate::backups::mutants().into_iter();
    let mutant = mutants.find(|it| it.name == "backups-visible-in-every-region");
    let case = "backup-describe/is-invisible-in-another-region";
    let failure_report = first_story(corpus, &mutant.unwrap(), case);
    assert_eq!(failure_report.matches("(in another region) ").count(), 1);
}

/// A gate tells the failure report of the first item that only the change gets wrong, which may be any of a finding's.
fn every_wrong_item_of_a_finding_can_be_the_example(corpus: &Corpus) {
    let mutant = mutant("restores-the-present", "")
        .on(RESTORE_TO_TIME)
        .handles(|model, call| model.forward(&call.without("RestoreDateTime").with("UseLatestRestorableTime", true)));
    let findings = findings(corpus, &mutant, "data-pitr/each-instant-numbers");
    let finding = findings.iter().find(|it| it.items.len() > 1).unwrap();
    for item in &finding.items {
        let example = Finding { wanted: item.wanted.clone(), got: item.got.clone(), ..finding.clone() };
        let events = failure_report::events(&example);
        assert!(events.iter().any(|it| writes(it, &item.key)), "{}: {events:#?}", item.key);
    }
}

pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    let mut trials = vec![
        trial("culprit-of-a-batch", || a_rejected_batch_shows_the_item_that_is_refused(corpus)),
        trial("culprit-of-a-missing-table", || a_restore_that_is_rejected_is_the_title_of_its_missing_table(corpus)),
        trial("culprit-of-a-missing-record", || a_full_export_in_place_of_an_incremental_one_shows_its_line(corpus)),
        trial("culprit-of-a-listing", || a_deleted_backup_in_a_listing_is_named(corpus)),
        trial("culprit-of-another-region", || a_call_in_another_region_says_so(corpus)),
        trial("culprit-of-any-example", || every_wrong_item_of_a_finding_can_be_the_example(corpus)),
    ];
    for (number, mutant) in generated::all().into_iter().enumerate() {
        let trial = trial(format!("culprit-generated-{}", mutant.name), move || assert_names_damage(&mutant));
        trials.push(trial.with_ignored_flag(number % SAMPLE_STRIDE != 0));
    }
    trials
}
