//! The `table` step of a case: polls DescribeTable until the table has a status, or is gone.

use serde_json::{Value, json};

use super::Answer;
use super::poll::Poll;
use super::session::{Session, Stop};
use crate::case::TableStep;
use crate::pattern::Difference;
use crate::target::Request;

/// The default time limit of the step (`within_s`), in seconds.
pub(crate) const TABLE_WITHIN_S: f64 = 60.0;

impl Session<'_> {
    pub(super) async fn run_table(&mut self, step: &TableStep) -> Result<(), Stop> {
        let name = self.text(&step.table).await?;
        let within_s = self
            .quantity(step.within_s.as_ref(), TABLE_WITHIN_S)
            .await?;
        self.wait_for_table_status(&name, &step.becomes, within_s)
            .await
            .map(drop)
    }

    /// Polls until the table has `status`, and returns the last answer. The status `GONE` means that the table does not exist.
    pub(super) async fn wait_for_table_status(
        &mut self,
        name: &str,
        status: &str,
        within_s: f64,
    ) -> Result<Answer, Stop> {
        let request = Request::of("DescribeTable", &json!({ "TableName": name }));
        let mut poll = Poll::new(self, within_s, None);
        loop {
            let answer = self.send(request.clone(), |_| false).await?;
            self.check_supported(&request, &answer)?;
            let gone = answer.error() == Some("ResourceNotFoundException");
            let current_status = answer.at("/Table/TableStatus").and_then(Value::as_str);
            if (gone && status == "GONE") || current_status == Some(status) {
                return Ok(answer);
            }
            if !poll.pause(self).await? {
                let got = current_status.map_or_else(|| answer.outline(), str::to_owned);
                let difference = Difference::words("/Table/TableStatus", status, got);
                return Err(poll.timed_out(self.fail(vec![difference])));
            }
        }
    }
}
