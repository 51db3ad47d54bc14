//! Generates the random programs that `explore` runs. The entry point is [`ProgramPlan::script`].
//!
//! A program uses only a few similar table names, keys and prefixes (its [`World`]), so that its operations often
//! collide. The [`ProgramPlan`] selects one of five kinds of program:
//!
//! | kind | module | how its operations are chosen |
//! | --- | --- | --- |
//! | usual | `deck` | They are dealt from a shuffled deck, so that a short run has each. |
//! | burst | `bursts` | It has much data, or every form of one thing. |
//! | aimed | `aim` | It works through the [goals](lookback_machine::Goal) that its run has not tried yet, such as a kill during an export. |
//! | ordinary | `ordinary` | It has everyday data, and takes events through each path. `check` generates such programs by an [`OrdinaryPlan`]. |
//! | on a real clock | `real_clock` | They are dealt or come from a burst, around the one long wait that there is time for. |
//!
//! The other modules each add methods to [`Generator`] for one kind of operation, or for its keys and values. Those
//! methods need not check that an operation is possible, because [`Generator::apply`] skips it if it is not.
//!
//! All choices come from one seeded generator. Adding, removing or reordering a random call therefore changes the
//! program of every seed. The percentages and weights are only tuning: any value gives valid programs.

mod aim;
mod backups;
mod bursts;
mod deck;
mod ending;
mod everyday;
pub(crate) mod expiry;
mod exports;
mod hard;
mod imports;
mod items;
mod keys;
mod large;
mod mistyped;
mod ordinary;
mod plan;
mod real_clock;
mod recovery;
mod requests;
mod retries;
mod scalars;
mod settings;
mod tables;
mod time_to_live;
mod turns;
mod uploads;
mod values;
mod waits;
mod world;
mod writes;

pub(crate) use large::large_text;
use lookback_traffic::rng::SeededRng;
pub use ordinary::OrdinaryPlan;
pub use plan::ProgramPlan;
pub use real_clock::wait_s_min;
use world::World;

use lookback_machine::machine::Purpose;
use lookback_machine::operation::{Name, Operation};
use lookback_machine::random::Random;
use lookback_machine::refusal::PlannedRefusal;
use lookback_machine::state::MachineState;
use lookback_machine::{Feature, Known, Machine};

/// A function that adds a few random operations to the program, usually on the given table.
type AddOperations = fn(&mut Generator, Name);

/// A random program while it is generated.
struct Generator {
    rng: SeededRng,
    machine: Machine,
    world: World,
    /// The generators that have not been dealt yet.
    deck: Vec<AddOperations>,
    /// How many long waits have seen items expire.
    expiry_wait_count: usize,
    /// The table that most operations use, so that they interact.
    focus: Option<Name>,
    /// How many of the state's tables have been given their first items.
    prepared_table_count: usize,
    /// An invalid request to send before the next operation that it can be derived from. Only `run_disturbed` in `aim`
    /// sets it.
    planned_refusal: Option<PlannedRefusal>,
}

impl Generator {
    fn new(plan: &ProgramPlan) -> Self {
        let mut rng = SeededRng::new(plan.seed, plan.number);
        let mut state = MachineState::new(plan.features.clone());
        state.wait_s_left = plan.wait_s_max;
        let world = World::new(&mut rng, plan);
        Self::in_world(rng, world, Machine::new(Purpose::Random, state))
    }

    fn in_world(rng: SeededRng, world: World, machine: Machine) -> Self {
        Self {
            world,
            rng,
            machine,
            deck: Vec::new(),
            expiry_wait_count: 0,
            focus: None,
            prepared_table_count: 0,
            planned_refusal: None,
        }
    }

    fn state(&self) -> &MachineState {
        &self.machine.state
    }

    fn has(&self, feature: Feature) -> bool {
        self.machine.has(feature)
    }

    /// Adds an operation to the program, or skips it if the expected state does not allow it.
    fn apply(&mut self, operation: Operation) {
        self.try_apply(operation);
    }

    /// Like [`Self::apply`], but returns whether the operation was added.
    ///
    /// If the planned refusal fits the operation, an invalid variant of its request is sent first, which the service
    /// must reject.
    fn try_apply(&mut self, operation: Operation) -> bool {
        if let Some(refusal) = self.planned_refusal
            && self.machine.refuse(&operation, refusal)
        {
            self.planned_refusal = None;
        }
        self.machine.attempt_and_count(&operation)
    }

    /// Performs those of the operations that the state allows.
    fn apply_all(&mut self, operations: impl IntoIterator<Item = Operation>) {
        for operation in operations {
            self.apply(operation);
        }
    }

    /// Like [`Self::try_apply`], but the operation does not count towards the length of the program, and no refusal
    /// precedes it.
    fn apply_uncounted(&mut self, operation: &Operation) -> bool {
        self.machine.attempt(operation)
    }

    /// Recovers everything that should be recoverable, including `instant_count` saved times of each table, and
    /// compares the items.
    fn check_invariant(&mut self, instant_count: usize) {
        let seed = self.rng.new_seed();
        self.apply(Operation::Check { seed, instant_count });
    }

    /// Restores and exports one table, as it is now and at `instant_count` saved times, and compares the items.
    fn check_past(&mut self, table: Name, instant_count: usize) {
        let seed = self.rng.new_seed();
        self.apply(Operation::CheckPast { table, seed, instant_count });
    }

    /// True with a probability of `percent` if the program uses the feature, and otherwise never.
    fn percent_chance_if(&mut self, feature: Feature, percent: u32) -> bool {
        self.rng.chance(percent) && self.has(feature)
    }

    /// A random entry of the list with a probability of `percent`, and otherwise `None`.
    fn perhaps_one_of<T: Clone>(&mut self, percent: u32, list: &[T]) -> Option<T> {
        let entry = self.rng.choose(list)?;
        self.rng.chance(percent).then_some(entry)
    }

    /// One of the choices, in proportion to the weight beside it.
    fn weighted_choice<T: Copy>(&mut self, choices: &[(T, u64)]) -> T {
        let weights = choices.iter().map(|&(_, weight)| weight);
        let position = self.rng.weighted(weights).known("a weight above 0");
        let &(choice, _) = choices.get(position).known("a choice");
        choice
    }
}
