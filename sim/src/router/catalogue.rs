//! Forwards requests about tables, backups and exports to the control plane.

use lookback_protocol::wire::Request;

use super::{ApiResult, Router, unknown_outcome};
use crate::bugs::PlantedBug;
use crate::control::{ControlCommand, ControlRead};
use crate::message::Outcome;
use crate::runtime;

/// Poll interval while waiting for a table's deletion.
const POLL_INTERVAL_US: i64 = 50_000;

impl Router {
    pub(super) async fn forward_to_control_plane(&self, request: &Request) -> ApiResult {
        let is_read = matches!(
            request,
            Request::DescribeTable(_)
                | Request::DescribeBackup(_)
                | Request::DescribeExport(_)
                | Request::ListBackups(_)
                | Request::DescribeContinuousBackups(_)
        );
        let outcome = if is_read {
            self.group_client.read_control(ControlRead::Api(request.clone())).await
        } else {
            let mut body = Vec::new();
            request.to_json(&mut body);
            let body = String::from_utf8(body).unwrap_or_default();
            let operation = request.operation().name().to_owned();
            let command = ControlCommand::Api(operation, body);
            let nodes = self.host.world.control_nodes();
            self.group_client.propose_control(&nodes, command).await
        };
        let Some(Outcome::Response(answer)) = outcome else {
            return Err(unknown_outcome());
        };
        let waits_for_deletion = !self.host.world.plan.plants(PlantedBug::DeletionAnsweredEarly);
        if let (true, Request::DeleteTable(input), Ok(_)) = (waits_for_deletion, request, &*answer) {
            self.wait_until_deleted(&input.table_name).await?;
        }
        (*answer).clone()
    }

    /// DeleteTable returns only when all partitions are closed: a write acknowledged later would be in no backup.
    async fn wait_until_deleted(&self, name: &str) -> Result<(), lookback_protocol::error::ServiceError> {
        self.invalidate_map(name);
        loop {
            let exists = ControlRead::TableExists(name.to_owned());
            match self.group_client.read_control(exists).await {
                Some(Outcome::Gone) => return Ok(()),
                Some(_) => runtime::sleep_us(POLL_INTERVAL_US).await,
                None => return Err(unknown_outcome()),
            }
        }
    }
}
