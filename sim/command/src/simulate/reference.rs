//! The reference model (an in-memory implementation of DynamoDB) as a simulated system. Only this program depends on
//! both the model and the simulation library.

mod bugs;
mod host;
pub mod stored;
mod transfers;

use std::num::NonZeroUsize;
use std::rc::Rc;

use lookback_checker::Contract;
use lookback_reference::{Buckets, Choices, Service, Settings, Throttling};
use lookback_sim::recovery::{PROFILE, Scenario};
use lookback_sim::system::Pace;
use lookback_sim::{Profile, RunContext, Store, System};
use serde::{Deserialize, Serialize};

pub use bugs::ReferenceBug;
use host::Host;

/// The version of the plan file format.
pub const VERSION: u32 = 2;

/// Everything that determines a run of the reference model. Stored as JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReferencePlan {
    version: u32,
    pub reference: Reference,
    pub scenario: Scenario,
}

/// The configuration of the model.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reference {
    /// How the model behaves where the documentation permits several behaviours.
    choices: ChoiceMode,
    throttling: RateLimits,
    /// How many items the model handles in one step of a restore, a backfill, an export or an import. Without it, the
    /// small tables of these runs need one step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    items_per_step: Option<NonZeroUsize>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bug: Option<ReferenceBug>,
}

/// How the model picks delays and cuts among those that the documentation permits.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum ChoiceMode {
    /// Backups are snapshots of the time of their request, and delays are short and fixed.
    Exact,
    /// The behaviour recorded from the live service.
    Typical,
    /// The worst permitted behaviour, derived from the seed.
    Adversarial,
}

/// Which request rate limits the model enforces.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum RateLimits {
    /// Those in the documentation.
    Documented,
    /// Only those observed on the live service.
    Observed,
}

impl ReferencePlan {
    /// The plan of a seed. The moduli 3, 5 and 7 are coprime, so any 105 consecutive seeds cover every configuration.
    pub fn new(seed: u64, bug: Option<ReferenceBug>) -> Self {
        let reference = Reference {
            choices: match seed % 3 {
                0 => ChoiceMode::Adversarial,
                1 => ChoiceMode::Exact,
                _ => ChoiceMode::Typical,
            },
            throttling: match seed % 5 {
                0 => RateLimits::Observed,
                _ => RateLimits::Documented,
            },
            items_per_step: NonZeroUsize::new((seed % 7) as usize),
            bug,
        };
        Self { version: VERSION, reference, scenario: Scenario::new(seed) }
    }
}

impl System for Reference {
    fn name(&self) -> &str {
        self.bug.map_or(PROFILE, ReferenceBug::system_name)
    }

    fn contract(&self, _: &Profile) -> Contract {
        // The history holds every request to the account, so rate limits and backup lifetimes are checked too.
        Contract::dynamodb_exclusive()
    }

    /// Simulated time is exact to the microsecond.
    fn pace(&self) -> Pace {
        Pace::Exact
    }

    fn start(&self, context: &RunContext) -> Rc<dyn Store> {
        let choices = match self.choices {
            ChoiceMode::Exact => Choices::exact(),
            ChoiceMode::Typical => Choices::typical(),
            ChoiceMode::Adversarial => Choices::adversarial(context.plan.seed),
        };
        let settings = Settings {
            choices: Choices {
                // The checker has to accept both lifetimes, so the runs with exact choices have the documented one.
                keeps_system_backups_35_days: matches!(self.choices, ChoiceMode::Exact),
                ..choices
            },
            throttling: match self.throttling {
                RateLimits::Documented => Throttling::Documented,
                RateLimits::Observed => Throttling::Observed,
            },
        };
        // `Served`: this program, not the model, writes and reads the S3 objects.
        let mut service = Service::new(settings).with_buckets(Buckets::Served);
        if let Some(items) = self.items_per_step {
            service = service.with_items_per_step(items);
        }
        let items_per_step = self.items_per_step.map_or(usize::MAX, NonZeroUsize::get);
        // As in the server, which completes a restore only when a request needs it.
        if self.items_per_step.is_some_and(|it| it.get() % 2 == 1) {
            service = service.with_deferred_restores();
        }
        Rc::new(Host::new(context, service, items_per_step, self.bug))
    }
}
