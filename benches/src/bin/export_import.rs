//! Exports 1,000,000 items of 400 bytes to a folder and compares the time with gzip of the same bytes; then imports
//! them.
//!
//! `export_import [ITEMS [FOLDER]]`: with a folder, the last export stays there, for `benches/verify_export/run.sh`.
//!
//! Export and compression alternate, three times each, with the same number of threads; medians are reported. CPU time
//! covers the whole process, and is less sensitive to other load than wall time. Peak memory is the growth during the
//! first export, so it excludes the table itself and the page cache. Linux only.

use std::error::Error;
use std::fs;
use std::io::{self, Write};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Instant;

use flate2::Compression;
use flate2::write::GzEncoder;
use lookback_benches::{
    Figures, exported_item, median, peak_resident_bytes, process_cpu_ns, request, reset_peak, resident_bytes,
};
use lookback_formats::{DATA_FILES, ExportPlan, Format};
use lookback_protocol::export::ExportRecords;
use lookback_protocol::time::SECOND_US;
use lookback_protocol::wire::Request;
use lookback_protocol::wire::item::PutItemInput;
use lookback_reference::{Buckets, Caller, DueExport, Service, Settings};
use lookback_reference_server::storage::{Location, ModelHandle, Store, export, import};
use serde_json::{Value, json};
use tokio::runtime::Handle;

const BUCKET: &str = "exports";
const ITEMS: u32 = 1_000_000;
const REPETITIONS: usize = 3;
/// The initial time: 2025-01-01, in microseconds since the Unix epoch.
const BEGIN_US: i64 = 1_735_689_600 * SECOND_US;
/// The chunk size in which exports write to the compressor.
const CHUNK_BYTES: usize = 64 * 1024;

/// The reference model (an in-memory DynamoDB) and its clock, shared between threads.
struct SharedModel {
    /// The model, and the current time in microseconds since the Unix epoch.
    inner: Mutex<(Service, i64)>,
    caller: Caller,
}

impl ModelHandle for SharedModel {
    fn enter<R>(&self, work: impl FnOnce(&mut Service, i64) -> R) -> Option<R> {
        let mut inner = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
        let (service, now_us) = &mut *inner;
        Some(work(service, *now_us))
    }
}

impl SharedModel {
    fn new() -> Self {
        let service = Service::new(Settings::default()).with_buckets(Buckets::Served);
        Self { inner: Mutex::new((service, BEGIN_US)), caller: Caller::new("111122223333", "us-east-1") }
    }

    fn advance(&self, seconds: i64) {
        let mut inner = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
        inner.1 += seconds * SECOND_US;
    }

    fn apply(&self, request: Request) -> Result<(), Box<dyn Error>> {
        let applied = self.enter(|service, now_us| service.apply(now_us, &self.caller, request));
        match applied {
            Some(Ok(_)) => Ok(()),
            Some(Err(error)) => Err(error.to_string().into()),
            None => Err("there is no model".into()),
        }
    }

    fn call(&self, operation: &str, body: &Value) -> Result<Value, Box<dyn Error>> {
        let target = format!("DynamoDB_20120810.{operation}");
        let body = body.to_string();
        let answer = self.enter(|service, now_us| service.answer(now_us, &self.caller, Some(&target), body.as_bytes()));
        let answer = answer.ok_or("there is no model")?;
        let text = String::from_utf8_lossy(&answer.body).into_owned();
        if answer.status != 200 {
            return Err(format!("{operation}: {text}").into());
        }
        Ok(serde_json::from_str(&text)?)
    }

    fn fill(&self, items: u32) -> Result<(), Box<dyn Error>> {
        self.apply(request::create_table(request::TABLE))?;
        self.advance(60);
        self.apply(request::set_recovery(Some(1)))?;
        for number in 0..items {
            self.apply(Request::from(PutItemInput {
                table_name: request::TABLE.to_owned(),
                item: exported_item(number),
                ..PutItemInput::default()
            }))?;
        }
        self.advance(60);
        Ok(())
    }

