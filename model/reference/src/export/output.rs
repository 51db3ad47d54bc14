//! The interface through which the host (the program that embeds the model, such as the reference server) writes
//! exports to S3.
//!
//! The host provides S3 only with [`Buckets::Served`]. With [`Buckets::Imaginary`], exports complete without being
//! written. Until its records are collected, an export pins its items, which protects them from garbage collection.

use std::collections::BTreeMap;
use std::ops::Range;

use lookback_protocol::export::{Change, ExportRecord, ExportRecords};
use lookback_protocol::key::{Key, KeySchema};
use lookback_protocol::wire::export::ExportDescription;

use super::content::{ChangeRecord, Records};
use super::{Export, ExportStage, ExportStages};
use crate::arn::owner_of;
use crate::caller::Caller;
use crate::catch_up::pop_due;
use crate::failure::Failure;
use crate::service::{Buckets, Service};
use crate::tenant::Tenant;

/// A newly started export. The host writes an empty marker object to test its bucket (EXPORT-FORMAT-004).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BegunExport {
    /// The export's ARN.
    pub arn: String,
    pub bucket: String,
    /// S3BucketOwner, if the request had one (EXPORT-FULL-012).
    pub bucket_owner: Option<String>,
    /// The S3 key of the `_started` marker object.
    pub started: String,
}

/// An export that is ready to be written.
#[derive(Debug)]
pub struct DueExport {
    /// The final description, including EndTime, ItemCount and ExportManifest.
    pub description: ExportDescription,
    /// The key schema of the exported table.
    pub key: KeySchema,
    /// Whether most lines begin with a space if the format is Ion.
    pub indents_ion: bool,
    /// When its objects are to appear.
    pub stages: ExportStages,
    records: Records,
}

/// An export whose records are being collected in steps.
#[derive(Debug)]
pub struct PartialExport {
    arn: String,
    records: Records,
    /// The last key processed.
    last_key: Option<Key>,
}

/// The result of one step of [`Service::gather_export`].
#[derive(Debug)]
pub enum ExportProgress {
    /// More steps are needed.
    Part(PartialExport),
    /// All records have been collected.
    Whole(Box<DueExport>),
    /// The export no longer exists.
    Gone,
}

impl DueExport {
    /// The records, in key order.
    pub fn records(&self) -> Box<dyn Iterator<Item = ExportRecord> + '_> {
        self.within(0..self.count())
    }

    fn to_export_record(&self, record: &ChangeRecord, includes_old_images: bool) -> ExportRecord {
        ExportRecord::Change(Change {
            write_timestamp_us: record.last_write_us,
            keys: self.key.key_attributes(&record.latest),
            old_image: record.before.clone().filter(|_| includes_old_images),
            new_image: record.after.clone(),
        })
    }
}

/// The records are indexed in key order.
impl ExportRecords for DueExport {
    fn count(&self) -> usize {
        match &self.records {
            Records::Items(items) => items.len(),
            Records::Changes(changed) => changed.len(),
        }
    }

    fn within(&self, range: Range<usize>) -> Box<dyn Iterator<Item = ExportRecord> + '_> {
        let range = range.start..range.end.min(self.count());
        match &self.records {
            Records::Items(items) => {
                let items = items.get(range).unwrap_or_default().iter();
                Box::new(items.cloned().map(ExportRecord::Item))
            }
            Records::Changes(changed) => {
                let specification = self.description.incremental_export_specification.as_ref();
                let view = specification.and_then(|period| period.export_view_type.as_deref());
                let includes_old_images = view != Some("NEW_IMAGE");
                let changed = changed.get(range).unwrap_or_default().iter();
                Box::new(changed.map(move |record| self.to_export_record(record, includes_old_images)))
            }
        }
    }
}

impl Service {
    /// Makes each export due at its first data file instead of at its end. The host must then keep to
    /// [`DueExport::stages`], with [`Service::pause_export`] between them. Call this before the first request.
    #[must_use]
    pub fn with_staged_exports(mut self) -> Self {
        self.stages_exports = true;
        self
    }

