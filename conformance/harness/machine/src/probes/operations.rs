//! Lists the operations of each feature's *probe*: a short program that tests whether a service supports the feature.
//! `probes` turns the list into a script.
//!
//! Backups and instants (saved times) are numbered from 0 in the order of their creation, and tokens from 1.

use lookback_case_format::case::files::Compress;
use lookback_case_format::case::step::OtherCaller;
use serde_json::json;

use crate::attribute::{Attribute, Scalar, with_attributes};
use crate::definition::{CAPACITY_UNITS, Definition, GLOBAL_INDEX, IndexDefinition};
use crate::object::{ImportEncoding, ImportFormat};
use crate::operation::Operation::{
    self, Await, AwaitRestorable, Configure, CreateBackup, DeleteTable, Namesake, Repeat, Restore, SaveInstant, Wait,
};
use crate::operation::{Export, ExportScope, Number, Overrides, RestoreSource, Setting};
use crate::options::RequestOptions;
use crate::sample::{KEYS, TABLE, create_table, import, item, key, object, put, with_expiry, write_and_capture};
use crate::selection::{ExportFilter, Expressions};
use crate::state::expiry::EXPIRES;
use crate::time::{BAND_S, EXPIRY_WAIT_S, INSTANT_S, PERIOD_S_MIN};
use crate::write::{AttributeEdit, ItemAction, ItemWrite, Route};
use crate::{Feature, Item, Path};

const INDEX_KEYS: [Attribute; 2] = [Attribute::new("pk", Scalar::S), Attribute::new("g", Scalar::S)];

const FIRST_BACKUP: RestoreSource = RestoreSource::Backup(0);
const FIRST_INSTANT: Number = 0;
const FIRST_TOKEN: Number = 1;

/// The operations of a feature's probe. If the service `has_backups`, the probe of a setting takes one first.
pub(super) fn of(feature: Feature, has_backups: bool) -> Vec<Operation> {
    let full_export = Export::plain(TABLE, ExportScope::Present);
    let usual = RequestOptions::default();
    let configured = |setting| change_of_setting(setting, has_backups);
    match feature {
        Feature::Backups => recovery_after_deletion(Path::Backup),
        Feature::PointInTime => recovery_after_deletion(Path::PointInTime),
        Feature::Exports => recovery_after_deletion(Path::Export),
        Feature::IncrementalExports => recovery_after_deletion(Path::Incremental),
        Feature::SystemBackups => on_recoverable_items(Path::SystemBackup, [check_present()]),

        Feature::Imports => import_of(ImportFormat::Json, None, usual),
        Feature::IonImports => import_of(ImportFormat::Ion, None, usual),
        Feature::CsvImports => import_of(ImportFormat::Csv, None, usual),
        Feature::ZstdImports => import_of(ImportFormat::Json, Some(Compress::Zstd), usual),
        Feature::ImportOptions => import_of(ImportFormat::Json, None, RequestOptions::FULLEST),
        Feature::GzipMembers => import_in_parts(Compress::Gzip),
        Feature::ZstdFrames => import_in_parts(Compress::Zstd),

        Feature::IonExports => exports([full_export.in_format(ImportFormat::Ion)]),
        Feature::FilteredExports => {
            exports([with_plain_filter(full_export), with_every_expression(with_plain_filter(full_export))])
        }
        Feature::ExportOptions => exports(
            [RequestOptions::FULLEST, RequestOptions::SHORTEST].map(|options| Export { options, ..full_export }),
        ),
        Feature::OpenPeriods => open_ended_export(),

        Feature::RestoreOptions => restore_with_every_option(),
        Feature::Overrides => restore_with_index_override(),
        Feature::SystemIndexes => restore_of_deleted_table_with_indexes(),
        Feature::NoLag => on_recoverable_items(Path::PointInTime, [AwaitRestorable]),
        Feature::RecentRestores => restore_of_recent_instant(),

        Feature::Transactions => on_plain_table([Operation::Write(increment(Route::TRANSACTION))]),
        Feature::Tokens => {
            let transaction = Operation::Write(increment(Route::TRANSACTION_WITH_TOKEN));
            on_plain_table([transaction, Repeat(FIRST_TOKEN)])
        }
        Feature::Arns => on_plain_table([Operation::Write(ItemWrite { by_arn: true, ..increment(Route::Single) })]),
        Feature::LegacyUpdates => on_plain_table([Operation::Write(increment(Route::Legacy))]),
        Feature::GlobalIndexes => on_table_with(vec![global_index()], []),
        Feature::LocalIndexes => on_table_with(vec![local_index()], []),
        Feature::OtherRegions => on_plain_table([Namesake(TABLE, OtherCaller::OtherRegion)]),
        Feature::OtherAccounts => on_plain_table([Namesake(TABLE, OtherCaller::OtherAccount)]),

        Feature::RecoveryPeriods => configured(Setting::Recovery { period_days: Some(7) }),
        Feature::IndexChanges => {
            configured(Setting::ToggleIndex { index: global_index(), defines_only_own_keys: false })
        }
        Feature::Streams => configured(Setting::ToggleStream("KEYS_ONLY")),
        Feature::CapacityChanges => {
            configured(Setting::Capacity(Definition { capacity_units: Some(CAPACITY_UNITS), ..Definition::of(&KEYS) }))
        }
        Feature::DeletionProtection => every_optional_setting(),
        Feature::InitialSettings => table_with_every_initial_setting(),
        Feature::Tags => on_plain_table(vec![Configure(TABLE, Setting::ToggleTag); 2]),
        Feature::ProtectedTables => on_plain_table([
            Configure(TABLE, Setting::ToggleProtection),
            DeleteTable(TABLE),
            Configure(TABLE, Setting::ToggleProtection),
        ]),
        Feature::ArnsOfWholeTables => vec![create_table(), CreateBackup(TABLE), Await, DeleteTable(TABLE)],
        Feature::Statements => every_statement(),
        Feature::TimeToLive => expiry_of_one_item(),
    }
}

