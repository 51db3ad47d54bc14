//! Relations between the members of requests and responses, as `corpus/api/relations.json` states them.
//!
//! A *subject* is a table, a backup, an export or an import. The call that creates it gives it *facts*, from the
//! request and from its source. A *view* is the part of a response that describes it. Each member of a view must agree
//! with its fact, and the first view fixes the facts that no request gave. The case runner and the specification of the
//! control plane both pass their calls through [`Relations`].

mod compare;
mod data;
mod source;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde_json::Value;

pub use self::compare::at;
use self::compare::{Mismatch, compare};
use self::data::{Conditions, DATA, Presence, Relation, View};
use self::source::{CREATED_BY, Flaws};
pub use self::source::{Flaw, SOURCE_CLAUSE};
use crate::arn::table_name;

/// A call that was not rejected.
#[derive(Clone, Copy, Debug)]
pub struct Exchange<'a> {
    /// The number by which a [`Breach`] refers to it.
    pub id: u64,
    /// The name of its operation.
    pub operation: &'a str,
    /// The body of its request.
    pub input: &'a Value,
    /// The body of its response; `None` if its outcome is unknown.
    pub output: Option<&'a Value>,
    /// Distinguishes the accounts and regions whose tables may have the same names.
    pub scope: u8,
    /// The name or ARN of the existing table that it names.
    pub table: Option<&'a str>,
    /// Whether no other call may have changed the tables that it names while it ran.
    pub is_undisturbed: bool,
    /// When the request was sent.
    pub sent_us: i64,
    /// When the response arrived.
    pub returned_us: i64,
}

/// A member of a response that breaks a relation.
#[derive(Clone, Debug, PartialEq)]
pub struct Breach {
    /// The clause of the relation.
    pub clause: &'static str,
    /// The member's JSON pointer.
    pub at: String,
    /// What was expected, in words or as JSON.
    pub expected: String,
    /// What the response has; `None` if it leaves the member out.
    pub got: Option<Value>,
    /// Where the expectation comes from: the id of an exchange, and words such as `the request of CreateBackup`.
    pub basis: Option<(u64, String)>,
    /// Whether the subject was described as being in progress, which a client sees only by luck.
    pub is_transient: bool,
    /// The same wrong value in the description of the table from which the subject was made.
    pub repeats: Option<Box<Flaw>>,
}

/// Whether some relation rests on this clause.
pub fn has_clause(clause: &str) -> bool {
    let mut relations = DATA.relations.iter().flat_map(|it| it.clauses.values());
    relations.any(|it| it == clause) || DATA.pages.iter().any(|it| it.clause == clause)
}

/// Whether the evidence for a clause is a single source, an inference or ambiguous.
pub fn is_weak(clause: &str) -> bool {
    crate::clauses::is_weak(clause)
}

/// Whether [`Relations::judge`] needs the calls of this operation.
pub fn concerns(operation: &str) -> bool {
    matches!(operation, "UpdateTable" | "DeleteTable")
        || DATA.view(operation).is_some()
        || DATA.pages.iter().any(|it| it.operation == operation)
}

#[derive(Clone, Debug)]
struct Fact {
    value: Value,
    basis: Option<(u64, String)>,
    /// A call that was sent before this time need not agree with the fact.
    known_us: i64,
}

type Facts = BTreeMap<&'static str, Fact>;

/// What the calls so far have established.
#[derive(Debug, Default)]
pub struct Relations {
    /// Backups, exports and imports are judged only if their ARN contains this text.
    prefix: String,
    /// By name and scope.
    tables: BTreeMap<(String, u8), Facts>,
    deleted_tables: Vec<Facts>,
    /// The other subjects, by kind and ARN.
    subjects: BTreeMap<(&'static str, String), Facts>,
    /// By the id of the table's CreateTable.
    flaws: BTreeMap<u64, Flaws>,
}

impl Relations {
    /// Relations about the tables whose names contain `prefix`. Listings may show those of other clients, too.
    pub fn of_tables(prefix: &str) -> Self {
        Self { prefix: prefix.to_owned(), ..Self::default() }
    }

