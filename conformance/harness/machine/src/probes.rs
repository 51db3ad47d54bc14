//! The *probe* of each feature: a short program on simple items that shows whether a service offers the feature, and
//! whether it works at all. `explore` runs the probes before it generates random programs.
//!
//! `operations` lists what each probe does. This file turns that into a script, either for a clock that can be advanced
//! or for a real one. Some scripts end with a *question*: one more request, whose response shows whether the feature is
//! supported.
//!
//! | method | clock | waits | question |
//! | --- | --- | --- | --- |
//! | [`Feature::script`] | movable | all | about missing indexes |
//! | [`Feature::quick_probe`] | real | up to [`QUICK_PROBE_S`] | about missing indexes, or in place of a long wait |
//! | [`Feature::probe_within`] | real | those that fit a given time | none |

mod operations;

use lookback_case_format::program::{Action, Call};
use lookback_findings::finding::{Finding, Kind};
use serde_json::json;

use crate::definition::{GLOBAL_INDEX, LOCAL_INDEX};
use crate::machine::Purpose;
use crate::operation::Operation;
use crate::sample::{TABLE, write_and_capture};
use crate::state::MachineState;
use crate::step::{BUCKET, NOW, body, call, call_on_table, full_name, variable, without_nulls};
use crate::time::INSTANT_S;
use crate::{Api, Feature, Machine, Origin, Path, Script};

/// The longest that a [quick probe](Feature::quick_probe) waits.
pub const QUICK_PROBE_S: u64 = 3 * INSTANT_S as u64;

impl Feature {
    /// The feature's probe for a movable clock. With `has_backups`, the probe of a setting also checks that changing it
    /// leaves an earlier backup intact.
    pub fn script(self, has_backups: bool) -> Script {
        let machine = Machine::new(Purpose::Probe, self.state_of_probe());
        let mut script = machine.run(operations::of(self, has_backups));
        if let Some(question) = self.question_about_indexes() {
            script.append_question(question);
        }
        script
    }

    /// Its probe for a real clock. That leaves out the long waits, so it may show only that the service offers the
    /// feature.
    pub fn quick_probe(self) -> Script {
        // Only the features that are about the timing of restores need to wait at all.
        let wait_s_max = match self {
            Self::NoLag | Self::RecentRestores => QUICK_PROBE_S.cast_signed(),
            _ => 0,
        };
        let state = self.state_of_probe().on_real_clock(wait_s_max);
        let mut machine = Machine::new(Purpose::Probe, state);
        if let Self::IncrementalExports | Self::OpenPeriods = self {
            // There is no time for the period of an incremental export, so only create the table that the question
            // needs.
            machine.advance_where_possible(write_and_capture(Path::Export, []));
            machine.use_bucket();
        } else {
            machine.advance_where_possible(self.operations_on_real_clock());
        }
        let mut script = machine.into_script();
        // No feature has both kinds of question.
        let question = self.question_in_place_of_wait().or_else(|| self.question_about_indexes());
        if let Some(question) = question {
            script.append_question(question);
        }
        script
    }

    /// The probe of a recovery feature on a real clock, with as many of its waits as fit into `wait_s_max`. `others`
    /// are further features of the service that shorten waits, such as [`Self::NoLag`].
    pub fn probe_within(self, wait_s_max: u64, others: impl IntoIterator<Item = Self>) -> Script {
        let features = others.into_iter().chain([self]);
        let state = MachineState::new(features).on_real_clock(wait_s_max.cast_signed());
        let mut machine = Machine::new(Purpose::Probe, state);
        machine.advance_where_possible(self.operations_on_real_clock());
        machine.into_script()
    }

    /// Whether a finding of its probe counts against the feature.
    pub fn is_broken_by(self, finding: &Finding) -> bool {
        match finding.kind {
            // The items never came back, or could not be compared.
            Kind::NotReturned | Kind::NotCompared => true,
            // `Listed` means that an item or a record which a step lists is wrong. Unless the feature is a path, that
            // always counts.
            Kind::Listed { .. } if !self.is_path() => true,
            // Any other finding counts only if a path is blamed for it. For example, a backup is not broken if it has
            // faithfully copied an item that was already wrong in its table.
            _ => finding.blamed.path().is_some(),
        }
    }

    /// On a real clock, the probe of a setting takes no backup, because that would need a wait of a minute.
    fn operations_on_real_clock(self) -> Vec<Operation> {
        let has_backups = false;
        operations::of(self, has_backups)
    }

    /// A probe uses only the feature that it is about.
    fn state_of_probe(self) -> MachineState {
        match self {
            // Its probe restores a SYSTEM backup without demanding indexes, and then asks for them.
            Self::SystemIndexes => MachineState::new([Self::SystemBackups]),
            _ => MachineState::new([self]),
        }
    }

    /// The question of [`Self::SystemIndexes`]. A service without that feature rejects no request, but restores a table
    /// without indexes.
    fn question_about_indexes(self) -> Option<Call> {
        if self != Self::SystemIndexes {
            return None;
        }
        let has_indexes = json!({
            "Table": {
                "GlobalSecondaryIndexes": [{ "IndexName": GLOBAL_INDEX }],
                "LocalSecondaryIndexes": [{ "IndexName": LOCAL_INDEX }],
            },
        });
        let question = call_on_table(Api::DescribeTable, &full_name(TABLE))
            .expect(body(has_indexes))
            .or_unsupported("the restored table has no indexes");
        Some(question)
    }

    /// A request that would need a long wait to be valid. Any response but "not implemented" shows that the feature is
    /// offered.
    fn question_in_place_of_wait(self) -> Option<Call> {
        let request = match self {
            Self::PointInTime => restore_of_latest_time(),
            Self::IncrementalExports => export_from_now_until(Some(NOW)),
            Self::OpenPeriods => export_from_now_until(None),
            _ => return None,
        };
        Some(request.observed())
    }
}

fn restore_of_latest_time() -> Call {
    let input = json!({
        "SourceTableName": full_name(TABLE),
        "TargetTableName": full_name("copy"),
        "UseLatestRestorableTime": true,
    });
    call(Api::RestoreTableToPointInTime, input)
}

/// An incremental export that begins now, and so is too short to be valid. Without an `end`, the request has no
/// ExportToTime.
fn export_from_now_until(end: Option<&str>) -> Call {
    let period = without_nulls(json!({ "ExportFromTime": NOW, "ExportToTime": end }));
    let first_table = 0;
    let input = json!({
        "TableArn": variable("arn", first_table),
        "S3Bucket": BUCKET,
        "S3Prefix": "out",
        "ExportType": "INCREMENTAL_EXPORT",
        "IncrementalExportSpecification": period,
    });
    call(Api::ExportTableToPointInTime, input)
}

impl Machine {
    /// Performs those of the operations that the state allows, and skips the others.
    fn advance_where_possible(&mut self, operations: Vec<Operation>) {
        for operation in operations {
            self.attempt_and_count(&operation);
        }
    }
}

impl Script {
    /// Adds a last step, which counts as an operation of its own.
    fn append_question(&mut self, question: Call) {
        let operation = self.origins.last().map_or(0, |last| last.operation + 1);
        self.origins.push(Origin { operation, ..Origin::default() });
        self.program.steps.push(Action::Call(question));
    }
}
