//! Gives the placeholders of a recording, such as `{{table}}`, their values.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Captures, Regex};
use serde_json::Value;

use crate::recording::{Recording, Source, Transform, at};

pub const ACCOUNT: &str = "111122223333";

static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\{\{([$a-zA-Z0-9_]+)\}\}").unwrap());

pub struct Bindings<'r> {
    recording: &'r Recording,
    values: BTreeMap<String, String>,
    generated_count: u32,
}

impl<'r> Bindings<'r> {
    pub fn new(recording: &'r Recording) -> Self {
        let environment =
            [("account", ACCOUNT), ("region", &recording.steps[0].region), ("foreign_region", "eu-west-1")];
        let mut bindings = Self {
            recording,
            values: BTreeMap::from(environment.map(|(name, it)| (name.into(), it.into()))),
            generated_count: 0,
        };
        for binding in &recording.bindings {
            let value = match &binding.source {
                Source::Env | Source::Minted { .. } => continue,
                Source::Generated { prefix: None, .. } => bindings.new_uuid(),
                Source::Generated { prefix: Some(prefix), suffix_length } => {
                    let digits = bindings.new_hex_digits();
                    let suffix = digits.chars().cycle().take(suffix_length.unwrap_or(8));
                    prefix.chars().chain(suffix).collect()
                }
                Source::Input { pinned } => pinned.clone(),
            };
            bindings.values.insert(binding.name.clone(), value);
        }
        bindings
    }

    /// Eight digits that no earlier call has returned. They do not ascend, since those of AWS's runs are random.
    fn new_hex_digits(&mut self) -> String {
        self.generated_count += 1;
        format!("{:08x}", self.generated_count.wrapping_mul(0x9e37_79b9))
    }

    fn new_uuid(&mut self) -> String {
        format!("{}-0000-4000-8000-000000000000", self.new_hex_digits())
    }

    /// Takes the values that the response to a step mints.
    pub fn mint(&mut self, step: usize, body: &Value) {
        for binding in &self.recording.bindings {
            if let Source::Minted { origin, transform } = &binding.source
                && origin.step == step
                && let Some(Value::String(text)) = at(body, &origin.path)
            {
                let value = match transform {
                    None => text,
                    Some(Transform::AfterLast { sep }) => text.rsplit(sep).next().unwrap(),
                };
                self.values.insert(binding.name.clone(), value.to_owned());
            }
        }
    }

    /// Fills in a text. A placeholder without a value stays, so the step that needs it differs.
    pub fn fill(&mut self, text: &str) -> String {
        self.fill_with(text, str::to_owned)
    }

    /// Fills in the strings of a JSON text.
    pub fn fill_json(&mut self, json: &str) -> String {
        self.fill_with(json, |value| {
            let quoted = Value::from(value).to_string();
            quoted[1..quoted.len() - 1].to_owned()
        })
    }

    fn fill_with(&mut self, text: &str, escape: fn(&str) -> String) -> String {
        if !text.contains("{{") {
            return text.to_owned();
        }
        let replacement = |found: &Captures<'_>| match self.values.get(&found[1]).cloned() {
            Some(value) => escape(&self.fill(&value)),
            None if &found[1] == "$generated_uuid" => self.new_uuid(),
            None => found[0].to_owned(),
        };
        PLACEHOLDER.replace_all(text, replacement).into_owned()
    }
}
