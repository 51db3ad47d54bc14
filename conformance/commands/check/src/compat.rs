//! Aliases that keep the public names of earlier releases working after a rename.

use crate::report::levels::Level;
use crate::report::{Report, table, terminal};

/// The former name of `RunInfo`.
#[deprecated(note = "use `RunInfo`")]
pub type About = crate::report::RunInfo;

/// The former name of `CaseChange`.
#[deprecated(note = "use `CaseChange`")]
pub type Move = crate::report::changes::CaseChange;

/// The former name of `with_layout`.
#[deprecated(note = "use `with_layout`")]
pub fn laid_out(report: &Report, layout: terminal::Layout) -> String {
    terminal::with_layout(report, layout)
}

/// The former name of `replace_section`.
#[deprecated(note = "use `replace_section`")]
pub fn placed(text: &str, marks: (&str, &str), section: &str) -> Option<String> {
    table::replace_section(text, marks, section)
}

impl Report {
    /// The former name of `record_passed_soak`.
    #[deprecated(note = "use `record_passed_soak`")]
    pub fn has_soaked(&mut self, level: Level) {
        self.record_passed_soak(level)
    }
}
