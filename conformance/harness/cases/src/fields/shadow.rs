//! Keeps a reference model in step with the service.
//!
//! Whether a request should have been accepted is for the steps to judge. Where the two disagree about that, or an outcome is
//! unknown, the table is *stale*: nothing more that is made from it is compared.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lookback_client::access::Access;
use lookback_client::body::table_name;
use lookback_client::{Caller, Identities, Request, Target};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::classes::{Section, sections_of};
use super::compare::{Call, Part, Walk, arn_of, is_pending, status_of, table_id_of};
use super::values::Memory;
use super::writes::Writes;
use super::{Comparison, Differences};
use crate::finding::{Finding, Got};
use crate::json::{Json, body_of};
use crate::run::Answer;
use crate::run::observe::env::Env;
use crate::verdict::trail::NotCompared::{self, *};

/// What a SYSTEM backup may or may not record (SYSTEM-BACKUP-011), and what a restore to a time before an update may take from
/// either time (PITR-RESTORE-021, RESTORED-SETTINGS-005).
const SHAPE: [&str; 9] = [
    "SourceTableFeatureDetails",
    "AttributeDefinitions",
    "GlobalSecondaryIndexes",
    "LocalSecondaryIndexes",
    "BillingMode",
    "BillingModeSummary",
    "ProvisionedThroughput",
    "OnDemandThroughput",
    "SSEDescription",
];

/// How long a backup may record a table's former settings: "minutes" (BACKUP-CREATE-019).
const SETTINGS_LAG_S: f64 = 600.0;

/// A change that was sent, and that the service has not accepted.
struct Unsettled {
    request: Request,
    sent_s: f64,
}

/// A wrong value in the response to a CreateTable. It is reported there, and not again for a recovery that only repeats it.
struct Flaw {
    step: usize,
    field: String,
    value: Got,
}

impl Flaw {
    /// `None` if the field is missing, because a recovery could still show it.
    fn of(finding: &Finding, step: usize) -> Option<Self> {
        if finding.got == Got::Nothing {
            return None;
        }
        let field = finding.pointer()?.rsplit('/').next()?.to_owned();
        let value = finding.got.clone();
        Some(Self { step, field, value })
    }

    fn is_repeated_by(&self, finding: &Finding) -> bool {
        let is_later = finding.assertion.iter().any(|it| it.step != self.step);
        let has_field = finding
            .pointer()
            .is_some_and(|it| it.ends_with(&self.field));
        is_later && has_field && finding.got == self.value
    }
}

/// A restored or imported table that has not been seen ACTIVE yet.
pub(super) struct Copy {
    /// `None` for an import.
    pub(super) summary: Option<Value>,
    pub(super) open: Vec<&'static str>,
}

#[derive(Default)]
pub struct Shadow {
    prefix: String,
    /// Made after the first CreateTable, whose response says in which account and region it has to be.
    model: Option<Box<dyn Target>>,
    /// What an import may read, by bucket and key, until the model needs it.
    objects: BTreeMap<(String, String), Vec<u8>>,
    pub(super) memory: Memory,
    pub(super) writes: Writes,
    unsettled: Option<Unsettled>,
    pub(super) started: Option<Instant>,
    pub(super) stale_tables: BTreeSet<String>,
    pub(super) copies: BTreeMap<String, Copy>,
    /// When each table was last updated.
    updated_s: BTreeMap<String, f64>,
    /// The tables whose recovery period is not known (PITR-CFG-013).
    pub(super) open_windows: BTreeSet<String>,
    /// When any setting that a backup records was last changed, for each table.
    reconfigured_s: BTreeMap<String, f64>,
    /// The model's ARNs of the backups that may have recorded former settings.
    early_backups: BTreeSet<String>,
    /// The model's ARNs of the SYSTEM backups.
    pub(super) system_backups: BTreeSet<String>,
    /// The model's ARNs of the backups that were deleted.
    pub(super) deleted: BTreeSet<String>,
    flaws: Vec<Flaw>,
    reported: BTreeSet<String>,
    /// Whether the runner has sent other requests for the current one, as after a fault. Its response may then be that of a
    /// retry with another token, or put together. It says what was made, and is not judged.
    pub is_disturbed: bool,
}

