//! The interface through which a mutant wraps the model: JSON requests and responses, and extra calls.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_reference::{Caller, Service};
use serde_json::{Value, json};

use crate::json::Json;
use crate::mutant::ThreadSafe;
use crate::mutated::{Common, Sender, Stage, TypedState};
use crate::objects::ExportEdit;

/// The prefix of the X-Amz-Target header.
pub(crate) const TARGET_PREFIX: &str = "DynamoDB_20120810.";
/// The operation that restores a backup.
pub const RESTORE_FROM_BACKUP: &str = "RestoreTableFromBackup";
/// The operation that restores to a point in time.
pub const RESTORE_TO_TIME: &str = "RestoreTableToPointInTime";
/// The operation that starts an export.
pub const EXPORT: &str = "ExportTableToPointInTime";
/// The single-item write operations.
pub const ITEM_WRITES: &str = "PutItem UpdateItem DeleteItem";
/// No operation of DynamoDB: it tells a mutant that its process crashes.
pub const CRASH: &str = "Crash";
/// Matches every error in `on_error` and `is_error`.
pub const ANY_ERROR: &str = "";
/// The suffix of a SYSTEM backup's ARN.
pub(crate) const SYSTEM_ARN_SUFFIX: &str = "-00000000";
pub const DAY_S: f64 = 86_400.0;

/// Splits a space-separated list such as `GetItem Query Scan`.
pub fn split_list(list: &str) -> impl Iterator<Item = &str> {
    list.split_whitespace()
}

/// The operation that an X-Amz-Target header names; empty if it names none.
pub(crate) fn operation_of(target: Option<&str>) -> &str {
    let operation = target.and_then(|it| it.strip_prefix(TARGET_PREFIX));
    operation.unwrap_or_default()
}

/// One request on its way to the model.
#[derive(Clone, Debug)]
pub struct Call {
    /// The X-Amz-Target header.
    pub target: Option<String>,
    /// The raw body.
    pub raw: Vec<u8>,
    /// The body; null where it is not JSON.
    pub body: Value,
}

impl Call {
    /// Wraps a raw request.
    pub fn new(target: Option<String>, raw: Vec<u8>) -> Self {
        Self { target, body: serde_json::from_slice(&raw).unwrap_or_default(), raw }
    }

    /// A well-formed request for this operation.
    pub fn of(operation: &str, body: &Value) -> Self {
        let target = format!("{TARGET_PREFIX}{operation}");
        Self::new(Some(target), body.to_string().into_bytes())
    }

    /// The operation's name; empty where the header names none.
    pub fn operation(&self) -> &str {
        operation_of(self.target.as_deref())
    }

    /// Whether the call's operation is in this space-separated list.
    pub fn is(&self, operations: &str) -> bool {
        split_list(operations).any(|operation| operation == self.operation())
    }

    /// Whether the body is JSON.
    pub fn is_json(&self) -> bool {
        serde_json::from_slice::<Value>(&self.raw).is_ok()
    }

    /// A string member of the body; empty if there is none.
    pub fn text(&self, member: &str) -> &str {
        self.body[member].as_str().unwrap_or_default()
    }

    /// The request's `TableName`.
    pub fn table_name(&self) -> &str {
        self.text("TableName")
    }

    /// The request's `BackupArn`.
    pub fn backup_arn(&self) -> &str {
        self.text("BackupArn")
    }

    /// Whether the request's `BackupArn` is that of a SYSTEM backup.
    pub fn names_system_backup(&self) -> bool {
        self.backup_arn().ends_with(SYSTEM_ARN_SUFFIX)
    }

    /// Whether the body has this member, and not as null.
    pub fn has(&self, member: &str) -> bool {
        !self.body[member].is_null()
    }

    /// A request body with only this call's `TableName` and `Key`, as GetItem takes it.
    pub fn table_and_key(&self) -> Value {
        json!({ "TableName": self.table_name(), "Key": self.body["Key"] })
    }

    /// Whether this is an UpdateContinuousBackups call that sets `PointInTimeRecoveryEnabled` to `enabled`.
    pub fn sets_pitr_enabled(&self, enabled: bool) -> bool {
        let pointer = "/PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled";
        self.is("UpdateContinuousBackups") && self.body.pointer(pointer) == Some(&json!(enabled))
    }

