//! The known differences of a failing case, in a form that is the same in every run.
//!
//! An entry is a text `TIER | STEP | LOCATION`, with the number of differences that it allows. For a
//! wrong HTTP status, the location is followed by the returned error type. For wrong items, it is followed by a checksum of the
//! difference, so that a new loss of data in the same step makes a new entry.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::Regex;
use serde::{Deserialize, Serialize};

use super::Standing;
use super::checksum::checksum;
use crate::pattern::Difference;
use crate::tier::Tier;
use crate::tier::finding::{self, Finding, NOT_COMPARED, NOT_RETURNED};
use crate::tier::path::{RecoveryPath, without_origin};
use crate::verdict::reason::ReasonKind;
use crate::verdict::{Failure, Verdict};

/// The largest count of missing items that is recorded exactly. Larger counts can depend on timing, as when a table is ACTIVE
/// while it is still being filled, and are rounded up to a power of ten.
const EXACT_COUNT_MAX: u64 = 100;
/// Replaces the tier in the entry of a check that could not be made.
const SKIPPED_CHECK: &str = "unjudged";
/// Precedes the checksums that [`with_checksums`] appends.
const CHECKSUMS_START: &str = " [id ";

/// Matches text that varies between runs: the name prefix, UUIDs, generated ids and times.
static VOLATILE: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let patterns = [
        r"lb-[0-9a-z]+-[0-9]+",
        r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}",
        r"[0-9]{14}-[0-9a-f]{8}",
        r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+",
        r"[0-9]{10,}(\.[0-9]+)?",
    ];
    Regex::new(&patterns.join("|")).ok()
});

/// A text with `#` for everything that changes from run to run.
pub fn mask_volatile(text: &str) -> String {
    let volatile = VOLATILE.as_ref();
    volatile.map_or_else(
        || text.to_owned(),
        |it| it.replace_all(text, "#").into_owned(),
    )
}

/// How one case is known to fail: each `TIER | STEP | LOCATION` entry with its maximum count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct KnownDifferences(BTreeMap<String, u64>);

/// One known difference, parsed from its `TIER | STEP | LOCATION` text.
pub struct Entry<'a> {
    /// The severity; `None` for a check that could not be made.
    pub tier: Option<Tier>,
    pub step: &'a str,
    /// Where in the response the difference is, followed by its error type or checksum, if any.
    pub location: &'a str,
}

impl<'a> Entry<'a> {
    fn parse(text: &'a str) -> Self {
        let (tier, rest) = text.split_once(" | ").unwrap_or_default();
        let (step, location) = rest.rsplit_once(" | ").unwrap_or_default();
        Self {
            tier: tier.parse().ok(),
            step,
            location,
        }
    }

    /// The kind of backup, export or import that the compared items went through.
    pub fn recovery_path(&self) -> Option<RecoveryPath> {
        RecoveryPath::named_in(self.step)
    }
}

impl KnownDifferences {
    /// The differences of a failure.
    #[doc(hidden)]
    pub fn of(failure: &Failure) -> Self {
        Self::of_findings(finding::all(failure))
    }

    fn of_findings(findings: Vec<Finding<'_>>) -> Self {
        let mut entries = BTreeMap::new();
        for finding in findings {
            // A case ends early if it misses a short-lived status such as CREATING. That depends on timing, so it is not
            // recorded. Items that were not compared as a result have their own entry.
            if finding.early_end_verdict() == Some(Verdict::Unspecified) {
                continue;
            }
            for text in entries_of(&finding) {
                let count: &mut u64 = entries.entry(text).or_default();
                *count = match finding.tier() {
                    Some(Tier::Data) => count.saturating_add(
                        mismatch_and_total_counts(&finding).map_or(1, |(count, _)| count),
                    ),
                    _ => 1,
                };
            }
        }
        for (_, count) in entries
            .iter_mut()
            .filter(|(text, count)| is_rounded(text, **count))
        {
            *count = 10_u64.saturating_pow((*count - 1).ilog10() + 1);
        }
        Self(entries)
    }

