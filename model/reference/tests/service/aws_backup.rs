//! AWS Backup. A test's name begins with the rules of `corpus/aws-backup.md` that it holds the model to.

mod copies;
mod jobs;
mod locks;
mod notes;
mod plans;
mod points;
mod policies;
mod programs;
mod recorded;
mod restores;
mod schedules;
mod selections;
mod settings;
mod tags;

use serde_json::{Value, json};

use crate::fixture::{ErrorResponse, TestService, error_response, merged, text};

const ROLE: &str = "arn:aws:iam::111122223333:role/backup";
const MUSIC: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/Music";
const INVALID_VALUE: &str = "InvalidParameterValueException";

const DAY_S: i64 = 86_400;

/// A rule for the vault `main`.
fn rule(name: &str, more: Value) -> Value {
    merged(json!({"RuleName": name, "TargetBackupVaultName": "main"}), more)
}

fn plan_input(rules: &[Value]) -> Value {
    json!({"BackupPlan": {"BackupPlanName": "nightly", "Rules": rules}})
}

fn selection_input(plan: &Value, more: Value) -> Value {
    let selection = merged(json!({"SelectionName": "tables", "IamRoleArn": ROLE}), more);
    json!({"BackupPlanId": plan["BackupPlanId"], "BackupSelection": selection})
}

fn forbidden() -> ErrorResponse {
    error_response("AccessDeniedException", "Insufficient privileges to perform this action.")
}

fn no_such_point() -> ErrorResponse {
    error_response("ResourceNotFoundException", "Cannot find recovery point")
}

/// The request that names a point of the vault `main`.
fn in_main(point: &str) -> Value {
    json!({"BackupVaultName": "main", "RecoveryPointArn": point})
}

fn backup_input(more: Value) -> Value {
    merged(json!({"BackupVaultName": "main", "ResourceArn": MUSIC, "IamRoleArn": ROLE}), more)
}

fn restore_input(point: &str, metadata: Value) -> Value {
    json!({"RecoveryPointArn": point, "IamRoleArn": ROLE, "Metadata": metadata})
}

/// The time from one date of a description to another, in milliseconds.
fn between_ms(description: &Value, from: &str, to: &str) -> i64 {
    let seconds = |member: &str| description[member].as_f64().unwrap();
    ((seconds(to) - seconds(from)) * 1e3).round() as i64
}

impl TestService {
    /// Adds the vault `main`, and the table `Music` with the item `a`, which is older than any band.
    fn with_vault(mut self) -> Self {
        self.backup_ok("CreateBackupVault", json!({"BackupVaultName": "main"}));
        self.create_table("Music");
        self.put("Music", json!({"pk": "a"}));
        self.advance_s(61);
        self
    }

    fn call_backup(&mut self, operation: &str, input: Value) -> Result<Value, ErrorResponse> {
        let (target, body) = (format!("AWSBackup.{operation}"), input.to_string());
        let answer = self.service.answer(self.now_us, &self.caller, Some(&target), body.as_bytes());
        self.service.check_invariants().unwrap();
        let body: Value = serde_json::from_slice(&answer.body).unwrap();
        if answer.status == 200 {
            return Ok(body);
        }
        let error = error_response(&text(&body["__type"]), text(&body["Message"]));
        // Rules 3 and 8.
        let is_denied = error.code == forbidden().code;
        assert_eq!(answer.status, if is_denied { 403 } else { 400 });
        Err(error)
    }

    #[track_caller]
    fn backup_ok(&mut self, operation: &str, input: Value) -> Value {
        self.call_backup(operation, input).unwrap()
    }

    #[track_caller]
    fn backup_error(&mut self, operation: &str, input: Value) -> ErrorResponse {
        self.call_backup(operation, input).unwrap_err()
    }

    /// Describes the `Backup`, `Copy` or `Restore` job whose id `started` has.
    fn job(&mut self, kind: &str, started: &Value) -> Value {
        let id = format!("{kind}JobId");
        let job = self.backup_ok(&format!("Describe{kind}Job"), json!({&id: started[&id]}));
        job.get("CopyJob").unwrap_or(&job).clone()
    }

    fn end_of_job(&mut self, kind: &str, started: &Value) -> Value {
        loop {
            let job = self.job(kind, started);
            if !job["CompletionDate"].is_null() {
                return job;
            }
            self.now_us = self.service.next_due(self.now_us).unwrap();
        }
    }

    #[track_caller]
    fn run_job(&mut self, kind: &str, input: Value) -> Value {
        let started = self.backup_ok(&format!("Start{kind}Job"), input);
        self.end_of_job(kind, &started)
    }

    /// Backs `Music` up into `main`, and returns the point's ARN.
    fn point(&mut self, more: Value) -> String {
        let job = self.run_job("Backup", backup_input(more));
        assert_eq!(job["State"], "COMPLETED", "{job}");
        text(&job["RecoveryPointArn"])
    }

    /// Restores a point into a new table, and returns the keys of its items.
    fn keys_of(&mut self, point: &str, target: &str) -> Vec<String> {
        let metadata = json!({"targetTableName": target, "encryptionType": "Default"});
        let job = self.run_job("Restore", restore_input(point, metadata));
        assert_eq!(job["Status"], "COMPLETED", "{job}");
        self.items(target).into_keys().collect()
    }

    /// The pages of a listing, each as the texts that its entries have in `member`.
    fn pages(&mut self, operation: &str, mut input: Value, member: &str) -> Vec<Vec<String>> {
        let mut pages = Vec::new();
        loop {
            let page = self.backup_ok(operation, input.clone());
            let entries = page.as_object().unwrap().values().find_map(Value::as_array).unwrap();
            pages.push(entries.iter().map(|it| text(&it[member])).collect());
            if page["NextToken"].is_null() {
                return pages;
            }
            input["NextToken"] = page["NextToken"].clone();
        }
    }

    fn has_remarked(&self, words: &str) -> bool {
        self.service.aws_backup_remarks().iter().any(|it| it.contains(words))
    }

    /// Declares a plan that takes `Music`.
    fn plan(&mut self, rules: &[Value]) -> Value {
        let plan = self.backup_ok("CreateBackupPlan", plan_input(rules));
        self.backup_ok("CreateBackupSelection", selection_input(&plan, json!({"Resources": [MUSIC]})));
        plan
    }

    /// The listed `Backup` or `Copy` jobs, oldest first.
    fn jobs(&mut self, kind: &str) -> Vec<Value> {
        let (mut jobs, mut input) = (Vec::new(), json!({}));
        loop {
            let page = self.backup_ok(&format!("List{kind}Jobs"), input.clone());
            jobs.extend(page[format!("{kind}Jobs")].as_array().unwrap().clone());
            input["NextToken"] = page["NextToken"].clone();
            if page["NextToken"].is_null() {
                jobs.sort_by_key(|it| it["CreationDate"].as_f64().unwrap() as i64);
                return jobs;
            }
        }
    }

    fn points_of_main(&mut self, more: Value) -> Vec<Vec<String>> {
        let input = merged(json!({"BackupVaultName": "main"}), more);
        self.pages("ListRecoveryPointsByBackupVault", input, "RecoveryPointArn")
    }
}
