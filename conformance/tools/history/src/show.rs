//! `lookback history show`: prints one line per call with its response, and one per other event.

use std::fmt::Write as _;
use std::io;
use std::io::Write as _;

use lookback_checker::History;
use lookback_checker::history::{Artefact, Call, Entry, Filter, Return};
use lookback_command::CommandError;

use crate::answer;
use crate::args::ShowHistoryArgs;
use lookback_verdict::file;

/// Requests and responses are truncated to this length, unless `--wide` is given.
const COLUMN_CHARS: usize = 72;

/// Prints the history.
///
/// # Errors
/// The history cannot be read, or the output cannot be written.
pub fn run(args: &ShowHistoryArgs) -> Result<(), CommandError> {
    let history = file::read(&args.file)?;
    let mut out = io::BufWriter::new(io::stdout().lock());
    let written =
        lines(args, &history, |line| writeln!(out, "{}", lookback_command::sanitised(line))).and_then(|()| out.flush());
    match written {
        // A closed pipe is not an error.
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(CommandError(format!("cannot write to standard output: {error}")))
        }
        _ => Ok(()),
    }
}

/// Emits each line, starting with the column headings.
fn lines(args: &ShowHistoryArgs, history: &History, mut emit: impl FnMut(&str) -> io::Result<()>) -> io::Result<()> {
    let returns = answer::returns(&history.entries);
    let filter = Filter::new(args.table.as_deref(), args.key.as_ref(), &history.entries);
    let columns = Columns { wide: args.wide };
    emit(&columns.line("time", "client", "took", "call", "answer"))?;
    for entry in history.entries.iter().filter(|entry| filter.selects(entry)) {
        let line = match entry {
            Entry::Call(call) => columns.call(call, returns.get(&call.id).copied()),
            Entry::History(_) | Entry::Return(_) => continue,
            Entry::Table(table) => {
                let description = format!("table {}, items: {}", table.name, table.items.len());
                columns.event(Some(table.at_us), &description)
            }
            Entry::Artefact(artefact) => columns.backup_or_restore(artefact, &filter),
            Entry::Fault(fault) => {
                let mut description = format!("fault: {}", fault.kind);
                if let Some(call) = fault.call {
                    let _ = write!(description, " of call {call}");
                }
                if let Some(note) = &fault.note {
                    let _ = write!(description, " ({note})");
                }
                columns.event(Some(fault.at_us), &description)
            }
            Entry::Clock(clock) => {
                let description = format!("clock moved by {} s", seconds(clock.moved_us));
                columns.event(Some(clock.at_us), &description)
            }
            // A measurement of the offset between the clocks of the recorder and the target.
            Entry::Estimate(estimate) => {
                let (min, max) = (estimate.offset_us_min, estimate.offset_us_max);
                let description = format!("service's clock is {} to {} s ahead", seconds(min), seconds(max));
                columns.event(Some(estimate.at_us), &description)
            }
            Entry::End(end) => columns.event(Some(end.at_us), "end"),
        };
        emit(&line)?;
    }
    match history.truncated {
        Some(truncated) => emit(&columns.event(None, &file::describe_truncation(truncated))),
        None => Ok(()),
    }
}

/// How lines are laid out.
struct Columns {
    wide: bool,
}

impl Columns {
    fn call(&self, call: &Call, returned: Option<&Return>) -> String {
        let took = returned.map_or(String::new(), |returned| {
            let took_us = returned.at_us.saturating_sub(call.at_us);
            format!("{:.3} ms", took_us as f64 / 1e3)
        });
        let request = format!("{} {} {}", call.id, call.op, call.input.get());
        let (time, client) = (seconds(call.at_us), call.client.to_string());
        self.line(&time, &client, &took, &request, &answer::describe(returned))
    }

