//! A [`Finding`] is one difference from what a case expects, or one check that could not be made. For example: at step
//! 3, the field `/Table/TableStatus` should be `ACTIVE`, and is `CREATING`.
//!
//! The terminal, the HTML page and the JSON report show a finding through [`crate::words`]. *Expectations*, a user's
//! file of known failures, identify it by its fields.
//!
//! Wrong items are blamed on a *recovery path* (a kind of backup, restore, export or import), or on the *live table*
//! that the case has written to. A *source scan*, a scan of that table before the backup or export, decides between
//! them. *Listed* items are written out in the case, and *generated* ones come from a dataset.

mod assertion;
mod checksum;
mod harm;
mod insight;
mod path;
pub mod phrases;
mod sides;
mod step;
mod tier;

use std::borrow::Cow;
use std::sync::Arc;

use lookback_client::Operation;
pub use lookback_gate::baseline::table::Damage;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::failure_report::Context;
pub use crate::verdict::Verdict;
use crate::verdict::reason::{Reason, ReasonKind};
pub use assertion::{Assertion, FROM_MODEL, VariableSource};
pub use checksum::{checksum, mask_volatile};
pub use harm::Harm;
pub use insight::Insight;
pub use path::RecoveryPath;
pub use sides::KEPT_CHARS_MAX;
pub use sides::{Got, Reply, Shown, Wanted};
pub use step::{StepId, StepKind};
pub use tier::Tier;
pub use tier::{EXPORT_FIELDS, ITEM_FIELDS, json_mentions_any, reads_items};

/// One difference from what a case expects, or one check that could not be made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    pub step: StepId,
    pub place: Place,
    /// Of several allowed responses (`any_of`), the one that came closest. The outermost list is first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variants: Vec<Variant>,
    pub kind: Kind,
    pub wanted: Wanted,
    pub got: Got,
    /// The clause that this breaks, whatever its case is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clause: Option<String>,
    /// The clause that the expectation of its step checks, if the finding is about that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asserted: Option<String>,
    pub blamed: Blamed,
    /// What the wrong items of its comparison have in common. Only the first of their findings has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub insight: Option<Insight>,
    /// Whether it is about an export without a file manifest, whose files were told from those of others by when they
    /// appeared.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_separated_export: bool,
    /// The operation and body of the request. Only the first finding of a step has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// The status and body of the response to that request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub response: Option<String>,
    /// The last lines that a started service has printed during the step. Only the first finding of a step has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub printed: Vec<String>,
    /// The first of the items that this finding counts. Reports leave them out.
    #[serde(skip)]
    pub items: Vec<WrongItem>,
    /// All that is wrong with those items, for the comparison with another build. Reports leave it out.
    #[serde(skip)]
    pub parts: Arc<[WrongPart]>,
    /// Reports leave it out.
    #[serde(skip)]
    pub aspect: Aspect,
    /// Whether it only shows that a page has ended elsewhere, which loses nothing. Reports leave it out.
    #[serde(skip)]
    pub is_of_page_size: bool,
    /// For a field that differs from the reference model's. Reports leave it out.
    #[serde(skip)]
    pub assertion: Option<Arc<Assertion>>,
    /// The same defect as a reader would put it, where that differs: the wrong field of an entry that no pattern fits,
    /// or the rejection of a valid request in place of the errors that its poll would have waited out. Reports leave it
    /// out.
    #[serde(skip)]
    pub plainer: Option<Arc<Finding>>,
    /// The calls that have led to it. JSON leaves them out.
    #[serde(skip)]
    pub told: Option<Arc<Context>>,
    /// For an early end: the kind of the reason in `got`. JSON has only its text.
    #[serde(skip)]
    pub reason_kind: ReasonKind,
}

/// Distinguishes the reads of one step that have the same [`Read`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Aspect {
    #[default]
    Plain,
    /// A Query of the lower sort keys, in descending order.
    Backwards,
    /// A Query of a local index that asks for all attributes, forwards and backwards.
    AllAttributes,
    AllAttributesBackwards,
    /// A Scan of the source table of a backup, restore or export.
    Source,
    /// A read that checks whether a request which had to be rejected has destroyed data.
    Aftermath,
}