/// The table that a request makes or changes.
fn changed_table<'i>(operation: &str, input: &'i Value) -> Option<&'i str> {
    let paths = [
        "TargetTableName",
        "/TableCreationParameters/TableName",
        "TableName",
    ];
    let table = paths.iter().find_map(|it| input.text(it)).map(table_name);
    table.filter(|_| operation != "CreateBackup")
}

/// The existing table that a request names.
pub(super) fn source_table(input: &Value) -> Option<&str> {
    let paths = ["SourceTableName", "SourceTableArn", "TableArn", "TableName"];
    paths.iter().find_map(|it| input.text(it)).map(table_name)
}

/// The only field of a response.
pub(super) fn description(response: &Value) -> &Value {
    let field = response.fields("").find(|it| arn_of(it.1).is_some());
    field.map_or(&Value::Null, |it| it.1)
}

async fn described_arn(env: Env<'_>, input: &Value) -> Option<String> {
    let name = input.get("TableName")?;
    let request = Request::of("DescribeTable", &serde_json::json!({ "TableName": name }));
    let answer = Answer::new(env.call(&request).await.ok()?);
    answer.text("/Table/TableArn").map(str::to_owned)
}

fn new_model(table_arn: &str, now_s: f64) -> Option<Box<dyn Target>> {
    let identities = match *Vec::from_iter(table_arn.split(':')) {
        [_, _, _, region, account, _] if account.len() == 12 => {
            Identities::new(account, "", region)
        }
        _ => Identities::default(),
    };
    Some(Box::new(lookback_in_process::model::Model::instant(
        identities, now_s,
    )))
}

impl Shadow {
    pub fn of(env: Env<'_>, prefix: &str) -> Option<Box<Self>> {
        let is_wanted = env.policy().compares_fields && env.program.compares_fields;
        is_wanted.then(|| {
            Box::new(Self {
                prefix: prefix.to_owned(),
                writes: Writes::of(env.program),
                started: Some(Instant::now()),
                ..Self::default()
            })
        })
    }

    /// Reads the service's clock.
    pub async fn note_time(&mut self, env: Env<'_>) -> Result<f64, NotCompared> {
        let now_s = env.service_clock_s().await.or(Err(NoClock));
        match now_s {
            Ok(now_s) => self.writes.note_time(now_s),
            // The model would fall behind.
            Err(_) => (self.model, self.unsettled) = (None, None),
        }
        now_s
    }

    /// Gives the model an object that an import may read.
    pub fn note_object(&mut self, bucket: &str, key: &str, bytes: &[u8]) {
        self.objects
            .insert((bucket.to_owned(), key.to_owned()), bytes.to_vec());
    }

    /// Takes a request before it is sent.
    pub async fn note_request(&mut self, env: Env<'_>, request: &Request) {
        (self.started, self.is_disturbed) = (Some(Instant::now()), false);
        if request.caller != Caller::Own || Access::of(&request.operation) != Access::Change {
            return;
        }
        let is_retry = |it: &Unsettled| {
            it.request.operation == request.operation && it.request.body == request.body
        };
        if !self.unsettled.as_ref().is_some_and(is_retry) {
            self.settle().await;
            let (request, sent_s) = (request.clone(), self.note_time(env).await.ok());
            self.unsettled = sent_s.map(|sent_s| Unsettled { request, sent_s });
        }
    }

    /// A change that the model accepts may have happened, although no response said so.
    pub(super) async fn settle(&mut self) {
        let Some(Unsettled { request, sent_s }) = self.unsettled.take() else {
            return;
        };
        let input = body_of(&request);
        self.advance(sent_s).await;
        if self.ask(&request.operation, &input).await.is_some() {
            self.make_stale(&request.operation, &input);
        }
    }

