use lookback_case_format::pattern::Difference;

use crate::report::tests::{corpus, findings, report};
use crate::report::{Outcome, Report};

fn text(report: &Report, before: Option<&Report>) -> String {
    super::render(report, &corpus(), before, &Outcome::of(report), super::PageGate::None)
}

#[test]
fn the_page_is_self_contained_and_escaped() {
    let report = report(&Default::default());
    let page = text(&report, Some(&report));
    // The scripts of the cases define `call_with_curl()`.
    let page = page.replace("curl(", "");
    for external_reference in ["src=", "http-equiv", "@import", "url("] {
        assert!(!page.contains(external_reference), "{external_reference}");
    }
    assert!(page.contains("no case got worse or passes now"));
    assert!(page.contains("id=\"backup/creating\""));
    assert!(page.contains("<mark>&quot;AVAILABLE&quot;</mark>"));
}

#[test]
fn known_failures_are_not_headed_by_a_green_word() {
    let mut report = report(&Default::default());
    report.cases.retain(|case| case.id == "backup/creating");
    report.cases[0].standing = lookback_stored_files::expectations::Standing::Expected;
    let page = text(&report, None);
    assert_eq!(report.exit_status(), 0);
    assert!(page.contains(">1 failure</dd>") && !page.contains("as expected"));
}

#[test]
fn wrong_data_in_a_case_that_was_unsupported_is_worse_in_every_format() {
    use crate::report::{actions, changes};
    let before = report(&Default::default());
    let mut now = before.clone();
    let wrong = Difference::words("/Items", "\"CREATING\"", "\"AVAILABLE\"");
    now.cases[3].verdict = lookback_runner::run::Verdict::Fail;
    now.cases[3].failure = Some(findings("steps/1 Scan", vec![wrong]));
    assert!(text(&now, Some(&before)).contains("1 got worse"));
    assert_eq!(changes::outcome_between(&before, &now).status, 1);
    assert!(changes::render(&before, &now).starts_with("new difference in the data (1)"));
    let changes = changes::between(&before, &now);
    let summary = actions::render_summary(&now, Some(&changes), &Outcome::of(&now));
    assert!(summary.contains("Worse since the baseline: 1"));
}
