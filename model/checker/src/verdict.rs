//! The result of checking a history: a pass, a violation with a witness, or unknown with a reason.

use std::collections::BTreeMap;

use crate::contract::Grade;
use crate::differences::Differences;

pub use crate::witness::wrong_read::{Anomaly, LastWrite, WriteEffect, WrongRead};

/// The result of checking a history. A pass means only that the [`Verdict::rules`] found no violation.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct Verdict {
    /// The violations of the contract, those of documented guarantees first.
    pub violations: Vec<Violation>,
    /// The parts of the history that could not be checked, each with the reason.
    pub unknowns: Vec<Unknown>,
    /// How many of the unknowns are items whose search reached [`crate::Options::steps_max`].
    pub exhausted_searches: usize,
    /// Observations that are not violations.
    pub remarks: Vec<Remark>,
    /// The rules that were applied, each with its number of applications, in the order of [`Rule`].
    pub rules: Vec<RuleCount>,
    /// The counts of wrong items, by the id of their backup, restore or export.
    pub differences: BTreeMap<u64, Differences>,
    /// How much the writes decided about the items of the backups, restores and exports.
    pub decided: Decided,
    /// The backups, restores and exports whose items were read, by id.
    pub readings: BTreeMap<u64, Reading>,
}

/// One reading of the items of a backup, restore or export. A backup has one for each of its restores.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reading {
    /// The kind of artefact, as the contract names it.
    pub kind: String,
    /// The id of the call that determines the content, if it is known.
    pub origin: Option<u64>,
    /// The restored table, if the items were derived from the recorded reads of one.
    pub restored_table: Option<String>,
    /// Whether the writes required it to hold some item. Any other would have passed if it were empty.
    pub must_hold_item: bool,
    /// Whether it was restored from a backup after the deletion of that backup's table.
    pub is_restored_after_deletion: bool,
    /// Whether some item is outside the documented interval, but within the contract's tolerance.
    pub is_inexact: bool,
}

/// How many items of all backups, restores and exports had to be in a certain state, by the writes alone. An item that
/// was written inside the permitted interval may be in either state, so a comparison of only such items proves nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct Decided {
    /// The backups, restores and exports whose items were recorded.
    pub artefacts: u64,
    /// The items that had to have the value of one write.
    pub one_value: u64,
    /// The other items that had to be present.
    pub present: u64,
    /// The items that had to be absent.
    pub absent: u64,
    /// The items that could be present or absent.
    pub open: u64,
}

impl Decided {
    /// Whether backups, restores or exports were read, and none of their items had to be present or absent.
    pub fn is_nothing(&self) -> bool {
        self.artefacts > 0 && self.one_value + self.present + self.absent == 0
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.one_value += other.one_value;
        self.present += other.present;
        self.absent += other.absent;
        self.open += other.open;
    }
}

impl std::fmt::Display for Decided {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            out,
            "in backups, restores and exports, {} items had to be present ({} with a known value) and {} absent; for {} more, \
             either was allowed",
            self.one_value + self.present,
            self.one_value,
            self.absent,
            self.open
        )
    }
}

/// The overall outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// No violation was found, and everything was checked.
    Pass,
    /// The service violated one of its guarantees.
    Violation,
    /// No violation was found, but part of the history could not be checked.
    Unknown,
}

impl Verdict {
    /// The overall outcome. Violations of inferred guarantees count, as well as those of documented ones.
    pub fn outcome(&self) -> Outcome {
        if !self.violations.is_empty() {
            Outcome::Violation
        } else if !self.unknowns.is_empty() {
            Outcome::Unknown
        } else {
            Outcome::Pass
        }
    }

    /// Whether no violation was found and everything was checked.
    pub fn is_pass(&self) -> bool {
        self.outcome() == Outcome::Pass
    }
}

/// A rule and how often it was applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleCount {
    pub rule: Rule,
    /// The number of items, backups, restores, exports or transactions that it was applied to.
    pub times: u64,
}

/// A consistency property that the checker verifies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Rule {
    /// Each item is linearizable as a register. A backup, restore or export counts as a read in the interval that the
    /// contract permits.
    ItemOrder,
    /// If the service chose the timestamp of a backup, restore or export, that timestamp lies within the call that
    /// created it.
    AnchorInCall,
    /// If the caller requested a point in time, the restore or export reports that time.
    AnchorAsAsked,
    /// A backup, restore or export is a consistent snapshot (all items were read at one instant), if the contract
    /// requires that.
    CommonCut,
    /// A write transaction is atomic: all its items change at one instant.
    TransactionInstant,
    /// A read transaction is atomic: the values that it returns coexisted at one instant.
    ReadInstant,
    /// If a backup, restore or export is identified by a position in the service's commit log instead of a time, it
    /// holds exactly the writes up to that position.
    LogPosition,
    /// The indexes of a restored table match its items.
    IndexEntries,
    /// The responses about tables, backups and exports follow from the calls before them. For example, a backup that
    /// nobody has deleted is still there.
    ControlPlane,
}

