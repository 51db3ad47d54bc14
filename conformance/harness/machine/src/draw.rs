//! Generates ("draws") the random programs that `explore` runs.
//!
//! A program uses only a few similar table names, keys and prefixes (its `World`), so that its operations often collide. A *goal* is
//! something that a run should try at least once. The [`Plan`] selects one of four kinds of program:
//!
//! | kind | module | how its operations are chosen |
//! | --- | --- | --- |
//! | usual | `deck` | They are dealt from a shuffled deck, so that a short run has each. |
//! | burst | `bursts` | It has much data, or every form of one thing. |
//! | aimed | `aim` | It works through the goals that its run has not reached yet. |
//! | on a real clock | `real_clock` | They are dealt or come from a burst, around the one long wait that there is time for. |
//!
//! The other modules each draw one kind of operation, or the keys and values for it.

mod aim;
mod backups;
mod bursts;
mod deck;
mod ending;
pub(crate) mod expiry;
mod exports;
mod hard;
mod imports;
mod items;
mod keys;
mod large;
mod options;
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
pub use plan::Plan;
use world::World;

use crate::machine::Purpose;
use crate::operation::{Name, Operation};
use crate::random::Random;
use crate::refusal::PlannedRefusal;
use crate::state::State;
use crate::{Feature, Machine};

/// The result of drawing some operations: `None` if the draw has ended early, because the state or the features did not allow the
/// next one. What it has applied until then stays, so a caller that does not depend on the rest may ignore this.
type Drawn = Option<()>;

/// One way to draw the next few operations, usually on the given table.
type Choice = fn(&mut Draw, Name) -> Drawn;

/// A random program while it is drawn.
struct Draw {
    rng: SeededRng,
    machine: Machine,
    world: World,
    /// The choices that have not been dealt yet.
    deck: Vec<Choice>,
    /// How many long waits have seen items expire.
    expiry_wait_count: usize,
    /// The table that most operations use, so that they interact.
    focus: Option<Name>,
    /// How many of the state's tables have been given their first items.
    prepared_table_count: usize,
    /// An invalid request to send before the next operation that it can be derived from.
    planned_refusal: Option<PlannedRefusal>,
}

impl Draw {
    fn new(plan: &Plan) -> Self {
        let mut rng = SeededRng::new(plan.seed, plan.number);
        let mut state = State::new(plan.features.clone());
        state.wait_s_left = plan.wait_s_max;
        Self {
            world: World::new(&mut rng, plan),
            rng,
            machine: Machine::new(Purpose::Random, state),
            deck: Vec::new(),
            expiry_wait_count: 0,
            focus: None,
            prepared_table_count: 0,
            planned_refusal: None,
        }
    }

    fn state(&self) -> &State {
        &self.machine.state
    }

    fn has(&self, feature: Feature) -> bool {
        self.machine.has(feature)
    }

    /// Returns `None` if the program may not use this feature, so that `?` ends the draw.
    fn require(&self, feature: Feature) -> Drawn {
        self.has(feature).then_some(())
    }

    /// Performs an operation if the state allows it. If the planned refusal applies to the operation, first sends an invalid variant of
    /// its request, which the service must reject.
    fn apply(&mut self, operation: Operation) -> Drawn {
        if let Some(refusal) = self.planned_refusal
            && self.machine.refuse(&operation, refusal)
        {
            self.planned_refusal = None;
        }
        self.machine.advance(&operation).then_some(())
    }

    /// Performs those of the operations that the state allows.
    fn apply_all(&mut self, operations: impl IntoIterator<Item = Operation>) {
        for operation in operations {
            self.apply(operation);
        }
    }

    /// Performs an operation that does not count towards the length of the program, and so not towards the steps of a run.
    fn apply_uncounted(&mut self, operation: &Operation) -> Drawn {
        self.machine.attempt(operation).then_some(())
    }

    fn check_invariant(&mut self, instant_count: usize) {
        let seed = self.rng.new_seed();
        self.apply(Operation::Check {
            seed,
            instant_count,
        });
    }

    fn check_past(&mut self, table: Name, instant_count: usize) -> Drawn {
        let seed = self.rng.new_seed();
        self.apply(Operation::CheckPast {
            table,
            seed,
            instant_count,
        })
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.rng.chance(percent)
    }

    /// True with this chance if the program has a feature, and otherwise never.
    fn maybe(&mut self, feature: Feature, percent: u32) -> bool {
        self.chance(percent) && self.has(feature)
    }

    /// Returns a random entry of the list with this chance, and otherwise `None`.
    fn perhaps_one_of<T: Clone>(&mut self, percent: u32, list: &[T]) -> Option<T> {
        let entry = self.rng.choose(list)?;
        self.chance(percent).then_some(entry)
    }
}