/// Recovers and compares everything that should be recoverable, but no earlier instant.
fn check_present() -> Operation {
    let instant_count = 0;
    Operation::check(instant_count)
}

fn two_items() -> Vec<Item> {
    vec![item("a", "first"), item("k1", "first")]
}

fn global_index() -> IndexDefinition {
    IndexDefinition::global(GLOBAL_INDEX, INDEX_KEYS.to_vec())
}

fn local_index() -> IndexDefinition {
    IndexDefinition::local(INDEX_KEYS.to_vec())
}

fn increment(route: Route) -> ItemWrite {
    ItemWrite::new(route, TABLE, [ItemAction::increment(key("a"))])
}

/// Writes two items, makes them recoverable by `path` (for example, by taking a backup), and then performs the
/// `further` operations.
fn on_recoverable_items(path: Path, further: impl IntoIterator<Item = Operation>) -> Vec<Operation> {
    let mut operations = write_and_capture(path, two_items().into_iter().map(put));
    operations.extend(further);
    operations
}

/// Creates a table with one item, performs the `further` operations, and compares everything that can be read or
/// recovered.
fn on_table_with(indexes: Vec<IndexDefinition>, further: impl IntoIterator<Item = Operation>) -> Vec<Operation> {
    let definition = Definition { indexes, ..Definition::of(&KEYS) };
    let mut operations = vec![Operation::create_table(TABLE, definition), put(item("a", "first"))];
    operations.extend(further);
    operations.push(check_present());
    operations
}

fn on_plain_table(further: impl IntoIterator<Item = Operation>) -> Vec<Operation> {
    on_table_with(Vec::new(), further)
}

/// Deletes an item after `path` has captured it, and checks that it is recovered.
fn recovery_after_deletion(path: Path) -> Vec<Operation> {
    let deletion = Operation::single_write(TABLE, ItemAction::Delete(key("a")));
    let instant_count = 1;
    on_recoverable_items(path, [deletion, Operation::check(instant_count)])
}

fn import_of(format: ImportFormat, compression: Option<Compress>, options: RequestOptions) -> Vec<Operation> {
    let encoding = ImportEncoding::new(format, compression);
    import(object(&encoding, two_items()), options)
}

/// Imports an object in which each of the two items is compressed by itself.
fn import_in_parts(compression: Compress) -> Vec<Operation> {
    let encoding = ImportEncoding::new(ImportFormat::Json, Some(compression));
    let mut object = object(&encoding, two_items());
    object.layout.is_flushed = true;
    import(object, RequestOptions::default())
}

/// Runs the exports one after another.
fn exports(exports: impl IntoIterator<Item = Export>) -> Vec<Operation> {
    let mut operations = Vec::new();
    for export in exports {
        operations.extend([Operation::Export(export), Await]);
    }
    on_recoverable_items(Path::Export, operations)
}

fn with_plain_filter(mut export: Export) -> Export {
    export.filter = Some(ExportFilter {
        expressions: Expressions { has_filter: true, has_projection: false },
        has_key_condition: false,
        seed: None,
    });
    export
}

fn with_every_expression(mut export: Export) -> Export {
    if let Some(filter) = &mut export.filter {
        filter.has_key_condition = true;
        filter.expressions.has_projection = true;
    }
    export
}

fn open_ended_export() -> Vec<Operation> {
    // `on_recoverable_items` saves one instant before the two items and one after them, so the one that is saved here
    // is the third.
    let end = FIRST_INSTANT + 2;
    let export = Export { is_open_ended: true, ..Export::plain(TABLE, ExportScope::between(FIRST_INSTANT, end)) };
    let further = [Wait(PERIOD_S_MIN), SaveInstant, Operation::Export(export)];
    on_recoverable_items(Path::Incremental, further)
}

