//! The faults of a recovery run, as a scenario holds them.
//!
//! A fault is tied to a call: one of a client, or one that the service makes to S3. That is where work changes its
//! state, so a fault that strikes just before the call, between its effect and its response, or shortly afterwards
//! meets work that is half done. This one crashes the service for four seconds, 120 ms after it has accepted the first
//! export of step 3:
//!
//! ```json
//! { "step": 3, "call": "ExportTableToPointInTime", "skip": 0, "kind": "crash", "size_ms": 4000, "after_ms": 120 }
//! ```
//!
//! [`draw`] chooses faults while the run goes on, and the [`Injector`] applies them.

mod draw;
mod injector;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub(crate) use injector::Injector;

/// The highest rate of one kind of fault. Beyond it, too little work would finish to be judged.
const RATE_PER_MILLE_MAX: u32 = 200;
/// How far the clock of the service may be from the true time.
pub const CLOCK_ERROR_MS_MAX: i64 = 5_000;
/// How far the clock of a client may be from the true time.
const CLIENT_CLOCK_ERROR_MS_MAX: i64 = 90_000;
/// The longest delay of a request. It exceeds the minute by which a backup's content may differ from the backup's time.
const DELAY_MS_MAX: i64 = 90_000;
/// The longest crash or stall. A request that has waited longer than 15 minutes would have an expired signature.
const OUTAGE_MS_MAX: i64 = 300_000;
/// The longest time between a call and the fault that is tied to it.
const AFTER_MS_MAX: i64 = 600_000;

/// What goes wrong. Its name is the same in plans, histories and results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum FaultKind {
    /// The call takes effect, and its response is lost.
    AnswerDropped,
    /// The request arrives late. One on an item may arrive after its client has given up.
    Delayed,
    /// The request arrives twice.
    Duplicated,
    /// The clock of the calling client is set wrongly.
    ClientClock,
    /// The service loses what is not durable, and refuses connections until it has restarted.
    Crash,
    /// The service stands still, and then works off the requests that have waited.
    Stall,
    /// The clock of the service is set forward or back.
    ClockStep,
    /// The clock of the service gains or loses for a while.
    ClockDrift,
    /// A call of S3 fails without an effect.
    S3Error,
    /// A call of S3 never returns.
    S3Hang,
    /// An upload fails, and leaves the first half of its object.
    S3HalfObject,
}

impl FaultKind {
    pub const ALL: [Self; 11] = [
        Self::AnswerDropped,
        Self::Delayed,
        Self::Duplicated,
        Self::ClientClock,
        Self::Crash,
        Self::Stall,
        Self::ClockStep,
        Self::ClockDrift,
        Self::S3Error,
        Self::S3Hang,
        Self::S3HalfObject,
    ];

    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether it strikes the service as a whole, and not only the call that it is tied to.
    pub(crate) fn is_of_service(self) -> bool {
        matches!(self, Self::Crash | Self::Stall | Self::ClockStep | Self::ClockDrift)
    }

    /// Whether it strikes a client, or the network between a client and the service.
    pub fn is_of_client(self) -> bool {
        !self.is_of_service() && !self.is_of_s3()
    }

    pub(crate) fn is_of_s3(self) -> bool {
        matches!(self, Self::S3Error | Self::S3Hang | Self::S3HalfObject)
    }

    /// The least and the greatest [`PlannedFault::size_ms`].
    fn sizes_ms(self) -> (i64, i64) {
        match self {
            Self::Delayed => (0, DELAY_MS_MAX),
            Self::Crash | Self::Stall => (1, OUTAGE_MS_MAX),
            Self::ClockStep | Self::ClockDrift => (-CLOCK_ERROR_MS_MAX, CLOCK_ERROR_MS_MAX),
            Self::ClientClock => (-CLIENT_CLOCK_ERROR_MS_MAX, CLIENT_CLOCK_ERROR_MS_MAX),
            _ => (0, 0),
        }
    }
}

