//! A builder for test histories. Times are milliseconds, and each call has its own client by default.

use lookback_checker::history::{self, History};
use lookback_checker::{Contract, Options, Verdict, judge};
use serde_json::{Value, json};

/// A test history under construction.
pub struct Script {
    /// Each entry with its time in milliseconds and its insertion order.
    lines: Vec<(i64, usize, Value)>,
    next_call_id: u64,
    /// The number of backups, restores and exports so far.
    artefact_count: u64,
}

/// Converts milliseconds to microseconds.
pub fn us(ms: i64) -> i64 {
    ms * 1_000
}

/// An item with this key and this value.
pub fn item(key: &str, value: i64) -> Value {
    json!({"pk": {"S": key}, "v": {"N": value.to_string()}})
}

/// The key of an item, in DynamoDB JSON.
pub fn key(key: &str) -> Value {
    json!({"pk": {"S": key}})
}

impl Script {
    /// A history with an empty table `t` that exists from time 0.
    pub fn new() -> Self {
        let mut script = Self { lines: Vec::new(), next_call_id: 1, artefact_count: 0 };
        script.table("t", 0, &[]);
        script
    }

    /// Adds a raw history entry.
    pub fn line(&mut self, at_ms: i64, line: Value) -> &mut Self {
        let index = self.lines.len();
        self.lines.push((at_ms, index, line));
        self
    }

