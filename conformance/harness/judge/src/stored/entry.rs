//! Identifies a finding in *expectations*, a user's file of known failures. Each entry is `TIER | STEP | LOCATION`,
//! such as `behaviour | steps/2 DescribeBackup | /BackupDescription/BackupDetails/BackupSizeBytes absent`.
//!
//! The step ends with who is blamed. For a wrong HTTP status, the location ends with the returned error type. For wrong
//! items, it ends with a checksum of the difference, so that a new loss of data in the same step makes a new entry, or
//! with `all`. Any other field that is missing is marked as `absent`.

use lookback_case_format::pattern::Difference;
use lookback_client::Operation;
use lookback_findings::finding::{
    Blamed, EXACT_COUNT_MAX, Finding, Got, Kind, Mismatch, Place, RecoveryPath, StepId, StepKind, Tier, mask_volatile,
};

use super::reading::{finding_of, origin_of};
use super::wording;

/// Replaces the tier in the entry of a check that could not be made.
const SKIPPED_CHECK: &str = "unjudged";
const ABSENT: &str = "absent";
const ALL: &str = "all";

/// The parts of a finding that are the same in every run.
#[derive(Clone, Debug)]
pub struct KnownFinding {
    /// `None` for a check that could not be made.
    pub tier: Option<Tier>,
    pub blamed: Blamed,
    pub step: StepId,
    pub place: Place,
    /// The counts of generated items are not part of it.
    pub kind: Kind,
    /// Whether items are wrong because their read was rejected, never ended, or returned something that is no item.
    pub is_failed_read: bool,
    pub step_name: String,
    /// The place with `*` for array indices, or with the status and error type.
    pub pointer: String,
    /// A checksum, [`ALL`], [`ABSENT`] or nothing.
    detail: String,
}

pub fn is_listing(operation: Operation) -> bool {
    operation.is_listing()
}

impl KnownFinding {
    /// Whether a field of a response differs that holds no items.
    pub fn is_in_body(&self) -> bool {
        self.tier > Some(Tier::Data) && self.pointer.starts_with('/')
    }

    /// Whether a listing has other entries than expected, as opposed to an entry with a wrong field. That shows in the
    /// list as a whole, in the cursor, or in the ARN of an entry.
    pub fn is_about_choice_of_entries(&self) -> bool {
        let is_cursor = |name: &str| name == "NextToken" || name.starts_with("LastEvaluated");
        if !is_listing(self.step.operation()) {
            return false;
        }
        match Vec::from_iter(self.pointer.split('/').skip(1)).as_slice() {
            [field] => !self.is_absent() || is_cursor(field),
            [_, "*"] => true,
            [_, "*", field] => !self.is_absent() && field.ends_with("Arn"),
            _ => false,
        }
    }

    /// Whether the blame of this known entry covers that of a `found` one. A known defect of the live table does not
    /// excuse items that a recovery path has lost.
    pub fn allows_blame_of(&self, found: &Self) -> bool {
        let is_open = matches!(self.blamed, Blamed::Step | Blamed::Unjudged);
        let is_loss = found.tier == Some(Tier::Data) && found.recovery_path().is_some();
        is_open || !is_loss || self.blamed == found.blamed
    }

    /// Whether it counts so many missing items that its count is rounded up to a power of ten.
    pub fn is_rounded(&self, count: u64) -> bool {
        count > EXACT_COUNT_MAX
            && matches!(self.step.kind, StepKind::Items { .. })
            && self.kind.mismatch() == Some(Mismatch::Missing)
    }

