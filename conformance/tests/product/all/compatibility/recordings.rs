//! Recordings and finished runs of `--resume` outlive their cases.

use lookback_case_format::case::load;
use lookback_stored_files::recording::Recording;
use serde_json::Value;

use super::{RELEASES, folder, lookback_in, text, unpacked, value};

/// The id and the verdict of each case of a report.
fn verdicts(report: &Value) -> Vec<[&str; 2]> {
    let cases = report["cases"].as_array().unwrap().iter();
    Vec::from_iter(cases.map(|it| ["id", "verdict"].map(|name| it[name].as_str().unwrap())))
}

#[tokio::test]
async fn each_recorded_case_keeps_its_verdict_and_those_of_the_latest_release_are_judged_again() {
    let copies = RELEASES.map(unpacked);
    let paths = copies.iter().map(|it| it.path().join("recording.jsonl"));
    let paths = Vec::from_iter(paths.filter(|it| it.exists()));
    assert_eq!(paths.len(), 6);
    let mut not_replayed = Vec::new();
    for path in paths {
        let recording = Recording::open(&path).unwrap();
        let cases = Vec::from_iter(recording.case_ids().iter().map(|id| {
            let file = folder("recorded-cases").join(format!("{id}.json"));
            load::parse(id, id, &text(&file)).unwrap()
        }));
        let cases = Vec::from_iter(&cases);
        let replay = Box::pin(lookback_runner::replay::replay(recording, &cases, |_| {})).await.unwrap();
        assert_eq!(replay.unrecorded + replay.changed.len(), 0, "{}", replay.text);
        not_replayed = Vec::from_iter(replay.not_replayed);
    }
    assert_eq!(not_replayed, [""; 0]);
}

#[test]
fn a_renamed_case_is_judged_by_a_new_recording() {
    let folder = tempfile::tempdir().unwrap();
    let lookback = |line, status| lookback_in(folder.path(), line, &[status]);
    lookback("check --in-process --case restore/all-items --record run.jsonl", 0);
    let path = folder.path().join("run.jsonl");
    let renamed = text(&path).replace("restore/all-items", "restore/an-earlier-name");
    // The verdict in the file does not count.
    std::fs::write(&path, renamed.replace(r#""verdict":"pass""#, r#""verdict":"fail""#)).unwrap();
    for line in [
        "check --replay run.jsonl --json now.json",
        "check --replay run.jsonl --json now.json --case restore/an-earlier-name",
    ] {
        lookback(line, 0);
        let report = value(&folder.path().join("now.json"));
        assert_eq!(verdicts(&report), [["restore/an-earlier-name", "pass"]]);
        assert_ne!(report["cases"][0]["clause"], "");
    }
}

#[test]
fn renamed_cases_keep_their_verdicts_in_the_files_of_an_earlier_release() {
    let folder = unpacked("be526b03");
    let path = |name| folder.path().join(name);
    let url = value(&path("resume-finished.json"))["state"]["about"]["endpoint"].take();
    // A finished run contacts no service.
    let resume = format!("--endpoint {} --resume resume-finished.json", url.as_str().unwrap());
    for (name, options, status) in [
        ("recording.jsonl", "--replay recording.jsonl", 1),
        ("resume-finished.json", &format!("{resume} --case restore/earlier-all-items")[..], 3),
    ] {
        let renamed = text(&path(name)).replace("\"restore/", "\"restore/earlier-");
        std::fs::write(path(name), renamed).unwrap();
        lookback_in(folder.path(), &format!("check {options} --json now.json"), &[status]);
        let report = value(&path("now.json"));
        let expected = [["restore/earlier-all-items", "pass"], ["restore/earlier-answer-says-creating", "fail"]];
        assert!(verdicts(&report).ends_with(&expected), "{name}: {report:#}");
    }
}

#[test]
fn a_stored_loss_still_fails() {
    let folder = unpacked("dfaa9eaf");
    let path = |name| folder.path().join(name);
    let url = value(&path("resume-of-a-loss.json"))["state"]["about"]["endpoint"].take();
    // A finished run contacts no service.
    let resume =
        format!("--endpoint {} --resume resume-of-a-loss.json --case restore/all-items", url.as_str().unwrap());
    for options in ["--replay recording-of-a-loss.jsonl", &resume] {
        let line = format!("check {options} --json now.json");
        lookback_in(folder.path(), &line, &[1]);
        let report = value(&path("now.json"));
        assert_eq!(verdicts(&report), [["restore/all-items", "fail"]]);
    }
}
