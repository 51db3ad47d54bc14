//! Corrupts a whole request, as a broken client would.

use lookback_files::json::{segment, unescaped};
use serde_json::{Value, json};

use super::generator::Generator;
use super::{Body, ProgramStep, Reading};

impl Generator<'_> {
    /// Applies one random corruption to the request.
    pub fn corrupt(&mut self, mut step: ProgramStep) -> ProgramStep {
        // `reading` selects what is compared between services. Do not follow the pages of a corrupted request: compare
        // only whether it is accepted.
        if step.reading == Reading::Pages {
            step.reading = Reading::Outcome;
        }
        let Body::Json(body) = &mut step.body else {
            return step;
        };
        if self.chance_per_mille(120) {
            let text = self.invalid_json(&body.to_string());
            step.body = Body::Raw(text);
            return step;
        }
        let mut pointers = Vec::new();
        collect_json_pointers(body, String::new(), &mut pointers);
        let position = self.between(0, (pointers.len() as u64).saturating_sub(1)) as usize;
        let Some(pointer) = pointers.get(position) else {
            return step;
        };
        if self.chance_per_mille(350) {
            remove(body, pointer);
        } else if self.chance_per_mille(100) {
            super::tables::set(body, "Unknown", json!(1));
        } else if let Some(value) = body.pointer_mut(pointer) {
            *value = self.arbitrary_json_value();
        }
        step
    }

    /// A value of any JSON type.
    fn arbitrary_json_value(&mut self) -> Value {
        match self.between(0, 11) {
            0 => Value::Null,
            1 => true.into(),
            2 => json!(0),
            3 => json!(-1),
            4 => json!(1.5),
            5 => json!(""),
            6 => json!("x"),
            7 => json!([]),
            8 => json!({}),
            9 => json!(["x"]),
            10 => json!({ "x": "x" }),
            _ => json!("x".repeat(300)),
        }
    }

    /// A body that is not valid JSON, has trailing text, or is JSON but not an object.
    fn invalid_json(&mut self, text: &str) -> String {
        let truncated_length = self.between(0, text.len() as u64) as usize;
        match self.between(0, 5) {
            0..=1 => text.chars().take(truncated_length).collect(),
            2 => format!("{text}}}"),
            3 => String::new(),
            4 => text.replacen(':', "", 1),
            _ => self.pick("null", &["[]", "\"\"", "1", "{", "{{}}"]).to_owned(),
        }
    }
}

/// Collects the JSON pointers of all nested values.
pub(super) fn collect_json_pointers(value: &Value, prefix: String, pointers_found: &mut Vec<String>) {
    match value {
        Value::Object(members) => {
            for (name, inner) in members {
                let pointer = format!("{prefix}/{}", segment(name));
                pointers_found.push(pointer.clone());
                collect_json_pointers(inner, pointer, pointers_found);
            }
        }
        Value::Array(elements) => {
            for (position, inner) in elements.iter().enumerate() {
                let pointer = format!("{prefix}/{position}");
                pointers_found.push(pointer.clone());
                collect_json_pointers(inner, pointer, pointers_found);
            }
        }
        _ => {}
    }
}

/// Removes the value at a pointer.
pub(super) fn remove(value: &mut Value, pointer: &str) {
    let Some((parent, name)) = pointer.rsplit_once('/') else {
        return;
    };
    match value.pointer_mut(parent) {
        Some(Value::Object(members)) => {
            members.remove(&unescaped(name));
        }
        Some(Value::Array(elements)) => {
            if let Some(position) = name.parse().ok().filter(|position| *position < elements.len()) {
                elements.remove(position);
            }
        }
        _ => {}
    }
}
