//! Single-item operations.

use std::rc::Rc;

use lookback_protocol::wire::item::{GetItemInput, GetItemOutput, PutItemOutput};
use lookback_protocol::wire::{AnswerItem, Request, WireItem, item_from_wire};

use super::{ApiResult, Router, TableRoute, unknown_outcome};
use crate::bugs::PlantedBug;
use crate::machine::Command;
use crate::message::{Outcome, Rpc};
use crate::partition::{PartitionCommand, PartitionRead, WriteRequest};

impl Router {
    pub(super) async fn get_item(&self, input: &GetItemInput) -> ApiResult {
        let is_consistent_read = input.consistent_read.unwrap_or(false);
        let item = self.read(&input.table_name, &input.key, is_consistent_read).await?.0;
        Ok(GetItemOutput { item, ..GetItemOutput::default() }.into())
    }

    /// Reads an item and its version.
    pub(super) async fn read(
        &self,
        table: &str,
        key: &WireItem,
        is_consistent_read: bool,
    ) -> Result<(Option<AnswerItem>, u64), lookback_protocol::error::ServiceError> {
        let address = |route: &TableRoute| {
            let (meta, storage_key) = route.locate(key)?;
            let read = PartitionRead::Items(vec![storage_key]);
            let rpc = Rpc::Read(meta.group, Rc::new(read), is_consistent_read);
            Ok((meta, rpc))
        };
        let (outcome, _) = self.call(table, address).await?;
        match outcome {
            Outcome::Items(items) => items.first().cloned().ok_or_else(unknown_outcome),
            _ => Err(unknown_outcome()),
        }
    }

    pub(super) async fn write_item(&self, request: &Request) -> ApiResult {
        let (table, write) = match request {
            Request::PutItem(input) => (&input.table_name, WriteRequest::Put((**input).clone())),
            Request::UpdateItem(input) => (&input.table_name, WriteRequest::Update((**input).clone())),
            Request::DeleteItem(input) => (&input.table_name, WriteRequest::Delete((**input).clone())),
            _ => return Err(unknown_outcome()),
        };
        self.write(table, write).await
    }

    pub(super) async fn write(&self, table: &str, write: WriteRequest) -> ApiResult {
        let is_put = matches!(write, WriteRequest::Put(_));
        let item_or_key = item_from_wire(write.item_or_key().clone());
        let command = Rc::new(Command::Partition(PartitionCommand::Write(Box::new(write))));
        let address = |route: &TableRoute| {
            let (meta, _) = route.locate_item(item_or_key.as_ref().map_err(Clone::clone)?)?;
            let rpc = Rpc::Propose(meta.group, Rc::clone(&command));
            Ok((meta, rpc))
        };
        let result = self.call(table, address).await;
        // A planted bug: acknowledge a put that got no response.
        let ignores_timeouts = self.host.world.plan.plants(PlantedBug::SilenceTakenForYes);
        let outcome = match result {
            Err(_) if ignores_timeouts && is_put => {
                return Ok(PutItemOutput::default().into());
            }
            result => result?.0,
        };
        match outcome {
            Outcome::Response(answer) => (*answer).clone(),
            _ => Err(unknown_outcome()),
        }
    }
}