/// The smallest thing about items that can be wrong by itself: an element, an attribute, an image, an item, or an
/// order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrongPart {
    /// The canonical key of its item, if it has one.
    pub key: Option<String>,
    /// Where it is within that item, or else within the read. Empty for the whole.
    pub within: Vec<String>,
    pub damage: Damage,
    pub wanted: Wanted,
    pub got: Got,
    /// The [`checksum`] of the returned item or attribute, because `got` may only describe it.
    pub found_checksum: Option<String>,
}

/// The largest count of missing items that expectations record exactly. Larger counts can depend on timing, as when a
/// table is ACTIVE while it is still being filled.
pub const EXACT_COUNT_MAX: u64 = 100;

/// One wrong item of a [`Finding`]. A report may choose it as the example that it shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrongItem {
    /// Null if the read went wrong as a whole.
    pub key: serde_json::Value,
    /// The checksum of its key and its [`Mismatch`].
    pub checksum: u32,
    pub wanted: Wanted,
    pub got: Got,
}

/// Where in a response a difference is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Place {
    /// A JSON pointer into the body, which is empty for the whole.
    Member(String),
    Status,
    Error,
    Message,
    /// The bytes of the body.
    Body,
    Header(String),
    /// How often the service lets the operation be called.
    Rate,
    /// The generated items that a read has returned.
    Read(Read),
}

/// One way of reading a table or one of its indexes. The files of an export count as a Scan.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Read {
    pub by: ReadBy,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub enum ReadBy {
    #[default]
    Scan,
    ParallelScan,
    Query,
    GetItem,
    BatchGetItem,
}

/// One of the responses that `any_of` allows, counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Variant {
    pub number: usize,
    pub of: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A value or an outcome is not the wanted one.
    Differs,
    /// Generated items are wrong. `wanted` and `got` are about the one with the smallest key.
    Generated {
        mismatch: Mismatch,
        count: u64,
        /// How many are wrong in the same way, but are another's fault.
        count_blamed_elsewhere: u64,
        expected_count: u64,
    },
    /// One item or record is wrong, of those that a step lists.
    Listed {
        /// The totals of the comparison. Reports of earlier releases have them in `got`.
        counts: Option<Counts>,
        /// What identifies it in expectations.
        checksums: Vec<String>,
    },
    /// A valid restore, export or import was rejected or never completed.
    NotReturned,
    /// Items were not compared for another reason.
    NotCompared,
    /// The case went on past a difference, and then ended with this verdict.
    EarlyEnd(Verdict),
}

impl Kind {
    /// How generated items are wrong.
    pub fn mismatch(&self) -> Option<Mismatch> {
        match self {
            Self::Generated { mismatch, .. } => Some(*mismatch),
            _ => None,
        }
    }

    /// The number of wrong items that a difference in the data stands for.
    pub fn count(&self) -> u64 {
        match self {
            Self::Generated { count, .. } => *count,
            _ => 1,
        }
    }
}

/// How a returned item differs from the expected ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Mismatch {
    Missing,
    Extra,
    Changed,
    Repeated,
    /// An item or export record is malformed, or the read itself returned an error or never ended.
    Unreadable,
    /// A Query returned items out of sort-key order.
    Misordered,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Counts {
    pub missing: usize,
    pub extra: usize,
    pub changed: usize,
    pub read: usize,
}

/// Whose fault a finding is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Blamed {
    /// The operation of the step.
    #[default]
    Step,
    Path(RecoveryPath),
    /// The items came back by a path, which has only passed on what the live table showed.
    LiveTable,
    /// A kind of [`Self::LiveTable`]: a write of this item was wrongly rejected or accepted, so nothing was lost.
    MisansweredWrite,
    /// The items came back by a path, and no source scan says whether the live table had them right.
    Unjudged,
}

impl Blamed {
    pub fn path(self) -> Option<RecoveryPath> {
        match self {
            Self::Path(path) => Some(path),
            _ => None,
        }
    }

    pub fn is_live_table(self) -> bool {
        matches!(self, Self::LiveTable | Self::MisansweredWrite)
    }

