//! Defects that lose data only in one situation. The case of that situation must catch each.

use libtest_mimic::Trial;
use lookback_case_format::case::Case;
use lookback_judge::stored::Failure;
use lookback_mutants::situations::mutant_of;
use lookback_runner::run::Verdict;
use lookback_traffic::recovery::situation::{Pair, Path, Situation};

use crate::prelude::*;
use crate::{format_verdicts, runner, trial};

/// Each situation, after its topic.
fn situations() -> impl Iterator<Item = (&'static str, Situation)> {
    let topics = Situation::TOPICS.iter();
    topics.flat_map(|(topic, all)| all.iter().map(move |it| (*topic, *it)))
}

fn case_id(pair: Pair, topic: &str) -> String {
    let group = match pair.path {
        Path::Backup => "backup",
        Path::PointInTime => "pitr",
        _ => "incremental",
    };
    format!("data-{group}/situation-{topic}")
}

/// The name of each mutant, and the id of the case that has to catch it.
pub fn catchers() -> impl Iterator<Item = (String, String)> {
    situations().map(|(topic, situation)| {
        let (pair, mutant) = mutant_of(situation);
        (mutant.name.to_owned(), case_id(pair, topic))
    })
}

pub fn trials(cases: &'static [Case]) -> Vec<Trial> {
    let caught = situations().map(|(topic, situation)| {
        let (pair, mutant) = mutant_of(situation);
        let name = format!("situation-{}", mutant.name);
        trial(name, move || {
            let id = case_id(pair, topic);
            let case = cases.iter().find(|case| case.id == id).expect(&id);
            let runs = runner::run(&mutant.layer, &[case]);
            let mut differences = runs[0].failure.iter().flat_map(|it| Failure::from(it).differences);
            let is_caught = differences.any(|it| it.at.starts_with("/Items/"));
            assert!(is_caught, "not caught: {}", format_verdicts(&runs));
        })
    });
    let complete = trial("situation-cases-have-every-pair", move || {
        for pair in Pair::all() {
            let end = format!("{} up to", pair.name());
            assert!(cases.iter().any(|it| it.why.as_ref().is_some_and(|why| why.contains(&end))), "{end}");
        }
    });
    // Without transactions, or with regions that are not kept apart, a service is correct in all that it offers.
    let lacking = [
        ("data-backup/situation-token", mutant("tokens", "").ignores("ClientRequestToken")),
        (
            "data-backup/situation-token",
            mutant("transactions", "").on("TransactWriteItems").rejects("UnknownOperationException"),
        ),
        ("data-backup/situation-indexes", mutant("index-changes", "").on("UpdateTable").rejects("ValidationException")),
        ("data-backup/situation-expiry", mutant("expiry", "").on("UpdateTimeToLive").returns(json!({}))),
        (
            "data-backup/situation-regions",
            mutant("regions", "").handles(|model, call| model.forward_in_region("us-east-1", &call)),
        ),
    ];
    let unsupported = lacking.map(|(id, service)| {
        trial(format!("situation-is-unsupported-without-{}", service.name), move || {
            let case = cases.iter().find(|case| case.id == id).expect(id);
            let runs = runner::run(&service.layer, &[case]);
            assert_eq!(runs[0].verdict, Verdict::Unsupported, "{}", format_verdicts(&runs));
        })
    });
    caught.chain([complete]).chain(unsupported).collect()
}
