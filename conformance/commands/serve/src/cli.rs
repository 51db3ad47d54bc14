//! The `lookback serve` command: options, start-up and shutdown.

use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::builder::ArgPredicate;
use lookback_protocol::time::{HOUR_US, SECOND_US};
use lookback_reference::{Service, Settings, Throttling};
pub use lookback_reference_server::ChoiceMode;

use lookback_command::{CommandError, Signals, report_error};
use lookback_reference_server::scenario::{Scenario, Session};
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::threads::Threads;
use lookback_reference_server::server::{Accounts, Config, Running, Server, new_service};
use lookback_reference_server::storage::Location;

use crate::resources;

/// Which request rate limits the model enforces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum ThrottlingMode {
    /// None, for benchmarks.
    Off,
    /// The documented ceilings.
    Documented,
    /// The bursts that the live service was observed to allow.
    Observed,
}

impl ThrottlingMode {
    /// The model's setting for this mode.
    pub fn throttling(self) -> Throttling {
        match self {
            Self::Off => Throttling::Off,
            Self::Documented => Throttling::Documented,
            Self::Observed => Throttling::Observed,
        }
    }
}

/// Help text after the options.
const AFTER_HELP: &str = "\
Everything is in memory, and gone when the server stops; only buckets under --s3 file:DIR stay. With point-in-time recovery \
on, overwritten and deleted items are kept for the table's recovery period, 35 days of the server's clock: about 1.3 KB \
for each overwritten item of 1 KB, and 70 bytes more for each attribute. An update shares the values that it leaves alone. --history-hours keeps less.

  GET /_lookback/health          200 when the server is ready
  GET, POST /_lookback/clock     shows and moves the clock: {\"advance_s\": 3600}
  GET, POST /_lookback/faults    makes calls fail:
                                 [{\"nth\": 1, \"kind\": \"lose_answer\"}]

The server prints to standard error why an export or an import failed.";

// Options under these headings appear in `--help` but not in `-h`.
const LIMITS_HEADING: &str = "Delays and limits";
const PROCESS_HEADING: &str = "Start and stop";

/// The options of `lookback serve`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct Args {
    /// Port on 127.0.0.1; 0 takes any free one
    #[arg(long, default_value_t = 8000, value_name = "PORT", conflicts_with = "listen")]
    pub port: u16,
    /// Address and port, to be reached from other machines: signatures are not verified
    #[arg(long, value_name = "ADDR:PORT", value_parser = listen_address)]
    pub listen: Option<SocketAddr>,
    /// How the service's clock runs
    #[arg(long, value_enum, default_value = "real", default_value_if("replay", ArgPredicate::IsPresent, "auto"))]
    pub clock: ClockKind,
    /// How the model decides what the documentation leaves open
    #[arg(long, value_enum, default_value = "exact")]
    pub choices: ChoiceMode,
    /// The seed for identifiers and for --choices adversarial
    #[arg(long, default_value_t = 0, value_name = "N")]
    pub seed: u64,
    /// Where exports are written and imports are read: memory:, file:DIR (both served as S3 on the same port) or the
    /// URL of an S3 endpoint (keys and region from the environment)
    ///
    /// In a folder, attributes of objects are saved in DIR/.lookback-attributes until the file changes, while the
    /// owners, tags and settings of buckets stay in memory. Parts of a key that are empty or only dots are
    /// percent-encoded, and a key that cannot be a path is stored as .lookback-object-DIGEST, beside a file that holds
    /// the key. If the file system ignores case, keys that differ only in case are one object.
    ///
    /// After a restart with the same --start, new exports get ids that the folder does not hold yet. At an S3 endpoint,
    /// an export fails instead of overwriting another.
    #[arg(long, default_value = "memory:", value_name = "PLACE")]
    pub s3: Location,
    /// How long a backup is CREATING under exact choices, in milliseconds
    #[arg(long, default_value_t = 50, value_name = "MS", help_heading = LIMITS_HEADING)]
    pub backup_ms: u32,
    /// How long a restored table is CREATING, in milliseconds [default: 1000 exact, 200000 typical]
    #[arg(long, value_name = "MS", help_heading = LIMITS_HEADING)]
    pub restore_ms: Option<u32>,
    /// Which rates of calls are enforced; calls beyond them are throttled. They are those of one connection: DynamoDB
    /// accepts far more over many [default: documented under --clock real, otherwise off]
    #[arg(long, value_enum, help_heading = LIMITS_HEADING)]
    pub throttle: Option<ThrottlingMode>,
    /// How long overwritten and deleted items are kept at most, in hours [default: each table's recovery period]
    #[arg(long, value_name = "HOURS", help_heading = LIMITS_HEADING)]
    pub history_hours: Option<u32>,
    /// The time at which the clock starts, in epoch seconds [default: now]
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32), help_heading = PROCESS_HEADING)]
    pub start: Option<u32>,
    /// Stop also when standard input ends, so that a program that starts the server leaves none behind
    #[arg(long, help_heading = PROCESS_HEADING)]
    pub until_eof: bool,
    /// Inject the faults and choices of a failure that `lookback rehearse` has saved; the default clock is then auto
    #[arg(long, value_name = "FILE", conflicts_with_all = ["choices", "seed", "backup_ms", "restore_ms"])]
    pub replay: Option<PathBuf>,
    /// Under --clock auto, polls do not skip what takes minutes: the client has to move the clock. Adversarial restores
    /// take up to an hour
    #[arg(long, conflicts_with = "replay", help_heading = LIMITS_HEADING)]
    pub long_waits: bool,
    /// Which access keys share an account.
    #[command(flatten)]
    pub accounts: Accounts,
}

