use super::*;

fn comparison(standings: &[BaselineStanding]) -> Comparison {
    let entry = |standing: &BaselineStanding| Entry {
        sides: Some(Sides {
            expected: "the item a".to_owned(),
            baseline: "the item a".to_owned(),
            change: "<b>none</b>\n\n# at all".to_owned(),
        }),
        repeat: Some("lookback check --case a".to_owned()),
        cases: vec!["a".to_owned()],
        ..Entry::new(*standing, format!("cause {standing:?}")).with("case", "a")
    };
    Comparison { extent: "3 cases".to_owned(), entries: standings.iter().map(entry).collect(), ..Comparison::default() }
        .resting_on(evidence_of_stored())
}

#[test]
fn only_what_is_worse_or_undecided_keeps_the_gate_from_passing() {
    use BaselineStanding::*;
    assert_eq!(Comparison::default().exit_status(), 3);
    for (standings, status) in [
        (&[][..], 0),
        (&[Accepted, Better, Different, Unsteady, NewlyVisible, LeftOut], 0),
        (&[Unsteady, Undecided], 3),
        (&[Undecided, Worse], 1),
    ] {
        assert_eq!(comparison(standings).exit_status(), status, "{standings:?}");
    }
}

#[test]
fn every_report_begins_with_what_got_worse() {
    let comparison = comparison(&[BaselineStanding::Unsteady, BaselineStanding::Worse]);
    let junit = junit::render("check", 0.0, comparison.tests("check"), (1, "")).unwrap();
    let others = [comparison.text(None), comparison.section().into_string(), comparison.summary("check")];
    for report in others.iter().chain([&junit]) {
        let [worse, flaky] = ["cause Worse", "cause Unsteady"].map(|it| report.find(it).unwrap());
        assert!(worse < flaky, "{report}");
    }
    for report in others {
        let verdict = report.find("WORSE: 1 worse, 0 better").unwrap();
        assert!(verdict < report.find("cause Worse").unwrap(), "{report}");
    }
}

#[test]
fn the_reds_come_between_the_balance_and_the_changed_rows() {
    let standings = [[BaselineStanding::Worse; 30].as_slice(), &[BaselineStanding::Accepted, BaselineStanding::Better]];
    let comparison = Comparison {
        changed_rows: vec![ChangedRow {
            path: "import".to_owned(),
            baseline: "no data".to_owned(),
            change: "right data".to_owned(),
        }],
        ..comparison(&standings.concat())
    };
    for report in [comparison.text(None), comparison.section().into_string(), comparison.summary("check")] {
        let parts = ["30 worse, 1 better than the baseline; 1 accepted", "got worse", "right data"];
        assert!(parts.map(|it| report.find(it).unwrap()).is_sorted(), "{report}");
        // The terminal has three failure reports and ten lines.
        let count_min = if report.contains("and 18 more") { 13 } else { 31 };
        assert!(report.matches("--case a").count() >= count_min, "{report}");
    }
}

#[test]
fn a_response_stays_text_in_the_page_and_the_summary() {
    let comparison = comparison(&[BaselineStanding::Worse]);
    let summary = comparison.summary("check");
    for report in [&comparison.page("check"), &summary] {
        assert!(report.contains("&lt;b&gt;none") && !report.contains("<b>none"));
    }
    assert!(!summary.contains("\n# at all"), "{summary}");
}