    /// The call with an edited body. A body that is not a JSON object is left unchanged.
    pub fn edited(&self, edit: impl FnOnce(&mut Value)) -> Self {
        let mut call = self.clone();
        if call.body.is_object() {
            edit(&mut call.body);
            call.raw = call.body.to_string().into_bytes();
        }
        call
    }

    /// The call with its raw text rewritten.
    pub fn rewritten(&self, rewrite: impl FnOnce(&str) -> String) -> Self {
        match std::str::from_utf8(&self.raw) {
            Ok(text) => Self::new(self.target.clone(), rewrite(text).into_bytes()),
            Err(_) => self.clone(),
        }
    }

    /// The same call without these space-separated members.
    pub fn without(&self, members: &str) -> Self {
        self.edited(|body| {
            for member in split_list(members) {
                body.remove_at(&format!("/{member}"));
            }
        })
    }

    /// The call with one member set.
    pub fn with(&self, member: &str, value: impl Into<Value>) -> Self {
        self.edited(|body| body.put(&format!("/{member}"), value))
    }
}

/// A response on its way from the model to the client.
#[derive(Clone, Debug, PartialEq)]
pub struct Reply {
    /// HTTP status.
    pub status: u16,
    /// The body; null for an empty one.
    pub body: Value,
}

impl Reply {
    pub fn ok(body: Value) -> Self {
        Self { status: 200, body }
    }

    /// An error in DynamoDB's format.
    pub fn error(code: &str, message: impl Into<String>) -> Self {
        let namespace = match code {
            "ValidationException" | "AccessDeniedException" => "com.amazon.coral.validate",
            _ => "com.amazonaws.dynamodb.v20120810",
        };
        let body = json!({ "__type": format!("{namespace}#{code}"), "message": message.into() });
        Self { status: 400, body }
    }

    /// Whether this is a success.
    pub fn is_ok(&self) -> bool {
        self.status == 200
    }

    /// Whether this is an error with that name, or with that text in its message.
    pub fn is_error(&self, error: &str) -> bool {
        !self.is_ok() && (self.code() == error || self.message().contains(error))
    }

    /// The error code, which follows `#` in `__type`; empty for a success.
    pub fn code(&self) -> &str {
        let name = self.body.text("/__type").rsplit('#').next();
        name.unwrap_or_default()
    }

    /// The message of an error.
    pub fn message(&self) -> &str {
        match self.body.text("/message") {
            "" => self.body.text("/Message"),
            text => text,
        }
    }

    /// The response with its raw text rewritten.
    pub fn rewritten(&self, rewrite: impl FnOnce(&str) -> String) -> Self {
        let body = serde_json::from_str(&rewrite(&self.body.to_string())).unwrap();
        Self { body, ..self.clone() }
    }
}

/// The reference model as a mutant sees it: with an adjustable clock, a record of restores, and scratch memory.
pub struct Model<'a> {
    pub(crate) service: &'a mut Service,
    pub(crate) now_us: i64,
    pub(crate) caller: Caller,
    pub(crate) common: &'a mut Common,
    /// State that a mutant keeps between calls.
    pub memory: &'a mut BTreeMap<String, Value>,
    pub(crate) state: &'a mut TypedState,
    /// The mutants between this one and the service.
    pub(crate) inner: &'a mut [Stage],
}

