//! The `table` step of a case: polls DescribeTable until the table has a status, or is gone.

use std::sync::atomic::Ordering;

use lookback_client::wait::Wait;
use serde_json::{Value, json};

use crate::case::TableStep;
use crate::finding::{Finding, Got, Wanted};
use crate::run::Answer;
use crate::run::observe::poll::{Poll, STUCK_POLLS_MAX};
use crate::run::observe::session::{Session, Stop};
use crate::target::Request;
use crate::verdict::reason::CUT_SHORT;

/// The default time limit of the step (`within_s`), in seconds.
pub const TABLE_WITHIN_S: f64 = 60.0;
/// A limit of this many seconds or more is an allowance. No clause says how long the work on a table may take.
const ALLOWANCE_S_MIN: f64 = 300.0;

impl Session<'_> {
    pub(in crate::run) async fn run_table(&mut self, step: &TableStep) -> Result<(), Stop> {
        let name = self.text(&step.table).await?;
        let mut within_s = self
            .quantity(step.within_s.as_ref(), TABLE_WITHIN_S)
            .await?;
        // If the table of a failed import is missing, the import's description says why.
        let failed_import = self.last_exchange.clone().filter(|(_, answer)| {
            let status = answer
                .as_ref()
                .and_then(|it| it.at("/ImportTableDescription/ImportStatus"));
            status.is_some_and(|it| it == "FAILED")
        });
        // Nothing is going to create that table any more.
        if self
            .attempt
            .tape
            .flag("looks_for_table", failed_import.is_some())
        {
            let request = Request::of("DescribeTable", &json!({ "TableName": name }));
            if self.send(request, |_| false).await?.error() == Some("ResourceNotFoundException") {
                within_s = 0.0;
            }
        }
        match self
            .wait_for_table_status(&name, &step.becomes, within_s)
            .await
        {
            Err(Stop::Fail(failure)) if failed_import.is_some() => {
                self.last_exchange = failed_import;
                Err(self.fail(failure.0))
            }
            outcome => outcome.map(drop),
        }
    }

    /// Polls until the table has `status`, and returns the last response. The status `GONE` means that the table does not exist.
    pub(in crate::run) async fn wait_for_table_status(
        &mut self,
        name: &str,
        status: &str,
        within_s: f64,
    ) -> Result<Answer, Stop> {
        let request = Request::of("DescribeTable", &json!({ "TableName": name }));
        let mut poll = Poll::new(self, within_s, None);
        let is_stuck = self.options.shared.stuck_polls.load(Ordering::Relaxed) >= STUCK_POLLS_MAX;
        let mut overtime = Wait::of_seconds(if is_stuck {
            0.0
        } else {
            self.options.wait_s_max
        });
        let mut is_overtime = false;
        loop {
            let answer = self.send(request.clone(), |_| false).await?;
            self.check_supported(&request, &answer)?;
            let gone = answer.error() == Some("ResourceNotFoundException");
            let current_status = answer.at("/Table/TableStatus").and_then(Value::as_str);
            if (gone && status == "GONE") || current_status == Some(status) {
                return Ok(answer);
            }
            if !is_overtime && poll.pause(self).await? {
                continue;
            }
            let got = current_status.map_or_else(|| answer.outline(), str::to_owned);
            let is_slow = within_s >= ALLOWANCE_S_MIN && got.ends_with("ING");
            let found =
                current_status.map_or_else(|| (&answer).into(), |it| Got::Status(it.to_owned()));
            let difference = Finding::at(
                "/Table/TableStatus",
                Wanted::Status(status.to_owned()),
                found,
            );
            let stop = poll.timed_out(self.fail(vec![difference]));
            let tape = self.attempt.tape;
            // On a real clock, any other result means that the run's own limit has ended the poll.
            let may_go_on = matches!(stop, Stop::Fail(_)) || self.has_movable_clock();
            if !tape.flag("has_overtime", is_slow && may_go_on) {
                return Err(stop);
            }
            is_overtime = true;
            let paused = match tape.is_replay() {
                true => Ok(()),
                false => overtime.pause(self.target).await,
            };
            let timed_out = paused.err().map(|it| it.to_string());
            let Some(timed_out) = tape.input("timed_out", timed_out) else {
                continue;
            };
            // A step says that the table gets there at all, and hours have passed on a movable clock.
            return Err(
                match self.has_movable_clock() && !self.step_path.is_empty() {
                    true => stop,
                    false => Stop::Indeterminate(format!(
                        "{CUT_SHORT}: {}: the table is still {got} {timed_out}; raise --max-wait",
                        self.step()
                    )),
                },
            );
        }
    }
}
