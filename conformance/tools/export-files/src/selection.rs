//! Chooses the exports to verify, where a location holds several.
//!
//! A *chain* is one full export with its incremental exports. If there are several full exports, `--max-age` selects
//! the newest chain. Without it, or if `--against` is an export, the user has to name the full export to begin with. If
//! a prefix has an export of its own, the exports in deeper folders are only named in a note.

use lookback_command::{CommandError, counted};
use lookback_formats::manifest::{ExportKind, Summary};

use crate::finding::Findings;
use crate::manifests::{STARTED_MARKER, SUMMARY_MANIFEST, join_path};
use crate::objects::Objects;
use crate::{currency, locate, reformatted};

/// Which exports to select.
#[derive(Clone, Copy, PartialEq)]
pub enum Selection {
    /// The only full export, and all incremental ones.
    Chain,
    /// Like `Chain`. Of several full exports, the newest one, and the incremental ones that end after it.
    NewestChain,
    /// All incremental exports.
    Incrementals,
    /// Exactly one export is expected, so several are an error.
    Single,
}

/// An export whose summary can be read.
struct Listed {
    folder: String,
    kind: ExportKind,
    summary: Summary,
}

/// The export folders at one location, by what they hold.
pub struct Inventory<'i> {
    objects: &'i Objects,
    location: &'i str,
    folders: &'i [String],
    full: Vec<Listed>,
    incremental: Vec<Listed>,
    /// The folders whose summary is missing or damaged. They stay in a chain, where they become findings.
    damaged: Vec<String>,
    /// The locations of the exports that have written only their `_started` marker.
    pub unfinished: Vec<String>,
}

impl<'i> Inventory<'i> {
    /// Reads the summaries in the `folders` that were found at `location`.
    pub fn read(objects: &'i Objects, location: &'i str, folders: &'i [String]) -> Result<Self, CommandError> {
        let mut inventory = Self {
            objects,
            location,
            folders,
            full: Vec::new(),
            incremental: Vec::new(),
            damaged: Vec::new(),
            unfinished: Vec::new(),
        };
        for folder in folders {
            let bytes = objects.read_manifest(&join_path(folder, SUMMARY_MANIFEST))?;
            let marker = [join_path(folder, STARTED_MARKER)];
            if bytes.is_none() && objects.list(folder)?.into_keys().eq(marker) {
                inventory.unfinished.push(objects.shown(folder));
                continue;
            }
            let listed = bytes.and_then(|bytes| {
                let summary = Summary::salvage(&reformatted::compact(&bytes, false)).content?;
                Some(Listed { folder: folder.clone(), kind: summary.kind().ok()?, summary })
            });
            match listed {
                Some(it) if it.kind.is_incremental() => inventory.incremental.push(it),
                Some(it) => inventory.full.push(it),
                None => inventory.damaged.push(folder.clone()),
            }
        }
        Ok(inventory)
    }

    /// The folders that `selection` asks for, the full export first.
    pub fn select(&self, selection: Selection, findings: &Findings) -> Result<Vec<String>, CommandError> {
        let ambiguous = || locate::ambiguous(self.objects, self.location, self.folders);
        let incremental = self.incremental.iter().map(|it| &it.folder);
        let mut rest = Vec::from_iter(incremental.chain(&self.damaged).cloned());
        match (selection, self.full.as_slice()) {
            (Selection::Single, _) => Err(ambiguous()),
            (Selection::Incrementals, _) if rest.is_empty() => Err(ambiguous()),
            (Selection::Incrementals, _) => Ok(rest),
            (_, []) if self.incremental.is_empty() => Err(ambiguous()),
            (_, []) => {
                let damaged = self.damaged.first().map(|it| self.objects.shown(it));
                Err(no_full_export(self.location, self.incremental.len(), damaged))
            }
            (_, [full]) => {
                rest.insert(0, full.folder.clone());
                Ok(rest)
            }
            (Selection::Chain, _) => Err(ambiguous()),
            (Selection::NewestChain, _) => self.newest_chain(findings),
        }
    }

    fn newest_chain(&self, findings: &Findings) -> Result<Vec<String>, CommandError> {
        let newest = self.full.iter().max_by_key(|it| (it.kind.ends(), it.summary.start_time));
        let newest = newest.ok_or_else(|| locate::not_found(self.location))?;
        // One table's recent export would hide that those of another have stopped.
        let (table, mut all) = (&newest.summary.table_arn, self.full.iter().chain(&self.incremental));
        if let Some(other) = all.find(|it| it.summary.table_arn != *table) {
            return Err(CommandError(format!(
                "{}: there are exports of {table} and of {} here; give a prefix with those of one table",
                self.location, other.summary.table_arn
            )));
        }
        findings.note(format!(
            "{} is the newest of {}; the exports before it were not checked",
            self.objects.shown(&newest.folder),
            counted(self.full.len(), "full export")
        ));
        let later = self.incremental.iter();
        let later = later.filter(|it| it.kind.ends() > newest.kind.ends());
        // A damaged export that began after the time of the chosen one may be the newest.
        let maybe_later = self
            .damaged
            .iter()
            .filter(|folder| currency::start_time(folder).is_none_or(|start| start >= newest.kind.ends()));
        let chain = std::iter::once(newest).chain(later).map(|it| &it.folder);
        Ok(chain.chain(maybe_later).cloned().collect())
    }
}

/// The error for a chain without a full export. `damaged` is the location of an export of unknown type.
pub fn no_full_export(location: &str, incremental_count: usize, damaged: Option<String>) -> CommandError {
    let exception = damaged.map(|it| format!(" (unless it is {it}, whose {SUMMARY_MANIFEST} is missing or damaged)"));
    CommandError(format!(
        "{location}: there is no full export here{}, and {} cannot bring back the table; make a full export, or name one and \
         give this location by --incremental. To check an incremental export by itself, name its folder",
        exception.unwrap_or_default(),
        counted(incremental_count, "incremental export")
    ))
}
