//! The result of a check: a pass, a violation with a counterexample, or unknown with a reason.

use std::collections::BTreeMap;

use crate::contract::Grade;
use crate::differences::Differences;

#[allow(deprecated)]
pub use crate::compat::Applied;

/// The result of checking a history. A pass means only that the [`Verdict::rules`] found no violation.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct Verdict {
    /// What contradicts the contract, worst first.
    pub violations: Vec<Violation>,
    /// What could not be judged, and why.
    pub unknowns: Vec<Unknown>,
    /// How many of the unknowns are items whose search reached [`crate::Options::steps_max`].
    pub exhausted_searches: usize,
    /// Observations that are not violations.
    pub remarks: Vec<Remark>,
    /// The rules that were applied, and to how much, in the order of their names.
    pub rules: Vec<RuleCount>,
    /// The counts of wrong items, by the id of their backup, restore or export.
    pub differences: BTreeMap<u64, Differences>,
}

/// The overall outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// No violation was found, and everything was judged.
    Pass,
    /// The contract is broken.
    Violation,
    /// No violation was found, but something could not be judged.
    Unknown,
}

impl Verdict {
    /// The overall outcome. Violations of every grade count.
    pub fn outcome(&self) -> Outcome {
        if !self.violations.is_empty() {
            Outcome::Violation
        } else if !self.unknowns.is_empty() {
            Outcome::Unknown
        } else {
            Outcome::Pass
        }
    }

    /// Whether no violation was found and everything was judged.
    pub fn is_pass(&self) -> bool {
        self.outcome() == Outcome::Pass
    }

    /// Whether a documented bound is broken.
    pub fn breaks_a_documented_bound(&self) -> bool {
        let documented = |violation: &Violation| violation.grade == Grade::Documented;
        self.violations.iter().any(documented)
    }
}

/// A rule and how often it was applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleCount {
    /// The rule.
    pub rule: Rule,
    /// To how many items, artefacts or transactions.
    pub times: u64,
}

/// A rule of the checker. An *artefact* is a backup, restore or export.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// Each item's writes, reads and artefact reads have one order that explains them all, each at an instant of its
    /// interval.
    ItemOrder,
    /// A time that the service chose for an artefact lies within its call.
    AnchorInCall,
    /// The time of an artefact is the one that was requested.
    AnchorAsAsked,
    /// The items of an artefact were read at one instant, if the contract requires that.
    CommonCut,
    /// The items that one transaction writes change at one instant.
    TransactionInstant,
    /// The values that one atomic read returns coexisted at one instant.
    ReadInstant,
    /// An artefact holds exactly the writes up to its log position.
    LogPosition,
    /// The indexes of a restored table match its items.
    IndexEntries,
}

impl Rule {
    /// The stable name of the rule.
    pub fn name(self) -> &'static str {
        match self {
            Self::ItemOrder => "item-order",
            Self::AnchorInCall => "anchor-in-call",
            Self::AnchorAsAsked => "anchor-as-asked",
            Self::CommonCut => "common-cut",
            Self::TransactionInstant => "transaction-instant",
            Self::ReadInstant => "read-instant",
            Self::LogPosition => "log-position",
            Self::IndexEntries => "index-entries",
        }
    }

    /// A one-sentence description.
    pub fn about(self) -> &'static str {
        match self {
            Self::ItemOrder => {
                "each item's writes, reads and artefact reads fit into one order, each at an instant of its interval"
            }
            Self::AnchorInCall => "the anchor of an artefact lies in the interval of its call",
            Self::AnchorAsAsked => "the anchor of an artefact is the time that its call asked for",
            Self::CommonCut => "the items of an artefact share one cut",
            Self::TransactionInstant => "the items that a transaction writes change at one instant",
            Self::ReadInstant => {
                "the items that one operation reads at once were there at one instant"
            }
            Self::LogPosition => "an artefact holds what the log holds up to its position",
            Self::IndexEntries => "the indexes of a restored table hold what its items ask for",
        }
    }
}

/// Something that contradicts the contract.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    /// The rule that is broken.
    pub rule: Rule,
    /// Whether a documented bound is broken, or an inference.
    pub grade: Grade,
    /// The clauses of the promise that is broken.
    pub clauses: Vec<String>,
    /// How many more items have the same violation. They get no counterexample.
    pub also: u64,
    /// The counterexample.
    pub witness: Witness,
}

/// A minimal counterexample: without any one of its facts there is no contradiction. Omitting a write means that it may
/// have happened at any time, or never. If the search cannot prove minimality, the summary names no cause.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Witness {
    /// The first sentence says what is wrong; the rest gives the item, times and values.
    pub summary: String,
    /// The facts, in the order of time.
    pub facts: Vec<Fact>,
    /// Nearby faults and clock moves. They are not part of the contradiction.
    pub context: Vec<Fact>,
}

impl Witness {
    /// What is wrong, in about ten words.
    pub fn headline(&self) -> &str {
        self.parts().0
    }

    /// The rest of the summary; empty where there is none.
    pub fn details(&self) -> &str {
        self.parts().1
    }

    fn parts(&self) -> (&str, &str) {
        self.summary.split_once(". ").unwrap_or((&self.summary, ""))
    }
}

/// One event of a witness, ready for display.
#[derive(Clone, Debug, PartialEq)]
pub struct Fact {
    /// The kind of event.
    pub role: Role,
    /// Where it comes from in the history.
    pub source: Source,
    /// The client or artefact: `client 3`, `on-demand-backup 2`.
    pub lane: String,
    /// The table and key of the item: `music {"pk":{"S":"a"}}`.
    pub item: Option<String>,
    /// A short label: `PutItem n=7`, `shows n=5`, `shows no item`.
    pub what: String,
    /// From the call's beginning to its end, in microseconds on the recorder's clock. The end is `i64::MAX` for a call
    /// that was never answered.
    pub shown_us: (i64, i64),
    /// When it may have taken effect, in microseconds on the recorder's clock: the permitted interval of an artefact, or
    /// the interval of a call.
    pub allowed_us: Vec<(i64, i64)>,
    /// The time that an artefact represents, in microseconds on the recorder's clock.
    pub anchor_us: Option<i64>,
    /// The whole fact in a sentence.
    pub words: String,
}

/// The kind of a fact.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A write that was acknowledged.
    Write,
    /// A write with an unknown outcome.
    UncertainWrite,
    /// A read.
    Read,
    /// The value of an item in an artefact.
    ArtefactRead,
    /// A fault.
    Fault,
    /// A move of the clock.
    ClockMove,
}

/// Where a fact comes from in the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// The call of this id.
    Call(u64),
    /// The artefact of this id.
    Artefact(u64),
    /// The declared initial content of a table.
    Table,
    /// An entry without an id.
    Other,
}

/// Something that could not be judged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unknown {
    /// The rule that was to be applied.
    pub rule: Rule,
    /// The item, artefact or calls concerned.
    pub subject: String,
    /// Why the rule could not be applied.
    pub reason: String,
}

/// An observation that is not a violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// The rule that noticed it.
    pub rule: Rule,
    /// The item, artefact or calls concerned.
    pub subject: String,
    /// What was noticed.
    pub text: String,
}