    #[doc(hidden)]
    pub fn entries(&self) -> impl Iterator<Item = Entry<'_>> {
        self.0.keys().map(|text| Entry::parse(text))
    }

    /// The count of an entry. The origin that a step names is a diagnosis, which other runs and releases may make differently.
    fn count(&self, text: &str) -> Option<u64> {
        let identity = |text| {
            let entry = Entry::parse(text);
            (entry.tier, without_origin(entry.step), entry.location)
        };
        let mut entries = self.0.iter();
        entries.find_map(|(other, count)| (identity(other) == identity(text)).then_some(*count))
    }

    /// The entries of `self` that `known` lacks, or has with a smaller count.
    #[doc(hidden)]
    pub fn not_covered_by<'a>(&'a self, known: &'a Self) -> impl Iterator<Item = Entry<'a>> {
        let entries = self.0.iter();
        let new = entries.filter(|(text, count)| known.count(text) < Some(**count));
        new.map(|(text, _)| Entry::parse(text))
    }

    /// Whether a failure shows wrong items that are not among the known differences.
    pub(crate) fn misses_wrong_items_of(&self, failure: &Failure) -> bool {
        let mut findings = finding::all(failure);
        findings.retain(Finding::shows_wrong_items);
        let found = Self::of_findings(findings);
        found.not_covered_by(self).next().is_some()
    }

    /// Whether `reason` says that the run's time limit ended a poll early, at a step that is known to fail.
    pub(crate) fn explains_timeout(&self, reason: &str) -> bool {
        let reason = mask_volatile(reason);
        let is_step_in_reason = |entry: Entry<'_>| reason.contains(without_origin(entry.step));
        ReasonKind::parse(&reason) == ReasonKind::RunTimeLimit
            && self.entries().any(is_step_in_reason)
    }

    /// Compares a failure with the known one, ignoring differences less severe than `tier`. Returns whether the failure is
    /// expected, unexpected or inconclusive, and one line for each new difference and each difference in data that is gone.
    #[doc(hidden)]
    pub fn compare(&self, failure: &Failure, tier: Tier) -> (Standing, Vec<String>) {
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
        let line =
            |label: &str, entry: Entry<'_>| format!("{label}: {}: {}", entry.step, entry.location);
        let is_in_scope = |entry: &Entry<'_>| match entry.tier {
            Some(entry_tier) => entry_tier <= tier,
            None => early_end.is_none() && (tier > Tier::Data || entry.location == NOT_COMPARED),
        };
        let mut changes: Vec<String> = found
            .not_covered_by(self)
            .filter(is_in_scope)
            .filter(|entry| !self.may_vary(entry, &findings))
            .map(|it| line("new", it))
            .collect();
        if early_end.is_none() {
            // An entry that is no longer true would hide a recurrence of that data loss.
            let no_longer_found = self
                .0
                .iter()
                .filter(|(text, count)| found.count(text).is_none() && !is_rounded(text, **count));
            let no_longer_found = no_longer_found
                .map(|(text, _)| Entry::parse(text))
                .filter(|it| it.tier == Some(Tier::Data));
            changes.extend(no_longer_found.map(|it| line("gone", it)));
        }
        let is_known = |early_end: &Finding<'_>| {
            is_missed_status(early_end)
                || self.explains_timeout(early_end.got)
                || entries_of(early_end)
                    .iter()
                    .all(|it| self.count(it).is_some())
        };
        let standing = match early_end {
            _ if !changes.is_empty() => Standing::Unexpected,
            Some(early_end) if !is_known(early_end) => Standing::Unsettled,
            _ => Standing::Expected,
        };
        (standing, changes)
    }

    /// Whether a difference in a response body can vary between runs against the same service. It may depend on the run's other
    /// tables, or on whether a background job ends before its first poll. Differences in data never vary.
    fn may_vary(&self, entry: &Entry<'_>, findings: &[Finding<'_>]) -> bool {
        let is_in_body =
            |it: &Entry<'_>| it.tier > Some(Tier::Data) && it.location.starts_with('/');
        let is_known_in_same_response = |known: Entry<'_>| {
            is_in_body(&known)
                && without_origin(known.step) == without_origin(entry.step)
                && known.tier <= entry.tier
        };
        let job_finished_before_first_poll = |it: &Finding<'_>| {
            it.expected == "\"IN_PROGRESS\"" && mask_volatile(it.step.trim()) == entry.step
        };
        is_in_body(entry)
            && (self.entries().any(is_known_in_same_response)
                || findings.iter().any(job_finished_before_first_poll))
    }

    /// Replaces the entries with those of a failure. If the run's time limit ended the case at a known failure, the earlier
    /// entries are kept as well. Rounded counts, which depend on timing, never decrease.
    pub(crate) fn update(&mut self, failure: &Failure) {
        let mut found = Self::of(failure);
        for (text, count) in found
            .0
            .iter_mut()
            .filter(|(text, count)| is_rounded(text, **count))
        {
            *count = self.count(text).map_or(*count, |before| before.max(*count));
        }
        if finding::all(failure)
            .iter()
            .any(|it| self.explains_timeout(it.got))
        {
            found.0.retain(|text, _| Entry::parse(text).tier.is_some());
            self.0.extend(found.0);
        } else {
            *self = found;
        }
    }
}

