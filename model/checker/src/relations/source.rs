//! What the description of a table gets wrong. A backup, a restore or an export that shows the same only repeats it.

use serde_json::Value;

use super::compare::{at, compare};
use super::{Breach, Exchange, Fact, Facts};

/// The clause by which a table is described as it was created.
pub const SOURCE_CLAUSE: &str = "TABLE-001";
/// The fact that names a table's CreateTable by the id of its exchange. Everything that is made from the table inherits
/// it.
pub(super) const CREATED_BY: &str = "CreatedBy";

/// The members of a table's description that its copies repeat, each with its fact.
const MEMBERS: [(&str, &str); 16] = [
    ("TableName", "TableName"),
    ("TableArn", "TableArn"),
    ("TableId", "TableId"),
    ("CreationDateTime", "TableCreationDateTime"),
    ("KeySchema", "KeySchema"),
    ("AttributeDefinitions", "AttributeDefinitions"),
    ("BillingModeSummary/BillingMode", "BillingMode"),
    ("ProvisionedThroughput", "Capacity"),
    ("OnDemandThroughput", "Maxima"),
    ("GlobalSecondaryIndexes", "GlobalIndexes"),
    ("GlobalSecondaryIndexes", "IndexCapacity"),
    ("GlobalSecondaryIndexes", "IndexMaxima"),
    ("LocalSecondaryIndexes", "LocalIndexes"),
    ("StreamSpecification", "Stream"),
    ("StreamSpecification/StreamEnabled", "StreamEnabled"),
    ("TableClassSummary/TableClass", "TableClass"),
];

/// A wrong member of a table's description.
#[derive(Clone, Debug, PartialEq)]
pub struct Flaw {
    /// The id of the exchange that first showed it.
    pub shown_by: u64,
    /// How it is wrong there.
    pub breach: Breach,
    identity: Identity,
}

/// A wrong value, whatever the response in which it appears and the order of its lists.
#[derive(Clone, Debug, PartialEq)]
struct Identity {
    /// The names of the list elements in which it lies, such as that of an index.
    elements: Vec<Value>,
    member: String,
    expected: String,
    got: Vec<String>,
}

impl Identity {
    fn of(breach: &Breach, output: &Value) -> Option<Self> {
        let (mut elements, mut member, mut current) = (Vec::new(), "", Some(output));
        for step in breach.at.split('/').skip(1) {
            let Ok(index) = step.parse::<usize>() else {
                (member, current) = (step, current.and_then(|it| it.get(step)));
                continue;
            };
            current = current.and_then(|it| it.get(index));
            let name = current.and_then(|it| it.get("IndexName").or(it.get("AttributeName")));
            elements.extend(name.cloned());
        }
        let mut got = match breach.got.as_ref()? {
            Value::Array(names) => Vec::from_iter(names.iter().map(Value::to_string)),
            value => vec![value.to_string()],
        };
        got.sort_unstable();
        Some(Self { elements, member: member.to_owned(), expected: breach.expected.clone(), got })
    }

    /// A copy may put a prefix before the name, as in `SourceTableArn`.
    fn is_repeated_by(&self, copy: &Self) -> bool {
        copy.member.ends_with(&self.member)
            && (&self.elements, &self.expected, &self.got) == (&copy.elements, &copy.expected, &copy.got)
    }
}

/// The flaws of the latest description of one table.
#[derive(Debug, Default)]
pub(super) struct Flaws(Vec<Flaw>);

impl Flaws {
    /// Takes a description of the table, which lies at `pointer` in the response of `call`.
    pub fn update(&mut self, call: &Exchange<'_>, pointer: &str, facts: &Facts) {
        let Some((output, shown)) = call.output.and_then(|it| Some((it, at(it, pointer)?))) else {
            return;
        };
        let is_active = shown.get("TableStatus").is_some_and(|it| it == "ACTIVE");
        if !is_active && call.operation != "CreateTable" {
            return;
        }
        let (earlier, no_indexes) = (std::mem::take(&mut self.0), Value::Array(Vec::new()));
        for (path, name) in MEMBERS {
            let Some(fact) = facts.get(name) else {
                continue;
            };
            let absent = (is_active && path.ends_with("Indexes")).then_some(&no_indexes);
            for mismatch in compare(path, &fact.value, at(shown, path).or(absent)) {
                let breach = Breach {
                    clause: SOURCE_CLAUSE,
                    at: format!("{pointer}/{}", mismatch.at),
                    expected: mismatch.expected,
                    got: mismatch.got,
                    basis: fact.basis.clone(),
                    is_transient: false,
                    repeats: None,
                };
                let Some(identity) = Identity::of(&breach, output) else {
                    continue;
                };
                let known = earlier.iter().find(|it| it.identity == identity);
                self.0.push(known.cloned().unwrap_or(Flaw { shown_by: call.id, breach, identity }));
            }
        }
    }

    /// The flaw that a breach in `output` repeats.
    pub fn repeated_by(&self, breach: &Breach, output: &Value) -> Option<&Flaw> {
        let identity = Identity::of(breach, output)?;
        self.0.iter().find(|it| it.identity.is_repeated_by(&identity))
    }
}

/// The facts that CreateTable gives only for finding flaws: no relation is about them.
pub(super) fn creation_facts(call: &Exchange<'_>) -> Facts {
    let requested = |path| at(call.input, path).cloned();
    let values = [
        (CREATED_BY, call.id.into()),
        ("StreamEnabled", requested("StreamSpecification/StreamEnabled").unwrap_or(false.into())),
        ("TableClass", requested("TableClass").unwrap_or("STANDARD".into())),
    ];
    let fact = |(name, value): (&'static str, Value)| (name, Fact::new(name, &value, call, "request"));
    values.into_iter().map(fact).collect()
}
