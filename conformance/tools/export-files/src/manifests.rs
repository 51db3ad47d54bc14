//! Reads and checks the manifests of an export, and compares them with the files that exist.

mod bare;

use std::collections::{BTreeMap, BTreeSet};

use lookback_formats::manifest::{ExportKind, FileEntry, Salvaged, Summary, UNKNOWN_COUNT, View};
use lookback_formats::verify::{entry_faults, summary_faults};
use lookback_formats::{Format, Md5};
use lookback_protocol::export::ExportLayout;

use super::finding::{Check, Finding, Findings};
use super::objects::{ListedFile, Objects};
use crate::{locate, reformatted};
pub(crate) use bare::data_file_format;
use lookback_command::CommandError;

/// The manifest that describes the export as a whole.
pub(crate) const SUMMARY_MANIFEST: &str = "manifest-summary.json";
/// The manifest that lists the data files.
const FILES: &str = "manifest-files.json";
/// The empty marker file that DynamoDB writes when an export starts.
pub(crate) const STARTED_MARKER: &str = "_started";
/// The files of an export other than data files (EXPORT-FORMAT-002).
const METADATA_FILES: [&str; 5] =
    [STARTED_MARKER, SUMMARY_MANIFEST, "manifest-summary.md5", FILES, "manifest-files.md5"];

/// An export whose manifests could be read.
#[derive(Clone, Debug)]
pub struct Export {
    /// The index of the export in the report.
    pub number: usize,
    /// Access to its files.
    pub objects: Objects,
    /// Its folder, as a path of the store.
    pub folder: String,
    /// The content of manifest-summary.json.
    pub summary: Summary,
    /// Full or incremental, with the times.
    pub kind: ExportKind,
    /// The record format.
    pub format: Format,
    /// Its data files.
    pub files: Vec<DataFile>,
}

impl Export {
    pub(crate) fn has_only_new_images(&self) -> bool {
        matches!(self.kind, ExportKind::Incremental { view, .. } if view == View::NewImage)
    }

    /// Its folder, for messages.
    pub(crate) fn location(&self) -> String {
        self.objects.shown(&self.folder)
    }
}

/// A data file of an export.
#[derive(Clone, Debug)]
pub struct DataFile {
    /// Its path in the store.
    pub path: String,
    /// Its location, for messages.
    pub shown: String,
    /// Its entry in manifest-files.json.
    pub entry: FileEntry,
    /// Its entry in the store's listing, or `None` if the file is missing.
    pub listed: Option<ListedFile>,
}

/// Finds and reads the manifests of an export. Returns `None`, after adding findings, if they are unusable. `number` is
/// the export's index in the report.
///
/// # Errors
/// There is not exactly one export at the location, or reading fails.
pub fn load(
    number: usize,
    objects: Objects,
    location: &str,
    findings: &Findings,
) -> Result<Option<Export>, CommandError> {
    load_for(Purpose::Verification, number, objects, location, findings)
}

/// What an export is loaded for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Verification,
    /// The items are compared with another input. A full export is then loaded even if its manifests are unusable.
    Comparison,
}

/// Like [`load`], with a [`Purpose`] that decides what happens if the manifests are unusable.
pub(crate) fn load_for(
    purpose: Purpose,
    number: usize,
    objects: Objects,
    location: &str,
    findings: &Findings,
) -> Result<Option<Export>, CommandError> {
    let folder = locate::find(&objects, location, findings)?.ok_or_else(|| locate::not_found(location))?;
    let loader =
        ManifestLoader { number, objects: &objects, folder: &folder, findings, listed: objects.list(&folder)? };
    if let Some(export) = loader.load_bare()? {
        return Ok(Some(export));
    }
    let without_manifests = || match purpose {
        Purpose::Verification => Ok(None),
        Purpose::Comparison => loader.load_despite_manifests(),
    };
    let Some((summary, files)) = loader.read_manifests()? else {
        return without_manifests();
    };
    let (Ok(kind), Some(format)) = (summary.kind(), Format::from_name(&summary.output_format)) else {
        return without_manifests();
    };
    let files = loader.data_files(&summary, kind, format, files)?;
    Ok(Some(Export { number, folder: folder.clone(), objects, summary, kind, format, files }))
}

pub(crate) fn join_path(folder: &str, name: &str) -> String {
    if folder.is_empty() { name.to_owned() } else { format!("{folder}/{name}") }
}

/// Whether a file is hidden or file manager metadata, such as `.DS_Store`.
fn is_desktop_metadata(name: &str) -> bool {
    let name = name.rsplit('/').next().unwrap_or(name);
    name.starts_with('.') || matches!(name, "Thumbs.db" | "desktop.ini")
}

/// A line of manifest-files.json, and whether all its fields could be read.
type Entry = (FileEntry, bool);

struct ManifestLoader<'l> {
    /// The index of the export in the report.
    number: usize,
    objects: &'l Objects,
    folder: &'l str,
    findings: &'l Findings,
    /// The files that exist in the export's folder, by path.
    listed: BTreeMap<String, ListedFile>,
}

