//! The same requests at the same instants give the same bytes; a shifted clock shifts the times and nothing else. A
//! program is a random sequence of operations and waits.

use lookback_reference::{Choices, Settings};
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::fixture::{DAY_US, START_US, TestService};
use crate::program::{ProgramRunner, Step, program};

/// Runs the steps and returns every response body.
fn transcript(choices: Choices, start_us: i64, program: &[Step]) -> Vec<Vec<u8>> {
    let settings = Settings { choices, ..Settings::default() };
    let mut run = ProgramRunner::new(settings, start_us);
    run.aws.transcript = Some(Vec::new());
    run.run(program).aws.transcript.unwrap()
}

/// The responses with every instant counted from the start of the run.
fn rebased(transcript: Vec<Vec<u8>>, start_us: i64) -> Vec<Value> {
    let parse = |body: Vec<u8>| match body.is_empty() {
        true => Value::Null,
        false => serde_json::from_slice(&body).unwrap(),
    };
    transcript.into_iter().map(|body| rebase(parse(body), start_us / 1_000)).collect()
}

/// Makes every time in a JSON value relative to the start of the run.
fn rebase(value: Value, start_ms: i64) -> Value {
    match value {
        // An item's expiry, in seconds.
        Value::Object(members) if members.get("N").is_some_and(is_unix_timestamp) => {
            let seconds: i64 = members["N"].as_str().unwrap().parse().unwrap();
            json!({"N": seconds - start_ms / 1_000})
        }
        Value::Object(members) => members
            .into_iter()
            .map(|(name, value)| match value.as_f64().filter(|_| name.ends_with("DateTime")) {
                Some(seconds) => (name, json!((seconds * 1e3).round() as i64 - start_ms)),
                None => (name, rebase(value, start_ms)),
            })
            .collect(),
        Value::Array(list) => list.into_iter().map(|value| rebase(value, start_ms)).collect(),
        Value::String(text) => {
            let text = rebase_backup_ids(&text, start_ms);
            Value::String(rebase_quoted_times(&text, start_ms))
        }
        other => other,
    }
}

/// Whether a number is a Unix timestamp, as opposed to a small test value.
fn is_unix_timestamp(number: &Value) -> bool {
    let number: Option<i64> = number.as_str().and_then(|text| text.parse().ok());
    number.is_some_and(|number| number > 10_000_000)
}

/// Removes sizes, which depend on the digits of the timestamps in the items, and the count that starts again at
/// midnight.
fn without_sizes(value: Value) -> Value {
    match value {
        Value::Object(members) => members
            .into_iter()
            .filter(|(name, _)| !name.ends_with("SizeBytes") && name != "NumberOfDecreasesToday")
            .map(|(name, value)| (name, without_sizes(value)))
            .collect(),
        Value::Array(list) => list.into_iter().map(without_sizes).collect(),
        other => other,
    }
}

/// Makes the quoted times in error messages relative to the start.
fn rebase_quoted_times(text: &str, start_ms: i64) -> String {
    let rebase = |part: &str| match part.parse::<jiff::Timestamp>() {
        Ok(time) => (time.as_nanosecond() - i128::from(start_ms) * 1_000_000).to_string(),
        Err(_) => part.to_owned(),
    };
    let parts: Vec<String> = text.split('\'').map(rebase).collect();
    parts.join("'")
}

/// Makes the creation times in backup ARNs relative to the start. They are the 14 digits after `/backup/`, in
/// milliseconds.
fn rebase_backup_ids(text: &str, start_ms: i64) -> String {
    let mut parts = text.split("/backup/");
    let mut rebased = parts.next().unwrap().to_owned();
    for part in parts {
        let (digits, rest) = part.split_at(14);
        let created_ms: i64 = digits.parse().unwrap();
        rebased += &format!("/backup/{}{rest}", created_ms - start_ms);
    }
    rebased
}

/// Any of the model's three modes: idealised, as recorded from AWS, or the worst permitted behaviour.
fn any_choices() -> impl Strategy<Value = Choices> {
    prop_oneof![Just(Choices::exact()), Just(Choices::typical()), any::<u64>().prop_map(Choices::adversarial),]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(if cfg!(feature = "slow") { 40 } else { 4 }))]

    #[test]
    fn responses_are_deterministic_and_shift_with_the_start_time(
        choices in any_choices(),
        program in program(),
        days in -10_000_i64..36_000,
        seconds in 0_i64..86_400,
    ) {
        let first = transcript(choices.clone(), START_US, &program);
        let again = transcript(choices.clone(), START_US, &program);
        prop_assert!(first == again);
        let shifted_us = START_US + days * DAY_US + seconds * 1_000_000;
        let shifted = rebased(transcript(choices, shifted_us, &program), shifted_us);
        for (original, shifted) in rebased(first, START_US).into_iter().zip(shifted) {
            prop_assert_eq!(without_sizes(original), without_sizes(shifted));
        }
    }
}

/// Covers statistics, delayed descriptions and identifiers.
#[test]
fn adversarial_responses_depend_only_on_the_seed_and_the_requests() {
    let responses = |seed: u64, start_us: i64| {
        let settings = Settings { choices: Choices::adversarial(seed), ..Settings::default() };
        let mut aws = TestService::new(settings, start_us);
        aws.transcript = Some(Vec::new());
        aws.create_table_with_pitr("music");
        for number in 0..30 {
            aws.put("music", json!({"pk": format!("{number}")}));
            aws.start_backup("music");
            aws.describe("music");
            aws.describe_recovery("music");
            aws.advance_s(1_800);
        }
        aws.start_delete_table("music");
        for _ in 0..200 {
            aws.table_status("music");
            aws.system_backups();
            aws.advance_ms(100);
        }
        rebased(aws.transcript.unwrap(), start_us)
    };
    for seed in 0..10 {
        let original = responses(seed, START_US);
        assert_eq!(original, responses(seed, START_US + 1_234_567 * 1_000_000));
        assert_ne!(original, responses(seed + 1, START_US));
    }
}

#[test]
fn identifiers_depend_on_the_seed() {
    let id = |seed| {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("music");
        aws.describe("music")["TableId"].clone()
    };
    assert_eq!(id(1), id(1));
    assert_ne!(id(1), id(2));
}

#[test]
fn time_does_not_go_backwards_when_the_clock_does() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    aws.advance_s(100);
    let latest = aws.now_s();
    aws.start_backup("music");
    aws.advance_s(-50);
    assert_eq!(aws.start_backup("music")["BackupCreationDateTime"], json!(latest));
}
