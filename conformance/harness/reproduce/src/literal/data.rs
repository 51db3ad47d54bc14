//! Expands generated data for `literal`: `$write` becomes its requests, and `$data` becomes its items, export records or uploaded lines.

use std::collections::BTreeSet;

use lookback_cases::case::{LetStep, OneOrMany, PutStep};
use lookback_cases::program::Round;
use lookback_cases::program::build::{error, status};
use lookback_cases::run::generated_objects;
use lookback_protocol::value::Item;
use lookback_protocol::wire::AnswerItem;
use lookback_protocol::wire::Operation::{DescribeTable, TransactWriteItems};
use lookback_traffic::dataset::{Activity, Contents, Dataset, Expected, Schema, Write};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::Speller;
use crate::json::{Json, escaped, map_strings, template};
use crate::source;
use crate::step::{self, Action, Lists, Step};

/// The placeholder for the table's name while data is generated. `Speller::literal` replaces it.
const TABLE: &str = "the table of this request";
/// An arbitrary timestamp that is the placeholder for a time to live. `Speller::literal` replaces it by a variable.
const EXPIRY_S: i64 = 1_913_572_468;
const YEAR_S: i64 = 365 * 86_400;
/// The offset of a time to live that is more than five years old, and so never deletes its item (TTL-005).
const ANCIENT_S: i64 = -6 * YEAR_S;

fn dataset(value: &Value) -> Option<Dataset> {
    Dataset::deserialize(value).ok()
}

