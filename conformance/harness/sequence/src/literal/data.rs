//! Replaces references to generated data by the data itself, so that the shrinker can edit single requests and items.
//! It is a part of the module `literal`, whose `Speller` collects the resulting steps in `self.steps`.
//!
//! A case names generated data by a [`Dataset`]: a seed, and the *rounds* (batches of generated writes) made so far. A
//! *template* is a text with variables, such as `${now}`. A method that returns `Option<()>` returns `None` if it
//! cannot expand its step.
//!
//! A `$write` step becomes the requests of one more round. A `$data` reference becomes the items of a table, the
//! records of an incremental export, or the lines of an upload.

use std::collections::BTreeSet;

use lookback_case_format::case::{LetStep, OneOrMany, PutStep};
use lookback_case_format::program::Round;
use lookback_case_format::program::build::{error, status};
use lookback_client::Operation::{DescribeTable, TransactWriteItems};
use lookback_protocol::value::Item;
use lookback_protocol::wire::AnswerItem;
use lookback_runner::run::generated_objects;
use lookback_traffic::dataset::{Activity, Contents, Dataset, Expected, Schema, Write};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::Speller;
use crate::json::{Json, escaped, map_strings, template};
use crate::source;
use crate::step::{self, Action, ItemLists, Step};

/// The placeholder for the table's name while data is generated. `Speller::literal` replaces it.
const TABLE: &str = "the table of this request";
/// An arbitrary timestamp that is the placeholder for a time to live. `Speller::literal` replaces it by a variable.
const EXPIRY_S: i64 = 1_913_572_468;
const YEAR_S: i64 = 365 * 86_400;
/// The offset of a time to live that is more than five years old, and so never deletes its item (TTL-005).
const ANCIENT_S: i64 = -6 * YEAR_S;

