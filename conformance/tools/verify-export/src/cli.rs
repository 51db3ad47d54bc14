//! `lookback verify-export`: verifies exports on disk or in S3.

use std::convert::Infallible;
use std::num::NonZero;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::available_parallelism;
use std::time::{Duration, Instant};

use clap::Args;
use indicatif::{FormattedDuration, HumanBytes, ProgressBar, ProgressState, ProgressStyle};
use lookback_client::environment::Environment;
use lookback_command::{CommandError, Shard, counted, print, print_diagnostic};
use lookback_export_files::access::{bucket_region, s3_credentials, table_client};
use lookback_export_files::place::S3;
use lookback_export_files::progress::items_text;
use lookback_export_files::table::{SCHEME, TableScan, sparing_rate};
use lookback_export_files::{Extras, Options, verify_with};
use lookback_formats::laws::KeyNames;
use lookback_formats::manifest::ManifestTime;
use lookback_setup::connection::{REGION, trust_ca_bundle, users_region};
use tokio::runtime::Handle;

use crate::text::text_under;

/// The exit status for a damaged export.
const EXIT_DAMAGED: u8 = 1;
/// When the first line of progress is printed, if the output is not a terminal.
const FIRST_LOG: Duration = Duration::from_secs(15);

/// The text after the short help.
pub const EXAMPLES: &str = "\
Examples:
  lookback verify-export ./AWSDynamoDB/01801627506789-0a1b2c3d
  lookback verify-export \\
    s3://backups/nightly/AWSDynamoDB/01801627506789-0a1b2c3d --key id,sort
  lookback verify-export MONDAY --incremental MONDAY_TO_TUESDAY \\
    --against TUESDAY
  lookback verify-export s3://backups/orders --max-age 26h    a nightly chain
  lookback verify-export MONDAY --against dynamodb://orders \\
    --repair repair.jsonl

Exit status: 0 intact (`sound`), 1 something is wrong, 2 the run could not be made, 3 it is not fully verified.";

/// The text after the long help.
pub const MORE_EXAMPLES: &str = "\
Examples:
  lookback verify-export ./AWSDynamoDB/01801627506789-0a1b2c3d
  lookback verify-export \\
    s3://backups/nightly/AWSDynamoDB/01801627506789-0a1b2c3d --key id,sort
  lookback verify-export MONDAY --incremental MONDAY_TO_TUESDAY \\
    --against TUESDAY
  lookback verify-export s3://backups/orders --max-age 26h    a nightly chain
  lookback verify-export MONDAY --against dynamodb://orders \\
    --repair repair.jsonl
  lookback verify-export dynamodb://restored --against dynamodb://orders \\
    --read-rate 500
  lookback verify-export IN_JSON --against IN_ION --key id --differences 100
  lookback verify-export s3://demo-bucket/nightly \\
    --s3-endpoint http://127.0.0.1:8000

What is checked: the layout, the manifests, every MD5 and ETag, counts, every record of every data file, and \
keys that occur twice. With --against: whether the export with its incremental ones applied equals the later \
export, or whether incremental exports of adjoining periods add up to the one of the whole period. Without it, \
a full export and its incremental ones are checked for gaps and old images.

A full export does not contain the key of its table. The key comes from an incremental export, if one is \
given, or from --key; without it, items are compared as a whole.

Exit status: 0 intact (`sound`), 1 something is wrong, 2 the run could not be made, 3 it is not fully verified.";

/// AWS rejects the requests of a machine whose clock is further off.
const CLOCK_SKEW_US_MAX: i64 = 15 * 60 * 1_000_000;

// Headings of the options that only `--help` shows.
const S3_HEADING: &str = "S3";
const TABLES_HEADING: &str = "Tables";
const LIMITS_HEADING: &str = "Limits";

