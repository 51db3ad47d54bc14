//! Compares the failure of a case with the failure that the expectation file lists: which differences are new, and
//! which are gone.
//!
//! For example, a restore is known to lose 2 items. If it loses 3, that is a [`Change::New`]. If it loses none while
//! the case still fails for another reason, that is a [`Change::Gone`]. A *finding* is one difference that this run has
//! seen, and an *entry* ([`KnownFinding`]) is the form in which the file stores a finding.

use lookback_findings::finding::{Finding, Findings, Kind, Place, Tier};
use lookback_findings::verdict::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Standing;
use super::known::{KnownDifferences, KnownFinding};

/// The fields of an export's or import's description that depend on how far the job is.
const PROGRESS_FIELDS: [&str; 12] = [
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

/// One way in which a failure is not the known one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// The finding at this position among all is new.
    New { position: usize, counts: Option<CountsAtPlace> },
    /// Known wrong items of this step, at this pointer, are right now.
    Gone { step: String, pointer: String },
}

/// How many differences in the data a place had, and has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CountsAtPlace {
    pub before: u64,
    /// Whether `before` is rounded up.
    pub is_rounded: bool,
    pub now: u64,
}

impl KnownDifferences {
    /// Compares a failure with the known one, ignoring differences less severe than `tier`. Returns whether the failure
    /// is expected, unexpected or inconclusive, and each new difference and each difference in data that is gone.
    pub fn compare(&self, failure: &Findings, tier: Tier) -> (Standing, Vec<Change>) {
        let found = Self::exactly(failure.counted());
        let findings = failure.counted();
        let early_end = findings
            .iter()
            .copied()
            .find(|finding| finding.early_end_verdict() == Some(Verdict::Indeterminate) || finding.is_missed_status());
        let is_in_scope = |entry: &KnownFinding| match entry.tier {
            Some(entry_tier) => entry_tier <= tier,
            None => early_end.is_none() && (tier > Tier::Data || entry.kind == Kind::NotCompared),
        };
        let first_unseen = self.first_unseen_step();
        let was_unseen = |entry: &KnownFinding| {
            entry.tier != Some(Tier::Data)
                && first_unseen.is_some_and(|first| entry.step.index.is_none_or(|it| it >= first))
        };
        let new: Vec<&KnownFinding> = found
            .not_covered_by(self)
            .filter(|it| is_in_scope(it))
            .filter(|entry| !was_unseen(entry) && !self.is_excused(entry, &findings))
            .collect();
        let mut changes = Vec::new();
        for (position, finding) in failure.0.iter().enumerate() {
            if new.is_empty() || !findings.contains(&finding) {
                continue;
            }
            let finding_entries = KnownFinding::all_of(finding);
            let is_of_finding = |entry: &KnownFinding| finding_entries.iter().any(|it| it.is_same(entry));
            if let Some(entry) = new.iter().find(|it| is_of_finding(it)) {
                let counts = self.counts(entry, &findings);
                changes.push(Change::New { position, counts });
            }
        }
        if early_end.is_none() {
            // An entry that is no longer true would hide a recurrence of that data loss.
            for gone in self.data_entries_missing_from(&found) {
                let (step, pointer) = (gone.blamed_step(), gone.pointer.clone());
                changes.push(Change::Gone { step, pointer });
            }
        }
        changes.dedup();
        let is_known = |early_end: &Finding| {
            early_end.is_missed_status() || self.explains_timeout(&early_end.why_unchecked()) || self.has(early_end)
        };
        let standing = match early_end {
            _ if !changes.is_empty() => Standing::Unexpected,
            Some(early_end) if !is_known(early_end) => Standing::Unsettled,
            _ => Standing::Expected,
        };
        (standing, changes)
    }

    /// For a new difference in the data: the known and the current number of differences at the same field or read.
    fn counts(&self, entry: &KnownFinding, findings: &[&Finding]) -> Option<CountsAtPlace> {
        if entry.tier != Some(Tier::Data)
            || entry.kind == Kind::NotReturned
            || !matches!(entry.place, Place::Member(_) | Place::Read(_))
        {
            return None;
        }
        let counts = findings.iter().flat_map(|finding| {
            let is_counted = entry.recovery_path().is_none() || finding.blamed == entry.blamed;
            let own = KnownFinding::all_of(finding).into_iter();
            let here = own.filter(move |it| is_counted && it.has_place_of(entry));
            here.map(|_| finding.kind.count())
        });
        let now = counts.fold(0, u64::saturating_add);
        let (before, is_rounded) = self.count_at_place_of(entry);
        Some(CountsAtPlace { before, is_rounded, now })
    }

    /// Whether an unlisted difference in a response body is harmless: it is due to timing or to other cases, or is no
    /// worse than a known difference. Differences in data are never excused.
    fn is_excused(&self, entry: &KnownFinding, findings: &[&Finding]) -> bool {
        if !entry.is_in_body() {
            return false;
        }
        // A background job may end before its first response.
        let mut of_step = findings.iter().filter(|it| it.step == entry.step);
        let is_job_over = of_step.any(|it| it.wanted.is_string("IN_PROGRESS"));
        let field = entry.pointer.rsplit('/').next().unwrap_or_default();
        if is_job_over && PROGRESS_FIELDS.contains(&field) {
            return true;
        }
        let of_step = self.entries().filter(|it| it.step_name == entry.step_name);
        of_step.filter(|it| it.is_in_body()).any(|known| {
            // A field that was absent and is now present, though wrong, is no regression.
            let is_within = format!("{}/", entry.pointer).starts_with(&format!("{}/", known.pointer));
            let was_absent = known.is_absent() && !known.is_like(entry) && is_within;
            // What a listing returns in place of the right entries depends on what other cases have left there.
            was_absent || (known.is_about_choice_of_entries() && entry.is_about_choice_of_entries())
        })
    }
}

#[cfg(test)]
mod tests;
