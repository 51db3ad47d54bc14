//! What has to stay the same about a failure while its case shrinks, so that one bug does not turn into another.

use std::mem::{Discriminant, discriminant};

use lookback_cases::finding::{
    Blamed, Finding, Findings, Got, Insight, Kind, Mismatch, Place, Tier, Wanted,
};
use serde_json::Value;

use crate::json::Json;

/// How many words of two messages have to agree. Later ones tend to quote the request.
const WORDS_COMPARED: usize = 8;

/// One finding of a case, with the insight of its step.
#[derive(Clone, Debug)]
pub struct Failure(pub Finding);

#[derive(PartialEq)]
enum Symptom<'f> {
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

impl Failure {
    /// Those that a test can show, in the order of the report.
    pub fn all_of(findings: &Findings) -> Vec<Self> {
        let counted = findings.counted();
        let explained = Vec::from_iter(counted.iter().filter(|it| it.insight.is_some()));
        let shown = counted
            .iter()
            .filter(|it| it.tier().is_some() && it.kind != Kind::NotReturned);
        let failures = shown.map(|finding| {
            let first = explained
                .iter()
                .find(|it| (&it.step, it.blamed) == (&finding.step, finding.blamed));
            Self(Finding {
                insight: finding.insight.clone().or_else(|| first?.insight.clone()),
                ..(*finding).clone()
            })
        });
        failures.collect()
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

    /// The key of a wrong item.
    pub(crate) fn key(&self) -> Option<Value> {
        self.0
            .parts
            .iter()
            .find_map(|it| it.key.as_ref()?.parse::<Value>().ok()?.unset("M"))
    }

    fn symptom(&self) -> Symptom<'_> {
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
    fn job_failure(&self) -> Option<(Discriminant<Insight>, Vec<&str>)> {
        let insight = self.0.insight.as_ref()?;
        let words = match insight {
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

    pub(crate) fn is_like(&self, other: &Self) -> bool {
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
            (None, None) => self.0.tier() == other.0.tier(),
            _ => false,
        }
    }
}
