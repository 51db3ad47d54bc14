//! The interface through which the host (the program that embeds the model, such as the reference server) supplies the
//! items of an import.
//!
//! The host provides S3 only with [`Buckets::Served`]. With [`Buckets::Imaginary`], every source is empty.

use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::item_op::{ItemRules, put};
use lookback_protocol::key::Key;
use lookback_protocol::value::Item;
use lookback_protocol::wire::import::ImportTableDescription;

use super::{Counts, Import, ImportStage};
use crate::arn::owner_of;
use crate::catch_up::pop_due;
use crate::failure::Failure;
use crate::service::{Buckets, Call, NewTable, Service};
use crate::storage::Store;
use crate::table::Tags;

/// An import whose source is to be read now.
#[derive(Clone, Debug, PartialEq)]
pub struct DueImport {
    /// The import's description, with its bucket, prefix, format, compression and key schema.
    pub description: ImportTableDescription,
}

impl Service {
    /// Returns the next import whose source has to be read. Each is returned once. Always `None` with
    /// [`Buckets::Imaginary`]. `now_us` is as for [`Service::apply`].
    pub fn next_due_import(&mut self, now_us: i64) -> Option<DueImport> {
        let now_us = self.advance_to(now_us);
        if self.buckets == Buckets::Imaginary {
            return None;
        }
        let arn = self.take_due_import()?;
        let description = self.import_mut(&arn)?.describe(now_us);
        Some(DueImport { description })
    }

    /// Creates the import's table in the CREATING state. Returns `false` if nothing should be read: the import is not
    /// waiting, or it has failed, for example because another table took the name (IMPORT-038).
    pub fn open_import(&mut self, arn: &str) -> bool {
        let Some(caller) = owner_of(arn) else {
            return false;
        };
        self.apply_due_changes(&caller);
        let Some(import) = self.import_mut(arn) else {
            return false;
        };
        if import.stage != ImportStage::Waiting {
            return false;
        }
        if let Some(failure) = import.pending_failure.take() {
            self.end_import(arn, Counts::default(), Some(failure));
            return false;
        }
        let name = import.table_name().to_owned();
        let (definition, serial) = (import.definition.clone(), import.serial);
        let (appears_us, active_us) = (import.appears_us, import.active_us);
        if self.tenant(&caller).tables.contains_key(&name) {
            let failure = Failure::new("TableAlreadyExists", format!("Table already exists: {name}"));
            self.end_import(arn, Counts::default(), Some(failure));
            return false;
        }
        let call = Call { now_us: appears_us, caller: &caller };
        let table = NewTable {
            name: name.clone(),
            serial,
            creation_us: active_us - appears_us,
            restored: None,
            definition,
            store: Store::new(appears_us, self.choices.backup_read_tolerance_us()),
            tags: Tags::default(),
        };
        self.add_table(&call, table);
        if let Some(table) = self.tenant(&caller).tables.get_mut(&name) {
            table.keep_creating_for_import();
        }
        if let Some(import) = self.import_mut(arn) {
            import.stage = ImportStage::Reading(Counts::default());
        }
        true
    }

    /// Loads items into an opened import. For duplicate keys the last item wins (IMPORT-014).
    ///
    /// Pass an `Err` for a line that could not be parsed, and skip the rest of that S3 object (IMPORT-017). Returns the
    /// zero-based index and the error of each rejected item. They all count towards ErrorCount (IMPORT-012, -018,
    /// -019).
    pub fn import_items(
        &mut self,
        arn: &str,
        items: impl IntoIterator<Item = Result<Item, ServiceError>>,
    ) -> Vec<(usize, ServiceError)> {
        let mut rejected = Vec::new();
        let Some((rules, store, mut counts)) = self.import_target(arn) else {
            return rejected;
        };
        for (index, item) in items.into_iter().enumerate() {
            match item.and_then(|item| Ok((validate_item(&rules, &item)?, item))) {
                Ok((key, item)) => {
                    let position = self.allocate_commit_position();
                    self.storage.store_mut(store).load(position, key, Arc::new(item));
                    counts.imported += 1;
                }
                Err(error) => {
                    counts.errors += 1;
                    rejected.push((index, error));
                }
            }
        }
        if let Some(import) = self.import_mut(arn) {
            import.stage = ImportStage::Reading(counts);
        }
        rejected
    }

