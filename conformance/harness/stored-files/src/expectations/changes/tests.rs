use lookback_case_format::pattern::Difference;
use lookback_judge::stored::Failure;

use super::*;

/// A failure with differences that are written as `LOCATION=GOT`.
fn failure(step: &str, differences: &[&str]) -> Findings {
    let difference = |text: &&str| {
        let (at, got) = text.split_once('=').unwrap();
        let expected = match at.ends_with("Status") {
            true => "\"IN_PROGRESS\"",
            false => "1",
        };
        Difference::words(at, expected, got)
    };
    Findings::from(&Failure {
        step: step.to_owned(),
        differences: differences.iter().map(difference).collect(),
        request: None,
        answer: None,
    })
}

#[test]
fn the_same_wrong_items_are_new_only_if_a_path_is_newly_blamed() {
    let (live, open) = (" (a live table shows the same difference)", " (path or live table)");
    let with_origin = |origin| failure(&format!("steps/1 items of c{origin}"), &["=x"]);
    for (known, now, standing) in [
        (" (backup)", " (backup)", Standing::Expected),
        (" (backup)", live, Standing::Expected),
        (live, open, Standing::Expected),
        (open, " (backup)", Standing::Expected),
        ("", " (backup)", Standing::Expected),
        (live, " (backup)", Standing::Unexpected),
        (" (import)", " (backup)", Standing::Unexpected),
    ] {
        let known = KnownDifferences::of(&with_origin(known));
        let compared = known.compare(&with_origin(now), Tier::Wording);
        assert_eq!(compared.0, standing, "{known:?}, now {now}");
    }
}

#[test]
fn a_known_difference_excuses_only_what_varies_with_it() {
    // The operation, what is known, what is found, and whether that is excused.
    type Differences = &'static [&'static str];
    let rows: [(&str, Differences, Differences, bool); 14] = [
        ("Restore", &["/T/A=2"], &["/T/A=3"], true),
        ("Restore", &["/T/A=2"], &["/T/B=2"], false),
        ("Restore", &["/T/S/A=2"], &["/T/S=nothing"], false),
        ("Restore", &["/T/A=2"], &["/T/A=nothing"], false),
        ("Restore", &["/T/S=nothing"], &["/T/S/A=2"], true),
        ("Restore", &["/T/S=nothing"], &["/T/Size=2"], false),
        ("Restore", &["/I/0/A=2"], &["/I/0/A=2", "/I/1/A=2"], false),
        ("Restore", &["/T/A=2"], &["(status)=HTTP 400"], false),
        ("Scan", &["/ScannedCount=2"], &["/Items=[]"], false),
        ("ListExports", &["/E=[]"], &["/E/3=x", "/NextToken=x"], true),
        ("ListExports", &["/E=[]"], &["/E/0/Type=nothing"], false),
        ("ListExports", &["/E/0/Type=2"], &["/E=[]"], false),
        ("Import", &[], &["/D/ImportStatus=x", "/D/EndTime=2"], true),
        ("Import", &[], &["/D/ImportStatus=x", "/D/ImportArn=nothing"], false),
    ];
    for (operation, known, found, expected) in rows {
        let step = format!("steps/1 {operation}");
        let known = KnownDifferences::of(&failure(&step, known));
        let is_excused = |step: &str| known.compare(&failure(step, found), Tier::Wording).0 == Standing::Expected;
        assert_eq!(is_excused(&step), expected, "{known:?} {found:?}");
        assert!(operation == "Import" || !is_excused("steps/2 Scan"));
    }
}

#[test]
fn a_change_counts_the_differences_at_its_place() {
    let changes = |known: &str, found: &str| {
        let step = "steps/4 items of t";
        let known = KnownDifferences::of(&failure(step, &[known]));
        known.compare(&failure(step, &[found]), Tier::Data).1
    };
    let new = |before, now| Change::New { position: 0, counts: Some(CountsAtPlace { before, is_rounded: false, now }) };
    assert_eq!(
        changes("/Items/missing=a (3 missing, 9 expected in all)", "/Items/missing=a (5 missing, 9 expected in all)"),
        [new(3, 5)]
    );
    assert_eq!(
        changes("=a [id 0000000a]", "=b [id 0000000b 0000000c]"),
        [new(1, 2), Change::Gone { step: "steps/4 items of t".to_owned(), pointer: String::new() }]
    );
}
