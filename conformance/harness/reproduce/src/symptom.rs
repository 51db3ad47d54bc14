//! Decides whether two failures show the same defect, so that the shrinker does not turn one bug into another.
//!
//! A *finding* is one difference that the runner reports. Its *insight* is the runner's explanation, such as a failed job. Its *symptom*
//! is the part that must stay the same during shrinking.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::{Discriminant, discriminant};
use std::sync::Arc;

use lookback_cases::case::operations::Access;
use lookback_cases::finding::{
    Blamed, Finding, Findings, Got, Insight, Kind, Mismatch, Place, Read, Tier, Wanted,
};
use serde_json::Value;

/// How many words of two messages have to agree. Later ones tend to quote the request.
const WORDS_COMPARED: usize = 8;

/// One finding of a case, with the insight of its step.
#[derive(Clone, Debug)]
pub struct Failure(pub Finding, Arc<Comparison>);

/// All that one read has got wrong.
#[derive(Debug, Default)]
struct Comparison {
    /// The keys of the wrong items. A finding about many generated items lists only the first.
    wrong_keys: Vec<Value>,
    /// How many generated items are missing or changed.
    lost_count: u64,
}

impl Comparison {
    fn add(&mut self, finding: &Finding) {
        let keys = finding.items.iter().map(|item| item.key.clone());
        self.wrong_keys.extend(keys.filter(Value::is_object));
        if let Kind::Generated {
            mismatch, count, ..
        } = finding.kind
            && matches!(mismatch, Mismatch::Missing | Mismatch::Changed)
        {
            self.lost_count += count;
        }
    }
}

/// How a failure shows, without the names and values that change while its case shrinks.
#[derive(Debug, PartialEq)]
pub(crate) enum Symptom<'f> {
    /// A request has succeeded or failed where it should not have.
    Outcome {
        status: u16,
        error: Option<&'f str>,
        wording: Vec<&'f str>,
    },
    /// A comparison of a table or an export has found a wrong item.
    Items(Mismatch),
    /// The response to a single call has wrong items.
    ItemsOfCall { are_absent: bool },
    Other {
        place: Place,
        wanted: Discriminant<Wanted>,
        got: Discriminant<Got>,
    },
}

/// What has kept a whole job from delivering its items.
#[derive(Debug, PartialEq)]
pub(crate) struct JobFailure<'f> {
    pub kind: Discriminant<Insight>,
    /// The first words of the job's message, if it has one.
    pub wording: Vec<&'f str>,
}

/// The first words of a message, without names and numbers.
fn wording(message: &str) -> Vec<&str> {
    let words = message
        .split([' ', ':', ','])
        .filter(|word| word.len() > 2 && word.chars().all(|it| it.is_ascii_alphabetic()));
    words.take(WORDS_COMPARED).collect()
}

/// The step and the read of a finding.
fn read_of(finding: &Finding) -> (Option<usize>, Option<&Read>) {
    match &finding.place {
        Place::Read(read) => (finding.step.index, Some(read)),
        _ => (finding.step.index, None),
    }
}

impl Failure {
    /// The findings that a test can show, in the order of the report.
    pub fn all_of(findings: &Findings) -> Vec<Self> {
        let counted = findings.counted();
        let mut by_read = BTreeMap::<_, Comparison>::new();
        for finding in &counted {
            by_read.entry(read_of(finding)).or_default().add(finding);
        }
        let by_read =
            BTreeMap::from_iter(by_read.into_iter().map(|(read, it)| (read, Arc::new(it))));
        let explained = Vec::from_iter(counted.iter().filter(|it| it.insight.is_some()));

        let mut failures = Vec::new();
        for finding in &counted {
            if finding.tier().is_none() || finding.kind == Kind::NotReturned {
                continue;
            }
            let comparison = by_read.get(&read_of(finding)).cloned().unwrap_or_default();
            let mut finding = Finding::clone(finding);
            // Only the first finding of a step has the insight that explains them all.
            if finding.insight.is_none() {
                let first = explained
                    .iter()
                    .find(|it| it.step == finding.step && it.blamed == finding.blamed);
                finding.insight = first.and_then(|it| it.insight.clone());
            }
            failures.push(Self(finding, comparison));
        }
        failures
    }

    /// The failures up to the first step that leaves the service in a wrong state. Whatever fails later may be its consequence,
    /// unless another recovery path is blamed for it.
    pub fn without_consequences(mut failures: Vec<Self>) -> Vec<Self> {
        let harmful = failures.iter().filter(|it| it.leaves_wrong_state());
        let Some(first_harmful) = harmful.filter_map(Self::position).min() else {
            return failures;
        };
        let is_early = |failure: &Self| failure.position().is_none_or(|at| at <= first_harmful);
        let early = failures.iter().filter(|it| is_early(it));
        let blamed_paths = BTreeSet::from_iter(early.filter_map(|it| it.finding().recovery_path()));
        failures.retain(|failure| {
            let path = failure.finding().recovery_path();
            is_early(failure) || path.is_some_and(|path| !blamed_paths.contains(&path))
        });
        failures
    }

    pub(crate) fn finding(&self) -> &Finding {
        &self.0
    }

    fn comparison(&self) -> &Comparison {
        &self.1
    }

