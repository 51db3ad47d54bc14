//! The files that each release has stored open whole. They are in `tests/compatibility`. The simulation tests its own
//! files.

mod drills;
mod expectations;
mod recordings;

use std::path::{Path, PathBuf};
use std::process::Command;

use lookback_case_format::case::load;
use lookback_case_format::corpus::{Corpus, Source};
use lookback_check::report::file::ReportFile;
use lookback_check::report::{Outcome, json as report_json};
use lookback_check::traces;
use lookback_checker::{Contract, history};
use lookback_differential_items::known::KnownCauses;
use lookback_explore as explore;
use lookback_reference_server::scenario::Scenario;
use lookback_stored_files::expectations::Expectations;
use lookback_stored_files::resume::ResumeStore;
use lookback_stored_files::resume::file::StateFile;
use serde_json::{Value, json};
use tempfile::TempDir;

/// The folder of each release, from the first to the last.
const RELEASES: [&str; 13] = [
    "", "5d9ecff", "08a0cc1c", "07437955", "0be33f6e", "e48774f5", "8e939d80", "7483e81c", "6df66ef4", "e1ceec2a",
    "1e8155b6", "be526b03", "dfaa9eaf",
];

fn folder(release: &str) -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    root.join("tests/compatibility").join(release)
}

fn names_in(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).unwrap();
    Vec::from_iter(entries.map(|it| it.unwrap().file_name().into_string().unwrap()))
}

/// A copy of a release's files, since some readers write beside them. What is gzipped only to save space is unpacked.
fn unpacked(release: &str) -> TempDir {
    fn copy(from: &Path, to: &Path) {
        std::fs::create_dir_all(to).unwrap();
        for name in names_in(from) {
            let path = from.join(&name);
            match name.strip_suffix(".gz") {
                _ if RELEASES.contains(&name.as_str()) => {}
                _ if path.is_dir() => copy(&path, &to.join(name)),
                // The data files of an export are gzipped by their format.
                Some(plain) if !from.ends_with("data") => {
                    let packed = flate2::read::MultiGzDecoder::new(std::fs::File::open(path).unwrap());
                    std::fs::write(to.join(plain), std::io::read_to_string(packed).unwrap()).unwrap();
                }
                _ => drop(std::fs::copy(path, to.join(name)).unwrap()),
            }
        }
    }
    let copied = tempfile::tempdir().unwrap();
    copy(&folder(release), copied.path());
    copied
}

fn text(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap()
}

fn value(path: &Path) -> Value {
    text(path).parse().unwrap()
}

/// Asserts that reading has preserved every value of the old file. Additional members are allowed.
fn assert_kept(old: &Value, read: &Value, path: &str) {
    match old {
        Value::Object(members) => {
            for (name, old) in members {
                assert_kept(old, &read[name], &format!("{path}/{name}"));
            }
        }
        Value::Array(elements) => {
            for (index, old) in elements.iter().enumerate() {
                assert_kept(old, &read[index], &format!("{path}/{index}"));
            }
        }
        _ => assert_eq!(old, read, "{path}"),
    }
}

/// Runs `lookback` in a folder, asserts that it ends with one of the statuses, and returns its standard output.
fn lookback_in(folder: &Path, line: &str, statuses: &[i32]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lookback"));
    command.env_clear().env("AWS_EC2_METADATA_DISABLED", "true");
    let output = command.current_dir(folder).args(line.split(' ')).output();
    let output = output.unwrap();
    let [stdout, stderr] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    let status = output.status.code().unwrap();
    assert!(statuses.contains(&status), "{line}: {status}\n{stdout}{stderr}");
    stdout
}

