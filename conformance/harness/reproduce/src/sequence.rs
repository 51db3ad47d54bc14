//! A case as a flat list of literal steps.

use std::collections::BTreeSet;

use lookback_cases::case::fault::Fault;
use lookback_cases::case::step::OtherCaller;
use lookback_cases::case::{Case, Need, load};
use lookback_cases::program::Program;
use serde_json::{Value, json};

use crate::json::{Json, any_string};

use crate::step::{self, Step};
use crate::subject::Subject;

const ID: &str = "shrunk/case";

#[derive(Clone, Debug, PartialEq)]
pub struct Sequence {
    /// Never empty.
    pub steps: Vec<Step>,
    pub buckets: Vec<String>,
    /// Whether its calls were chosen to test one clause, which might not apply without them.
    pub is_scenario: bool,
    /// What its check has to find wrong.
    pub subject: Option<Subject>,
}

impl Sequence {
    /// The last step.
    pub fn check(&self) -> &Step {
        (self.steps.last()).unwrap_or_else(|| unreachable!("a sequence has lost its check"))
    }

    /// The steps before the check.
    pub fn setup(&self) -> &[Step] {
        self.steps.split_last().map_or(&[], |it| it.1)
    }

    pub fn with_steps(&self, steps: Vec<Step>) -> Self {
        Self {
            steps,
            buckets: self.buckets.clone(),
            is_scenario: self.is_scenario,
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
        self.iter().enumerate().filter(move |it| holds(it.1))
    }

    /// The same, without the check.
    pub fn select_setup(
        &self,
        holds: impl Fn(&Step) -> bool,
    ) -> impl Iterator<Item = (usize, &Step)> {
        self.select(holds).filter(|it| it.0 < self.setup().len())
    }

    /// The last step that defines one of these variables, with its position.
    pub fn definer(&self, variables: &BTreeSet<String>) -> Option<(usize, &Step)> {
        let defines = |it: &Step| it.defined_variables().any(|it| variables.contains(it));
        self.select(defines).last()
    }

    /// The position after a step, and after the polls and waits that follow it.
    pub fn after_polls(&self, position: usize) -> usize {
        let is_idle = |it: &&Step| it.awaits_work() || it.is_wait();
        position + 1 + self.iter().skip(position + 1).take_while(is_idle).count()
    }

    pub fn change(&mut self, position: usize, change: impl FnOnce(&mut Step)) {
        self.steps.get_mut(position).map(change);
    }

    /// Without the steps at these positions. `None` if the check is among them.
    pub fn without(mut self, positions: &BTreeSet<usize>) -> Option<Self> {
        let has_check = !positions.contains(&self.setup().len());
        let mut is_removed = (0..).map(|it| positions.contains(&it));
        self.steps.retain(|_| is_removed.next() == Some(false));
        has_check.then_some(self)
    }

    /// The same steps with another check.
    pub fn with_check(&self, change: impl FnOnce(&mut Step)) -> Self {
        let mut other = self.clone();
        other.change(self.setup().len(), change);
        other
    }

    pub fn calls(&self, operation: &str) -> bool {
        self.any(|it| it.calls(operation))
    }

    /// Whether it has a field or a string that is exactly this.
    pub fn mentions(&self, text: &str) -> bool {
        self.any(|step| any_string(step, |it| it == text))
    }

    pub fn has_filter(&self) -> bool {
        self.mentions("FilterSpecification")
    }

    pub fn is_concurrent(&self) -> bool {
        self.any(|it| it.group().is_some())
    }

    /// Whether timing may decide what a service does with it.
    pub fn is_race(&self) -> bool {
        self.is_concurrent()
            || self.any(|it| it.is_under_load() || it.fault() == Some(Fault::Duplicate))
            || self.any(|it| crate::edit::feeds_interrupted_job(self, it))
    }

    /// How often it restarts the service.
    pub fn restart_count(&self) -> u32 {
        let faults = self.steps.iter().filter_map(|it| it.fault());
        faults.filter_map(Fault::shutdown).count() as u32
    }

    pub fn waits_s(&self) -> f64 {
        self.steps.iter().map(Step::length_s).sum()
    }

    /// In the order of their creation.
    pub fn tables(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let created = self.steps.iter().filter_map(Step::created_table);
        created
            .filter(|it| seen.insert(*it))
            .map(str::to_owned)
            .collect()
    }

    pub fn definitions(&self) -> impl Iterator<Item = &Value> {
        self.steps.iter().filter_map(Step::definition)
    }

    /// The declared type of an attribute that is in the key of a table or an index.
    pub fn key_type(&self, name: &str) -> Option<&str> {
        let mut attributes = self
            .definitions()
            .flat_map(|it| it.list("AttributeDefinitions"));
        let attribute = attributes.find(|it| it.is("AttributeName", name))?;
        attribute.text("AttributeType")
    }

    pub fn used_buckets(&self) -> Vec<&String> {
        let used = BTreeSet::from_iter(self.iter().flat_map(step::variables));
        Vec::from_iter(self.buckets.iter().filter(|it| used.contains(*it)))
    }

    /// The steps in runs that are sent at once. Most have one step.
    pub fn groups(&self) -> impl Iterator<Item = &[Step]> {
        self.steps
            .chunk_by(|one, next| one.group().is_some() && one.group() == next.group())
    }

    /// The fields of a case file that say what it does.
    pub fn file(&self) -> Value {
        self.unchecked_program(None).file()
    }

    fn unchecked_program(&self, clause: Option<&str>) -> Program {
        let needs = [
            (OtherCaller::OtherAccount, Need::TwoAccounts),
            (OtherCaller::OtherRegion, Need::TwoRegions),
        ];
        let is_needed = |need: &&(_, _)| self.any(|it| it.caller() == Some(need.0));
        Program {
            id: ID.to_owned(),
            clauses: Vec::from_iter(clause.map(str::to_owned)),
            needs: needs.iter().filter(is_needed).map(|it| it.1).collect(),
            buckets: self.used_buckets().into_iter().cloned().collect(),
            steps: self
                .iter()
                .map(|it| crate::source::encoded(it).action)
                .collect(),
            ..Program::default()
        }
    }

    /// `None` if an edit has made it invalid.
    pub fn program(&self, clause: Option<&str>) -> Option<Program> {
        Some(self.unchecked_program(clause)).filter(|it| it.problems().is_empty())
    }

    /// A case that cites no clause.
    pub fn case(&self) -> Option<Case> {
        let mut file = self.file();
        file.set("title", "A shrunk case");
        load::of_file(ID, file).ok()
    }
}

/// The text of a case file, with the title first and one step on each line.
pub fn case_text(file: &Value) -> String {
    let mut head = Vec::from_iter(file.fields("").filter(|(name, _)| *name != "steps"));
    head.sort_by_key(|(name, _)| *name != "title");
    let head = String::from_iter(
        head.iter()
            .map(|(name, it)| format!("  {}: {it},\n", json!(name))),
    );
    let steps = Vec::from_iter(file.list("steps").iter().map(Value::to_string)).join(",\n    ");
    format!("{{\n{head}  \"steps\": [\n    {steps}\n  ]\n}}\n")
}
