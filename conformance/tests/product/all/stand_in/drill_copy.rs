//! `lookback drill --aws --copy` on a table that something else has restored, and `--join` of its shards.

use serde_json::json;

use crate::all::stand_in::command::isolated_lookback;
use crate::all::stand_in::drill::Account;
use crate::all::stand_in::gateway::ACCOUNT;
use crate::hooks::proxy::edit_json;

#[tokio::test]
async fn a_copy_that_something_else_restored_is_judged_and_only_read() {
    let account = Account::start().await;
    let at_s = account.earlier_s().await;
    let restore = json!({ "SourceTableName": "orders", "TargetTableName": "theirs", "RestoreDateTime": at_s });
    account.call("RestoreTableToPointInTime", &restore).await;
    let options = format!("--copy theirs --at {at_s}");
    account.drill(&options).await.assert_exit(0, &["passed: orders restores", "How long the restore took"]);
    account.call("DeleteItem", &json!({ "TableName": "theirs", "Key": { "id": { "S": "1" } } })).await;
    account.drill(&options).await.assert_exit(1, &["1 wrong"]);
    for (options, printed) in [
        ("--copy theirs", "by --at TIME"),
        ("--copy orders", "is the source table"),
        ("--copy absent", "no table absent"),
    ] {
        account.drill(options).await.assert_exit(2, &[printed]);
    }
    for change in ["Restore", "Delete", "Tag", "Update", "Put"] {
        assert!(account.requests(change).is_empty(), "{change}");
    }
    assert_eq!(account.leftovers().await, (1, 0));
}

#[tokio::test]
async fn the_join_passes_only_if_every_shard_of_that_instant_ran_and_passed() {
    let (account, folder) = (Account::start().await, tempfile::tempdir().unwrap());
    let at_s = account.earlier_s().await;
    let restore = json!({ "SourceTableName": "orders", "TargetTableName": "theirs", "RestoreDateTime": at_s });
    account.call("RestoreTableToPointInTime", &restore).await;
    let path = |name: &str| folder.path().join(name).display().to_string();
    let job = async |name: &str, shard: &str, at_s: u64| {
        let options = format!("--copy theirs --at {at_s} --shard {shard} --json {}", path(name));
        account.drill(&options).await.status
    };
    let passing = tokio::join!(
        job("0", "0/2", at_s),
        job("1", "1/2", at_s),
        job("older", "1/2", at_s - 1),
        job("third", "1/3", at_s)
    );
    // A shard without the table's only key proves nothing by itself.
    assert!(matches!((passing.0, passing.1), (0, 3) | (3, 0)), "{passing:?}");
    let changed = json!({ "TableName": "theirs", "Item": { "id": { "S": "1" }, "wrong": { "N": "1" } } });
    account.call("PutItem", &changed).await;
    tokio::join!(job("wrong-0", "0/2", at_s), job("wrong-1", "1/2", at_s));
    std::fs::write(path("foreign"), "{}").unwrap();
    let at = format!("--table orders --at {at_s}");
    for (subject, names, status, printed) in [
        (at.as_str(), "1 0", 0, "passed: 2 of 2 shards passed; 1 key compared"),
        (&at, "wrong-0 wrong-1", 1, "FAILED: 1 of 2 shards passed"),
        (&at, "0", 2, "shard 1/2: no report"),
        (&at, "0 0", 2, "repeats shard 0/2"),
        (&at, "0 older", 2, "older is of another drill: its instant"),
        (&at, "0 third", 2, "third is of shard 1/3"),
        (&at, "0 foreign", 2, "foreign is no report"),
        (&at, "0 absent", 2, "absent cannot be read"),
        (&at.replace("orders", "other"), "0 1", 2, "its table"),
        ("--table orders", "0 1", 2, "needs the --at or --backup"),
    ] {
        let mut join = isolated_lookback(&["drill"]);
        join.args(&Vec::from_iter(subject.split(' '))).arg("--join");
        names.split(' ').fold(&mut join, |join, name| join.arg(path(name)));
        join.wait_for_exit().await.assert_exit(status, &[printed]);
    }
}

#[tokio::test]
async fn a_given_copy_is_neither_accused_of_later_changes_nor_given_more_time_than_it_has() {
    let account = Account::start().await;
    let item = |id: &str| json!({ "TableName": "orders", "Item": { "id": { "S": id } } });
    let at_s = account.clock.now().await.unwrap() as u64;
    account.clock.advance(20.0).await.unwrap();
    account.call("PutItem", &item("late")).await;
    account.clock.advance(3_600.0).await.unwrap();
    let restore = json!({ "SourceTableName": "orders", "TargetTableName": "theirs", "RestoreDateTime": at_s + 45 });
    account.call("RestoreTableToPointInTime", &restore).await;
    account.clock.advance(3_600.0).await.unwrap();
    let options = |at_s: u64, more: &str| format!("--copy theirs --at {at_s} {more}");
    let [wide, narrow, future] =
        [options(at_s, "--of-backup"), options(at_s, "--point-in-time"), options(at_s + 86_400, "--max-wait 1")];
    let (wide, narrow, future) = tokio::join!(account.drill(&wide), account.drill(&narrow), account.drill(&future));
    wide.assert_exit(0, &["with 1 key as of another instant of the band"]);
    narrow.assert_exit(1, &["1 wrong"]);
    future.assert_exit(2, &["is in the future"]);

    let options = options(at_s + 1_800, "");
    account.gateway.after(|operation, body, answer| {
        if operation == "DescribeTable" && body["TableName"] == "orders" {
            edit_json(answer, |it| it["Table"]["GlobalSecondaryIndexes"] = json!([{ "IndexName": "later" }]));
        }
    });
    account.drill(&options).await.assert_exit(3, &["may have got it after the instant"]);
}

#[tokio::test]
async fn an_export_of_another_table_or_instant_or_of_both_sides_proves_nothing() {
    let account = Account::start().await;
    let at_s = account.earlier_s().await;
    let arn = format!("arn:aws:dynamodb:eu-west-1:{ACCOUNT}:table/orders");
    account
        .call(
            "ExportTableToPointInTime",
            &json!({ "TableArn": arn, "S3Bucket": "drills", "ExportTime": at_s, "ClientToken": "once" }),
        )
        .await;
    let restore = json!({ "SourceTableName": "orders", "TargetTableName": "twin", "RestoreDateTime": at_s });
    account.call("RestoreTableToPointInTime", &restore).await;
    account.clock.advance(3_600.0).await.unwrap();
    for (table, copy, at_s, status, printed) in [
        ("orders", "twin", at_s, 0, "passed: orders"),
        ("orders", "twin", at_s + 600, 3, "and not at the instant"),
        ("twin", "orders", at_s, 3, "NOT JUDGED: twin"),
    ] {
        let line = format!("drill --table {table} --copy {copy} --at {at_s} --export s3://drills");
        account.gateway.lookback(&line).wait_for_exit().await.assert_exit(status, &[printed]);
    }
    for (line, status, printed) in [
        (
            "verify-export s3://drills --against s3://drills/AWSDynamoDB --region eu-west-1",
            0,
            "both sides are the same export",
        ),
        ("verify-export dynamodb://orders --against dynamodb://twin", 2, "there is no profile typo"),
    ] {
        let mut command = isolated_lookback(&Vec::from_iter(line.split(' ')));
        command
            .env("AWS_ENDPOINT_URL", &account.gateway.url)
            .env("AWS_ACCESS_KEY_ID", ACCOUNT)
            .env("AWS_PROFILE", "typo");
        command.wait_for_exit().await.assert_exit(status, &[printed]);
    }
}
