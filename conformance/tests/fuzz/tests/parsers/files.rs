//! Fuzzes the versioned JSON files (expectations, resume state, reports, traffic profiles, known differences):
//! everything that parses must survive a round trip.

use std::fmt::Debug;

use lookback_check::report::Report;
use lookback_differential_items::known::{KnownCauses, Matchers};
use lookback_explore::report as explore_report;
use lookback_stored_files::expectations::Expectations;
use lookback_stored_files::resume::state::RunProgress;
use lookback_traffic::Profile;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub fn check(input: &[u8]) {
    let Ok(text) = String::from_utf8(input.to_vec()) else {
        return;
    };
    round_trip::<Expectations>(&text, 1);
    round_trip::<RunProgress>(&text, 2);
    // A report reads its findings from their wording, and writes them in today's.
    if let Ok(report) = lookback_files::read::<Report>(&text, 1) {
        let written = serde_json::to_string(&report).unwrap();
        let read: Report = lookback_files::read(&written, 1).unwrap();
        assert_eq!(read.cases.len(), report.cases.len());
    }
    round_trip::<explore_report::ItemReport>(&text, explore_report::VERSION);
    round_trip::<Profile>(&text, 1);
    if let Some(known) = round_trip::<KnownCauses>(&text, 1) {
        let _ = Matchers::new(&known);
    }
}

fn round_trip<T: Serialize + DeserializeOwned + Debug>(text: &str, newest_version: u32) -> Option<T> {
    let parsed: T = lookback_files::read(text, newest_version).ok()?;
    let written = serde_json::to_string(&parsed).unwrap();
    let reparsed: T = lookback_files::read(&written, newest_version).unwrap();
    assert_eq!(format!("{reparsed:?}"), format!("{parsed:?}"), "{written}");
    Some(parsed)
}
