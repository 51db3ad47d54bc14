//! How a failure differs from the known one.

use super::Standing;
use super::known::{ABSENT, Entry, KnownDifferences, entries_of, mask_volatile, wrong_count};
use crate::pattern::difference::shortened;
use crate::tier::Tier;
use crate::tier::finding::{self, Finding, NOT_COMPARED};
use crate::verdict::reason::ReasonKind;
use crate::verdict::{Failure, Verdict};

/// Starts the line of a known difference in the data that no longer occurs.
pub const GONE: &str = "gone: ";
/// Separates the line of a new difference from its counts.
pub const COUNTS_START: &str = "; differences here: ";
/// How much of the expected and of the actual value a line shows, in characters.
const VALUE_CHARS_MAX: usize = 300;
/// The members of an export's or import's description that depend on how far the job is.
const PROGRESS_MEMBERS: [&str; 12] = [
    "ExportStatus",
    "ImportStatus",
    "EndTime",
    "ItemCount",
    "BilledSizeBytes",
    "ExportManifest",
    "ProcessedSizeBytes",
    "ProcessedItemCount",
    "ImportedItemCount",
    "ErrorCount",
    "FailureCode",
    "FailureMessage",
];

/// What a known difference in a response excuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Excuses {
    /// Only itself, and what is known to vary with it.
    ItsMember,
    /// Every other difference in that body. Files that do not say what ran were written for this rule.
    ItsResponse,
}

/// The line that reports a finding as new, without its counts.
pub fn new_line(finding: &Finding<'_>) -> String {
    let place = match finding.location {
        "" => String::new(),
        location => format!("at {location}: "),
    };
    let [expected, got] = [finding.expected, finding.got_without_checksums()]
        .map(|text| shortened(text, VALUE_CHARS_MAX));
    format!(
        "new: {}: {place}expected {expected}, got {got}",
        finding.step
    )
    .replace(['\n', '\r'], " ")
}

impl KnownDifferences {
    /// Compares a failure with the known one, ignoring differences less severe than `tier`. Returns whether the failure is
    /// expected, unexpected or inconclusive, and one line for each new difference and each difference in data that is gone.
    #[doc(hidden)]
    pub fn compare(&self, failure: &Failure, tier: Tier) -> (Standing, Vec<String>) {
        self.compare_by(Excuses::ItsResponse, failure, tier)
    }

    /// Like [`Self::compare`], by the given rule.
    pub(super) fn compare_by(
        &self,
        excuses: Excuses,
        failure: &Failure,
        tier: Tier,
    ) -> (Standing, Vec<String>) {
        let found = Self::of(failure);
        let findings = finding::all(failure);
        // Latency decides whether a short-lived status, such as CREATING, ends before the case can observe it.
        let is_missed_status = |it: &Finding<'_>| {
            it.early_end_verdict().is_some()
                && ReasonKind::parse(it.got) == ReasonKind::TransientStatusMissed
        };
        let early_end = findings.iter().find(|it| {
            it.early_end_verdict() == Some(Verdict::Indeterminate) || is_missed_status(it)
        });
        let is_in_scope = |entry: &Entry<'_>| match entry.tier {
            Some(entry_tier) => entry_tier <= tier,
            None => early_end.is_none() && (tier > Tier::Data || entry.location == NOT_COMPARED),
        };
        let new: Vec<Entry<'_>> = found
            .not_covered_by(self)
            .filter(is_in_scope)
            .filter(|entry| !self.is_excused(excuses, entry, &findings))
            .collect();
        let mut changes: Vec<String> = findings
            .iter()
            .filter_map(|finding| {
                let texts = entries_of(finding);
                let entry = new
                    .iter()
                    .find(|it| texts.iter().any(|text| it.text == text))?;
                Some(new_line(finding) + &self.counts(entry, &findings))
            })
            .collect();
        if early_end.is_none() {
            // An entry that is no longer true would hide a recurrence of that data loss.
            let gone = self.data_entries_missing_from(&found).map(|it| {
                let line = format!("{GONE}{}: wrong items {}", it.step, it.pointer());
                line.trim_end().to_owned()
            });
            changes.extend(gone);
        }
        changes.dedup();
        let is_known = |early_end: &Finding<'_>| {
            is_missed_status(early_end)
                || self.explains_timeout(early_end.got)
                || self.has(early_end)
        };
        let standing = match early_end {
            _ if !changes.is_empty() => Standing::Unexpected,
            Some(early_end) if !is_known(early_end) => Standing::Unsettled,
            _ => Standing::Expected,
        };
        (standing, changes)
    }

    /// For a new difference in the data: how many there were at its place, and how many there are.
    fn counts(&self, entry: &Entry<'_>, findings: &[Finding<'_>]) -> String {
        if entry.tier != Some(Tier::Data) || entry.location.starts_with('(') {
            return String::new();
        }
        let counts = findings.iter().flat_map(|finding| {
            let texts = entries_of(finding).into_iter();
            let here = texts.filter(|text| Entry::parse(text).has_place_of(entry));
            here.map(|_| wrong_count(finding))
        });
        let now = counts.fold(0, u64::saturating_add);
        let (before, is_rounded) = self.count_at_place_of(entry);
        let bound = if is_rounded { "at most " } else { "" };
        let others = if before == now {
            ", but other ones"
        } else {
            ""
        };
        format!("{COUNTS_START}{bound}{before} before, {now} now{others}")
    }

    /// Whether a difference in a response body, which has no entry of its own, is no change of the service. Differences in data
    /// are never excused.
    fn is_excused(&self, excuses: Excuses, entry: &Entry<'_>, findings: &[Finding<'_>]) -> bool {
        let mut known = self
            .entries()
            .filter(|known| known.is_in_body() && known.has_step_of(entry));
        // A background job may end before its first response.
        let is_job_over = findings.iter().any(|it| {
            it.expected == "\"IN_PROGRESS\"" && mask_volatile(it.step.trim()) == entry.step
        });
        let pointer = entry.pointer();
        let member = pointer.rsplit('/').next().unwrap_or_default();
        match excuses {
            _ if !entry.is_in_body() => false,
            Excuses::ItsResponse => is_job_over || known.any(|known| known.tier <= entry.tier),
            Excuses::ItsMember if is_job_over && PROGRESS_MEMBERS.contains(&member) => true,
            Excuses::ItsMember => known.any(|known| {
                // A member that was absent and is now present, though wrong, is no step down.
                let was_absent = known.location.ends_with(ABSENT)
                    && known.location != entry.location
                    && format!("{pointer}/").starts_with(&format!("{}/", known.pointer()));
                // What a listing returns in place of the right entries depends on what other cases have left there.
                was_absent
                    || (known.is_about_choice_of_entries() && entry.is_about_choice_of_entries())
            }),
        }
    }
}

#[cfg(test)]
mod tests;
