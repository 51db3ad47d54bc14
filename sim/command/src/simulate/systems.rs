//! One interface to the plans and planted bugs of both simulated systems.

use lookback_checker::Contract;
use lookback_command::CommandError;
use lookback_sim::campaign::Kind as CampaignConfig;
use lookback_sim::recovery::{self, Faults, PROFILE};
use lookback_sim::shrink::{self, Budget, Size};
use lookback_sim::{Finding, Plan, PlantedBug, Report, RunOptions, Specimen, System, run_on};
use lookback_simulate_options::SystemName;
use serde::Serialize;
use serde_json::Value;

use super::reference::{self, ReferenceBug, ReferencePlan};

/// A planted bug of either system, serialised as its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum AnyBug {
    /// A bug of the specimen.
    Specimen(PlantedBug),
    /// A mutant of the reference model.
    Reference(ReferenceBug),
}

impl AnyBug {
    pub fn all() -> impl Iterator<Item = Self> {
        let specimen = PlantedBug::ALL.iter().copied().map(Self::Specimen);
        specimen.chain(ReferenceBug::planted().map(Self::Reference))
    }

    /// The bug that `--bug` names. That may also be a mutant that `--bugs` leaves to other tests.
    pub fn named(name: &str) -> Result<Self, CommandError> {
        let planted = Self::all().find(|bug| bug.name() == name);
        let bug = planted.or_else(|| ReferenceBug::named(name).map(Self::Reference));
        bug.ok_or_else(|| {
            let names = Vec::from_iter(Self::all().map(Self::name)).join(", ");
            CommandError(format!("no planted bug is called {name:?}: give --bug one of {names}"))
        })
    }

    /// The planted bug of a campaign. `CampaignConfig::mutant` can only hold a bug of the specimen, so a bug of the
    /// reference model is encoded in the profile name.
    pub fn from_campaign_config(config: &CampaignConfig) -> Option<Self> {
        let reference = ReferenceBug::all().find(|bug| bug.system_name() == config.profile);
        config.mutant.map(Self::Specimen).or(reference.map(Self::Reference))
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Specimen(bug) => bug.name(),
            Self::Reference(bug) => bug.name(),
        }
    }

    pub fn about(self) -> &'static str {
        match self {
            Self::Specimen(bug) => bug.about(),
            Self::Reference(bug) => bug.about(),
        }
    }

    pub fn system(self) -> SystemName {
        match self {
            Self::Specimen(_) => SystemName::Specimen,
            Self::Reference(_) => SystemName::Reference,
        }
    }

    /// The campaign that exposes the bug.
    pub fn campaign_config(self) -> CampaignConfig {
        match self {
            Self::Specimen(bug) => CampaignConfig { profile: bug.shown_by().to_owned(), mutant: Some(bug) },
            Self::Reference(bug) => CampaignConfig { profile: bug.system_name().to_owned(), mutant: None },
        }
    }

    /// The same campaign without the bug.
    pub fn campaign_config_without_bug(self) -> CampaignConfig {
        let profile = match self {
            Self::Specimen(bug) => bug.shown_by(),
            Self::Reference(_) => PROFILE,
        };
        CampaignConfig { profile: profile.to_owned(), mutant: None }
    }

    /// Whether a finding counts as detecting this bug. For the reference model, the finding must be a violation of the
    /// contract clause that the bug breaks, unless the bug needs a fault.
    pub fn is_caught_by(self, finding: &Finding) -> bool {
        match self {
            Self::Specimen(_) => true,
            Self::Reference(bug) => bug.clause().is_none_or(|clause| match finding {
                Finding::Violation { rule, .. } => rule == clause,
                Finding::Broken(promise) => promise.contains(clause),
                _ => false,
            }),
        }
    }
}

/// Everything that determines one run of either system.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum AnyPlan {
    /// A plan for the specimen.
    Specimen(Box<Plan>),
    /// A plan for the reference model.
    Reference(ReferencePlan),
}

/// The result of shrinking.
pub struct ShrunkPlan {
    pub plan: AnyPlan,
    /// The plan's size before shrinking.
    pub before: Size,
    /// The plan's size after shrinking.
    pub after: Size,
    /// The number of runs that shrinking took.
    pub runs: u32,
    /// False if the budget stopped the search.
    pub finished: bool,
}

