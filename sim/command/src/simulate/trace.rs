//! `--trace`: a run as text, with a line for each call, fault and event. It uses the notation of failure reports.
//!
//! ```text
//!  0d 00:04:10.021  c2       PutItem       table-1 {pk: "a", v: 7} → no response after 8 s (the request arrives 71 s late)
//!  0d 00:04:30.000  c0       CreateBackup  table-1 BackupName="backup-1" → <backup 1 of table-1> BackupStatus=CREATING
//!  0d 00:04:30.120  fault    crash         the service is down for 4 s
//! ```

mod names;
mod response;

use std::fmt::Write;

use lookback_checker::format_duration;
use lookback_protocol::time::SECOND_US;
use lookback_reporting::failure_report::plain::{self, TableDefinition};
use lookback_reporting::failure_report::{FailureReport, brief};
use lookback_sim::{Exchange, Logged, Report};
use serde_json::Value;

pub use names::Names;

/// A longer request or response loses entries of its lists and items.
const SIDE_CHARS_MAX: usize = 300;
/// The widths of the columns.
const ACTOR_WIDTH: usize = 7;
const OPERATION_WIDTH: usize = 25;

/// The trace of a run that has kept its whole log. It ends with the failure reports of its findings.
pub fn render(report: &Report, failure_reports: &[FailureReport]) -> String {
    let mut text = format!(
        "seed {} of {}: the true time, who acts (c0, c1, … are clients), and each request → its response\n",
        report.plan.seed, report.plan.profile.name
    );
    let mut names = Names::default();
    for entry in &report.logged.entries {
        let (at_us, actor, what, details) = match entry {
            Logged::Event(it) => (it.at_us, it.actor.clone(), it.kind.as_str(), names.in_text(&it.details)),
            Logged::Call(it) => (it.sent_us, format!("c{}", it.client), it.operation.name(), call(it, &mut names)),
        };
        let line = format!("{:>17}  {actor:ACTOR_WIDTH$}  {what:OPERATION_WIDTH$}  {details}", time(at_us));
        // Writing to memory does not fail.
        let _written = writeln!(text, "{}", line.trim_end());
    }
    for failure_report in failure_reports {
        let _written = writeln!(text, "\n{}", names.in_text(&failure_report.text(None)));
    }
    text
}

/// A time since the start, such as `35d 00:05:10.021`.
fn time(at_us: i64) -> String {
    let Ok(at_ms) = u64::try_from(at_us.div_euclid(1_000)) else {
        return plain::moment(at_us.div_euclid(SECOND_US));
    };
    format!("{}.{:03}", plain::time(at_ms / 1_000), at_ms % 1_000)
}

fn call(exchange: &Exchange, names: &mut Names) -> String {
    let mut input: Value = exchange.input.get().parse().unwrap_or_default();
    if let Some(fields) = input.as_object_mut() {
        fields.remove("S3Bucket");
        if let Some(token) = fields.get_mut("NextToken") {
            *token = "…".into();
        }
    }
    names.replace_in(&mut input);
    let request = plain::request(&input, TableDefinition::Hidden, &|_| None);
    let outcome = match &exchange.result {
        None => "no response".to_owned(),
        Some(Err(error)) => {
            let message = error.message.as_deref().unwrap_or_default();
            let message = plain::cut(&names.in_text(message), SIDE_CHARS_MAX);
            format!("{} {message:?}", error.code.name())
        }
        Some(Ok(body)) => {
            let mut output = body.get().parse().unwrap_or_default();
            names.replace_in(&mut output);
            brief(&response::text(&output, &input), SIDE_CHARS_MAX)
        }
    };
    let mut text = format!("{} → {outcome}", brief(&request, SIDE_CHARS_MAX));
    let duration_us = exchange.returned_us - exchange.sent_us;
    if duration_us >= SECOND_US {
        text += &format!(" after {}", format_duration(duration_us));
    }
    if !exchange.remarks.is_empty() {
        text += &format!(" ({})", exchange.remarks.join("; "));
    }
    text.trim_start().to_owned()
}
