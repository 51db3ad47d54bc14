//! The known differences of a failing case, in a form that is the same in every run.
//!
//! Each *entry* is a line of text with a count. The text has the tier (severity), the step and the difference:
//!
//! ```text
//! "behaviour | steps/4 DescribeBackup | /BackupDescription/SourceTableDetails/TableId absent": 1
//! ```
//!
//! An entry about wrong items also says what is *blamed*: a recovery path (such as a backup or an export), or the
//! source table, which already had the items wrong.
//!
//! Responses are compared field by field, and a wrong field that goes missing is a new difference. Names, times and
//! messages are left out, and so is whatever else varies between runs:
//!
//! - Items that a step lists are identified by a checksum, which ignores the order of items and of set elements.
//! - Generated items are counted. More than 100 missing items are rounded up to a power of ten, and the loss of all
//!   items is a separate entry.
//! - If a listing is known to return the wrong entries, it does not matter which ones, because that depends on other
//!   cases.
//! - In a case that fails anyway, an export or import may already be over at its first response, with its end time and
//!   counts.

use std::collections::{BTreeMap, BTreeSet};

use lookback_findings::finding::{Blamed, Finding, Findings, Kind, StepKind, Tier, mask_volatile};
use lookback_findings::verdict::Verdict;
use lookback_findings::verdict::reason::{Reason, ReasonKind};
use lookback_findings::words::plain_names;
pub use lookback_judge::stored::entry::KnownFinding;
use lookback_judge::stored::entry::is_listing;
use serde::{Deserialize, Serialize};

/// How one case is known to fail: each entry, by its text in a file, with its maximum count.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "CountsByText", into = "CountsByText")]
pub struct KnownDifferences(BTreeMap<String, (KnownFinding, u64)>);

type CountsByText = BTreeMap<String, u64>;

impl From<CountsByText> for KnownDifferences {
    fn from(written: CountsByText) -> Self {
        let entries = written.into_iter();
        Self(BTreeMap::from_iter(entries.map(|(text, count)| {
            let entry = KnownFinding::read(&text);
            (text, (entry, count))
        })))
    }
}

impl From<KnownDifferences> for CountsByText {
    fn from(known: KnownDifferences) -> Self {
        Self::from_iter(known.0.into_iter().map(|(text, (_, count))| (text, count)))
    }
}

impl PartialEq for KnownDifferences {
    fn eq(&self, other: &Self) -> bool {
        CountsByText::from(self.clone()) == CountsByText::from(other.clone())
    }
}

impl Eq for KnownDifferences {}

type EntryKey<'a> = (Option<Tier>, &'a str, String);

