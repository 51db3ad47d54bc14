//! Options that get a warning. Their combinations are tested beside the table of modes.

use crate::program::lookback;

#[test]
fn the_work_is_done_after_a_warning() {
    let case = "item/a-count-has-no-items";
    for (options, warning) in [
        ("--explain CASE --json r.json", "--json has no effect with"),
        ("--explain CASE --jobs 2", "--jobs has no effect with"),
        ("--case CASE --in-process --budget 2", "--budget has no effect without"),
    ] {
        let line = format!("check {}", options.replace("CASE", case));
        let output = lookback(&Vec::from_iter(line.split(' ')));
        assert_eq!(output.status, Some(0), "{}", output.err);
        assert!(output.err.starts_with(&format!("warning: {warning}")), "{}", output.err);
        assert!(!output.out.is_empty());
    }
}
