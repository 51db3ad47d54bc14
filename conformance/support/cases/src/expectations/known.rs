//! The known differences of a failing case, in a form that is the same in every run.
//!
//! An entry is a text `TIER | STEP | LOCATION`, with the number of differences that it allows. For a
//! wrong HTTP status, the location is followed by the returned error type. For wrong items, it is followed by a checksum of the
//! difference, so that a new loss of data in the same step makes a new entry. Any other member that is missing is marked as
//! `absent`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;
use serde::{Deserialize, Serialize};

use super::checksum::checksum;
use crate::pattern::Difference;
use crate::tier::Tier;
use crate::tier::finding::{self, CHECKSUMS_START, Finding, NOT_RETURNED};
use crate::tier::path::{RecoveryPath, without_origin};
use crate::verdict::reason::ReasonKind;
use crate::verdict::{Failure, Verdict};

/// The largest count of missing items that is recorded exactly. Larger counts can depend on timing, as when a table is ACTIVE
/// while it is still being filled, and are rounded up to a power of ten.
const EXACT_COUNT_MAX: u64 = 100;
/// Replaces the tier in the entry of a check that could not be made.
const SKIPPED_CHECK: &str = "unjudged";
/// Follows the location of a member that is missing.
pub(super) const ABSENT: &str = " absent";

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
    pub(super) text: &'a str,
    /// The severity; `None` for a check that could not be made.
    pub tier: Option<Tier>,
    pub step: &'a str,
    /// Where in the response the difference is, followed by its error type or checksum, if any.
    pub location: &'a str,
}

impl<'a> Entry<'a> {
    pub(super) fn parse(text: &'a str) -> Self {
        let (tier, rest) = text.split_once(" | ").unwrap_or_default();
        let (step, location) = rest.rsplit_once(" | ").unwrap_or_default();
        Self {
            text,
            tier: tier.parse().ok(),
            step,
            location,
        }
    }

    /// The kind of backup, export or import that the compared items went through.
    pub fn recovery_path(&self) -> Option<RecoveryPath> {
        RecoveryPath::named_in(self.step)
    }

    /// The location without the word that says how the value differs there.
    pub(super) fn pointer(&self) -> &'a str {
        let (pointer, word) = self
            .location
            .rsplit_once(' ')
            .unwrap_or(("", self.location));
        let is_checksum = word.len() == 8 && word.bytes().all(|it| it.is_ascii_hexdigit());
        match is_checksum || word == "all" || word == ABSENT.trim() {
            true => pointer,
            false => self.location,
        }
    }

    /// The origin that a step names is a diagnosis, which other runs and releases may make differently.
    pub(super) fn has_step_of(&self, other: &Entry<'_>) -> bool {
        without_origin(self.step) == without_origin(other.step)
    }

    pub(super) fn has_place_of(&self, other: &Entry<'_>) -> bool {
        self.tier == other.tier && self.has_step_of(other) && self.pointer() == other.pointer()
    }

    /// Whether a member of a response differs that holds no items.
    pub(super) fn is_in_body(&self) -> bool {
        self.tier > Some(Tier::Data) && self.location.starts_with('/')
    }

    /// Whether a listing has other entries than expected, as opposed to an entry with a wrong member. That shows in the list as a
    /// whole, in the cursor, or in the ARN of an entry.
    pub(super) fn is_about_choice_of_entries(&self) -> bool {
        let is_listing = self.step.rsplit(' ').next().is_some_and(is_listing);
        let is_absent = self.location.ends_with(ABSENT);
        let is_cursor = |name: &str| name == "NextToken" || name.starts_with("LastEvaluated");
        is_listing
            && match Vec::from_iter(self.pointer().split('/').skip(1)).as_slice() {
                [member] => !is_absent || is_cursor(member),
                [_, "*"] => true,
                [_, "*", member] => !is_absent && member.ends_with("Arn"),
                _ => false,
            }
    }
}

impl KnownDifferences {
    /// The differences of a failure.
    #[doc(hidden)]
    pub fn of(failure: &Failure) -> Self {
        Self::of_findings(finding::all(failure))
    }

    fn of_findings(findings: Vec<Finding<'_>>) -> Self {
        let (mut entries, mut seen) = (BTreeMap::new(), BTreeSet::new());
        for finding in findings {
            // A case ends early if it misses a short-lived status such as CREATING. That depends on timing, so it is not
            // recorded. Items that were not compared as a result have their own entry.
            if finding.early_end_verdict() == Some(Verdict::Unspecified) {
                continue;
            }
            // The same member may differ in several elements of an array. The length of a listing is not the case's to decide.
            let is_call = finding.operation().starts_with(char::is_uppercase);
            let is_further_element = seen.insert((finding.step, finding.pointer()))
                && finding.pointer().starts_with('/')
                && is_call
                && !is_listing(finding.operation());
            for text in entries_of(&finding) {
                let count: &mut u64 = entries.entry(text).or_default();
                *count = match finding.tier() {
                    Some(Tier::Data) => count.saturating_add(wrong_count(&finding)),
                    _ => (*count + u64::from(is_further_element)).max(1),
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

    /// The count of an entry.
    pub(super) fn count(&self, text: &str) -> Option<u64> {
        let entry = Entry::parse(text);
        self.0.iter().find_map(|(other, count)| {
            let other = Entry::parse(other);
            (other.has_place_of(&entry) && other.location == entry.location).then_some(*count)
        })
    }

    /// The sum of the counts at the place of an entry, and whether it is rounded up.
    pub(super) fn count_at_place_of(&self, entry: &Entry<'_>) -> (u64, bool) {
        let entries = self.0.iter();
        let here = entries.filter(|(text, _)| Entry::parse(text).has_place_of(entry));
        here.fold((0, false), |(sum, was_rounded), (text, count)| {
            let is_rounded = was_rounded || is_rounded(text, *count);
            (u64::saturating_add(sum, *count), is_rounded)
        })
    }

    /// Whether a finding has an entry.
    pub(super) fn has(&self, finding: &Finding<'_>) -> bool {
        let texts = entries_of(finding);
        texts.iter().all(|text| self.count(text).is_some())
    }

    /// The entries about data that `found` lacks, except those whose count depends on timing.
    pub(super) fn data_entries_missing_from<'a>(
        &'a self,
        found: &'a Self,
    ) -> impl Iterator<Item = Entry<'a>> {
        let entries = self.0.iter();
        entries
            .filter(|(text, count)| found.count(text).is_none() && !is_rounded(text, **count))
            .map(|(text, _)| Entry::parse(text))
            .filter(|it| it.tier == Some(Tier::Data))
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

fn is_listing(operation: &str) -> bool {
    operation.starts_with("List")
}

/// The number of wrong items that a difference in the data stands for.
pub(super) fn wrong_count(finding: &Finding<'_>) -> u64 {
    mismatch_and_total_counts(finding).map_or(1, |(count, _)| count)
}

pub(super) fn entries_of(finding: &Finding<'_>) -> Vec<String> {
    if let Some(checksums) = finding.checksums() {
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
        Some(_) if finding.got == "nothing" && finding.pointer().starts_with('/') => {
            ABSENT.trim().to_owned()
        }
        _ => String::new(),
    };
    vec![entry(finding, &detail)]
}

/// Formats one entry. `detail` follows the location: an error type, a checksum, `all` if every item is wrong, `absent`, or
/// nothing.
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
