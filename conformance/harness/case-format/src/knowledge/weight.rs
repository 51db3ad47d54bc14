//! Decides whether a difference fails a run, given the strength of the evidence that DynamoDB behaves otherwise. Both
//! the built-in cases and the random programs of `explore` use this. A *tolerance* is an explicitly allowed
//! alternative.
//!
//! | the difference | weight | it fails |
//! | --- | --- | --- |
//! | shows that a table, a backup or an item is lost | firm | always |
//! | breaks a rule that is documented, or that two sources have seen | firm | always |
//! | breaks a rule that is inferred, ambiguous or from a single source | weak | a strict run, or one whose expectations record something else |
//! | is only a member that the API does not have | weak | the same |
//! | is among the outcomes that a tolerance allows | allowed | a strict run |

use lookback_findings::finding::{Finding, StepKind, Tier, Wanted};
use serde::{Deserialize, Serialize};

use super::citation::rule_of_manifest;
use super::{RowRuling, clause, is_unknown_member, rule_of_loss};
use crate::corpus::Strength;

const WEAK_RULE: &str = "The rule is inferred, or rests on a single source.";
const UNKNOWN_MEMBER: &str = "The API has no such member, so an SDK ignores it.";

/// How much a difference counts against a service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Weight {
    #[default]
    Firm,
    Weak,
    Allowed,
}

/// What a run demands beyond firm evidence.
#[derive(Clone, Copy, Debug, Default)]
pub struct Strictness {
    /// Whether every difference fails it, as with `--strict`.
    pub is_strict: bool,
    /// Whether its expectations record what the service did earlier.
    pub has_earlier_result: bool,
}

impl Weight {
    /// The weight of `findings` whose expectations rest on this clause, which has this strength.
    pub fn of(findings: &[&Finding], clause: &str, strength: Strength) -> Self {
        let has_only_unknown_members = !findings.is_empty() && findings.iter().all(|it| is_of_unknown_member(it));
        if rule_of_loss(findings, clause).is_some() {
            Self::Firm
        } else if strength.is_weak() || has_only_unknown_members {
            Self::Weak
        } else {
            Self::Firm
        }
    }

    pub fn is_firm(&self) -> bool {
        *self == Self::Firm
    }

    pub fn fails(self, strictness: Strictness) -> bool {
        match self {
            Self::Firm => true,
            // Weak evidence is too little to demand a behaviour, but a change from the recorded result still fails.
            Self::Weak => strictness.is_strict || strictness.has_earlier_result,
            Self::Allowed => strictness.is_strict,
        }
    }
}

impl RowRuling {
    pub fn weight(self) -> Weight {
        match self {
            Self::Rule(id) if clause(id).is_some_and(|it| it.strength.is_weak()) => Weight::Weak,
            Self::Rule(_) => Weight::Firm,
            Self::UnknownMember => Weight::Weak,
            Self::Tolerance(_) => Weight::Allowed,
        }
    }

    /// Why the difference is not firm, as a sentence.
    pub fn excuse(self) -> Option<&'static str> {
        match self {
            Self::Rule(_) if self.weight().is_firm() => None,
            Self::Rule(_) => Some(WEAK_RULE),
            Self::UnknownMember => Some(UNKNOWN_MEMBER),
            Self::Tolerance(reason) => Some(reason),
        }
    }
}

/// Whether a response or a manifest has a member that the API does not have.
fn is_of_unknown_member(finding: &Finding) -> bool {
    let is_extra = finding.wanted == Wanted::NoSuchMember && finding.tier() == Some(Tier::Wording);
    match (&finding.step.kind, finding.pointer()) {
        (_, None) | (StepKind::Pages(_), _) => false,
        (StepKind::Export, _) => is_extra && rule_of_manifest(finding).is_none(),
        (_, Some(pointer)) => is_extra && is_unknown_member(finding.operation(), pointer),
    }
}