fn restore_of_first_backup(overrides: Overrides) -> Operation {
    Restore { source: FIRST_BACKUP, name: None, overrides }
}

fn restore_with_every_option() -> Vec<Operation> {
    let restore = restore_of_first_backup(Overrides {
        is_on_demand: true,
        options: RequestOptions::FULLEST,
        ..Overrides::default()
    });
    on_recoverable_items(Path::Backup, [restore, Await])
}

/// One restore keeps the index, and one drops it, which a service that ignores the override does not.
fn restore_with_index_override() -> Vec<Operation> {
    let mut further = vec![Wait(BAND_S), CreateBackup(TABLE)];
    for kept in [vec![GLOBAL_INDEX], Vec::new()] {
        let overrides = Overrides { global: Some(kept), ..Overrides::default() };
        further.extend([restore_of_first_backup(overrides), Await]);
    }
    on_table_with(vec![global_index()], further)
}

/// Restores the SYSTEM backup of a table with indexes. The new table takes the old name, under which `probes` then asks
/// for its indexes.
fn restore_of_deleted_table_with_indexes() -> Vec<Operation> {
    let restore = Restore { source: FIRST_BACKUP, name: Some(TABLE), overrides: Overrides::default() };
    let further = [Operation::enable_recovery(TABLE), DeleteTable(TABLE), restore];
    on_table_with(vec![global_index(), local_index()], further)
}

/// Restores an instant at once, although the latest restorable time may not have reached it. The new table must have
/// the item from before recovery was turned on, and lack the one from after the instant.
fn restore_of_recent_instant() -> Vec<Operation> {
    vec![
        create_table(),
        put(item("a", "first")),
        Wait(INSTANT_S),
        Operation::enable_recovery(TABLE),
        Wait(INSTANT_S),
        SaveInstant,
        Wait(INSTANT_S),
        put(item("b", "first")),
        Operation::restore(RestoreSource::Instant { table: TABLE, instant: FIRST_INSTANT }),
        Await,
    ]
}

fn change_of_setting(setting: Setting, has_backups: bool) -> Vec<Operation> {
    let change = Configure(TABLE, setting);
    if has_backups { on_plain_table([Wait(BAND_S), CreateBackup(TABLE), change]) } else { on_plain_table([change]) }
}

/// Gives a table maxima, tags, encryption, a class and deletion protection. Its deletion has to be rejected.
fn every_optional_setting() -> Vec<Operation> {
    let change = |field| Configure(TABLE, Setting::Field(field));
    vec![
        Operation::CreateTable {
            name: TABLE,
            definition: Definition::of(&KEYS),
            options: RequestOptions::FULLEST,
            fields: json!({ "Tags": [{ "Key": "team", "Value": "a" }] }),
        },
        change(json!({ "TableClass": "STANDARD_INFREQUENT_ACCESS" })),
        change(json!({ "SSESpecification": { "Enabled": false } })),
        Configure(TABLE, Setting::ToggleTag),
        Configure(TABLE, Setting::ToggleTag),
        put(item("a", "first")),
        Configure(TABLE, Setting::ToggleProtection),
        DeleteTable(TABLE),
        Configure(TABLE, Setting::ToggleProtection),
        check_present(),
    ]
}

/// Inserts, updates and deletes an item.
fn every_statement() -> Vec<Operation> {
    let values = |number| [("v", Scalar::N.plain(number)), ("x", Scalar::S.plain(number))];
    let edits = values(2).map(|(name, value)| (name, AttributeEdit::Set(value)));
    let actions = [
        ItemAction::Put(with_attributes(&key("b"), values(1))),
        ItemAction::update(key("b"), edits),
        ItemAction::Delete(key("a")),
    ];
    on_plain_table(actions.map(|it| Operation::Write(ItemWrite::new(Route::Statement, TABLE, [it]))))
}

fn table_with_every_initial_setting() -> Vec<Operation> {
    vec![
        Operation::CreateTable {
            name: TABLE,
            definition: Definition::of(&KEYS),
            options: RequestOptions::FULLEST,
            fields: json!({
                "StreamSpecification": { "StreamEnabled": true, "StreamViewType": "NEW_IMAGE" },
                "TableClass": "STANDARD_INFREQUENT_ACCESS",
                "Tags": [{ "Key": "team", "Value": "a" }],
            }),
        },
        put(item("a", "first")),
        check_present(),
    ]
}

/// Writes an item that expires at once, and waits until it must be gone.
fn expiry_of_one_item() -> Vec<Operation> {
    let ahead_s = 0;
    vec![
        create_table(),
        Configure(TABLE, Setting::ToggleTimeToLive(EXPIRES)),
        Operation::define_expiry(ahead_s),
        put(with_expiry(&key("b"))),
        Wait(EXPIRY_WAIT_S),
        Operation::SeeExpiry { table: TABLE, key: key("b") },
    ]
}