impl Model<'_> {
    /// Forwards a call to the model.
    pub fn forward(&mut self, call: &Call) -> Reply {
        if let Some((next, inner)) = self.inner.split_first_mut() {
            let mut model = Model {
                service: self.service,
                now_us: self.now_us,
                caller: self.caller.clone(),
                common: self.common,
                memory: &mut next.memory,
                state: &mut next.state,
                inner,
            };
            return (next.behaviour)(&mut model, call.clone());
        }
        let now_us = self.now_us + self.common.ahead_us;
        let answer = self.service.answer(now_us, &self.caller, call.target.as_deref(), &call.raw);
        if call.operation().starts_with("RestoreTable") && answer.status == 200 {
            let target = call.text("TargetTableName");
            self.common.restores.insert(target.to_owned(), call.body.clone());
        }
        Reply { status: answer.status, body: serde_json::from_slice(&answer.body).unwrap_or_default() }
    }

    /// Forwards a request as if its ClientToken had never been seen. Without any, an export would be rejected.
    pub fn forward_with_new_token(&mut self, call: &Call) -> Reply {
        let number = self.recall("new tokens").as_u64().unwrap_or_default();
        self.remember("new tokens", number + 1);
        self.forward(&call.with("ClientToken", format!("new-{number}")))
    }

    /// Advances the clock by `seconds` so that pending work finishes, then forwards the call.
    pub fn forward_after(&mut self, seconds: f64, call: &Call) -> Reply {
        self.advance(seconds);
        self.forward(call)
    }

    /// Makes an extra call, at the same instant and as the same caller. It does not count against the rate limits,
    /// because the mutant would then be caught for throttling, and not for its defect.
    pub fn call(&mut self, operation: &str, body: Value) -> Reply {
        let was_suspended = self.service.suspend_rate_limits(true);
        let reply = self.forward(&Call::of(operation, &body));
        self.service.suspend_rate_limits(was_suspended);
        reply
    }

    /// Advances the model's clock, so that pending work finishes.
    pub fn advance(&mut self, seconds: f64) {
        self.common.ahead_us += (seconds * 1e6) as i64;
    }

    /// The current time, in seconds since the Unix epoch.
    pub fn now_s(&self) -> f64 {
        (self.now_us + self.common.ahead_us) as f64 / 1e6
    }

    /// The account and region of the current call.
    pub fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Who has sent the current call. Only the simulation says.
    pub fn sender(&self) -> Sender {
        self.common.sender
    }

    /// Forwards a call as if it had been sent to another region.
    pub fn forward_in_region(&mut self, region: &str, call: &Call) -> Reply {
        let original_caller = self.caller.clone();
        self.caller.region = region.to_owned();
        let reply = self.forward(call);
        self.caller = original_caller;
        reply
    }

    /// Stores a value in the mutant's memory, which persists between calls.
    pub fn remember(&mut self, name: impl Into<String>, value: impl Into<Value>) {
        self.memory.insert(name.into(), value.into());
    }

    /// The value remembered under this name, or null.
    pub fn recall(&self, name: &str) -> Value {
        self.memory.get(name).cloned().unwrap_or_default()
    }

    /// Remembers the value unless the name already has one; returns the remembered value.
    pub fn remember_first(&mut self, name: impl Into<String>, value: Value) -> Value {
        self.memory.entry(name.into()).or_insert(value).clone()
    }

    /// Remembers a successful response under `name`, and returns it in place of a later error.
    pub fn replay_on_error(&mut self, name: &str, reply: Reply) -> Reply {
        if reply.is_ok() {
            self.remember(name, reply.body.clone());
        } else if self.memory.contains_key(name) {
            return Reply::ok(self.recall(name));
        }
        reply
    }

    /// Appends to the list remembered under this name.
    pub fn append_remembered(&mut self, name: &str, value: Value) {
        match self.memory.get_mut(name) {
            Some(Value::Array(entries)) => entries.push(value),
            _ => self.remember(name, vec![value]),
        }
    }

    /// Changes the records of a completed export, given its `ExportDescription`, before the client gets the current
    /// response.
    pub(crate) fn edit_export(&mut self, description: &Value, change: impl FnOnce(&mut Vec<Value>) + Send + 'static) {
        self.common.export_edits.push(ExportEdit { description: description.clone(), change: Box::new(change) });
    }
}

