//! The picture on the page of a run of the reference model.

use std::path::Path;

use crate::reference::{read, simulate};

/// The run that the README shows.
const README_RUN: &str = "--seed 123";

/// Runs the program, and cuts the picture out of its page.
fn picture(arguments: &str, page: &str, status: i32) -> String {
    simulate(&format!("{arguments} --html {page}"), status);
    let page = String::from_utf8(read(page)).unwrap();
    let start = page.find("\n<svg").unwrap() + 1;
    let length = page[start..].find("\n</svg>\n").unwrap() + "\n</svg>\n".len();
    page[start..][..length].to_owned()
}

#[test]
fn the_readme_shows_a_real_run_that_has_everything() {
    let drawn = picture(README_RUN, "readme.html", 0);
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/data/simulation.svg");
    if std::env::var_os("LOOKBACK_UPDATE_DOCS").is_some() {
        std::fs::write(&path, &drawn).unwrap();
    }
    assert!(
        drawn == std::fs::read_to_string(&path).unwrap(),
        "docs/data/simulation.svg is stale: run this test with LOOKBACK_UPDATE_DOCS=1, and look at the result"
    );
    assert_eq!(drawn.matches(">kept (").count(), 6);
    for words in [
        "40 days of simulated time",
        ">deleted<",
        ">outlives its table<",
        ">expires after 35 days<",
        ">expires after 34 days, its recovery period<",
        ">the table as it was 35 days before<",
        ">restores, exports<",
        ">lost responses<",
        ">crashes<",
    ] {
        assert!(drawn.contains(words), "choose a seed that shows {words}");
    }
}

#[test]
fn a_broken_promise_stands_above_the_run_that_breaks_it() {
    let arguments = "--bug system-backup-reports-34-days --seed 79 --shrink-runs 0";
    let drawn = picture(arguments, "broken.html", 1);
    assert_eq!(drawn.matches(">broken in 1 seed<").count(), 1);
    assert!(drawn.contains("expires after 34 days"));
}