impl Speller<'_> {
    /// Generated JSON as a case spells it: with templates for the table and the times, and with other texts escaped.
    fn literal(&self, data: &Value, table: &str) -> Value {
        map_strings(data, &|text| match self.times.get(text) {
            Some(time) => time.as_str().into(),
            None if text == TABLE => table.into(),
            None => escaped(text).into(),
        })
    }

    pub(super) fn item(&self, item: &Item) -> Value {
        self.literal(&json!(AnswerItem::from(item.clone())), "")
    }

    /// Defines a variable for each time to live that the generator derives from `at`. Returns the number that stands for `at`.
    fn add_times(&mut self, at: &Value) -> u64 {
        let number = self.times.len();
        let at_s = EXPIRY_S + number as i64;
        for (name, offset_s) in [("expiry", 0), ("future", YEAR_S), ("ancient", ANCIENT_S)] {
            let exact = format!("{name}{number}");
            let whole = format!("{exact}_s");
            self.times
                .insert((at_s + offset_s).to_string(), template(&whole));
            // The whole seconds are the text before the first dot.
            let seconds = json!({ "$first": [template(&exact) + ".", "."] });
            let sum = json!({ "$add": [at, offset_s] });
            let values = [(whole, seconds), (exact, sum)].into();
            self.steps
                .push(Action::Let(LetStep { values, note: None }).into());
        }
        // Some items have their time in milliseconds, which never expires.
        self.times
            .insert(format!("{at_s}000"), format!("${{expiry{number}_s}}000"));
        at_s.unsigned_abs()
    }

    /// Adds the requests of a round of writes, and keeps the datasets that it leaves as constants.
    pub(super) fn add_writes(&mut self, round: &Round) -> Option<()> {
        let data = dataset(&round.input.data)?;
        let activity = match &round.input.expiring_at {
            Some(at) => Activity::PutExpiring(self.add_times(at)),
            None => round.input.activity.unwrap_or(Activity::Write),
        };
        let mut table = round.input.table.as_str();
        if activity == Activity::ByArn {
            let describe = step::call(DescribeTable, json!({ "TableName": table }));
            self.steps
                .push(describe.binding("table_arn", "/Table/TableArn"));
            table = "${table_arn}";
        }
        let writes = data.next_writes(activity);
        // Like the runner, only a case that waits for the service's timer puts items whose time has long passed.
        let (writes, omitted) = match activity {
            Activity::PutExpiring(at_s) if !self.program.waits_for_expiry() => {
                without_expired(writes, at_s)
            }
            _ => (writes, BTreeSet::new()),
        };
        let schema = data.schema();
        let token = format!("${{case}}-{}", self.steps.len());
        for write in writes {
            let mut input = self.literal(&write.body(&schema, TABLE), table);
            if input.has("ClientRequestToken") {
                input.set("ClientRequestToken", token.as_str());
            }
            self.steps.push(call_of(&write, input));
        }
        let written = data.after(activity, omitted);
        let expired = written.after(Activity::Expire, BTreeSet::new());
        let results = json!({ "data": written, "expired": expired });
        for (name, pointer) in &round.bind {
            self.constants
                .insert(name.clone(), results.at(pointer).clone());
        }
        Some(())
    }

    /// Adds a `put` with lines of text for each generated object.
    pub(super) fn add_objects(&mut self, step: &PutStep, reference: &Value) -> Option<()> {
        // A compressed file may consist of several concatenated streams (members). A flush marker between the lines separates them.
        let member_count = reference.at("members").as_u64().unwrap_or(1) as usize;
        for (name, bytes) in generated_objects(reference, None).ok()? {
            let text = escaped(&String::from_utf8(bytes).ok()?);
            let rows = source::rows(&text, reference.is("format", "CSV"));
            let rows = Vec::from_iter(rows.into_iter().map(Value::from));
            let members = Vec::from_iter(rows.chunks(rows.len().div_ceil(member_count).max(1)));
            let mut object = step.clone();
            object.put += &name;
            object.lines = Some(members.join(&json!({ source::FLUSH: true })));
            let mut put = Step::from(Action::Put(object));
            put.marks.has_open_end = !text.ends_with('\n') && member_count == 1;
            self.steps.push(put);
        }
        Some(())
    }

    /// Adds a step with the items or records that its reference to generated data stands for.
    pub(super) fn add_comparison(&mut self, mut step: Step, reference: &Value) -> Option<()> {
        let data = dataset(reference.at("$data"))?;
        let schema = data.schema();
        let mut contents = data.contents();
        if let Some(name) = reference.text("having") {
            contents.retain_having(name);
        }
        let mut lists = Lists::default();
        if let Some(start) = dataset(reference.at("since")) {
            let mut records = self.records_since(&start, &schema, &contents);
            if reference.at("new_image_only") == true {
                for record in &mut records {
                    record.unset("old");
                }
            }
            lists.changes = Some(records);
        } else if let Some(oldest) = dataset(reference.at("or_since")) {
            lists = self.settled_before(&oldest, &schema, &contents);
        } else {
            lists.are = Some(contents.items().map(|(_, item)| self.item(item)).collect());
        }
        let has_further_reads = lists.are.is_some() && reference.at("scan_only") != true;
        let table = step.scanned_table().map(str::to_owned);
        step.set_lists(lists);
        self.steps.push(step);
        if has_further_reads && let Some(table) = table {
            self.add_reads(&table, &schema, &contents, reference.text("indexes"));
        }
        Some(())
    }

    /// The records of an incremental export from the state `start` to `contents`.
    fn records_since(&self, start: &Dataset, schema: &Schema, contents: &Contents) -> Vec<Value> {
        let before = start.contents();
        let mut records = Vec::new();
        for (key, new) in contents.written_since(start.round_count()) {
            let old = before.get(key);
            if old == new {
                continue;
            }
            let mut record = json!({ "keys": self.item(&schema.key_item(key)) });
            for (name, image) in [("old", old), ("new", new)] {
                if let Some(item) = image {
                    record.set(name, self.item(item));
                }
            }
            records.push(record);
        }
        records
    }

    /// The items that are present, and the keys that are deleted, in every state from `oldest` to `contents`. Keys that were written in
    /// between are left out, because they may have any version.
    fn settled_before(
        &self,
        oldest: &Dataset,
        schema: &Schema,
        contents: &Contents,
    ) -> Lists<Vec<Value>> {
        let rewritten = contents.written_since(oldest.round_count());
        let open_keys = BTreeSet::from_iter(rewritten.map(|(key, _)| key));
        let mut present = Vec::new();
        let mut deleted = Vec::new();
        for (key, item) in contents.written_since(0) {
            match item {
                _ if open_keys.contains(&key) => {}
                Some(item) => present.push(self.item(item)),
                None => deleted.push(self.item(&schema.key_item(key))),
            }
        }
        Lists {
            contain: Some(present),
            lack: Some(deleted),
            ..Lists::default()
        }
    }
}

/// One write for each item that expires at `at_s` or later, and the positions of the other items.
fn without_expired(writes: Vec<Write>, at_s: u64) -> (Vec<Write>, BTreeSet<usize>) {
    let mut kept = Vec::new();
    let mut omitted = BTreeSet::new();
    for (position, effect) in writes.into_iter().flat_map(|it| it.effects).enumerate() {
        let (_, item) = &effect;
        let expiry = json!(item.as_deref().and_then(|it| it.get("expires_s")));
        let expiry_s = expiry.text("N").and_then(|it| it.parse::<u64>().ok());
        if expiry_s.is_some_and(|it| it < at_s) {
            omitted.insert(position);
        } else {
            kept.push(Write::single(effect));
        }
    }
    (kept, omitted)
}

/// The step that sends a generated write, and expects its outcome.
fn call_of(write: &Write, input: Value) -> Step {
    let mut call = step::call_by_name(write.operation, input);
    match write.expected {
        Expected::ConditionFails => {
            let name = if call.calls(TransactWriteItems) {
                "TransactionCanceledException"
            } else {
                "ConditionalCheckFailedException"
            };
            call.expect_only(error(OneOrMany::One(name.to_owned())));
        }
        Expected::Invalid => call.expect_only(status(400)),
        _ => call.expect_success(),
    }
    call
}
