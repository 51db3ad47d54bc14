//! Steps that import tables. The history declares the source's items as the table's initial content, so the checker
//! compares them with the first scan.

use std::sync::Arc;

use lookback_checker::history::{self, Entry};
use lookback_protocol::error::ErrorCode;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::Operation;
use lookback_traffic::artefact::raw;
use lookback_traffic::dataset::{Activity, Dataset};
use lookback_traffic::recovery::{Format, Id, NewTable};
use serde_json::value::to_raw_value;
use serde_json::{Value, json};

use super::client::{Client, merged, string_at};
use super::coverage::CoveragePoint;
use super::exports::BUCKET;
use crate::runtime::now_us;

/// In a scenario with bad items, the share of items that a spoilt copy precedes.
const SPOILT_PER_MILLE: u32 = 200;
/// The share of spoilt items that have keys of a wrong type, and not none.
const WRONG_KEYS_PER_MILLE: u32 = 500;

/// The `FailureCode` of an import that has left out items (IMPORT-016).
pub(super) const BAD_ITEMS_FAILURE: &str = "ItemValidationError";

/// The members of an ImportTable request that describe its source files.
fn source_fields(prefix: &str, format: &str, compression: &str) -> Value {
    json!({
        "S3BucketSource": { "S3Bucket": BUCKET, "S3KeyPrefix": prefix },
        "InputFormat": format,
        "InputCompressionType": compression,
    })
}

impl Client {
    pub async fn import_export(&self, id: Id, target: NewTable) -> Option<()> {
        let export = self.completed_export(id)?;
        let (folder, _) = export.manifest.rsplit_once('/')?;
        let source = source_fields(&format!("{folder}/data/"), export.format.name(), "GZIP");
        self.import(source, &self.table(export.table)?.data, &export.items(), 0, target).await?;
        self.count(CoveragePoint::ExportImported);
        Some(())
    }

    /// Uploads the items of the first batch of writes in `data`, uncompressed, and imports them. CSV is not
    /// supported: the program generator never picks it for the small datasets of these runs.
    pub async fn import_files(
        &self,
        data: &Dataset,
        format: Format,
        object_count: u16,
        target: NewTable,
    ) -> Option<()> {
        let Some(format) = lookback_formats::Format::from_name(format.name()) else {
            return self.unsupported(&format);
        };
        // The dataset after its first batch of writes; the empty set says that none had an unexpected result.
        let data = data.after(Activity::Write, [].into());
        let items: Vec<_> = data.contents().items().map(|(_, item)| Arc::new(item.clone())).collect();
        let prefix = format!("import-{}/", target.id);
        let items_per_object = items.len().div_ceil(object_count.max(1).into()).max(1);
        let mut bad_count = 0;
        for (number, chunk) in items.chunks(items_per_object).enumerate() {
            let mut bytes = Vec::new();
            for item in chunk {
                if self.driver.scenario.bad_items && self.rng.chance(SPOILT_PER_MILLE) {
                    format.write_record(&ExportRecord::Item(self.spoilt(item)), &mut bytes);
                    bad_count += 1;
                }
                format.write_record(&ExportRecord::Item(Arc::clone(item)), &mut bytes);
            }
            self.driver.store.put_object(format!("{prefix}{number}"), bytes);
        }
        self.import(source_fields(&prefix, format.name(), "NONE"), &data, &items, bad_count, target).await
    }

    /// An item that can be parsed but not stored (IMPORT-018): it has no keys, or keys of a wrong type.
    fn spoilt(&self, item: &Item) -> Arc<Item> {
        let has_keys = self.rng.chance(WRONG_KEYS_PER_MILLE);
        let names = item.keys().filter(|_| has_keys).cloned().chain(["stray".to_owned()]);
        Arc::new(names.map(|name| (name, AttributeValue::Bool(true))).collect())
    }

    /// Imports the files that `source` describes into a new table with the schema of `data`, and scans the table.
    /// The files hold `items`, and `bad_count` invalid ones.
    async fn import(
        &self,
        source: Value,
        data: &Dataset,
        items: &[Arc<Item>],
        bad_count: u64,
        target: NewTable,
    ) -> Option<()> {
        let name_number = target.name;
        let name = self.reserve_name(name_number);
        // The key schema and the global indexes: an import cannot create local ones.
        let definition = merged(json!({ "TableName": name }), data.schema().definition(|index| !index.is_local));
        let request_fields =
            json!({ "ClientToken": format!("import-{}", target.id), "TableCreationParameters": definition });
        // A retry after the import has ended conflicts with its table (IMPORT-037). The step is then abandoned, but
        // the history must still declare the table.
        let allowed_errors = [ErrorCode::ResourceInUseException];
        let reply = self.call(Operation::ImportTable, &merged(source, request_fields), &allowed_errors).await?;
        self.driver.context.recorder.push(Entry::Table(history::Table {
            name: name.clone(),
            at_us: now_us(),
            key_schema: to_raw_value(definition.get("KeySchema")?).ok()?,
            attribute_definitions: to_raw_value(definition.get("AttributeDefinitions")?).ok()?,
            items: raw(items),
        }));
        let body = reply.body()?;
        let input = json!({ "ImportArn": string_at(&body, "/ImportTableDescription/ImportArn") });
        let description = self
            .wait_until_completed(&reply, Operation::DescribeImport, &input, "ImportTableDescription", "/ImportStatus")
            .await?;
        let count = |member| description.get(member).and_then(Value::as_u64);
        let shown = |member| description.get(member).unwrap_or(&Value::Null);
        let is_completed = string_at(&description, "/ImportStatus") == Some("COMPLETED");
        self.ensure(
            is_completed == (bad_count == 0)
                && count("ErrorCount") == Some(bad_count)
                && count("ImportedItemCount") == Some(items.len() as u64),
            "the status or the counts of an import do not match its files (IMPORT-016)",
            &name,
            [
                &format!(
                    "ImportStatus {}, ImportedItemCount {} and ErrorCount {bad_count}",
                    if bad_count == 0 { "COMPLETED" } else { "FAILED" },
                    items.len()
                ),
                &format!(
                    "ImportStatus {}, ImportedItemCount {} and ErrorCount {}",
                    string_at(&description, "/ImportStatus").unwrap_or_default(),
                    shown("ImportedItemCount"),
                    shown("ErrorCount")
                ),
            ],
        )?;
        self.count_if_crashed(reply.began_us, CoveragePoint::CrashDuringImport);
        self.count_if(bad_count > 0, CoveragePoint::BadItemsImported);
        let table = self.wait_for_new_table(name, data).await?;
        self.check_indexes(&table.name, &self.scan(&table.name).await?).await?;
        self.set_table(target.id, table)
    }
}
