//! For each feature, a short list of operations on plain items that shows whether a service offers it, and whether it works at all.

use lookback_cases::case::files::Compress;
use lookback_cases::case::step::OtherCaller;
use lookback_cases::program::{self, Call};
use serde_json::json;

use crate::definition::{Attribute, CAPACITY_UNITS, Definition, Index};
use crate::fixed::{CHECK, KEYS, TABLE, import, item, kept_by, key, put};
use crate::object::{Encoding, Format, Layout};
use crate::operation::Operation::{
    self, Await, Check, Configure, CreateBackup, CreateTable, DeleteTable, Restore, Wait,
};
use crate::operation::{Export, Overrides, Scope, Setting, Source};
use crate::options::{Filter, Options};
use crate::state::expiry::Spelling;
use crate::state::{BAND_S, EXPIRY_WAIT_S, INSTANT_S, PERIOD_S_MIN, State};
use crate::step::{BUCKET, body, call, full_name, merged, variable};
use crate::write::{Action, Edit, Route, Write};
use crate::{EXPIRES, Feature, Machine, Origin, Path, Script};

/// The longest that a probe waits on a real clock.
pub const QUICK_PROBE_S: u64 = 3 * INSTANT_S as u64;

impl Feature {
    /// If the service `has_backups`, a change of a table has to spare one that was taken before.
    #[doc(hidden)]
    pub fn script(self, has_backups: bool) -> Script {
        let program = self.machine(None).run(self.operations(has_backups));
        with_question(program, self.last_question())
    }

    /// The probe for a real clock. It leaves out the long waits, so it may show only that the service offers the feature.
    #[doc(hidden)]
    pub fn quick_script(self) -> Script {
        let is_about_waits = matches!(self, Self::NoLag | Self::RecentRestores);
        let mut machine = self.machine(Some(if is_about_waits {
            QUICK_PROBE_S as i64
        } else {
            0
        }));
        let operations = match self {
            Self::IncrementalExports | Self::OpenPeriods => kept_by(Path::Export, []),
            _ => self.operations(false),
        };
        for operation in operations {
            machine.advance(&operation);
        }
        if matches!(self, Self::IncrementalExports | Self::OpenPeriods) {
            machine.use_bucket();
        }
        with_question(machine.script(), self.quick_question())
    }

    /// The probe of a path on a real clock, with as many of its waits as fit. It may use the `others` to wait less.
    #[doc(hidden)]
    pub fn script_within(self, wait_s_max: u64, others: impl IntoIterator<Item = Self>) -> Script {
        let mut machine = self.machine(Some(wait_s_max.cast_signed()));
        machine.state = State {
            wait_s_left: machine.state.wait_s_left,
            ..State::new(others.into_iter().chain([self]))
        };
        for operation in self.operations(false) {
            machine.advance(&operation);
        }
        machine.script()
    }

    fn machine(self, wait_s_left: Option<i64>) -> Machine {
        let path = (self == Self::SystemIndexes).then_some(Self::SystemBackups);
        let state = State {
            wait_s_left,
            ..State::new([path.unwrap_or(self)])
        };
        Machine {
            is_probe: true,
            ..Machine::new(state)
        }
    }

    /// The step that shows a feature to be missing, if no request for it is rejected.
    fn last_question(self) -> Option<Call> {
        let (step, expectation, reason) = match self {
            Self::SystemIndexes => (
                call("DescribeTable", json!({ "TableName": full_name(TABLE) })),
                body(
                    json!({ "Table": { "GlobalSecondaryIndexes": [{ "IndexName": "index" }], "LocalSecondaryIndexes": [{ "IndexName": "local" }] } }),
                ),
                "the restored table has no indexes",
            ),
            _ => return None,
        };
        Some(step.expect(expectation).or_unsupported(reason))
    }

    /// A request that would need a long wait to be valid. Any response but "not implemented" shows that the feature is offered.
    fn quick_question(self) -> Option<Call> {
        let step = match self {
            Self::PointInTime => {
                let input = json!({ "SourceTableName": full_name(TABLE), "TargetTableName": full_name("copy"), "UseLatestRestorableTime": true });
                call("RestoreTableToPointInTime", input)
            }
            Self::IncrementalExports | Self::OpenPeriods => {
                let end =
                    json!({ "ExportToTime": (self != Self::OpenPeriods).then_some("${now}") });
                let input = json!({
                    "TableArn": variable("arn", 0),
                    "S3Bucket": BUCKET,
                    "S3Prefix": "out",
                    "ExportType": "INCREMENTAL_EXPORT",
                    "IncrementalExportSpecification": merged(json!({ "ExportFromTime": "${now}" }), end),
                });
                call("ExportTableToPointInTime", input)
            }
            _ => return self.last_question(),
        };
        Some(step.observed())
    }