/// The options of `lookback verify-export`.
#[derive(Clone, Debug, Args)]
pub struct VerifyExportArgs {
    /// A folder or s3://BUCKET/PREFIX with one export, or with a full one and its incremental ones; or dynamodb://TABLE
    #[arg(value_name = "EXPORT")]
    pub export: String,
    /// Compare with a later full export, with another one that must hold the same items, or with dynamodb://TABLE
    #[arg(long, value_name = "EXPORT")]
    pub against: Option<String>,
    /// An incremental export of a later period, or a prefix with several; may be repeated, in any order
    #[arg(long = "incremental", value_name = "EXPORT")]
    pub incrementals: Vec<String>,
    /// The names of the key attributes of the table
    ///
    /// Do not give it if the export's projection leaves out the key. Two such exports must then hold each item equally
    /// often.
    #[arg(long, value_name = "HASH[,RANGE]", value_parser = str::parse::<KeyNames>)]
    pub key: Option<KeyNames>,
    /// Write the requests that would repair the side of --against; each holds only while its item is as it was compared
    ///
    /// Each line is an action of TransactWriteItems: a Put for a missing item, an Update for one that differs, and a
    /// Delete for an extra one. A condition can name 132 attributes: the item's own, and then those of other items. It
    /// cannot notice a new attribute of another name, which Update keeps and Delete removes with the item. An item gets
    /// no line if it was written between the Scan and the writing of the file, or if it has too many attributes. The
    /// report counts those.
    #[arg(long, value_name = "FILE", requires = "against")]
    repair: Option<PathBuf>,
    /// With --repair: write WriteRequests of BatchWriteItem, which overwrite and delete whatever the table then holds
    #[arg(long, requires = "repair", overrides_with = "if_unchanged")]
    overwrite: bool,
    /// With --repair: write conditional requests, which is the default; it undoes an earlier --overwrite
    #[arg(long, requires = "repair", overrides_with = "overwrite")]
    if_unchanged: bool,
    /// With --repair: confirm that the exports have no filter and no projection, where DescribeExport cannot tell
    #[arg(long, requires = "repair")]
    unfiltered: bool,
    /// Fail if the export, or the last one of its chain, shows the table as of longer ago than this, such as 26h; of
    /// several full exports, check the newest
    #[arg(long, value_name = "TIME", value_parser = lookback_setup::values::age)]
    max_age: Option<Duration>,
    /// Compare only part K of N of the keys, K from 0; with --parts, read only that part of the data
    #[arg(long, value_name = "K/N", help_heading = LIMITS_HEADING)]
    shard: Option<Shard>,
    /// A folder that jobs share: each --shard stores what it has read there, and a last run without --shard compares it
    /// all
    ///
    /// The last run rejects parts that are missing, left from an earlier comparison, or of other inputs. --read-rate
    /// applies to each job. Without a shared folder, each --shard reads everything and checks its part of the keys, and
    /// the export is intact only if every shard passes.
    #[arg(long, value_name = "DIR", help_heading = LIMITS_HEADING)]
    parts: Option<PathBuf>,
    /// The DynamoDB endpoint, where it is not that of AWS; also the default for S3 [default: AWS_ENDPOINT_URL]
    #[arg(long, value_name = "URL", value_parser = lookback_setup::values::url, help_heading = TABLES_HEADING)]
    endpoint: Option<String>,
    /// Read units per second on each table [default: half of its provisioned capacity or of its maximum on demand,
    /// divided among the shards]
    #[arg(long, value_name = "UNITS", help_heading = TABLES_HEADING)]
    read_rate: Option<NonZero<u32>>,
    /// Segments of a parallel Scan
    #[arg(long, value_name = "N", default_value = "4", value_parser = lookback_setup::values::segments, help_heading = TABLES_HEADING)]
    segments: NonZero<u32>,
    /// Print the report as JSON, or with `--json FILE.json` after the export, write it there
    #[arg(long)]
    pub json: bool,
    // `--json` alone prints the report, and may precede the export. So its file is a second operand.
    #[arg(hide = true, requires = "json", value_name = "FILE", value_parser = report_file)]
    json_file: Option<PathBuf>,
    /// The S3 endpoint, where it is not that of AWS [default: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL]
    #[arg(long, value_name = "URL", value_parser = lookback_setup::values::url, help_heading = S3_HEADING)]
    pub s3_endpoint: Option<String>,
    /// The certificate authorities to trust instead of the system's, a PEM file [default: AWS_CA_BUNDLE]
    #[arg(long, value_name = "FILE", help_heading = S3_HEADING)]
    pub ca_bundle: Option<PathBuf>,
    /// The region of the bucket and the tables [default: AWS_REGION, or that of the profile]
    #[arg(long, value_name = "NAME", default_value = "", hide_default_value = true, help_heading = S3_HEADING)]
    pub region: String,
    /// A profile of ~/.aws/config
    #[arg(long, value_name = "NAME", help_heading = S3_HEADING)]
    pub profile_name: Option<String>,
    /// How many differences are shown
    #[arg(long, value_name = "N", default_value = "20", help_heading = LIMITS_HEADING)]
    pub differences: usize,
    /// How many defects of the export are shown
    #[arg(long, value_name = "N", default_value = "20", help_heading = LIMITS_HEADING)]
    pub findings: usize,
    /// The number of reader threads [default: as many as there are cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=256), help_heading = LIMITS_HEADING)]
    pub threads: Option<u16>,
    /// Where temporary files go: 32 bytes for each record, 64 with --against, beyond the first million or two [default:
    /// where the system has them]
    #[arg(long, value_name = "DIR", help_heading = LIMITS_HEADING)]
    pub temp_dir: Option<PathBuf>,
}

