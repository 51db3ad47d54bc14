//! Resolves the locations that the user gave into exports and live tables.

use lookback_command::CommandError;
use lookback_formats::manifest::Summary;
use tokio::runtime::Handle;

use crate::compared_inputs::{ComparedInputs, LiveTable};
use crate::finding::Findings;
use crate::manifests::{self, Export, STARTED_MARKER, SUMMARY_MANIFEST, join_path};
use crate::objects::Objects;
use crate::place::ExportLocation;
use crate::{Extras, Options, currency, locate, reformatted};

/// Resolves locations to exports and live tables, and reads the exports' manifests.
pub struct Loader<'l> {
    pub options: &'l Options,
    /// Supplies the live tables and the S3 credentials.
    pub extras: &'l Extras,
    pub runtime: &'l Handle,
    pub findings: &'l Findings,
}

/// Which exports to select when a location holds several.
#[derive(Clone, Copy, PartialEq)]
enum Selection {
    /// The only full export, and all incremental ones.
    Chain,
    /// All incremental exports.
    Incrementals,
    /// Exactly one export is expected, so several are an error.
    Single,
}

impl Loader<'_> {
    /// Loads all inputs that the options name. If any export's manifests are unusable, the inner error lists the locations of
    /// all exports.
    pub fn load_all(&self) -> Result<Result<ComparedInputs, Vec<String>>, CommandError> {
        let Options {
            export,
            incrementals,
            against,
            ..
        } = self.options;
        let mut inputs = ComparedInputs {
            first_table: self.live_table(export),
            last_table: against.as_ref().and_then(|name| self.live_table(name)),
            ..ComparedInputs::default()
        };
        if inputs.first_table.is_some() && (against.is_none() || !incrementals.is_empty()) {
            return Err(CommandError(format!(
                "{export} is a table: compare it with a full export or another table by --against, without --incremental"
            )));
        }
        let first = inputs
            .first_table
            .is_none()
            .then_some((export, Selection::Chain));
        let last = against
            .iter()
            .filter(|_| inputs.last_table.is_none())
            .map(|name| (name, Selection::Single));
        let (mut locations, mut unfinished) = (Vec::new(), Vec::new());
        for (name, selection) in first
            .into_iter()
            .chain(
                incrementals
                    .iter()
                    .map(|name| (name, Selection::Incrementals)),
            )
            .chain(last)
        {
            for objects in self.find_exports(name, selection, &mut unfinished)? {
                let input_index = usize::from(inputs.first_export_index()) + locations.len();
                locations.push(objects.shown(&objects.place.folder));
                inputs
                    .exports
                    .extend(manifests::load(input_index, objects, name, self.findings)?);
            }
        }
        currency::report_unfinished(&unfinished, &inputs.exports, self.findings);
        Ok(if inputs.exports.len() == locations.len() {
            Ok(inputs)
        } else {
            Err(locations)
        })
    }

    /// The only export at a location, if its manifests are usable.
    pub fn load_single(&self, name: &str) -> Result<Option<Export>, CommandError> {
        let objects = self
            .find_exports(name, Selection::Single, &mut Vec::new())?
            .pop()
            .ok_or_else(|| locate::not_found(name))?;
        manifests::load(0, objects, name, self.findings)
    }

    /// The live table that a location names, if it names one.
    fn live_table(&self, name: &str) -> Option<LiveTable> {
        let scan = self
            .extras
            .tables
            .iter()
            .find(|table| table.location() == name)?;
        Some(LiveTable::new(scan.clone(), self.runtime))
    }

    /// The exports at a location, each narrowed to its own folder. Those of a chain that have only begun go to `unfinished`.
    fn find_exports(
        &self,
        name: &str,
        selection: Selection,
        unfinished: &mut Vec<String>,
    ) -> Result<Vec<Objects>, CommandError> {
        for place in ExportLocation::candidates(name, &self.options.s3, self.extras)? {
            let objects = Objects {
                place,
                runtime: self.runtime.clone(),
            };
            let mut folders = match selection {
                Selection::Single => Vec::from_iter(locate::find(&objects, name)?),
                Selection::Chain | Selection::Incrementals => locate::find_all(&objects, name)?,
            };
            if folders.len() > 1 {
                folders = self
                    .select_folders(&objects, &folders, selection, unfinished)?
                    .ok_or_else(|| locate::ambiguous(&objects, name, &folders))?;
            }
            if !folders.is_empty() {
                let narrowed = |folder| Objects {
                    place: ExportLocation {
                        folder,
                        ..objects.place.clone()
                    },
                    runtime: self.runtime.clone(),
                };
                return Ok(folders.into_iter().map(narrowed).collect());
            }
        }
        Err(locate::not_found(name))
    }

    /// The export folders that `selection` asks for, the full export first. `None` if there is no incremental export, or if a
    /// full export is needed and there is not exactly one.
    fn select_folders(
        &self,
        objects: &Objects,
        folders: &[String],
        selection: Selection,
        unfinished: &mut Vec<String>,
    ) -> Result<Option<Vec<String>>, CommandError> {
        let (mut full, mut incremental) = (Vec::new(), Vec::new());
        for folder in folders {
            let bytes = objects.read_manifest(&join_path(folder, SUMMARY_MANIFEST))?;
            if bytes.is_none()
                && objects
                    .list(folder)?
                    .into_keys()
                    .eq([join_path(folder, STARTED_MARKER)])
            {
                unfinished.push(objects.shown(folder));
                continue;
            }
            // An export with a damaged summary stays in the chain, where it becomes a finding.
            match bytes.and_then(|bytes| {
                Summary::read(&reformatted::compact(&bytes, false))
                    .ok()?
                    .kind()
                    .ok()
            }) {
                Some(kind) if !kind.is_incremental() => full.push(folder.clone()),
                _ => incremental.push(folder.clone()),
            }
        }
        Ok(match selection {
            _ if incremental.is_empty() => None,
            Selection::Incrementals => Some(incremental),
            _ => (full.len() == 1).then(|| [full, incremental].concat()),
        })
    }
}
