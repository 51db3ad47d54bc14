//! Generates one try for a [`Goal`], such as a kill during an export: it prepares the state, performs the goal's
//! operation, and adds what has to follow. A try may miss its goal. `Generator::try_for` calls this file, and then
//! undoes such a try.

use lookback_case_format::case::fault::{Fault, Load};
use lookback_machine::Api;
use lookback_machine::attribute::{Attribute, Scalar, numbered_key};
use lookback_machine::goal::Goal;
use lookback_machine::object::{ImportEncoding, ImportFormat};
use lookback_machine::operation::{Name, Operation, RestartLoad, RestartOperation};
use lookback_machine::time::BAND_S;
use lookback_machine::write::ItemAction;

use super::operations::Disturbance;
use crate::random_program::Generator;
use crate::random_program::imports::ALL_IN_ONE_OBJECT;

/// The number of items in an import that is to be interrupted. Even a fast import of this many outlasts the few tenths
/// of a second that stopping the service takes.
const INTERRUPTED_ITEM_COUNT: u64 = 12_000;
/// Sort key values for an index, in the order of writing. That order differs from both their numeric and their string
/// order.
const UNSORTED_VALUES: [u64; 5] = [3, 10, 1, 20, 2];
/// The number of the first table key for those items. It is a multiple of their count, so that they share a partition
/// of the table.
const FIRST_UNSORTED_KEY: u64 = 200;
/// The partition key value that those items share in a global index.
const UNSORTED_GROUP: u64 = 20;
/// `CheckReportedTime` needs a key that no other write uses. It takes that of this counter, which the transactions in
/// `retries` leave alone.
const REPORTED_TIME_COUNTER: u64 = 9;
/// The chances, in percent, that give a table every possible index, and none.
const ALL_INDEXES_PERCENT: u32 = 100;
const NO_INDEXES_PERCENT: u32 = 0;

impl Generator {
    pub(super) fn generate_goal(&mut self, goal: &Goal, table: Name) {
        let operation = goal.operation();
        match *goal {
            Goal::During(fault, _) if fault.shutdown().is_some() => {
                self.stop_during(fault, operation, table);
            }
            Goal::During(fault, _) => {
                self.prepare_for(operation, table);
                self.perform_disturbed(operation, table, Disturbance::Fault(fault));
            }
            Goal::After(fault, _) => self.restart_after(fault, operation, table),
            Goal::Kept(fault, ..) => self.restart_with_effect_of(fault, operation, table),
            Goal::BetweenPages(Api::ListBackups, _) => {
                self.apply(Operation::ChangeBackupsBetweenPages);
            }
            Goal::BetweenPages(..) => self.apply(Operation::ChangeItemsBetweenPages),
            Goal::Refusal(_, obstacle) => self.meet_obstacle(obstacle, operation, table),
            Goal::ReportedTime => {
                self.prepare_for(operation, table);
                if let Some(key) = self.counter_key(table, REPORTED_TIME_COUNTER) {
                    self.apply(Operation::CheckReportedTime { table, key });
                }
            }
            Goal::Order(_) => self.test_index_order(operation),
            Goal::SecondPage(_) | Goal::Field(..) => {
                self.prepare_for(operation, table);
                self.perform(operation, table);
            }
        }
    }

    /// Stops the service during an operation. A single write is too short for that, so it is replaced by a continuous
    /// load of writes.
    fn stop_during(&mut self, fault: Fault, operation: Api, table: Name) {
        match operation {
            Api::PutItem => self.restart_under_load(fault, Load::PutItem),
            Api::TransactWriteItems => self.restart_under_load(fault, Load::TransactWriteItems),
            _ => self.stop_during_job(fault, operation, table),
        }
    }

    fn stop_during_job(&mut self, fault: Fault, operation: Api, table: Name) {
        self.prepare_for(operation, table);
        // Write first, so that the shutdown has unsaved data to lose.
        self.send_batch(table);
        let disturbance = Disturbance::Fault(fault);
        let allows_many_items = !self.world.has_small_data && !self.world.has_hard_values;
        if operation == Api::ImportTable && allows_many_items {
            self.run_disturbed(|generator, _| generator.long_import(), operation, table, disturbance);
        } else {
            self.perform_disturbed(operation, table, disturbance);
        }
    }

    /// Restarts the service while clients write to a new table. `writes_to` is the variant of [`Load`], which takes
    /// that table's name.
    fn restart_under_load(&mut self, fault: Fault, writes_to: fn(String) -> Load) {
        let schema = self.any_schema();
        let mut definition = self.any_definition(&schema, ALL_INDEXES_PERCENT);
        // A provisioned table would throttle the load.
        definition.capacity_units = None;
        self.apply(Operation::Restart(RestartOperation {
            fault,
            compares_descriptions: true,
            load: Some(RestartLoad { writes_to, definition }),
        }));
    }

    /// An import that is still running when its service stops.
    fn long_import(&mut self) {
        let schema = [Attribute::new("pk", Scalar::S)];
        let per_partition = 1;
        let mut items = self.numbered_items(&schema, INTERRUPTED_ITEM_COUNT, per_partition);
        // Give every item the index key. That slows the import down, and gives the restart more data to corrupt.
        for item in &mut items {
            self.world.rank_key.set_plain(item, 1);
        }
        let encoding = ImportEncoding::uncompressed(ImportFormat::Json);
        if let Some(files) = self.upload_items(encoding, &items, ALL_IN_ONE_OBJECT) {
            self.import_and_await(files, &schema, ALL_INDEXES_PERCENT);
        }
    }

    /// Uses `operation` to create an index in which several items share a partition. The next read of the table queries
    /// that partition, which tests its order.
    fn test_index_order(&mut self, operation: Api) {
        // UpdateTable has to create an index, and the others copy those of the table.
        let index_percent = if operation == Api::UpdateTable { NO_INDEXES_PERCENT } else { ALL_INDEXES_PERCENT };
        let Some(table) = self.create_table_in_focus(index_percent) else {
            return;
        };
        let Some(schema) = self.schema_of(table) else {
            return;
        };
        let mut puts = Vec::new();
        let per_partition = UNSORTED_VALUES.len() as u64;
        for (position, value) in UNSORTED_VALUES.into_iter().enumerate() {
            let mut item = numbered_key(&schema, FIRST_UNSORTED_KEY + position as u64, per_partition);
            self.world.group_key.set_plain(&mut item, UNSORTED_GROUP);
            self.world.rank_key.set_plain(&mut item, value);
            puts.push(ItemAction::Put(item));
        }
        self.send_batches(table, &puts);

        self.prepare_for(operation, table);
        self.perform(operation, table);
        // An index is queried only when no write is recent.
        self.apply(Operation::Wait(BAND_S));
    }
}