    /// Takes the next call in the order of the requests, and returns what its response breaks.
    pub fn judge(&mut self, call: &Exchange<'_>) -> Vec<Breach> {
        self.forget_changed(call);
        let mut breaches = Vec::from_iter(overfull_page(call));
        let (Some(view), Some(output)) = (DATA.view(call.operation), call.output) else {
            return breaches;
        };
        let pointer = format!("/{}", view.at);
        let pointer = pointer.trim_end_matches('/');
        match at(output, &view.at) {
            Some(Value::Array(entries)) => {
                for (index, entry) in entries.iter().enumerate() {
                    let pointer = format!("{pointer}/{index}");
                    breaches.extend(self.judge_view(call, view, entry, &pointer));
                }
            }
            _ if call.operation.starts_with("List") => {}
            shown => breaches.extend(self.judge_view(call, view, shown.unwrap_or(&Value::Null), pointer)),
        }
        breaches
    }

    /// Drops the facts that a call may have made obsolete, in every scope, because it may name its table by an ARN.
    fn forget_changed(&mut self, call: &Exchange<'_>) {
        let name = match call.operation {
            "CreateTable" | "UpdateTable" | "DeleteTable" => call.table,
            "ImportTable" => text(call.input, "TableCreationParameters/TableName"),
            _ => text(call.input, "TargetTableName"),
        };
        let Some(name) = name.map(table_name) else {
            return;
        };
        let namesakes = (name.to_owned(), 0)..=(name.to_owned(), u8::MAX);
        match call.operation {
            "UpdateTable" => {
                let updates = DATA.updates.iter();
                let updates = updates.filter(|it| it.with.iter().all(|it| at(call.input, it).is_some()));
                for (_, facts) in self.tables.range_mut(namesakes) {
                    for changed in updates.clone().flat_map(|it| &it.changes) {
                        facts.remove(&**changed);
                    }
                }
            }
            "DeleteTable" => {
                let deleted = self.tables.extract_if(namesakes, |_, _| true);
                self.deleted_tables.extend(deleted.map(|it| it.1));
            }
            _ => drop(self.tables.remove(&(name.to_owned(), call.scope))),
        }
    }

    /// The key in `tables` of the existing table that a call names.
    fn table_key(&self, call: &Exchange<'_>) -> Option<(String, u8)> {
        let given = call.table.filter(|_| call.is_undisturbed)?;
        if table_name(given) == given {
            return Some((given.to_owned(), call.scope));
        }
        // A service may give tables of the same name the same ARN in every region.
        let mut tables = self.tables.iter().filter(|it| has(it.1, "TableArn", given));
        let (key, _) = tables.next()?;
        tables.next().is_none().then(|| key.clone())
    }

    fn judge_view(&mut self, call: &Exchange<'_>, view: &'static View, shown: &Value, pointer: &str) -> Vec<Breach> {
        let Some(id_member) = &view.id else {
            let (key, mut facts) = match call.operation {
                "DescribeTable" => match self.table_key(call).and_then(|it| self.tables.remove_entry(&it)) {
                    Some((key, facts)) => (Some(key), facts),
                    None => return Vec::new(),
                },
                _ => {
                    let name = text(call.input, "TargetTableName").or(call.table);
                    let key = name.map(|it| (table_name(it).to_owned(), call.scope));
                    (key.filter(|_| call.is_undisturbed), self.first_facts(call, shown))
                }
            };
            let breaches = judge_members(call, view, shown, pointer, &mut facts);
            if let Some(id) = created_by(&facts).filter(|_| !facts.contains_key("IsRestored")) {
                self.flaws.entry(id).or_default().update(call, pointer, &facts);
            }
            let breaches = self.with_repeated_flaws(call, &facts, breaches);
            self.tables.extend(key.map(|key| (key, facts)));
            return breaches;
        };
        let key = |arn: &str| (&*view.subject, arn.to_owned());
        // A request that names a known subject is about that one, whatever its response says.
        let requested = id_member.rsplit('/').next().and_then(|it| text(call.input, it));
        let requested = requested.filter(|it| self.subjects.contains_key(&key(it)));
        let arn = requested.or(text(shown, id_member));
        if call.operation.starts_with("List") && arn.is_some_and(|it| !it.contains(&self.prefix)) {
            return Vec::new();
        }
        let known = arn.and_then(|it| self.subjects.remove(&key(it)));
        let mut facts = known.unwrap_or_else(|| self.first_facts(call, shown));
        let breaches = judge_members(call, view, shown, pointer, &mut facts);
        let breaches = self.with_repeated_flaws(call, &facts, breaches);
        self.subjects.extend(arn.map(|arn| (key(arn), facts)));
        breaches
    }

