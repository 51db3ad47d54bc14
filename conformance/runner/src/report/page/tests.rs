use crate::report::tests::{corpus, report};

#[test]
fn the_page_is_self_contained_and_escaped() {
    let report = report(&Default::default());
    let page = super::text(&report, &corpus(), Some(&report));
    // The scripts of the cases define `call_with_curl()`.
    let page = page.replace("curl(", "");
    for external_reference in ["src=", "http-equiv", "@import", "url("] {
        assert!(!page.contains(external_reference), "{external_reference}");
    }
    assert!(page.contains("no case moved to or from a pass"));
    assert!(page.contains("id=\"backup/creating\""));
    assert!(page.contains("<mark>&quot;AVAILABLE&quot;</mark>"));
}