    /// The name of what is blamed for wrong items, for reports.
    pub fn culprit(self) -> &'static str {
        match self {
            Self::Path(path) => path.display_name(),
            Self::Unjudged => "path or live table",
            _ => "live table",
        }
    }
}

impl Finding {
    /// Whether the service has ended, or has not come back from a restart.
    pub fn is_crash(&self) -> bool {
        matches!(self.step.kind, StepKind::Crash(_)) || self.harm().is_some_and(Harm::is_outage)
    }

    /// A difference that has no step yet.
    pub fn new(place: Place, wanted: Wanted, got: Got) -> Self {
        Self {
            step: StepId::default(),
            place,
            variants: Vec::new(),
            kind: Kind::Differs,
            wanted,
            got,
            clause: None,
            asserted: None,
            blamed: Blamed::Step,
            insight: None,
            is_of_separated_export: false,
            request: None,
            response: None,
            printed: Vec::new(),
            items: Vec::new(),
            parts: Arc::default(),
            aspect: Aspect::default(),
            is_of_page_size: false,
            assertion: None,
            plainer: None,
            told: None,
            reason_kind: ReasonKind::Other,
        }
    }

    /// A difference at a JSON pointer.
    pub fn at(pointer: &str, wanted: Wanted, got: Got) -> Self {
        Self::new(Place::Member(pointer.to_owned()), wanted, got)
    }

    /// A valid request was rejected.
    pub fn rejection(operation: Operation, got: impl Into<Got>) -> Self {
        Self::new(Place::Error, Wanted::Success(operation), got.into())
    }

    /// A check that was not made, or items that did not come back, and why.
    pub fn unchecked(step: StepId, kind: Kind, why: impl Into<Reason>) -> Self {
        let why = why.into();
        Self { step, kind, reason_kind: why.kind, ..Self::at("", Wanted::Items, Got::Words(why.text)) }
    }