fn entries_of(finding: &Finding<'_>) -> Vec<String> {
    if let Some(checksums) = appended_checksums(finding) {
        return checksums
            .split(' ')
            .map(|checksum| entry(finding, checksum))
            .collect();
    }
    let tier = finding.tier();
    let detail = match tier {
        _ if finding.is_wrong_status_or_error() => finding.status_and_error().to_owned(),
        Some(Tier::Data) if finding.location != NOT_RETURNED => {
            match mismatch_and_total_counts(finding) {
                Some((count, total)) if count == total => "all".to_owned(),
                Some(_) => String::new(),
                None => checksum(finding),
            }
        }
        _ => String::new(),
    };
    vec![entry(finding, &detail)]
}

/// Formats one entry. `detail` follows the location: an error type, a checksum, `all` if every item is wrong, or nothing.
fn entry(finding: &Finding<'_>, detail: &str) -> String {
    let location = format!("{} {detail}", finding.wildcard_pointer()).replace('|', "!");
    mask_volatile(&format!(
        "{} | {} | {}",
        finding.tier().map_or(SKIPPED_CHECK, Tier::word),
        finding.step.trim(),
        location.trim()
    ))
}

/// Appends to the text of `difference` the checksums of `canonical_forms`, which describe it in a wording that never changes. An
/// expectation file then identifies the difference by those checksums, however `difference` itself is worded. They go into the
/// text because the `triage` and `compare` commands read only the JSON report.
pub(crate) fn with_checksums(
    mut difference: Difference,
    canonical_forms: &[Difference],
) -> Difference {
    let checksum_of = |it: &Difference| {
        checksum(&Finding {
            step: "",
            location: &it.at,
            expected: &it.expected,
            got: &it.got,
        })
    };
    let checksums: Vec<String> = canonical_forms.iter().map(checksum_of).collect();
    difference
        .got
        .push_str(&format!("{CHECKSUMS_START}{}]", checksums.join(" ")));
    difference
}

/// The checksums that [`with_checksums`] has appended.
fn appended_checksums<'a>(finding: &Finding<'a>) -> Option<&'a str> {
    let (_, checksums) = finding
        .got
        .strip_suffix(']')?
        .rsplit_once(CHECKSUMS_START)?;
    // An error message of the service may end in the same way.
    let is_from_item_comparison =
        matches!(finding.operation(), "items" | "export") && !finding.got.starts_with("HTTP ");
    (is_from_item_comparison && finding.tier() == Some(Tier::Data)).then_some(checksums)
}

/// Parses the number of wrong items and the total from a difference in generated data, which ends like `(2 missing, 30 expected
/// in all)`. Only these counts are stable: the item that the text names is just an example.
fn mismatch_and_total_counts(finding: &Finding<'_>) -> Option<(u64, u64)> {
    let (_, numbers) = finding
        .got
        .strip_suffix(" expected in all)")?
        .rsplit_once('(')?;
    let mut tokens = numbers.split(' ');
    Some((
        tokens.next()?.parse().ok()?,
        tokens.next_back()?.parse().ok()?,
    ))
}

/// Whether an entry counts so many missing items that its count is rounded up to a power of ten.
fn is_rounded(entry: &str, count: u64) -> bool {
    count > EXACT_COUNT_MAX && entry.contains(" items of ") && entry.contains(" | /Items/missing")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(step: &str, at: &str, expected: &str) -> Failure {
        Failure {
            step: step.to_owned(),
            differences: vec![Difference::words(at, expected, "x")],
            request: None,
            answer: None,
        }
    }

    #[test]
    fn a_known_failure_matches_whatever_origin_its_step_names() {
        let with_origin =
            |origin| failure(&format!("steps/1 items of c{origin}"), "", "the item a");
        let known = KnownDifferences::of(&with_origin(" (backup)"));
        for origin in ["", " (import)", crate::tier::path::SAME_ON_LIVE_TABLE] {
            let compared = known.compare(&with_origin(origin), Tier::Wording);
            assert_eq!(compared, (Standing::Expected, Vec::new()), "{origin}");
        }
    }

    #[test]
    fn known_body_differences_may_vary_but_items_and_status_may_not() {
        let known = KnownDifferences::of(&failure("steps/1 Scan", "/ConsumedCapacity", "1"));
        for (step, at, expected, standing) in [
            ("steps/1 Scan", "/ScannedCount", "1", Standing::Expected),
            ("steps/1 Scan", "/Items", "[]", Standing::Unexpected),
            ("steps/1 Scan", "(status)", "HTTP 200", Standing::Unexpected),
            ("steps/2 Scan", "/ScannedCount", "1", Standing::Unexpected),
            (
                "steps/0 ImportTable",
                "/ImportStatus",
                "\"IN_PROGRESS\"",
                Standing::Expected,
            ),
        ] {
            assert_eq!(
                known.compare(&failure(step, at, expected), Tier::Wording).0,
                standing,
                "{step} {at}"
            );
        }
    }
}
