//! Repeats on the reference model a change that the service has accepted, such as UpdateTable or CreateBackup, and
//! compares the two responses. If the model cannot follow, the table becomes *stale*, and is no longer compared.

use lookback_case_format::knowledge::changes::changes_of;
use lookback_case_format::knowledge::{States, expect_nearest_state};
use lookback_client::Operation::{
    CreateBackup, CreateTable, DeleteBackup, ImportTable, RestoreTableFromBackup, RestoreTableToPointInTime,
    UpdateContinuousBackups,
};
use lookback_client::{Answer, Request};
use lookback_findings::json::Json;
use lookback_findings::verdict::check_log::NotCompared::*;
use serde_json::Value;

use super::flaw::Flaw;
use super::open::{SETTINGS_LAG_S, SHAPE};
use super::{Copy, Shadow};
use crate::fields::compare::DescribedCall;
use crate::fields::description::{arn_of, changed_table, description, source_table};
use crate::fields::{Differences, LiveService};

impl Shadow {
    pub(super) async fn after_change(
        &mut self,
        service: &dyn LiveService,
        step: usize,
        request: &Request,
        answer: &Answer,
    ) -> Differences {
        let (operation, input) = (request.operation, &request.body.json());
        let shown = answer.json.as_ref().ok_or(UnusableResponse)?;
        let sent_s = self.unsettled.take().ok_or(NoClock)?.sent_s;
        let now_s = self.note_time(service).await?;
        self.memory.latency_s = self.memory.latency_s.max(now_s - sent_s);
        let equipped = self.equip(service, input, shown, sent_s).await;
        equipped.ok_or(UnknownToModel)?;
        let open = self.note_change(request, sent_s).await;
        let model_s = self.advance(sent_s).await.ok_or(UnknownToModel)?;
        self.memory.changes.push((model_s, step));
        let Some(model) = self.repeat(request, shown).await else {
            self.make_stale(request);
            return Err(UnknownToModel);
        };
        if self.note_repeated_token(request, [&model, shown]) {
            return Err(RepeatedToken);
        }
        self.note_result(request, &model, sent_s, &open);
        let table = source_table(request.input()).unwrap_or_default();
        if operation == UpdateContinuousBackups && self.open_windows.contains(table) {
            return Err(OpenRecoveryPeriod);
        }
        // After an injected fault, the response may belong to a different request, so it need not echo this input.
        let given = if self.is_disturbed { &Value::Null } else { input };
        let call = DescribedCall { open: &open, ..DescribedCall::new(operation, given, step, now_s) };
        let found = self.compare_responses(call, [&model, shown]);
        if operation == CreateTable {
            let flaws = found.iter().filter_map(|it| Flaw::of(it, step));
            self.flaws.extend(flaws);
        }
        Ok(found)
    }

    /// Makes the change on the model, and returns what the service has to show for it. `None` if the model cannot
    /// follow.
    async fn repeat(&self, request: &Request, shown: &Value) -> Option<Value> {
        let (operation, input) = (request.operation, &request.body.json());
        let tables = [source_table(request.input()), changed_table(request)];
        if tables.iter().flatten().any(|it| self.stale_tables.contains(*it)) {
            return None;
        }
        if changes_of(operation).next().is_none() {
            return self.ask(operation, input).await;
        }
        let table = source_table(request.input())?;
        let before = &self.describe_table(table).await;
        let mut response = self.ask(operation, input).await?;
        let after = &self.describe_table(table).await;
        expect_nearest_state(operation, &mut response, shown, States { before, after });
        Some(response)
    }

    /// Whether the model or the service has returned an earlier job, because the request repeats an idempotency token.
    /// Unless both have returned the same job, the table becomes stale.
    fn note_repeated_token(&mut self, request: &Request, responses: [&Value; 2]) -> bool {
        let [model, shown] = responses.map(|it| arn_of(description(it)).unwrap_or_default());
        let counterpart = self.memory.arns.get(shown);
        let is_known = self.memory.arn(model).is_some() || counterpart.is_some();
        let is_repeated = request.input().has_token && is_known;
        if is_repeated && counterpart.is_none_or(|it| it != model) {
            self.make_stale(request);
        }
        is_repeated
    }

    /// Notes the table or the backup that a change has made or deleted. `model` is the model's response.
    fn note_result(&mut self, request: &Request, model: &Value, sent_s: f64, open: &[&'static str]) {
        let arn = arn_of(description(model)).unwrap_or_default().to_owned();
        match request.operation {
            CreateTable if self.writes.are_complete => {
                let id = description(model).text("TableId");
                self.writes.empty_tables.extend(id.map(str::to_owned));
            }
            CreateBackup => {
                let changed_s = source_table(request.input()).and_then(|it| self.reconfigured_s.get(it));
                if changed_s.is_some_and(|it| sent_s - it < SETTINGS_LAG_S) {
                    self.early_backups.insert(arn);
                }
            }
            DeleteBackup => {
                self.deleted.insert(arn);
            }
            RestoreTableFromBackup | RestoreTableToPointInTime | ImportTable => {
                if SHAPE.iter().any(|it| open.contains(it)) {
                    self.make_stale(request);
                }
                let copy =
                    Copy { summary: model.pointer("/TableDescription/RestoreSummary").cloned(), open: open.to_vec() };
                let table = changed_table(request).unwrap_or_default();
                self.copies.insert(table.to_owned(), copy);
            }
            _ => {}
        }
    }
}
