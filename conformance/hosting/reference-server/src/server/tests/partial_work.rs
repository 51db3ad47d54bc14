//! Short pages, denied transfers, long waits and the tagging service, on the real model.

use lookback_reference::{Choices, Settings};
use serde_json::{Value, json};

use super::client::{RawResponse, authorization, operation, request, round_trip};
use crate::server::clock::ClockKind;
use crate::server::{Accounts, Config, Running, Server};

struct Shop(Running);

fn table(name: &str) -> Value {
    json!({
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    })
}

fn arn(name: &str) -> String {
    format!("arn:aws:dynamodb:us-east-1:111122223333:table/{name}")
}

impl Shop {
    /// A bucket and the tables `orders` and `users`, each with two entries and two tags.
    async fn open(config: Config) -> Self {
        let accounts = Accounts { single_account: true, ..Accounts::default() };
        let config = Config { clock: ClockKind::Auto, accounts, ..config };
        let shop = Self(Server::start(config).await.unwrap());
        for line in ["PUT /files", "PUT /files/a", "PUT /files/b"] {
            shop.s3(line, "").await;
        }
        for name in ["orders", "users"] {
            let mut input = table(name);
            input["Tags"] = json!([{"Key": "name", "Value": name}, {"Key": "team", "Value": "shop"}]);
            shop.call("CreateTable", input).await;
            shop.control("clock", json!({"advance_s": 60})).await;
            for id in ["a", "b"] {
                let item = json!({"TableName": name, "Item": {"id": {"S": id}}});
                shop.call("PutItem", item).await;
            }
        }
        let recovery = json!({"PointInTimeRecoveryEnabled": true});
        let input = json!({"TableName": "orders", "PointInTimeRecoverySpecification": recovery});
        shop.call("UpdateContinuousBackups", input).await;
        shop
    }

    async fn send(&self, bytes: Vec<u8>) -> RawResponse {
        let response = round_trip(self.0.addr(), &bytes).await;
        assert_eq!(response.status / 100, 2, "{}", response.text());
        response
    }

    async fn call(&self, name: &str, input: Value) -> Value {
        let bytes = operation(name, input.to_string().as_bytes());
        self.send(bytes).await.json()
    }

    async fn s3(&self, line: &str, body: &str) -> String {
        let response = super::s3::send(&self.0, line, &[], body.as_bytes()).await;
        assert_eq!(response.status / 100, 2, "{}", response.text());
        response.text()
    }

    async fn control(&self, route: &str, body: Value) {
        let line = format!("POST /_lookback/{route}");
        self.send(request(&line, &[], body.to_string().as_bytes())).await;
    }

    async fn fault(&self, operation: &str, kind: &str) {
        let fault = json!([{"operation": operation, "nth": 1, "kind": kind}]);
        self.control("faults", fault).await;
    }

    async fn get_resources(&self, input: Value) -> Value {
        let signed = authorization("k", "us-east-1").replace("dynamodb", "tagging");
        let target = "ResourceGroupsTaggingAPI_20170126.GetResources";
        let headers = [("authorization", &*signed), ("x-amz-target", target)];
        let bytes = request("POST /", &headers, input.to_string().as_bytes());
        round_trip(self.0.addr(), &bytes).await.json()
    }
}

#[tokio::test]
async fn a_stale_read_misses_only_the_writes_of_the_last_second() {
    let shop = Shop::open(Config::default()).await;
    let key = |id| json!({"id": {"S": id}});
    shop.call("DeleteItem", json!({"TableName": "orders", "Key": key("a")})).await;
    shop.call("PutItem", json!({"TableName": "orders", "Item": key("c")})).await;
    let finds = async |id, is_consistent: bool| {
        let keys = json!({"Keys": [key(id)], "ConsistentRead": is_consistent});
        let values = json!({":id": {"S": id}});
        let mut found = Vec::new();
        for (name, mut input) in [
            ("GetItem", json!({"Key": key(id)})),
            ("BatchGetItem", json!({"RequestItems": {"orders": keys}})),
            ("Query", json!({"KeyConditionExpression": "id = :id", "ExpressionAttributeValues": values})),
            ("Scan", json!({})),
        ] {
            (input["TableName"], input["ConsistentRead"]) = (json!("orders"), json!(is_consistent));
            shop.fault(name, "stale_read").await;
            found.push(shop.call(name, input).await.to_string().contains(&key(id).to_string()));
        }
        found
    };
    for (id, is_consistent, is_found) in
        [("a", false, true), ("b", false, true), ("c", false, false), ("a", true, false), ("c", true, true)]
    {
        assert_eq!(finds(id, is_consistent).await, [is_found; 4], "{id}");
    }
    shop.control("clock", json!({"advance_s": 1.001})).await;
    assert_eq!([finds("a", false).await, finds("c", false).await], [[false; 4], [true; 4]]);
}