    /// Declares a table with its initial items.
    pub fn table(&mut self, name: &str, at_ms: i64, items: &[Value]) -> &mut Self {
        self.line(
            at_ms,
            json!({"table": {
                "name": name, "at_us": us(at_ms), "items": items,
                "key_schema": [{"AttributeName": "pk", "KeyType": "HASH"}],
                "attribute_definitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            }}),
        )
    }

    fn add_call_entry(&mut self, at_ms: i64, op: &str, input: Value) -> u64 {
        let id = self.next_call_id;
        self.next_call_id += 1;
        self.line(at_ms, json!({"call": {"id": id, "at_us": us(at_ms), "client": id, "op": op, "in": input}}));
        id
    }

    /// A successful call.
    pub fn call(&mut self, from_ms: i64, to_ms: i64, op: &str, input: Value, out: Value) -> u64 {
        let id = self.add_call_entry(from_ms, op, input);
        self.line(to_ms, json!({"return": {"id": id, "at_us": us(to_ms), "out": out}}));
        id
    }

    /// A rejected call.
    pub fn rejected(&mut self, from_ms: i64, to_ms: i64, op: &str, input: Value, error: &str, body: Value) -> u64 {
        let id = self.add_call_entry(from_ms, op, input);
        self.line(to_ms, json!({"return": {"id": id, "at_us": us(to_ms), "error": error, "out": body}}));
        id
    }

    /// A call that timed out, so that its outcome is unknown.
    pub fn timed_out(&mut self, from_ms: i64, to_ms: i64, op: &str, input: Value) -> u64 {
        let id = self.add_call_entry(from_ms, op, input);
        self.line(to_ms, json!({"return": {"id": id, "at_us": us(to_ms), "uncertain": "timed out"}}));
        id
    }

    /// A successful PutItem on table `t`. Returns the call's id.
    pub fn put(&mut self, from_ms: i64, to_ms: i64, key: &str, value: i64) -> u64 {
        let input = json!({"TableName": "t", "Item": item(key, value)});
        self.call(from_ms, to_ms, "PutItem", input, json!({}))
    }

    /// A successful DeleteItem on table `t`. Returns the call's id.
    pub fn delete(&mut self, from_ms: i64, to_ms: i64, name: &str) -> u64 {
        let input = json!({"TableName": "t", "Key": key(name)});
        self.call(from_ms, to_ms, "DeleteItem", input, json!({}))
    }

    fn read(&mut self, from_ms: i64, to_ms: i64, name: &str, value: Option<i64>, strong: bool) {
        let input = json!({"TableName": "t", "Key": key(name), "ConsistentRead": strong});
        let out = match value {
            Some(value) => json!({"Item": item(name, value)}),
            None => json!({}),
        };
        self.call(from_ms, to_ms, "GetItem", input, out);
    }

    /// A strongly consistent read that returns this value; `None` is absence.
    pub fn get(&mut self, from_ms: i64, to_ms: i64, name: &str, value: Option<i64>) {
        self.read(from_ms, to_ms, name, value, true);
    }

    pub fn get_eventually_consistent(&mut self, from_ms: i64, to_ms: i64, name: &str, value: Option<i64>) {
        self.read(from_ms, to_ms, name, value, false);
    }

    /// Records the content of a backup, restore or export of `t`. `members` are further JSON fields of its entry, such
    /// as `anchor_us`, the point in time that it represents. Returns its id.
    pub fn artefact(&mut self, at_ms: i64, kind: &str, items: &[Value], members: Value) -> u64 {
        self.artefact_count += 1;
        let id = self.artefact_count;
        let mut artefact = json!({"id": id, "kind": kind, "table": "t", "items": items});
        for (name, value) in members.as_object().unwrap() {
            artefact[name] = value.clone();
        }
        self.line(at_ms, json!({"artefact": artefact}));
        id
    }

    /// A backup created at `anchor_ms`, with a CreateBackup call around that time.
    pub fn backup(&mut self, anchor_ms: i64, items: &[Value]) -> u64 {
        let input = json!({"TableName": "t", "BackupName": "b"});
        let call = self.call(anchor_ms - 5, anchor_ms + 5, "CreateBackup", input, json!({}));
        self.artefact(anchor_ms + 1_000, "on-demand-backup", items, json!({"anchor_us": us(anchor_ms), "call": call}))
    }

    /// Records the content of a snapshot of `t` that was taken at `anchor_ms`. Returns its id.
    pub fn snapshot(&mut self, anchor_ms: i64, items: &[Value]) -> u64 {
        self.artefact(anchor_ms + 1, "snapshot", items, json!({"anchor_us": us(anchor_ms)}))
    }

    /// The complete history, including its `end` entry.
    pub fn history(&self) -> History {
        self.build_history(true)
    }

    /// The history without its `end` entry, as if the recording process had been killed.
    pub fn without_end(&self) -> History {
        self.build_history(false)
    }

    fn build_history(&self, has_end_entry: bool) -> History {
        let mut lines = self.lines.clone();
        lines.sort_by_key(|(at_ms, index, _)| (*at_ms, *index));
        let last_ms = lines.last().map_or(0, |(at_ms, ..)| *at_ms);
        let mut text = format!("{}\n", json!({"history": {"version": 1}}));
        for (_, _, line) in lines {
            text.push_str(&format!("{line}\n"));
        }
        if has_end_entry {
            let end = json!({"end": {"at_us": us(last_ms)}});
            text.push_str(&format!("{end}\n"));
        }
        history::read(text.as_bytes()).unwrap()
    }

    /// Checks the history against the built-in contract of this name.
    pub fn judge(&self, contract: &str) -> Verdict {
        self.judge_with_contract(&Contract::builtin(contract).unwrap())
    }

    /// Checks the history, and asserts that the verdict is the same with one thread and with three.
    pub fn judge_with_contract(&self, contract: &Contract) -> Verdict {
        let verdict = judge(&self.history(), contract, &Options::default());
        let three_threads = Options { threads: 3, ..Options::default() };
        let parallel_verdict = judge(&self.history(), contract, &three_threads);
        assert_eq!(verdict, parallel_verdict, "the verdict depends on the threads");
        verdict
    }

    #[track_caller]
    pub fn assert_passes(&self, contract: &str) {
        let verdict = self.judge(contract);
        assert!(verdict.is_pass(), "{verdict:#?}");
    }

    /// The summaries of the violations. Panics if there is none.
    #[track_caller]
    pub fn violations(&self, contract: &str) -> Vec<String> {
        let verdict = self.judge(contract);
        assert!(!verdict.violations.is_empty(), "{verdict:#?}");
        let summaries = verdict.violations.iter();
        summaries.map(|it| it.witness.summary.clone()).collect()
    }
}
