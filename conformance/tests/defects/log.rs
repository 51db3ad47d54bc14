//! Keeps each verdict of a campaign in `target/tmp/defects.jsonl`, so that a repair can be tried without a whole new
//! campaign.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write as _;
use std::sync::Mutex;

use regex::Regex;
use serde::{Deserialize, Serialize};

use crate::judge::Verdict;

const PATH: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/defects.jsonl");

#[derive(Serialize, Deserialize)]
struct Line {
    /// That of the judge and that of the defect, such as `explore drops Query Count`.
    name: String,
    verdict: Verdict,
}

pub struct Log {
    /// The verdicts that are taken from earlier runs, by name.
    kept: BTreeMap<String, Verdict>,
    file: Mutex<File>,
}

impl Log {
    /// Starts a new log. If the variable `AGAIN` has a regular expression, it continues the last one instead, without
    /// the verdicts whose names match.
    pub fn open() -> Self {
        let Ok(pattern) = std::env::var("AGAIN") else {
            return Self { kept: BTreeMap::new(), file: Mutex::new(File::create(PATH).unwrap()) };
        };
        let pattern = Regex::new(&format!("^(?:{pattern})$")).unwrap();
        let file = File::options().create(true).append(true).open(PATH).unwrap();
        let mut kept = BTreeMap::new();
        for text in std::fs::read_to_string(PATH).unwrap().lines() {
            let Line { name, verdict } = serde_json::from_str(text).unwrap();
            if !pattern.is_match(&name) {
                kept.insert(name, verdict);
            }
        }
        Self { kept, file: Mutex::new(file) }
    }

    /// The verdict that was kept, or else a new one.
    pub fn verdict(&self, name: String, judge: impl FnOnce() -> Verdict) -> Verdict {
        if let Some(verdict) = self.kept.get(&name) {
            return verdict.clone();
        }
        let line = Line { name, verdict: judge() };
        let text = serde_json::to_string(&line).unwrap() + "\n";
        self.file.lock().unwrap().write_all(text.as_bytes()).unwrap();
        line.verdict
    }
}