#[tokio::test]
async fn a_short_page_has_a_cursor_that_leads_to_the_rest() {
    let shop = Shop::open(Config::default()).await;
    #[rustfmt::skip]
    let reads = [
        ("Scan", json!({"TableName": "orders"}), "Items", "LastEvaluatedKey", "ExclusiveStartKey"),
        ("ListTables", json!({}), "TableNames", "LastEvaluatedTableName", "ExclusiveStartTableName"),
        ("ListTagsOfResource", json!({"ResourceArn": arn("orders")}), "Tags", "NextToken", "NextToken"),
    ];
    for (name, mut input, entries, cursor, start) in reads {
        // The fault of another operation leaves a page whole.
        shop.fault(name, "unprocessed").await;
        let whole = shop.call(name, input.clone()).await;
        shop.fault(name, "short_page").await;
        let first = shop.call(name, input.clone()).await;
        input[start] = first[cursor].clone();
        let rest = shop.call(name, input).await;
        assert_eq!(first[entries], json!([whole[entries][0]]), "{name}");
        assert_eq!(rest[entries], json!([whole[entries][1]]), "{name}");
    }

    shop.fault("Scan", "short_page").await;
    let filtered = json!({"TableName": "orders", "FilterExpression": "attribute_exists(paid)"});
    let page = shop.call("Scan", filtered).await;
    assert!(page["Items"] == json!([]) && page["LastEvaluatedKey"].is_object());

    shop.fault("ListObjectsV2", "short_page").await;
    let page = shop.s3("GET /files?list-type=2&max-keys=9", "").await;
    assert!(page.contains("<NextContinuationToken>") && !page.contains("<Key>b"));
}

#[tokio::test]
async fn a_denied_transfer_is_accepted_and_then_fails_without_a_trace() {
    let shop = Shop::open(Config::default()).await;
    shop.fault("ExportTableToPointInTime", "access_denied").await;
    for status in ["FAILED", "COMPLETED"] {
        let input = json!({"TableArn": arn("orders"), "S3Bucket": "files", "ClientToken": status});
        let started = shop.call("ExportTableToPointInTime", input).await;
        assert_eq!(started["ExportDescription"]["ExportStatus"], "IN_PROGRESS");
        let id = json!({"ExportArn": started["ExportDescription"]["ExportArn"]});
        let ended = &shop.call("DescribeExport", id).await["ExportDescription"];
        assert_eq!(ended["ExportStatus"], status);
        assert_eq!(ended["FailureCode"] == "S3AccessDenied", status == "FAILED");
        let listing = shop.s3("GET /files", "").await;
        assert_eq!(listing.contains("AWSDynamoDB"), status == "COMPLETED");
    }

    shop.fault("ImportTable", "access_denied").await;
    let input = json!({
        "ClientToken": "once", "InputFormat": "DYNAMODB_JSON", "S3BucketSource": {"S3Bucket": "files"},
        "TableCreationParameters": table("imported"),
    });
    let started = shop.call("ImportTable", input).await;
    let id = json!({"ImportArn": started["ImportTableDescription"]["ImportArn"]});
    let ended = &shop.call("DescribeImport", id).await["ImportTableDescription"];
    assert_eq!(ended["FailureCode"], "S3AccessDenied");
    let tables = shop.call("ListTables", json!({})).await;
    assert_eq!(tables["TableNames"], json!(["orders", "users"]));
}

