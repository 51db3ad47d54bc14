//! A released case never demands more than it did, so a user's expectations keep their meaning (docs/reference/compatibility.md).

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::LazyLock;

use lookback_cases::case::Case;
use lookback_cases::corpus::{Corpus, Source};
use lookback_traffic::dataset::{Activity, Dataset};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The members of a case or a step that do not decide which responses it accepts.
const REMARKS: [&str; 9] = [
    "$schema",
    "title",
    "why",
    "note",
    "clauses",
    "records",
    "quick",
    "replaces",
    "dimension",
];

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Demands {
    /// For each case that has changed since the release: its checksum now, and why it demands no more.
    relaxed: BTreeMap<String, (String, String)>,
    released: BTreeMap<String, String>,
}

fn checksum(mut value: Value) -> String {
    value.sort_all_objects();
    let mut crc = flate2::Crc::new();
    crc.update(value.to_string().as_bytes());
    format!("{:08x}", crc.sum())
}

/// For each kind of dataset, as a case names it: a checksum of what one seed writes in every activity.
static GENERATORS: LazyLock<[(String, String); 8]> = LazyLock::new(|| {
    use Activity::{Churn, Expire, Plain, PutExpiring, Replay, Write};
    [
        "numbers",
        "text",
        "bytes",
        "documents",
        "large",
        "many",
        "history",
        "mixed",
    ]
    .map(|kind| {
        let layout = (kind == "mixed").then_some(7);
        let mut dataset =
            Dataset::deserialize(json!({ "kind": kind, "seed": 7, "layout": layout })).unwrap();
        let (schema, mut rounds) = (dataset.schema(), Vec::new());
        for activity in [
            Write,
            Write,
            Plain,
            Churn(9),
            Replay(1),
            PutExpiring(1 << 31),
            Expire,
        ] {
            let writes = dataset.next_writes(activity).into_iter();
            let writes = writes.map(|it| {
                json!([
                    it.operation,
                    it.expected.is_accepted(),
                    it.body(&schema, "t")
                ])
            });
            rounds.push(checksum(writes.collect()));
            dataset = dataset.after(activity, BTreeSet::new());
        }
        (format!(r#""kind":"{kind}""#), checksum(rounds.into()))
    })
});

fn remove_remarks(value: &mut Value) {
    let members = value.as_object_mut().unwrap();
    members.retain(|name, _| !REMARKS.contains(&name.as_str()));
    for list in ["steps", "do"] {
        if let Some(Value::Array(steps)) = members.get_mut(list) {
            steps.iter_mut().for_each(remove_remarks);
        }
    }
}

/// A checksum of a case's steps, of the relations of its clauses, and of the generators of its data.
fn demand(case: &Case, relations: &Value) -> String {
    let mut steps = case.source.clone();
    remove_remarks(&mut steps);
    let is_cited = |rule: &&Value| {
        let clauses = rule["in"]
            .as_object()
            .into_iter()
            .flat_map(|it| it.values());
        clauses
            .chain([&rule["clause"]])
            .any(|id| case.clauses.iter().any(|it| it == id))
    };
    let rules = ["relations", "pages"]
        .iter()
        .flat_map(|it| relations[it].as_array().unwrap());
    let mut cited = Vec::from_iter(rules.filter(is_cited));
    if !cited.is_empty() {
        cited.extend(["views", "parts", "origins", "updates"].map(|it| &relations[it]));
    }
    let text = steps.to_string();
    let generators = Vec::from_iter(GENERATORS.iter().filter(|(kind, _)| text.contains(kind)));
    checksum(json!([steps, cited, generators]))
}

fn read<T: serde::de::DeserializeOwned>(path: &Path) -> T {
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

fn demands_of(folder: &Path) -> BTreeMap<String, String> {
    let relations = read(&folder.join("api/relations.json"));
    let cases = Corpus::load(&Source::Folder(folder.to_owned()))
        .unwrap()
        .cases;
    cases
        .iter()
        .map(|it| (it.id.clone(), demand(it, &relations)))
        .collect()
}

#[test]
fn no_released_case_demands_more() {
    let path = super::folder().join("demands.json");
    if let Some(corpus) = std::env::var_os("LOOKBACK_RELEASED_CORPUS") {
        let demands = Demands {
            relaxed: BTreeMap::new(),
            released: demands_of(corpus.as_ref()),
        };
        std::fs::write(
            &path,
            serde_json::to_string_pretty(&demands).unwrap() + "\n",
        )
        .unwrap();
    }
    let Demands {
        relaxed,
        mut released,
    } = read(&path);
    released.extend(
        relaxed
            .into_iter()
            .map(|(id, (checksum, _why))| (id, checksum)),
    );
    let now = demands_of(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../corpus"));
    released.retain(|id, checksum| now.get(id) != Some(checksum));
    let changed = released.keys().map(|id| match now.get(id) {
        Some(checksum) => format!("\"{id}\": [\"{checksum}\", \"WHY\"]\n"),
        None => format!("{id} is gone\n"),
    });
    assert!(
        released.is_empty(),
        "Released cases have changed. Put a sharper demand into a new case. If one demands no more than before, list it under `relaxed` in {}:\n{}",
        path.display(),
        String::from_iter(changed),
    );
}
