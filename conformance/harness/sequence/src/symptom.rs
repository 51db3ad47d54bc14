//! Decides whether two failures show the same defect, so that the shrinker does not turn one bug into another.
//!
//! A [`TrackedFailure`] wraps a [`Finding`], which is one difference that the runner reports. The finding's [`Insight`]
//! is the runner's explanation, such as a failed job. The [`FailureSymptom`] is the part that must stay the same during
//! shrinking: "an item is missing" stays, while the names of the item and its table may change.
//!
//! A case has two ways to state its items. It *lists* them one by one, or has many of them *generated*. The runner
//! reports wrong items of the two kinds differently, as `Kind::Listed` and `Kind::Generated`.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::{Discriminant, discriminant};
use std::sync::Arc;

use lookback_findings::finding::{
    Aspect, Blamed, Finding, Findings, Got, Insight, Kind, Mismatch, Place, Read, Tier, Wanted,
};
use serde_json::Value;

/// How many words of two messages have to agree. Later ones tend to quote the request.
const WORDS_COMPARED: usize = 8;
/// Shorter words are not compared, because they may be the names that shrinking gives to tables and attributes.
const WORD_LETTERS_MIN: usize = 3;
/// For an item that was returned twice, the runner puts this word where it would otherwise say which part of the item
/// is wrong.
const REPEATED_PATH: &str = "once";

/// One finding of a case with the insight of its step, and all items that the same read has got wrong.
#[derive(Clone, Debug)]
pub struct TrackedFailure {
    pub finding: Finding,
    wrong_items: Arc<WrongItems>,
}

/// All that one read has got wrong.
#[derive(Debug, Default)]
struct WrongItems {
    /// The keys of the wrong items. A finding about many generated items lists only the first.
    wrong_keys: Vec<Value>,
    /// How many generated items are missing or changed.
    lost_count: u64,
}

impl WrongItems {
    fn add(&mut self, finding: &Finding) {
        let keys = finding.items.iter().map(|item| item.key.clone());
        self.wrong_keys.extend(keys.filter(Value::is_object));
        if let Kind::Generated { mismatch, count, .. } = finding.kind
            && matches!(mismatch, Mismatch::Missing | Mismatch::Changed)
        {
            self.lost_count += count;
        }
    }
}

/// How a failure shows, without the names and values that change while its case shrinks.
#[derive(Debug, PartialEq)]
pub enum FailureSymptom<'f> {
    /// A request has succeeded or failed where it should not have.
    Outcome { status: u16, error: Option<&'f str>, wording: Vec<&'f str> },
    /// A comparison of a table or an export has found a wrong item.
    Items(Mismatch),
    /// The response to a single call has wrong items.
    ItemsOfCall { are_absent: bool },
    /// Any other difference: where it is, and the kinds of what was wanted and got, without their values.
    Other { place: Place, wanted: Discriminant<Wanted>, got: Discriminant<Got> },
}

/// What has kept a whole job from delivering its items.
#[derive(Debug, PartialEq)]
pub struct JobFailure<'f> {
    pub kind: Discriminant<Insight>,
    /// The first words of the job's message, if it has one.
    pub wording: Vec<&'f str>,
}

/// The first words of a message, without names and numbers.
fn wording(message: &str) -> Vec<&str> {
    let words = message.split([' ', ':', ',']);
    words.filter(|word| is_ordinary_word(word)).take(WORDS_COMPARED).collect()
}

fn is_ordinary_word(word: &str) -> bool {
    word.len() >= WORD_LETTERS_MIN && word.chars().all(|it| it.is_ascii_alphabetic())
}

/// Identifies one read. A step may make several, such as a Scan and then a Query.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ReadId<'f> {
    step: Option<usize>,
    /// `None` for the step's own request.
    further_read: Option<&'f Read>,
}

fn read_of(finding: &Finding) -> ReadId<'_> {
    let further_read = match &finding.place {
        Place::Read(read) => Some(read),
        _ => None,
    };
    ReadId { step: finding.step.index, further_read }
}

fn wrong_items_by_read<'f>(findings: &[&'f Finding]) -> BTreeMap<ReadId<'f>, Arc<WrongItems>> {
    let mut by_read = BTreeMap::<_, WrongItems>::new();
    for &finding in findings {
        by_read.entry(read_of(finding)).or_default().add(finding);
    }
    by_read.into_iter().map(|(read, items)| (read, Arc::new(items))).collect()
}

