//! The result of comparing two services with `--against URL`, as reports store it.

use std::collections::BTreeSet;

use lookback_findings::finding::Tier;
use lookback_gate::evidence::Evidence;
use lookback_reporting::failure_report::Event;
use serde::{Deserialize, Serialize};

/// One of the two services, by the option that names it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Service {
    #[default]
    Endpoint,
    Against,
}

impl Service {
    pub fn other(self) -> Self {
        match self {
            Self::Endpoint => Self::Against,
            Self::Against => Self::Endpoint,
        }
    }
}

/// Which service is wrong in a difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Wrong {
    Endpoint,
    Against,
    /// Each is wrong in its own way.
    Both,
}

impl From<Service> for Wrong {
    fn from(service: Service) -> Self {
        match service {
            Service::Endpoint => Self::Endpoint,
            Service::Against => Self::Against,
        }
    }
}

/// What has decided which service is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Decider {
    /// The reference model, or the generator that has computed the expected items.
    Model,
    /// The table that clients write to has had the wrong items already.
    LiveTable,
    /// The model has no firm answer, so all that is known is that the other service does otherwise.
    OtherService,
}

/// One way in which the services differ, with an example.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ServiceDifference {
    /// The symptom in one line, without names or times.
    pub cause: String,
    /// What the example shows, as a sentence.
    pub headline: String,
    pub tier: Tier,
    pub wrong: Wrong,
    pub decided_by: Decider,
    /// The same for people, with its reason.
    pub decision: String,
    pub step: String,
    pub expected: String,
    /// What the service of `--endpoint` has returned.
    pub endpoint: String,
    /// What the service of `--against` has returned.
    pub against: String,
    pub rule: Option<String>,
    /// What the repetitions have shown.
    pub evidence: String,
    /// The command that runs its saved case on a service that is wrong.
    pub repeat: Option<String>,
    /// The same for its pytest file.
    pub test: Option<String>,
    /// The calls that lead to the example.
    #[serde(skip)]
    pub events: Vec<Event>,
    /// The service whose symptom `cause` is.
    #[serde(skip)]
    pub seen_on: Service,
}

/// How two services compare. Only `differences`, `unproven` and `not_judged` keep the run from passing.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ServiceComparison {
    /// The name of the service of `--endpoint` or `--start-cmd`.
    pub endpoint: String,
    pub against: String,
    /// How much was compared, such as `40 recovery programs`.
    pub extent: String,
    /// What has said which results are right, for people.
    pub decided_by: String,
    /// What repetitions have proven, the most severe first.
    pub differences: Vec<ServiceDifference>,
    /// What only one service got wrong, but too rarely to prove a difference, or where the other has no result.
    pub unproven: Vec<ServiceDifference>,
    /// Why else the comparison is incomplete.
    pub not_judged: BTreeSet<String>,
    /// What both services get wrong in the same way.
    pub wrong_alike: BTreeSet<String>,
    /// What goes wrong at times, and not more surely on one service.
    pub unsteady: BTreeSet<String>,
    /// What has differed once where the evidence is weak, or a doubt allows it. Only `--strict` repeats and counts it.
    pub excused: BTreeSet<String>,
    /// What the run says nothing about, because an option or a service has left it out.
    pub left_out: BTreeSet<String>,
}

impl ServiceComparison {
    pub fn name_of(&self, service: Service) -> &str {
        match service {
            Service::Endpoint => &self.endpoint,
            Service::Against => &self.against,
        }
    }

    pub fn exit_status(&self) -> u8 {
        let mut evidence = Evidence::default();
        // If nothing was compared, `not_judged` says so.
        evidence.add_judged("the comparison", true);
        evidence.add_found(self.differences.iter().map(|it| it.cause.clone()));
        evidence.add_inconclusive(self.reasons_not_compared());
        evidence.decide().status()
    }

    pub(crate) fn reasons_not_compared(&self) -> Vec<String> {
        let unproven = self.unproven.iter();
        let unproven = unproven.map(|it| format!("no proven difference: {}", it.cause));
        unproven.chain(self.not_judged.iter().cloned()).collect()
    }
}
