//! Prints the CPU time of daily backups of 100 tables of 1,000 items: by a plan in one step of the clock, and by calls.
//!
//! Run `cargo run --release -p lookback-benches --bin backup_plan [RETENTION_DAYS]`. Without a retention, every point
//! is kept.

use std::error::Error;

use lookback_benches::{Model, median, process_cpu_ns};
use serde_json::{Value, json};

const TABLES: usize = 100;
const ITEMS: usize = 1_000;
const DAY_US: i64 = 86_400_000_000;
const TURNS: usize = 5;

type Outcome<T> = Result<T, Box<dyn Error>>;

fn vault() -> Value {
    json!({"BackupVaultName": "bench"})
}

/// A service with the vault and the tables, and the body of a StartBackupJob for each table.
fn prepared(lifecycle: &Value) -> Outcome<(Model, Vec<String>)> {
    let (mut model, mut requests) = (Model::with_empty_table()?, Vec::new());
    model.call("AWSBackup.CreateBackupVault", &vault())?;
    for name in (0..TABLES).map(|it| format!("planned-{it}")) {
        let table = json!({
            "TableName": name, "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        });
        let created = model.call("DynamoDB_20120810.CreateTable", &table)?;
        model.advance_one_minute();
        for id in 0..ITEMS {
            let put = json!({"TableName": name, "Item": {"id": {"S": id.to_string()}}});
            model.call("DynamoDB_20120810.PutItem", &put)?;
        }
        let arn = created.pointer("/TableDescription/TableArn");
        requests.push(
            json!({"BackupVaultName": "bench", "ResourceArn": arn, "IamRoleArn": "role", "Lifecycle": lifecycle})
                .to_string(),
        );
    }
    Ok((model, requests))
}

/// The CPU time in nanoseconds, and the number of points at the end.
fn measure(is_planned: bool, days: i64, lifecycle: &Value) -> Outcome<(u64, Value)> {
    let (mut model, requests) = prepared(lifecycle)?;
    let start_ns = process_cpu_ns();
    if is_planned {
        let rule = json!({"RuleName": "daily", "TargetBackupVaultName": "bench", "Lifecycle": lifecycle});
        let input = json!({"BackupPlan": {"BackupPlanName": "bench", "Rules": [rule]}});
        let plan = model.call("AWSBackup.CreateBackupPlan", &input)?;
        let selection = json!({"SelectionName": "all", "IamRoleArn": "role", "Resources": ["arn:aws:dynamodb:*:*:table/planned-*"]});
        let input = json!({"BackupPlanId": plan.get("BackupPlanId"), "BackupSelection": selection});
        model.call("AWSBackup.CreateBackupSelection", &input)?;
        model.advance(days * DAY_US);
    } else {
        for _ in 0..days {
            for request in &requests {
                model.answer("AWSBackup.StartBackupJob", request.as_bytes());
            }
            model.advance(DAY_US);
        }
    }
    let vault = model.call("AWSBackup.DescribeBackupVault", &vault())?;
    let point_count = vault.get("NumberOfRecoveryPoints").cloned();
    Ok((process_cpu_ns() - start_ns, point_count.unwrap_or_default()))
}

fn main() -> Outcome<()> {
    let retention_days = std::env::args().nth(1).map(|it| it.parse::<u32>()).transpose()?;
    let lifecycle = json!({"DeleteAfterDays": retention_days});
    for (name, is_planned, days) in
        [("a year by calls", false, 365), ("a year by a plan", true, 365), ("ten years by a plan", true, 3_650)]
    {
        let (mut times_ns, mut point_count) = (Vec::new(), Value::Null);
        for _ in 0..TURNS {
            let took_ns;
            (took_ns, point_count) = measure(is_planned, days, &lifecycle)?;
            times_ns.push(took_ns);
        }
        println!("{name:20} {:.3} s, the median of {TURNS}; {point_count} points", median(times_ns) as f64 / 1e9);
    }
    Ok(())
}