    /// The finding as a failure report describes it. See [`Self::plainer`].
    pub fn narrowed(&self) -> Cow<'_, Self> {
        let Some(inner) = &self.plainer else {
            return Cow::Borrowed(self);
        };
        Cow::Owned(Self {
            place: inner.place.clone(),
            wanted: inner.wanted.clone(),
            got: inner.got.clone(),
            plainer: None,
            ..self.clone()
        })
    }

    /// The JSON pointer into the body, if the difference is there.
    pub fn pointer(&self) -> Option<&str> {
        match (&self.place, &self.kind) {
            (Place::Member(pointer), Kind::Differs | Kind::Listed { .. }) => Some(pointer),
            _ => None,
        }
    }

    /// The pointer with `*` for array indices, which depend on the order of a listing.
    pub fn wildcard_pointer(&self) -> Option<String> {
        let parts = self.pointer()?.split('/');
        let parts = parts.map(|part| part.parse::<usize>().map_or(part, |_| "*"));
        Some(Vec::from_iter(parts).join("/"))
    }

    /// Whether two findings are at the same place of a response, apart from array indices.
    pub fn has_place_of(&self, other: &Self) -> bool {
        match self.wildcard_pointer() {
            Some(pointer) => Some(pointer) == other.wildcard_pointer(),
            None => self.place == other.place && other.pointer().is_none(),
        }
    }

    /// The operation that went wrong. A step with generated writes calls several.
    pub fn operation(&self) -> Operation {
        match (&self.step.kind, self.wanted.operation()) {
            (StepKind::GeneratedWrites, Some(operation)) => operation,
            _ => self.step.operation(),
        }
    }

    /// The recovery path that is blamed.
    pub fn recovery_path(&self) -> Option<RecoveryPath> {
        self.blamed.path()
    }

    /// Whether the service returned wrong items, and not an error or no copy at all.
    pub fn shows_wrong_items(&self) -> bool {
        let is_in_items = self.pointer().is_some() || matches!(self.place, Place::Read(_));
        self.tier() == Some(Tier::Data) && is_in_items && !self.got.is_error()
    }

    /// False only for a read of generated items other than the plain Scan of the table, such as a Query.
    pub fn is_of_scan(&self) -> bool {
        !matches!(&self.place, Place::Read(read) if *read != Read::default())
    }

    /// Whether one request of the case has led to it.
    pub fn is_of_call(&self) -> bool {
        use StepKind::{Call, Crash, GeneratedWrites, Pages, Preparation};
        matches!(self.step.kind, Call(_) | Pages(_) | GeneratedWrites | Preparation | Crash(_))
    }

    /// Whether it breaks a *relation*: a rule that all responses must satisfy, whatever their steps expect.
    pub fn is_broken_relation(&self) -> bool {
        self.step.index.is_none() && self.clause.is_some() && self.pointer().is_some()
    }

    /// Whether a response lacks the member that the finding is about.
    pub fn lacks_member(&self) -> bool {
        let is_null = matches!(&self.got, Got::Value(it) if it.json == "null");
        (self.got == Got::Nothing || is_null) && self.pointer().is_some()
    }

    pub fn is_wrong_status_or_error(&self) -> bool {
        matches!(self.place, Place::Status | Place::Error)
    }

    /// Whether a valid request was rejected.
    pub fn is_wrong_rejection(&self) -> bool {
        self.is_wrong_status_or_error() && matches!(self.wanted, Wanted::HttpStatus(200) | Wanted::Success(_))
    }

    /// Whether a request was accepted that has to be rejected.
    pub fn is_wrong_acceptance(&self) -> bool {
        self.is_wrong_status_or_error()
            && self.wanted != Wanted::NoSecondEffect
            && matches!(&self.got, Got::Reply(reply) if reply.status == 200 && reply.error.is_none())
    }

    pub fn early_end_verdict(&self) -> Option<Verdict> {
        match self.kind {
            Kind::EarlyEnd(verdict) => Some(verdict),
            _ => None,
        }
    }

    /// Whether the case ended here because a transient status, such as CREATING, was already over. That depends on
    /// latency.
    pub fn is_missed_status(&self) -> bool {
        self.early_end_verdict().is_some() && self.reason_kind.depends_on_timing()
    }

    /// Why a check was not made.
    pub fn why_unchecked(&self) -> Reason {
        match (&self.wanted, &self.got) {
            (Wanted::Items, Got::Words(why)) => Reason { kind: self.reason_kind, text: why.clone() },
            _ => Reason::default(),
        }
    }
}

/// All that a failing case has found. The findings of its most severe step come first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Findings(pub Vec<Finding>);

impl Findings {
    /// The findings that count. If a request got the wrong status or error type, differences in its body do not.
    pub fn counted(&self) -> Vec<&Finding> {
        let wrong_statuses = self.0.iter().filter(|it| it.is_wrong_status_or_error());
        let steps = Vec::from_iter(wrong_statuses.map(|it| &it.step));
        let counts = |it: &&Finding| it.pointer().is_none() || !steps.contains(&&it.step);
        self.0.iter().filter(counts).collect()
    }

    /// The most severe tier.
    pub fn tier(&self) -> Tier {
        let tiers = self.counted().into_iter().filter_map(Finding::tier);
        tiers.min().unwrap_or(Tier::Behaviour)
    }

    pub fn has_wrong_items(&self) -> bool {
        self.counted().into_iter().any(Finding::shows_wrong_items)
    }

    /// The finding that leads the report.
    pub fn first(&self) -> Option<&Finding> {
        self.0.first()
    }

    /// The error that the leading step got, if any.
    pub fn error(&self) -> Option<&Reply> {
        let step = &self.first()?.step;
        let of_step = self.0.iter().take_while(|it| it.step == *step);
        of_step.filter_map(|it| it.got.reply()).find(|it| it.status != 200)
    }

    /// Moves all findings to another step.
    #[must_use]
    pub fn in_step(mut self, step: &StepId) -> Self {
        self.0.iter_mut().for_each(|it| it.step = step.clone());
        self
    }

    /// If the case went on past a difference and then ended with neither pass nor fail: that verdict and its reason.
    pub fn ending(&self) -> Option<(Verdict, Reason)> {
        let mut findings = self.0.iter();
        findings.find_map(|it| Some((it.early_end_verdict()?, it.why_unchecked())))
    }
}
