//! Replays exchanges that AWS has recorded with DynamoDB on the reference server, in virtual time.
//!
//! The recordings are the folder `wire/dynamodb` of aws/aws-emulator-evaluation-suite, and are no part of this project:
//!
//! ```sh
//! LOOKBACK_RECORDINGS=/path/to/wire/dynamodb cargo test --test recordings -- --ignored --nocapture
//! ```
//!
//! `ONLY=REGEX` selects some of them by name. `accepted.txt` lists the steps in which the model differs on purpose.
#![cfg(test)]

mod accepted;
mod bindings;
mod compare;
mod connection;
mod recording;
mod replay;
mod tests;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::{env, fs};

use regex::Regex;

use accepted::Accepted;
use compare::Kind;
use recording::Recording;

fn selected_files() -> Vec<PathBuf> {
    let folder = env::var("LOOKBACK_RECORDINGS").expect("set LOOKBACK_RECORDINGS to a folder");
    let only = Regex::new(&env::var("ONLY").unwrap_or_default()).unwrap();
    let entries = fs::read_dir(&folder).unwrap_or_else(|error| panic!("{folder}: {error}"));
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    files.retain(|file| file.extension().is_some_and(|it| it == "json"));
    files.retain(|file| only.is_match(&file.file_stem().unwrap().to_string_lossy()));
    files.sort();
    files
}

/// How many recordings pass, and how many have each kind of difference as their gravest.
#[derive(Default)]
struct Tally(BTreeMap<Option<Kind>, usize>);

impl Tally {
    fn add(&mut self, gravest: Option<Kind>) {
        *self.0.entry(gravest).or_default() += 1;
    }

    fn total(&self) -> usize {
        self.0.values().sum()
    }

    fn line(&self, subject: &str) -> String {
        let count = |kind| self.0.get(&kind).copied().unwrap_or_default();
        format!(
            "| {subject} | {} of {} | {} | {} | {} |",
            count(None),
            self.total(),
            count(Some(Kind::Outcome)),
            count(Some(Kind::Members)),
            count(Some(Kind::Words)),
        )
    }
}

/// Replaces the table in `docs/results.md`.
fn write_results(table: &str) {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/results.md");
    let page = fs::read_to_string(path).unwrap();
    let (before, rest) = page.split_once("<!-- recordings:begin -->").unwrap();
    let (_, after) = rest.split_once("<!-- recordings:end -->").unwrap();
    let page = format!("{before}<!-- recordings:begin -->\n{table}\n<!-- recordings:end -->{after}");
    fs::write(path, page).unwrap();
}

#[tokio::test]
#[ignore = "needs a folder of recordings in LOOKBACK_RECORDINGS"]
async fn the_model_answers_as_dynamodb_was_recorded_to() {
    let accepted = Accepted::parse(include_str!("accepted.txt"));
    let (mut all, mut recovery) = (Tally::default(), Tally::default());
    let (mut unserved_count, mut failures) = (0, Vec::new());
    for file in selected_files() {
        let name = file.file_stem().unwrap().to_string_lossy();
        let recording: Recording = serde_json::from_str(&fs::read_to_string(&file).unwrap())
            .unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        if !recording.is_served() {
            unserved_count += 1;
            continue;
        }
        let differences = replay::on_the_model(&recording).await;
        let gravest = differences.iter().map(|it| it.kind()).min();
        all.add(gravest);
        if recording.is_about_recovery() {
            recovery.add(gravest);
        }
        failures.extend(accepted.failures(&name, &differences));
    }
    failures.iter().for_each(|failure| println!("{failure}"));
    let table = [
        "| recordings | pass with their words | differ in an outcome | in members | only in words |",
        "| --- | --- | --- | --- | --- |",
        &all.line("all"),
        &recovery.line("of backups, restores, exports and imports"),
    ]
    .join("\n");
    println!("{table}");
    if env::var_os("LOOKBACK_UPDATE_DOCS").is_some() {
        write_results(&table);
    }
    println!("Left out, because they need what the model does not serve: {unserved_count}");
    assert!(all.total() > 0, "no recording was replayed");
    assert!(failures.is_empty(), "{} steps fail", failures.len());
}