struct EntriesByKey<'a>(BTreeMap<EntryKey<'a>, Vec<(&'a KnownFinding, u64)>>);

impl<'a> EntriesByKey<'a> {
    /// The total count of the entries that have the same key as `entry` and are selected; `None` if there are none.
    fn count(&self, entry: &'a KnownFinding, is_selected: impl Fn(&KnownFinding) -> bool) -> Option<u64> {
        let counted = self.0.get(&entry.key())?.iter().filter(|(it, _)| is_selected(it));
        counted.map(|(_, count)| *count).reduce(u64::saturating_add)
    }
}

impl KnownDifferences {
    /// The differences of a failure, with large counts rounded up.
    pub fn of(failure: &Findings) -> Self {
        let mut known = Self::exactly(failure.counted());
        for (entry, count) in known.0.values_mut() {
            if entry.is_rounded(*count) {
                *count = 10_u64.saturating_pow((*count - 1).ilog10() + 1);
            }
        }
        known
    }

    /// The entries for these findings, with counts that are not rounded.
    pub(super) fn exactly(findings: Vec<&Finding>) -> Self {
        let (mut entries, mut seen) = (BTreeMap::new(), BTreeSet::new());
        for finding in findings {
            // This finding needs no entry: items that were not compared because the case ended have their own.
            if finding.early_end_verdict() == Some(Verdict::Unspecified) && !finding.is_missed_status() {
                continue;
            }
            // The same field may differ in several elements of an array. Listings are exempt from that count, because
            // their length depends on other cases.
            let is_call = matches!(&finding.step.kind, StepKind::Call(it) | StepKind::Pages(it) if !is_listing(*it));
            let field = finding.pointer().filter(|it| !it.is_empty());
            let is_further_element = is_call && field.is_some_and(|it| seen.insert((finding.step.name(), it)));
            for entry in KnownFinding::all_of(finding) {
                let (_, count) = entries.entry(entry.text()).or_insert((entry, 0_u64));
                *count = match finding.tier() {
                    Some(Tier::Data) => count.saturating_add(finding.kind.count()),
                    _ => (*count + u64::from(is_further_element)).max(1),
                };
            }
        }
        Self(entries)
    }

    pub fn entries(&self) -> impl Iterator<Item = &KnownFinding> + Clone {
        self.0.values().map(|(entry, _)| entry)
    }

    pub(crate) fn forget_blame(&mut self) {
        for (entry, _) in self.0.values_mut() {
            entry.blamed = Blamed::Step;
        }
    }

    /// The total count of the selected entries; `None` if there are none.
    fn sum(&self, is_selected: impl Fn(&KnownFinding) -> bool) -> Option<u64> {
        let counted = self.0.values().filter(|(it, _)| is_selected(it));
        counted.map(|(_, count)| *count).reduce(u64::saturating_add)
    }

    /// The entries, indexed by [key](KnownFinding::key). A case may have hundreds, and each is looked up among the
    /// entries of another run.
    fn by_key(&self) -> EntriesByKey<'_> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (entry, count) in self.0.values() {
            groups.entry(entry.key()).or_default().push((entry, *count));
        }
        EntriesByKey(groups)
    }

    /// How many differences are known at the same place as `entry` and with a compatible blame, and whether that number
    /// is rounded up.
    pub(super) fn count_at_place_of(&self, entry: &KnownFinding) -> (u64, bool) {
        let is_here = |it: &KnownFinding| it.has_place_of(entry) && it.allows_blame_of(entry);
        let mut entries = self.0.values();
        let is_rounded = entries.any(|(it, count)| is_here(it) && it.is_rounded(*count));
        (self.sum(is_here).unwrap_or(0), is_rounded)
    }

    /// Whether a finding has an entry.
    pub(super) fn has(&self, finding: &Finding) -> bool {
        let entries = KnownFinding::all_of(finding);
        entries.iter().all(|entry| self.entries().any(|it| it.is_like(entry)))
    }

    /// Whether any difference is known at the step of a finding.
    pub(super) fn has_step_of(&self, finding: &Finding) -> bool {
        let mut entries = self.entries().filter(|it| it.tier.is_some());
        entries.any(|it| it.step.position == finding.step.position)
    }

    /// The entries about data that `found` lacks, except those whose count depends on timing.
    pub(super) fn data_entries_missing_from<'a>(&'a self, found: &'a Self) -> impl Iterator<Item = &'a KnownFinding> {
        let (entries, found) = (self.0.values(), found.by_key());
        entries
            .filter(move |(it, count)| found.count(it, |_| true).is_none() && !it.is_rounded(*count))
            .map(|(it, _)| it)
            .filter(|it| it.tier == Some(Tier::Data))
    }

    /// The entries of `self` that `known` lacks or has with a smaller count, or that blame a recovery path where
    /// `known` blames something else.
    pub fn not_covered_by<'a>(&'a self, known: &'a Self) -> impl Iterator<Item = &'a KnownFinding> {
        let (own, known) = (self.by_key(), known.by_key());
        let new = self.0.values().filter(move |(entry, count)| {
            known.count(entry, |_| true) < own.count(entry, |_| true)
                || known.count(entry, |it| it.allows_blame_of(entry)) < Some(*count)
        });
        new.map(|(entry, _)| entry)
    }

    /// The index of the step at which the recorded run has missed a transient status. Nothing is known from there on.
    pub(super) fn first_unseen_step(&self) -> Option<usize> {
        let mut entries = self.entries();
        let end = entries.find(|it| it.kind == Kind::EarlyEnd(Verdict::Unspecified));
        end?.step.index
    }

    /// Whether a failure shows a loss of data that is not among the known differences: wrong items, or a restore,
    /// export or import that was accepted and then failed.
    pub(crate) fn misses_loss_of(&self, failure: &Findings) -> bool {
        let was_accepted = failure.error().is_none();
        let mut findings = failure.counted();
        findings.retain(|it| it.shows_wrong_items() || (was_accepted && it.kind == Kind::NotReturned));
        let found = Self::exactly(findings);
        found.not_covered_by(self).next().is_some()
    }

    /// Whether `reason` says that the run's time limit ended a poll early, at a step that is known to fail.
    pub(crate) fn explains_timeout(&self, reason: &Reason) -> bool {
        let text = plain_names(&mask_volatile(reason));
        let is_step_in_reason = |entry: &KnownFinding| text.contains(&plain_names(&entry.step_name));
        reason.kind == ReasonKind::RunTimeLimit && self.entries().any(is_step_in_reason)
    }

    /// Replaces the entries with those of a failure. If the run's time limit ended the case at a known failure, the
    /// earlier entries are kept as well. Rounded counts, which depend on timing, never decrease.
    pub fn update(&mut self, failure: &Findings) {
        let mut found = Self::of(failure);
        for (entry, count) in found.0.values_mut() {
            if entry.is_rounded(*count) {
                let known_count = self.sum(|it| it.is_same(entry)).unwrap_or(0);
                *count = known_count.max(*count);
            }
        }
        let mut findings = failure.counted().into_iter();
        if findings.any(|it| self.explains_timeout(&it.why_unchecked())) {
            found.0.retain(|_, (entry, _)| entry.tier.is_some());
            self.0.extend(found.0);
        } else {
            *self = found;
        }
    }
}
