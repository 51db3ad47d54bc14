//! The inputs of a recovery run.

use std::num::NonZeroU8;

use lookback_protocol::time::{DAY_US, SECOND_US};
use lookback_traffic::recovery::{Burst, Format, Id, Program, Programs, Scope, Step};
use serde::{Deserialize, Serialize};

use super::faults::Faults;
use super::tour::with_tour;
use crate::plan::{Plan, Profile, Rates};
use crate::rng::{SeededRng, Stream};

/// A generated sequence of steps, the concurrent writers, and the faults.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// The seed of all random decisions during the run.
    pub seed: u64,
    /// The number of clients that write concurrently with the program.
    pub(super) writers: u8,
    /// What goes wrong.
    pub faults: Faults,
    /// Whether the remaining USER backups are restored at the end.
    pub(super) final_restores: bool,
    /// Whether the remaining tables are restored to their oldest restorable time at the end.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) oldest_restores: bool,
    /// The `Limit` of scans and listings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) page_size: Option<NonZeroU8>,
    /// Whether another client takes time to live through its life meanwhile.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) expiry: bool,
    /// Whether imported files have invalid items among the valid ones.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) bad_items: bool,
    /// Whether the tests of quotas and lifetimes are left out, which every fourth seed has.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) skips_bounds: bool,
    pub(super) steps: Vec<Step>,
}

/// The first id of [`interrupted_export`]. No program has as many steps.
const INTERRUPTED_ID: Id = 5_000;

/// An export whose table is deleted, or loses the exported time from its recovery window, as soon as the export has
/// been accepted. The table is like the first one of `program`. Only the model is held to this: no document says what
/// DynamoDB does then.
fn interrupted_export(program: &Program, rng: &SeededRng) -> Option<Vec<Step>> {
    let [table, from, to, export] = [0, 1, 2, 3].map(|it| INTERRUPTED_ID + it);
    let mut create = program.steps().first()?.clone();
    let Step::CreateTable { target, .. } = &mut create else {
        return None;
    };
    (target.id, target.name) = (table, table);
    let set_recovery = |period_days| Step::SetRecovery { table, period_days };
    let delete = Step::DeleteTable { table, system_backup: None };
    let scopes = [
        Scope::Full { mark: None },
        Scope::Full { mark: Some(from) },
        Scope::Incremental { from, to, new_image_only: false },
    ];
    let export = Step::Export { table, export, format: Format::Json, scope: *rng.pick(&scopes)? };
    let interruptions = [delete.clone(), set_recovery(None), set_recovery(Some(1))];
    let (write, wait) = (Step::Write { table }, |duration_s| Step::Wait { duration_s });
    Some(vec![
        create,
        set_recovery(Some(35)),
        write.clone(),
        wait(61),
        Step::Mark { mark: from },
        wait(61),
        write.clone(),
        wait(1_000),
        Step::Mark { mark: to },
        wait(61),
        write,
        // The saved times are then outside a period of one day.
        wait(2 * 86_400),
        Step::Together(Box::new([export, rng.pick(&interruptions)?.clone()])),
        delete,
    ])
}

// The shares of scenarios that have each of these.
const BURST_PER_MILLE: u32 = 333;
const EVERY_STATE_PER_MILLE: u32 = 250;
const INTERRUPTED_EXPORT_PER_MILLE: u32 = 250;
const EXPIRY_PER_MILLE: u32 = 250;
const BAD_ITEMS_PER_MILLE: u32 = 500;

/// The generator rarely emits bursts of calls, which are slow on a real service. This appends one to some programs.
fn with_burst(program: &Program, rng: &SeededRng) -> Vec<Step> {
    let steps = program.steps();
    let bursts = [Burst::CreateBackup, Burst::ListBackups, Burst::DescribeContinuousBackups];
    let Some(&burst) = rng.pick(&bursts).filter(|_| rng.chance(BURST_PER_MILLE)) else {
        return steps.to_vec();
    };
    // `Program::new` drops the candidates that name no usable table; only the first remaining one is kept.
    let candidates = (0..).take(steps.len()).map(|table| Step::Burst { table, burst });
    Program::new(steps.iter().cloned().chain(candidates)).ending_at(steps.len()).steps().to_vec()
}

impl Scenario {
    /// The scenario of a seed.
    pub fn new(seed: u64) -> Self {
        let rng = SeededRng::new(seed, Stream::Swarm);
        let pick = |values: &[u32]| rng.pick(values).copied().unwrap_or(0);
        let mut programs = Programs::default();
        programs.has_small_data = true;
        // The further states of a situation make a run much longer.
        programs.has_every_state = rng.chance(EVERY_STATE_PER_MILLE);
        let program = programs.draw(seed, 0);
        let first_steps = interrupted_export(&program, &rng).filter(|_| rng.chance(INTERRUPTED_EXPORT_PER_MILLE));
        let program = Program::new(first_steps.iter().flatten().chain(program.steps()).cloned());
        Self {
            seed,
            writers: 3,
            faults: Faults::of_seed(seed),
            final_restores: true,
            oldest_restores: true,
            skips_bounds: false,
            steps: with_tour(with_burst(&program, &rng), seed),
            expiry: rng.chance(EXPIRY_PER_MILLE),
            bad_items: rng.chance(BAD_ITEMS_PER_MILLE),
            page_size: NonZeroU8::new(pick(&[0, 0, 7, 20]) as u8),
        }
    }

    /// Checks a scenario that was read from a file.
    ///
    /// # Errors
    /// A message that names the invalid member.
    pub fn validate(&self) -> Result<(), String> {
        self.faults.validate(self.steps.len())?;
        if self.total_wait_us() > 365 * DAY_US {
            return Err("scenario.steps: the waits add up to more than 365 days".to_owned());
        }
        let valid_program = self.program();
        for (index, step) in self.steps.iter().enumerate() {
            if let Step::CreateTable { data, .. } | Step::ImportFiles { data, .. } = step
                && let Some(problem) = data.problem()
            {
                return Err(format!("scenario.steps[{index}]: {problem}"));
            }
            if let Step::SetRecovery { period_days: Some(days @ (0 | 36..)), .. } = step {
                return Err(format!("scenario.steps[{index}]: period_days lies between 1 and 35, not {days}"));
            }
            if valid_program.steps().get(index) != Some(step) {
                return Err(format!(
                    "scenario.steps[{index}] cannot follow the earlier steps: check the ids that it uses"
                ));
            }
        }
        Ok(())
    }

    /// The steps as a program, without those that cannot follow the earlier steps.
    pub(super) fn program(&self) -> Program {
        Program::new(self.steps.iter().cloned())
    }

    /// The sum of the program's waits.
    pub(super) fn total_wait_us(&self) -> i64 {
        let total_s = self.steps.iter().fold(0_i64, |total_s, step| match step {
            Step::Wait { duration_s } | Step::MarkAfter { duration_s, .. } => {
                total_s.saturating_add_unsigned(*duration_s)
            }
            _ => total_s,
        });
        total_s.saturating_mul(SECOND_US)
    }

    /// A placeholder plan without faults, with a profile of this name. [`crate::RunContext`] and [`crate::Report`]
    /// require a plan.
    pub(super) fn plan(&self, name: &str) -> Plan {
        let profile =
            Profile { name: name.to_owned(), clients: 1, rates: Rates::default(), ..Profile::quick(self.seed) };
        Plan::new(self.seed, profile)
    }
}
