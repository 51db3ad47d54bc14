//! Creates the reference model that follows the service during a test, and sends requests to it. The service's ARNs in
//! a request are replaced by the model's.

use std::time::Duration;

use lookback_client::Operation::{self, DescribeTable};
use lookback_client::{Answer, Request, Target};
use lookback_findings::json::Json;
use lookback_in_process::model::Model;
use serde_json::{Value, json};

use super::Shadow;
use crate::fields::LiveService;
use crate::fields::description::{arn_of, description, identities_of};

async fn described_arn(service: &dyn LiveService, input: &Value) -> Option<String> {
    let name = input.get("TableName")?;
    let request = Request::of(DescribeTable, &json!({ "TableName": name }));
    let answer = Answer::new(service.call(&request).await?);
    answer.text("/Table/TableArn").map(str::to_owned)
}

fn new_model(table_arn: &str, now_s: f64) -> Box<dyn Target> {
    Box::new(Model::instant(identities_of(table_arn), now_s))
}

impl Shadow {
    /// Gives the model an object that an import may read.
    pub fn note_object(&mut self, bucket: &str, key: &str, bytes: &[u8]) {
        self.objects.insert((bucket.to_owned(), key.to_owned()), bytes.to_vec());
    }

    /// Moves the model's clock on to this time, and returns its reading.
    pub(in crate::fields) async fn advance(&self, time_s: f64) -> Option<f64> {
        let model = self.model.as_ref()?;
        let gap = Duration::try_from_secs_f64(time_s - model.now().await.ok()?);
        model.wait(gap.unwrap_or_default()).await.ok()?;
        model.now().await.ok()
    }

    /// The model's response to a request that was meant for the service. `None` if the model rejects the request.
    pub(in crate::fields) async fn ask(&self, operation: Operation, input: &Value) -> Option<Value> {
        self.ask_with_model_arns(operation, &self.with_model_arns(input)?).await
    }

    /// An input with the model's ARNs in the place of the service's. `None` if it is no object.
    pub(in crate::fields) fn with_model_arns(&self, input: &Value) -> Option<Value> {
        let mut input = input.clone();
        for value in input.as_object_mut()?.values_mut() {
            if let Some(arn) = value.as_str().and_then(|it| self.memory.arns.get(it)) {
                *value = arn.as_str().into();
            }
        }
        Some(input)
    }

    /// Like [`Self::ask`], for an input that has the model's ARNs already. They must not be replaced again, because the
    /// service may use one of them for another job.
    pub(in crate::fields) async fn ask_with_model_arns(&self, operation: Operation, input: &Value) -> Option<Value> {
        let request = Request::of(operation, input);
        let answer = self.model.as_ref()?.call(&request).await;
        let answer = answer.ok().map(Answer::new).filter(Answer::is_ok)?;
        Some(answer.json.unwrap_or_default())
    }

    /// The model's description of a table. Null if it has none of this name.
    pub(in crate::fields) async fn describe_table(&self, table: &str) -> Value {
        let input = json!({ "TableName": table });
        let response = self.ask(DescribeTable, &input).await;
        response.and_then(|mut it| it.unset("Table")).unwrap_or_default()
    }

    pub(in crate::fields) async fn read_object(&self, bucket: &str, key: &str) -> Option<Value> {
        let object = self.model.as_ref()?.buckets()?.get(bucket, key).await;
        serde_json::from_slice(&object.ok()?.bytes).ok()
    }

    /// Prepares the model for a change. The first change creates the model, in the account and region of the first
    /// table's ARN. Before an import, the model gets the S3 objects to read.
    pub(super) async fn equip(
        &mut self,
        service: &dyn LiveService,
        input: &Value,
        shown: &Value,
        sent_s: f64,
    ) -> Option<()> {
        if self.memory.changes.is_empty() {
            let arn = match arn_of(description(shown)) {
                Some(arn) => Some(arn.to_owned()),
                // A fault may have taken the response.
                None => described_arn(service, input).await,
            };
            self.model = Some(new_model(&arn.unwrap_or_default(), sent_s));
            for name in &service.program().buckets {
                let bucket = format!("{}-{name}", self.memory.prefix).to_ascii_lowercase();
                self.model.as_ref()?.buckets()?.create(&bucket).await.ok()?;
            }
        }
        if let Some(source) = input.get("S3BucketSource") {
            let prefix = source.text("S3KeyPrefix").unwrap_or_default();
            let objects = self.objects.extract_if(.., |it, _| it.1.starts_with(prefix));
            for ((bucket, key), bytes) in objects {
                let buckets = self.model.as_ref()?.buckets()?;
                buckets.put(&bucket, &key, bytes).await.ok()?;
            }
        }
        Some(())
    }
}
