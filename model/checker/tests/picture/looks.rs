//! Snapshot tests of the three sample witnesses, rendered as terminal text and as HTML pages.

use lookback_checker::picture::{self, Glyphs, Meta};

use crate::samples::{lost_write, resurrected_item, torn_transaction};

fn meta() -> Meta {
    Meta {
        title: "Soak of a sample".into(),
        target: Some("sample 1.0".into()),
        contract: Some("dynamodb".into()),
        command: Some("lookback soak --endpoint http://127.0.0.1:8000 --seed 7".into()),
        history: Some("sample.jsonl".into()),
    }
}

#[test]
fn a_lost_write_on_a_terminal() {
    insta::assert_snapshot!(picture::text(&lost_write(), 110, Glyphs::UNICODE));
}

#[test]
fn a_lost_write_on_a_narrow_terminal_in_ascii() {
    insta::assert_snapshot!(picture::text(&lost_write(), 60, Glyphs::ASCII));
}

#[test]
fn a_torn_transaction_on_a_terminal() {
    insta::assert_snapshot!(picture::text(&torn_transaction(), 100, Glyphs::UNICODE));
}

#[test]
fn a_resurrected_item_on_a_wide_terminal() {
    insta::assert_snapshot!(picture::text(&resurrected_item(), 160, Glyphs::UNICODE));
}

#[test]
fn a_lost_write_as_a_page() {
    insta::assert_snapshot!(one_element_per_line(&picture::html(&lost_write(), &meta())));
}

#[test]
fn a_torn_transaction_as_a_page() {
    insta::assert_snapshot!(one_element_per_line(&picture::html(&torn_transaction(), &meta())));
}

#[test]
fn a_resurrected_item_as_a_page() {
    insta::assert_snapshot!(one_element_per_line(&picture::html(&resurrected_item(), &meta())));
}

#[test]
fn missing_metadata_is_omitted() {
    let page = picture::html(&lost_write(), &Meta::default());
    assert!(!page.contains("See it again") && !page.contains("<dl>"), "{page}");
}

/// To regenerate: `cargo run -p lookback-checker --example picture lost-write svg > docs/data/lost-write.svg`.
#[test]
fn the_checked_in_picture_is_current() {
    let drawn = picture::svg(&lost_write());
    assert!(drawn == include_str!("../../../../docs/data/lost-write.svg"), "docs/data/lost-write.svg is stale");
    assert!(drawn.len() < 30_000, "{} bytes", drawn.len());
}

/// Puts each element on its own line and drops the style sheets, so that diffs are readable.
fn one_element_per_line(page: &str) -> String {
    let mut out = String::new();
    let mut rest = page;
    while let Some((before, after)) = rest.split_once("<style>") {
        out += before;
        rest = after.split_once("</style>").unwrap().1;
    }
    (out + rest).replace("><", ">\n<")
}

#[test]
fn a_page_has_the_headline_first_and_truncated_details_below() {
    let mut violation = lost_write();
    let values = "n=7 ".repeat(200);
    violation.witness.summary = format!("An acknowledged write is missing. B: {values}");
    let page = picture::html(&violation, &Meta::default());
    assert!(page.contains("<h1>An acknowledged write is missing</h1><p>B: n=7"));
    assert!(!page.contains(&format!("<p>B: {values}")));
}
