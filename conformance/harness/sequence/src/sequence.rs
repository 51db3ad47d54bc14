//! [`Sequence`]: a case as a flat list of literal steps, with loops and generated data expanded. The shrinker edits
//! sequences, and `pytest` writes them as tests.

use std::collections::BTreeSet;

use lookback_case_format::case::fault::Fault;
use lookback_case_format::case::step::OtherCaller;
use lookback_case_format::case::{Case, load};
use lookback_case_format::program::Program;
use lookback_client::{Need, Operation};
use serde_json::{Value, json};

use crate::json::{Json, has_string};
use crate::step::{self, Step};
use crate::subject::TrackedItem;

/// The id under which every sequence runs.
const ID: &str = "shrunk/case";

#[derive(Clone, Debug, PartialEq)]
pub struct Sequence {
    /// Never empty.
    pub steps: Vec<Step>,
    /// The variables that hold the names of its S3 buckets.
    pub buckets: Vec<String>,
    /// Whether it comes from a case that was written by hand to test one rule of DynamoDB. The rule might not apply
    /// without the calls and options that its author chose, so many edits leave such a case alone.
    pub is_handwritten: bool,
    /// The wrong item that the original failure reported, if there is one. An edit counts only if the final check still
    /// finds this item wrong, so that shrinking does not drift to another defect.
    pub subject: Option<TrackedItem>,
}

impl Sequence {
    /// The last step, which is the one that fails.
    pub fn check(&self) -> &Step {
        let Some(check) = self.steps.last() else {
            unreachable!("a sequence has lost its check");
        };
        check
    }

    pub fn check_position(&self) -> usize {
        self.setup().len()
    }

    /// The steps before the final check.
    pub fn setup(&self) -> &[Step] {
        self.steps.split_last().map_or(&[], |(_, setup)| setup)
    }

    /// A copy with other steps.
    pub fn with_steps(&self, steps: Vec<Step>) -> Self {
        Self {
            steps,
            buckets: self.buckets.clone(),
            is_handwritten: self.is_handwritten,
            subject: self.subject.clone(),
        }
    }

