//! The reference model (an in-memory implementation of DynamoDB) as a simulated system. Only this program depends on both
//! the model and the simulation library.

mod bucket;
mod bugs;

use std::cell::RefCell;
use std::num::NonZeroUsize;
use std::rc::Rc;

use futures::future::LocalBoxFuture;
use lookback_checker::Contract;
use lookback_mutants::Mutated;
use lookback_protocol::wire::Request;
use lookback_reference::{Buckets, Caller, Choices, Service, Settings, Throttling};
use lookback_sim::recovery::{PROFILE, Place, Scenario};
use lookback_sim::system::{CallResult, Pace};
use lookback_sim::{Profile, RunContext, Store, System, time};
use serde::{Deserialize, Serialize};

use bucket::Bucket;
pub use bugs::ReferenceBug;

/// The version of the plan file format.
pub const VERSION: u32 = 1;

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
    /// The chance that a read or write of an S3 object fails.
    object_failures_per_mille: u32,
    /// How many items the model handles in one step of a restore, a backfill, an export or an import. Without it, the small
    /// tables of these runs need one step.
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
    /// The plan of a seed. The moduli 2, 3, 5 and 7 are coprime, so any 210 consecutive seeds cover every configuration.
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
            object_failures_per_mille: if seed.is_multiple_of(2) { 40 } else { 0 },
            items_per_step: NonZeroUsize::new((seed % 7) as usize),
            bug,
        };
        Self {
            version: VERSION,
            reference,
            scenario: Scenario::new(seed),
        }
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
        let mutant = self.bug.map(ReferenceBug::mutant);
        Rc::new(ReferenceStore {
            restore_targets: RefCell::default(),
            service: RefCell::new(service),
            bucket: RefCell::new(Bucket::new(
                context,
                self.object_failures_per_mille,
                items_per_step,
                mutant.map(|it| &it.layer),
            )),
            mutated: RefCell::new(mutant.map(Mutated::of).unwrap_or_default()),
        })
    }
}

struct ReferenceStore {
    service: RefCell<Service>,
    bucket: RefCell<Bucket>,
    restore_targets: RefCell<Vec<String>>,
    /// Without a planted bug, it passes every request on.
    mutated: RefCell<Mutated>,
}

/// The account and region of all recorded requests.
fn caller() -> Caller {
    Caller::new("111122223333", "us-east-1")
}

impl ReferenceStore {
    fn apply(&self, service: &mut Service, caller: &Caller, request: Request) -> CallResult {
        let mut mutated = self.mutated.borrow_mut();
        let result = mutated.apply(service, time::now_us(), caller, request);
        for edit in mutated.take_export_edits() {
            self.bucket.borrow_mut().edit_export(edit);
        }
        Some(result)
    }

    /// Completes the restores whose tables are ACTIVE, and notes the one that `request` starts.
    fn complete_due_restores(&self, service: &mut Service, request: &Request) {
        let (now_us, mut targets) = (time::now_us(), self.restore_targets.borrow_mut());
        if service.has_due_restores(now_us) {
            let names: Vec<&str> = targets.iter().map(String::as_str).collect();
            while service.prepare_tables(now_us, &caller().account, &names) {}
        }
        targets.extend(match request {
            Request::RestoreTableFromBackup(input) => Some(input.target_table_name.clone()),
            Request::RestoreTableToPointInTime(input) => Some(input.target_table_name.clone()),
            _ => None,
        });
    }
}

impl Store for ReferenceStore {
    fn call(self: Rc<Self>, client: u32, request: Request) -> LocalBoxFuture<'static, CallResult> {
        Box::pin(async move {
            let service = &mut *self.service.borrow_mut();
            self.bucket.borrow_mut().run_due_transfers(service);
            self.complete_due_restores(service, &request);
            // The server does such steps whenever it is idle, so between some requests and not between others.
            if client.is_multiple_of(2) {
                service.work_ahead();
            }
            self.apply(service, &caller(), request)
        })
    }

    fn call_elsewhere(&self, place: Place, request: Request) -> CallResult {
        let caller = match place {
            Place::OtherRegion => Caller::new("111122223333", "eu-west-1"),
            _ => Caller::new("444455556666", "us-east-1"),
        };
        let service = &mut *self.service.borrow_mut();
        self.bucket.borrow_mut().run_due_transfers(service);
        self.apply(service, &caller, request)
    }

    fn violated_invariant(&self) -> Option<String> {
        Some(self.service.borrow().check_invariants().err()?.to_string())
    }

    fn put_object(&self, name: String, bytes: Vec<u8>) {
        self.bucket.borrow_mut().upload(name, bytes);
    }

    fn object(self: Rc<Self>, name: String) -> LocalBoxFuture<'static, Option<Rc<[u8]>>> {
        Box::pin(async move { self.bucket.borrow_mut().get(&name) })
    }
}