    fn make_stale(&mut self, operation: &str, input: &Value) {
        self.stale_tables
            .extend(changed_table(operation, input).map(str::to_owned));
    }

    pub(super) async fn advance(&self, time_s: f64) -> Option<f64> {
        let model = self.model.as_ref()?;
        let gap = Duration::try_from_secs_f64(time_s - model.now().await.ok()?);
        model.wait(gap.unwrap_or_default()).await.ok()?;
        model.now().await.ok()
    }

    /// The model's response to a request that was meant for the service, unless it rejects that.
    pub(super) async fn ask(&self, operation: &str, input: &Value) -> Option<Value> {
        let mut input = input.clone();
        for value in input.as_object_mut()?.values_mut() {
            if let Some(arn) = value.as_str().and_then(|it| self.memory.arns.get(it)) {
                *value = arn.as_str().into();
            }
        }
        let request = Request::of(operation, &input);
        let answer = self.model.as_ref()?.call(&request).await;
        let answer = answer.ok().map(Answer::new).filter(Answer::is_ok)?;
        Some(answer.json.unwrap_or_default())
    }

    pub(super) async fn read_object(&self, bucket: &str, key: &str) -> Option<Value> {
        let object = self.model.as_ref()?.buckets()?.get(bucket, key).await;
        serde_json::from_slice(&object.ok()?.bytes).ok()
    }

    /// Makes the model, which needs the ARN of the first table, and gives it the objects that a request imports.
    async fn equip(
        &mut self,
        env: Env<'_>,
        input: &Value,
        shown: &Value,
        sent_s: f64,
    ) -> Option<()> {
        if self.memory.changes.is_empty() {
            let arn = match arn_of(description(shown)) {
                Some(arn) => Some(arn.to_owned()),
                // A fault may have taken the response.
                None => described_arn(env, input).await,
            };
            self.model = new_model(&arn.unwrap_or_default(), sent_s);
            for name in &env.program.buckets {
                let bucket = format!("{}-{name}", self.prefix).to_ascii_lowercase();
                self.model.as_ref()?.buckets()?.create(&bucket).await.ok()?;
            }
        }
        if let Some(source) = input.get("S3BucketSource") {
            let prefix = source.text("S3KeyPrefix").unwrap_or_default();
            let objects = self
                .objects
                .extract_if(.., |it, _| it.1.starts_with(prefix));
            for ((bucket, key), bytes) in objects {
                let buckets = self.model.as_ref()?.buckets()?;
                buckets.put(&bucket, &key, bytes).await.ok()?;
            }
        }
        Some(())
    }

    /// Takes the last response to a request. One that describes neither a table nor a recovery gets no comparison.
    pub async fn compare(
        &mut self,
        env: Env<'_>,
        step: usize,
        request: &Request,
        answer: &Answer,
    ) -> Vec<Comparison> {
        let has_fields = sections_of(&request.operation).next().is_some();
        let mut all = match Access::of(&request.operation) {
            _ if request.caller != Caller::Own => Vec::new(),
            Access::ItemWrite | Access::Statement => {
                self.writes.note(step, request, answer.is_ok());
                Vec::new()
            }
            Access::Change if answer.is_ok() => {
                let differences = self.after_change(env, step, request, answer).await;
                Vec::from_iter(has_fields.then_some(differences))
            }
            Access::Description | Access::Listing if has_fields => {
                let read = self.after_read(env, step, request, answer).await;
                read.unwrap_or_else(|why| vec![Err(why)])
            }
            _ => Vec::new(),
        };
        if self.is_disturbed {
            all.fill(Err(AfterFault));
        }
        all.into_iter().map(|it| self.conclude(it)).collect()
    }

    pub(super) fn conclude(&mut self, differences: Differences) -> Comparison {
        let mut found = match differences {
            Ok(found) if found.is_empty() => return Comparison::Equal,
            Ok(found) => found,
            Err(why) => return Comparison::NotMade(why),
        };
        found.retain(|finding| {
            let is_repeated = self.flaws.iter().any(|it| it.is_repeated_by(finding));
            let mut titles = finding.assertion.iter().map(|it| it.title.clone());
            !is_repeated && titles.any(|it| self.reported.insert(it))
        });
        Comparison::Different(found)
    }

