//! Which tables a plan takes.

use super::*;

/// The tables that one firing backs up, of `Music`, `orders` (backup=daily, stage=prod) and `orders-test`
/// (backup=daily).
fn taken(selection: Value, has_opted_in: bool) -> String {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let plan = aws.backup_ok("CreateBackupPlan", plan_input(&[rule("daily", json!({}))]));
    aws.backup_ok("CreateBackupSelection", selection_input(&plan, selection));
    let (daily, prod) = (json!({"Key": "backup", "Value": "daily"}), json!({"Key": "stage", "Value": "prod"}));
    aws.create_table_with("orders", json!({"Tags": [daily, prod]}));
    aws.create_table_with("orders-test", json!({"Tags": [daily]}));
    let setting = json!({"DynamoDB": has_opted_in});
    aws.backup_ok("UpdateRegionSettings", json!({"ResourceTypeOptInPreference": setting}));
    assert_eq!(aws.backup_ok("DescribeRegionSettings", json!({}))["ResourceTypeOptInPreference"], setting);
    aws.advance_s(DAY_S);
    let mut names = Vec::from_iter(aws.jobs("Backup").iter().map(|it| text(&it["ResourceName"])));
    assert_eq!(names.is_empty(), aws.service.aws_backup_remarks().iter().any(|it| it.ends_with("took no table")));
    names.sort();
    names.join(" ")
}

fn tag(key: &str, value: &str) -> Value {
    json!({"ConditionType": "STRINGEQUALS", "ConditionKey": key, "ConditionValue": value})
}

fn of_all(operator: &str, key: &str, value: &str) -> Value {
    json!({"Resources": ["*"], "Conditions": {operator: [{"ConditionKey": key, "ConditionValue": value}]}})
}

#[test]
fn rule_48_arns_and_tags_are_united_and_conditions_and_exclusions_narrow_them() {
    let (orders, stage) = (MUSIC.replace("Music", "orders"), "aws:ResourceTag/stage");
    for (selection, opted_in, opted_out) in [
        (json!({"Resources": [orders]}), "orders", "orders"),
        (json!({"Resources": [format!("{orders}*")]}), "orders orders-test", "orders orders-test"),
        (
            json!({"Resources": ["arn:aws:dynamodb:*:*:table/*"], "NotResources": [format!("{orders}-*")]}),
            "Music orders",
            "Music orders",
        ),
        (json!({"Resources": ["arn:aws:ec2:*:*:volume/*"]}), "", ""),
        (json!({"Resources": ["*"]}), "Music orders orders-test", ""),
        (json!({"Resources": ["arn:aws:dynamodb:*"]}), "Music orders orders-test", ""),
        (json!({"Resources": ["arn:aws:dynamodb:us-east-1:*:*"]}), "Music orders orders-test", ""),
        (
            json!({"ListOfTags": [tag("stage", "prod"), tag("stage", "test")], "Resources": [MUSIC]}),
            "Music orders",
            "Music",
        ),
        (json!({"ListOfTags": [tag("backup", "daily")]}), "orders orders-test", ""),
        (json!({"ListOfTags": [tag("Backup", "daily")]}), "", ""),
        (of_all("StringEquals", stage, "prod"), "orders", ""),
        (of_all("StringEquals", stage, "pro*"), "", ""),
        (of_all("StringLike", stage, "pro*"), "orders", ""),
        (of_all("StringNotEquals", stage, "prod"), "Music orders-test", ""),
        (of_all("StringNotLike", stage, "*o*"), "Music orders-test", ""),
    ] {
        assert_eq!([true, false].map(|it| taken(selection.clone(), it)), [opted_in, opted_out], "{selection}");
    }
}

#[test]
fn rule_62_a_bad_selection_is_rejected() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let plan = aws.plan(&[rule("daily", json!({}))]);
    for selection in [
        json!({}),
        json!({"Resources": ["Music"]}),
        json!({"Resources": ["arn:aws:dynamodb:*:*:table/*-prod"]}),
        json!({"ListOfTags": [merged(tag("a", "b"), json!({"ConditionType": "LIKE"}))]}),
        of_all("StringEquals", "stage", "prod"),
        merged(of_all("StringEquals", "aws:ResourceTag/stage", "prod"), json!({"Resources": []})),
    ] {
        let error = aws.backup_error("CreateBackupSelection", selection_input(&plan, selection.clone()));
        assert_eq!(error.code, INVALID_VALUE, "{selection}");
    }
}
