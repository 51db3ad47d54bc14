//! Creates, polls and scans tables.

use std::rc::Rc;
use std::sync::Arc;

use lookback_protocol::error::ErrorCode;
use lookback_protocol::value::Item;
use lookback_protocol::wire::query::ScanInput;
use lookback_protocol::wire::table::{CreateTableOutput, DescribeTableInput};
use lookback_protocol::wire::{Request, Response};
use lookback_traffic::artefact::{Admin, AdminResponse};

use super::backoff::Backoff;
use super::client::next_page_request;
use super::{Caller, Workload};
use crate::runtime;

const POLL_INTERVAL_US: i64 = 100_000;

impl Workload {
    /// Creates the tables of the load and waits until they are ACTIVE.
    pub async fn create_tables(self: &Rc<Self>) {
        let caller = self.caller();
        for name in self.tables() {
            if let Some(request) = self.create_table_request(&name) {
                caller.create_table(request).await;
            }
        }
    }

    pub(super) fn create_table_request(&self, name: &str) -> Option<Request> {
        let index = self.traffic.names().iter().position(|it| it == name)?;
        self.traffic.tables().into_iter().nth(index)
    }

    /// Scans every table except the TTL table at the end of the run, unless the plan disables these scans.
    /// Returns the scans that do not finish.
    pub async fn scan_all_tables(self: &Rc<Self>) -> Vec<String> {
        let mut unfinished = Vec::new();
        if !self.scans_tables_at_end() {
            return unfinished;
        }
        let caller = self.caller();
        for name in self.tables() {
            if !caller.scan_at_end(&name).await {
                unfinished.push(format!("the final scan of table {name}"));
            }
        }
        unfinished
    }

    /// Whether a correct store may lack this table.
    pub(super) fn may_be_missing(&self, name: &str) -> bool {
        self.create_table_request(name).is_none()
            || !self.tables().iter().any(|it| it == name)
            || self.deleting.borrow().contains(name)
            || self.deletion_in_doubt.borrow().contains(name)
    }
}

impl Caller {
    /// Scans a table with recorded calls, retrying each page. Returns false if a page cannot be read in time.
    async fn scan_at_end(&self, name: &str) -> bool {
        let mut next_request = Some(scan_request(name));
        while let Some(request) = next_request {
            let deadline_us = runtime::now_us() + self.workload.context.plan.profile.settle_us;
            let mut backoff = Backoff::new();
            next_request = loop {
                let (_, result) = self.call(request.clone()).await;
                match result.as_ref().map(|it| it.as_ref().map_err(|error| error.code)) {
                    Some(Ok(Response::Scan(_))) => break next_page_request(&request, &result),
                    Some(Err(ErrorCode::UnknownOperationException)) => return true,
                    Some(Err(ErrorCode::ResourceNotFoundException)) if self.workload.may_be_missing(name) => {
                        return true;
                    }
                    _ if runtime::now_us() >= deadline_us => return false,
                    _ => backoff.wait().await,
                }
            };
        }
        true
    }

    /// Creates a table and waits until it is ACTIVE.
    pub(super) async fn create_table(&self, request: Request) {
        let Request::CreateTable(input) = &request else {
            return;
        };
        let name = input.table_name.clone();
        // The attempts are recorded as one call. No other client creates this table, so if it exists, one succeeded.
        let recorder = &self.workload.context.recorder;
        let id = recorder.call(self.number, &request);
        loop {
            let result = self.call_unrecorded(request.clone()).await;
            if result.is_some_and(|result| result.is_ok()) || self.has_lasting_table(&name).await {
                break;
            }
            runtime::sleep_us(POLL_INTERVAL_US).await;
        }
        let created: Response = CreateTableOutput::default().into();
        recorder.returned(id, Some(&Ok(created)));
        self.wait_until_active(&name).await;
    }

    /// Whether the table exists, and is not the earlier one of that name, which is still being deleted.
    async fn has_lasting_table(&self, name: &str) -> bool {
        let described = self.call_unrecorded(describe_table_request(name)).await;
        let Some(Ok(Response::DescribeTable(output))) = described else {
            return false;
        };
        let status = output.table.and_then(|table| table.table_status);
        status.as_deref() != Some("DELETING")
    }

    /// Whether the table exists; `None` if the call fails.
    pub(super) async fn table_exists(&self, name: &str) -> Option<bool> {
        match self.call_unrecorded(describe_table_request(name)).await? {
            Ok(Response::DescribeTable(_)) => Some(true),
            Err(error) if error.code == ErrorCode::ResourceNotFoundException => Some(false),
            _ => None,
        }
    }

    pub(super) async fn wait_until_active(&self, name: &str) {
        let is_active = |summary: &AdminResponse| summary.status.as_deref() == Some("ACTIVE");
        // `until` has no timeout, so it cannot fail.
        let _active = self.until(describe_table_request(name), is_active).await;
    }

    /// Scans a table that no client writes to, retrying until the scan succeeds.
    pub(super) async fn scan_all(&self, name: &str) -> Vec<Arc<Item>> {
        loop {
            if let Some(items) = self.try_scan_all(name).await {
                return items;
            }
            runtime::sleep_us(POLL_INTERVAL_US).await;
        }
    }

    async fn try_scan_all(&self, name: &str) -> Option<Vec<Arc<Item>>> {
        let mut next_request = Some(scan_request(name));
        let mut items = Vec::new();
        while let Some(request) = next_request {
            let result = self.call_unrecorded(request.clone()).await;
            next_request = next_page_request(&request, &result);
            let Ok(Response::Scan(output)) = result? else {
                return None;
            };
            items.extend(output.items.into_iter().flatten().map(|item| item.0));
        }
        Some(items)
    }
}

fn describe_table_request(table: &str) -> Request {
    let table_name = table.to_owned();
    DescribeTableInput { table_name }.into()
}

fn scan_request(table: &str) -> Request {
    ScanInput { table_name: table.to_owned(), consistent_read: Some(true), ..ScanInput::default() }.into()
}
