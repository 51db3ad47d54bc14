//! Computes the descriptions that a table may have had, so that the intermediate responses of a poll can be checked.
//!
//! A fresh reference model replays the changes that the case has made to the table, and is read several times after
//! each. That model is as slow as allowed, so that it also shows states such as UPDATING.
//! [`lookback_differential_fields::stale`] does the same for items.

use std::time::Duration;

use futures::FutureExt;
use lookback_client::Operation::{
    self, CreateTable, DeleteBackup, ImportTable, RestoreTableFromBackup, RestoreTableToPointInTime,
};
use lookback_client::{Access, Caller, Request, Target};
use lookback_differential_fields::fields::description::{arn_of, changed_table, description, identities_of};
use lookback_findings::json::Json;
use lookback_in_process::model::Model;
use lookback_reference::{Choices, Settings};
use serde_json::{Value, json};

use super::table_of;
use crate::run::Answer;

/// The pauses before the reads that follow a change. After the last, every change has ended, and TTL may be changed
/// again.
const PAUSES_S: [u64; 6] = [0, 2, 5, 20, 120, 3_600];

/// The operations that create a *copy*: a restored or imported table.
const COPYING: [Operation; 3] = [RestoreTableFromBackup, RestoreTableToPointInTime, ImportTable];

/// A request that the service has accepted, and that may have changed something other than items.
pub(super) struct Change {
    request: Request,
    /// The table that it makes, or whose settings it changes.
    table: Option<String>,
    /// The ARN of the table, backup or job that its response describes.
    arn: Option<String>,
}

impl Change {
    pub fn of(request: &Request, answer: &Answer) -> Self {
        let input = request.input();
        let table = if input.resource_arn.is_some() { table_of(input) } else { changed_table(request) };
        let arn = answer.json.as_ref().and_then(|it| arn_of(description(it)));
        Self { request: request.clone(), table: table.map(str::to_owned), arn: arn.map(str::to_owned) }
    }

    fn makes_copy(&self) -> bool {
        COPYING.contains(&self.request.operation)
    }

    /// The request that the model gets for this change. A restore or an import becomes a CreateTable, because a copy
    /// begins without tags, TTL and other such settings, like any new table.
    fn for_model(&self) -> Request {
        if !self.makes_copy() {
            // Each service numbers the revisions of a policy in its own way.
            let mut input = self.request.body.json();
            input.unset("ExpectedRevisionId");
            return Request::of(self.request.operation, &input);
        }
        let table = json!({
            "TableName": self.table,
            "BillingMode": "PAY_PER_REQUEST",
            "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
            "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        });
        Request::of(CreateTable, &table)
    }
}

/// What a program has changed so far.
#[derive(Clone, Copy)]
pub(super) struct History<'h> {
    pub changes: &'h [Change],
    /// False if a change without a response may have taken effect too.
    pub is_complete: bool,
    /// The prefix of the program's table names.
    pub prefix: &'h str,
}

impl History<'_> {
    fn changes_of(&self, table: &str) -> impl Iterator<Item = &Change> {
        let all = self.changes.iter();
        all.filter(move |it| it.table.as_deref() == Some(table))
    }

    pub fn is_copy(&self, table: &str) -> bool {
        self.changes_of(table).any(Change::makes_copy)
    }

    /// Whether nothing has happened to a table since it was made.
    pub fn is_unchanged(&self, table: &str) -> bool {
        self.is_complete && self.changes_of(table).count() == 1
    }

    pub fn may_have_deleted_backup(&self) -> bool {
        let mut requests = self.changes.iter().map(|it| &it.request);
        !self.is_complete || requests.any(|it| it.operation == DeleteBackup)
    }

    /// Whether an ARN names a table of the program, although no response to a change has contained that ARN.
    pub fn is_unannounced(&self, arn: &str) -> bool {
        let mut announced = self.changes.iter().map(|it| it.arn.as_deref());
        self.is_complete && arn.contains(self.prefix) && !announced.any(|it| it == Some(arn))
    }

    /// The model's responses to a read of a table in each of its states. `None` if those are not known.
    pub fn replay(&self, read: &Request, table: &str) -> Option<Vec<Answer>> {
        let changes = Vec::from_iter(self.changes_of(table));
        let mut requests = changes.iter().map(|it| &it.request).chain([read]);
        if !self.is_complete || requests.any(|it| it.caller != Caller::Own) {
            return None;
        }
        let model = slowest_model(changes.first()?.arn.as_deref()?);
        // A model without exports and imports responds at once.
        let call = |request: &Request| model.call(request).now_or_never()?.ok().map(Answer::new);
        let mut unpaged = read.body.json();
        unpaged.unset("MaxResults");
        let unpaged = Request::of(read.operation, &unpaged);
        let mut states = Vec::new();
        for change in changes {
            call(&change.for_model()).filter(Answer::is_ok)?;
            for pause_s in PAUSES_S {
                let pause = model.wait(Duration::from_secs(pause_s));
                pause.now_or_never()?.ok()?;
                states.push(call(&unpaged)?);
            }
        }
        // A listing may lag behind even the creation of its table.
        if read.operation.access() == Access::Listing && states.iter().any(Answer::is_ok) {
            states.push(empty_listing());
        }
        Some(states)
    }
}

fn empty_listing() -> Answer {
    let raw = lookback_client::RawAnswer { status: 200, ..Default::default() };
    let json = Some(Value::Object(Default::default()));
    Answer { raw, json }
}

/// A model in the account and the region of this ARN.
fn slowest_model(arn: &str) -> Model {
    let choices = Choices { takes_longest: true, ..Choices::adversarial(0) };
    let settings = Settings { choices, ..Settings::default() };
    Model::new(settings).with_identities(identities_of(arn))
}
