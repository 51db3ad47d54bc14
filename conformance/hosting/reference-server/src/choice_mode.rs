//! The values of `--choices`.

use lookback_reference::Choices;
use serde::{Deserialize, Serialize};

/// How the model decides what the documentation leaves open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
pub enum ChoiceMode {
    /// A backup holds the items as they were at its request; delays are short and fixed.
    Exact,
    /// What the live service was recorded to do: restores take 200 seconds.
    Typical,
    /// The worst legal behaviour, derived from --seed: a backup reads each item at a different time.
    Adversarial,
}

impl ChoiceMode {
    /// The reference model's policy, in this mode, for behaviour that DynamoDB's documentation leaves open.
    pub fn choices(self, seed: u64) -> Choices {
        let choices = match self {
            Self::Exact => Choices::exact(),
            Self::Typical => Choices::typical(),
            Self::Adversarial => Choices::adversarial(seed),
        };
        Choices { seed, ..choices }
    }

    /// Its name on the command line.
    pub fn name(self) -> &'static str {
        self.into()
    }
}