    /// Requests an export and advances the clock until it is ready to be written.
    fn start_export_and_wait(&self, token: &str, store: &Store, runtime: &Handle) -> Result<DueExport, Box<dyn Error>> {
        let table = self.call("DescribeTable", &json!({"TableName": request::TABLE}))?;
        let arn = table.get("Table").and_then(|table| table.get("TableArn"));
        let request = json!({"TableArn": arn, "S3Bucket": BUCKET, "ClientToken": token});
        self.call("ExportTableToPointInTime", &request)?;
        let begun = self.enter(|service, _| service.next_begun_export());
        let begun = begun.flatten().ok_or("no export has begun")?;
        export::begin(store, &begun, runtime).map_err(|failure| failure.message)?;
        self.advance(3_600);
        let due = self.enter(|service, now_us| service.next_due_export(now_us));
        due.flatten().ok_or_else(|| "no export came due".into())
    }
}

/// The duration of one run.
#[derive(Clone, Copy)]
struct Timing {
    wall_ns: u64,
    cpu_ns: u64,
}

impl Timing {
    fn median(timings: &[Self]) -> Self {
        Self {
            wall_ns: median(timings.iter().map(|it| it.wall_ns).collect()),
            cpu_ns: median(timings.iter().map(|it| it.cpu_ns).collect()),
        }
    }
}

fn timed<T>(work: impl FnOnce() -> T) -> (T, Timing) {
    let (started, cpu_ns) = (Instant::now(), process_cpu_ns());
    let result = work();
    let timing =
        Timing { wall_ns: started.elapsed().as_nanos() as u64, cpu_ns: process_cpu_ns().saturating_sub(cpu_ns) };
    (result, timing)
}

/// The content of each data file of the export, before compression.
fn uncompressed_data_files(due: &DueExport) -> Result<Vec<Vec<u8>>, Box<dyn Error>> {
    let plan = ExportPlan::new(&due.description, &due.key)?;
    let mut files = vec![Vec::new(); DATA_FILES];
    for (file, range) in files.iter_mut().zip(plan.parts(due)) {
        let records = due.within(range);
        records.for_each(|record| Format::DynamoDbJson.write_record(&record, file));
    }
    Ok(files)
}

/// Compresses files in parallel and returns their total compressed size.
fn compress(files: &[Vec<u8>], threads: usize) -> io::Result<usize> {
    let next = AtomicUsize::new(0);
    let bytes = AtomicUsize::new(0);
    thread::scope(|scope| {
        let worker = || -> io::Result<()> {
            while let Some(file) = files.get(next.fetch_add(1, Ordering::Relaxed)) {
                let mut gzip = GzEncoder::new(ByteCounter(&bytes), Compression::default());
                for chunk in file.chunks(CHUNK_BYTES) {
                    gzip.write_all(chunk)?;
                }
                gzip.finish()?;
            }
            Ok(())
        };
        let threads: Vec<_> = (0..threads).map(|_| scope.spawn(worker)).collect();
        threads.into_iter().try_for_each(|thread| {
            let panic_error = |_| Err(io::Error::other("a thread ended early"));
            thread.join().unwrap_or_else(panic_error)
        })
    })?;
    Ok(bytes.into_inner())
}

struct ByteCounter<'c>(&'c AtomicUsize);

impl Write for ByteCounter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.fetch_add(bytes.len(), Ordering::Relaxed);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let items = match arguments.next() {
        Some(items) => items.parse()?,
        None => ITEMS,
    };
    let keep_folder = arguments.next().map(PathBuf::from);
    let folder = match &keep_folder {
        Some(folder) => folder.clone(),
        None => std::env::temp_dir().join(format!("lookback-exports-{}", std::process::id())),
    };
    let measured = measure(items, &folder);
    if keep_folder.is_none() {
        fs::remove_dir_all(&folder)?;
    }
    measured
}

