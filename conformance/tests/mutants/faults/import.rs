//! A restart comes when a large import is well under way, so that the service has much half-done work to store.

use std::sync::atomic::{AtomicUsize, Ordering};

use lookback_case_format::case::load;
use lookback_client::fault::Shutdown;
use lookback_client::wrapper::{Pending, Wrapper};
use lookback_client::{Description, Operation, RawAnswer, Request, Target};
use lookback_findings::finding::Harm;
use lookback_in_process::model::Model;
use lookback_reference::Choices;
use lookback_runner::run::{Options, Verdict, judge_program};
use serde_json::{Value, json};

use super::service::{Defect, RESTART, backend};

const LINES: usize = 1_200;

/// Its import processes `pace` more items between two descriptions. A stop in the middle of it loses all tables, if it
/// `is_broken`.
struct Importing {
    model: Model,
    description: Description,
    pace: usize,
    processed: AtomicUsize,
    is_broken: bool,
}

impl Wrapper for Importing {
    fn inner(&self) -> &dyn Target {
        &self.model
    }

    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        Box::pin(async move {
            let mut answer = self.inner().call(request).await?;
            let mut output: Value = serde_json::from_slice(&answer.body).unwrap();
            if request.operation == Operation::DescribeImport
                && output["ImportTableDescription"]["ImportStatus"] == "IN_PROGRESS"
            {
                let count = self.processed.fetch_add(self.pace, Ordering::Relaxed) + self.pace;
                output["ImportTableDescription"]["ProcessedItemCount"] = json!(count.min(LINES));
                answer.body = output.to_string().into_bytes();
            }
            Ok(answer)
        })
    }

    fn stop_and_start(&self, _: Shutdown) -> Option<Pending<'_, (), String>> {
        Some(Box::pin(async {
            let middle = LINES / 10..3 * LINES / 4;
            if self.is_broken && middle.contains(&self.processed.load(Ordering::Relaxed)) {
                let restart = Request::of(RESTART, &json!({}));
                self.inner().call(&restart).await.unwrap();
            }
            Ok(())
        }))
    }
}

lookback_client::target_from_wrapper!(Importing);

pub async fn a_restart_meets_the_middle_of_an_import() {
    let lines = Vec::from_iter((0..LINES).map(|it| json!({ "Item": { "pk": { "S": it.to_string() } } })));
    let table = json!({
        "TableName": "${case}-new",
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "BillingMode": "PAY_PER_REQUEST",
    });
    let import = json!({ "ClientToken": "${case}-1", "InputFormat": "DYNAMODB_JSON", "S3BucketSource": { "S3Bucket": "${files}" }, "TableCreationParameters": table });
    let steps = json!([
        { "put": "items", "bucket": "${files}", "lines": lines },
        { "call": "ImportTable", "in": import, "fault": "clean-stop" },
        { "table": "${case}-new", "becomes": "ACTIVE" },
    ]);
    let file = json!({ "title": "import", "tables": { "t": {} }, "buckets": ["files"], "steps": steps });
    let case = load::parse("import", "import", &file.to_string()).unwrap();
    for (pace, is_broken, verdict) in [
        (50, true, Verdict::Fail),
        (50, false, Verdict::Pass),
        // It reports no progress until the end.
        (0, false, Verdict::Pass),
    ] {
        let model = Model::with(Box::new(backend(Defect::KeepsNothing, Choices::typical())));
        let mut description = Target::describe(&model).clone();
        description.http = true;
        let target = Importing { model, description, pace, processed: AtomicUsize::new(0), is_broken };
        let result = judge_program(&target, case.program(), 0, &Options::new()).await.unwrap();
        assert_eq!(result.verdict, verdict, "{pace}, {is_broken}: {result:?}");
        let mut findings = result.failure.iter().flat_map(|it| &it.0);
        assert!(findings.all(|it| matches!(it.harm(), Some(Harm::LostTable { .. }))));
    }
}