/// Queries for mutants.
impl Model<'_> {
    /// The description of a table, or null.
    pub fn describe_table(&mut self, name: impl Into<Value>) -> Value {
        self.describe_resource("DescribeTable", "TableName", name, "Table")
    }

    /// A successful response with the `TableDescription` of the call's table.
    pub fn table_description(&mut self, call: &Call) -> Reply {
        Reply::ok(json!({ "TableDescription": self.describe_table(call.table_name()) }))
    }

    /// The description of a backup, or null.
    pub fn describe_backup(&mut self, arn: impl Into<Value>) -> Value {
        self.describe_resource("DescribeBackup", "BackupArn", arn, "BackupDescription")
    }

    /// The `PointInTimeRecoveryDescription` of a table, or null.
    pub fn recovery_description(&mut self, table: impl Into<Value>) -> Value {
        let response_member = "ContinuousBackupsDescription";
        self.describe_resource(
            "DescribeContinuousBackups",
            "TableName",
            table,
            response_member,
        )["PointInTimeRecoveryDescription"]
            .take()
    }

    /// Calls `operation` with `name` as the request member `member`. Returns `response_member`, or null on an error.
    fn describe_resource(
        &mut self,
        operation: &str,
        member: &str,
        name: impl Into<Value>,
        response_member: &str,
    ) -> Value {
        let request = Value::from_iter([(member, name.into())]);
        match self.call(operation, request) {
            mut reply if reply.is_ok() => reply.body[response_member].take(),
            _ => Value::Null,
        }
    }

    /// The summaries of a table's USER backups, which ListBackups returns by default.
    pub fn backups(&mut self, table: &str) -> Vec<Value> {
        let listed = self.call("ListBackups", json!({ "TableName": table }));
        listed.body.list("/BackupSummaries")
    }

    /// Every item of a table.
    pub fn items(&mut self, table: &str) -> Vec<Value> {
        let mut items = Vec::new();
        let mut request = json!({ "TableName": table, "ConsistentRead": true });
        loop {
            let page = self.call("Scan", request.clone()).body;
            items.extend(page.list("/Items"));
            match page.get("LastEvaluatedKey") {
                None => return items,
                Some(key) => request.put("/ExclusiveStartKey", key.clone()),
            }
        }
    }

    /// The request by which a table was restored; null if it was not.
    pub fn restore_request(&self, table: &str) -> Value {
        self.common.restores.get(table).cloned().unwrap_or_default()
    }

    /// The name of a table that was restored from this backup, if any.
    pub fn restored_from(&self, arn: &str) -> Option<String> {
        let mut restores = self.common.restores.iter();
        let restore = restores.find(|(_, request)| request["BackupArn"] == arn);
        restore.map(|(table, _)| table.clone())
    }

    /// Whether a restore is in progress that matches the predicate. The predicate gets the restore's request body and
    /// the description of its target table.
    pub fn has_running_restore(&mut self, predicate: impl Fn(&Value, &Value) -> bool) -> bool {
        self.common.restores.clone().iter().any(|(name, request)| {
            let target = self.describe_table(name.as_str());
            target["TableStatus"] == "CREATING" && predicate(request, &target)
        })
    }

    /// Whether the call's `TableName` is the target of a restore in progress.
    pub fn is_restoring(&mut self, call: &Call) -> bool {
        self.describe_table(call.table_name())["RestoreSummary"]["RestoreInProgress"] == true
    }

    /// Enables (`true`) or disables (`false`) point-in-time recovery of a table.
    pub fn update_pitr(&mut self, table: &str, enabled: bool) -> Reply {
        let specification = json!({ "PointInTimeRecoveryEnabled": enabled });
        self.call(
            "UpdateContinuousBackups",
            json!({ "TableName": table, "PointInTimeRecoverySpecification": specification }),
        )
    }
}

/// A mutant's behaviour: middleware between the client and the model.
pub type Behaviour = Arc<dyn Fn(&mut Model, Call) -> Reply + Send + Sync>;

/// The behaviour that forwards every call unchanged.
pub fn unmodified() -> Behaviour {
    Arc::new(|model, call| model.forward(&call))
}

/// A behaviour that keeps a value of its own type between calls, where JSON in its memory would be clumsy.
pub(crate) fn with_state<S: Default + Send + 'static>(
    action: impl Fn(&mut S, &mut Model, Call) -> Reply + ThreadSafe,
) -> Behaviour {
    Arc::new(move |model, call| {
        let kept = model.state.take().and_then(|it| it.downcast::<S>().ok());
        let mut state = kept.unwrap_or_default();
        let reply = action(&mut state, model, call);
        *model.state = Some(state);
        reply
    })
}
