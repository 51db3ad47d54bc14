//! Files that release 0.2.0 (commit 0be33f6e) wrote can still be read. They are in the folder `0be33f6e`, and are of moto
//! unless they have another name.

use std::path::PathBuf;

use lookback_cases::expectations::standing::Rules;
use lookback_cases::expectations::{Expectations, Policy, Standing};
use lookback_cases::finding::Tier;
use lookback_cases::run::CaseResult;
use lookback_check::report::file::ReportFile;

use super::fourth_release::assert_resumes_drill;
use super::second_release::{assert_kept, lookback_in};

fn path(name: &str) -> PathBuf {
    super::folder().join("0be33f6e").join(name)
}

#[test]
fn expectations_keep_what_has_run() {
    let old = std::fs::read_to_string(path("expectations.json")).unwrap();
    let read = Expectations::read(&path("expectations.json")).unwrap();
    let [old, new] = [old, read.unwrap().text()].map(|it| it.parse().unwrap());
    assert_kept(&old, &new, "expectations.json");
}

#[test]
fn a_recording_fails_in_the_ways_that_the_expectations_know() {
    let line = "check --replay recording.jsonl --expectations expectations.json";
    let (status, output) = lookback_in(&path(""), line);
    assert_eq!(status, 0, "{output}");
    assert!(output.contains("2 verdicts other than pass"), "{output}");
}

#[test]
fn a_report_has_the_differences_of_the_recording() {
    let folder = tempfile::tempdir().unwrap();
    let now = folder.path().join("now.json").display().to_string();
    let line = format!("check --replay recording.jsonl --json {now}");
    assert_eq!(lookback_in(&path(""), &line).0, 1);
    for reports in [format!("report.json {now}"), format!("{now} report.json")] {
        let (status, output) = lookback_in(&path(""), &format!("compare {reports}"));
        assert_eq!(status, 0, "{output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drill_is_resumed() {
    assert_resumes_drill(path("drill-resume.json")).await;
}

#[test]
#[ignore = "needs the emulators' reports of .ci/run, in the folder LOOKBACK_REPORTS"]
fn unchanged_emulators_are_green_with_their_released_expectations() {
    let reports = PathBuf::from(std::env::var("LOOKBACK_REPORTS").unwrap());
    let (corpus, mut red) = (lookback_cases::corpus::shared().unwrap(), Vec::new());
    let files =
        ["0be33f6e", "e48774f5"].map(|it| ["moto", "ministack", "roto"].map(|name| (it, name)));
    for (release, name) in files.concat() {
        let file = super::folder().join(format!("{release}/{name}.json.gz"));
        let file = std::fs::File::open(file).unwrap();
        let text = std::io::read_to_string(flate2::read::GzDecoder::new(file)).unwrap();
        let rules = Rules {
            expectations: Some(serde_json::from_str(&text).unwrap()),
            wants_everything: true,
            strict: false,
        };
        let policy = Policy::new(corpus, &rules, Tier::Wording);
        let report = ReportFile::read(&reports.join(format!("{name}.json")))
            .unwrap()
            .judged();
        assert!(!report.cases.is_empty(), "{name}");
        for case in report.cases {
            let result = CaseResult {
                id: case.view.id,
                verdict: case.view.verdict,
                reason: case.view.reason,
                failure: case.failure,
                observed: Vec::new(),
                trail: Default::default(),
                leftovers: Vec::new(),
                took_s: 0.0,
            };
            if policy.standing_of(&result) != Standing::Expected {
                red.push(format!("{release}, {name}: {}", result.id));
            }
        }
    }
    assert_eq!(red, [""; 0]);
}
