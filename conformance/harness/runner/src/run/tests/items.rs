//! Tests how actual items and incremental-export records are compared with those that a step expects.

use lookback_case_format::bind::records;
use lookback_case_format::pattern::Difference;
use lookback_judge::judge::listed::{ListedItems, compare_records};
use lookback_judge::judge::wrong::ComparedItems;
use lookback_judge::stored::Failure;
use lookback_judge::stored::wording::difference;
use lookback_stored_files::expectations::KnownDifferences;

use super::*;

fn differences(compared: ComparedItems) -> Vec<Difference> {
    compared.findings(&[]).iter().map(difference).collect()
}

fn record_differences(expected: &Value, found: Option<&Value>) -> Vec<Difference> {
    differences(compare_records(expected, found))
}

fn item(key: &str, number: &str) -> Value {
    json!({ "id": { "S": key }, "n": { "N": number } })
}

/// Compares items with the lists of a step: `are` (the exact items), `contain` and `lack` (partial items that must and
/// must not occur).
fn compare(lists: Value, items: &[Value]) -> Vec<Difference> {
    let [are, contain, lack] = ["are", "contain", "lack"].map(|name| lists[name].clone());
    let case = case(r#", "tables": {"t": {"hash": "id:S"}}"#, LIST_TABLES_STEPS);
    differences(ListedItems { are, contain, lack }.compare(case.program(), items))
}

/// The text of each difference, without the trailing `[id ...]` checksum that identifies it in the list of known
/// failures.
fn texts(differences: &[Difference]) -> Vec<String> {
    let without_checksums = |it: &Difference| it.to_string().split(" [id ").next().unwrap().to_owned();
    differences.iter().map(without_checksums).collect()
}

/// The entries that an expectation file (the list of known failures) would store for these differences.
fn known_differences(differences: Vec<Difference>) -> KnownDifferences {
    KnownDifferences::of(&Into::into(&Failure {
        step: "steps/1 export e".to_owned(),
        differences,
        request: None,
        answer: None,
    }))
}

#[test]
fn order_and_formatting_are_ignored_but_duplicates_are_not() {
    let are = json!({ "are": [item("a", "1"), item("b", "1.0")] });
    assert_eq!(compare(are.clone(), &[item("b", "1"), item("a", "1")]), []);
    assert_eq!(compare(are, &[item("b", "1"), item("a", "1"), item("a", "1")]).len(), 1);
}

#[test]
fn a_difference_names_key_attribute_and_counts() {
    let differences = compare(json!({ "are": [item("a", "1"), item("b", "1")] }), &[item("c", "1"), item("a", "2")]);
    assert_eq!(
        texts(&differences),
        [
            r#"expected {"N":"1"} in the attribute "n" of the item {"id":{"S":"a"}}, got {"N":"2"}"#,
            r#"expected the item {"id":{"S":"b"}}, got nothing"#,
            r#"expected no further item, got the item {"id":{"S":"c"}}"#,
        ]
        .map(|text| format!("{text} (1 missing, 1 extra, 1 changed; 2 read)"))
    );
    let malformed = compare(json!({ "are": [item("a", "1")] }), &[item("a", "x")]);
    assert!(malformed[0].got.starts_with(r#"{"N":"x"} for n"#));
}

#[test]
fn partial_item_lists_compare_only_the_listed_attributes() {
    let (items, partial_items) = ([item("a", "1")], json!([{ "n": { "N": "1" } }]));
    assert_eq!(compare(json!({ "contain": partial_items }), &items), []);
    let differences =
        compare(json!({ "contain": [item("a", "2"), item("b", "1")], "lack": [partial_items[0], items[0]] }), &items);
    assert!(differences[0].expected.contains(r#"attribute "n""#));
    assert!(differences[2].got.starts_with(r#"the item {"id":{"S":"a"}} (1 missing, 1 extra, 1 changed"#));
}

#[test]
fn differences_still_match_known_failures_saved_in_the_legacy_wording() {
    let (old, new) = (item("a", "1"), item("a", "2"));
    let legacy_differences = [
        (format!("the item {old}"), format!("1 items: [{new}]")),
        ("no further item".to_owned(), new.to_string()),
        (format!("an item with {old}"), format!("1 items: [{new}]")),
        (format!("no item with {new}"), new.to_string()),
    ];
    let legacy_differences =
        known_differences(legacy_differences.map(|(expected, got)| Difference::words("", expected, got)).into());
    let lists = json!({ "are": [old], "contain": [old], "lack": [new] });
    assert_eq!(known_differences(compare(lists.clone(), &[new])), legacy_differences);
    assert!(known_differences(compare(lists, &[item("a", "3")])).not_covered_by(&legacy_differences).count() > 0);
}

#[test]
fn a_changed_export_record_names_its_image_and_still_matches_known_failures() {
    let [expected, found] =
        ["1", "2"].map(|number| json!([{ "keys": { "id": { "S": "a" } }, "old": item("a", number) }]));
    let differences = record_differences(&expected, Some(&found));
    assert_eq!(
        differences[0].expected,
        r#"{"N":"1"} in the attribute "n" of the OldImage of the record {"id":{"S":"a"}}"#
    );
    let whole = vec![records::missing_record(&expected[0], Some(&found)), records::extra_record(&found[0])];
    assert_eq!(known_differences(differences), known_differences(whole));
}

#[tokio::test(start_paused = true)]
async fn an_empty_cursor_ends_a_read() {
    let pages =
        r#"[{"pages": "Scan", "collect": "/Items", "cursor": "/LastEvaluatedKey", "as_input": "ExclusiveStartKey"}]"#;
    for steps in [r#"[{"items": "t", "are": []}]"#, pages] {
        let scripted = ScriptedTarget::new([Ok((200, json!({ "Items": [], "LastEvaluatedKey": {} })))]);
        assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    }
}
