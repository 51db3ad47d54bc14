//! Finds the exports at or below a location.

use std::collections::VecDeque;

use lookback_command::CommandError;

use crate::finding::Findings;
use crate::manifests::{STARTED_MARKER, SUMMARY_MANIFEST, data_file_format, join_path};
use crate::objects::Objects;

/// How many exports the error for an ambiguous location lists.
const LISTED_EXPORTS_MAX: usize = 10;
/// The maximum number of exports at one location.
const EXPORTS_MAX: usize = 10_000;
/// The most folders to search, since each costs three requests in S3. Every export found raises the limit by three.
const FOLDERS_MAX: usize = 1_000;
/// The most deeper folders to search just to name, in a note, the exports that were skipped.
const DEEPER_FOLDERS_MAX: usize = 100;

/// The folder of the only export at or below the location, if there is one. Several exports are an error.
pub fn find(objects: &Objects, location: &str, findings: &Findings) -> Result<Option<String>, CommandError> {
    let mut exports = search(objects, location, LISTED_EXPORTS_MAX, findings)?;
    match exports.len() {
        0 | 1 => Ok(exports.pop()),
        _ => Err(ambiguous(objects, location, &exports)),
    }
}

/// The folders of the exports at or below the location. If there are exports directly under it, deeper exports are
/// skipped and named in a note.
pub fn find_all(objects: &Objects, location: &str, findings: &Findings) -> Result<Vec<String>, CommandError> {
    let exports = search(objects, location, EXPORTS_MAX, findings)?;
    if exports.len() > EXPORTS_MAX {
        return Err(CommandError(format!(
            "{location}: there are more than {EXPORTS_MAX} exports here; give a narrower prefix"
        )));
    }
    Ok(exports)
}

/// Searches breadth first for export folders. Stops after finding more than `exports_max`.
fn search(
    objects: &Objects,
    location: &str,
    exports_max: usize,
    findings: &Findings,
) -> Result<Vec<String>, CommandError> {
    let mut exports = Vec::new();
    let mut queue = VecDeque::from([(objects.place.folder.clone(), 0)]);
    let (mut folders_searched, mut has_direct_export) = (0, false);
    let (mut deeper, mut named_as_exports) = (VecDeque::new(), Vec::new());
    while let Some((folder, depth)) = queue.pop_front() {
        // An export directly under the given prefix takes precedence over deeper ones.
        if has_direct_export && depth > 1 {
            deeper.push_back(folder);
            continue;
        }
        if exports.len() > exports_max {
            break;
        }
        folders_searched += 1;
        if folders_searched > FOLDERS_MAX + 3 * exports.len() && depth > 1 {
            return Err(CommandError(format!(
                "{location}: there are more than {FOLDERS_MAX} folders to search; give the folder AWSDynamoDB/<export id>"
            )));
        }
        if is_export(objects, &folder)? {
            has_direct_export |= depth <= 1;
            exports.push(folder);
            continue;
        }
        let links = objects.broken_links(&folder);
        for link in links.iter().take(LISTED_EXPORTS_MAX) {
            findings
                .unverified(&format!("{link} is a broken link, and may have led to an export; repair or remove it"));
        }
        if folder.rsplit('/').next() == Some("AWSDynamoDB") {
            let children = objects.children(&folder)?.into_iter();
            named_as_exports.extend(children.filter(|it| has_export_id(it)));
        }
        for child in subfolders(objects, &folder)? {
            // DynamoDB puts exports in an `AWSDynamoDB` folder, so that is searched first and adds no depth.
            match child.rsplit('/').next() {
                Some("AWSDynamoDB") => queue.push_front((child, depth)),
                _ => queue.push_back((child, depth + 1)),
            }
        }
    }
    if exports.is_empty() && has_data_files(objects)? {
        exports.push(objects.place.folder.clone());
    }
    let is_unread = |it: &&String| {
        let is_packed_copy = || exports.iter().any(|export| it.starts_with(export.as_str()));
        exports.len() <= exports_max && !is_packed_copy() && !deeper.contains(it)
    };
    for path in named_as_exports.iter().filter(is_unread).take(LISTED_EXPORTS_MAX) {
        findings.unverified(&format!(
            "{} has the name of an export, but is no folder with {SUMMARY_MANIFEST} or {STARTED_MARKER}; restore or unpack it, or move it away",
            objects.shown(path)
        ));
    }
    note_deeper(objects, location, deeper, findings);
    Ok(exports)
}

fn subfolders(objects: &Objects, folder: &str) -> Result<Vec<String>, CommandError> {
    let mut children = objects.folders(folder)?;
    // Keys with a leading slash appear as a child with the folder's own path.
    children.retain(|it| it != folder);
    Ok(children)
}

/// Whether a name begins as the id of an export does, such as `01795286390133-23ef7cc7`.
fn has_export_id(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or_default();
    name.split_once('-').is_some_and(|(time, _)| time.len() >= 13 && time.bytes().all(|it| it.is_ascii_digit()))
}

/// Adds a note that names the skipped exports in and below `folders`. The user may not be allowed to read those
/// folders, so an error only ends the search.
fn note_deeper(objects: &Objects, location: &str, mut folders: VecDeque<String>, findings: &Findings) {
    let mut exports = Vec::new();
    let mut search = || {
        for _ in 0..DEEPER_FOLDERS_MAX {
            let Some(folder) = folders.pop_front() else {
                break;
            };
            match is_export(objects, &folder)? {
                true => exports.push(objects.shown(&folder)),
                false => folders.extend(subfolders(objects, &folder)?),
            }
        }
        Ok::<_, CommandError>(folders.is_empty())
    };
    let is_complete = search().unwrap_or(false);
    let has_more = !is_complete || exports.len() > LISTED_EXPORTS_MAX;
    exports.truncate(LISTED_EXPORTS_MAX);
    exports.extend(has_more.then(|| "any others".to_owned()));
    if !exports.is_empty() {
        findings.note(format!(
            "{location} has an export of its own, so those in deeper folders were not checked: {}; give their folder, or add it \
             by --incremental",
            exports.join(", ")
        ));
    }
}

/// Whether the location has data files, directly or in `data`, and no other folder.
fn has_data_files(objects: &Objects) -> Result<bool, CommandError> {
    let folder = &objects.place.folder;
    let data = join_path(folder, "data");
    if objects.folders(folder)?.iter().any(|it| *it != data) {
        return Ok(false);
    }
    let mut paths = objects.list(folder)?.into_keys();
    Ok(paths.any(|path| data_file_format(&path).is_some()))
}

/// The error for a location with several exports.
pub fn ambiguous(objects: &Objects, location: &str, exports: &[String]) -> CommandError {
    let names: Vec<String> = exports.iter().take(LISTED_EXPORTS_MAX).map(|folder| objects.shown(folder)).collect();
    let more = if exports.len() > LISTED_EXPORTS_MAX { "more than " } else { "" };
    CommandError(format!("{location}: there are {more}{} exports here; give one of {}", names.len(), names.join(", ")))
}

/// The error for a location without an export.
pub fn not_found(location: &str) -> CommandError {
    CommandError(format!(
        "{location}: there is no export here; give the folder with _started and manifest-summary.json, \
         which is called AWSDynamoDB/<export id>"
    ))
}

fn is_export(objects: &Objects, folder: &str) -> Result<bool, CommandError> {
    for name in [SUMMARY_MANIFEST, STARTED_MARKER] {
        if objects.read_manifest(&join_path(folder, name))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}