impl AnyPlan {
    /// The plan for one seed of a campaign, or `None` if its profile is unknown.
    pub fn new(config: &CampaignConfig, seed: u64) -> Option<Self> {
        Some(match AnyBug::from_campaign_config(config) {
            Some(AnyBug::Reference(bug)) => Self::Reference(ReferencePlan::new(seed, Some(bug))),
            None if config.profile == PROFILE => Self::Reference(ReferencePlan::new(seed, None)),
            _ => Self::Specimen(Box::new(config.plan(seed)?)),
        })
    }

    pub fn from_json(text: &str) -> Result<Self, String> {
        let file: Value = lookback_files::read(text, reference::VERSION).map_err(|error| error.to_string())?;
        if file.get("reference").is_none() && file.get("scenario").is_none() {
            return Ok(Self::Specimen(Box::new(Plan::from_json(text)?)));
        }
        reference::stored::read(text, file).map(Self::Reference)
    }

    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    pub fn seed(&self) -> u64 {
        match self {
            Self::Specimen(plan) => plan.seed,
            Self::Reference(plan) => plan.scenario.seed,
        }
    }

    pub fn campaign_config(&self) -> CampaignConfig {
        let (profile, mutant) = match self {
            Self::Specimen(plan) => (plan.profile.name.as_str(), plan.bug),
            Self::Reference(plan) => (plan.reference.name(), None),
        };
        CampaignConfig { profile: profile.to_owned(), mutant }
    }

    pub fn contract(&self) -> Contract {
        match self {
            Self::Specimen(plan) => Specimen.contract(&plan.profile),
            // The history holds every request to the account, so rate limits and backup lifetimes are checked too.
            Self::Reference(_) => Contract::dynamodb_exclusive(),
        }
    }

    /// Whether the steps are still those that the seed generates, rather than shrunk or edited ones.
    pub fn is_generated(&self) -> bool {
        match self {
            Self::Specimen(plan) => plan.steps == lookback_sim::Steps::Drawn,
            Self::Reference(plan) => plan.scenario == recovery::Scenario::new(self.seed()),
        }
    }

    /// The same run with the faults that have struck in `report` as a list, which a reader can see and edit.
    pub fn with_listed_faults(mut self, report: &Report) -> Self {
        if let Self::Reference(plan) = &mut self {
            plan.scenario.faults = Faults::Listed(report.struck.clone());
        }
        self
    }

    /// A line for each listed fault that the run has not met. A plan that has gone stale would otherwise pass
    /// unnoticed.
    pub fn missed_faults(&self, report: &Report) -> String {
        let Self::Reference(plan) = self else {
            return String::new();
        };
        let lines = plan.scenario.faults.missed(&report.struck).into_iter().map(|fault| {
            let (kind, step, call, skip) = (fault.kind.name(), fault.step, &fault.call, fault.skip);
            format!("not injected: the listed {kind}, because step {step} has no {call} number {}\n", skip + 1)
        });
        lines.collect()
    }

    /// Runs the plan. An `Err` is the message of a panic.
    pub fn run(&self, options: RunOptions) -> Result<Report, String> {
        match self {
            Self::Specimen(plan) => run_on(&Specimen, plan, options),
            Self::Reference(plan) => recovery::run(&plan.reference, &plan.scenario, options),
        }
    }

    pub fn shrink(&self, finding: &Finding, budget: Budget<'_>) -> Result<ShrunkPlan, String> {
        Ok(match self {
            Self::Specimen(plan) => {
                let shrunk = shrink::shrink(&Specimen, plan, finding, budget)?;
                ShrunkPlan {
                    plan: Self::Specimen(Box::new(shrunk.plan)),
                    before: shrunk.before,
                    after: shrunk.after,
                    runs: shrunk.runs,
                    finished: shrunk.finished,
                }
            }
            Self::Reference(plan) => {
                let shrunk = recovery::shrink(&plan.reference, &plan.scenario, finding, budget);
                let mut plan = plan.clone();
                plan.scenario = shrunk.scenario;
                ShrunkPlan {
                    plan: Self::Reference(plan),
                    before: shrunk.before,
                    after: shrunk.after,
                    runs: shrunk.runs,
                    finished: shrunk.finished,
                }
            }
        })
    }
}