    fn operations(self, has_backups: bool) -> Vec<Operation> {
        let items = || vec![item("a", "first"), item("k1", "first")];
        let kept = |path, then: &[Operation]| {
            [&kept_by(path, items().into_iter().map(put)), then].concat()
        };
        let deletion = Operation::Write(Write::single(TABLE, Action::Delete(key("a"))));
        let changed = |path| {
            kept(
                path,
                &[
                    deletion,
                    Check {
                        seed: 0,
                        instant_count: 1,
                    },
                ],
            )
        };
        let export = |export| kept(Path::Export, &[Operation::Export(export), Await]);
        let in_parts = |compression| {
            let mut operations = import(Encoding::of(Format::Json, Some(compression)), items());
            if let Some(Operation::Upload(object)) = operations.first_mut() {
                object.layout = Layout {
                    is_flushed: true,
                    ..Layout::default()
                };
            }
            operations
        };
        let present = Export::plain(TABLE, Scope::Present);
        let index = |is_local| {
            let keys = vec![Attribute("pk", "S"), Attribute("g", "S")];
            Index::new(if is_local { "local" } else { "index" }, keys, is_local)
        };
        let indexed = |indexes, then: &[Operation]| {
            let create = CreateTable(
                TABLE,
                Definition {
                    indexes,
                    ..Definition::of(&KEYS)
                },
            );
            [&[create, put(item("a", "first"))], then, &[CHECK]].concat()
        };
        let live = |then: &[Operation]| indexed(Vec::new(), then);
        let configured = |setting| {
            let backup = [Wait(BAND_S), CreateBackup(TABLE)]
                .into_iter()
                .filter(|_| has_backups);
            live(&Vec::from_iter(backup.chain([Configure(TABLE, setting)])))
        };
        let count = |route| {
            Write::new(
                route,
                TABLE,
                [Action::Update(key("a"), [("n", Edit::Add(1))].into())],
            )
        };
        let transaction = |has_token| Operation::Write(count(Route::Transaction { has_token }));
        match self {
            Self::Backups => changed(Path::Backup),
            Self::PointInTime => changed(Path::PointInTime),
            Self::Exports => changed(Path::Export),
            Self::IncrementalExports => changed(Path::Incremental),
            Self::SystemBackups => kept(Path::SystemBackup, &[CHECK]),
            Self::Imports => import(Encoding::of(Format::Json, None), items()),
            Self::IonImports => import(Encoding::of(Format::Ion, None), items()),
            Self::CsvImports => import(Encoding::of(Format::Csv, None), items()),
            Self::ZstdImports => import(Encoding::of(Format::Json, Some(Compress::Zstd)), items()),
            Self::GzipMembers => in_parts(Compress::Gzip),
            Self::ZstdFrames => in_parts(Compress::Zstd),
            Self::ImportOptions => {
                let mut operations = import(Encoding::of(Format::Json, None), items());
                for operation in &mut operations {
                    if let Operation::Import(.., options) = operation {
                        [*options, _] = Options::EXTREMES;
                    }
                }
                operations
            }
            Self::ExportOptions => {
                let exports = Options::EXTREMES
                    .map(|options| [Operation::Export(Export { options, ..present }), Await]);
                kept(Path::Export, exports.as_flattened())
            }
            Self::RestoreOptions => {
                let [options, _] = Options::EXTREMES;
                let overrides = Overrides {
                    is_on_demand: true,
                    options,
                    ..Overrides::default()
                };
                kept(
                    Path::Backup,
                    &[Restore(Source::Backup(0), None, overrides), Await],
                )
            }
            Self::IonExports => export(Export {
                is_ion: true,
                ..present
            }),
            Self::FilteredExports => export(Export {
                filter: Some(Filter {
                    has_condition: true,
                    has_key_condition: true,
                    has_projection: true,
                    seed: None,
                }),
                ..present
            }),
            Self::OpenPeriods => {
                let period = Scope::Period {
                    from: 0,
                    to: 2,
                    has_old_images: true,
                };
                let export = Export {
                    is_open_ended: true,
                    ..Export::plain(TABLE, period)
                };
                kept(
                    Path::Incremental,
                    &[
                        Wait(PERIOD_S_MIN),
                        Operation::SaveInstant,
                        Operation::Export(export),
                    ],
                )
            }
            Self::SystemIndexes => indexed(
                vec![index(false), index(true)],
                &[
                    Configure(TABLE, Setting::Recovery(None)),
                    DeleteTable(TABLE),
                    Restore(Source::Backup(0), Some(TABLE), Overrides::default()),
                ],
            ),
            Self::RecoveryPeriods => configured(Setting::Recovery(Some(7))),
            Self::Transactions => live(&[transaction(false)]),
            Self::Tokens => live(&[transaction(true), Operation::Repeat(1)]),
            Self::Arns => live(&[Operation::Write(Write {
                by_arn: true,
                ..count(Route::Single)
            })]),
            Self::LegacyUpdates => live(&[Operation::Write(count(Route::Legacy))]),
            Self::GlobalIndexes => indexed(vec![index(false)], &[]),
            Self::LocalIndexes => indexed(vec![index(true)], &[]),
            Self::IndexChanges => configured(Setting::ToggleIndex(index(false), false)),
            Self::Overrides => {
                let overrides = Overrides {
                    global: Some(vec!["index"]),
                    ..Overrides::default()
                };
                indexed(
                    vec![index(false)],
                    &[
                        Wait(BAND_S),
                        CreateBackup(TABLE),
                        Restore(Source::Backup(0), None, overrides),
                    ],
                )
            }
            Self::Streams => configured(Setting::ToggleStream("KEYS_ONLY")),
            Self::CapacityChanges => configured(Setting::Capacity(Definition {
                capacity_units: Some(CAPACITY_UNITS),
                ..Definition::of(&KEYS)
            })),
            Self::DeletionProtection => {
                let toggle = Configure(TABLE, Setting::ToggleProtection);
                let ([options, _], tags) = (
                    Options::EXTREMES,
                    json!({ "Tags": [{ "Key": "team", "Value": "a" }] }),
                );
                let changes = [
                    json!({ "TableClass": "STANDARD_INFREQUENT_ACCESS" }),
                    json!({ "SSESpecification": { "Enabled": false } }),
                ];
                let mut operations = vec![Operation::CreateTableWith(
                    TABLE,
                    Definition::of(&KEYS),
                    options,
                    tags,
                )];
                operations.extend(changes.map(|it| Configure(TABLE, Setting::Field(it))));
                operations.extend([
                    put(item("a", "first")),
                    toggle.clone(),
                    DeleteTable(TABLE),
                    toggle,
                    CHECK,
                ]);
                operations
            }
            Self::OtherRegions => live(&[Operation::Namesake(TABLE, OtherCaller::OtherRegion)]),
            Self::OtherAccounts => live(&[Operation::Namesake(TABLE, OtherCaller::OtherAccount)]),
            Self::TimeToLive => {
                let mut expiring = key("b");
                expiring.insert(EXPIRES.to_owned(), json!({ "N": variable("expiry", 0) }));
                vec![
                    CreateTable(TABLE, Definition::of(&KEYS)),
                    Configure(TABLE, Setting::ToggleTimeToLive(EXPIRES)),
                    Operation::DefineExpiry(0, Spelling::WHOLE),
                    put(expiring),
                    Wait(EXPIRY_WAIT_S),
                    Operation::SeeExpiry(TABLE, key("b")),
                ]
            }
            Self::NoLag => kept(Path::PointInTime, &[Operation::AwaitRestorable]),
            Self::RecentRestores => vec![
                CreateTable(TABLE, Definition::of(&KEYS)),
                put(item("a", "first")),
                Wait(INSTANT_S),
                Configure(TABLE, Setting::Recovery(None)),
                Wait(INSTANT_S),
                Operation::SaveInstant,
                Wait(INSTANT_S),
                put(item("b", "first")),
                Restore(Source::Instant(TABLE, 0), None, Overrides::default()),
                Await,
            ],
        }
    }
}

fn with_question(mut script: Script, question: Option<Call>) -> Script {
    let origin = Origin {
        operation: script.origins.last().map_or(0, |it| it.operation + 1),
        ..Origin::default()
    };
    script.origins.extend(question.is_some().then_some(origin));
    script
        .program
        .steps
        .extend(question.map(program::Action::Call));
    script
}
