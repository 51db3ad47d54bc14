//! Plans: serialisable descriptions that fully determine a run.

mod profile;
mod step;

use serde::{Deserialize, Serialize};

pub use profile::{Profile, Rates};
pub use step::{Action, AdminStep, Call, Lane, Step, StepList, Steps};

use crate::bugs::PlantedBug;
use crate::fault::{ScheduledFault, schedule};

/// The version of the plan file format.
pub const VERSION: u32 = 1;

/// Everything that determines a run. Stored as JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// The version of the file format.
    pub version: u32,
    /// The seed of all random decisions.
    pub seed: u64,
    /// The enabled planted bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bug: Option<PlantedBug>,
    /// Client calls and admin operations.
    pub steps: Steps,
    /// The faults, in the order of time.
    pub faults: Vec<ScheduledFault>,
    /// The cluster, load and hardware parameters.
    pub profile: Profile,
}

impl Plan {
    /// A plan whose steps and faults are generated from the seed.
    pub fn new(seed: u64, profile: Profile) -> Self {
        let mut faults = schedule(seed, &profile);
        faults.extend(profile.long_outage());
        faults.sort_by_key(|fault| fault.at_us);
        Self { version: VERSION, seed, bug: None, steps: Steps::Drawn, faults, profile }
    }

    /// Enables a planted bug.
    pub fn with_bug(self, bug: PlantedBug) -> Self {
        Self { bug: Some(bug), ..self }
    }

    /// Replaces the generated steps with an explicit list.
    pub fn with_steps(self, steps: StepList) -> Self {
        Self { steps: Steps::Listed(steps), ..self }
    }

    /// Parses a plan file.
    ///
    /// # Errors
    /// The text is not a valid plan; the message has the location.
    pub fn from_json(text: &str) -> Result<Self, String> {
        let mut plan: Self = lookback_files::read(text, VERSION).map_err(|error| error.to_string())?;
        plan.bug = plan.bug.or(crate::stored::take_bug(&mut plan.profile.name));
        Ok(plan)
    }

    /// Serialises the plan.
    pub fn to_json(&self) -> String {
        // Serialising these types cannot fail.
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// How far any clock may be from the true time, in microseconds.
    pub fn skew_us(&self) -> i64 {
        self.profile.skew_us
    }

    pub(crate) fn plants(&self, bug: PlantedBug) -> bool {
        self.bug == Some(bug)
    }
}