    pub fn iter(&self) -> std::slice::Iter<'_, Step> {
        self.steps.iter()
    }

    pub fn iter_mut(&mut self) -> std::slice::IterMut<'_, Step> {
        self.steps.iter_mut()
    }

    pub fn any(&self, holds: impl FnMut(&Step) -> bool) -> bool {
        self.iter().any(holds)
    }

    /// The steps that meet a condition, with their positions.
    pub fn select(&self, holds: impl Fn(&Step) -> bool) -> impl Iterator<Item = (usize, &Step)> {
        self.iter().enumerate().filter(move |(_, step)| holds(step))
    }

    /// Like `select`, but excludes the final check.
    pub fn select_setup(&self, holds: impl Fn(&Step) -> bool) -> impl Iterator<Item = (usize, &Step)> {
        self.select(holds).filter(|(position, _)| *position < self.check_position())
    }

    /// The last step that defines one of these variables, with its position.
    pub fn last_step_defining(&self, variables: &BTreeSet<String>) -> Option<(usize, &Step)> {
        let defines = |step: &Step| step.defined_variables().any(|name| variables.contains(name));
        self.select(defines).last()
    }

    /// The first position after `position` whose step neither waits for a time nor polls for the end of earlier work,
    /// such as a restore. It is the number of steps if there is none.
    pub fn after_polls(&self, position: usize) -> usize {
        let is_idle = |it: &&Step| it.awaits_work() || it.is_wait();
        position + 1 + self.iter().skip(position + 1).take_while(is_idle).count()
    }

    /// Changes the step at a position, if there is one.
    pub fn change(&mut self, position: usize, change: impl FnOnce(&mut Step)) {
        if let Some(step) = self.steps.get_mut(position) {
            change(step);
        }
    }

    /// Without the steps at these positions. `None` if the final check is among them.
    pub fn without(mut self, positions: &BTreeSet<usize>) -> Option<Self> {
        if positions.contains(&self.check_position()) {
            return None;
        }
        self.remove(positions);
        Some(self)
    }

    /// Removes the steps at these positions, of which none may be that of the final check.
    pub fn remove(&mut self, positions: &BTreeSet<usize>) {
        let steps = std::mem::take(&mut self.steps).into_iter().enumerate();
        let kept = steps.filter(|(position, _)| !positions.contains(position));
        self.steps = kept.map(|(_, step)| step).collect();
    }

    /// A copy in which `change` has been applied to the final check.
    pub fn with_check(&self, change: impl FnOnce(&mut Step)) -> Self {
        let mut other = self.clone();
        other.change(self.check_position(), change);
        other
    }

    pub fn calls(&self, operation: Operation) -> bool {
        self.any(|step| step.calls(operation))
    }

    pub fn writes_items(&self) -> bool {
        self.any(|step| step.writes_items())
    }

    /// Whether any step has a field name or a string value that equals `text`.
    pub fn mentions(&self, text: &str) -> bool {
        self.any(|step| has_string(step, text))
    }

    /// Whether it filters an export.
    pub fn has_filter(&self) -> bool {
        self.mentions("FilterSpecification")
    }

    /// Whether some of its steps are sent concurrently.
    pub fn is_concurrent(&self) -> bool {
        self.any(|it| it.group().is_some())
    }

    /// Whether the service's result may depend on timing, and so differ from run to run.
    pub fn is_race(&self) -> bool {
        let restarts_under_load = self.any(Step::is_under_load);
        let duplicates_request = self.any(|it| it.fault() == Some(Fault::Duplicate));
        // Whether the import ends before the restart that should interrupt it is a matter of timing.
        let interrupts_import = self.any(|it| feeds_interrupted_job(self, it));
        self.is_concurrent() || restarts_under_load || duplicates_request || interrupts_import
    }

    /// How often it restarts the service.
    pub fn restart_count(&self) -> u32 {
        let faults = self.steps.iter().filter_map(|it| it.fault());
        faults.filter_map(Fault::shutdown).count() as u32
    }

    /// The total of its waits, in seconds.
    pub fn waits_s(&self) -> f64 {
        self.steps.iter().map(Step::wait_length_s).sum()
    }

    /// The tables that it creates, restores or imports, the earliest first.
    pub fn tables(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let created = self.steps.iter().filter_map(Step::created_table);
        created.filter(|it| seen.insert(*it)).map(str::to_owned).collect()
    }

    /// For each table that it creates or imports, the JSON that defines the table, with fields such as `KeySchema`.
    pub fn definitions(&self) -> impl Iterator<Item = &Value> {
        self.steps.iter().filter_map(Step::definition)
    }

    /// The declared type of an attribute that is in the key of a table or an index.
    pub fn key_type(&self, name: &str) -> Option<&str> {
        let mut attributes = self.definitions().flat_map(|it| it.list("AttributeDefinitions"));
        let attribute = attributes.find(|it| it.is("AttributeName", name))?;
        attribute.text("AttributeType")
    }

    /// Those of `buckets` that a step still refers to.
    pub fn used_buckets(&self) -> Vec<&String> {
        let used = BTreeSet::from_iter(self.iter().flat_map(step::variables));
        Vec::from_iter(self.buckets.iter().filter(|it| used.contains(*it)))
    }

    /// Splits the steps into groups that are sent concurrently. A sequential step is a group of one.
    pub fn groups(&self) -> impl Iterator<Item = &[Step]> {
        self.steps.chunk_by(|one, next| one.group().is_some() && one.group() == next.group())
    }

    /// The JSON of its case file, without a title.
    pub fn file(&self) -> Value {
        self.unchecked_program(None).file()
    }

    /// The program that runs it, which may be invalid. If a step calls as another account or in another region, the
    /// program declares that it needs one.
    fn unchecked_program(&self, clause: Option<&str>) -> Program {
        let mut needs = Vec::new();
        for (caller, need) in
            [(OtherCaller::OtherAccount, Need::TwoAccounts), (OtherCaller::OtherRegion, Need::TwoRegions)]
        {
            if self.any(|step| step.caller() == Some(caller)) {
                needs.push(need);
            }
        }
        Program {
            id: ID.to_owned(),
            clauses: Vec::from_iter(clause.map(str::to_owned)),
            needs,
            is_shrunk: !self.is_handwritten,
            buckets: self.used_buckets().into_iter().cloned().collect(),
            steps: self
                .iter()
                // The shrinker edits the source file of an import as items. `encoded` turns them back into the text to
                // upload.
                .map(|it| crate::source::encoded(it).action)
                .collect(),
            ..Program::default()
        }
    }

    /// The program that runs it. `clause` is the id of the rule of DynamoDB that it cites. `None` if an edit has made
    /// it invalid.
    pub fn program(&self, clause: Option<&str>) -> Option<Program> {
        let program = self.unchecked_program(clause);
        program.problems().is_empty().then_some(program)
    }

    /// The sequence as a case that cites no clause. `None` if it is invalid.
    pub fn case(&self) -> Option<Case> {
        let mut file = self.file();
        file.set("title", "A shrunk case");
        load::of_file(ID, file).ok()
    }
}

/// The text of a case file, with the title first and one step on each line.
pub fn case_text(file: &Value) -> String {
    // `fields("")` gives the top-level fields, because the empty JSON pointer is the whole value.
    let mut head = Vec::from_iter(file.fields("").filter(|(name, _)| *name != "steps"));
    // `false` sorts first, and the sort is stable.
    head.sort_by_key(|(name, _)| *name != "title");
    let mut text = "{\n".to_owned();
    for (name, value) in head {
        text += &format!("  {}: {value},\n", json!(name));
    }
    let steps = Vec::from_iter(file.list("steps").iter().map(Value::to_string)).join(",\n    ");
    text + &format!("  \"steps\": [\n    {steps}\n  ]\n}}\n")
}

/// An import of this many lines is reliably still running when the service is restarted.
pub const BUSY_LINES: usize = 100;

/// Whether a step uploads the source of an import that a restart interrupts. Its lines are not removed one by one: with
/// barely enough of them, the import would sometimes finish before the restart, and the test would be flaky.
pub fn feeds_interrupted_job(sequence: &Sequence, step: &Step) -> bool {
    let is_long_upload = step.is_upload() && step.sent().len() >= BUSY_LINES;
    is_long_upload && sequence.any(is_interrupted_import)
}

pub fn is_interrupted_import(step: &Step) -> bool {
    let is_import = step.input().has("InputFormat");
    let restarts_service = step.fault().and_then(Fault::shutdown).is_some();
    is_import && restarts_service
}