impl VerifyExportArgs {
    fn table_names(&self) -> Vec<&str> {
        std::iter::once(&self.export)
            .chain(&self.against)
            .filter_map(|location| location.strip_prefix(SCHEME))
            .collect()
    }

    fn first_bucket(&self) -> Option<&str> {
        let locations = std::iter::once(&self.export).chain(&self.against);
        let mut locations = locations.chain(&self.incrementals);
        locations.find_map(|location| location.strip_prefix("s3://")?.split('/').next())
    }
}

/// With the operands in the other order, the report would overwrite the export.
fn report_file(text: &str) -> Result<PathBuf, &'static str> {
    let path = PathBuf::from(text);
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    match name.ends_with(".json") && !name.starts_with("manifest-") {
        true => Ok(path),
        false => Err("give one export first, and after --json a file whose name ends with .json"),
    }
}

/// Verifies the export and returns the exit status: 0 intact, 1 damaged or different, 3 only partly
/// verified.
///
/// # Errors
/// There is no export, or it cannot be read.
pub async fn run(args: &VerifyExportArgs) -> Result<u8, CommandError> {
    // `--shard 0/1` equals the default, so this job would be mistaken for the final run, which compares whatever
    // results the other shards have saved in the `--parts` folder.
    if args.parts.is_some() && args.shard == Some(Shard::default()) {
        return Err(CommandError(
            "--parts needs at least two shards; for a single job, leave out both options".to_owned(),
        ));
    }
    let in_s3 = args.first_bucket().is_some();
    let environment = Environment::of(args.profile_name.as_deref()).await;
    let region = match users_region(&args.region, &environment) {
        Ok(region) => region,
        // S3 tells the region of a bucket at the endpoint of any other.
        Err(_) if args.table_names().is_empty() => REGION.to_owned(),
        Err(error) => return Err(error),
    };
    lookback_command::accept_options();
    let region = region.as_str();
    let s3_endpoint = args.s3_endpoint.clone().or(args.endpoint.clone());
    let table_endpoint = args.endpoint.clone().or_else(|| environment.endpoint());
    let s3_endpoint = s3_endpoint.or_else(|| environment.s3_endpoint());
    // Only a service that the user has named is asked: files on disk or in another store are no reason to call AWS.
    let describes_without_table = args.repair.is_some()
        && args.table_names().is_empty()
        && (args.endpoint.is_some() || (in_s3 && (table_endpoint.is_some() || s3_endpoint.is_none())));
    let uses_dynamodb = describes_without_table || !args.table_names().is_empty();
    let is_plain_http = |url: &String| url.starts_with("http:");
    let uses_tls = (in_s3 && !s3_endpoint.as_ref().is_some_and(is_plain_http))
        || (uses_dynamodb && !table_endpoint.as_ref().is_some_and(is_plain_http));
    trust_ca_bundle(args.ca_bundle.as_deref(), uses_tls, &environment)?;
    if uses_tls {
        environment.adopt_route();
    }
    // The shell's region need not be the bucket's.
    let found_region = match args.first_bucket().filter(|_| args.region.is_empty()) {
        Some(bucket) => bucket_region(bucket, region, s3_endpoint.as_deref()).await,
        None => None,
    };
    let provider = if in_s3 {
        let profile = args.profile_name.as_deref();
        let found = s3_credentials(region, profile, s3_endpoint.as_deref()).await;
        found.map_err(|error| CommandError(error.to_string()))?
    } else {
        None
    };
    let threads = args.threads.and_then(|it| NonZero::new(usize::from(it)));
    let options = Options {
        export: args.export.clone(),
        incrementals: args.incrementals.clone(),
        against: args.against.clone(),
        key: args.key.clone(),
        differences_max: args.differences,
        findings_max: args.findings,
        threads: threads.unwrap_or(available_parallelism().unwrap_or(NonZero::<usize>::MIN)),
        temp_dir: args.temp_dir.clone(),
        s3: S3 { endpoint: s3_endpoint, credentials: None, region: found_region.unwrap_or_else(|| region.to_owned()) },
    };
    let tables = open_tables(args, region, table_endpoint.as_deref()).await?;
    let export_service = if describes_without_table {
        let (profile, endpoint) = (args.profile_name.as_deref(), table_endpoint.as_deref());
        let found = table_client(&options.s3.region, profile, endpoint).await;
        Some(found.map_err(|error| CommandError(error.to_string()))?)
    } else {
        None
    };
    let read_shard = args.shard.filter(|_| args.parts.is_some());
    let scanned = scan_progress(tables.clone(), read_shard.unwrap_or_default());
    let bar = progress_bar(!tables.is_empty(), scanned.clone());
    let now_us = jiff::Timestamp::now().as_microsecond();
    let extras = Extras {
        credentials: provider,
        tables,
        shard: args.shard.unwrap_or_default(),
        parts: args.parts.clone(),
        repair: args.repair.clone(),
        repair_overwrites: args.overwrite,
        export_service,
        is_unfiltered: args.unfiltered,
        end_min: args.max_age.map(|age| {
            let age_us = i64::try_from(age.as_micros()).unwrap_or(i64::MAX);
            ManifestTime(now_us.saturating_sub(age_us))
        }),
        end_max: Some(ManifestTime(now_us + CLOCK_SKEW_US_MAX)),
        ..Extras::default()
    };
    // With `--shard` and `--parts`, this run saves what it has read, and a later run compares all shards.
    let only_saves_shard_result = extras.stores_part().is_some();
    let runtime = Handle::current();
    let worker_bar = bar.clone();
    let verified = tokio::task::spawn_blocking(move || {
        verify_with(&options, &extras, &runtime, &worker_bar).map(|it| (it.report, it.keys, it.circumstances))
    });
    let verified = tokio::select! {
        verified = verified => verified,
        never = log_progress(&bar, scanned), if bar.is_hidden() => match never {},
    };
    bar.finish_and_clear();
    let (mut report, keys, circumstances) =
        verified.map_err(|error| CommandError(format!("verifying ended early: {error}")))??;
    if let [first, second] = report.exports.as_slice()
        && first.place == second.place
    {
        let note = "both sides are the same export, so their comparison proves nothing; give --against another one";
        report.notes.push(note.to_owned());
    }
    let shard = args.shard.filter(|it| *it != Shard::default() && !only_saves_shard_result);
    let scope = shard.map(|shard| format!("shard {shard}, which has {}", counted(keys, "key")));
    let json = args.json.then(|| {
        let count = report.notes.len();
        let note = scope.iter().map(|scope| format!("the verdict is on {scope}"));
        report.notes.extend(note);
        let json = report.json();
        report.notes.truncate(count);
        json
    });
    let text = if only_saves_shard_result && report.sound {
        report.notes.join("\n") + "\n"
    } else if let Some(scope) = scope {
        format!("{} ({scope})\n", text_under(&report, circumstances).trim_end())
    } else {
        text_under(&report, circumstances)
    };
    if !args.json || args.json_file.is_some() {
        print(&text);
    }
    if let Some(json) = json {
        let path = args.json_file.clone().unwrap_or_else(|| "-".into());
        lookback_gate::files::write_report(&path, &json)?;
    }
    Ok(match (report.sound, report.is_damaged()) {
        (true, _) => 0,
        (false, true) => EXIT_DAMAGED,
        (false, false) => lookback_gate::outcome::NOT_JUDGED,
    })
}

