//! Mutants for recovered data. Each defect (wrong items, wrong reads, lost writes) is put into each recovery
//! *mechanism*: a kind of restore, export or import.

pub mod defects;
mod tracking;

use crate::prelude::*;
pub use tracking::damaging;

/// The recovery mechanisms.
pub const MECHANISMS: [&str; 10] = [
    "backup",
    "system-backup",
    "pitr",
    "export-json",
    "export-ion",
    "incremental-json",
    "incremental-ion",
    "import-json",
    "import-ion",
    "import-csv",
];

/// The ways in which a source table can have been created, other than by a first CreateTable.
pub const SOURCE_ORIGINS: [&str; 5] = ["backup", "system-backup", "pitr", "import-json", "re-creation"];

/// A way of corrupting recovered data.
#[derive(Clone, Copy)]
pub enum Defect {
    /// Changes the items of a Scan page or of an export. The second argument is the number of items on earlier pages.
    Items(fn(&mut Vec<Value>, usize)),
    /// Changes the response to a read, given its operation and request.
    Read(fn(&str, &Value, &mut Value)),
    /// Given a write's operation and request, returns `None` to leave it alone, `Some(None)` to drop it, or
    /// `Some(Some(request))` to apply a second request after it. Unlike the other defects, it acts on every table,
    /// whichever mechanism is selected.
    Write(fn(&str, &Value) -> Option<Option<Value>>),
}

/// A defect in one mechanism.
#[derive(Clone)]
pub struct Damage {
    pub defect_name: String,
    pub defect: Defect,
    pub mechanism: &'static str,
    /// If set, only source tables that were created in this way have the defect.
    pub source_origin: Option<&'static str>,
    /// The kind of generated data set that reveals the defect, if it needs a certain one.
    pub dataset_kind: Option<&'static str>,
}

impl Damage {
    pub fn name(&self) -> String {
        format!("data-{}-on-{}", self.defect_name, self.mechanism)
    }

    /// Each defect in each mechanism that it applies to.
    pub fn all() -> Vec<Self> {
        MECHANISMS.into_iter().flat_map(Self::all_in).collect()
    }

    fn all_in(mechanism: &'static str) -> Vec<Self> {
        let is_incremental = mechanism.starts_with("incremental");
        let is_import = mechanism.starts_with("import");
        let yields_table = !mechanism.starts_with("export") && !is_incremental;
        // What precedes an export does not depend on its format, so one format is enough.
        let has_own_source = !is_import && !mechanism.ends_with("-ion");
        let damage = |name: &str, defect| Self {
            defect_name: name.to_owned(),
            defect,
            mechanism,
            source_origin: None,
            dataset_kind: None,
        };

        let mut damages = Vec::new();
        for (name, dataset_kind, defect) in defects::all() {
            let applies = match defect {
                // CSV cannot represent binary values or nested documents.
                Defect::Items(_) => mechanism != "import-csv" || !["bytes", "documents"].contains(&dataset_kind),
                Defect::Read(_) => yields_table,
                Defect::Write(_) => has_own_source,
            };
            damages.extend(applies.then(|| Self { dataset_kind: Some(dataset_kind), ..damage(name, defect) }));
        }
        if !has_own_source {
            return damages;
        }
        damages.extend(SOURCE_ORIGINS.map(|origin| Self {
            source_origin: Some(origin),
            ..damage(&format!("loss-after-{origin}"), defects::LOSES_LAST_ITEM)
        }));
        if !is_incremental {
            let name = "items-with-a-time-to-live-are-lost";
            damages.push(damage(name, defects::LOSES_ITEMS_WITH_TTL));
        }
        damages
    }

    fn mutant(&self) -> Mutant {
        let description = match self.defect {
            Defect::Items(_) => "One kind of restore, export or import returns wrong items.",
            Defect::Read(_) => "The tables of one kind of restore or import are read wrongly.",
            Defect::Write(_) => "One kind of write has the wrong effect.",
        };
        mutant(self.name().leak(), "CONSISTENCY-001").does(description).behaves(damaging(
            self.mechanism,
            self.source_origin,
            self.defect,
        ))
    }
}

/// A defect of writes is the same mutant in every mechanism, so it is here only once.
pub(crate) fn mutants() -> Vec<Mutant> {
    let mut damages = Damage::all();
    damages.retain(|it| it.mechanism == "backup" || !matches!(it.defect, Defect::Write(_)));
    damages.iter().map(Damage::mutant).collect()
}