    /// The line of a backup, restore or export.
    fn backup_or_restore(&self, artefact: &Artefact, filter: &Filter<'_>) -> String {
        let mut description = format!("{} {} of {}", artefact.kind, artefact.id, artefact.table);
        if let Some(call) = artefact.call {
            let _ = write!(description, " by call {call}");
        }
        if let Some(anchor_us) = artefact.anchor_us {
            let _ = write!(description, ", as of {}", seconds(anchor_us));
        }
        // The point that it captures, as a position in the target's log.
        if let Some(position) = artefact.position {
            let _ = write!(description, ", position {position}");
        }
        let items = filter.items(&artefact.items);
        if filter.has_attributes() {
            let texts: Vec<&str> = items.iter().map(|item| item.get()).collect();
            let matching_items = if texts.is_empty() { "no item".to_owned() } else { texts.join(", ") };
            let _ = write!(description, " shows {matching_items}");
        } else {
            let _ = write!(description, ", items: {}", items.len());
        }
        self.event(None, &description)
    }

    /// The line of an event without a client or a response.
    fn event(&self, at_us: Option<i64>, description: &str) -> String {
        let time = at_us.map(seconds).unwrap_or_default();
        format!("{time:>18}  {:6}  {:>12}  {}", "-", "", replace_control_chars(description))
    }

    fn line(&self, time: &str, client: &str, took: &str, call: &str, answer: &str) -> String {
        let (call, answer) = (replace_control_chars(call), replace_control_chars(answer));
        let (call, answer) = if self.wide { (call, answer) } else { (shortened(call), shortened(answer)) };
        format!("{time:>18}  {client:6}  {took:>12}  {call:COLUMN_CHARS$}  {answer}")
    }
}

/// Truncates a text to its column.
fn shortened(text: String) -> String {
    if text.chars().count() <= COLUMN_CHARS {
        return text;
    }
    text.chars().take(COLUMN_CHARS - 1).chain(['…']).collect()
}

/// Replaces control characters, which names in a history may contain, so that they do not reach the terminal.
fn replace_control_chars(text: &str) -> String {
    text.replace(char::is_control, "\u{fffd}")
}

/// Microseconds as seconds.
fn seconds(us: i64) -> String {
    let sign = if us < 0 { "-" } else { "" };
    let us = us.unsigned_abs();
    format!("{sign}{}.{:06}", us / 1_000_000, us % 1_000_000)
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use lookback_checker::history::read;
    use serde_json::json;

    use super::*;

    const GOLDEN: &[u8] = include_bytes!("../../../../model/checker/tests/history/golden.jsonl");

    fn render(args: &ShowHistoryArgs, history: &[u8]) -> String {
        let mut text = String::new();
        let emit = |line: &str| {
            text.push_str(line.trim_end());
            text.push('\n');
            Ok(())
        };
        lines(args, &read(history).unwrap(), emit).unwrap();
        text
    }

    fn args() -> ShowHistoryArgs {
        ShowHistoryArgs { file: PathBuf::from("-"), table: None, key: None, wide: false }
    }

    #[test]
    fn everything() {
        insta::assert_snapshot!(render(&args(), GOLDEN));
    }

    #[test]
    fn a_table_and_a_key() {
        let args = ShowHistoryArgs {
            table: Some("music".to_owned()),
            key: json!({ "pk": { "S": "b" } }).as_object().cloned(),
            wide: true,
            ..args()
        };
        insta::assert_snapshot!(render(&args, GOLDEN));
    }

    #[test]
    fn truncation_is_reported_on_the_last_line() {
        let text = render(&args(), &GOLDEN[..GOLDEN.len() - 4]);
        assert!(text.trim_end().ends_with("bytes were read"), "{text}");
    }

    #[test]
    fn control_characters_do_not_reach_the_terminal() {
        let text = "{\"history\":{\"version\":1}}\n{\"fault\":{\"at_us\":1,\"kind\":\"\\u001b[31m\"}}\n";
        assert!(!render(&args(), text.as_bytes()).contains('\u{1b}'));
    }
}
