//! Fuzzes the other JSON file formats: everything that parses must survive a round trip.

use std::fmt::Debug;

use lookback_explore::known::{KnownCauses, Matchers};
use lookback_explore::report as explored;
use lookback_runner::expectations::Expectations;
use lookback_runner::report::Report;
use lookback_runner::resume::state::State;
use lookback_traffic::Profile;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub fn check(input: &[u8]) {
    let Ok(text) = lookback_files::text(input.to_vec()) else {
        return;
    };
    round_trip::<Expectations>(&text, 1);
    round_trip::<State>(&text, 2);
    round_trip::<Report>(&text, 1);
    round_trip::<explored::Report>(&text, explored::VERSION);
    round_trip::<Profile>(&text, 1);
    if let Some(known) = round_trip::<KnownCauses>(&text, 1) {
        let _ = Matchers::new(&known);
    }
}

fn round_trip<T: Serialize + DeserializeOwned + Debug>(text: &str, newest: u32) -> Option<T> {
    let read: T = lookback_files::read(text, newest).ok()?;
    let written = serde_json::to_string(&read).unwrap();
    let again: T = lookback_files::read(&written, newest).unwrap();
    assert_eq!(format!("{again:?}"), format!("{read:?}"), "{written}");
    Some(read)
}
