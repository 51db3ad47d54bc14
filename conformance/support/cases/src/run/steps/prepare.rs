//! Creates and fills the tables of a case before its first step.

use std::sync::atomic::Ordering;

use serde_json::{Value, json};

use crate::finding::{Finding, Wanted};
use crate::run::Answer;
use crate::run::observe::omitted_indexes::OmittedIndexes;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::{Session, Stop};
use crate::target::Request;

/// How long a table may take to become ACTIVE, in seconds.
const ACTIVE_WITHIN_S: f64 = 300.0;
/// How long a new table may take to accept backups, in seconds (DynamoDB takes about 3 to 6).
const BACKUPS_AVAILABLE_WITHIN_S: f64 = 20.0;

impl Session<'_> {
    /// Creates the buckets and tables of the case, writes the initial items, and stores each table's name, ARN, id and creation
    /// time in `${name}` variables. Ends the case as unsupported if it needs a capability that is declared missing (`--lacks`).
    pub(in crate::run) async fn prepare(&mut self) -> Result<(), Stop> {
        if let Some(why) = self.options.shared.lacks.reason_to_skip(self.case) {
            return Err(Stop::Unsupported(why));
        }
        super::early_skip::skip_if_unsupported(self)?;
        if self.attempt.tape.flag("unique_names", true) {
            self.bindings.make_names_unique(&self.prefix);
        }
        self.prepare_buckets().await?;
        let mut first_arn = None;
        for (name, spec) in &self.case.tables {
            self.step_label = format!("preparation of table {name}");
            let table_name = format!("{}-{name}", self.prefix);
            self.prepare_table(&spec.create_body(&table_name)).await?;
            self.bindings.set(name, table_name);
        }
        for (name, spec) in &self.case.tables {
            self.step_label = format!("preparation of table {name}");
            let table_name = format!("{}-{name}", self.prefix);
            let answer = self
                .wait_for_table_status(&table_name, "ACTIVE", ACTIVE_WITHIN_S)
                .await?;
            for (member, pointer) in [
                ("arn", "/Table/TableArn"),
                ("id", "/Table/TableId"),
                ("created", "/Table/CreationDateTime"),
            ] {
                let value = answer.at(pointer).cloned().unwrap_or(Value::Null);
                self.bindings.set(format!("{name}.{member}"), value);
            }
            if first_arn.is_none() {
                first_arn = answer
                    .at("/Table/TableArn")
                    .and_then(Value::as_str)
                    .map(str::to_owned);
            }
            // With `settle`, the case starts only once backups of the table can be taken.
            if spec.settle {
                self.wait_for_backups(&table_name).await?;
            }
            for item in &spec.items {
                let item = self.value(&Value::Object(item.clone())).await?;
                let request =
                    Request::of("PutItem", &json!({ "TableName": table_name, "Item": item }));
                match self.send_for_preparation(request).await {
                    // The control will show that the live table lacks this item.
                    Err(Stop::Fail(rejection))
                        if self.controls.transcript.is_some()
                            && self.case.unspecified.is_none() =>
                    {
                        self.note_misanswered();
                        self.record_mismatch(rejection)
                    }
                    outcome => outcome?,
                }
            }
        }
        self.step_label = "preparation".to_owned();
        let case = self.case;
        self.bind_identity(first_arn.as_deref(), &case.source).await
    }

    pub(in crate::run) async fn create_table(&mut self, definition: &Value) -> Result<(), Stop> {
        let mut body = self.value(definition).await?;
        self.omitted_indexes.remove_from(&mut body);
        let request = Request::of("CreateTable", &body);
        // The quota on concurrent table creations is not under test here, so it is waited out.
        let mut poll = Poll::new(self, ACTIVE_WITHIN_S, Some(1.0));
        loop {
            let answer = self.send(request.clone(), |_| false).await?;
            if answer.error() != Some("LimitExceededException") {
                return self.check_preparation_succeeded(&request, &answer);
            }
            if !poll.pause(self).await? {
                return Err(Stop::Indeterminate(format!(
                    "{}: {}",
                    self.step(),
                    answer.outline()
                )));
            }
        }
    }

    async fn send_for_preparation(&mut self, request: Request) -> Result<(), Stop> {
        let answer = self.send(request.clone(), |_| false).await?;
        self.check_preparation_succeeded(&request, &answer)
    }

    fn check_preparation_succeeded(&self, request: &Request, answer: &Answer) -> Result<(), Stop> {
        if answer.is_ok() {
            return Ok(());
        }
        self.check_supported(request, answer)?;
        self.options
            .shared
            .lacks
            .note_rejected(self.case, request, answer);
        let wanted = Wanted::Success(request.operation.clone());
        Err(self.fail(vec![Finding::at("", wanted, answer.into())]))
    }

    /// Creates a table of `tables`. If the service rejects it, a case that can do without indexes reports that and tries so.
    async fn prepare_table(&mut self, definition: &Value) -> Result<(), Stop> {
        let rejection = match self.create_table(definition).await {
            Err(Stop::Fail(rejection)) if self.controls.transcript.is_some() => rejection,
            outcome => return outcome,
        };
        for omitted in OmittedIndexes::to_try(self.case, definition) {
            let earlier = std::mem::replace(&mut self.omitted_indexes, omitted);
            match self.create_table(definition).await {
                Err(Stop::Fail(_)) => self.omitted_indexes = earlier,
                outcome => {
                    self.record_mismatch(rejection);
                    return outcome;
                }
            }
        }
        Err(Stop::Fail(rejection))
    }

    /// Waits until backups can be taken. The rest of the run skips this wait after one time-out, or if the target does not
    /// implement DescribeContinuousBackups.
    async fn wait_for_backups(&mut self, name: &str) -> Result<(), Stop> {
        let request = Request::of("DescribeContinuousBackups", &json!({ "TableName": name }));
        // Do not wait if the target is declared not to offer this request.
        if self
            .options
            .shared
            .lacks
            .reason_not_to_send(&request)
            .is_some()
        {
            return Ok(());
        }
        let mut poll =
            Poll::new(self, BACKUPS_AVAILABLE_WITHIN_S, None).without_failure_on_timeout();
        loop {
            let skips = self
                .options
                .shared
                .skips_backup_wait
                .load(Ordering::Relaxed);
            if self.attempt.tape.input("skips_backup_wait", skips) {
                return Ok(());
            }
            let answer = self.send(request.clone(), |_| false).await?;
            let status = answer
                .at("/ContinuousBackupsDescription/ContinuousBackupsStatus")
                .and_then(Value::as_str);
            let is_being_enabled =
                status == Some("DISABLED") || answer.error() == Some("TableNotFoundException");
            if !is_being_enabled {
                if answer.not_implemented().is_some() {
                    self.options
                        .shared
                        .skips_backup_wait
                        .store(true, Ordering::Relaxed);
                }
                return Ok(());
            }
            if !poll.pause(self).await? {
                self.options
                    .shared
                    .skips_backup_wait
                    .store(true, Ordering::Relaxed);
            }
        }
    }
}
