//! Computes the effect of one write on a throwaway reference model, so that a [detour](super::detour) can reproduce
//! that effect with PutItem and DeleteItem.

use std::time::Duration;

use lookback_client::Operation::{self, CreateTable};
use lookback_client::{Request, Target};
use lookback_findings::json::Json;
use serde_json::Value;

use super::reads::{get_item, put_item};
use crate::run::Answer;

/// After this time, a new table of the model is ACTIVE.
const CREATION: Duration = Duration::from_secs(60);

/// One item that a write concerns, as the service has it.
pub struct Keyed {
    pub table: String,
    pub definition: Value,
    pub key: Value,
    pub item: Option<Value>,
}

/// Applies a write to a model that holds only the items in `before`, and returns those items afterwards. `None` if the
/// model rejects the write.
pub async fn on_the_model(before: &[Keyed], operation: Operation, input: &Value) -> Option<Vec<Option<Value>>> {
    let model = Box::new(lookback_in_process::model::Model::new(Default::default()));
    for keyed in before {
        let mut definition = keyed.definition.clone();
        definition.set("TableName", &*keyed.table);
        call(&*model, Request::of(CreateTable, &definition)).await?;
        model.wait(CREATION).await.ok()?;
        if let Some(item) = &keyed.item {
            call(&*model, put_item(&keyed.table, item)).await?;
        }
    }
    let answer = call(&*model, Request::of(operation, input)).await?;
    let mut after = answer.is_ok().then(Vec::new)?;
    for Keyed { table, key, .. } in before {
        let answer = call(&*model, get_item(table, key)).await?;
        after.push(answer.at("/Item").cloned());
    }
    Some(after)
}

/// Sends the model a request that was meant for the service. The service's table ARNs are replaced by table names.
async fn call(model: &dyn Target, mut request: Request) -> Option<Answer> {
    if String::from_utf8_lossy(&request.body).contains(":table/") {
        let arn_start = regex::bytes::Regex::new(r#""arn:[^"]*?:table/"#).ok()?;
        request.body = arn_start.replace_all(&request.body, b"\"").into_owned().into();
    }
    model.call(&request).await.ok().map(Answer::new)
}
