//! Generates one try for a goal: the preparation, the operation and the follow-up for each kind of goal. Called from `aim`, which defines
//! these terms.

use lookback_cases::case::fault::{Fault, Load};

use crate::Api;
use crate::apply::PlannedFault;
use crate::attribute::{Attribute, Scalar, numbered_key};
use crate::draw::{Draw, Drawn};
use crate::goal::Goal;
use crate::object::{Encoding, Format};
use crate::operation::{Name, Operation, Restart, RestartLoad};
use crate::time::BAND_S;
use crate::write::ItemAction;

/// The number of items in an import that is to be interrupted. Even a fast import of this many outlasts the few tenths of a second that
/// stopping the service takes.
const INTERRUPTED_ITEM_COUNT: u64 = 12_000;
/// Sort key values for an index, in the order of writing. That order differs from both their numeric and their string order.
const UNSORTED_VALUES: [u64; 5] = [3, 10, 1, 20, 2];
/// The number of the first table key for those items. It is a multiple of their count, so that they share a partition of the table.
const FIRST_UNSORTED_KEY: u64 = 200;
/// The partition key value that those items share in a global index.
const UNSORTED_GROUP: u64 = 20;
/// Selects the key of the item for `CheckReportedTime`, which must differ from the keys of the counters in `retries`.
const REPORTED_TIME_COUNTER: u64 = 9;
/// The chance, in percent, that gives a table every possible index.
const ALL_INDEXES_PERCENT: u32 = 100;

impl Draw {
    pub(super) fn draw_goal(&mut self, goal: &Goal, table: Name) -> Drawn {
        let operation = goal.operation();
        match *goal {
            Goal::During(fault, _) if fault.shutdown().is_some() => {
                self.stop_during(fault, operation, table)
            }
            Goal::During(fault, _) => {
                self.prepare_for(operation, table);
                let fault = PlannedFault { fault, operation };
                self.with_fault(fault, |draw| draw.perform(operation, table))
            }
            Goal::After(fault, _) => self.restart_after(fault, operation, table),
            Goal::Refusal(_, obstacle) => self.meet_obstacle(obstacle, operation, table),
            Goal::ReportedTime => {
                self.prepare_for(operation, table);
                let key = self.counter_key(table, REPORTED_TIME_COUNTER)?;
                self.apply(Operation::CheckReportedTime { table, key })
            }
            Goal::Order(_) => self.sort_index_of(operation),
            Goal::SecondPage(_) | Goal::Field(..) => {
                self.prepare_for(operation, table);
                self.perform(operation, table)
            }
        }
    }

    /// Runs `draw`, and injects the fault into the first suitable request that it generates, if any.
    fn with_fault(&mut self, fault: PlannedFault, draw: impl FnOnce(&mut Self) -> Drawn) -> Drawn {
        self.machine.planned_fault = Some(fault);
        let drawn = draw(self);
        self.machine.planned_fault = None;
        drawn
    }

    /// Stops the service during a job, or under a load of writes.
    fn stop_during(&mut self, fault: Fault, operation: Api, table: Name) -> Drawn {
        match operation {
            Api::PutItem => return self.restart_under_load(fault, Load::PutItem),
            Api::TransactWriteItems => {
                return self.restart_under_load(fault, Load::TransactWriteItems);
            }
            _ => {}
        }
        self.prepare_for(operation, table);
        // Write first, so that the shutdown has unsaved data to lose.
        self.batch(table);
        let fault = PlannedFault { fault, operation };
        let allows_many_items = !self.world.has_small_data && !self.world.has_hard_values;
        if operation == Api::ImportTable && allows_many_items {
            self.with_fault(fault, Self::long_import)
        } else {
            self.with_fault(fault, |draw| draw.perform(operation, table))
        }
    }

    fn restart_under_load(&mut self, fault: Fault, writes_to: fn(String) -> Load) -> Drawn {
        let schema = self.any_schema();
        let mut definition = self.definition(&schema, ALL_INDEXES_PERCENT);
        // A provisioned table would throttle the load.
        definition.capacity_units = None;
        self.apply(Operation::Restart(Restart {
            fault,
            compares_descriptions: true,
            load: Some(RestartLoad {
                writes_to,
                definition,
            }),
        }))
    }

    /// An import that is still running when its service stops.
    fn long_import(&mut self) -> Drawn {
        let schema = [Attribute::new("pk", Scalar::S)];
        let mut items = self.numbered_items(&schema, INTERRUPTED_ITEM_COUNT, 1);
        // Give every item the index key. That slows the import down, and gives the restart more data to corrupt.
        for item in &mut items {
            self.world.rank_key.set_plain(item, 1);
        }
        let files = self.upload_in_one_object(Encoding::uncompressed(Format::Json), &items)?;
        self.import_and_await(files, &schema, ALL_INDEXES_PERCENT)
    }

    /// Restarts the service after an operation, and then resends the latest request with an idempotency token. The service must still
    /// recognise the token.
    fn restart_after(&mut self, fault: Fault, operation: Api, table: Name) -> Drawn {
        self.prepare_for(operation, table);
        self.perform(operation, table);
        // A store that persists lazily loses most right after a write. Comparing descriptions needs a wait before the restart, so half of
        // the restarts skip it.
        let compares_descriptions = self.chance(50);
        self.apply(Operation::Restart(Restart {
            fault,
            compares_descriptions,
            load: None,
        }));
        self.apply(Operation::Repeat(self.latest_token()))
    }

    /// Uses `operation` to create an index in which several items share a partition. The next read of the table queries that partition,
    /// which tests its order.
    fn sort_index_of(&mut self, operation: Api) -> Drawn {
        // UpdateTable has to create an index, and the others copy those of the table.
        let index_percent = if operation == Api::UpdateTable {
            0
        } else {
            ALL_INDEXES_PERCENT
        };
        let table = self.create_table_in_focus(index_percent)?;
        let schema = self.schema_of(table)?;
        let mut puts = Vec::new();
        for (value, number) in UNSORTED_VALUES.into_iter().zip(FIRST_UNSORTED_KEY..) {
            let mut item = numbered_key(&schema, number, UNSORTED_VALUES.len() as u64);
            self.world.group_key.set_plain(&mut item, UNSORTED_GROUP);
            self.world.rank_key.set_plain(&mut item, value);
            puts.push(ItemAction::Put(item));
        }
        self.send_batches(table, &puts);

        self.prepare_for(operation, table);
        self.perform(operation, table);
        // An index is queried only when no write is recent.
        self.apply(Operation::Wait(BAND_S))
    }
}
