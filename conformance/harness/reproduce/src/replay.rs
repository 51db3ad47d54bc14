//! What has become of known failures, in the same words for `explore --regressions` and `check --failed`.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The most cases that are listed for one outcome.
const LISTED_MAX: usize = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    Passes,
    StillFails,
    FailsDifferently,
    NotJudged,
    /// It was not among the known failures.
    New,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Replayed {
    /// The file or the id of a case, or the cause of a new finding.
    pub name: String,
    pub outcome: Outcome,
    /// What is wrong now, if that has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
}

impl Outcome {
    const ALL: [Self; 5] = [
        Self::Passes,
        Self::StillFails,
        Self::FailsDifferently,
        Self::NotJudged,
        Self::New,
    ];

    /// For one case, and for several.
    fn words(self) -> [&'static str; 2] {
        match self {
            Self::Passes => ["now passes", "now pass"],
            Self::StillFails => ["still fails", "still fail"],
            Self::FailsDifferently => ["fails differently", "fail differently"],
            Self::NotJudged => ["not judged"; 2],
            Self::New => ["new"; 2],
        }
    }
}

/// A heading with the counts, and a line for each case.
pub struct Listing<'a> {
    pub heading: &'a str,
    pub cases: &'a [Replayed],
}

impl fmt::Display for Listing<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let groups = Outcome::ALL.map(|outcome| {
            let cases = self.cases.iter().filter(|it| it.outcome == outcome);
            (outcome.words(), Vec::from_iter(cases))
        });
        let counts = groups
            .iter()
            .filter_map(|([one, several], cases)| match cases.len() {
                0 => None,
                1 => Some(format!("1 {one}")),
                count => Some(format!("{count} {several}")),
            });
        let counts = Vec::from_iter(counts).join(", ");
        let joint = if counts.is_empty() { "" } else { "; " };
        writeln!(out, "{}{joint}{counts}", self.heading)?;
        for ([word, _], cases) in &groups {
            for case in cases.iter().take(LISTED_MAX) {
                let cause = case.cause.as_ref().map(|it| format!(": {it}"));
                writeln!(
                    out,
                    "  {word:17}  {}{}",
                    case.name,
                    cause.as_deref().unwrap_or("")
                )?;
            }
            if let more @ 1.. = cases.len().saturating_sub(LISTED_MAX) {
                writeln!(out, "  {word:17}  and {more} more (--json has them all)")?;
            }
        }
        Ok(())
    }
}
