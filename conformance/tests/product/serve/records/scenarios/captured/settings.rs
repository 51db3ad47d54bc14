//! Tags, the time to live, Kinesis destinations and resource policies.

use serde_json::json;

use super::super::{Service, table};
use super::backups::with_field;
use super::{error, invalid, with};

impl Service {
    pub(super) async fn captured_settings(&mut self) {
        self.tags_and_time_to_live().await;
        self.failed_destinations().await;
        self.policies().await;
    }

    async fn tags_and_time_to_live(&mut self) {
        let resource = json!({ "ResourceArn": self.create("tagged", 0).await });
        let tag = |key| json!({ "Key": key, "Value": "" });
        for (tags, pattern) in
            [(json!([tag("team"), tag("team")]), invalid("")), (json!([tag("aws:team")]), invalid(""))]
        {
            let request = with(resource.clone(), json!({ "Tags": tags }));
            self.answers("22.18", "TagResource", request, pattern).await;
        }
        let tags = json!({ "Tags": [tag("team")] });
        self.call("TagResource", with(resource.clone(), tags.clone())).await;
        for listed in [json!({ "Tags": [] }), tags] {
            self.answers("22.18", "ListTagsOfResource", resource.clone(), listed).await;
            self.wait(5.0).await;
        }
        let absent = json!({ "TagKeys": ["absent"] });
        self.call("UntagResource", with(resource, absent)).await;

        let switch = |is_enabled: bool, name: &str| json!({ "TableName": "tagged", "TimeToLiveSpecification": { "Enabled": is_enabled, "AttributeName": name } });
        self.call("UpdateTimeToLive", switch(true, "until")).await;
        let described = self.call("DescribeTimeToLive", table("tagged")).await;
        self.shows("22.19", &described["TimeToLiveStatus"], "ENABLED");
        for (is_enabled, name) in [(true, "until"), (true, "other"), (false, "other"), (false, "until")] {
            self.answers("22.19", "UpdateTimeToLive", switch(is_enabled, name), invalid("")).await;
        }
    }

    async fn failed_destinations(&mut self) {
        for (name, field, text, reason) in [
            ("other-region", 3, "eu-north-1", "~not in the current region"),
            ("other-account", 4, "999999999999", "~not in Active state"),
            ("other-kind", 5, "consumer/orders", "~not in Active state"),
        ] {
            let table_arn = self.create(name, 0).await;
            let own = with_field(table_arn.as_str().unwrap(), 2, "kinesis").replace(":table/", ":stream/");
            let request = with(table(name), json!({ "StreamArn": with_field(&own, field, text) }));
            let enabling = json!({ "DestinationStatus": "ENABLING" });
            self.answers("22.33", "EnableKinesisStreamingDestination", request, enabling).await;
            self.wait(65.0).await;
            let failed = json!({ "KinesisDataStreamDestinations": [{ "DestinationStatus": "ENABLE_FAILED", "DestinationStatusDescription": reason }] });
            self.answers("22.33", "DescribeKinesisStreamingDestination", table(name), failed).await;
        }
    }

    async fn policies(&mut self) {
        let arn = self.create("guarded", 0).await;
        let account = arn.as_str().unwrap().split(':').nth(4).unwrap();
        let statement = json!({ "Effect": "Allow", "Principal": { "AWS": format!("arn:aws:iam::{account}:root") }, "Action": "dynamodb:GetItem", "Resource": arn });
        let policy = json!({ "Version": "2012-10-17", "Statement": [statement] });
        let resource = json!({ "ResourceArn": arn });
        let put = with(resource.clone(), json!({ "Policy": policy.to_string() }));
        let revision = self.call("PutResourcePolicy", put.clone()).await;
        let missing = |message: &str| error("PolicyNotFoundException", message);
        self.answers("22.29", "GetResourcePolicy", resource.clone(), missing("")).await;
        self.wait(20.0).await;
        let same = json!({ "RevisionId": revision });
        self.answers("22.29", "PutResourcePolicy", put.clone(), same).await;
        let message = "revision id 1, but the policy associated to target table guarded has revision id";
        for (operation, request) in [("PutResourcePolicy", put), ("DeleteResourcePolicy", resource)] {
            let request = with(request, json!({ "ExpectedRevisionId": "1" }));
            self.answers("22.29", operation, request, missing(message)).await;
        }
    }
}
