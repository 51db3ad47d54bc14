//! What has to stay the same about a failure while its case shrinks, so that one bug does not turn into another.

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
    /// Of many generated items, only the first.
    wrong_keys: Vec<Value>,
    /// How many generated items are missing or changed.
    lost_count: u64,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Symptom<'f> {
    Outcome(u16, Option<&'f str>, Vec<&'f str>),
    Items(Mismatch),
    ItemsOfCall { are_absent: bool },
    Other(Place, Discriminant<Wanted>, Discriminant<Got>),
}

/// The first words of a message, without names and numbers.
fn wording(message: &str) -> Vec<&str> {
    let words = message
        .split([' ', ':', ','])
        .filter(|it| it.len() > 2 && it.chars().all(|it| it.is_ascii_alphabetic()));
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
    /// Those that a test can show, in the order of the report.
    pub fn all_of(findings: &Findings) -> Vec<Self> {
        let counted = findings.counted();
        let explained = Vec::from_iter(counted.iter().filter(|it| it.insight.is_some()));
        let shown = counted
            .iter()
            .filter(|it| it.tier().is_some() && it.kind != Kind::NotReturned);
        let mut comparisons = BTreeMap::<_, Comparison>::new();
        for finding in &counted {
            let comparison = comparisons.entry(read_of(finding)).or_default();
            let keys = finding.items.iter().map(|it| it.key.clone());
            comparison.wrong_keys.extend(keys.filter(Value::is_object));
            if let Kind::Generated {
                mismatch: Mismatch::Missing | Mismatch::Changed,
                count,
                ..
            } = finding.kind
            {
                comparison.lost_count += count;
            }
        }
        let comparisons = BTreeMap::from_iter(
            comparisons
                .into_iter()
                .map(|(read, it)| (read, Arc::new(it))),
        );
        let failures = shown.map(|finding| {
            let first = explained
                .iter()
                .find(|it| (&it.step, it.blamed) == (&finding.step, finding.blamed));
            let comparison = comparisons.get(&read_of(finding)).cloned();
            let finding = Finding {
                insight: finding.insight.clone().or_else(|| first?.insight.clone()),
                ..(*finding).clone()
            };
            Self(finding, comparison.unwrap_or_default())
        });
        failures.collect()
    }

    /// Those up to the first step that leaves the service in a wrong state. Whatever fails later may be its consequence, unless
    /// another recovery path is blamed for it.
    pub fn without_consequences(mut failures: Vec<Self>) -> Vec<Self> {
        let wrong_steps = failures.iter().filter(|it| it.leaves_wrong_state());
        let Some(first) = wrong_steps.filter_map(|it| it.0.step.index).min() else {
            return failures;
        };
        let is_early = |it: &Self| it.0.step.index.is_none_or(|it| it <= first);
        let early = failures.iter().filter(|it| is_early(it));
        let paths = BTreeSet::from_iter(early.filter_map(|it| it.0.recovery_path()));
        failures.retain(|it| {
            is_early(it) || it.0.recovery_path().is_some_and(|it| !paths.contains(&it))
        });
        failures
    }

    fn leaves_wrong_state(&self) -> bool {
        let finding = &self.0;
        let has_other_effect = (finding.is_wrong_rejection() || finding.is_wrong_acceptance())
            && !Access::of(finding.operation()).is_read();
        finding.tier() == Some(Tier::Data) || has_other_effect
    }

    /// How an item is wrong, if the finding is about one.
    pub fn mismatch(&self) -> Option<Mismatch> {
        let within = self.0.parts.first().map_or(&[][..], |it| &it.within);
        match (&self.0.kind, within) {
            (Kind::Generated { mismatch, .. }, _) => Some(*mismatch),
            (Kind::Listed { .. }, _) if self.0.got == Got::Nothing => Some(Mismatch::Missing),
            (Kind::Listed { .. }, []) => Some(Mismatch::Extra),
            (Kind::Listed { .. }, [part]) if part == "once" => Some(Mismatch::Repeated),
            (Kind::Listed { .. }, _) => Some(Mismatch::Changed),
            _ => None,
        }
    }

    /// Whether the finding is that a job has failed, which explains the other fields of its description.
    pub fn is_failed_status(&self) -> bool {
        self.0.got.string().is_some_and(|it| it == "FAILED")
    }

    /// The key of the wrong item that the report shows.
    pub(crate) fn key(&self) -> Option<&Value> {
        Some(&self.0.items.first()?.key).filter(|it| it.is_object())
    }

    /// The keys of the wrong items of its read.
    pub(crate) fn wrong_keys(&self) -> &[Value] {
        &self.1.wrong_keys
    }

    /// The names of the wrong attributes.
    pub(crate) fn attributes(&self) -> impl Iterator<Item = &String> {
        self.0.parts.iter().filter_map(|it| it.within.get(1))
    }

    /// Whether its read has returned some item as it should be.
    pub(crate) fn has_right_item(&self) -> bool {
        match self.0.kind {
            Kind::Listed {
                counts: Some(it), ..
            } => it.read > it.extra + it.changed,
            Kind::Generated { expected_count, .. } => expected_count > self.1.lost_count,
            _ => false,
        }
    }

    pub(crate) fn symptom(&self) -> Symptom<'_> {
        let finding = &self.0;
        match (&finding.got, self.mismatch()) {
            (Got::Reply(it), _) => Symptom::Outcome(
                it.status,
                it.error.as_deref(),
                wording(it.message.as_deref().unwrap_or_default()),
            ),
            (_, Some(mismatch)) => Symptom::Items(mismatch),
            (got, _) if finding.is_of_call() && finding.tier() == Some(Tier::Data) => {
                Symptom::ItemsOfCall {
                    are_absent: *got == Got::Nothing,
                }
            }
            (got, _) => {
                let place = finding
                    .wildcard_pointer()
                    .map_or_else(|| finding.place.clone(), Place::Member);
                Symptom::Other(place, discriminant(&finding.wanted), discriminant(got))
            }
        }
    }

    /// What has kept a whole job from delivering its items.
    pub(crate) fn job_failure(&self) -> Option<(Discriminant<Insight>, Vec<&str>)> {
        let insight = self.0.insight.as_ref()?;
        let words = match insight {
            // It explains only why items are missing.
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
        Some((discriminant(insight), words))
    }

    pub fn is_like(&self, other: &Self) -> bool {
        if let [one, other] = [self.0.harm(), other.0.harm()]
            && one.or(other).is_some()
        {
            return one
                .zip(other)
                .is_some_and(|(one, other)| one.is_like(other));
        }
        let blames = [self.0.blamed, other.0.blamed];
        let has_same_culprit =
            blames.contains(&Blamed::Unjudged) || self.0.recovery_path() == other.0.recovery_path();
        has_same_culprit
            && self.symptom() == other.symptom()
            && self.job_failure() == other.job_failure()
    }

    /// Whether another kind of step may have seen the same defect.
    pub(crate) fn resembles(&self, other: &Self) -> bool {
        match (self.0.got.reply(), other.0.got.reply()) {
            (Some(one), Some(other)) => one.is_like(other),
            (None, None) => self.0.tier() == other.0.tier() || other.0.assertion.is_some(),
            _ => false,
        }
    }
}
