//! Views of a report without its findings.

use super::{Judged, Outcome, Report};

fn judged(report: &Report) -> Judged {
    Judged::new(report.clone(), Default::default())
}

pub mod json {
    use super::*;

    pub fn text(report: &Report) -> String {
        with_outcome(report, &Outcome::of(report))
    }

    pub fn with_outcome(report: &Report, outcome: &Outcome) -> String {
        crate::report::json::render(&judged(report), outcome, None, None, None)
    }
}