impl Rule {
    /// The stable name of the rule.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The name for readers. [`Self::name`] is the one for programs.
    pub fn title(self) -> &'static str {
        match self {
            Self::AnchorInCall => "time-in-call",
            Self::AnchorAsAsked => "time-as-requested",
            Self::CommonCut => "consistent-snapshot",
            _ => self.name(),
        }
    }

    /// A one-sentence description.
    pub fn about(self) -> &'static str {
        match self {
            Self::ItemOrder => {
                "each item's writes, reads and artefact reads fit into one order, each at an instant of its interval"
            }
            Self::AnchorInCall => "the time reported for a backup, restore or export lies in the interval of its call",
            Self::AnchorAsAsked => "the time reported for a backup, restore or export is the requested one",
            Self::CommonCut => "the items of a backup, restore or export were read at one instant",
            Self::TransactionInstant => {
                "the items that a transaction writes change at one instant, and transactions have one order"
            }
            Self::ReadInstant => "the items that one operation reads at once were there at one instant",
            Self::LogPosition => "a backup, restore or export holds exactly the writes up to its log position",
            Self::IndexEntries => "the indexes of a restored table match its items",
            Self::ControlPlane => "the responses about tables, backups and exports follow from the calls before them",
        }
    }
}

/// A violation of the contract: the guarantees that the service is checked against.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    /// The rule that is broken.
    pub rule: Rule,
    /// Whether the violated guarantee is documented or only inferred.
    pub grade: Grade,
    /// The ids of the violated clauses, such as `CONSISTENCY-001`.
    pub clauses: Vec<String>,
    /// The number of additional items with the same violation, for which no witness is built.
    pub also: u64,
    /// The events that contradict each other.
    pub witness: Witness,
}

impl Violation {
    /// A violation that no other item shares.
    pub(crate) fn new(rule: Rule, grade: Grade, clauses: Vec<String>, witness: Witness) -> Self {
        Self { rule, grade, clauses, also: 0, witness }
    }

    /// A violation of the clause with this id, which the events of `witness` contradict directly.
    pub(crate) fn of_clause(clause: &str, witness: Witness) -> Self {
        let concerns_items = witness.facts.iter().any(|it| it.item.is_some());
        let rule = if concerns_items { Rule::ItemOrder } else { Rule::ControlPlane };
        let grade = crate::clauses::grade(clause);
        Self::new(rule, grade, vec![clause.to_owned()], witness)
    }
}

/// A minimal counterexample: a set of events that contradict each other, and no longer do if any one is removed. A
/// removed write is treated as having happened at any time, or never.
///
/// If the set is too long to show in full, or the search cannot prove it minimal, the summary does not guess at an
/// anomaly such as a lost write. Unless a value was never written, it says only that the operations fit into no order.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Witness {
    /// The first sentence says what is wrong; the rest gives the item, times and values.
    pub summary: String,
    /// What had to come instead, if the facts contradict a clause directly. Otherwise empty.
    pub expected: String,
    /// The events that contradict each other, in chronological order.
    pub facts: Vec<Fact>,
    /// Injected faults and clock jumps around that time. They are not part of the contradiction.
    pub context: Vec<Fact>,
    /// The same as data, if the contradiction is that one read has a wrong item.
    pub wrong_read: Option<Box<WrongRead>>,
    /// The transaction whose repetition has had an effect, if that explains the contradiction.
    pub repeated_call: Option<Source>,
}

impl Witness {
    /// The first sentence of the summary: about ten words that name the anomaly.
    pub fn headline(&self) -> &str {
        self.split_summary().0
    }

    /// The rest of the summary; empty if it has only one sentence.
    pub fn details(&self) -> &str {
        self.split_summary().1
    }

    fn split_summary(&self) -> (&str, &str) {
        self.summary.split_once(". ").unwrap_or((&self.summary, ""))
    }
}

/// One event of a witness, formatted for display.
#[derive(Clone, Debug, PartialEq)]
pub struct Fact {
    /// The kind of event.
    pub role: Role,
    /// The history entry that it comes from.
    pub source: Source,
    /// The name of the client, backup, restore or export, which labels its row in a timeline: `client 3`,
    /// `on-demand-backup 2`.
    pub lane: String,
    /// The table and key of the item: `music {"pk":{"S":"a"}}`.
    pub item: Option<String>,
    /// A short label for the operation and its value: `PutItem n=7`, `shows n=5`, `shows no item`.
    pub what: String,
    /// The call's invocation and response times, in microseconds on the recorder's clock. The response time is
    /// `i64::MAX` for a call that got no response.
    pub shown_us: (i64, i64),
    /// The intervals in which its linearization point may lie, in microseconds on the recorder's clock: the interval of
    /// a call, or the one that the contract permits for a backup, restore or export.
    pub allowed_us: Vec<(i64, i64)>,
    /// The point in time that a backup, restore or export represents, in microseconds on the recorder's clock.
    pub anchor_us: Option<i64>,
    /// A full-sentence description of the event.
    pub words: String,
}

/// The kind of an event in a witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A write that was acknowledged.
    Write,
    /// A write with an unknown outcome.
    UncertainWrite,
    Read,
    /// The value of an item in a backup, restore or export.
    ArtefactRead,
    /// An injected fault.
    Fault,
    /// A jump of the service's clock, made by the recorder.
    ClockMove,
}

/// The history entry that an event comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// The call with this id.
    Call(u64),
    /// The backup, restore or export with this id.
    Artefact(u64),
    /// The declared initial content of a table.
    Table,
    /// An entry without an id.
    Other,
}

/// A part of the history that could not be checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unknown {
    /// The rule that was to be applied.
    pub rule: Rule,
    /// The item, backup, restore, export or calls concerned.
    pub subject: String,
    /// Why the rule could not be applied.
    pub reason: String,
}

/// An observation that is not a violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// The rule whose check produced the observation.
    pub rule: Rule,
    /// The item, backup, restore, export or calls concerned.
    pub subject: String,
    /// A description of the observation.
    pub text: String,
}
