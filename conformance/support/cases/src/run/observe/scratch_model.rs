//! A reference model for one question: what do these writes leave in a table?

use std::time::Duration;

use serde_json::{Value, json};

use crate::run::Answer;
use crate::target::{Request, Target};

/// After this time, a new table of the model is ACTIVE.
const CREATION: Duration = Duration::from_secs(60);

pub(super) struct ScratchModel(Box<dyn Target>);

impl ScratchModel {
    /// `None` in a build without the model.
    pub fn new() -> Option<Self> {
        #[cfg(feature = "embedded")]
        return Some(Self(Box::new(crate::target::model::Model::new(
            Default::default(),
        ))));
        #[cfg(not(feature = "embedded"))]
        None
    }

    pub async fn create_table(&self, name: &str, definition: &Value) -> Option<()> {
        let mut definition = definition.as_object()?.clone();
        definition.insert("TableName".to_owned(), json!(name));
        self.call("CreateTable", &definition.into()).await?;
        self.0.wait(CREATION).await.ok()
    }

    /// Sends a request that was meant for the service. `None` if the model does not know its operation.
    pub async fn call(&self, operation: &str, input: &Value) -> Option<Answer> {
        let mut input = input.to_string();
        // The ARNs are those of the service.
        if input.contains(":table/") {
            let arn_start = regex::Regex::new(r#""arn:[^"]*?:table/"#).ok()?;
            input = arn_start.replace_all(&input, "\"").into_owned();
        }
        let request = Request::of(operation, &input.parse::<Value>().ok()?);
        let answer = Answer::new(self.0.call(&request).await.ok()?);
        answer.not_implemented().is_none().then_some(answer)
    }
}