/// The times to live that generated items may have: the start of the name of each one's variable, and its distance in
/// seconds from the time at which the expiring items of its round expire.
const TIMES_TO_LIVE: [(&str, i64); 3] = [("expiry", 0), ("future", YEAR_S), ("ancient", ANCIENT_S)];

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

    /// A generated item as a case spells it.
    pub(super) fn item(&self, item: &Item) -> Value {
        let no_table = "";
        self.literal(&json!(AnswerItem::from(item.clone())), no_table)
    }

    /// Prepares a round whose items expire at `at`, an expression such as `${now}` that has a value only at run time.
    ///
    /// The generator needs a number, so this returns a placeholder for `at`, and the generator derives each of
    /// [`TIMES_TO_LIVE`] from that. For each of them, this adds a `let` step that computes the real time into a
    /// variable, and notes in `self.times` that [`Self::literal`] has to replace the generated number by that variable.
    /// In the first such round, for example, `1913572468` becomes `${expiry0_s}`.
    fn add_times(&mut self, at: &Value) -> u64 {
        // `self.times` grows with each round, so each round gets a placeholder and variables of its own.
        let suffix = self.times.len();
        let placeholder_s = EXPIRY_S + suffix as i64;
        for (name, offset_s) in TIMES_TO_LIVE {
            let exact_name = format!("{name}{suffix}");
            let exact = json!({ "$add": [at, offset_s] });
            // The whole seconds are the text before the first dot, which `$first` returns. A dot is appended, in case
            // the time has no fraction.
            let whole_name = format!("{exact_name}_s");
            let whole = json!({ "$first": [template(&exact_name) + ".", "."] });

            self.times.insert((placeholder_s + offset_s).to_string(), template(&whole_name));
            let values = [(whole_name, whole), (exact_name, exact)].into();
            self.steps.push(Action::Let(LetStep { values, note: None }).into());
        }
        // Some items have their time in milliseconds. Read as seconds, that is so far in the future that they never
        // expire.
        self.times.insert(format!("{placeholder_s}000"), format!("${{expiry{suffix}_s}}000"));
        placeholder_s.unsigned_abs()
    }

    /// Adds the requests of a round of writes. The variables that the round binds, which name the dataset after it, go
    /// into `self.constants`.
    pub(super) fn add_writes(&mut self, round: &Round) -> Option<()> {
        let data = dataset(&round.input.data)?;
        let activity = match &round.input.expiring_at {
            Some(at) => Activity::PutExpiring(self.add_times(at)),
            None => round.input.activity.unwrap_or(Activity::Write),
        };
        let mut table = round.input.table.as_str();
        if activity == Activity::ByArn {
            let describe = step::call(DescribeTable, json!({ "TableName": table }));
            self.steps.push(describe.binding("table_arn", "/Table/TableArn"));
            table = "${table_arn}";
        }
        let mut writes = data.next_writes(activity);
        let mut omitted = BTreeSet::new();
        // Items whose time to live has long passed are only put if the case waits long enough for the service to delete
        // expired items. The runner of cases follows the same rule.
        if let Activity::PutExpiring(at_s) = activity
            && !self.program.waits_for_expiry()
        {
            omitted = remove_expired(&mut writes, at_s);
        }
        let schema = data.schema();
        // A transaction's token has to differ between runs, and between the rounds of one run.
        let token = format!("${{case}}-{}", self.steps.len());
        for write in writes {
            let mut input = self.literal(&write.body(&schema, TABLE), table);
            if input.has("ClientRequestToken") {
                input.set("ClientRequestToken", token.as_str());
            }
            self.steps.push(call_of(&write, input));
        }
        // Later steps refer to the dataset after this round, or after its items have expired.
        let written = data.after(activity, omitted);
        let expired = written.after(Activity::Expire, BTreeSet::new());
        let results = json!({ "data": written, "expired": expired });
        for (name, pointer) in &round.bind {
            self.constants.insert(name.clone(), results.at(pointer).clone());
        }
        Some(())
    }

    /// Adds a `put`, which uploads lines of text to S3, for each generated object.
    pub(super) fn add_objects(&mut self, step: &PutStep, reference: &Value) -> Option<()> {
        // A compressed file may consist of several concatenated streams (members). A flush marker between the lines
        // separates them.
        let member_count = reference.at("members").as_u64().unwrap_or(1) as usize;
        for (name, bytes) in generated_objects(reference, None).ok()? {
            let text = escaped(&String::from_utf8(bytes).ok()?);
            let rows = source::rows(&text, reference.is("format", "CSV"));
            let rows = Vec::from_iter(rows.into_iter().map(Value::from));
            let rows_per_member = rows.len().div_ceil(member_count).max(1);
            let members = Vec::from_iter(rows.chunks(rows_per_member));
            let mut object = step.clone();
            object.put += &name;
            object.lines = Some(members.join(&json!({ source::FLUSH: true })));
            let mut put = Step::from(Action::Put(object));
            // An open end is a last line without a line feed.
            put.marks.has_open_end = !text.ends_with('\n') && member_count == 1;
            self.steps.push(put);
        }
        Some(())
    }

    /// Adds `step`, with its `reference` to generated data replaced by the items or records that it expects. A
    /// reference has these fields:
    ///
    /// | field | meaning |
    /// | --- | --- |
    /// | `$data` | the dataset |
    /// | `having` | only the items with this attribute count |
    /// | `since` | expect the records of the changes since this earlier dataset, and with `new_image_only`, without old images |
    /// | `or_since` | each item may have any version since this earlier dataset |
    /// | `scan_only`, `indexes` | which further reads follow the Scan; see [`Self::add_reads`] |
    pub(super) fn add_comparison(&mut self, mut step: Step, reference: &Value) -> Option<()> {
        let data = dataset(reference.at("$data"))?;
        let schema = data.schema();
        let mut contents = data.contents();
        if let Some(name) = reference.text("having") {
            contents.retain_having(name);
        }
        let mut lists = ItemLists::default();
        if let Some(start) = dataset(reference.at("since")) {
            let mut records = self.records_since(&start, &schema, &contents);
            if reference.at("new_image_only") == true {
                for record in &mut records {
                    record.unset("old");
                }
            }
            lists.changes = Some(records);
        } else if let Some(oldest) = dataset(reference.at("or_since")) {
            lists = self.unchanged_since(&oldest, &schema, &contents);
        } else {
            lists.are = Some(contents.items().map(|(_, item)| self.item(item)).collect());
        }
        // Further reads, such as GetItem and Query, need the exact contents of the table, and only the list `are` gives
        // those.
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
            if let Some(item) = old {
                record.set("old", self.item(item));
            }
            if let Some(item) = new {
                record.set("new", self.item(item));
            }
            records.push(record);
        }
        records
    }

    /// The items that are present, and the keys that are deleted, in every state from `oldest` to `contents`. Keys that
    /// were written in between are left out, because they may have any version.
    fn unchanged_since(&self, oldest: &Dataset, schema: &Schema, contents: &Contents) -> ItemLists<Vec<Value>> {
        let rewritten = contents.written_since(oldest.round_count());
        let rewritten_keys = BTreeSet::from_iter(rewritten.map(|(key, _)| key));
        let mut present = Vec::new();
        let mut deleted = Vec::new();
        let first_round = 0;
        for (key, item) in contents.written_since(first_round) {
            if rewritten_keys.contains(&key) {
                continue;
            }
            match item {
                Some(item) => present.push(self.item(item)),
                None => deleted.push(self.item(&schema.key_item(key))),
            }
        }
        ItemLists { contain: Some(present), lack: Some(deleted), ..ItemLists::default() }
    }
}

/// Splits the writes into one for each item, and removes the items that expire before `at_s`. Returns their positions
/// among all items.
fn remove_expired(writes: &mut Vec<Write>, at_s: u64) -> BTreeSet<usize> {
    let effects = std::mem::take(writes).into_iter().flat_map(|it| it.effects);
    let mut omitted = BTreeSet::new();
    for (position, effect) in effects.enumerate() {
        let (_, item) = &effect;
        let expiry = json!(item.as_deref().and_then(|it| it.get("expires_s")));
        let expiry_s = expiry.text("N").and_then(|it| it.parse::<u64>().ok());
        if expiry_s.is_some_and(|it| it < at_s) {
            omitted.insert(position);
        } else {
            writes.push(Write::single(effect));
        }
    }
    omitted
}

/// The step that sends a generated write, and expects its outcome.
fn call_of(write: &Write, input: Value) -> Step {
    let mut call = step::call(write.operation.into(), input);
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
