//! Prints `tracing` events on standard error.

use std::fmt;

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::field::MakeExt as _;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::{Writer, debug_fn};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, MakeWriter, layer};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::registry::LookupSpan;

/// Prints Lookback's events of at least this severity. Events of dependencies are omitted: the AWS SDK emits many, and
/// commands report the SDK's errors themselves. Only the first call has an effect.
pub fn log(level: Level) {
    install(Targets::new().with_target("lookback", level));
}

/// Like [`log`] for warnings, and adds the notes that `--verbose` asks for: those on starting a service.
pub fn log_verbosely() {
    let warnings = Targets::new().with_target("lookback", Level::WARN);
    install(warnings.with_target("lookback_launch", Level::INFO));
}

fn install(shown: Targets) {
    let _ = tracing::subscriber::set_global_default(subscriber(shown, std::io::stderr));
}

fn subscriber(
    shown: Targets,
    output: impl for<'a> MakeWriter<'a> + Send + Sync + 'static,
) -> impl Subscriber + Send + Sync {
    // The default field formatter has its own escapes, which differ from those in the rest of the output.
    let fields = debug_fn(|writer, field, value| match field.name() {
        "message" => write!(writer, "{value:?}"),
        name => write!(writer, "{name}={value:?}"),
    });
    tracing_subscriber::registry()
        .with(layer().fmt_fields(fields.delimited(" ")).event_format(Diagnostic).with_writer(output))
        .with(shown)
}

/// Formats an event as a sanitised `warning: message name=value`.
struct Diagnostic;

impl<S, N> FormatEvent<S, N> for Diagnostic
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, context: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let mut text = String::new();
        context.format_fields(Writer::new(&mut text), event)?;
        let label = match *event.metadata().level() {
            Level::ERROR => "error",
            Level::WARN => "warning",
            _ => "note",
        };
        if *event.metadata().level() <= Level::WARN {
            crate::keep_warning(&text);
        }
        let line = format!("{label}: {}", crate::hide_secrets(&text));
        writeln!(writer, "{}", crate::sanitised(&line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_filtered_formatted_and_sanitised() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let shown = Targets::new().with_target("lookback", Level::INFO);
        tracing::subscriber::with_default(subscriber(shown, file.reopen().unwrap()), || {
            let key = "in/1.json";
            tracing::info!(%key, line = 3, "an item was rejected");
            tracing::error!("the server sent \u{1b}[31m");
            tracing::debug!("below the level");
            tracing::error!(target: "aws_smithy_runtime", "from a dependency");
        });
        assert_eq!(
            std::fs::read_to_string(file).unwrap(),
            "note: an item was rejected key=in/1.json line=3\nerror: the server sent \\u001b[31m\n"
        );
    }
}
