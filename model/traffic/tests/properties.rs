//! Properties that hold for every seed.
#![cfg(test)]

use std::collections::BTreeMap;

use lookback_protocol::wire::Request;
use lookback_traffic::{Family, Profile, Step, Traffic};
use proptest::prelude::*;

fn traffic(seed: u64) -> Traffic {
    Traffic::new(seed, &Profile::drawn(seed), "lb-m0000000")
}

fn body(request: &Request) -> Vec<u8> {
    let mut out = Vec::new();
    request.to_json(&mut out);
    out
}

fn requests(traffic: &Traffic, client: u32, steps: usize) -> Vec<Request> {
    traffic
        .client(client)
        .take(steps)
        .filter_map(|step| match step {
            Step::Call(call) => Some(call.request),
            _ => None,
        })
        .collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn the_same_seed_gives_the_same_traffic(seed: u64, client in 0_u32..100) {
        let twice = [traffic(seed), traffic(seed)];
        let [first, second] = twice.map(|traffic| {
            (
                format!("{:?}", traffic.tables()),
                traffic.client(client).take(200).collect::<Vec<_>>(),
                traffic.admin_operations().take(100).collect::<Vec<_>>(),
            )
        });
        prop_assert_eq!(first, second);
    }

    #[test]
    fn another_seed_or_client_gives_another_stream(seed: u64) {
        let steps = |seed, client| requests(&traffic(seed), client, 60);
        prop_assert_ne!(steps(seed, 0), steps(seed, 1));
        let other = Traffic::new(seed ^ 1, &Profile::drawn(seed), "lb-m0000000");
        prop_assert_ne!(steps(seed, 0), requests(&other, 0, 60));
    }

    #[test]
    fn every_request_round_trips_through_json_and_the_request_parser(seed: u64) {
        let traffic = traffic(seed);
        let mut all = traffic.tables();
        all.extend(requests(&traffic, 3, 300));
        // "Hard" keys have edge-case values.
        all.extend(requests(&traffic.with_hard_keys(), 3, 50));
        for request in all {
            let body = body(&request);
            let parsed = Request::parse(request.operation(), &body);
            prop_assert_eq!(parsed.as_ref(), Ok(&request), "{}", String::from_utf8_lossy(&body));
        }
    }

    #[test]
    fn edge_case_keys_change_neither_operations_nor_pauses(seed: u64) {
        let outline = |traffic: Traffic| -> Vec<String> {
            traffic.client(0).take(100).map(|step| match step {
                Step::Call(call) => format!("{:?}", call.family),
                pause => format!("{pause:?}"),
            }).collect()
        };
        prop_assert_eq!(outline(traffic(seed)), outline(traffic(seed).with_hard_keys()));
    }

    #[test]
    fn a_profile_round_trips_through_json(seed: u64) {
        let profile = Profile::drawn(seed);
        let text = serde_json::to_string(&profile).unwrap();
        prop_assert_eq!(serde_json::from_str::<Profile>(&text).unwrap(), profile);
    }

    #[test]
    fn every_random_profile_writes_and_reads(seed: u64) {
        let mix = Profile::drawn(seed).mix;
        prop_assert!(mix.0.keys().any(|family| family.writes_values()));
        prop_assert!(mix.0.keys().any(|family| family.reads()));
    }
}

#[test]
fn operation_frequencies_follow_the_weights() {
    let profile = Profile::steady();
    let traffic = Traffic::new(11, &profile, "lb-m0000000");
    let mut counts: BTreeMap<Family, u32> = BTreeMap::new();
    let calls = traffic.client(0).filter_map(|step| match step {
        Step::Call(call) => Some(call.family),
        _ => None,
    });
    for family in calls.take(20_000) {
        *counts.entry(family).or_default() += 1;
    }
    let total_weight: u32 = profile.mix.0.values().sum();
    for (family, weight) in &profile.mix.0 {
        let expected = f64::from(20_000 * weight) / f64::from(total_weight);
        let found = f64::from(counts[family]);
        assert!((found - expected).abs() < expected * 0.15, "{family:?}: {found}, not {expected}");
    }
}

#[test]
fn every_operation_family_is_disabled_by_some_seed_and_boosted_by_another() {
    let profiles: Vec<Profile> = (0..200).map(Profile::drawn).collect();
    let usual = Profile::steady().mix;
    for family in Family::ALL {
        let weights = profiles.iter().map(|profile| profile.mix.weight(family));
        assert!(weights.clone().any(|weight| weight == 0), "{family:?}");
        assert!(weights.clone().any(|weight| weight > usual.weight(family)), "{family:?}");
    }
}

#[test]
fn with_repeats_disabled_every_value_is_unique_and_contains_its_client_id() {
    let mut profile = Profile::steady();
    profile.values.repeated_per_mille = 0;
    let traffic = Traffic::new(5, &profile, "lb-m0000000");
    let mut writer_by_value = BTreeMap::new();
    for client in 0..3 {
        for request in requests(&traffic, client, 1_000) {
            if let Request::PutItem(input) = &request {
                let value = format!("{:?}", input.item["v"]);
                assert!(writer_by_value.insert(value.clone(), client).is_none(), "{value} twice");
                assert!(value.contains(&format!("c{client}-")), "{value}");
            }
        }
    }
    assert!(writer_by_value.len() > 100);
}

/// Counts the single-item writes with legacy parameters, and those with expressions.
fn count_legacy_and_expression_writes(legacy_per_mille: u32) -> (usize, usize) {
    let mut profile = Profile::steady();
    profile.values.legacy_per_mille = legacy_per_mille;
    let traffic = Traffic::new(5, &profile, "lb-m0000000");
    let (mut legacy, mut expressions) = (0, 0);
    for request in requests(&traffic, 0, 5_000) {
        let (is_legacy, is_expression) = match request {
            Request::PutItem(it) => (it.expected.is_some(), it.condition_expression.is_some()),
            Request::DeleteItem(it) => (it.expected.is_some(), it.condition_expression.is_some()),
            Request::UpdateItem(it) => (it.attribute_updates.is_some(), it.update_expression.is_some()),
            _ => continue,
        };
        assert!(!(is_legacy && is_expression), "a request has both legacy parameters and an expression");
        legacy += usize::from(is_legacy);
        expressions += usize::from(is_expression);
    }
    (legacy, expressions)
}

#[test]
fn the_share_of_writes_with_legacy_parameters_follows_the_profile() {
    let (legacy, expressions) = count_legacy_and_expression_writes(0);
    assert!(legacy == 0 && expressions > 500, "{legacy} {expressions}");
    let (legacy, expressions) = count_legacy_and_expression_writes(1_000);
    assert!(legacy > 500 && expressions == 0, "{legacy} {expressions}");
    let (legacy, expressions) = count_legacy_and_expression_writes(500);
    assert!(legacy > 200 && expressions > 200, "{legacy} {expressions}");
}

#[test]
fn a_client_request_token_is_reused_only_with_an_identical_request() {
    let mut profile = Profile::steady();
    profile.values.same_token_per_mille = 500;
    let traffic = Traffic::new(5, &profile, "lb-m0000000");
    let mut requests_by_token: BTreeMap<String, Request> = BTreeMap::new();
    let mut repeat_count = 0;
    for request in requests(&traffic, 0, 5_000) {
        let Request::TransactWriteItems(input) = &request else {
            continue;
        };
        let token = input.client_request_token.clone().unwrap();
        if let Some(first) = requests_by_token.insert(token, request.clone()) {
            assert_eq!(first, request);
            repeat_count += 1;
        }
    }
    assert!(repeat_count > 10);
}
