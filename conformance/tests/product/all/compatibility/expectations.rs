//! The expectations of `check` that each release wrote keep their meaning.

use std::path::PathBuf;

use lookback_case_format::pattern::Difference;
use lookback_check::report::file::ReportFile;
use lookback_findings::finding::Tier;
use lookback_judge::stored::Failure;
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::standing::Rules;
use lookback_stored_files::expectations::{Criteria, Expectations, Standing};

use super::{RELEASES, lookback_in, unpacked};

fn read(release: &str, name: &str) -> Expectations {
    let path = unpacked(release);
    Expectations::read(&path.path().join(name)).unwrap().unwrap()
}

fn criteria_of(corpus: &lookback_case_format::corpus::Corpus, file: Expectations) -> Criteria {
    let rules = Rules { expectations: Some(file), wants_everything: true, strict: false };
    Criteria::new(corpus, &rules, Tier::Wording)
}

/// A loss of items in a step that no file lists.
fn new_loss(id: &str) -> CaseResult {
    let got = "nothing (3 missing, 9 expected in all)";
    let failure = Failure {
        step: "steps/999 items of copy (backup)".to_owned(),
        differences: vec![Difference::words("/Items/missing", "the item a", got)],
        request: None,
        answer: None,
    };
    CaseResult { failure: Some((&failure).into()), ..CaseResult::new(id, Verdict::Fail, None) }
}

#[test]
fn no_entry_of_any_release_hides_a_new_loss_or_is_erased_by_the_update_of_another() {
    const OTHER: &str = "wire/unknown-operation";
    let catalogue = lookback_case_format::corpus::shared().unwrap();
    for release in RELEASES {
        let old = read(release, "expectations.json");
        let is_known = |id: &String| old.expectations.contains_key(id) || old.ran.contains_key(id);
        let corpus = catalogue.part(|it| is_known(&it.id) && it.id != OTHER);
        assert!(!corpus.cases.is_empty(), "{release}");
        let criteria = criteria_of(&corpus, old.clone());
        for case in &corpus.cases {
            let standing = criteria.standing_of(&new_loss(&case.id));
            assert_ne!(standing, Standing::Expected, "{release}: {}", case.id);
        }

        let (mut updated, other) = (old.clone(), catalogue.part(|it| it.id == OTHER));
        let runs = [CaseResult::new(OTHER, Verdict::Pass, None)];
        updated.record(&runs, &other.cases, &catalogue.ids(), "lb-r", "2027-01-01");
        for id in corpus.cases.iter().map(|it| &it.id) {
            let [before, after] =
                [&old, &updated].map(|it| (it.expectations.get(id), it.differences.get(id), it.ran.get(id)));
            assert_eq!(before, after, "{release}: {id}");
        }
    }
}

#[test]
fn a_recording_fails_in_the_ways_that_the_expectations_of_its_release_know() {
    for (release, count) in [("0be33f6e", 2), ("e48774f5", 4), ("be526b03", 3), ("dfaa9eaf", 3)] {
        let line = "check --replay recording.jsonl --expectations expectations.json --strict";
        let output = lookback_in(unpacked(release).path(), line, &[0]);
        let expected = format!("{count} verdicts other than pass");
        assert!(output.contains(&expected), "{release}: {output}");
    }
}

/// A case that has not changed finds nothing more than it did.
#[test]
#[ignore = "needs the emulators' reports of .ci/run, in the folder LOOKBACK_REPORTS"]
fn unchanged_emulators_are_green_with_their_released_expectations() {
    let reports = PathBuf::from(std::env::var("LOOKBACK_REPORTS").unwrap());
    let (corpus, mut red) = (lookback_case_format::corpus::shared().unwrap(), Vec::new());
    // The gate measures later releases of moto and ministack, so only `full` has the reports of those that these files
    // describe.
    let names = ["moto.json", "ministack.json"].into_iter();
    let earlier = names.map(|it| (it, reports.join(format!("earlier-{it}"))));
    let earlier = earlier.filter(|(_, path)| path.exists());
    for (name, path) in earlier.chain([("roto.json", reports.join("roto.json"))]) {
        let criteria = criteria_of(corpus, read("e48774f5", name));
        let report = ReportFile::read(&path).unwrap().report;
        assert!(!report.cases.is_empty(), "{name}");
        for case in report.cases {
            let result = case.result;
            if criteria.standing_of(&result) != Standing::Expected && !criteria.needs_update(&result) {
                red.push(format!("{name}: {}", result.id));
            }
        }
    }
    assert_eq!(red, [""; 0]);
}