/// A copy of `finding` with the insight of its step. The runner attaches an insight only to the first finding of a
/// step, although it explains the others too. `explained` are the findings that have an insight.
fn with_insight_of_step(finding: &Finding, explained: &[&Finding]) -> Finding {
    // An edit needs the place of a list that no element fits, and not that of the element.
    let mut finding = match finding.is_wrong_status_or_error() {
        true => finding.narrowed().into_owned(),
        false => finding.clone(),
    };
    if finding.insight.is_none() {
        let first = explained.iter().find(|it| it.step == finding.step && it.blamed == finding.blamed);
        finding.insight = first.and_then(|it| it.insight.clone());
    }
    finding
}

impl TrackedFailure {
    /// The findings that a test can show, in the order of the report.
    pub fn all_of(findings: &Findings) -> Vec<Self> {
        let counted = findings.counted();
        let by_read = wrong_items_by_read(&counted);
        let explained = Vec::from_iter(counted.iter().copied().filter(|it| it.insight.is_some()));

        let mut failures = Vec::new();
        for &finding in &counted {
            // A finding without a tier only says that something could not be checked. `NotReturned` says that a
            // restore, an export or an import gave no items, which merely follows from a failed step that has a finding
            // of its own.
            if finding.tier().is_none() || finding.kind == Kind::NotReturned {
                continue;
            }
            let wrong_items = by_read.get(&read_of(finding)).cloned().unwrap_or_default();
            failures.push(Self { finding: with_insight_of_step(finding, &explained), wrong_items });
        }
        failures
    }

    /// Keeps the failures up to the first step that leaves the service in a wrong state, because later ones may be its
    /// consequences. A later failure stays only if it blames another *recovery path*, a way to recover items, such as
    /// an export instead of a backup.
    pub fn without_consequences(mut failures: Vec<Self>) -> Vec<Self> {
        let harmful = failures.iter().filter(|it| it.leaves_wrong_state());
        let Some(first_harmful) = harmful.filter_map(Self::position).min() else {
            return failures;
        };
        let is_early = |failure: &Self| failure.position().is_none_or(|at| at <= first_harmful);
        let mut blamed_paths = BTreeSet::new();
        for failure in &failures {
            if is_early(failure) {
                blamed_paths.extend(failure.finding().recovery_path());
            }
        }
        failures.retain(|failure| {
            let path = failure.finding().recovery_path();
            let blames_new_path = path.is_some_and(|path| !blamed_paths.contains(&path));
            is_early(failure) || blames_new_path
        });
        failures
    }

    pub fn finding(&self) -> &Finding {
        &self.finding
    }

    /// The position of the step that has failed. `None` if the finding belongs to no particular step of the case.
    pub fn position(&self) -> Option<usize> {
        self.finding().step.index
    }

    /// Whether a table that a job should only have read has wrong items. No step of the case has read those.
    pub fn is_changed_source(&self) -> bool {
        self.finding().aspect == Aspect::Source
    }

    /// Whether items are wrong, or a request that changes something was wrongly accepted or rejected.
    fn leaves_wrong_state(&self) -> bool {
        let finding = self.finding();
        let is_misanswered_change =
            (finding.is_wrong_rejection() || finding.is_wrong_acceptance()) && !finding.operation().is_read();
        finding.tier() == Some(Tier::Data) || is_misanswered_change
    }

    /// How an item is wrong, if the finding is about one.
    pub fn mismatch(&self) -> Option<Mismatch> {
        match &self.finding().kind {
            Kind::Generated { mismatch, .. } => Some(*mismatch),
            Kind::Listed { .. } => Some(self.mismatch_of_listed_item()),
            _ => None,
        }
    }

    /// A finding about an item that the case lists does not state its mismatch, so this infers it.
    fn mismatch_of_listed_item(&self) -> Mismatch {
        let finding = self.finding();
        if finding.got == Got::Nothing {
            return Mismatch::Missing;
        }
        let path_in_item = finding.parts.first().map(|part| part.within.as_slice());
        match path_in_item.unwrap_or_default() {
            [] => Mismatch::Extra,
            [segment] if segment == REPEATED_PATH => Mismatch::Repeated,
            _ => Mismatch::Changed,
        }
    }

    /// Whether the finding is that a job has failed, which explains the other fields of its description.
    pub fn is_failed_status(&self) -> bool {
        self.finding().got.string().is_some_and(|it| it == "FAILED")
    }

