//! The known differences of a failing case, in a form that is the same in every run.
//!
//! An entry is a text `TIER | STEP | LOCATION`, with the number of differences that it allows. For a
//! wrong HTTP status, the location is followed by the returned error type. For wrong items, it is followed by a checksum of the
//! difference, so that a new loss of data in the same step makes a new entry. Any other member that is missing is marked as
//! `absent`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::finding::{
    Blamed, EXACT_COUNT_MAX, Finding, Findings, Got, Kind, Mismatch, RecoveryPath, StepKind, Tier,
    mask_volatile,
};
use crate::released::{origin_of, wording};
use crate::verdict::Verdict;
use crate::verdict::reason::ReasonKind;
use crate::words::plain_names;

/// Replaces the tier in the entry of a check that could not be made.
const SKIPPED_CHECK: &str = "unjudged";
/// Follows the location of a member that is missing.
pub(super) const ABSENT: &str = " absent";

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

    pub fn blamed(&self) -> Blamed {
        origin_of(self.step).1
    }

    /// The path that is blamed.
    pub fn recovery_path(&self) -> Option<RecoveryPath> {
        match self.blamed() {
            Blamed::Path(path) => Some(path),
            _ => None,
        }
    }

    /// The finding as far as the entry knows it: its step, place and blame.
    pub fn outline(&self) -> Finding {
        let at = self
            .location
            .split_inclusive(')')
            .next()
            .filter(|it| it.starts_with('('));
        let difference = crate::pattern::Difference::words(at.unwrap_or(self.pointer()), "", "");
        crate::released::finding_of(self.step, &difference)
    }

    /// Whether a read of generated items was rejected, never ended, or returned something that is no item.
    pub fn is_failed_read(&self) -> bool {
        self.location.starts_with("/Items/unreadable")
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
        origin_of(self.step).0 == origin_of(other.step).0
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
    pub fn of(failure: &Findings) -> Self {
        Self::of_findings(failure.counted())
    }

    fn of_findings(findings: Vec<&Finding>) -> Self {
        let (mut entries, mut seen) = (BTreeMap::new(), BTreeSet::new());
        for finding in findings {
            // Items that were not compared after such an end have their own entry.
            if finding.early_end_verdict() == Some(Verdict::Unspecified)
                && !finding.is_missed_status()
            {
                continue;
            }
            // The same member may differ in several elements of an array. The length of a listing is not the case's to decide.
            let is_call = matches!(&finding.step.kind, StepKind::Call(it) | StepKind::Pages(it) if !is_listing(it));
            let member = finding.pointer().filter(|it| !it.is_empty());
            let is_further_element =
                is_call && member.is_some_and(|it| seen.insert((finding.step.name(), it)));
            for text in entries_of(finding) {
                let count: &mut u64 = entries.entry(text).or_default();
                *count = match finding.tier() {
                    Some(Tier::Data) => count.saturating_add(wrong_count(finding)),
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

    /// The count of an entry, whoever is blamed.
    pub(super) fn count(&self, text: &str) -> Option<u64> {
        let entry = Entry::parse(text);
        let counts = self.0.iter().filter_map(|(other, count)| {
            let other = Entry::parse(other);
            (other.has_place_of(&entry) && other.location == entry.location).then_some(*count)
        });
        counts.reduce(u64::saturating_add)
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
    pub(super) fn has(&self, finding: &Finding) -> bool {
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
        let new = entries.filter(|(text, _)| known.count(text) < self.count(text));
        new.map(|(text, _)| Entry::parse(text))
    }

    /// Whether release 0.2.0, which recorded these differences, cannot have seen a finding. It ended a case at a rejected write,
    /// read no further in a table whose Scan was wrong, even if the live table was to blame, and took an export in any format.
    /// It read exports without manifests together, and compared only the first copy of a repeated item. Where it went on past a
    /// rejected write of generated data, it left that write out, so later steps had other wrong items.
    pub(super) fn had_not_reached(&self, finding: &Finding) -> bool {
        let known = Vec::from_iter(self.entries().map(|it| it.outline()));
        let judged = known.iter().filter(|it| it.kind == Kind::Differs);
        let last_judged = judged.map(|it| it.step.index).max().flatten();
        let has_ended = known.iter().any(|it| it.kind == Kind::NotCompared);
        let is_in_known_step = known.iter().any(|it| it.step == finding.step);
        let had_copies = self.entries().any(|it| {
            it.location.starts_with("/Items/repeated") && it.outline().step == finding.step
        });
        let may_be_of_copy = matches!(
            finding.kind,
            Kind::Generated {
                mismatch: Mismatch::Changed | Mismatch::Extra,
                ..
            }
        );
        let follows_rejected_write = known.iter().any(|it| {
            it.step.kind == StepKind::GeneratedWrites
                && it.is_wrong_status_or_error()
                && it.step.index < finding.step.index
        });
        let is_generated = matches!(finding.kind, Kind::Generated { .. });
        finding.got == Got::OtherFormat
            || (follows_rejected_write && is_in_known_step && is_generated)
            || finding.is_of_separated_export
            || (had_copies && may_be_of_copy)
            || (has_ended && finding.step.index >= last_judged)
            || (finding.blamed == Blamed::LiveTable && (is_in_known_step || !finding.is_of_scan()))
    }

    /// The index of the step at which the recorded run has missed a transient status. Nothing is known from there on.
    pub(super) fn first_unseen_step(&self) -> Option<usize> {
        let mut ends = self
            .entries()
            .filter(|it| it.tier.is_none())
            .map(|it| it.outline());
        ends.find(|it| it.kind == Kind::EarlyEnd(Verdict::Unspecified))?
            .step
            .index
    }

    /// Whether a failure shows a loss of data that is not among the known differences: wrong items, or a restore, export or
    /// import that was accepted and then failed.
    pub(crate) fn misses_loss_of(&self, failure: &Findings) -> bool {
        let (mut findings, was_accepted) = (failure.counted(), failure.error().is_none());
        findings
            .retain(|it| it.shows_wrong_items() || (was_accepted && it.kind == Kind::NotReturned));
        let found = Self::of_findings(findings);
        found.not_covered_by(self).next().is_some()
    }

    /// Whether `reason` says that the run's time limit ended a poll early, at a step that is known to fail.
    pub(crate) fn explains_timeout(&self, reason: &str) -> bool {
        let reason = plain_names(&mask_volatile(reason));
        let is_step_in_reason =
            |entry: Entry<'_>| reason.contains(&plain_names(origin_of(entry.step).0));
        ReasonKind::parse(&reason) == ReasonKind::RunTimeLimit
            && self.entries().any(is_step_in_reason)
    }

    /// Replaces the entries with those of a failure. If the run's time limit ended the case at a known failure, the earlier
    /// entries are kept as well. Rounded counts, which depend on timing, never decrease.
    pub(crate) fn update(&mut self, failure: &Findings) {
        let mut found = Self::of(failure);
        for (text, count) in found
            .0
            .iter_mut()
            .filter(|(text, count)| is_rounded(text, **count))
        {
            *count = self.count(text).map_or(*count, |before| before.max(*count));
        }
        if failure
            .counted()
            .iter()
            .any(|it| self.explains_timeout(it.why_unchecked()))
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
pub(super) fn wrong_count(finding: &Finding) -> u64 {
    match finding.kind {
        Kind::Generated { count, .. } => count,
        _ => 1,
    }
}

pub(super) fn entries_of(finding: &Finding) -> Vec<String> {
    let is_data = finding.tier() == Some(Tier::Data);
    let is_in_member = finding.pointer().is_some_and(|it| !it.is_empty());
    let detail = match &finding.kind {
        Kind::Listed { checksums, .. } => {
            return checksums.iter().map(|it| entry(finding, it)).collect();
        }
        _ if finding.is_wrong_status_or_error() => wording::outcome(finding),
        // Only the counts are stable: the item that a finding names is just an example.
        Kind::Generated {
            count,
            count_blamed_elsewhere,
            expected_count,
            ..
        } if is_data && count.saturating_add(*count_blamed_elsewhere) == *expected_count => {
            "all".to_owned()
        }
        Kind::Differs if is_data => wording::checksum(finding),
        Kind::Differs if is_in_member && finding.got == Got::Nothing => ABSENT.trim().to_owned(),
        _ => String::new(),
    };
    vec![entry(finding, &detail)]
}

/// Formats one entry. `detail` follows the location: an error type, a checksum, `all` if every item is wrong, `absent`, or
/// nothing.
fn entry(finding: &Finding, detail: &str) -> String {
    let location = format!("{} {detail}", wording::wildcard_place(finding)).replace('|', "!");
    mask_volatile(&format!(
        "{} | {} | {}",
        finding.tier().map_or(SKIPPED_CHECK, Tier::word),
        wording::step(finding).trim(),
        location.trim()
    ))
}

/// Whether an entry counts so many missing items that its count is rounded up to a power of ten.
fn is_rounded(entry: &str, count: u64) -> bool {
    count > EXACT_COUNT_MAX && entry.contains(" items of ") && entry.contains(" | /Items/missing")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_of_0_2_0_bind_unless_it_counted_otherwise() {
        let changed = "data | steps/5 items of u | /Items/changed";
        let finding = Finding {
            kind: Kind::Generated {
                mismatch: Mismatch::Changed,
                count: 2,
                count_blamed_elsewhere: 0,
                expected_count: 9,
            },
            ..Entry::parse(changed).outline()
        };
        let earlier_write = "behaviour | steps/2 $write | (error) HTTP 400 ValidationException";
        let later_write = earlier_write.replace("/2", "/7");
        for (entries, is_excused) in [
            (vec![changed], false),
            (vec![changed, earlier_write], true),
            (vec![changed, &later_write], false),
            (vec![earlier_write], false),
            (vec!["data | steps/5 items of u | /Items/repeated"], true),
            (vec!["data | steps/4 items of t | /Items/repeated"], false),
        ] {
            let known = KnownDifferences(entries.iter().map(|it| (it.to_string(), 1)).collect());
            assert_eq!(known.had_not_reached(&finding), is_excused, "{entries:?}");
        }
    }
}
