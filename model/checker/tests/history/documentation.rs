//! The examples in docs/tools/histories.md are valid.

use lookback_checker::Contract;
use lookback_checker::history::read;

const PAGE: &str = include_str!("../../../../docs/tools/histories.md");

/// The contents of the code blocks in [`PAGE`] that are tagged with this language.
fn blocks(language: &str) -> Vec<String> {
    let opening_fence = format!("```{language}\n");
    let texts_after_fence = PAGE.split(&opening_fence).skip(1);
    texts_after_fence.map(|text| text.split("```").next().unwrap().to_owned()).collect()
}

#[test]
fn every_example_history_parses() {
    let histories = blocks("jsonl");
    assert!(!histories.is_empty());
    for text in histories {
        let history = read(text.as_bytes()).unwrap_or_else(|error| panic!("{error} in\n{text}"));
        assert_eq!(history.truncated, None);
    }
}

#[test]
fn every_example_contract_parses() {
    let contracts = blocks("json");
    assert!(!contracts.is_empty());
    for text in contracts {
        let contract = Contract::from_json(&text).unwrap_or_else(|error| panic!("{error} in\n{text}"));
        assert!(!contract.artefacts.is_empty());
    }
}

#[test]
fn every_built_in_contract_is_documented() {
    for name in Contract::BUILTIN {
        assert!(PAGE.contains(&format!("`{name}`")), "{name}");
    }
}