/// Opens the tables that the arguments name.
async fn open_tables(
    args: &VerifyExportArgs,
    region: &str,
    endpoint: Option<&str>,
) -> Result<Vec<TableScan>, CommandError> {
    let names = args.table_names();
    match names.as_slice() {
        [] => return Ok(Vec::new()),
        [first, second] if first == second => {
            return Err(CommandError(format!("both sides are the table {first}; give --against another one")));
        }
        _ => {}
    }
    let target = table_client(region, args.profile_name.as_deref(), endpoint).await;
    let target = target.map_err(|error| CommandError(error.to_string()))?;
    let mut tables = Vec::new();
    for name in names {
        let table = TableScan::open(target.clone(), name, args.segments).await;
        let mut table = table.map_err(|error| CommandError(format!("in {region}, {error}")))?;
        if let Some(rate) = args.read_rate {
            table.limit_rate(f64::from(rate.get()));
        } else if let Some(capacity) = table.read_capacity {
            // The number of segments stays, since the jobs of --parts must agree on it although the capacity may
            // change.
            table.units_per_s = Some(sparing_rate(capacity, args.shard.unwrap_or_default()));
            print_diagnostic(&format!(
                "{name} has {} a second, and keeps half for its clients; --read-rate sets another rate",
                counted(capacity, "read unit")
            ));
        }
        tables.push(table);
    }
    Ok(tables)
}