/// One fault, and the call that it is tied to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedFault {
    /// The position of the step during which the call is made, from 0. The number of steps stands for the time after
    /// the last one.
    pub step: usize,
    /// The call's operation, such as `CreateBackup`, or `PutObject` of S3.
    pub call: String,
    /// How many such calls of the step come first.
    #[serde(default)]
    pub skip: u32,
    pub kind: FaultKind,
    /// How long a crash, a stall or a delay lasts, or by how much a clock changes.
    #[serde(default)]
    pub size_ms: i64,
    /// For a fault of the service: how long after the call's effect it strikes. At 0 it precedes the response. Without
    /// this field, it precedes the effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_ms: Option<i64>,
}

/// The faults of a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Faults {
    /// They are drawn from the seed, at these rates. A kind that is not named does not occur.
    PerMille(BTreeMap<FaultKind, u32>),
    /// Exactly these strike. The list of those that a run has drawn gives the same run.
    Listed(Vec<PlannedFault>),
}

impl Default for Faults {
    fn default() -> Self {
        Self::Listed(Vec::new())
    }
}

impl Faults {
    /// Keeps only the faults of some kinds.
    pub fn retain(&mut self, is_kept: impl Fn(FaultKind) -> bool) {
        match self {
            Self::PerMille(rates) => rates.retain(|kind, _| is_kept(*kind)),
            Self::Listed(faults) => faults.retain(|fault| is_kept(fault.kind)),
        }
    }

    /// The listed faults that are not among those that a run has `struck` with, because it has made no such call.
    pub fn missed(&self, struck: &[PlannedFault]) -> Vec<&PlannedFault> {
        match self {
            Self::PerMille(_) => Vec::new(),
            Self::Listed(faults) => faults.iter().filter(|it| !struck.contains(it)).collect(),
        }
    }

    /// Checks the faults of a file whose scenario has `step_count` steps. The error names the invalid field.
    pub(super) fn validate(&self, step_count: usize) -> Result<(), String> {
        match self {
            Self::PerMille(rates) => match rates.iter().find(|it| *it.1 > RATE_PER_MILLE_MAX) {
                Some((kind, rate)) => Err(format!(
                    "scenario.faults.per_mille.{} is at most {RATE_PER_MILLE_MAX}, not {rate}",
                    kind.name()
                )),
                None => Ok(()),
            },
            Self::Listed(faults) => faults.iter().enumerate().try_for_each(|(index, fault)| {
                let problem = fault.validate(step_count);
                problem.map_err(|why| format!("scenario.faults.listed[{index}].{why}"))
            }),
        }
    }
}

impl PlannedFault {
    fn validate(&self, step_count: usize) -> Result<(), String> {
        let (name, call) = (self.kind.name(), &self.call);
        let (size_ms_min, size_ms_max) = self.kind.sizes_ms();
        if self.step > step_count {
            return Err(format!("step is at most {step_count}, the number of steps"));
        }
        let Some(target) = draw::Target::of_call(call) else {
            return Err(format!(
                "call: {call:?} is no operation of DynamoDB, and none of PutObject, GetObject and ListObjects"
            ));
        };
        if !target.admits(self.kind) {
            return Err(format!("kind: {name} cannot strike at {call}"));
        }
        if !(size_ms_min..=size_ms_max).contains(&self.size_ms) {
            return Err(match size_ms_max {
                0 => format!("size_ms: {name} has no size, so leave this field out"),
                _ => format!("size_ms: give {name} a size between {size_ms_min} and {size_ms_max}"),
            });
        }
        match self.after_ms {
            Some(_) if !self.kind.is_of_service() => {
                Err(format!("after_ms: {name} strikes the call itself, so leave this field out"))
            }
            Some(after_ms) if !(0..=AFTER_MS_MAX).contains(&after_ms) => {
                Err(format!("after_ms lies between 0 and {AFTER_MS_MAX}"))
            }
            _ => Ok(()),
        }
    }
}
