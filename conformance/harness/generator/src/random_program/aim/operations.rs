//! For each API operation that has [goals](lookback_machine::Goal): how to set up the state that it needs, and which
//! generators are likely to send it. The sibling modules `goals` and `obstacles` call `prepare_for`, and then `perform`
//! or `perform_disturbed`.

use lookback_case_format::case::fault::Fault;
use lookback_machine::Api;
use lookback_machine::apply::PlannedFault;
use lookback_machine::operation::Operation::{Await, Configure, Wait};
use lookback_machine::operation::{Name, Setting};
use lookback_machine::random::Random;
use lookback_machine::refusal::{Obstacle, PlannedRefusal};
use lookback_machine::time::{BAND_S, PERIOD_S_MIN};

use crate::random_program::{AddOperations, Generator};

/// What goes wrong on purpose with one request of an operation.
#[derive(Clone, Copy)]
pub(super) enum Disturbance {
    /// The request gets this fault, such as a lost response.
    Fault(Fault),
    /// The request is preceded by a copy that this obstacle makes invalid, and that the service must reject.
    Refusal(Obstacle),
}

impl Generator {
    /// Gives a table the backups or the history that an operation needs.
    pub(super) fn prepare_for(&mut self, operation: Api, table: Name) {
        match operation {
            Api::RestoreTableFromBackup => {
                if self.state().existing_backups().is_empty() || self.rng.chance(50) {
                    self.take_backup(table);
                }
                self.send_batch(table);
            }
            Api::DeleteBackup => {
                self.take_backup(table);
                self.send_batch(table);
            }
            Api::RestoreTableToPointInTime | Api::ExportTableToPointInTime | Api::ListExports => {
                if self.state().window(table).is_none() {
                    self.enable_recovery(table);
                }
                // Save three times to restore or export, with writes between them. The waits around the second are long
                // enough for an incremental export to cover the time before it, or after it.
                for margin_s in [BAND_S, PERIOD_S_MIN, BAND_S] {
                    self.save_quiet_instant(margin_s);
                    self.send_batch(table);
                }
            }
            _ => {}
        }
        self.apply(Await);
    }

    /// Runs a generator that is likely to send a request of this operation. If it sends none, the try is undone and
    /// repeated.
    pub(super) fn perform(&mut self, operation: Api, table: Name) {
        let add_operations = self.adder_of(operation);
        add_operations(self, table);
    }

    /// Like [`Self::perform`], but disturbs the first suitable request of the operation.
    pub(super) fn perform_disturbed(&mut self, operation: Api, table: Name, disturbance: Disturbance) {
        let add_operations = self.adder_of(operation);
        self.run_disturbed(add_operations, operation, table, disturbance);
    }

    /// Runs a generator, and disturbs the first suitable request of `operation` that it sends, if any.
    ///
    /// That request may come from any generator that this one calls. So that they need not all pass the disturbance on,
    /// it waits in a field until `Machine::send` or `Generator::try_apply` takes it. No other function sets those
    /// fields.
    pub(super) fn run_disturbed(
        &mut self,
        add_operations: AddOperations,
        operation: Api,
        table: Name,
        disturbance: Disturbance,
    ) {
        match disturbance {
            Disturbance::Fault(fault) => {
                self.machine.planned_fault = Some(PlannedFault { fault, operation });
            }
            Disturbance::Refusal(obstacle) => {
                self.planned_refusal = Some(PlannedRefusal { table, operation, obstacle });
            }
        }
        add_operations(self, table);
        self.machine.planned_fault = None;
        self.planned_refusal = None;
    }

    /// Picks one of the generators of an operation. One that is listed twice is twice as likely.
    fn adder_of(&mut self, operation: Api) -> AddOperations {
        let generators: &[AddOperations] = match operation {
            Api::ExportTableToPointInTime => &[Self::start_exports],
            Api::ImportTable => &[|generator, _| generator.start_imports()],
            Api::RestoreTableFromBackup | Api::RestoreTableToPointInTime => &[Self::start_restore],
            Api::CreateBackup => &[Self::take_backup],
            Api::DeleteBackup => &[|generator, _| {
                generator.delete_any_backup();
            }],
            Api::CreateTable => &[|generator, _| generator.create_table()],
            Api::DeleteTable => &[|generator, table| {
                generator.remove_table(table);
            }],
            Api::UpdateTable => &[Self::change_index, Self::change_setting, Self::change_setting],
            Api::UpdateContinuousBackups => &[Self::enable_recovery, Self::disable_recovery],
            Api::UpdateTimeToLive => &[Self::toggle_time_to_live],
            Api::BatchWriteItem => &[Self::send_batch],
            Api::TransactWriteItems => &[Self::transaction_with_token],
            Api::ListBackups => &[Self::list_among_backups],
            Api::ListExports => &[Self::list_among_exports],
            Api::ListImports => &[Self::list_among_imports],
            // Every try ends with a read of the tables. It includes their indexes if no write is recent, so waiting is
            // enough.
            Api::Query | Api::Scan => &[|generator, _| generator.apply(Wait(BAND_S))],
            // PutItem, UpdateItem and DeleteItem.
            _ => &[Self::send_single_writes],
        };
        self.rng.one_of(generators)
    }

    fn disable_recovery(&mut self, table: Name) {
        self.apply(Configure(table, Setting::NoRecovery));
    }
}