    /// The entries of a finding. A changed listed item has two: one for the missing item, and one for the extra item.
    pub fn all_of(finding: &Finding) -> Vec<Self> {
        let is_data = finding.tier() == Some(Tier::Data);
        let is_in_field = finding.pointer().is_some_and(|it| !it.is_empty());
        let mut pointer = wording::wildcard_place(finding);
        let details = match &finding.kind {
            Kind::Listed { checksums, .. } => checksums.clone(),
            _ if finding.is_wrong_status_or_error() => {
                pointer = format!("{pointer} {}", wording::outcome(finding));
                vec![String::new()]
            }
            // Only the counts are stable: the item that a finding names is just an example.
            Kind::Generated { count, count_blamed_elsewhere, expected_count, .. }
                if is_data && count.saturating_add(*count_blamed_elsewhere) == *expected_count =>
            {
                vec![ALL.to_owned()]
            }
            Kind::Differs if is_data => vec![wording::checksum(finding)],
            Kind::Differs if is_in_field && finding.got == Got::Nothing => vec![ABSENT.to_owned()],
            _ => vec![String::new()],
        };
        let is_unreadable = finding.kind.mismatch() == Some(Mismatch::Unreadable);
        let entries = details.into_iter().map(|detail| Self {
            tier: finding.tier(),
            blamed: finding.blamed,
            step: finding.step.clone(),
            place: finding.place.clone(),
            kind: finding.kind.clone(),
            is_failed_read: is_unreadable || finding.got.is_error(),
            step_name: mask_volatile(finding.step.name().trim()),
            pointer: mask_volatile(&pointer.replace('|', "!")),
            detail,
        });
        entries.collect()
    }

    /// Parses the text of an entry. Whatever it lacks is left empty.
    pub fn read(text: &str) -> Self {
        let (tier, rest) = text.split_once(" | ").unwrap_or_default();
        let (step, location) = rest.rsplit_once(" | ").unwrap_or_default();
        let (pointer, word) = location.rsplit_once(' ').unwrap_or(("", location));
        let is_checksum = word.len() == 8 && word.bytes().all(|it| it.is_ascii_hexdigit());
        let (pointer, detail) = match is_checksum || word == ALL || word == ABSENT {
            true => (pointer, word),
            false => (location, ""),
        };
        let placeholder = location.split_inclusive(')').next();
        let at = placeholder.filter(|it| it.starts_with('('));
        let no_counts = " (0 items, 0 expected in all)";
        let difference = Difference::words(at.unwrap_or(pointer), "", no_counts);
        let finding = finding_of(step, &difference);
        let (step_name, _) = origin_of(step);
        // A checksum does not say whether a copy has a wrong index or none, so assume the less severe: a failed read.
        let is_of_index = finding.step.kind == StepKind::Items { reads_index: true };
        let may_lack_index = is_of_index && finding.recovery_path().is_some();
        Self {
            tier: tier.parse().ok(),
            is_failed_read: may_lack_index || finding.kind.mismatch() == Some(Mismatch::Unreadable),
            blamed: finding.blamed,
            step: finding.step,
            place: finding.place,
            kind: finding.kind,
            step_name: step_name.to_owned(),
            pointer: pointer.to_owned(),
            detail: detail.to_owned(),
        }
    }

    pub fn text(&self) -> String {
        let tier = self.tier.map_or(SKIPPED_CHECK, Tier::word);
        format!("{tier} | {} | {}", self.blamed_step(), self.location())
    }

    pub fn blamed_step(&self) -> String {
        self.step_name.clone() + &wording::origin(self.blamed)
    }

    fn location(&self) -> String {
        let location = format!("{} {}", self.pointer, self.detail);
        location.trim().to_owned()
    }

    /// What the entries have in common that are [like](Self::is_like) this one.
    pub fn key(&self) -> (Option<Tier>, &str, String) {
        (self.tier, &self.step_name, self.location())
    }

    /// The path that is blamed.
    pub fn recovery_path(&self) -> Option<RecoveryPath> {
        self.blamed.path()
    }

    pub fn is_absent(&self) -> bool {
        self.detail == ABSENT
    }

    pub fn is_wrong_status_or_error(&self) -> bool {
        matches!(self.place, Place::Status | Place::Error)
    }

    pub fn has_place_of(&self, other: &Self) -> bool {
        self.tier == other.tier && self.step_name == other.step_name && self.pointer == other.pointer
    }

    pub fn is_same(&self, other: &Self) -> bool {
        self.is_like(other) && self.blamed == other.blamed
    }

    /// Whether it is the same difference, whoever is blamed.
    pub fn is_like(&self, other: &Self) -> bool {
        (self.tier, &self.step_name) == (other.tier, &other.step_name) && self.location() == other.location()
    }
}
