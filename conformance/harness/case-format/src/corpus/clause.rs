//! A clause: what a conforming service does, and on what evidence.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One promise of the documentation: what a conforming service does.
#[derive(Clone, Debug, Deserialize)]
pub struct Clause {
    /// `<GROUP>-<NNN>`.
    pub id: String,
    /// The name of the group of related clauses, taken from the file that holds this clause.
    #[serde(skip)]
    pub group: String,
    /// What a conforming service does.
    pub statement: String,
    /// Exact details that accompany the statement: numbers, JSON field names and message texts.
    pub facts: Option<String>,
    /// Whether it is only about the text of a message, so that no other difference breaks it.
    #[serde(default)]
    pub is_wording: bool,
    /// How well the sources support it.
    pub strength: Strength,
    /// The documentation pages and measurements that support it.
    #[serde(default)]
    pub sources: Vec<String>,
    /// The date of the newest observation among those sources.
    #[serde(skip)]
    pub last_seen: Option<String>,
    /// How a client can observe it.
    pub observe: Observe,
    /// Why this observable clause has no case.
    pub no_case: Option<String>,
}

/// How a client can see whether a clause holds.
#[derive(Clone, Debug, Deserialize)]
pub struct Observe {
    pub how: ObservationDelay,
}

/// How long it takes to observe the clause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ObservationDelay {
    /// At once.
    Instant,
    /// After minutes.
    Minutes,
    /// After days, unless the service has a simulated clock that can be advanced.
    Days,
    /// A client cannot observe it.
    Never,
}

impl Clause {
    /// Whether a client can observe it.
    pub fn observable(&self) -> bool {
        self.observe.how != ObservationDelay::Never
    }

    /// Its statement with its id, and the strength and the date of its evidence.
    pub fn citation(&self) -> String {
        let evidence = self.strength.with_date(self.last_seen.as_deref());
        format!("{} ({}, {evidence})", self.statement, self.id)
    }
}

/// The strength of evidence, strongest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Strength {
    /// The case cites a record that AWS verified on real accounts.
    VerifiedByAws,
    /// Documented by AWS, and measured by others.
    DocumentedAndObserved,
    /// Documented by AWS.
    Documented,
    /// Two or more independent sources measured it.
    Observed,
    /// One source measured it.
    ObservedByOne,
    /// Inferred from other clauses.
    Inferred,
    /// Sources disagree or are silent.
    Ambiguous,
}

impl Strength {
    /// Whether the evidence is a single source, an inference, contradictory or absent. Failures based on such evidence
    /// are counted separately.
    pub fn is_weak(self) -> bool {
        self >= Self::ObservedByOne
    }

    /// Its name, and when DynamoDB was last seen to follow the rule, if it ever was.
    pub fn with_date(self, last_seen: Option<&str>) -> String {
        match last_seen {
            Some(date) => format!("{}, last seen on AWS {date}", self.words()),
            None => self.words().to_owned(),
        }
    }

    /// Its name in reports.
    pub fn words(self) -> &'static str {
        match self {
            Self::VerifiedByAws => "verified by AWS",
            Self::DocumentedAndObserved => "documented and observed",
            Self::Documented => "documented",
            Self::Observed => "observed by several",
            Self::ObservedByOne => "observed by one source",
            Self::Inferred => "inferred",
            Self::Ambiguous => "ambiguous",
        }
    }
}
