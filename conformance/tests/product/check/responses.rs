//! Every member of every response of the backup family is dropped or changed. The catalogue and the checker must notice that,
//! unless `unjudged_members.tsv` says why they cannot.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use lookback_checker::{Contract, history, judge};
use lookback_conformance::case::Case;
use lookback_conformance::run::{Options, Verdict, run_case};
use lookback_conformance::target::model::Model;
use lookback_conformance::target::{Caller, RawAnswer, Request, Target, Unreachable};
use lookback_reference::Settings;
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

    /// The text that `unjudged_members.tsv` matches.
    fn name(&self, judge: &str) -> String {
        let kind = if self.is_dropped {
            "dropped"
        } else {
            "changed"
        };
        format!("{judge} {kind} {} {}", self.operation, self.path)
    }

    fn is_excused(&self, judge: &str) -> bool {
        let rows = include_str!("unjudged_members.tsv").lines().skip(1);
        let mut patterns = rows.map(|row| row.split_once('\t').unwrap().0);
        patterns.any(|it| WildMatch::new(it).matches(&self.name(judge)))
    }
}

/// Visits each member that is no object or list, and keeps it if `visit` returns true.
fn for_each_leaf(value: &mut Value, path: &str, visit: &mut dyn FnMut(&str, &mut Value) -> bool) {
    match value {
        Value::Array(elements) => elements
            .iter_mut()
            .for_each(|it| for_each_leaf(it, path, visit)),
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
            mutation.apply(&request.operation, &mut body);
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
    let recorder = Arc::new(Recorder {
        mutation: mutation.cloned(),
        ..Recorder::default()
    });
    let target =
        ModifiedTarget::with_hooks(Arc::new(Model::new(Settings::default())), recorder.clone());
    let options = Options {
        prefix: "mutant".to_owned(),
        ..Options::new()
    };
    let run = run_case(&target, case, 0, &options).await.unwrap();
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
            mutation.apply(operation, &mut body);
        }
        let error = body.get("__type").filter(|_| it.status != 200);
        lines.push(
            json!({"call": {"id": id, "at_us": it.interval_us[0], "op": operation, "in": input}}),
        );
        lines.push(
            json!({"return": {"id": id, "at_us": it.interval_us[1], "error": error, "out": body}}),
        );
    }
    let text: String = lines.iter().map(|it| format!("{it}\n")).collect();
    let history = history::read(text.as_bytes()).unwrap();
    let verdict = judge(
        &history,
        &Contract::dynamodb_exclusive(),
        &Default::default(),
    );
    let violations = verdict.violations.into_iter();
    violations
        .filter(|it| it.title() == "control-plane")
        .map(|it| it.witness.summary)
        .collect()
}

/// Tries one in `step` of the mutations that the responses of the `is_recorded` cases allow.
async fn assert_noticed(is_recorded: fn(&Case) -> bool, step: u32) {
    let mut cases = lookback_conformance::corpus::shared()
        .unwrap()
        .part(|case| GROUPS.iter().any(|it| case.id.starts_with(it)) && !case.has_generated_data())
        .cases;
    // The broadest cases notice most, so they are tried first.
    cases.sort_by_key(|case| std::cmp::Reverse((is_recorded(case), case.clauses.len())));
    let (mut recordings, mut faults) = (Vec::new(), Vec::new());
    let mut holders: BTreeMap<Mutation, BTreeSet<usize>> = BTreeMap::new();
    for (index, case) in cases.iter().take_while(|it| is_recorded(it)).enumerate() {
        let (verdict, mut exchanges) = run(case, None).await;
        let mut wrong = accusations(&exchanges, None);
        wrong.extend((verdict == Verdict::Fail).then(|| "fails".to_owned()));
        faults.extend(
            wrong
                .iter()
                .map(|it| format!("unchanged, {}: {it}", case.id)),
        );
        for it in exchanges
            .iter_mut()
            .filter(|it| it.status == 200 && wrong.is_empty())
        {
            let operation = &it.request.operation;
            for_each_leaf(&mut it.body, "", &mut |path, _| {
                for is_dropped in [false, true] {
                    let (operation, path) = (operation.clone(), path.to_owned());
                    holders
                        .entry(Mutation {
                            operation,
                            path,
                            is_dropped,
                        })
                        .or_default()
                        .insert(index);
                }
                true
            });
        }
        recordings.push(exchanges);
    }
    let mut mutations = Vec::from_iter(holders);
    mutations.retain(|(it, _)| FAMILY.iter().any(|word| it.operation.contains(word)));
    let total = mutations.len();
    // The name decides, so that a new member leaves the rest of the sample as it is.
    mutations.retain(|(it, _)| it.name("").bytes().map(u32::from).sum::<u32>() % step == 0);
    for (mutation, holders) in &mutations {
        let mut is_noticed = mutation.is_excused("catalogue");
        for index in holders.iter().copied().chain(recordings.len()..cases.len()) {
            is_noticed = is_noticed || run(&cases[index], Some(mutation)).await.0 == Verdict::Fail;
        }
        faults.extend((!is_noticed).then(|| mutation.name("catalogue")));
        // Whether a recorder has left a member out is not the service's fault.
        let is_noticed = mutation.is_dropped
            || mutation.is_excused("checker")
            || holders
                .iter()
                .any(|it| !accusations(&recordings[*it], Some(mutation)).is_empty());
        faults.extend((!is_noticed).then(|| mutation.name("checker")));
    }
    let excused = mutations
        .iter()
        .filter(|it| it.0.is_excused("catalogue"))
        .count();
    println!(
        "{} of {total} mutations tried; the catalogue is excused from {excused}",
        mutations.len()
    );
    assert!(
        total > 400 && faults.is_empty(),
        "{total} mutations; not noticed:\n{}",
        faults.join("\n")
    );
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
    let corpus = lookback_conformance::corpus::shared().unwrap();
    let mutation = Mutation {
        operation: "RestoreTableFromBackup".to_owned(),
        path: "/TableDescription/KeySchema/KeyType".to_owned(),
        is_dropped: true,
    };
    for (id, expected) in [
        ("restore/responses-agree", Verdict::Fail),
        ("restore/restore-summary", Verdict::Pass),
    ] {
        let case = corpus.cases.iter().find(|it| it.id == id).unwrap();
        let (verdict, exchanges) = run(case, Some(&mutation)).await;
        assert_eq!(verdict, expected, "{id}");
        assert_eq!(
            exchanges.len(),
            run(case, None).await.1.len(),
            "{id} stops early"
        );
    }
}
