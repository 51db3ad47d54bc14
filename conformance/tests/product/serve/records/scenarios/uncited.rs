//! The records about tables, items and signatures that no case cites, mostly because only their wording or timing is
//! new.

use lookback_client::{Answer, Identities, Request, Target};
use lookback_in_process::reference;
use lookback_reference::Settings;
use serde_json::{Value, json};

use super::{Service, definition, has, table};

pub(super) fn with(mut object: Value, more: Value) -> Value {
    let fields = more.as_object().unwrap().clone();
    object.as_object_mut().unwrap().extend(fields);
    object
}

fn units(count: u32) -> Value {
    json!({ "ReadCapacityUnits": count, "WriteCapacityUnits": count })
}

impl Service {
    pub(super) async fn uncited(&mut self) {
        self.wait(3_600.0).await;
        self.rejected_definitions().await;
        self.unusual_reads().await;
        self.repeated_writes().await;
        self.changes_of_settings().await;
        self.integrations().await;
        self.signatures().await;
    }

    /// Demands that the response to a call contains a text.
    pub(super) async fn mentions(&mut self, id: &'static str, call: (&str, Value), recorded: &'static str) {
        let response = self.send(call.0, &call.1).await;
        self.shows(id, (!has(recorded)(&response)).then_some(response), None);
    }

    async fn rejected_definitions(&mut self) {
        let attribute = |name| json!({ "AttributeName": name, "AttributeType": "S" });
        let sort_key = json!([{ "AttributeName": "pk", "KeyType": "RANGE" }]);
        #[rustfmt::skip]
        let rows = [
            ("10.19", json!({ "LocalSecondaryIndexes": [] }), "List of LocalSecondaryIndexes is empty"),
            ("10.29", json!({ "GlobalSecondaryIndexes": [] }), "List of GlobalSecondaryIndexes is empty"),
            ("10.29", json!({ "KeySchema": sort_key }), "The first KeySchemaElement is not a HASH key type"),
            ("10.29", json!({ "AttributeDefinitions": [] }), "Some index key attribute have no definition"),
            ("10.29", json!({ "AttributeDefinitions": [attribute("other")] }), "Keys: [pk], AttributeDefinitions: [other]"),
            ("10.29", json!({ "AttributeDefinitions": [attribute("pk"), attribute("pk")] }), "Attribute Name is duplicated: pk"),
        ];
        for (id, fields, recorded) in rows {
            let call = ("CreateTable", with(definition("invalid"), fields));
            self.mentions(id, call, recorded).await;
        }
    }

