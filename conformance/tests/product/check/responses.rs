//! Every member of every response of the backup family is changed in a recorded history. The checker must notice that,
//! unless `unjudged_members.tsv` says why it cannot. `tests/defects` does the like for the catalogue and for `explore`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use lookback_case_format::case::Case;
use lookback_checker::{Contract, history, judge};
use lookback_client::{Caller, RawAnswer, Request, Target, Unreachable};
use lookback_in_process::model::Model;
use lookback_reference::Settings;
use lookback_runner::run::{Options, Verdict, judge_case};
use serde_json::{Value, json};
use wildmatch::WildMatch;

use crate::hooks::modified_target::{Hooks, ModifiedTarget};

const GROUPS: [&str; 10] = [
    "backup-",
    "list-backups",
    "restore",
    "pitr-",
    "export-",
    "import",
    "system-backup",
    "survival",
    "lifecycle",
    "infrastructure",
];
const FAMILY: [&str; 4] = ["Backup", "Restore", "Export", "Import"];

/// One member of every response of one operation is dropped or changed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Mutation {
    operation: String,
    /// Without positions in lists.
    path: String,
    is_dropped: bool,
}

impl Mutation {
    fn apply(&self, operation: &str, body: &mut Value) {
        if operation != self.operation {
            return;
        }
        for_each_leaf(body, "", &mut |path, leaf| {
            if path == self.path {
                *leaf = match &*leaf {
                    Value::Bool(it) => json!(!it),
                    Value::String(it) => json!(format!("x{}", String::from_iter(it.chars().rev()))),
                    number if number.is_i64() => json!(number.as_i64().unwrap() + 400 * 86_400),
                    number => json!(number.as_f64().unwrap() + 400.0 * 86_400.0),
                };
            }
            path != self.path || !self.is_dropped
        });
    }

    fn name(&self) -> String {
        format!("changed {} {}", self.operation, self.path)
    }

    fn is_excused(&self) -> bool {
        let rows = include_str!("unjudged_members.tsv").lines().skip(1);
        let mut patterns = rows.map(|row| row.split_once('\t').unwrap().0);
        let name = format!("checker {}", self.name());
        patterns.any(|it| WildMatch::new(it).matches(&name))
    }
}

/// Visits each member that is no object or list, and keeps it if `visit` returns true.
fn for_each_leaf(value: &mut Value, path: &str, visit: &mut dyn FnMut(&str, &mut Value) -> bool) {
    match value {
        Value::Array(elements) => elements.iter_mut().for_each(|it| for_each_leaf(it, path, visit)),
        Value::Object(members) => members.retain(|name, member| {
            let path = format!("{path}/{name}");
            for_each_leaf(member, &path, visit);
            member.is_array() || member.is_object() || visit(&path, member)
        }),
        _ => {}
    }
}

struct Exchange {
    request: Request,
    status: u16,
    body: Value,
    interval_us: [i64; 2],
}

#[derive(Default)]
struct Recorder {
    mutation: Option<Mutation>,
    exchanges: Mutex<Vec<Exchange>>,
}

#[async_trait]
impl Hooks for Recorder {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let sent_s = inner.now().await?;
        let mut answer = inner.call(request).await?;
        let mut body = serde_json::from_slice(&answer.body).unwrap_or(json!({}));
        if let Some(mutation) = self.mutation.as_ref().filter(|_| answer.status == 200) {
            mutation.apply(request.operation.name(), &mut body);
            answer.body = body.to_string().into_bytes();
        }
        let interval_us = [sent_s, inner.now().await?].map(|it| (it * 1e6).round() as i64);
        self.exchanges.lock().unwrap().push(Exchange {
            request: request.clone(),
            status: answer.status,
            body,
            interval_us,
        });
        Ok(answer)
    }
}

async fn run(case: &Case, mutation: Option<&Mutation>) -> (Verdict, Vec<Exchange>) {
    let recorder = Arc::new(Recorder { mutation: mutation.cloned(), ..Recorder::default() });
    let target = ModifiedTarget::with_hooks(Arc::new(Model::new(Settings::default())), recorder.clone());
    let options = Options { prefix: "mutant".to_owned(), ..Options::new() };
    let run = judge_case(&target, case, 0, &options).await.unwrap();
    let exchanges = std::mem::take(&mut *recorder.exchanges.lock().unwrap());
    (run.verdict, exchanges)
}