    /// Reports that the host has nothing to do for an export that it is writing until `until_us`.
    pub fn pause_export(&mut self, arn: &str, until_us: i64) {
        if let Some(export) = self.export_mut(arn) {
            export.due_us = until_us;
        }
        self.exports_paused.insert((until_us, arn.to_owned()));
    }

    /// Returns the ARN of the next export whose pause is over. `now_us` is as for [`Service::apply`].
    pub fn next_resumed_export(&mut self, now_us: i64) -> Option<String> {
        let now_us = self.advance_to(now_us);
        pop_due(&mut self.exports_paused, now_us)
    }

    /// The first instant after `now_us` at which an export has a further stage.
    pub fn next_export_stage_us(&self, now_us: i64) -> Option<i64> {
        let queued = self.exports_running.iter().chain(&self.exports_paused);
        queued.map(|(due_us, _)| *due_us).filter(|it| *it > now_us).min()
    }

    /// Keeps new exports from receiving these ids. Ids are derived from the seed and the clock, so a service that is
    /// restarted with the same clock time would otherwise overwrite the files of its earlier exports.
    pub fn reserve_export_ids(&mut self, ids: impl IntoIterator<Item = String>) {
        self.reserved_export_ids.extend(ids);
    }

    /// Returns the oldest export whose `_started` marker has to be written. Each export is returned once, and is
    /// available immediately after its request.
    pub fn next_begun_export(&mut self) -> Option<BegunExport> {
        loop {
            let arn = self.exports_awaiting_start_marker.pop_front()?;
            // The marker is the first write that a bucket denies.
            let is_denied = |it: &&mut Export| it.pending_failure == Some(Failure::access_denied());
            let Some(export) = self.export_mut(&arn).filter(|it| !is_denied(it)) else {
                continue;
            };
            return Some(BegunExport {
                bucket: export.request.s3_bucket.clone(),
                bucket_owner: export.request.s3_bucket_owner.clone(),
                started: export.layout().started(),
                arn,
            });
        }
    }

    /// Reports the result of writing `_started`. After a failure the export stays IN_PROGRESS until it is due and then
    /// becomes FAILED. Only the first failure is kept.
    pub fn export_begun(&mut self, arn: &str, write_result: Result<(), Failure>) {
        if let (Some(export), Err(failure)) = (self.export_mut(arn), write_result)
            && export.stage == ExportStage::Running
        {
            export.pending_failure.get_or_insert(failure);
        }
    }

    /// Queues the `_started` marker if the host provides S3 buckets.
    pub(crate) fn queue_start_marker(&mut self, arn: &str) {
        if self.buckets == Buckets::Served {
            self.exports_awaiting_start_marker.push_back(arn.to_owned());
        }
    }

    /// Returns the next export to write. Each is returned once, and stays IN_PROGRESS until [`Service::export_written`]
    /// is called. Always `None` with [`Buckets::Imaginary`]. `now_us` is as for [`Service::apply`].
    pub fn next_due_export(&mut self, now_us: i64) -> Option<DueExport> {
        while let Some(partial) = self.begin_due_export(now_us) {
            if let ExportProgress::Whole(due) = self.gather_export(partial, usize::MAX) {
                return Some(*due);
            }
        }
        None
    }

    /// Like [`Service::next_due_export`], but [`Service::gather_export`] then collects the records in steps. Other
    /// requests may run between the steps without affecting the export.
    pub fn begin_due_export(&mut self, now_us: i64) -> Option<PartialExport> {
        self.advance_to(now_us);
        if self.buckets == Buckets::Imaginary {
            return None;
        }
        loop {
            let arn = self.take_due_export()?;
            if self.postpone_failure(&arn) || self.apply_pending_failure(&arn) {
                continue;
            }
            if let Some(export) = self.export_mut(&arn) {
                return Some(PartialExport { records: Records::empty_for(export), last_key: None, arn });
            }
        }
    }