    async fn unusual_reads(&mut self) {
        let numbered = json!({ "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "N" }] });
        self.call("CreateTable", with(definition("numbers"), numbered)).await;
        self.wait(10.0).await;
        let key = |number| json!({ "pk": { "N": number } });
        let of_table = |fields| with(table("numbers"), fields);
        self.call("PutItem", of_table(json!({ "Item": key("1000") }))).await;
        let batch = json!({ "RequestItems": { "numbers": { "Keys": [key("1000"), key("1e3")] } } });
        let read = self.send("BatchGetItem", &batch).await;
        self.shows("17.7", &read["Responses"]["numbers"], &json!([key("1000")]));

        for (is_consistent, recorded) in [(true, 4.0), (false, 2.0)] {
            let scan = json!({ "ConsistentRead": is_consistent, "ReturnConsumedCapacity": "TOTAL" });
            let scanned = self.send("Scan", &of_table(scan)).await;
            let units = scanned["ConsumedCapacity"]["CapacityUnits"].as_f64();
            self.shows("17.8", units, Some(recorded));
        }
        let mut rejected_count = 0;
        for segment in 0..2 {
            let scan = json!({ "Segment": segment, "TotalSegments": 2, "ExclusiveStartKey": key("1000") });
            let response = self.send("Scan", &of_table(scan)).await;
            rejected_count += i32::from(has("ExclusiveStartKey with correct Segment")(&response));
        }
        self.shows("10.26", rejected_count, 1);
        let scan = json!({ "Segment": 2, "TotalSegments": 2, "FilterExpression": "(", "ExpressionAttributeNames": {} });
        self.mentions("10.33", ("Scan", of_table(scan)), "Segment parameter").await;
    }

    async fn repeated_writes(&mut self) {
        let add = json!({ "TableName": "numbers", "Key": { "pk": { "N": "1" } }, "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": { ":one": { "N": "1" } } });
        let transaction = json!({ "TransactItems": [{ "Update": add }], "ClientRequestToken": "once", "ReturnConsumedCapacity": "TOTAL" });
        let transactions = (0..24).map(|_| self.send("TransactWriteItems", &transaction));
        let responses = futures::future::join_all(transactions).await;
        let reads = responses.iter().filter(|it| has("ReadCapacityUnits")(it));
        self.shows("13.50", reads.count(), 23);
        let add = with(add, json!({ "ReturnValues": "UPDATED_NEW" }));
        let responses = futures::future::join_all((0..20).map(|_| self.send("UpdateItem", &add)));
        let number = |it: &Value| it["Attributes"]["n"]["N"].as_str()?.parse().ok();
        let mut numbers: Vec<u32> = responses.await.iter().filter_map(number).collect();
        numbers.sort_unstable();
        self.shows("13.50", numbers, Vec::from_iter(2..=21));
    }

    async fn changes_of_settings(&mut self) {
        let mut request = definition("changed");
        let index = json!({ "IndexName": "keys", "KeySchema": request["KeySchema"], "Projection": { "ProjectionType": "ALL" }, "ProvisionedThroughput": units(5) });
        request = with(
            request,
            json!({ "BillingMode": "PROVISIONED", "ProvisionedThroughput": units(5), "GlobalSecondaryIndexes": [index] }),
        );
        self.call("CreateTable", request).await;
        self.wait(60.0).await;
        let changed = |fields| with(table("changed"), fields);
        let is_settled = |it: &Value| !has("UPDATING")(it);

        let capacity = changed(json!({ "ProvisionedThroughput": units(9) }));
        let described = self.call("UpdateTable", capacity).await;
        let in_force = &described["ProvisionedThroughput"]["ReadCapacityUnits"];
        self.shows("16.52", in_force, &json!(5));
        self.wait(60.0).await;

        let of_index = json!({ "GlobalSecondaryIndexUpdates": [{ "Update": { "IndexName": "keys", "ProvisionedThroughput": units(9) } }] });
        let encryption = json!({ "SSESpecification": { "Enabled": true } });
        let warm = json!({ "WarmThroughput": { "ReadUnitsPerSecond": 13_000 } });
        for (id, change, recorded_s) in
            [("20.15", of_index, 1.9..=4.0), ("20.14", encryption, 21.0..=23.0), ("20.14 10.24", warm, 2.0..=608.0)]
        {
            let described = self.call("UpdateTable", changed(change)).await;
            self.shows(id, &described["TableStatus"], "ACTIVE");
            self.mentions(id, ("DeleteTable", table("changed")), "ResourceInUse").await;
            let took_s = self.until("DescribeTable", table("changed"), is_settled).await;
            self.takes(id, took_s, recorded_s);
        }
    }

    async fn integrations(&mut self) {
        let arn = self.create("integrated", 0).await;
        let of_table = |fields| with(table("integrated"), fields);
        let stream = arn.as_str().unwrap().replace("dynamodb", "kinesis");
        let destination = of_table(json!({ "StreamArn": stream.replace("table/", "stream/") }));
        let precision =
            json!({ "UpdateKinesisStreamingConfiguration": { "ApproximateCreationDateTimePrecision": "MICROSECOND" } });
        let update = with(destination.clone(), precision);
        #[rustfmt::skip]
        let changes = [
            ("EnableKinesisStreamingDestination", &destination, "ENABLING", "\"ACTIVE", 1.9..=7.0, "must be DISABLED or ENABLE_FAILED"),
            ("UpdateKinesisStreamingDestination", &update, "UPDATING", "\"ACTIVE", 124.0..=152.0, "ValidationException"),
            ("DisableKinesisStreamingDestination", &destination, "DISABLING", "DISABLED", 1.0..=2.1, "ValidationException"),
        ];
        for (operation, request, first, last, recorded_s, repeated) in changes {
            self.mentions("18.10", (operation, request.clone()), first).await;
            let describe = "DescribeKinesisStreamingDestination";
            let took_s = self.until(describe, table("integrated"), has(last)).await;
            self.takes("18.11", took_s, recorded_s);
            self.mentions("18.10 18.11", (operation, request.clone()), repeated).await;
        }

        for (action, recorded) in [("ENABLE", "ENABLING"), ("DISABLE", "must be ENABLED or FAILED to perform DISABLE")]
        {
            let request = of_table(json!({ "ContributorInsightsAction": action }));
            self.mentions("18.13", ("UpdateContributorInsights", request), recorded).await;
        }

        let policy =
            json!({ "Statement": { "Effect": "Deny", "Principal": "*", "Action": "dynamodb:Scan", "Resource": arn } });
        let request = json!({ "ResourceArn": arn, "Policy": policy.to_string(), "ExpectedRevisionId": "NO_POLICY" });
        for recorded in ["RevisionId", "expecting none to be present for table"] {
            self.mentions("18.15", ("PutResourcePolicy", request.clone()), recorded).await;
            self.wait(60.0).await;
        }
    }

    /// Only the server reads headers, and it does so whatever its choices.
    async fn signatures(&mut self) {
        let server = reference::start(Settings::default(), Identities::default()).await;
        let server = server.unwrap();
        for (header, recorded) in [
            (None, "MissingAuthenticationTokenException"),
            (Some("AWS4"), "MissingAuthenticationTokenException"),
            (Some("AWS4-HMAC-SHA256 Credential=a, Signature=0"), "IncompleteSignatureException"),
        ] {
            let request = Request {
                headers: vec![("authorization".to_owned(), header.map(str::to_owned))],
                ..Request::of("ListTables", &json!({}))
            };
            let answer = Answer::new(server.endpoint.call(&request).await.unwrap());
            self.shows("19.10", answer.error(), Some(recorded));
        }
        let without = |name: &str| (name.to_owned(), None);
        let incomplete = ("authorization".to_owned(), Some("AWS4-HMAC-SHA256 Credential=a".to_owned()));
        for (id, path, headers, recorded) in [
            ("16.46", "/?X-Amz-Algorithm=AWS4-HMAC-SHA256", vec![], r#"#InvalidSignatureException"}"#),
            (
                "16.47",
                "/",
                vec![incomplete, without("x-amz-date")],
                "'SignedHeaders' parameter. Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header. (Hashed with SHA-256 and encoded with Base64) Authorization=",
            ),
        ] {
            let path = Some(path.to_owned());
            let request = Request { path, headers, ..Request::of("ListTables", &json!({})) };
            let response = Answer::new(server.endpoint.call(&request).await.unwrap()).json.unwrap();
            self.shows(id, (!has(recorded)(&response)).then_some(response), None);
        }
    }
}