impl ManifestLoader<'_> {
    fn path(&self, name: &str) -> String {
        join_path(self.folder, name)
    }

    fn add_finding(&self, name: &str, line: Option<u64>, check: Check, message: String) {
        let object = self.objects.shown(&self.path(name));
        let finding = Finding::of_layout(self.number, 0, object, message);
        self.findings.add(Finding { line, check, ..finding });
    }

    /// Reads a manifest, undoes any reformatting, and verifies it against its checksum file. A wrong checksum adds a
    /// finding and a missing one a note; the content is returned in both cases. A missing manifest adds a finding and
    /// gives `None`.
    fn read_verified(&self, name: &str) -> Result<Option<bytes::Bytes>, CommandError> {
        let Some(bytes) = self.objects.read_manifest(&self.path(name))? else {
            self.add_finding(name, None, Check::Layout, "is missing".to_owned());
            return Ok(None);
        };
        let stem = name.strip_suffix(".json").unwrap_or(name);
        let md5_name = format!("{stem}.md5");
        // AWS documents the suffix .checksum; the service has been seen to write .md5 (EXPORT-FORMAT-003).
        let checksum_file = match self.objects.read_manifest(&self.path(&md5_name))? {
            Some(checksum_file) => Some(checksum_file),
            None => self.objects.read_manifest(&self.path(&format!("{stem}.checksum")))?,
        };
        let (manifest_location, is_json_lines) = (self.objects.shown(&self.path(name)), name == FILES);
        let Some(checksum_file) = checksum_file else {
            self.findings.note(format!("{md5_name} is missing: {manifest_location} is checked by its content alone"));
            return Ok(Some(reformatted::compact(&bytes, is_json_lines).into()));
        };
        let text = String::from_utf8_lossy(&checksum_file);
        let expected_md5 = Md5::from_base64(text.trim_start_matches('\u{feff}'));
        let md5 = Md5::of(&bytes);
        if expected_md5 == Some(md5) {
            return Ok(Some(bytes));
        }
        if let Some(original) = expected_md5.and_then(|md5| reformatted::recover_original(&bytes, is_json_lines, md5)) {
            let cause = reformatted::describe_change(&bytes, &original);
            self.findings
                .note(format!("{manifest_location} was reformatted ({cause}); with that undone its MD5 is right"));
            return Ok(Some(original.into()));
        }
        let message = format!(
            "says {:?}, and the MD5 of {name} is {}: one of the two files was changed, and undoing a reformatting does not help",
            text.trim(),
            md5.to_base64()
        );
        self.add_finding(&md5_name, None, Check::Checksum, message);
        Ok(Some(reformatted::compact(&bytes, is_json_lines).into()))
    }

    fn read_manifests(&self) -> Result<Option<(Summary, Vec<Entry>)>, CommandError> {
        // A missing `_started` is fine: it may be deleted once the export has begun.
        if let Some(started) = self.listed.get(&self.path(STARTED_MARKER))
            && started.size > 0
        {
            let message = format!("has {} bytes, and should be empty", started.size);
            self.add_finding(STARTED_MARKER, None, Check::Layout, message);
        }
        let summary = self.read_verified(SUMMARY_MANIFEST)?;
        let files = self.read_verified(FILES)?;
        let (Some(summary), Some(files)) = (summary, files) else {
            return Ok(None);
        };
        let Salvaged { content: summary, mut faults } = Summary::salvage(&summary);
        // `salvage` puts a placeholder into each invalid field, which would fail the checks between fields too.
        match &summary {
            Some(summary) if faults.is_empty() => faults = summary_faults(summary),
            Some(summary) => faults.extend(summary.kind().err()),
            None => {}
        }
        for fault in faults {
            self.add_finding(SUMMARY_MANIFEST, None, Check::Manifest, fault);
        }
        let entries = (1..).zip(FileEntry::salvage_all(&files));
        let entries = Vec::from_iter(entries.map(|(line, entry)| {
            for fault in &entry.faults {
                self.add_finding(FILES, Some(line), Check::Manifest, fault.clone());
            }
            Some((entry.content?, entry.faults.is_empty()))
        }));
        Ok(summary.zip(entries.into_iter().collect()))
    }

    /// Matches the entries of manifest-files.json with the data files that exist.
    fn data_files(
        &self,
        summary: &Summary,
        kind: ExportKind,
        format: Format,
        entries: Vec<Entry>,
    ) -> Result<Vec<DataFile>, CommandError> {
        let id = summary.export_arn.rsplit('/').next().unwrap_or_default();
        let layout = ExportLayout::new(summary.s3_prefix.as_deref(), id, kind.is_incremental());
        let s3_key_prefix = layout.data_file("");
        let folder = self.data_folder(kind);
        let mut existing = self.listed.clone();
        if kind.is_incremental() {
            existing.extend(self.objects.list(&folder)?);
        }
        let mut manifest_keys = BTreeSet::new();
        let mut files = Vec::new();
        for (entry_index, (entry, is_whole)) in entries.into_iter().enumerate() {
            let line = Some(entry_index as u64 + 1);
            let report = |check, message| self.add_finding(FILES, line, check, message);
            if is_whole && !id.is_empty() {
                for fault in entry_faults(&entry, &layout, format) {
                    report(Check::Manifest, fault);
                }
            }
            if !manifest_keys.insert(entry.data_file_s3_key.clone()) {
                let message = format!("{} is listed twice", entry.data_file_s3_key);
                report(Check::Manifest, message);
                continue;
            }
            // A copy may have a different prefix than the original, but keeps the file names.
            let name = entry.data_file_s3_key.strip_prefix(&s3_key_prefix);
            let name = name.or_else(|| entry.data_file_s3_key.rsplit('/').next());
            let path = self.data_path(&folder, name.unwrap_or_default(), &existing);
            let listed = existing.get(&path).cloned();
            let shown = self.objects.shown(&path);
            // The object's ETag is not compared: it depends on how a copy was uploaded.
            if listed.is_none() {
                self.report_missing(entry_index + 1, &shown);
            }
            files.push(DataFile { path, shown, entry, listed });
        }
        let items = files.iter().map(|file| u128::from(file.entry.item_count));
        let items: u128 = items.sum();
        let mut counts = files.iter().map(|file| file.entry.item_count);
        let are_known = summary.item_count != UNKNOWN_COUNT && counts.all(|it| it != UNKNOWN_COUNT);
        if are_known && items != u128::from(summary.item_count) {
            self.report_total(items, summary.item_count);
        }
        if !kind.is_incremental() {
            self.check_unlisted_files(&files);
        }
        Ok(files)
    }

    /// Finds a data file, with or without `.gz`: in the `usual` data folder or, as a downloaded copy may have it, in
    /// the export's folder or its `data` subfolder.
    fn data_path(&self, usual: &str, name: &str, existing: &BTreeMap<String, ListedFile>) -> String {
        let folders = [usual, &self.path("data"), self.folder];
        for name in [name, name.trim_end_matches(".gz")] {
            let Some(folder) = folders.iter().find(|folder| existing.contains_key(&join_path(folder, name))) else {
                continue;
            };
            if *folder != usual {
                let (found, usual) = (self.objects.shown(folder), self.objects.shown(usual));
                self.findings.note(format!("data files were found in {found} instead of {usual}"));
            }
            return join_path(folder, name);
        }
        join_path(usual, name)
    }

    /// Reports that the data files have `listed` items together, and the summary another number.
    fn report_total(&self, listed: u128, stated: u64) {
        if listed < u128::from(stated) {
            self.findings.mark_unread(self.number, None);
        }
        let message = format!("itemCount is {stated}, and those of {FILES} are {listed} together");
        self.add_finding(SUMMARY_MANIFEST, None, Check::Count, message);
    }

    /// Reports a missing data file. `order` is its 1-based position in manifest-files.json.
    fn report_missing(&self, order: usize, location: &str) {
        self.findings.mark_unread(self.number, None);
        let what = format!("is missing, and {FILES} lists it");
        self.findings.add(Finding::of_layout(self.number, order, location.to_owned(), what));
    }

    /// The folder of the data files: inside a full export's folder, beside an incremental one's (EXPORT-FORMAT-005,
    /// -006).
    fn data_folder(&self, kind: ExportKind) -> String {
        let parent_folder = if kind.is_incremental() {
            self.folder.rsplit_once('/').map_or("", |(parent, _)| parent)
        } else {
            self.folder
        };
        join_path(parent_folder, "data")
    }

    /// Reports files that the manifests do not list. An unlisted data file is a finding, since an import of `data/`
    /// would read it; other files only get a note.
    fn check_unlisted_files(&self, files: &[DataFile]) {
        let known: BTreeSet<&str> = files.iter().map(|file| file.path.trim_end_matches(".gz")).collect();
        let mut ignored = Vec::new();
        for (path, listed) in &self.listed {
            let name = path.strip_prefix(&format!("{}/", self.folder));
            let name = name.unwrap_or(path);
            let is_metadata = METADATA_FILES.contains(&name) || name.ends_with(".checksum");
            if is_metadata || is_desktop_metadata(name) || known.contains(path.trim_end_matches(".gz")) {
                continue;
            }
            if name.starts_with("data/") && [".gz", ".json", ".ion"].iter().any(|end| name.ends_with(end)) {
                self.findings.mark_unread(self.number, None);
                let message = format!("is not listed in {FILES}");
                self.add_finding(name, None, Check::Layout, message);
            } else if listed.size > 0 {
                // The note leaves out empty objects, which are S3's folder markers.
                ignored.push(name);
            }
        }
        if let Some(first) = ignored.first() {
            let (count, folder) = (ignored.len(), self.objects.shown(self.folder));
            self.findings.note(format!(
                "files in {folder} that are no part of the export were ignored: {count}, such as {first:?}"
            ));
        }
    }
}
