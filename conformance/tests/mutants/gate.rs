//! What the gate says of a mutant.

use std::io::Read as _;

use libtest_mimic::Trial;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_check::report::{Report, RunInfo, TargetReport, terminal};
use lookback_findings::finding::Tier;
use lookback_runner::run::CaseResult;
use lookback_stored_files::expectations::standing::Rules;
use lookback_stored_files::expectations::{Criteria, Expectations};

use crate::prelude::*;
use crate::{control, trial};

pub fn criteria_of(corpus: &Corpus, file: Expectations) -> Criteria {
    let rules = Rules { expectations: Some(file), ..Rules::default() };
    Criteria::new(corpus, &rules, Tier::Wording)
}

/// The gate of a service that has passed every case of release 0.2.0.
pub fn of_release(corpus: &Corpus) -> Criteria {
    let (packed, mut text) = (include_bytes!("../compatibility/0be33f6e/moto.json.gz"), String::new());
    flate2::read::GzDecoder::new(&packed[..]).read_to_string(&mut text).unwrap();
    let mut ran = text.parse::<Value>().unwrap()["ran"].take();
    for entry in ran.as_object_mut().unwrap().values_mut() {
        *entry = format!("pass {}", entry.text("").split_once(' ').unwrap().1).into();
    }
    criteria_of(corpus, serde_json::from_value(json!({ "target": "right", "ran": ran })).unwrap())
}

/// Runs a case on a service whose restored tables lack the items at these positions of a Scan.
fn losing(positions: &'static [usize], case: &Case) -> Vec<CaseResult> {
    let service = mutant("", "").on("Scan").handles(move |model, call| {
        let (mut reply, mut position) = (model.forward(&call), 0..);
        let is_copy = !model.restore_request(call.table_name()).is_null();
        if let Some(Value::Array(items)) = reply.body.get_mut("Items") {
            let is_hit = is_copy && !call.has("ExclusiveStartKey");
            items.retain(|_| !(is_hit && positions.contains(&position.next().unwrap())));
        }
        reply
    });
    control::judge(&service, &[case])
}

fn the_example_is_a_new_loss(corpus: &Corpus, id: &str) {
    let case = control::case(corpus, id);
    let lost_item = |runs: &[CaseResult]| lookback_findings::words::wanted(&runs[0].failure.as_ref().unwrap().0[0]);
    let [first, second, both] = [&[0][..], &[1], &[0, 1]].map(|it| losing(it, case));
    for (old, new) in [(&first, &second), (&second, &first)] {
        let mut file = Expectations::default();
        file.record(old, std::slice::from_ref(case), &corpus.ids(), "mutant", "2026-01-01");
        let file = serde_json::from_str(&file.text()).unwrap();
        let info = RunInfo {
            target: TargetReport { name: "lossy".to_owned(), url: None, versions: Vec::new(), movable_clock: true },
            profile: "full".to_owned(),
            took_s: 0.0,
            repeat: String::new(),
        };
        let report = Report::of_results(corpus, &both, &criteria_of(corpus, file), info);
        let text = terminal::of_case(&report.cases[0], None);
        let changes = text.split("\n  clause").next().unwrap();
        assert!(changes.contains(&lost_item(new)), "{text}");
        assert!(!changes.contains(&lost_item(old)) && !changes.contains("gone"), "{text}");
    }
}

pub fn trials(corpus: &'static Corpus) -> [Trial; 2] {
    ["restore/all-items", "data-backup/complete-when-active-bytes"]
        .map(|id| trial(format!("gate-shows-a-new-loss-in-{id}"), move || the_example_is_a_new_loss(corpus, id)))
}
