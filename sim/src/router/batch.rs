//! Batch operations. Their items are handled independently and concurrently.

use std::collections::BTreeMap;

use futures::future::join_all;
use lookback_protocol::wire::batch::{
    BatchGetItemInput, BatchGetItemOutput, BatchWriteItemInput, BatchWriteItemOutput,
};
use lookback_protocol::wire::item::{DeleteItemInput, PutItemInput};

use super::{ApiResult, Router};
use crate::bugs::PlantedBug;
use crate::partition::WriteRequest;

impl Router {
    pub(super) async fn batch_get(&self, input: &BatchGetItemInput) -> ApiResult {
        let mut reads = Vec::new();
        for (table, table_request) in &input.request_items {
            let is_consistent_read = table_request.consistent_read.unwrap_or(false);
            for key in &table_request.keys {
                reads.push(async move { (table, self.read(table, key, is_consistent_read).await) });
            }
        }
        let mut responses: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for table in input.request_items.keys() {
            responses.insert(table.clone(), Vec::new());
        }
        for (table, read) in join_all(reads).await {
            let (item, _) = read?;
            responses.entry(table.clone()).or_default().extend(item);
        }
        Ok(BatchGetItemOutput {
            responses: Some(responses),
            unprocessed_keys: Some(BTreeMap::new()),
            ..BatchGetItemOutput::default()
        }
        .into())
    }

    pub(super) async fn batch_write(&self, input: &BatchWriteItemInput) -> ApiResult {
        let mut writes = Vec::new();
        for (table, requests) in &input.request_items {
            for request in requests {
                let write = if let Some(put) = &request.put_request {
                    WriteRequest::Put(PutItemInput {
                        table_name: table.clone(),
                        item: put.item.clone(),
                        ..PutItemInput::default()
                    })
                } else if let Some(delete) = &request.delete_request {
                    WriteRequest::Delete(DeleteItemInput {
                        table_name: table.clone(),
                        key: delete.key.clone(),
                        ..DeleteItemInput::default()
                    })
                } else {
                    continue;
                };
                writes.push(self.write(table, write));
            }
        }
        let has_failed = join_all(writes).await.iter().any(Result::is_err);
        // A planted bug: acknowledge the batch although some of its writes failed.
        let ignores_failures = self.host.world.plan.plants(PlantedBug::BatchTakenForDone);
        if has_failed && !ignores_failures {
            // Other writes of the batch may have succeeded, so its outcome is unknown, whatever the error was.
            return Err(super::unknown_outcome());
        }
        Ok(BatchWriteItemOutput { unprocessed_items: Some(BTreeMap::new()), ..BatchWriteItemOutput::default() }.into())
    }
}
