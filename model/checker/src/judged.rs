//! The expected verdict on a stored history: the format of `corpus/traces/NAME.verdict.json`.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::verdict::Rule;
use crate::{Contract, History, Options, Outcome, judge};

/// The expected verdict on a history.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExpectedVerdict {
    /// A one-sentence description of the history.
    pub about: String,
    /// The contract to check the history against.
    pub contract: ContractRef,
    /// Whether the check passes, fails or is inconclusive.
    pub outcome: ExpectedOutcome,
    /// The names of the rules that are violated or cannot be checked, sorted and without duplicates.
    #[serde(default)]
    pub rules: Vec<String>,
}

/// A contract, by name or inline.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ContractRef {
    /// The name of a built-in contract.
    Named(String),
    /// An inline contract.
    Whole(Box<Contract>),
}

impl ContractRef {
    /// Resolves the reference to a contract.
    ///
    /// # Errors
    /// Returns the name if no built-in contract has it.
    pub fn contract(&self) -> Result<Contract, String> {
        match self {
            Self::Named(name) => Contract::builtin(name).ok_or_else(|| name.clone()),
            Self::Whole(contract) => Ok((**contract).clone()),
        }
    }
}

/// The expected outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ExpectedOutcome {
    /// No violation, and everything was checked.
    Pass,
    /// The contract is broken.
    Violation,
    /// No violation, and not everything was checked.
    Unknown,
}

impl From<Outcome> for ExpectedOutcome {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Pass => Self::Pass,
            Outcome::Violation => Self::Violation,
            Outcome::Unknown => Self::Unknown,
        }
    }
}

impl ExpectedVerdict {
    /// Checks the history and describes how the verdict differs from this one; `None` if it does not.
    pub fn difference(&self, history: &History, contract: &Contract) -> Option<String> {
        let verdict = judge(history, contract, &Options::default());
        let broken = verdict.violations.iter().map(|violation| violation.rule);
        let undecided = verdict.unknowns.iter().map(|unknown| unknown.rule);
        let mut rules: Vec<String> = broken.chain(undecided).map(|rule| rule.name().to_owned()).collect();
        rules.sort();
        rules.dedup();
        let outcome = ExpectedOutcome::from(verdict.outcome());
        if outcome == self.outcome && (rules == self.rules || as_stored_before_0_10(&rules) == self.rules) {
            return None;
        }
        let describe = |outcome: ExpectedOutcome, rules: &[String]| {
            let word = format!("{outcome:?}").to_lowercase();
            if rules.is_empty() { word } else { format!("{word} ({})", rules.join(", ")) }
        };
        Some(format!("{}, and was {}", describe(outcome, &rules), describe(self.outcome, &self.rules)))
    }
}

/// Files of releases before 0.10.0 have the violations of the control plane under the rule of items.
fn as_stored_before_0_10(rules: &[String]) -> Vec<String> {
    let stored_name = |rule: &String| match rule == Rule::ControlPlane.name() {
        true => Rule::ItemOrder.name().to_owned(),
        false => rule.clone(),
    };
    Vec::from_iter(BTreeSet::from_iter(rules.iter().map(stored_name)))
}