/// Opens one file or folder of a release. Where it can be written again, returns that JSON.
fn open(folder: &Path, name: &str) -> Option<String> {
    let (path, corpus) = (folder.join(name), Source::Folder(folder.to_owned()));
    let lookback = |line: &str, statuses| lookback_in(folder, line, statuses);
    match name {
        "expectations.json" | "promises-expectations.json" | "moto.json" | "ministack.json" | "roto.json" => {
            return Some(Expectations::read(&path).unwrap().unwrap().text());
        }
        "report.json" => {
            let report = ReportFile::read(&path).unwrap().report;
            let written = report_json::render(&report, &Outcome::of(&report), None, None, None);
            let mut written: Value = written.parse().unwrap();
            // These members are conclusions, which each release draws anew.
            for name in ["outcome", "causes", "stories"] {
                written[name] = value(&path)[name].take();
            }
            return Some(written.to_string());
        }
        "explored.json" | "explored-recovery.json" => {
            return Some(explore::judge::exploration::Exploration::read(&path).unwrap().json());
        }
        "explore-expectations.json" => {
            return Some(explore::judge::expectations::ExpectedCauses::read(&path).unwrap().text());
        }
        "soak-expectations.json" => {
            return Some(lookback_workload::Expectations::read(&path).unwrap().text());
        }
        "bench.json" => {
            let report = lookback_bench::report::Report::read(&text(&path)).unwrap();
            return Some(json!(report).to_string());
        }
        "contract.json" => {
            return Some(json!(Contract::from_json(&text(&path)).unwrap()).to_string());
        }
        "rehearsal.json" => {
            let again = folder.join("again.json");
            Scenario::load(&path).unwrap().save(&again).unwrap();
            return Some(text(&again));
        }
        "verdict.json" => return Some(lookback("history check history.jsonl --json", &[0, 1])),
        "resume.json" | "resume-finished.json" | "resume-of-a-loss.json" => {
            let state = StateFile::lock(&path).unwrap().read().unwrap().unwrap();
            assert_kept(&value(&path)["state"], &json!(state), name);
            // No case of the run is left in this catalogue.
            let (store, mut empty) = (ResumeStore::open(&path, &state.about).unwrap(), Corpus::default());
            store.restore_cases(&mut empty).unwrap();
            let is_judged = |id: &str| store.verdicts().iter().any(|it| it.id == id);
            // A case that waits goes on with the text that the file carries.
            let waiting = empty.cases.iter().filter(|it| !it.is_placeholder() && !is_judged(&it.id));
            assert_eq!(store.verdicts().len() + waiting.count(), state.cases.len());
            assert_eq!(store.state(), state);
        }
        "case.json" => {
            let case = load::parse("g/n", name, &text(&path)).unwrap();
            assert_eq!(*case.source(), value(&path));
        }
        "regressions" => {
            let cases = names_in(&path).into_iter().filter(|it| it.ends_with(".json"));
            for path in cases.map(|it| path.join(it)) {
                let case = load::parse("file/n", name, &text(&path)).unwrap();
                assert_kept(&value(&path)["found"], &json!(case.found), name);
            }
        }
        "exploration" => {
            for name in names_in(&path) {
                let known = KnownCauses::load(&corpus, name.trim_end_matches(".json"));
                let written = known.unwrap().unwrap().text().parse().unwrap();
                assert_kept(&value(&path.join(&name)), &written, &name);
            }
        }
        "traces" => {
            let replayed = traces::replay(&corpus).unwrap();
            assert_eq!(replayed.len() * 2, names_in(&path).len());
            assert!(traces::all_as_before(&replayed), "{replayed:?}");
        }
        "history.jsonl" => {
            let entries = history::read(text(&path).as_bytes()).unwrap().entries;
            assert!(entries.len() > 5);
            let statuses: &[i32] = if folder.join("verdict.json").exists() { &[0, 1] } else { &[0] };
            lookback("history check history.jsonl", statuses);
        }
        "recording.jsonl" | "recording-of-a-loss.jsonl" => {
            let has_failures = text(&path).contains(r#""verdict":"fail""#);
            let line = format!("check --replay {name} --verbose");
            let output = lookback_in(folder, &line, &[has_failures.into()]);
            assert!(output.contains("differ from the recorded ones: 0"), "{output}");
        }
        "postgres.toml" => drop(lookback_sql::profile::Profile::read(&text(&path), name).unwrap()),
        "export" => drop(lookback("verify-export export", &[0])),
        "parts" => drop(lookback("verify-export s3/drills --against s3/drills --parts parts", &[0])),
        // The first two releases have a saved run under the name that the later ones have for a report.
        "soak.json" if value(&path).get("found").is_none() => {
            // No command reads the report of a soak, but each of its members is still written.
            lookback("soak --seed 1 --clients 1 --seconds 0.1 --json now.json", &[0, 3]);
            let (old, now) = (value(&path), value(&folder.join("now.json")));
            let mut members = old.as_object().unwrap().keys();
            assert_eq!(members.find(|name| now.get(name).is_none()), None);
        }
        "profile.json" | "soak.json" | "saved-soak.json" => {
            // So short a run may leave something unchecked, which is status 3.
            lookback(&format!("soak --seed 1 --clients 1 --seconds 0.1 --profile {name}"), &[0, 3]);
        }
        // `drills`, `recordings` and the simulation's tests open these.
        "s3" | "recorded-cases" | "plan.json" | "README.md" => {}
        _ => assert!(name.starts_with("drill") || name.starts_with("campaign"), "no test opens {name}"),
    }
    None
}

#[test]
fn the_files_of_every_release_open_whole() {
    for release in RELEASES {
        let folder = unpacked(release);
        for name in names_in(folder.path()) {
            eprintln!("{release}/{name}");
            if let Some(written) = open(folder.path(), &name) {
                let mut old = value(&folder.path().join(&name));
                // A file is written in the version of today.
                old.as_object_mut().unwrap().remove("version");
                assert_kept(&old, &written.parse().unwrap(), &name);
            }
        }
    }
}

#[test]
fn every_folder_is_that_of_a_release() {
    let mut folders = names_in(&folder(""));
    folders.retain(|it| folder(it).is_dir() && !RELEASES.contains(&it.as_str()));
    folders.sort();
    assert_eq!(folders, ["exploration", "recorded-cases", "traces"]);
}

#[test]
fn a_report_has_the_differences_of_its_recording() {
    for release in ["0be33f6e", "be526b03", "dfaa9eaf"] {
        let folder = unpacked(release);
        let lookback = |line, status| lookback_in(folder.path(), line, &[status]);
        lookback("check --replay recording.jsonl --json now.json", 1);
        lookback("compare report.json now.json", 0);
        lookback("compare now.json report.json", 0);
    }
}