fn listen_address(text: &str) -> Result<SocketAddr, String> {
    text.parse().map_err(|_| "give an IP address and a port, such as 0.0.0.0:8000 or [::]:8000".to_owned())
}

impl Args {
    /// The server configuration for these options.
    pub fn config(&self) -> Config {
        Config {
            listen: self.listen.unwrap_or_else(|| SocketAddr::from((Ipv4Addr::LOCALHOST, self.port))),
            clock: self.clock,
            settings: self.settings(),
            start_us: self.start.map(|start_s| i64::from(start_s) * SECOND_US),
            s3: self.s3.clone(),
            ..Config::default()
        }
    }

    fn service(&self, settings: Settings) -> Service {
        let service = new_service(settings);
        match self.history_hours {
            Some(hours) => service.with_history_of_at_most(i64::from(hours) * HOUR_US),
            None => service,
        }
    }

    fn settings(&self) -> Settings {
        let mut choices = self.choices.choices(self.seed);
        choices.exact_backup_us = i64::from(self.backup_ms) * 1_000;
        if let Some(restore_ms) = self.restore_ms {
            choices.exact_restore_us = i64::from(restore_ms) * 1_000;
            choices.typical_restore_us = i64::from(restore_ms) * 1_000;
        }
        // On a clock that stands still, a client that sleeps after a throttle would be throttled for ever.
        let default_throttle = match self.clock {
            ClockKind::Real => ThrottlingMode::Documented,
            ClockKind::Manual | ClockKind::Auto => ThrottlingMode::Off,
        };
        Settings { choices, throttling: self.throttle.unwrap_or(default_throttle).throttling() }
    }
}

/// Serves until Ctrl-C or SIGTERM. Exits with 0 after a graceful stop, or with 2 if the server could not start.
pub async fn run(args: &Args) -> ExitCode {
    // Install the handlers first: a program that reads the URL may stop the server immediately.
    let mut signals = match Signals::new() {
        Ok(signals) => signals,
        Err(error) => return fail(&format!("cannot listen for signals: {error}")),
    };
    resources::raise_open_file_limit();
    let threads = match Threads::start() {
        Ok(threads) => threads,
        Err(error) => return fail(&format!("cannot start threads: {error}")),
    };
    let mut config = Config { accounts: args.accounts.clone(), has_long_waits: args.long_waits, ..args.config() };
    config.settings.choices.has_long_restores = args.long_waits;
    // A session injects the faults and worst-case behaviours of a saved scenario.
    let session = match args.replay.as_deref().map(Scenario::load).transpose() {
        Ok(scenario) => scenario.as_ref().map(Session::replay),
        Err(error) => return report_error(&error),
    };
    if let Some(session) = &session {
        session.configure(&mut config);
    }
    let service = Box::new(args.service(config.settings.clone()));
    let started = Server::start_on(Some(threads), config, service, session);
    let server = match started.await {
        Ok(server) => server,
        Err(error) => return fail(&error.to_string()),
    };
    // Keep serving even if standard output is closed.
    let mut out = std::io::stdout().lock();
    let _ = write!(out, "{}", banner(&server, &args.s3)).and_then(|()| out.flush());
    drop(out);
    if let Some(warning) = exposure_warning(server.addr().ip()) {
        lookback_command::warn(&warning);
    }
    let memory_monitor = tokio::spawn(resources::warn_on_high_memory());
    tokio::select! {
        () = signals.next() => {}
        () = end_of_input(), if args.until_eof => {}
    }
    memory_monitor.abort();
    server.shutdown().await;
    ExitCode::SUCCESS
}

/// Waits until standard input ends. Uses a plain thread, because a blocking task would delay the runtime's shutdown.
async fn end_of_input() {
    let (eof_sender, eof_receiver) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || {
        let _read = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        let _ = eof_sender.send(());
    });
    let _ended = eof_receiver.await;
}

fn fail(text: &str) -> ExitCode {
    report_error(&CommandError(text.to_owned()))
}

/// The start-up message: the URL, a note on persistence and an example command.
fn banner(server: &Running, s3: &Location) -> String {
    let url = server.url();
    let persistence_note = match s3 {
        Location::Memory => String::new(),
        Location::Folder(folder) => format!(", but for the buckets in {}", folder.display()),
        Location::Endpoint(url) => format!(", but for the buckets at {url}"),
    };
    format!(
        "Lookback reference server: {url}\n\
         Everything is in memory, and gone when it stops{persistence_note}.\n\
         Try: AWS_ACCESS_KEY_ID=lookback AWS_SECRET_ACCESS_KEY=lookback aws dynamodb list-tables \
         --region us-east-1 --endpoint-url {url}\n"
    )
}