    async fn after_change(
        &mut self,
        env: Env<'_>,
        step: usize,
        request: &Request,
        answer: &Answer,
    ) -> Differences {
        let (operation, input) = (&*request.operation, &body_of(request));
        let shown = answer.json.as_ref().ok_or(UnusableResponse)?;
        let sent_s = self.unsettled.take().ok_or(NoClock)?.sent_s;
        let now_s = self.note_time(env).await?;
        let given = Some(input).filter(|_| !self.is_disturbed);
        let call = Call::new(operation, given.unwrap_or(&Value::Null), step, now_s);
        self.memory.latency_s = self.memory.latency_s.max(now_s - sent_s);
        let equipped = self.equip(env, input, shown, sent_s).await;
        equipped.ok_or(UnknownToModel)?;
        let open = self.note_change(operation, input, sent_s).await;
        let model_s = self.advance(sent_s).await.ok_or(UnknownToModel)?;
        self.memory.changes.push((model_s, step));
        let mut tables = [source_table(input), changed_table(operation, input)]
            .into_iter()
            .flatten();
        let model = match tables.any(|it| self.stale_tables.contains(it)) {
            true => None,
            false => self.ask(operation, input).await,
        };
        let Some(model) = model else {
            self.make_stale(operation, input);
            return Err(UnknownToModel);
        };
        let arns = [&model, shown].map(|it| arn_of(description(it)).unwrap_or_default());
        if input.get("ClientToken").is_some()
            && (self.memory.arn(arns[0]).is_some() || self.memory.arns.contains_key(arns[1]))
        {
            if self.memory.arns.get(arns[1]).is_none_or(|it| it != arns[0]) {
                self.make_stale(operation, input);
            }
            return Err(RepeatedToken);
        }
        let made = changed_table(operation, input)
            .unwrap_or_default()
            .to_owned();
        match operation {
            "CreateTable" => {
                let id = description(&model).text("TableId");
                let id = id.filter(|_| self.writes.are_complete);
                self.writes.empty_tables.extend(id.map(str::to_owned));
                let found = self.compare_as(operation, call, [&model, shown], &open);
                self.flaws
                    .extend(found.iter().filter_map(|it| Flaw::of(it, step)));
                return Ok(found);
            }
            "CreateBackup" => {
                let changed_s = source_table(input).and_then(|it| self.reconfigured_s.get(it));
                if changed_s.is_some_and(|it| sent_s - it < SETTINGS_LAG_S) {
                    self.early_backups.insert(arns[0].to_owned());
                }
            }
            "DeleteBackup" => drop(self.deleted.insert(arns[0].to_owned())),
            "UpdateContinuousBackups" if self.open_windows.contains(&made) => {
                return Err(OpenRecoveryPeriod);
            }
            "RestoreTableFromBackup" | "RestoreTableToPointInTime" | "ImportTable" => {
                if open.contains(&SHAPE[0]) {
                    self.make_stale(operation, input);
                }
                let summary = model.pointer("/TableDescription/RestoreSummary").cloned();
                let open = open.clone();
                self.copies.insert(made, Copy { summary, open });
            }
            _ => {}
        }
        Ok(self.compare_as(operation, call, [&model, shown], &open))
    }

