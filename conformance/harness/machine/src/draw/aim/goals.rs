//! One try for a goal: what each kind of goal does before, with and after its operation.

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

/// So many that even a fast import outlasts the tenths of a second that its service takes to stop.
const INTERRUPTED_ITEM_COUNT: u64 = 12_000;
/// The sort keys of an index, in the order in which their items are written. Both as numbers and as texts, they sort in another.
const UNSORTED_VALUES: [u64; 5] = [3, 10, 1, 20, 2];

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
                let key = self.counter_key(table, 9)?;
                self.apply(Operation::CheckReportedTime { table, key })
            }
            Goal::Order(_) => self.sort_index_of(operation),
            Goal::SecondPage(_) | Goal::Field(..) => {
                self.prepare_for(operation, table);
                self.perform(operation, table)
            }
        }
    }

    /// Gives a fault to the first request of a draw that it fits, if there is one.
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
        // A stop that fails to save shows only in what has changed since the last one.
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
        let mut definition = self.definition(&schema, 100);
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
        // Indexes that hold every item make it last longer, and give a restart more to break.
        for item in &mut items {
            self.world.rank_key.set_plain(item, 1);
        }
        let files = self.upload_in_one_object(Encoding::uncompressed(Format::Json), &items)?;
        self.import_and_await(files, &schema, 100)
    }

    /// Restarts the service after an operation. It then still has to know the token of the latest request that had one.
    fn restart_after(&mut self, fault: Fault, operation: Api, table: Name) -> Drawn {
        self.prepare_for(operation, table);
        self.perform(operation, table);
        // A store that saves late loses most right after a write. So half of the restarts do not wait for descriptions to settle.
        let compares_descriptions = self.chance(50);
        self.apply(Operation::Restart(Restart {
            fault,
            compares_descriptions,
            load: None,
        }));
        self.apply(Operation::Repeat(self.latest_token()))
    }

    /// Lets an operation make an index in which several items share a partition. The next read of its table queries that.
    fn sort_index_of(&mut self, operation: Api) -> Drawn {
        // UpdateTable has to create an index, and the others copy those of the table.
        let index_percent = if operation == Api::UpdateTable {
            0
        } else {
            100
        };
        let table = self.create_table_in_focus(index_percent)?;
        let schema = self.schema_of(table)?;
        let mut puts = Vec::new();
        for (value, number) in UNSORTED_VALUES.into_iter().zip(200..) {
            let mut item = numbered_key(&schema, number, 5);
            self.world.group_key.set_plain(&mut item, 20);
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