fn exposure_warning(ip: IpAddr) -> Option<String> {
    (!ip.is_loopback()).then(|| {
        format!("{ip} is not a loopback address: every machine that reaches it can read and change everything, without a valid signature")
    })
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use lookback_reference::Choices;

    use super::*;

    #[derive(Debug, Parser)]
    struct Command {
        #[command(flatten)]
        args: Args,
    }

    fn parse(arguments: &[&str]) -> Result<Args, String> {
        let arguments = std::iter::once(&"serve").chain(arguments);
        Command::try_parse_from(arguments).map(|command| command.args).map_err(|error| error.to_string())
    }

    #[test]
    fn the_defaults_are_loopback_real_time_and_the_simplest_model_behaviour() {
        let config = parse(&[]).unwrap().config();
        assert_eq!(config.listen, "127.0.0.1:8000".parse().unwrap());
        assert_eq!((config.clock, config.start_us), (ClockKind::Real, None));
        assert_eq!(config.settings, Settings { choices: Choices::exact(), throttling: Throttling::Documented });
    }

    #[test]
    fn only_a_clock_that_runs_by_itself_has_rate_limits_by_default() {
        let throttling = |options: &[&str]| parse(options).unwrap().settings().throttling;
        assert_eq!(throttling(&["--clock", "manual"]), Throttling::Off);
        assert_eq!(throttling(&["--clock", "auto"]), Throttling::Off);
        assert_eq!(throttling(&["--throttle", "off"]), Throttling::Off);
        let asked_for = ["--clock", "manual", "--throttle", "documented"];
        assert_eq!(throttling(&asked_for), Throttling::Documented);
    }

    #[test]
    fn every_option_reaches_the_configuration() {
        let args = parse(&[
            "--listen",
            "[::1]:9000",
            "--clock",
            "auto",
            "--start",
            "1700000000",
            "--choices",
            "typical",
            "--seed",
            "7",
            "--backup-ms",
            "5",
            "--restore-ms",
            "6",
            "--throttle",
            "observed",
            "--s3",
            "file:exports",
        ]);
        let config = args.unwrap().config();
        assert_eq!(config.listen, "[::1]:9000".parse().unwrap());
        assert_eq!(config.s3, Location::Folder("exports".into()));
        assert_eq!((config.clock, config.start_us), (ClockKind::Auto, Some(1_700_000_000_000_000)));
        let choices = Choices {
            seed: 7,
            exact_backup_us: 5_000,
            exact_restore_us: 6_000,
            typical_restore_us: 6_000,
            ..Choices::typical()
        };
        assert_eq!(config.settings, Settings { choices, throttling: Throttling::Observed });
    }

    #[test]
    fn adversarial_mode_uses_the_given_seed() {
        let args = parse(&["--choices", "adversarial", "--seed", "3"]).unwrap();
        assert_eq!(args.config().settings.choices, Choices::adversarial(3));
    }

    #[test]
    fn invalid_options_show_the_valid_values() {
        for (arguments, text) in [
            (&["--listen", "8000"][..], "such as 0.0.0.0:8000"),
            (&["--listen", "localhost:8000"], "such as 0.0.0.0:8000"),
            (&["--listen", "127.0.0.1:1", "--port", "1"], "cannot be used with"),
            (&["--port", "65536"], "0..=65535"),
            (&["--clock", "fast"], "real, manual, auto"),
            (&["--choices", "lucky"], "exact, typical, adversarial"),
            (&["--backup-ms=-1"], "--backup-ms"),
            (&["--s3", "exports"], "file:DIR"),
        ] {
            let error = parse(arguments).unwrap_err();
            assert!(error.contains(text), "{arguments:?}: {error}");
        }
    }

    #[test]
    fn listening_on_a_non_loopback_address_causes_a_warning() {
        assert_eq!(exposure_warning("127.0.0.1".parse().unwrap()), None);
        assert_eq!(exposure_warning("::1".parse().unwrap()), None);
        assert!(exposure_warning("0.0.0.0".parse().unwrap()).unwrap().contains("without a valid signature"));
    }

    #[tokio::test]
    async fn the_banner_shows_the_url_and_an_example() {
        let server = Server::start(parse(&["--port", "0"]).unwrap().config()).await.unwrap();
        let text = banner(&server, &Location::Memory).replace(&server.addr().port().to_string(), "PORT");
        insta::assert_snapshot!(text, @r"
        Lookback reference server: http://127.0.0.1:PORT
        Everything is in memory, and gone when it stops.
        Try: AWS_ACCESS_KEY_ID=lookback AWS_SECRET_ACCESS_KEY=lookback aws dynamodb list-tables --region us-east-1 --endpoint-url http://127.0.0.1:PORT
        ");
    }
}