#[tokio::test]
async fn with_long_waits_a_restore_has_to_be_slept_through() {
    // A typical restore takes 200 s.
    // A client that does not sleep is spared the wait by its third poll, or sooner if it seems to sleep in real time.
    for (has_long_waits, sleep_s, expected_polls) in [(false, 20, 1..=1), (true, 20, 10..=10), (true, 0, 2..=3)] {
        let settings = Settings { choices: Choices::typical(), ..Settings::default() };
        let shop = Shop::open(Config { settings, has_long_waits, ..Config::default() }).await;
        let input = json!({"SourceTableName": "orders", "TargetTableName": "copy", "UseLatestRestorableTime": true});
        shop.call("RestoreTableToPointInTime", input).await;
        let (mut polls, copy) = (1, json!({"TableName": "copy"}));
        while shop.call("DescribeTable", copy.clone()).await["Table"]["TableStatus"] != "ACTIVE" {
            shop.control("clock", json!({"advance_s": sleep_s})).await;
            polls += 1;
        }
        assert!(expected_polls.contains(&polls), "{polls}");
    }
}

#[tokio::test]
async fn the_tagging_service_lists_tables_and_buckets() {
    let shop = Shop::open(Config::default()).await;
    let tags = "<Tagging><TagSet><Tag><Key>team</Key><Value>data</Value></Tag></TagSet></Tagging>";
    shop.s3("PUT /files?tagging", tags).await;
    shop.call("CreateTable", table("untagged")).await;
    let (orders, users, files) = (arn("orders"), arn("users"), "arn:aws:s3:::files");
    #[rustfmt::skip]
    let requests = [
        (json!({}), json!([orders, users, files])),
        (json!({"ResourceTypeFilters": ["dynamodb:table"]}), json!([orders, users])),
        (json!({"ResourceARNList": [users, arn("untagged")]}), json!([users])),
        (json!({"TagFilters": [{"Key": "team", "Values": ["data"]}]}), json!([files])),
        (json!({"TagFilters": [{"Key": "team"}, {"Key": "name", "Values": ["orders"]}]}), json!([orders])),
        (json!({"ResourcesPerPage": 1, "PaginationToken": orders}), json!([users])),
    ];
    for (input, expected) in requests {
        let page = shop.get_resources(input.clone()).await;
        let found = page["ResourceTagMappingList"].as_array().unwrap().iter();
        let found = Value::from_iter(found.map(|it| it["ResourceARN"].clone()));
        assert_eq!(found, expected, "{input}");
        let has_more = input.get("ResourcesPerPage").is_some();
        assert_eq!(page["PaginationToken"] == users, has_more, "{input}");
    }
    #[rustfmt::skip]
    let others = [
        ("TagFilters", json!([{"Key": "team"}])), ("ResourceTypeFilters", json!(["dynamodb"])),
        ("ResourcesPerPage", json!(1)), ("TagsPerPage", json!(100)), ("PaginationToken", json!(orders)),
    ];
    for (member, value) in others {
        let input = json!({"ResourceARNList": [users], member: value});
        let error = shop.get_resources(input).await;
        assert_eq!(error["__type"], "InvalidParameterException", "{member}");
    }
    let untag = json!({"ResourceArn": users, "TagKeys": ["name", "team"]});
    shop.send(operation("UntagResource", untag.to_string().as_bytes())).await;
    shop.control("clock", json!({"advance_s": 60})).await;
    shop.s3("DELETE /files?tagging", "").await;
    let input = json!({"ResourceARNList": [users, files, arn("untagged")]});
    assert_eq!(
        shop.get_resources(input).await["ResourceTagMappingList"],
        json!([{"ResourceARN": users, "Tags": []}, {"ResourceARN": files, "Tags": []}])
    );
    let foreign = shop.get_resources(json!({"ResourceTypeFilters": ["sqs"]})).await;
    assert!(foreign["Message"].as_str().unwrap().contains("not those of sqs"));
}
