//! The released view of a [`Script`], which has the steps of a case file.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::case::{Case, Need, Step, load};
use lookback_cases::json::Json;
use lookback_cases::program::Action;
use serde_json::{Map, Value, json};

use crate::{Feature, Known, Origin, Plan, Script};

#[derive(Clone, Debug, Default)]
pub struct Program {
    pub steps: Vec<(Step, Origin)>,
    pub has_bucket: bool,
    pub needs: BTreeSet<Need>,
    pub takes_detours: bool,
    /// For each kind of overlap and the position of a call, how many of the next steps overlap with it.
    pub overlaps: BTreeMap<&'static str, BTreeMap<usize, usize>>,
}

impl From<Script> for Program {
    fn from(Script { program, origins }: Script) -> Self {
        let mut view = Self::default();
        for (first, overlap, calls) in program.groups() {
            let counts = view.overlaps.entry(overlap.name()).or_default();
            counts.insert(first, calls.len() - 1);
        }
        for (action, mut origin) in program.steps.iter().zip(origins) {
            origin.fault = action.fault();
            let step = serde_json::from_value(action.file()).ok();
            view.steps.push((step.known("a valid step"), origin));
        }
        (view.has_bucket, view.takes_detours) =
            (!program.buckets.is_empty(), program.takes_detours);
        view.needs.extend(program.needs);
        view
    }
}

impl Program {
    fn script(&self) -> Script {
        let mut script = Script::default();
        let program = &mut script.program;
        for (step, origin) in &self.steps {
            program
                .steps
                .push(Action::of(step, &json!({ "fault": origin.fault })));
            script.origins.push(origin.clone());
        }
        program.overlap_as_in(&json!(self.overlaps));
        program
            .buckets
            .extend(self.has_bucket.then(|| "files".to_owned()));
        program.needs.extend(&self.needs);
        program.takes_detours = self.takes_detours;
        script
    }

    pub fn fields(&self) -> Map<String, Value> {
        self.script().file().as_object().cloned().known("a file")
    }

    #[must_use]
    pub fn ending_at(&self, last: usize) -> Self {
        self.script().ending_at(last).into()
    }

    /// `None` if it has no fault.
    pub fn without_faults(&self) -> Option<Self> {
        self.steps.iter().find_map(|it| it.1.fault)?;
        Some(self.script().without_faults().into())
    }

    pub fn case_file(&self, title: &str, clause: &str, why: &str) -> Value {
        self.script().case_file(title, clause, why)
    }

    pub fn case(&self, id: String) -> Case {
        let mut file = self.case_file("A recovery program", "", "");
        file.unset("why");
        load::of_file(&id, file).ok().known("a valid case")
    }
}

impl Plan {
    pub fn draw(&self) -> Program {
        self.script().into()
    }
}

impl Feature {
    pub fn probe(self, has_backups: bool) -> Program {
        self.script(has_backups).into()
    }

    pub fn quick_probe(self) -> Program {
        self.quick_script().into()
    }

    pub fn probe_within(self, wait_s_max: u64, others: impl IntoIterator<Item = Self>) -> Program {
        self.script_within(wait_s_max, others).into()
    }
}

pub fn stories() -> impl Iterator<Item = (String, Program)> {
    crate::story_scripts().map(|(name, it)| (name, it.into()))
}
