//! Resolves the locations that the user gave into exports and live tables.

use lookback_command::CommandError;
use tokio::runtime::Handle;

use crate::compared_inputs::{ComparedInputs, LiveTable};
use crate::finding::Findings;
use crate::manifests::{self, Export, Purpose};
use crate::objects::Objects;
use crate::place::ExportLocation;
use crate::selection::{Inventory, Selection, no_full_export};
use crate::{Extras, Options, currency, locate};

/// Resolves locations to exports and live tables, and reads the exports' manifests.
pub struct Loader<'l> {
    pub options: &'l Options,
    /// Supplies the live tables and the S3 credentials.
    pub extras: &'l Extras,
    pub runtime: &'l Handle,
    pub findings: &'l Findings,
}

/// The exports that were found at a location. Each `Objects` points at the folder of one export.
struct Found {
    exports: Vec<Objects>,
    /// The locations of the exports that have written only their `_started` marker.
    unfinished: Vec<String>,
    /// Whether the location is a parent folder of the exports, rather than the folder of one export.
    is_prefix: bool,
}

impl Loader<'_> {
    /// Loads all inputs that the options name. If any export's manifests are unusable, the inner error lists the
    /// locations of all exports.
    pub fn load_all(&self) -> Result<Result<ComparedInputs, Vec<String>>, CommandError> {
        let (export, against) = (&self.options.export, &self.options.against);
        let incrementals = &self.options.incrementals;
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
        // The export of `--against` may itself be the newest full export, so the user then has to name the first one.
        let is_against_export = against.is_some() && inputs.last_table.is_none();
        let chain = match self.extras.end_min {
            Some(_) if !is_against_export => Selection::NewestChain,
            _ => Selection::Chain,
        };
        let first = inputs.first_table.is_none().then_some((export, chain));
        let last = against.iter().filter(|_| is_against_export).map(|name| (name, Selection::Single));
        let (mut locations, mut unfinished) = (Vec::new(), Vec::new());
        let mut is_first_prefix = None;
        let between = incrementals.iter().map(|it| (it, Selection::Incrementals));
        for (name, selection) in first.into_iter().chain(between).chain(last) {
            let found = self.find_exports(name, selection)?;
            is_first_prefix.get_or_insert(found.is_prefix);
            unfinished.extend(found.unfinished);
            for objects in found.exports {
                let input_index = usize::from(inputs.first_export_index()) + locations.len();
                locations.push(objects.shown(&objects.place.folder));
                inputs.exports.extend(manifests::load_for(self.purpose(), input_index, objects, name, self.findings)?);
            }
        }
        currency::report_unfinished(&unfinished, &inputs.exports, self.findings);
        // Incremental exports cannot follow one whose time is unknown. If that is due to a defect, the report names it.
        let is_chain_broken =
            inputs.has_incremental_export() && inputs.exports.iter().any(Export::is_bare) && !self.findings.is_empty();
        if inputs.exports.len() != locations.len() || is_chain_broken {
            return Ok(Err(locations));
        }
        self.require_full_export(&inputs, is_first_prefix == Some(true))?;
        Ok(Ok(inputs))
    }

    fn purpose(&self) -> Purpose {
        match self.options.against {
            Some(_) => Purpose::Comparison,
            None => Purpose::Verification,
        }
    }

    /// The only export at a location, if its manifests are usable.
    pub fn load_single(&self, name: &str) -> Result<Option<Export>, CommandError> {
        let mut exports = self.find_exports(name, Selection::Single)?.exports;
        let objects = exports.pop().ok_or_else(|| locate::not_found(name))?;
        manifests::load(0, objects, name, self.findings)
    }

    /// The live table that a location names, if it names one.
    fn live_table(&self, name: &str) -> Option<LiveTable> {
        let scan = self.extras.tables.iter().find(|table| table.location() == name)?;
        Some(LiveTable::new(scan.clone(), self.runtime))
    }

    /// The exports at a location.
    fn find_exports(&self, name: &str, selection: Selection) -> Result<Found, CommandError> {
        for place in ExportLocation::candidates(name, &self.options.s3, self.extras)? {
            let objects = Objects { place, runtime: self.runtime.clone() };
            let mut folders = match selection {
                Selection::Single => Vec::from_iter(locate::find(&objects, name, self.findings)?),
                _ => locate::find_all(&objects, name, self.findings)?,
            };
            let mut unfinished = Vec::new();
            if folders.len() > 1 {
                let inventory = Inventory::read(&objects, name, &folders)?;
                let selected = inventory.select(selection, self.findings)?;
                (folders, unfinished) = (selected, inventory.unfinished);
            }
            if !folders.is_empty() {
                let narrowed = |folder| Objects {
                    place: ExportLocation { folder, ..objects.place.clone() },
                    runtime: self.runtime.clone(),
                };
                return Ok(Found {
                    is_prefix: !folders.contains(&objects.place.folder),
                    exports: folders.into_iter().map(narrowed).collect(),
                    unfinished,
                });
            }
        }
        Err(locate::not_found(name))
    }

    /// Rejects incremental exports that are meant to recover a table, but lack their full export. They can also be
    /// checked alone or against another incremental export, so the options decide what is meant. `is_prefix` is
    /// [`Found::is_prefix`] of the first location.
    fn require_full_export(&self, inputs: &ComparedInputs, is_prefix: bool) -> Result<(), CommandError> {
        if inputs.first_table.is_some() || inputs.has_full_export() {
            return Ok(());
        }
        let (has_age, has_more) = (self.extras.end_min.is_some(), !self.options.incrementals.is_empty());
        let is_chain = match self.options.against {
            Some(_) => inputs.last_table.is_some(),
            None if is_prefix => has_age || has_more,
            None => has_age && has_more,
        };
        if is_chain {
            return Err(no_full_export(&self.options.export, inputs.exports.len(), None));
        }
        if is_prefix && self.options.against.is_none() {
            self.findings.note(
                "there is no full export here, so the incremental one is checked by itself; with --max-age, that is an error"
                    .to_owned(),
            );
        }
        Ok(())
    }
}
