//! Names come from users, so every output format must escape them.

use lookback_checker::picture::{self, Glyphs, Meta};
use roxmltree::Document;

use crate::samples::lost_write;
use crate::wellformed::svg_of;

const HOSTILE_TEXT: &str = "</svg><script>alert('x')</script>&\"\u{0}\u{1b}[2J\n\u{202e}\u{ffff}]]>";

#[test]
fn markup_in_names_is_escaped() {
    let mut violation = lost_write();
    violation.witness.summary = HOSTILE_TEXT.into();
    violation.clauses = vec![HOSTILE_TEXT.into()];
    for fact in &mut violation.witness.facts {
        // The row name, the label and the description of each event.
        (fact.lane, fact.what, fact.words) = (HOSTILE_TEXT.into(), HOSTILE_TEXT.into(), HOSTILE_TEXT.into());
        fact.item = Some(HOSTILE_TEXT.into());
    }
    let hostile = Some(HOSTILE_TEXT.to_owned());
    let meta = Meta {
        title: HOSTILE_TEXT.into(),
        target: hostile.clone(),
        contract: hostile.clone(),
        command: hostile.clone(),
        history: hostile,
    };
    let page = picture::html(&violation, &meta);
    assert!(!page.contains("<script"), "{page}");
    assert_eq!(page.matches("</svg>").count(), 1);
    Document::parse(svg_of(&page)).unwrap();
}

#[test]
fn a_terminal_gets_no_control_characters() {
    let mut violation = lost_write();
    violation.witness.facts[0].what = HOSTILE_TEXT.into();
    violation.witness.facts[0].words = HOSTILE_TEXT.into();
    let text = picture::text(&violation, 80, Glyphs::UNICODE);
    assert!(text.chars().all(|character| character == '\n' || !character.is_control()), "{text:?}");
    assert!(text.contains(r"\u{1b}[2J\n\u{202e}"), "{text}");
}

#[test]
fn ascii_mode_prints_only_ascii() {
    let mut violation = lost_write();
    violation.witness.facts[0].item = Some("tr-ä 日本".into());
    violation.witness.facts[0].words = "tr-ä 日本".into();
    let text = picture::text(&violation, 80, Glyphs::ASCII);
    assert!(text.is_ascii(), "{text}");
    assert!(text.contains(r"tr-\u{e4} \u{65e5}\u{672c}"), "{text}");
}