    /// The key of the wrong item that the report shows.
    pub fn key(&self) -> Option<&Value> {
        let key = &self.finding().items.first()?.key;
        key.is_object().then_some(key)
    }

    /// The keys of the wrong items in the whole read that this failure comes from.
    pub fn wrong_keys(&self) -> &[Value] {
        &self.wrong_items.wrong_keys
    }

    /// The names of the wrong attributes. The place of a difference is like `["item", "colour", ...]`, so each is the
    /// second segment.
    pub fn attributes(&self) -> impl Iterator<Item = &String> {
        let paths = self.finding().parts.iter().map(|part| part.within.as_slice());
        paths.filter_map(|path| match path {
            [_, attribute, ..] => Some(attribute),
            _ => None,
        })
    }

    /// Whether the read that this failure comes from has returned at least one correct item.
    pub fn has_right_item(&self) -> bool {
        match self.finding().kind {
            Kind::Listed { counts: Some(counts), .. } => counts.read > counts.extra + counts.changed,
            Kind::Generated { expected_count, .. } => expected_count > self.wrong_items.lost_count,
            _ => false,
        }
    }

    pub fn symptom(&self) -> FailureSymptom<'_> {
        let finding = self.finding();
        if let Got::Reply(reply) = &finding.got {
            return FailureSymptom::Outcome {
                status: reply.status,
                error: reply.error.as_deref(),
                wording: wording(reply.message.as_deref().unwrap_or_default()),
            };
        }
        if let Some(mismatch) = self.mismatch() {
            return FailureSymptom::Items(mismatch);
        }
        if finding.is_of_call() && finding.tier() == Some(Tier::Data) {
            let are_absent = finding.got == Got::Nothing;
            return FailureSymptom::ItemsOfCall { are_absent };
        }
        FailureSymptom::Other {
            place: match finding.wildcard_pointer() {
                Some(pointer) => Place::Member(pointer),
                None => finding.place.clone(),
            },
            wanted: discriminant(&finding.wanted),
            got: discriminant(&finding.got),
        }
    }

    /// Why a whole import or export has not delivered its items, if that explains this failure.
    pub fn job_failure(&self) -> Option<JobFailure<'_>> {
        let insight = self.finding().insight.as_ref()?;
        let wording = match insight {
            // A failed import explains only why items are missing.
            Insight::FailedImport { .. } if self.mismatch().is_some_and(|it| it != Mismatch::Missing) => {
                return None;
            }
            Insight::FailedImport { message, .. } | Insight::Failure { message, .. } => wording(message),
            Insight::NoDataFile | Insight::UnreadableFile(_) | Insight::UnreadableManifest(_) => Vec::new(),
            _ => return None,
        };
        let kind = discriminant(insight);
        Some(JobFailure { kind, wording })
    }

    /// Whether two failures of the same kind of step show the same defect.
    pub fn is_like(&self, other: &Self) -> bool {
        let (own, theirs) = (self.finding(), other.finding());
        // A harm is the damage that an injected fault has done, such as a lost table. If either failure is one, only
        // harms are compared.
        match (own.harm(), theirs.harm()) {
            (Some(own_harm), Some(their_harm)) => return own_harm.is_like(their_harm),
            (Some(_), None) | (None, Some(_)) => return false,
            (None, None) => {}
        }
        // `Unjudged` means that the runner could not tell whether the recovery or the live table is at fault.
        let may_have_same_culprit = own.blamed == Blamed::Unjudged
            || theirs.blamed == Blamed::Unjudged
            || own.recovery_path() == theirs.recovery_path();
        may_have_same_culprit && self.symptom() == other.symptom() && self.job_failure() == other.job_failure()
    }

    /// A looser comparison than `is_like`, for failures that different kinds of step have seen. If both requests have
    /// wrongly succeeded or failed, their replies have to be alike. If neither has, it is enough that the tiers are
    /// equal, or that `other` is about a field of a response that differs from the reference model's.
    pub fn resembles(&self, other: &Self) -> bool {
        match (self.finding().got.reply(), other.finding().got.reply()) {
            (Some(one), Some(other)) => one.is_like(other),
            (None, None) => {
                let is_other_a_wrong_field = other.finding().assertion.is_some();
                self.finding().tier() == other.finding().tier() || is_other_a_wrong_field
            }
            _ => false,
        }
    }
}