    /// Marks the breaches that the description of the subject's table shows too.
    fn with_repeated_flaws(&self, call: &Exchange<'_>, facts: &Facts, mut breaches: Vec<Breach>) -> Vec<Breach> {
        let flaws = created_by(facts).and_then(|id| self.flaws.get(&id));
        if let Some((flaws, output)) = flaws.zip(call.output) {
            for breach in &mut breaches {
                breach.repeats = flaws.repeated_by(breach, output).cloned().map(Box::new);
            }
        }
        breaches
    }

    /// The subject from which a new one is made.
    fn source(&self, call: &Exchange<'_>, shown: &Value) -> Option<&Facts> {
        match call.operation {
            "RestoreTableFromBackup" => self.subjects.get(&("backup", text(call.input, "BackupArn")?.to_owned())),
            // A SYSTEM backup first appears in a listing.
            "ListBackups" => {
                let id = text(shown, "TableId")?;
                let mut tables = self.deleted_tables.iter().filter(|it| has(it, "TableId", id));
                tables.next().filter(|_| tables.next().is_none())
            }
            _ => self.tables.get(&self.table_key(call)?),
        }
    }

    /// The facts of a subject that appears for the first time.
    fn first_facts(&self, call: &Exchange<'_>, shown: &Value) -> Facts {
        let (source, mut facts) = (self.source(call, shown), Facts::new());
        let inherited = |name: &str| source?.get(name).cloned();
        match call.operation {
            "CreateTable" => facts.extend(source::creation_facts(call)),
            _ => facts.extend(inherited(CREATED_BY).map(|it| (CREATED_BY, it))),
        }
        for origin in &DATA.origins {
            let applies = origin.operations.iter().any(|it| it == call.operation)
                && origin.with.iter().all(|it| at(call.input, it).is_some())
                && origin.without.iter().all(|it| at(call.input, it).is_none())
                && holds(&origin.when, call.input, &facts);
            if !applies {
                continue;
            }
            for name in &origin.inherits {
                facts.extend(inherited(name).map(|it| (&**name, it)));
            }
            for (name, choices) in &origin.facts {
                let fact = choices.iter().find_map(|choice| match choice.as_str().and_then(|it| it.split_once('/')) {
                    Some(("source", name)) => inherited(name),
                    Some((side @ "request", path)) => Some(Fact::new(name, at(call.input, path)?, call, side)),
                    Some((side, path)) => Some(Fact::new(name, at(shown, path)?, call, side)),
                    None => Some(Fact { value: choice.clone(), basis: None, known_us: i64::MIN }),
                });
                if let Some(fact) = fact {
                    facts.entry(name).or_insert(fact);
                }
            }
        }
        facts
    }
}

impl Fact {
    /// Whether a response has given it. A request or a constant is known from the beginning.
    fn is_from_a_response(&self) -> bool {
        self.known_us > i64::MIN
    }

    /// The fact `name` from a member on one `side` of a call: `request` or `response`.
    fn new(name: &str, member: &Value, call: &Exchange<'_>, side: &str) -> Self {
        let mut value = member.clone();
        if let Some(parts) = DATA.parts.get(name) {
            let objects = match &mut value {
                Value::Array(elements) => elements.as_mut_slice(),
                object => std::slice::from_mut(object),
            };
            for object in objects.iter_mut().filter_map(Value::as_object_mut) {
                object.retain(|it, _| parts.contains(it));
            }
        }
        Self {
            value,
            basis: Some((call.id, format!("the {side} of {}", call.operation))),
            known_us: if side == "request" { i64::MIN } else { call.returned_us },
        }
    }
}

fn text<'v>(object: &'v Value, path: &str) -> Option<&'v str> {
    at(object, path)?.as_str()
}

fn created_by(facts: &Facts) -> Option<u64> {
    facts.get(CREATED_BY)?.value.as_u64()
}