    /// The position of the step that has failed, unless the runner has found this by itself.
    pub(crate) fn position(&self) -> Option<usize> {
        self.finding().step.index
    }

    /// Whether a job has changed a table that it should only have read.
    pub(crate) fn is_changed_source(&self) -> bool {
        matches!(self.finding().insight, Some(Insight::ChangedSource(_)))
    }

    fn leaves_wrong_state(&self) -> bool {
        let finding = self.finding();
        let has_other_effect = (finding.is_wrong_rejection() || finding.is_wrong_acceptance())
            && !Access::of(finding.operation()).is_read();
        finding.tier() == Some(Tier::Data) || has_other_effect
    }

    /// How an item is wrong, if the finding is about one.
    pub fn mismatch(&self) -> Option<Mismatch> {
        // The path to the difference within the item. It is empty if the whole item is wrong.
        let within = self
            .finding()
            .parts
            .first()
            .map_or(&[][..], |it| &it.within);
        match (&self.finding().kind, within) {
            (Kind::Generated { mismatch, .. }, _) => Some(*mismatch),
            (Kind::Listed { .. }, _) if self.finding().got == Got::Nothing => {
                Some(Mismatch::Missing)
            }
            (Kind::Listed { .. }, []) => Some(Mismatch::Extra),
            (Kind::Listed { .. }, [part]) if part == "once" => Some(Mismatch::Repeated),
            (Kind::Listed { .. }, _) => Some(Mismatch::Changed),
            _ => None,
        }
    }

    /// Whether the finding is that a job has failed, which explains the other fields of its description.
    pub fn is_failed_status(&self) -> bool {
        self.finding().got.string().is_some_and(|it| it == "FAILED")
    }

    /// The key of the wrong item that the report shows.
    pub(crate) fn key(&self) -> Option<&Value> {
        Some(&self.finding().items.first()?.key).filter(|it| it.is_object())
    }

    /// The keys of the wrong items of its read.
    pub(crate) fn wrong_keys(&self) -> &[Value] {
        &self.comparison().wrong_keys
    }

    /// The names of the wrong attributes.
    pub(crate) fn attributes(&self) -> impl Iterator<Item = &String> {
        self.finding()
            .parts
            .iter()
            .filter_map(|it| it.within.get(1))
    }

    /// Whether its read has returned some item as it should be.
    pub(crate) fn has_right_item(&self) -> bool {
        match self.finding().kind {
            Kind::Listed {
                counts: Some(counts),
                ..
            } => counts.read > counts.extra + counts.changed,
            Kind::Generated { expected_count, .. } => expected_count > self.comparison().lost_count,
            _ => false,
        }
    }

    pub(crate) fn symptom(&self) -> Symptom<'_> {
        let finding = self.finding();
        if let Got::Reply(reply) = &finding.got {
            return Symptom::Outcome {
                status: reply.status,
                error: reply.error.as_deref(),
                wording: wording(reply.message.as_deref().unwrap_or_default()),
            };
        }
        if let Some(mismatch) = self.mismatch() {
            return Symptom::Items(mismatch);
        }
        if finding.is_of_call() && finding.tier() == Some(Tier::Data) {
            let are_absent = finding.got == Got::Nothing;
            return Symptom::ItemsOfCall { are_absent };
        }
        Symptom::Other {
            place: match finding.wildcard_pointer() {
                Some(pointer) => Place::Member(pointer),
                None => finding.place.clone(),
            },
            wanted: discriminant(&finding.wanted),
            got: discriminant(&finding.got),
        }
    }

    pub(crate) fn job_failure(&self) -> Option<JobFailure<'_>> {
        let insight = self.finding().insight.as_ref()?;
        let wording = match insight {
            // A failed import explains only why items are missing.
            Insight::FailedImport { .. }
                if self.mismatch().is_some_and(|it| it != Mismatch::Missing) =>
            {
                return None;
            }
            Insight::FailedImport { message, .. } | Insight::Failure { message, .. } => {
                wording(message)
            }
            Insight::NoDataFile | Insight::UnreadableFile(_) | Insight::UnreadableManifest(_) => {
                Vec::new()
            }
            _ => return None,
        };
        let kind = discriminant(insight);
        Some(JobFailure { kind, wording })
    }

    /// Whether two failures of the same kind of step show the same defect.
    pub fn is_like(&self, other: &Self) -> bool {
        let (own, theirs) = (self.finding(), other.finding());
        match (own.harm(), theirs.harm()) {
            (Some(own_harm), Some(their_harm)) => return own_harm.is_like(their_harm),
            (Some(_), None) | (None, Some(_)) => return false,
            (None, None) => {}
        }
        let may_have_same_culprit = own.blamed == Blamed::Unjudged
            || theirs.blamed == Blamed::Unjudged
            || own.recovery_path() == theirs.recovery_path();
        may_have_same_culprit
            && self.symptom() == other.symptom()
            && self.job_failure() == other.job_failure()
    }

    /// A looser comparison than `is_like`, for failures that different kinds of step have seen.
    pub(crate) fn resembles(&self, other: &Self) -> bool {
        match (self.finding().got.reply(), other.finding().got.reply()) {
            (Some(one), Some(other)) => one.is_like(other),
            (None, None) => {
                self.finding().tier() == other.finding().tier()
                    || other.finding().assertion.is_some()
            }
            _ => false,
        }
    }
}
