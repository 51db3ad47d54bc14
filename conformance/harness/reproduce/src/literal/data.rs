//! Spells generated data out: `$write` becomes its requests, and `$data` its items, records or lines.

use std::collections::BTreeSet;

use lookback_cases::case::{LetStep, OneOrMany, PutStep};
use lookback_cases::program::Round;
use lookback_cases::program::build::{error, status};
use lookback_cases::run::generated_objects;
use lookback_protocol::value::Item;
use lookback_protocol::wire::AnswerItem;
use lookback_traffic::dataset::{Activity, Dataset, Expected, Write};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::Speller;
use crate::json::{Json, escaped, map_strings};
use crate::source;
use crate::step::{self, Action, Step};

/// These stand for the table's name and for a time to live, which are variables, while the data is generated.
const TABLE: &str = "the table of this request";
const EXPIRY_S: i64 = 1_913_572_468;
const YEAR_S: i64 = 365 * 86_400;

fn dataset(value: &Value) -> Option<Dataset> {
    Dataset::deserialize(value).ok()
}

impl Speller<'_> {
    fn literal(&self, data: &Value, table: &str) -> Value {
        map_strings(data, &|text| match self.times.get(text) {
            Some(template) => template.as_str().into(),
            None if text == TABLE => table.into(),
            None => escaped(text).into(),
        })
    }

    pub(super) fn item(&self, item: &Item) -> Value {
        self.literal(&json!(AnswerItem::from(item.clone())), "")
    }

    /// Defines a variable for each time that a round of expiring items has. Returns what stands for `at`.
    fn add_times(&mut self, at: &Value) -> u64 {
        let number = self.times.len();
        let at_s = EXPIRY_S + number as i64;
        for (name, offset_s) in [("expiry", 0), ("future", YEAR_S), ("ancient", -6 * YEAR_S)] {
            let (exact, whole) = (format!("{name}{number}"), format!("{name}{number}_s"));
            let seconds = json!({ "$first": [format!("${{{exact}}}."), "."] });
            let sum = json!({ "$add": [at, offset_s] });
            let (values, note) = ([(whole.clone(), seconds), (exact, sum)].into(), None);
            self.steps
                .push(Action::Let(LetStep { values, note }).into());
            self.times
                .insert((at_s + offset_s).to_string(), format!("${{{whole}}}"));
        }
        self.times
            .insert(format!("{at_s}000"), format!("${{expiry{number}_s}}000"));
        at_s.unsigned_abs()
    }

    pub(super) fn add_writes(&mut self, step: &Round) -> Option<()> {
        let (data, mut table) = (dataset(&step.input.data)?, &*step.input.table);
        let activity = match &step.input.expiring_at {
            Some(at) => Activity::PutExpiring(self.add_times(at)),
            None => step.input.activity.unwrap_or(Activity::Write),
        };
        if activity == Activity::ByArn {
            let describe = step::call("DescribeTable", json!({ "TableName": table }));
            self.steps
                .push(describe.binding("table_arn", "/Table/TableArn"));
            table = "${table_arn}";
        }
        let (mut writes, mut omitted) = (data.next_writes(activity), BTreeSet::new());
        // Like the runner, only a case that waits for the service's timer puts items whose time has long passed.
        if let Activity::PutExpiring(at_s) = activity
            && !self.program.waits_for_expiry()
        {
            for (position, effect) in std::mem::take(&mut writes)
                .into_iter()
                .flat_map(|it| it.effects)
                .enumerate()
            {
                let time = json!(effect.1.as_deref().and_then(|it| it.get("expires_s")));
                let time_s = time.text("N").and_then(|it| it.parse::<u64>().ok());
                match time_s.is_some_and(|it| it < at_s) {
                    true => omitted.extend([position]),
                    false => writes.push(Write::single(effect)),
                }
            }
        }
        let (schema, round) = (data.schema(), self.steps.len());
        for write in writes {
            let mut input = self.literal(&write.body(&schema, TABLE), table);
            if input.has("ClientRequestToken") {
                input.set("ClientRequestToken", format!("${{case}}-{round}"));
            }
            let mut call = step::call(write.operation, input);
            let named = |name: &str| error(OneOrMany::One(name.to_owned()));
            match (write.expected, write.operation) {
                (Expected::ConditionFails, "TransactWriteItems") => {
                    call.expect_only(named("TransactionCanceledException"))
                }
                (Expected::ConditionFails, _) => {
                    call.expect_only(named("ConditionalCheckFailedException"))
                }
                (Expected::Invalid, _) => call.expect_only(status(400)),
                _ => call.expect_success(),
            }
            self.steps.push(call);
        }
        let written = data.after(activity, omitted);
        let results =
            json!({ "data": written, "expired": written.after(Activity::Expire, BTreeSet::new()) });
        for (name, pointer) in step.bind.iter() {
            self.constants
                .insert(name.clone(), results.at(pointer).clone());
        }
        Some(())
    }

    pub(super) fn add_objects(&mut self, step: &PutStep, reference: &Value) -> Option<()> {
        let part_count = reference.at("members").as_u64().unwrap_or(1) as usize;
        for (name, bytes) in generated_objects(reference, None).ok()? {
            let text = escaped(&String::from_utf8(bytes).ok()?);
            let rows = source::rows(&text, reference.is("format", "CSV"));
            let rows = Vec::from_iter(rows.into_iter().map(Value::from));
            let parts = Vec::from_iter(rows.chunks(rows.len().div_ceil(part_count).max(1)));
            let mut put = step.clone();
            put.put += &name;
            put.lines = Some(parts.join(&json!({ source::FLUSH: true })));
            let mut put = Step::from(Action::Put(put));
            put.marks.has_open_end = !text.ends_with('\n') && part_count == 1;
            self.steps.push(put);
        }
        Some(())
    }

    pub(super) fn add_comparison(&mut self, mut step: Step, reference: &Value) -> Option<()> {
        let [mut are, mut contain, mut lack, mut changes] = [const { None }; 4];
        if !self.lists_items {
            step.change_lists(|it| *it = [None, Some(Vec::new()), None, None]);
            self.steps.push(step);
            return Some(());
        }
        let data = dataset(reference.at("$data"))?;
        let (schema, mut contents) = (data.schema(), data.contents());
        if let Some(name) = reference.at("having").as_str() {
            contents.retain_having(name);
        }
        if let Some(start) = dataset(reference.at("since")) {
            let before = start.contents();
            let changed = contents
                .written_since(start.round_count())
                .filter(|(key, new)| before.get(key) != *new);
            let records = changed.map(|(key, new)| {
                let (keys, old) = (
                    schema.key_item(key),
                    before
                        .get(key)
                        .filter(|_| reference.at("new_image_only") != true),
                );
                let images = [("keys", Some(&keys)), ("old", old), ("new", new)].into_iter();
                Value::from_iter(images.filter_map(|(name, it)| Some((name, self.item(it?)))))
            });
            changes = Some(records.collect());
        } else if let Some(oldest) = dataset(reference.at("or_since")) {
            // An item that was written since then may have any of its versions.
            let open =
                BTreeSet::from_iter(contents.written_since(oldest.round_count()).map(|it| it.0));
            let settled = || {
                contents
                    .written_since(0)
                    .filter(|(key, _)| !open.contains(key))
            };
            let deleted = settled()
                .filter(|it| it.1.is_none())
                .map(|(key, _)| self.item(&schema.key_item(key)));
            lack = Some(deleted.collect());
            contain = Some(settled().filter_map(|it| Some(self.item(it.1?))).collect());
        } else {
            are = Some(contents.items().map(|(_, it)| self.item(it)).collect());
        }
        let has_reads = are.is_some() && reference.at("scan_only") != true;
        let table = step.scanned().map(|it| it.0.to_owned());
        step.change_lists(|it| *it = [are, contain, lack, changes]);
        self.steps.push(step);
        if let Some(table) = table.filter(|_| has_reads) {
            self.add_reads(&table, &schema, &contents, reference.text("indexes"));
        }
        Some(())
    }
}