fn has(facts: &Facts, name: &str, text: &str) -> bool {
    facts.get(name).is_some_and(|it| it.value == text)
}

fn holds(conditions: &Conditions, object: &Value, facts: &Facts) -> bool {
    conditions.iter().all(|(name, values)| {
        let value = match name.strip_prefix('/') {
            Some(path) => at(object, path),
            None => facts.get(&**name).map(|it| &it.value),
        };
        value.is_some_and(|it| values.contains(it))
    })
}

/// Compares a view with the facts of its subject, and adds the facts that it shows for the first time.
fn judge_members(call: &Exchange<'_>, view: &View, shown: &Value, pointer: &str, facts: &mut Facts) -> Vec<Breach> {
    let mut breaches: Vec<Breach> = Vec::new();
    if !holds(&view.when, shown, facts) {
        return breaches;
    }
    let statuses = ["TableStatus", "BackupStatus", "BackupDetails/BackupStatus", "ExportStatus", "ImportStatus"];
    let status = statuses.iter().find_map(|it| text(shown, it));
    for relation in &DATA.relations {
        let Some(clause) = relation.clauses.get(call.operation) else {
            continue;
        };
        if !holds(&relation.when, shown, facts) {
            continue;
        }
        for (mismatch, basis) in apply(relation, call, view, shown, facts) {
            let at = format!("{pointer}/{}", mismatch.at);
            // Several facts may rest on one member.
            if breaches.iter().all(|it| it.at != at || it.clause != clause) {
                breaches.push(Breach {
                    clause,
                    at,
                    expected: mismatch.expected,
                    got: mismatch.got,
                    basis,
                    is_transient: matches!(status, Some("CREATING" | "IN_PROGRESS")),
                    repeats: None,
                });
            }
        }
    }
    breaches
}

/// The mismatches of one relation, each with its basis.
fn apply(
    relation: &'static Relation,
    call: &Exchange<'_>,
    view: &View,
    shown: &Value,
    facts: &mut Facts,
) -> Vec<(Mismatch, Option<(u64, String)>)> {
    let mut found = Vec::new();
    for (path, name, presence) in relation.members() {
        let empty = Value::Array(Vec::new());
        let member = at(shown, path).or(relation.absent_is_empty.then_some(&empty));
        match (facts.get(name), member) {
            (Some(fact), _) if fact.known_us <= call.sent_us => {
                let mut mismatches = compare(path, &fact.value, member);
                let is_optional = presence == Presence::IfShown
                    || (fact.is_from_a_response() && DATA.is_optional_unless_requested(name));
                mismatches.retain(|it| it.got.is_some() || !is_optional);
                // Which indexes there are is a fact of its own.
                mismatches.retain(|it| it.at != path || !DATA.is_detail_of_indexes(name));
                found.extend(mismatches.into_iter().map(|it| (it, fact.basis.clone())));
            }
            (_, None) if presence == Presence::Always => found.push((Mismatch::new(path, "a value", None), None)),
            // A description may lag behind an update of its table.
            (None, Some(member)) if view.subject != "table" || !DATA.is_updatable(name) => {
                facts.insert(name, Fact::new(name, member, call, "response"));
            }
            _ => {}
        }
    }
    for (path, values) in &relation.present {
        let member = at(shown, path);
        if member.is_none_or(|it| !values.is_empty() && !values.contains(it)) {
            let expected = match values.as_slice() {
                [] => "a value".to_owned(),
                values => Vec::from_iter(values.iter().map(Value::to_string)).join(" or "),
            };
            found.push((Mismatch::new(path, &expected, member), None));
        }
    }
    found
}

fn overfull_page(call: &Exchange<'_>) -> Option<Breach> {
    let page = DATA.pages.iter().find(|it| it.operation == call.operation)?;
    let limit = at(call.input, &page.limit)?.as_u64()?;
    let count = at(call.output?, &page.entries)?.as_array()?.len() as u64;
    (count > limit).then(|| Breach {
        clause: &page.clause,
        at: format!("/{}", page.entries),
        expected: format!("at most {limit} entries"),
        got: Some(count.into()),
        basis: Some((call.id, format!("the request of {}", call.operation))),
        is_transient: false,
        repeats: None,
    })
}
