//! Formats the results of rerunning known failures, for both `explore --regressions` and `check --failed`.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The length of the longest label, "fails differently".
const LABEL_WIDTH: usize = 17;
/// The most cases that are listed for one outcome.
const LISTED_MAX: usize = 40;

/// What has become of a known failure in the rerun.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplayOutcome {
    Passes,
    StillFails,
    FailsDifferently,
    NotJudged,
    /// It was not among the known failures.
    New,
}

/// One line of a [`ReplayListing`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Replayed {
    /// The file or the id of a case. For a new failure that has no case, it is its *cause*: the symptom by which
    /// failures are grouped.
    pub name: String,
    pub outcome: ReplayOutcome,
    /// What is wrong now, if that has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
}

impl ReplayOutcome {
    const ALL: [Self; 5] = [Self::Passes, Self::StillFails, Self::FailsDifferently, Self::NotJudged, Self::New];

    fn singular(self) -> &'static str {
        match self {
            Self::Passes => "now passes",
            Self::StillFails => "still fails",
            Self::FailsDifferently => "fails differently",
            Self::NotJudged => "not judged",
            Self::New => "new",
        }
    }

    fn plural(self) -> &'static str {
        match self {
            Self::Passes => "now pass",
            Self::StillFails => "still fail",
            Self::FailsDifferently => "fail differently",
            Self::NotJudged | Self::New => self.singular(),
        }
    }
}

/// A heading with the counts, and a line for each case.
pub struct ReplayListing<'a> {
    pub heading: &'a str,
    pub cases: &'a [Replayed],
}

impl ReplayListing<'_> {
    fn with_outcome(&self, outcome: ReplayOutcome) -> Vec<&Replayed> {
        Vec::from_iter(self.cases.iter().filter(|case| case.outcome == outcome))
    }

    fn write_heading(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut counts = Vec::new();
        for outcome in ReplayOutcome::ALL {
            match self.with_outcome(outcome).len() {
                0 => {}
                1 => counts.push(format!("1 {}", outcome.singular())),
                count => counts.push(format!("{count} {}", outcome.plural())),
            }
        }
        if counts.is_empty() {
            return writeln!(out, "{}", self.heading);
        }
        writeln!(out, "{}; {}", self.heading, counts.join(", "))
    }
}

impl fmt::Display for ReplayListing<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_heading(out)?;
        for outcome in ReplayOutcome::ALL {
            let label = format!("{:LABEL_WIDTH$}", outcome.singular());
            let cases = self.with_outcome(outcome);
            for Replayed { name, cause, .. } in cases.iter().take(LISTED_MAX) {
                match cause {
                    Some(cause) => writeln!(out, "  {label}  {name}: {cause}")?,
                    None => writeln!(out, "  {label}  {name}")?,
                }
            }
            if cases.len() > LISTED_MAX {
                let more = cases.len() - LISTED_MAX;
                writeln!(out, "  {label}  and {more} more (--json has them all)")?;
            }
        }
        Ok(())
    }
}