    /// Finishes an import, with the number of uncompressed bytes read or with the reason why reading stopped.
    ///
    /// After any error the import is FAILED, but its table becomes ACTIVE with the valid items (IMPORT-016). An import
    /// that was never opened has no table (IMPORT-023). Unknown and finished imports are ignored.
    pub fn import_ended(&mut self, arn: &str, read_result: Result<u64, Failure>) {
        let counts = match self.import_mut(arn).map(|import| &import.stage) {
            Some(ImportStage::Reading(counts)) => *counts,
            // An import that was never opened can only fail.
            Some(ImportStage::Waiting) if read_result.is_err() => Counts::default(),
            _ => return,
        };
        let (bytes, failure) = match read_result {
            Ok(bytes) => (bytes, (counts.errors > 0).then(item_validation_failure)),
            Err(failure) => (counts.bytes, Some(failure)),
        };
        self.end_import(arn, Counts { bytes, ..counts }, failure);
    }

    /// Completes due imports with an empty source when there is no host to read them (IMPORT-022).
    pub(crate) fn complete_imports_without_host(&mut self) {
        if self.buckets == Buckets::Served {
            return;
        }
        while let Some(arn) = self.take_due_import() {
            if self.open_import(&arn) {
                self.import_ended(&arn, Ok(0));
            }
        }
    }

    /// Records the result of an import, and lets its table, if it has one, become ACTIVE.
    fn end_import(&mut self, arn: &str, counts: Counts, failure: Option<Failure>) {
        let Some(import) = self.import_mut(arn) else {
            return;
        };
        let has_table = matches!(import.stage, ImportStage::Reading(_));
        import.stage = ImportStage::Ended(counts, failure);
        let (name, id) = (import.table_name().to_owned(), import.table_id.clone());
        let (active_us, serial) = (import.active_us, import.serial);
        let backups_ready_us = active_us + self.choices.backups_ready_delay_us(serial);
        if let Some(caller) = owner_of(arn).filter(|_| has_table)
            && let Some(table) = self.tenant(&caller).tables.get_mut(&name)
            && table.id == id
        {
            table.activate_after_import(active_us, backups_ready_us);
        }
    }

    /// The validation rules, store and counters of an import that is being read.
    fn import_target(&mut self, arn: &str) -> Option<(Arc<ItemRules>, crate::storage::StoreId, Counts)> {
        let import = self.import_mut(arn)?;
        let ImportStage::Reading(counts) = import.stage else {
            return None;
        };
        let name = import.table_name().to_owned();
        let table = self.tenants.get(&owner_of(arn)?)?.tables.get(&name)?;
        Some((Arc::clone(&table.rules), table.store, counts))
    }

    /// Dequeues the ARN of the next due import.
    fn take_due_import(&mut self) -> Option<String> {
        let now_us = self.commit_position().instant_us;
        pop_due(&mut self.imports_waiting, now_us)
    }

    fn import_mut(&mut self, arn: &str) -> Option<&mut Import> {
        self.tenants.get_mut(&owner_of(arn)?)?.imports.get_mut(arn)
    }
}

/// Validates an item as a put would (IMPORT-018, -019).
fn validate_item(rules: &ItemRules, item: &Item) -> Result<Key, ServiceError> {
    if item.get("").is_some() {
        return Err(ServiceError::invalid_parameter(
            "An attribute name must not be empty; in CSV, name every column (pandas: index=False)",
        ));
    }
    put::admit(rules, item)
}

/// The failure that is reported when some items were rejected (IMPORT-016, AWS record 5.4 in `corpus/records`).
fn item_validation_failure() -> Failure {
    Failure::new(
        "ItemValidationError",
        "Some of the items failed validation checks and were not imported. Please check CloudWatch error logs for more \
         details.",
    )
}
