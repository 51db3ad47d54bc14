//! Minimal programs that show which features a service has.

use super::timeline::EXPORT_PERIOD_S_MIN;
use super::{Change, Feature, Format, NewTable, Overrides, Place, Program, Scope, Step};
use crate::dataset::{Activity, Dataset, Kind};

impl Feature {
    /// A minimal program that shows whether a service has the feature.
    pub fn probe(self) -> Program {
        let (table, target, overrides) = (0, NewTable { id: 1, name: 1 }, Overrides::None);
        // One small item.
        let data = Dataset::new(Kind::Many, 0).with_count(1);
        let enable = Step::SetRecovery {
            table,
            period_days: Some(35),
        };
        let export = |format, scope| Step::Export {
            table,
            export: 2,
            format,
            scope,
        };
        let import = |format| Step::ImportFiles {
            data: data.clone().restricted_to_csv(),
            format,
            compression: None,
            objects: 1,
            target,
        };
        let change = |change| Step::Change { table, change };
        let twin = |place| Step::Twin { table, place };
        let wait = Step::Wait {
            duration_s: EXPORT_PERIOD_S_MIN + 1,
        };
        let steps = match self {
            Self::Backups => vec![
                Step::CreateBackup { table, backup: 2 },
                Step::RestoreBackup {
                    backup: 2,
                    target,
                    overrides,
                },
            ],
            Self::SystemBackups => vec![
                enable,
                Step::DeleteTable {
                    table,
                    system_backup: Some(2),
                },
            ],
            Self::PointInTimeRecovery => vec![
                enable,
                Step::RestoreToTime {
                    table,
                    mark: None,
                    target,
                    overrides,
                },
            ],
            Self::Exports => vec![enable, export(Format::Json, Scope::Full { mark: None })],
            Self::IonExports => vec![enable, export(Format::Ion, Scope::Full { mark: None })],
            Self::FilteredExports => vec![enable, export(Format::Json, Scope::Filtered)],
            Self::IncrementalExports => {
                // The two `Step::Mark`s save the start and the end of the period under the ids 3 and 4.
                let scope = Scope::Incremental {
                    from: 3,
                    to: 4,
                    new_image_only: false,
                };
                vec![
                    enable,
                    wait.clone(),
                    Step::Mark { mark: 3 },
                    wait,
                    Step::Mark { mark: 4 },
                    export(Format::Json, scope),
                ]
            }
            Self::ListExports => vec![Step::ListExports { table }],
            Self::Imports => vec![import(Format::Json)],
            Self::IonImports => vec![import(Format::Ion)],
            Self::CsvImports => vec![import(Format::Csv)],
            Self::IndexChanges => vec![change(Change::ToggleIndex(0))],
            Self::TimeToLive => vec![change(Change::ToggleTimeToLive)],
            Self::Streams => vec![change(Change::ToggleStream)],
            Self::Transactions => {
                let activity = Activity::Replay(1);
                vec![Step::WriteAs { table, activity }]
            }
            Self::CapacityChanges => vec![change(Change::Provision)],
            Self::OtherRegions => vec![twin(Place::OtherRegion)],
            Self::OtherAccounts => vec![twin(Place::OtherAccount)],
        };
        let create = Step::CreateTable {
            target: NewTable {
                id: table,
                name: table,
            },
            data,
            has_indexes: false,
        };
        Program::new([create].into_iter().chain(steps))
    }
}