fn measure(items: u32, folder: &Path) -> Result<(), Box<dyn Error>> {
    let runtime = tokio::runtime::Runtime::new()?;
    let runtime = runtime.handle();
    let threads = thread::available_parallelism().map_or(1, NonZero::get);
    let store = Store::open(&Location::Folder(folder.to_owned()))?;
    store.create_bucket(BUCKET, None)?;
    let model = SharedModel::new();
    model.fill(items)?;

    reset_peak()?;
    let before_bytes = resident_bytes()?;
    let (mut exports, mut compressions) = (Vec::new(), Vec::new());
    let (mut uncompressed_bytes, mut stored_bytes, mut peak_bytes) = (0, 0, 0);
    let mut first_data_file = String::new();
    for repetition in 0..REPETITIONS {
        let due = model.start_export_and_wait(&format!("export-{repetition}"), &store, runtime)?;
        let (written, timing) = timed(|| export::write(&store, &due, runtime));
        written.map_err(|failure| failure.message)?;
        exports.push(timing);
        if repetition == 0 {
            peak_bytes = peak_resident_bytes()?.saturating_sub(before_bytes);
        }
        let files = uncompressed_data_files(&due)?;
        let (compressed, timing) = timed(|| compress(&files, threads));
        stored_bytes = compressed?;
        uncompressed_bytes = files.iter().map(Vec::len).sum();
        compressions.push(timing);
        let plan = ExportPlan::new(&due.description, &due.key)?;
        first_data_file = plan.data_files().first().cloned().unwrap_or_default();
        let arn = due.description.export_arn.clone().unwrap_or_default();
        model.enter(|service, _| service.export_written(&arn, Ok(())));
    }
    let import_timing = import_again(&model, &store, &first_data_file, items, runtime)?;

    let (export, gzip) = (Timing::median(&exports), Timing::median(&compressions));
    let cpu_ratio = gzip.cpu_ns as f64 / export.cpu_ns as f64;
    let wall_ratio = gzip.wall_ns as f64 / export.wall_ns as f64;
    let [wall_rate, cpu_rate] =
        [import_timing.wall_ns, import_timing.cpu_ns].map(|ns| f64::from(items) * 1e9 / ns as f64);
    let compression = uncompressed_bytes as f64 / stored_bytes as f64;
    let mut figures = Figures::of("export_import");
    figures.add("items", items);
    figures.add("threads", threads);
    figures.add("plain_bytes", uncompressed_bytes);
    figures.add("compression", compression);
    figures.add("export_wall_ms", export.wall_ns / 1_000_000);
    figures.add("export_cpu_ms", export.cpu_ns / 1_000_000);
    figures.add("gzip_wall_ms", gzip.wall_ns / 1_000_000);
    figures.add("gzip_cpu_ms", gzip.cpu_ns / 1_000_000);
    figures.add("export_to_gzip_by_cpu", cpu_ratio);
    figures.add("export_to_gzip_by_wall", wall_ratio);
    figures.add("export_peak_bytes", peak_bytes);
    figures.add("import_items_per_s", wall_rate);
    figures.add("import_items_per_cpu_s", cpu_rate);
    figures.report(&format!(
        "{items} items, {} MB, gzip shrinks them {:.1} times: export {:.2} of gzip by processor time, {:.2} by the clock, \
         {} MB beside the table; import {:.0} items/s by processor time, {:.0} by the clock",
        uncompressed_bytes / 1_000_000,
        compression,
        cpu_ratio,
        wall_ratio,
        peak_bytes / 1_000_000,
        cpu_rate,
        wall_rate,
    ))
}

/// Imports the export that contains this data file, and returns the duration.
fn import_again(
    model: &SharedModel,
    store: &Store,
    data_file: &str,
    items: u32,
    runtime: &Handle,
) -> Result<Timing, Box<dyn Error>> {
    let (folder, _) = data_file.rsplit_once('/').ok_or("there is no data file")?;
    let request = json!({
        "ClientToken": "again",
        "S3BucketSource": {"S3Bucket": BUCKET, "S3KeyPrefix": format!("{folder}/")},
        "InputFormat": "DYNAMODB_JSON",
        "InputCompressionType": "GZIP",
        "TableCreationParameters": {
            "TableName": "Again",
            "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{"AttributeName": "AlbumId", "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": "AlbumId", "KeyType": "HASH"}],
        },
    });
    let answer = model.call("ImportTable", &request)?;
    let description = |answer: &Value, member: &str| {
        let description = answer.get("ImportTableDescription");
        description.and_then(|fields| fields.get(member)).cloned()
    };
    let arn = description(&answer, "ImportArn");
    model.advance(3_600);
    let due = model.enter(|service, now_us| service.next_due_import(now_us));
    let due = due.flatten().ok_or("no import came due")?;
    let ((), timing) = timed(|| import::read(store, &due, model, runtime));
    let answer = model.call("DescribeImport", &json!({"ImportArn": arn}))?;
    if description(&answer, "ImportedItemCount") != Some(json!(items)) {
        return Err(format!("not everything was imported: {answer}").into());
    }
    Ok(timing)
}
