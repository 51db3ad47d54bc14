//! Building blocks for `fixed` and `probes`: their single table, its plain items, and the operations that prepare it
//! for recovery.

use crate::attribute::{Attribute, Scalar, with_attributes};
use crate::definition::Definition;
use crate::object::{ImportEncoding, Object};
use crate::operation::Operation::{self, Await, CreateBackup, DeleteTable, Upload, Wait};
use crate::operation::{Import, ImportFiles, Name};
use crate::options::RequestOptions;
use crate::state::expiry::{EXPIRES, Spelling};
use crate::time::BAND_S;
use crate::write::ItemAction;
use crate::{Item, Path};

pub const TABLE: Name = "t";
pub const KEYS: [Attribute; 2] = [Attribute::new("pk", Scalar::S), Attribute::new("sk", Scalar::N)];

pub fn create_table() -> Operation {
    Operation::create_table(TABLE, Definition::of(&KEYS))
}

/// The key with this text as its partition key. The sort key is always 1.
pub fn key(name: &str) -> Item {
    let parts = [("pk", Scalar::S.value(name)), ("sk", Scalar::N.value("1"))];
    with_attributes(&Item::new(), parts)
}

/// The item with the [`key`] of this name, and a text in its attribute `g`.
pub fn item(name: &str, text: &str) -> Item {
    with_attributes(&key(name), [("g", Scalar::S.value(text))])
}

/// Gives an item a time to live: the time that the program's first [`Operation::DefineExpiry`] has saved.
pub fn with_expiry(item: &Item) -> Item {
    let first_expiry = 0;
    let time = Scalar::N.value(&Spelling::WHOLE.text(first_expiry));
    with_attributes(item, [(EXPIRES, time)])
}

pub fn put(item: Item) -> Operation {
    Operation::single_write(TABLE, ItemAction::Put(item))
}

/// Creates the table, performs `writes`, and captures the result for `path`: by a backup, by deleting the table, or by
/// saving a point in time. A later check of the invariant recovers it.
pub fn write_and_capture(path: Path, writes: impl IntoIterator<Item = Operation>) -> Vec<Operation> {
    let mut operations = vec![create_table()];
    if path != Path::Backup {
        operations.push(Operation::enable_recovery(TABLE));
    }
    if path == Path::Incremental {
        // The period of the export starts here, before the writes.
        operations.extend(Operation::quiet_instant(BAND_S));
    }
    operations.extend(writes);
    // The waits keep all writes far enough from the capture that it is certain which of them it has.
    match path {
        Path::Backup => operations.extend([Wait(BAND_S), CreateBackup(TABLE), Wait(BAND_S)]),
        Path::SystemBackup => operations.push(DeleteTable(TABLE)),
        _ => operations.extend(Operation::quiet_instant(BAND_S)),
    }
    operations
}

/// An object with these items, in a folder that is named after its format.
pub fn object(encoding: &ImportEncoding, items: Vec<Item>) -> Object {
    Object::new(format!("{}a", folder(encoding)), encoding, items)
}

/// Uploads an [`object`], imports its folder, and compares the new table.
pub fn import(object: Object, options: RequestOptions) -> Vec<Operation> {
    let files = ImportFiles::under(folder(&object.encoding), object.encoding.clone());
    let import = Import { options, ..Import::plain(files, Definition::of(&KEYS)) };
    vec![Upload(object), Operation::Import(import), Await]
}

fn folder(encoding: &ImportEncoding) -> String {
    format!("{}/", encoding.format.name())
}