    /// Notes what a change leaves open from now on, and returns the fields that are open in its own response.
    async fn note_change(
        &mut self,
        operation: &str,
        input: &Value,
        sent_s: f64,
    ) -> Vec<&'static str> {
        let table = source_table(input).unwrap_or_default().to_owned();
        let mut open = self.open_fields(input);
        if matches!(operation, "UpdateTable" | "DeleteTable") {
            // A restored table may keep its summary when it is ACTIVE (RESTORE-004).
            open.push("RestoreSummary");
        }
        match operation {
            "UpdateTable" => {
                self.reconfigured_s.insert(table.clone(), sent_s);
                self.copies.remove(&table);
                self.updated_s.insert(table, sent_s);
            }
            "UpdateTimeToLive" => {
                self.writes.has_expiry = true;
                self.reconfigured_s.insert(table, sent_s);
            }
            "DeleteTable" => {
                self.note_period(&table).await;
                self.copies.remove(&table);
                self.open_windows.remove(&table);
            }
            "UpdateContinuousBackups" => {
                let asked =
                    |name| input.pointer(&format!("/PointInTimeRecoverySpecification/{name}"));
                let current = self
                    .ask("DescribeContinuousBackups", &json!({ "TableName": table }))
                    .await;
                let days = current.as_ref().and_then(|it| {
                    it.pointer("/ContinuousBackupsDescription/PointInTimeRecoveryDescription/RecoveryPeriodInDays")
                });
                if asked("PointInTimeRecoveryEnabled") != Some(&Value::Bool(true)) {
                    self.open_windows.remove(&table);
                } else if asked("RecoveryPeriodInDays").is_none() && days.is_some_and(|it| it != 35)
                {
                    self.open_windows.insert(table);
                }
            }
            // The records disagree about whether this response names the default type (conflict C4).
            "ExportTableToPointInTime" if input.get("ExportType").is_none() => {
                open.push("ExportType");
            }
            "RestoreTableToPointInTime" => {
                let instant_s = input.get("RestoreDateTime").and_then(Value::as_f64);
                let from_s = instant_s.unwrap_or(sent_s - crate::margins::LAG_WAIT_S)
                    - self.memory.latency_s
                    - 60.0;
                if self.updated_s.get(&table).is_some_and(|it| *it >= from_s) {
                    open.extend(SHAPE);
                }
            }
            _ => {}
        }
        open
    }

    /// The fields that are open in what a request's backup describes or restores.
    pub(super) fn open_fields(&self, input: &Value) -> Vec<&'static str> {
        let backup = input
            .text("BackupArn")
            .and_then(|it| self.memory.arns.get(it));
        match backup
            .is_some_and(|it| self.system_backups.contains(it) || self.early_backups.contains(it))
        {
            true => SHAPE.into(),
            false => Vec::new(),
        }
    }

    /// Compares the responses of the model and the service by the sections about `name`.
    pub(super) fn compare_as(
        &mut self,
        name: &str,
        call: Call<'_>,
        responses: [&Value; 2],
        open: &[&str],
    ) -> Vec<Finding> {
        let [model, shown] = responses.map(description);
        let mut found = Vec::new();
        for (section, root) in sections_of(name) {
            let [own, other] = responses.map(|it| it.pointer(&format!("/{root}")));
            let root = Vec::from_iter(root.split('/'));
            if !root.iter().any(|it| open.contains(it)) {
                let mut walk = self.walk(call, section, &root, [model, shown], &mut found);
                walk.open = open;
                walk.compare(own, other);
            }
        }
        found
    }

    /// Begins to compare a part of two descriptions of one subject.
    pub(super) fn walk<'w>(
        &'w mut self,
        call: Call<'w>,
        section: &'static Section,
        root: &[&str],
        [model, shown]: [&'w Value; 2],
        found: &'w mut Vec<Finding>,
    ) -> Walk<'w> {
        let has_same_status = status_of(model) == status_of(shown);
        Walk {
            memory: &mut self.memory,
            call,
            prefix: &self.prefix,
            section,
            parts: Vec::from_iter(root.iter().map(|it| Part::Field((*it).to_owned()))),
            root_count: root.len(),
            variables: Vec::new(),
            subject: arn_of(model).unwrap_or_default(),
            table_id: table_id_of(model).unwrap_or_default(),
            source_backup: model.text("/RestoreSummary/SourceBackupArn"),
            has_same_status,
            has_ended: has_same_status && !status_of(model).is_some_and(is_pending),
            open: &[],
            line_count: None,
            found,
        }
    }
}