    /// Collects the records of about `keys_max` more keys.
    pub fn gather_export(&mut self, mut partial: PartialExport, keys_max: usize) -> ExportProgress {
        if let Some(owner) = owner_of(&partial.arn) {
            self.apply_due_changes(&owner);
        }
        let Some(export) = find_pinned_export(&self.tenants, &partial.arn) else {
            return ExportProgress::Gone;
        };
        let store = self.storage.store(export.store);
        let (records, start_after) = (&mut partial.records, partial.last_key.as_ref());
        partial.last_key = records.collect_page(export, store, start_after, keys_max);
        if partial.last_key.is_some() {
            return ExportProgress::Part(partial);
        }
        self.storage.unpin(export.store, export.content.pin());
        let totals = partial.records.export_totals(export);
        let indents_ion = self.choices.indents_ion();
        let Some(export) = self.export_mut(&partial.arn) else {
            return ExportProgress::Gone;
        };
        export.stage = ExportStage::Writing(totals);
        ExportProgress::Whole(Box::new(DueExport {
            description: export.describe_completed(totals),
            key: export.schema.clone(),
            indents_ion,
            stages: export.stages,
            records: partial.records,
        }))
    }

    /// Marks an export as COMPLETED or FAILED. The call is ignored unless the export is being written, because both
    /// statuses are final (LIFECYCLE-007).
    pub fn export_written(&mut self, arn: &str, write_result: Result<(), Failure>) {
        let Some(export) = self.export_mut(arn) else {
            return;
        };
        if let ExportStage::Writing(totals) = export.stage {
            export.stage = match write_result {
                Ok(()) => ExportStage::Completed(totals),
                Err(failure) => ExportStage::Failed(failure),
            };
        }
    }

    /// Completes due exports when there is no host to write them.
    pub(crate) fn complete_exports_without_host(&mut self) {
        if self.buckets == Buckets::Served {
            return;
        }
        while let Some(arn) = self.take_due_export() {
            if !self.apply_pending_failure(&arn)
                && let Some(records) = self.take_records(&arn)
                && let Some(export) = self.export_mut(&arn)
            {
                export.stage = ExportStage::Completed(records.export_totals(export));
            }
        }
    }

    /// Dequeues the ARN of the next due export.
    fn take_due_export(&mut self) -> Option<String> {
        let now_us = self.commit_position().instant_us;
        pop_due(&mut self.exports_running, now_us)
    }

    /// Queues an export again for its end, if it is going to fail and that is still ahead. Returns whether it did.
    fn postpone_failure(&mut self, arn: &str) -> bool {
        let now_us = self.commit_position().instant_us;
        let is_early = |it: &&mut Export| it.pending_failure.is_some() && now_us < it.stages.ends_us;
        let Some(export) = self.export_mut(arn).filter(is_early) else {
            return false;
        };
        let ends_us = export.stages.ends_us;
        export.due_us = ends_us;
        self.exports_running.insert((ends_us, arn.to_owned()));
        true
    }

    /// Fails the export and unpins its data if a failure is pending. Returns whether it did.
    fn apply_pending_failure(&mut self, arn: &str) -> bool {
        let tenant = owner_of(arn).and_then(|owner| self.tenants.get_mut(&owner));
        let export = tenant.and_then(|tenant| tenant.exports.get_mut(arn));
        if let Some(export) = export
            && let Some(pending_failure) = export.pending_failure.take()
        {
            self.storage.unpin(export.store, export.content.pin());
            export.stage = ExportStage::Failed(pending_failure);
            return true;
        }
        false
    }

    /// Collects all records of an export and unpins its data.
    fn take_records(&mut self, arn: &str) -> Option<Records> {
        self.apply_due_changes(&owner_of(arn)?);
        let export = find_pinned_export(&self.tenants, arn)?;
        let records = Records::collect(export, self.storage.store(export.store));
        self.storage.unpin(export.store, export.content.pin());
        Some(records)
    }

    fn export_mut(&mut self, arn: &str) -> Option<&mut Export> {
        self.tenants.get_mut(&owner_of(arn)?)?.exports.get_mut(arn)
    }
}

/// Finds an export whose data is still pinned.
fn find_pinned_export<'s>(tenants: &'s BTreeMap<Caller, Tenant>, arn: &str) -> Option<&'s Export> {
    let export = tenants.get(&owner_of(arn)?)?.exports.get(arn)?;
    Some(export).filter(|export| export.is_content_pinned())
}
