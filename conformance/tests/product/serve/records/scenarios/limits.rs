//! The records about rates and other limits, which `--throttle observed` follows.

use lookback_in_process::model::Model;
use lookback_reference::{Choices, Settings, Throttling};
use serde_json::{Value, json};

use super::{BUCKET, Service, has};

impl Service {
    /// How many of so many calls at one instant get an answer that is no throttle.
    async fn admitted(&self, count: usize, operation: &str, input: &Value) -> usize {
        let mut admitted_count = 0;
        for _ in 0..count {
            let response = self.send(operation, input).await;
            admitted_count += usize::from(!has("Rate exceeded")(&response));
        }
        admitted_count
    }

    pub(super) async fn limits(&mut self) {
        self.model = Model::new(Settings { choices: Choices::typical(), throttling: Throttling::Observed });
        let arn = self.create("limited", 0).await;
        let missing = json!({ "BackupArn": format!("{}/backup/01700000000000-0123abcd", arn.as_str().unwrap()) });
        let export = json!({ "TableArn": arn, "S3Bucket": BUCKET });
        for (ids, operation, input, at_once, after_a_second) in [
            ("1.24 21.37", "ListBackups", json!({}), 5, 5),
            ("21.39", "ListBackups", json!({ "Limit": 0 }), 5, 5),
            ("21.38", "DescribeBackup", missing.clone(), 10, 10),
            ("1.24", "DeleteBackup", missing, 13, 10),
            ("4.22", "ExportTableToPointInTime", export, 20, 0),
        ] {
            for recorded in [at_once, after_a_second] {
                let admitted_count = self.admitted(25, operation, &input).await;
                self.shows(ids, admitted_count, recorded);
                self.wait(1.0).await;
            }
        }

        let tags = json!({ "ResourceArn": arn, "Tags": [{ "Key": "a", "Value": "b" }] });
        self.call("TagResource", tags.clone()).await;
        self.mentions("16.68", ("TagResource", tags.clone()), "LimitExceededException").await;
        let waited_s = self.until("TagResource", tags, |it| it.get("__type").is_none()).await;
        self.takes("16.68", waited_s, 0.1..=60.0);

        let put = |action| {
            let statement = json!({ "Effect": "Allow", "Principal": { "AWS": "arn:aws:iam::111122223333:root" }, "Action": action, "Resource": arn });
            json!({ "ResourceArn": arn, "Policy": json!({ "Statement": [statement] }).to_string() })
        };
        self.call("PutResourcePolicy", put("dynamodb:Scan")).await;
        for (wait_s, recorded) in [(14.5, "within the previous 15000"), (0.6, "RevisionId")] {
            self.wait(wait_s).await;
            self.mentions("18.7", ("PutResourcePolicy", put("dynamodb:Query")), recorded).await;
        }
    }
}
