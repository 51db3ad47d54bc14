//! An in-memory bucket whose calls sometimes fail, and the transfers between it and the model.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::rc::Rc;

use lookback_formats::import::ImportSource;
use lookback_formats::{ExportPlan, Sink, write_export};
use lookback_mutants::mutant::Layer;
use lookback_mutants::objects::{ExportEdit, Object, Objects};
use lookback_protocol::wire::import::ImportTableDescription;
use lookback_reference::{ExportProgress, Failure, PartialExport, Service};
use lookback_sim::recovery::OBJECT_STORE_FAILURE;
use lookback_sim::{RunContext, time};
use oorandom::Rand32;

pub struct Bucket {
    objects: BTreeMap<String, Rc<[u8]>>,
    failures_per_mille: u32,
    items_per_step: usize,
    /// The exports whose records are being collected.
    partial_exports: Vec<PartialExport>,
    rng: Rand32,
    /// The defect of the planted bug, which may be one of files.
    defect: Option<&'static Layer>,
    context: RunContext,
}

impl Bucket {
    pub fn new(
        context: &RunContext,
        failures_per_mille: u32,
        items_per_step: usize,
        defect: Option<&'static Layer>,
    ) -> Self {
        Self {
            defect,
            objects: BTreeMap::new(),
            failures_per_mille,
            items_per_step,
            partial_exports: Vec::new(),
            rng: Rand32::new(context.plan.seed),
            context: context.clone(),
        }
    }

    fn maybe_inject_failure(&mut self, key: &str) -> io::Result<()> {
        if self.rng.rand_range(0..1_000) >= self.failures_per_mille {
            return Ok(());
        }
        self.context.fault("objects", key);
        Err(io::ErrorKind::ConnectionReset.into())
    }

    /// Stores the source of an import.
    pub fn upload(&mut self, key: String, mut bytes: Vec<u8>) {
        if let Some(Layer::ImportSources(edit)) = self.defect
            && let Ok(text) = str::from_utf8(&bytes)
        {
            bytes = edit(text.to_owned()).into_bytes();
        }
        self.insert(key, bytes);
    }

    fn insert(&mut self, key: String, bytes: Vec<u8>) {
        self.objects.insert(key, bytes.into());
    }

    pub fn get(&mut self, key: &str) -> Option<Rc<[u8]>> {
        self.maybe_inject_failure(key).ok()?;
        let Some(Layer::ExportFiles(edit)) = self.defect else {
            return self.objects.get(key).cloned();
        };
        let mut objects = self.copies_under("");
        edit(&mut objects);
        Some(objects.remove(key)?.bytes.into())
    }

    pub fn edit_export(&mut self, edit: ExportEdit) {
        let objects = self.copies_under(edit.prefix());
        for (key, bytes) in edit.apply(&objects) {
            self.insert(key, bytes);
        }
    }

    fn copies_under(&self, prefix: &str) -> Objects {
        let objects = self
            .objects
            .iter()
            .filter(|(key, _)| key.starts_with(prefix));
        let copies = objects.map(|(key, bytes)| {
            let (bytes, etag) = (bytes.to_vec(), String::new());
            (key.clone(), Object { bytes, etag })
        });
        copies.collect()
    }

    /// Writes the exports and reads the imports that are due, as the reference server does.
    pub fn run_due_transfers(&mut self, service: &mut Service) {
        while let Some(export) = service.next_begun_export() {
            // Write the empty `_started` marker object.
            let written = self.put(&export.started, &mut |_| Ok(()));
            service.export_begun(&export.arn, written.map_err(to_failure));
        }
        let begun = std::iter::from_fn(|| service.begin_due_export(time::now_us()));
        self.partial_exports.extend(begun);
        let mut pending = std::mem::take(&mut self.partial_exports);
        while let Some(partial) = pending.pop() {
            let export = match service.gather_export(partial, self.items_per_step) {
                ExportProgress::Whole(export) => *export,
                // Now and then a request comes between two steps.
                ExportProgress::Part(partial) if self.rng.rand_range(0..20) == 0 => {
                    self.partial_exports.push(partial);
                    continue;
                }
                ExportProgress::Part(partial) => {
                    pending.push(partial);
                    continue;
                }
                ExportProgress::Gone => continue,
            };
            let plan = ExportPlan::new(&export.description, &export.key).map_err(io::Error::other);
            let written = plan.and_then(|plan| write_export(&plan, &export, self));
            let arn = export.description.export_arn.unwrap_or_default();
            service.export_written(&arn, written.map_err(to_failure));
        }
        while let Some(import) = service.next_due_import(time::now_us()) {
            let arn = import.description.import_arn.as_deref().unwrap_or_default();
            if service.open_import(arn) {
                let read = self.import(service, arn, &import.description);
                service.import_ended(arn, read.map_err(to_failure));
            }
        }
    }

    /// Feeds the objects under the import's prefix to the model. Returns the number of uncompressed bytes read.
    fn import(
        &mut self,
        service: &mut Service,
        arn: &str,
        import: &ImportTableDescription,
    ) -> io::Result<u64> {
        let source = ImportSource::of(import).map_err(io::Error::other)?;
        let location = import.s3_bucket_source.as_ref();
        let prefix = location
            .and_then(|it| it.s3_key_prefix.as_deref())
            .unwrap_or_default();
        let mut objects = self.objects.clone();
        objects.retain(|key, _| key.starts_with(prefix));
        let mut bytes = 0;
        for (key, object) in objects {
            self.maybe_inject_failure(&key)?;
            let mut items = source.read(&*object);
            while let Some(first) = items.next() {
                let others = items.by_ref().take(self.items_per_step - 1);
                service.import_items(arn, std::iter::once(first).chain(others));
            }
            bytes += items.bytes();
        }
        Ok(bytes)
    }
}

/// Converts an I/O error into the failure of an export or import. Only an injected error gets the code that the workload
/// tolerates; any other code is reported as a bug.
fn to_failure(error: io::Error) -> Failure {
    let code = match error.kind() {
        io::ErrorKind::ConnectionReset => OBJECT_STORE_FAILURE,
        _ => "InternalServerError",
    };
    Failure::new(code, error.to_string())
}

impl Sink for Bucket {
    fn put(
        &mut self,
        key: &str,
        write: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<()> {
        self.maybe_inject_failure(key)?;
        let mut bytes = Vec::new();
        write(&mut bytes)?;
        self.insert(key.to_owned(), bytes);
        Ok(())
    }
}
