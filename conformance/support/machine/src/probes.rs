//! For each feature, a short list of operations on plain items that shows whether a service offers it, and whether it works at all.

use serde_json::{Value, json};

use super::apply::{full_name, variable};
use super::definition::{Attribute, Definition, Index};
use super::object::Encoding;
use super::operation::Operation::{
    self, Await, Check, Configure, CreateBackup, CreateTable, DeleteTable, Restore, Wait,
};
use super::operation::{Export, Overrides, Scope, Setting, Source};
use super::state::{BAND_S, EXPIRY_WAIT_S, PERIOD_S_MIN};
use super::stories::{CHECK, KEYS, TABLE, import, item, kept_by, key, put};
use super::write::{Action, Edit, Route, Write};
use super::{Feature, Machine};
use crate::recovery::situation::Path;
use crate::recovery::{Format, Origin, Place, Script};
use crate::story::{EXPIRES, IonLine};

impl Feature {
    /// If the service `has_backups`, a change of a table has to spare one that was taken before.
    pub fn probe(self, has_backups: bool, ion_line: IonLine) -> Script {
        let path = (self == Self::SystemIndexes).then_some(Self::SystemBackups);
        let machine = Machine {
            is_probe: true,
            ..Machine::new([path.unwrap_or(self)].into(), ion_line)
        };
        let mut script = machine.run(self.operations(has_backups));
        if let Some(step) = self.last_question() {
            script.push(
                step,
                Origin {
                    step: script.operation_count(),
                    ..Origin::default()
                },
            );
        }
        script
    }

    /// The step that shows a feature to be missing, if no request for it is rejected.
    fn last_question(self) -> Option<Value> {
        match self {
            Self::TimeToLive => Some(json!({
                "call": "GetItem",
                "in": { "TableName": full_name(TABLE), "Key": key("b"), "ConsistentRead": true },
                "expect": { "absent": ["/Item/pk"] },
                "else_unspecified": "expired items are not deleted",
            })),
            Self::SystemIndexes => Some(json!({
                "call": "DescribeTable",
                "in": { "TableName": full_name(TABLE) },
                "expect": { "body": { "Table": { "GlobalSecondaryIndexes": [{ "IndexName": "index" }], "LocalSecondaryIndexes": [{ "IndexName": "local" }] } } },
                "else_unspecified": "the restored table has no indexes",
            })),
            _ => None,
        }
    }

    fn operations(self, has_backups: bool) -> Vec<Operation> {
        let items = || vec![item("a", "first"), item("b", "first")];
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
        let present = Export::plain(TABLE, Scope::Present);
        let index = |is_local| Index {
            name: if is_local { "local" } else { "index" },
            keys: vec![Attribute("pk", "S"), Attribute("g", "S")],
            included: None,
            is_local,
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
            Self::ZstdImports => import(Encoding::of(Format::Json, Some("ZSTD")), items()),
            Self::IonExports => export(Export {
                is_ion: true,
                ..present
            }),
            Self::FilteredExports => export(Export {
                filter: Some("g"),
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
            Self::Tokens => live(&[transaction(true), Operation::RepeatTransaction]),
            Self::Arns => live(&[Operation::Write(Write {
                by_arn: true,
                ..count(Route::Single)
            })]),
            Self::LegacyUpdates => live(&[Operation::Write(count(Route::Legacy))]),
            Self::GlobalIndexes => indexed(vec![index(false)], &[]),
            Self::LocalIndexes => indexed(vec![index(true)], &[]),
            Self::IndexChanges => configured(Setting::ToggleIndex(index(false))),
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
            Self::CapacityChanges => configured(Setting::RaiseCapacity),
            Self::DeletionProtection => {
                let toggle = Configure(TABLE, Setting::ToggleProtection);
                live(&[toggle.clone(), DeleteTable(TABLE), toggle])
            }
            Self::OtherRegions => live(&[Operation::Namesake(TABLE, Place::OtherRegion)]),
            Self::OtherAccounts => live(&[Operation::Namesake(TABLE, Place::OtherAccount)]),
            Self::TimeToLive => {
                let mut expiring = key("b");
                expiring.insert(EXPIRES.to_owned(), json!({ "N": variable("expiry", 0) }));
                vec![
                    CreateTable(TABLE, Definition::of(&KEYS)),
                    Configure(TABLE, Setting::ToggleTimeToLive),
                    Operation::DefineExpiry(0),
                    put(expiring),
                    Wait(EXPIRY_WAIT_S),
                ]
            }
        }
    }
}