/// Tells how far the Scans of this job's share of the tables have come. `None` before the first item.
fn scan_progress(tables: Vec<TableScan>, shard: Shard) -> impl Fn() -> Option<String> + Clone + Send + Sync + 'static {
    let begun = Instant::now();
    move || {
        let sum = |counter: fn(&TableScan) -> &AtomicU64| {
            let counts = tables.iter().map(|it| counter(it).load(Ordering::Relaxed));
            counts.fold(0, u64::saturating_add)
        };
        let (read, estimate) = (sum(|it| &it.items_read), sum(|it| &it.items_estimate));
        let text = items_text(read, estimate / shard.count(), begun.elapsed());
        (read > 0).then(|| format!("scanned {text}"))
    }
}

/// A progress bar of bytes read or a count of scanned items, hidden unless stderr is a terminal.
fn progress_bar(has_tables: bool, scanned: impl Fn() -> Option<String> + Clone + Send + Sync + 'static) -> ProgressBar {
    let bar = ProgressBar::new(0);
    let style = ProgressStyle::with_template(match has_tables {
        false => "{bar:30} {bytes}/{total_bytes}, {bytes_per_sec}, {elapsed}, {eta} left {msg}",
        true => "{spinner} {items}{bytes}/{total_bytes} of files read, {elapsed} {msg}",
    });
    let write_item_count = move |_: &ProgressState, out: &mut dyn std::fmt::Write| {
        if let Some(scanned) = scanned() {
            let _ = write!(out, "{scanned}, ");
        }
    };
    if let Ok(style) = style {
        bar.set_style(style.with_key("items", write_item_count));
    }
    bar.enable_steady_tick(Duration::from_millis(200));
    bar
}

/// Prints what a hidden bar would show: soon after the start, and then each minute.
async fn log_progress(bar: &ProgressBar, scanned: impl Fn() -> Option<String>) -> Infallible {
    tokio::time::sleep(FIRST_LOG).await;
    loop {
        let files = bar
            .length()
            .filter(|total| *total > 0)
            .map(|total| format!("{} of {} read", HumanBytes(bar.position()), HumanBytes(total)));
        let step = Some(bar.message()).filter(|it| !it.is_empty());
        let parts = Vec::from_iter([files, scanned(), step].into_iter().flatten());
        let state = if parts.is_empty() { "starting".to_owned() } else { parts.join(", ") };
        print_diagnostic(&format!("[{}] {state}", FormattedDuration(bar.elapsed())));
        tokio::time::sleep(Duration::from_mins(1)).await;
    }
}