/// What the checker holds against the control plane in these exchanges.
fn accusations(exchanges: &[Exchange], mutation: Option<&Mutation>) -> Vec<String> {
    // A history is of one account and region.
    if exchanges.iter().any(|it| it.request.caller != Caller::Own) {
        return Vec::new();
    }
    let mut lines = vec![json!({"history": {"version": 1}})];
    for (id, it) in exchanges.iter().enumerate() {
        let input: Value = serde_json::from_slice(&it.request.body).unwrap_or(json!({}));
        let (operation, mut body) = (&it.request.operation, it.body.clone());
        if let Some(mutation) = mutation.filter(|_| it.status == 200) {
            mutation.apply(operation.name(), &mut body);
        }
        let error = body.get("__type").filter(|_| it.status != 200);
        lines.push(json!({"call": {"id": id, "at_us": it.interval_us[0], "op": operation, "in": input}}));
        lines.push(json!({"return": {"id": id, "at_us": it.interval_us[1], "error": error, "out": body}}));
    }
    let text: String = lines.iter().map(|it| format!("{it}\n")).collect();
    let history = history::read(text.as_bytes()).unwrap();
    let verdict = judge(&history, &Contract::dynamodb_exclusive(), &Default::default());
    let violations = verdict.violations.into_iter();
    violations.filter(|it| it.rule.title() == "control-plane").map(|it| it.witness.summary).collect()
}

/// Tries one in `step` of the changes that the responses of the `is_recorded` cases allow.
async fn assert_noticed(is_recorded: fn(&Case) -> bool, step: u32) {
    let corpus = lookback_case_format::corpus::shared().unwrap();
    let is_of_family = |case: &Case| GROUPS.iter().any(|it| case.id.starts_with(it));
    let mut cases = Vec::from_iter(&corpus.cases);
    cases.retain(|case| is_of_family(case) && is_recorded(case) && !case.has_generated_data());
    // The broadest cases notice most, so they are tried first.
    cases.sort_by_key(|case| std::cmp::Reverse(case.clauses.len()));
    let mut recordings = Vec::new();
    let mut holders: BTreeMap<Mutation, BTreeSet<usize>> = BTreeMap::new();
    for (index, case) in cases.iter().enumerate() {
        let (_, mut exchanges) = run(case, None).await;
        let wrong = accusations(&exchanges, None);
        assert!(wrong.is_empty(), "unchanged, {}: {wrong:?}", case.id);
        for exchange in exchanges.iter_mut().filter(|it| it.status == 200) {
            let operation = &exchange.request.operation;
            for_each_leaf(&mut exchange.body, "", &mut |path, _| {
                // Whether a recorder has left a member out is not the service's fault.
                let mutation =
                    Mutation { operation: operation.clone().to_string(), path: path.to_owned(), is_dropped: false };
                holders.entry(mutation).or_default().insert(index);
                true
            });
        }
        recordings.push(exchanges);
    }
    holders.retain(|it, _| FAMILY.iter().any(|word| it.operation.contains(word)));
    assert!(holders.len() > 200, "only {} members", holders.len());
    // The name decides, so that a new member leaves the rest of the sample as it is.
    holders.retain(|it, _| it.name().bytes().map(u32::from).sum::<u32>() % step == 0);
    let mut unnoticed = Vec::new();
    for (mutation, indices) in &holders {
        let notices = |index: &usize| !accusations(&recordings[*index], Some(mutation)).is_empty();
        if !mutation.is_excused() && !indices.iter().any(notices) {
            unnoticed.push(mutation.name());
        }
    }
    assert!(unnoticed.is_empty(), "not noticed: {unnoticed:#?}");
}

#[tokio::test(start_paused = true)]
async fn a_sample_of_wrong_members_is_noticed() {
    assert_noticed(|case| case.id.ends_with("/responses-agree"), 16).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "takes minutes"]
async fn every_wrong_member_is_noticed() {
    assert_noticed(|_| true, 1).await;
}

/// A wrong echo must not hide whether the rest of the service works.
#[tokio::test(start_paused = true)]
async fn a_wrong_member_fails_only_the_cases_that_cite_its_clause() {
    let corpus = lookback_case_format::corpus::shared().unwrap();
    let mutation = Mutation {
        operation: "RestoreTableFromBackup".to_owned(),
        path: "/TableDescription/KeySchema/KeyType".to_owned(),
        is_dropped: true,
    };
    for (id, expected) in [("restore/responses-agree", Verdict::Fail), ("restore/restore-summary", Verdict::Pass)] {
        let case = corpus.cases.iter().find(|it| it.id == id).unwrap();
        let (verdict, exchanges) = run(case, Some(&mutation)).await;
        assert_eq!(verdict, expected, "{id}");
        assert_eq!(exchanges.len(), run(case, None).await.1.len(), "{id} stops early");
    }
}
