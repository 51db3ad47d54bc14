//! Draws recovery programs. Item programs come straight from [`lookback_traffic::program`].

mod goals;
pub(crate) mod schedule;

use std::ops::RangeInclusive;
use std::sync::Arc;

use lookback_cases::case::error::CaseError;
use lookback_cases::case::load;
use lookback_cases::finding::RecoveryPath as Path;
use lookback_cases::program::Program;
use lookback_machine::{Feature, Goal, Origin, Script};
use lookback_traffic::recovery::{self as frozen, situation};

/// A recovery program.
#[derive(Clone, Debug)]
pub(crate) enum Drawn {
    Machine(Arc<Script>),
    /// Only `--expectations` takes these.
    Frozen(Arc<Frozen>),
}

#[derive(Debug)]
pub(crate) struct Frozen {
    pub program: frozen::Program,
    pub script: frozen::Script,
    origins: Vec<Origin>,
}

impl From<frozen::Program> for Drawn {
    fn from(program: frozen::Program) -> Self {
        let script = program.script();
        let origins = script.origins().iter().map(|it| {
            let mut origin = Origin::default();
            (origin.operation, origin.subject) = (it.step, it.subject.clone());
            (origin.clause, origin.first_read) = (it.clause, it.first_read);
            origin.path = it.path.map(|it| match it {
                situation::Path::Backup => Path::Backup,
                situation::Path::SystemBackup => Path::SystemBackup,
                situation::Path::PointInTime => Path::PointInTime,
                situation::Path::Export => Path::Export,
                situation::Path::Incremental => Path::Incremental,
                situation::Path::Import => Path::Import,
            });
            origin.is_needed_for_recovery = it.is_needed_for_recovery;
            (origin.compares_items, origin.may_be_empty) = (it.compares_items, it.may_be_empty);
            origin
        });
        let origins = origins.collect();
        Self::Frozen(Arc::new(Frozen {
            program,
            script,
            origins,
        }))
    }
}

impl Drawn {
    pub fn frozen(&self) -> Option<&Frozen> {
        match self {
            Self::Machine(_) => None,
            Self::Frozen(it) => Some(it),
        }
    }

    /// The operation that a step of its case comes from, and what the step checks.
    pub fn origin(&self, step: usize) -> Option<&Origin> {
        self.origins().nth(step)
    }

    pub fn origins(&self) -> std::slice::Iter<'_, Origin> {
        match self {
            Self::Machine(it) => it.origins.iter(),
            Self::Frozen(it) => it.origins.iter(),
        }
    }

    /// Each goal, with the steps from its request to its result.
    pub fn goals(&self) -> impl Iterator<Item = (Goal, RangeInclusive<usize>)> {
        let script = match self {
            Self::Machine(it) => Some(it),
            Self::Frozen(_) => None,
        };
        script.into_iter().flat_map(|it| it.goals())
    }

    pub fn operation_count(&self) -> u64 {
        let of_machine = || self.origins().last().map_or(0, |it| it.operation + 1);
        self.frozen()
            .map_or_else(of_machine, |it| it.program.steps().len()) as u64
    }

    /// The program without what follows this step of its case.
    pub fn ending_at(&self, step: Option<usize>) -> Self {
        match (self, step.and_then(|it| Some((it, self.origin(it)?)))) {
            (_, None) => self.clone(),
            (Self::Machine(it), Some((step, _))) => Self::Machine(it.ending_at(step).into()),
            (Self::Frozen(it), Some((_, origin))) => it.program.ending_at(origin.operation).into(),
        }
    }

    /// The text of its case file. A failure is reported under `clause`, unless that is empty.
    pub fn case_file(&self, title: &str, clause: &str, why: &str) -> String {
        match self {
            Self::Machine(it) => it.case_file(title, clause, why).to_string(),
            Self::Frozen(it) => it.script.case_file(title, clause, why),
        }
    }

    /// What the runner takes, if the program has this position in its batch.
    pub fn runnable(&self, position: usize) -> Program {
        match self.converted(position) {
            Ok(program) => program,
            Err(why) => unreachable!("a generated case is invalid: {why}"),
        }
    }

    /// Like [`Self::runnable`], for a program that was cut and so may no longer be valid.
    pub fn runnable_if_valid(&self) -> Option<Program> {
        let program = self.converted(0).ok()?;
        program.problems().is_empty().then_some(program)
    }

    fn converted(&self, position: usize) -> Result<Program, Box<CaseError>> {
        let id = format!("recovery/0{position:05}");
        let mut program = match self {
            Self::Machine(script) => script.named(id),
            // The frozen generator writes nothing but the text of a case.
            Self::Frozen(frozen) => {
                let text = frozen.script.case_file("A recovery program", "", "");
                load::parse(&id, &id, &text)?.program()
            }
        };
        program.compares_fields = true;
        Ok(program)
    }
}

/// Draws a program again, which takes less memory than to keep it.
pub(crate) type Redraw = Arc<dyn Fn() -> Drawn + Send + Sync>;

/// A program before it runs.
#[derive(Clone)]
pub(crate) struct Planned {
    pub program: Drawn,
    pub redraw: Redraw,
    /// The feature of which it is the probe.
    pub probed: Option<Feature>,
    /// How much it takes of `--steps`.
    pub steps: u64,
    /// Whether it runs whatever the time limit: the probe of a path, or the first program of a fault.
    pub is_owed: bool,
}

impl From<frozen::Program> for Planned {
    fn from(program: frozen::Program) -> Self {
        Self {
            steps: program.steps().len() as u64,
            program: program.clone().into(),
            redraw: Arc::new(move || program.clone().into()),
            probed: None,
            is_owed: false,
        }
    }
}

impl Planned {
    pub fn of_machine(
        draw: impl Fn() -> Script + Send + Sync + 'static,
        probed: Option<Feature>,
        steps: u64,
    ) -> Self {
        let redraw: Redraw = Arc::new(move || Drawn::Machine(draw().into()));
        Self {
            program: redraw(),
            redraw,
            probed,
            steps,
            is_owed: probed.is_some_and(Feature::is_path),
        }
    }
}
