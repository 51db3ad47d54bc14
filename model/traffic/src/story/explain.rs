//! Says what the wrong items of a story have in common, and the right ones lack.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{LazyLock, OnceLock};

use lookback_protocol::wire::AnswerItem;
use serde::Deserialize;
use serde_json::{Value, json};

use super::STORIES;
use super::chance::Pattern;
use super::hard_keys::ANY_PART;
use super::keys::{Action, HOLDINGS, Route, Twist};
use super::teller::{Comparison, DAY_S, Teller, Write};
use super::writes;

/// The longest recovery window (PITR-CFG-009).
const WINDOW_S: u64 = 35 * DAY_S;
/// A sentence with more conditions, or with more than it has wrong keys, describes an accident, and not a cause.
const CONDITIONS_MAX: usize = 3;

/// The keys of the wrong items or records, in DynamoDB JSON. A whole item will do for its key.
#[derive(Clone, Copy, Debug, Default)]
pub struct WrongKeys<'a> {
    pub missing: &'a [Value],
    pub changed: &'a [Value],
    pub extra: &'a [Value],
    /// The one that the report shows first, which is then the example.
    pub shown: Option<&'a Value>,
}

/// What the keys say about a defect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    /// Such as "14 items are missing: those that were last written more than 35 days earlier".
    pub sentence: String,
    /// Whether the right items rule out other explanations. Otherwise the sentence only counts the wrong ones.
    pub names_cause: bool,
    /// The key of one wrong item.
    pub example: Value,
    /// Every write of that key up to the comparison: when it was made, and its step without the writes of other keys.
    pub calls: Vec<(&'static str, Value)>,
}

/// Explains a failed comparison, given the `note` of its step and its list `are` or `changes`. The note tells apart two
/// comparisons with the same list. `None` if the step is no story's, or if none of the wrong keys is.
pub fn explain(note: &str, expected: &[Value], wrong: WrongKeys<'_>) -> Option<Explanation> {
    // Most lists are no story's, which shows without telling them all.
    let first = expected.first()?;
    let partition_key = first.get("keys").unwrap_or(first).pointer("/pk/S")?;
    partition_key.as_str().filter(|it| it.contains('/'))?;
    // A wrong service fails many comparisons, and telling the stories costs more than explaining one.
    static TOLD: LazyLock<Vec<OnceLock<Teller>>> = LazyLock::new(|| STORIES.iter().map(|_| OnceLock::new()).collect());
    STORIES.iter().zip(&*TOLD).find_map(|((_, plot), told)| {
        let teller = told.get_or_init(|| plot(|_| String::new()));
        let mut comparisons = teller.comparisons.iter().filter(|it| it.subject == note);
        let comparison = comparisons.find(|it| it.expected.values().eq(expected))?;
        explain_in(teller, comparison, wrong)
    })
}

/// A key by its value, so that the spelling of a number does not matter.
fn parsed_key(item: &Value) -> Option<AnswerItem> {
    AnswerItem::deserialize(json!({ "pk": item.get("pk")?, "sk": item.get("sk")? })).ok()
}

fn explain_in(teller: &Teller, comparison: &Comparison, wrong: WrongKeys<'_>) -> Option<Explanation> {
    let keys = Vec::from_iter(teller.keys.iter().map(|it| parsed_key(&it.attributes)));
    let number = |item: &Value| {
        let key = parsed_key(item)?;
        keys.iter().position(|it| it.as_ref() == Some(&key))
    };
    let lists = [wrong.missing, wrong.changed, wrong.extra];
    let [missing, changed, extra] = lists.map(|list| BTreeSet::from_iter(list.iter().filter_map(number)));
    let all = BTreeSet::from_iter([&missing, &changed, &extra].into_iter().flatten().copied());
    let example = wrong.shown.and_then(number).or(all.first().copied())?;

    let facts = (0..keys.len()).map(|key| (key, facts(teller, comparison, key)));
    // A key that has not been written yet cannot come back.
    let facts: Facts = facts.filter(|(_, it)| !it.is_empty()).collect();
    // Of two keys that are taken for one, one may well come back right.
    let pair = |key: &usize| Some(teller.keys.get(*key)?.twin?.pair);
    let wrong_pairs = BTreeSet::from_iter(all.iter().filter_map(pair));
    let is_partner = |key: &usize| !all.contains(key) && pair(key).is_some_and(|it| wrong_pairs.contains(&it));
    let partners = BTreeSet::from_iter(facts.keys().copied().filter(is_partner));
    let narrowest = |wrong, among| narrowest(wrong, among, &partners, wrong_pairs.len());
    let (present, absent): (Facts, Facts) =
        (facts.clone().into_iter()).partition(|(key, _)| comparison.expected.contains_key(key));
    let kinds = [
        (&missing, &present, ["is missing", "are missing"]),
        (&changed, &present, ["differs", "differ"]),
        (&extra, &absent, ["is there but should not be", "are there but should not be"]),
    ];
    let kinds = kinds.into_iter().filter(|(keys, ..)| !keys.is_empty());
    let mut groups = Vec::from_iter(kinds.map(|(keys, among, verb)| (narrowest(keys, among), verb)));
    let together = narrowest(&all, &facts);
    // A write may leave an item as it was, so not all of those that share the cause are wrong.
    let is_better = together.is_telling() && !groups.iter().all(|(it, _)| it.is_exact());
    if groups.len() > 1 && (together.is_exact() || together.conditions == [CHANGED_LATER] || is_better) {
        groups = vec![(together, ["is wrong", "are wrong"])];
    }
    let names_cause = groups.iter().all(|(it, _)| it.is_telling());
    let noun = comparison.start.as_ref().map_or("item", |_| "record");
    let mut clauses = Vec::from_iter(groups.iter().map(|(it, verb)| it.clause(noun, *verb)));
    let foreign = Vec::from_iter(lists.into_iter().flatten().filter(|it| number(it).is_none()));
    clauses.extend(match foreign.as_slice() {
        [] => None,
        [key] => Some(format!("the key {key} was never written")),
        [key, ..] => Some(format!("{} keys were never written, such as {key}", foreign.len())),
    });

    clauses.extend(foreign.is_empty().then(|| known_state(teller, comparison, [&missing, &changed, &extra])).flatten());
    let writes = teller.log.iter().take(comparison.position);
    let calls = writes.filter(|it| it.key == example).flat_map(|write| {
        let steps = match write.way.route {
            Route::Import => write.import_steps.clone(),
            Route::Expiry => Vec::new(),
            _ => vec![writes::step(write.way, &[(&write.table, &write.change)])],
        };
        steps.into_iter().map(|step| (write.when.1, step))
    });
    Some(Explanation {
        sentence: clauses.join("; "),
        names_cause,
        example: teller.keys.get(example)?.attributes.clone(),
        calls: calls.collect(),
    })
}

/// What the result as a whole looks like, given its missing, changed and extra keys. A wrong source explains those
/// better than anything that the keys have in common.
fn known_state(teller: &Teller, comparison: &Comparison, wrong: [&BTreeSet<usize>; 3]) -> Option<String> {
    let own = &comparison.expected;
    let mut others = teller.comparisons.iter().filter(|it| it.start.is_some() == comparison.start.is_some());
    if wrong.map(BTreeSet::len) == [own.len(), 0, 0] {
        let earlier = others.take_while(|it| !std::ptr::eq(*it, comparison)).find(|it| it.expected == *own)?;
        return Some(format!("the same ones were asked for before, in {}", earlier.subject));
    }
    let other = others.find(|Comparison { expected: other, .. }| {
        let missing = own.keys().filter(|it| !other.contains_key(it));
        let changed = own.keys().filter(|it| other.get(it).is_some_and(|item| Some(item) != own.get(it)));
        let extra = other.keys().filter(|it| !own.contains_key(it));
        missing.eq(wrong[0]) && changed.eq(wrong[1]) && extra.eq(wrong[2])
    })?;
    Some(format!("in that, the result is like {}", other.subject))
}

/// The end of "the items that ...", in two parts, so that several facts can share their first.
type Fact = (&'static str, &'static str);
const DELETED: Fact = ("were deleted", "");
const CHANGED_LATER: Fact = ("were changed afterwards", "");
/// The facts of each key, the more general ones first.
type Facts = BTreeMap<usize, Vec<Fact>>;

fn how(write: &Write) -> impl Iterator<Item = &'static str> {
    let twist = match write.way.twist {
        Twist::ByArn => Some("through the table's ARN"),
        Twist::Elsewhere => Some("in another table"),
        Twist::None | Twist::Rejected | Twist::Partiql | Twist::Literal => None,
    };
    let operation = write.change.operation(write.way).1;
    let action = write.way.action.words().1;
    twist.into_iter().chain([operation, action, write.when.1])
}

/// What is true of a key in a comparison. Empty if it has not been written by then.
fn facts(teller: &Teller, comparison: &Comparison, key: usize) -> Vec<Fact> {
    let state = &comparison.state;
    let is_own = |position: &usize| state.writes.get(&key).is_some_and(|it| it.contains(position));
    let writes = teller.log.iter().enumerate().take(comparison.position);
    let writes = writes.filter(|(_, it)| it.key == key);
    let (own, others): (Vec<_>, Vec<_>) = writes.partition(|(position, _)| is_own(position));
    let mut facts = Vec::new();
    if comparison.unselected.contains(&key) {
        facts.push(("are not selected", "by the request"));
    }
    let (rejected, accepted): (Vec<_>, Vec<_>) = (own.into_iter()).partition(|(_, it)| it.way.twist == Twist::Rejected);
    if let Some(&(position, last)) = accepted.last() {
        let start = comparison.start.as_ref();
        let times = [
            (state.at_s - last.at_s > WINDOW_S).then_some("more than 35 days earlier"),
            start.map(|start| match position < start.position {
                true => "before the period",
                false => "in the period",
            }),
            state.enabled_position.map(|enabled| match position < enabled {
                true => "before recovery was turned on",
                false => "while recovery was on",
            }),
        ];
        let verb = match last.way.route {
            Route::Import => "came",
            _ => "were last written",
        };
        if state.restored_position.is_some_and(|it| position < it) {
            facts.push(("came", "with the restore of their table"));
        }
        let events = teller.events.iter();
        let events = events.filter(|it| it.position <= comparison.position);
        let events = events.map(|it| match position < it.position {
            true => it.before,
            false => it.after,
        });
        let phrases = times.into_iter().flatten().chain(events).chain(how(last));
        facts.extend(phrases.map(|it| (verb, it)));
        match last.way.route {
            Route::Expiry => facts.insert(0, ("were deleted by their time to live", "")),
            _ => facts.extend(last.change.result.is_none().then_some(DELETED)),
        }
        facts.extend(losses(&accepted, start.map(|it| it.position)));
        if let Some(start) = start {
            let in_period = accepted.iter().filter(|(it, _)| *it >= start.position);
            facts.extend((in_period.count() > 1).then_some(("were written more than once", "in the period")));
            facts.push(match teller.item(start, key) {
                Some(_) => ("existed", "at the start of the period"),
                None => ("did not exist", "at the start of the period"),
            });
        }
    }
    for (_, write) in rejected {
        facts.push(("had a write rejected", ""));
        facts.extend(how(write).map(|it| ("had a write rejected", it)));
    }
    for (position, write) in others {
        if write.way.twist == Twist::Rejected {
            continue;
        }
        let is_later = position >= state.position;
        let verb = if is_later { CHANGED_LATER.0 } else { "were written" };
        facts.extend(is_later.then_some(CHANGED_LATER));
        match write.way.route {
            Route::Expiry => facts.insert(0, ("expired later", "")),
            _ => facts.extend(how(write).map(|it| (verb, it))),
        }
    }
    if let Some(key) = teller.keys.get(key).filter(|_| !facts.is_empty()) {
        facts.extend(key.facts.iter().map(|it| (*it, "")));
        facts.extend(key.twin.iter().flat_map(|it| [(ANY_PART, it.fact.1), it.fact]));
    }
    facts
}

/// Whether an item has lost attributes by these writes, each with its position, and whether before the start of a
/// period.
fn losses(writes: &[(usize, &Write)], start_position: Option<usize>) -> Vec<Fact> {
    let mut facts = Vec::new();
    for [(_, earlier), (position, write)] in writes.array_windows() {
        let kept = write.change.result.as_ref();
        let had = earlier.change.result.as_ref().and_then(Value::as_object);
        let mut names = had.into_iter().flat_map(|it| it.keys());
        let is_last = writes.last().is_some_and(|(last, _)| last == position);
        let verb = match kept {
            Some(kept) if names.any(|it| kept.get(it).is_none()) => "lost an attribute",
            None if had.is_some() && !is_last => "were deleted and came back",
            _ => continue,
        };
        facts.push((verb, ""));
        facts.extend(start_position.map(|start| match *position < start {
            true => (verb, "before the period"),
            false => (verb, "in the period"),
        }));
        facts.push((verb, write.way.action.words().1));
    }
    facts
}

/// The keys that meet some conditions, which include all wrong ones.
struct Group {
    conditions: Vec<Fact>,
    count: usize,
    wrong_count: usize,
}

/// The smallest group around the wrong keys, with as few conditions as it takes. It has none if right keys meet them as
/// often as wrong ones, or if chance would often give such a group. Each of `pair_count` wrong pairs is evidence of its
/// own, and the right `partners` in them do not count.
fn narrowest(wrong: &BTreeSet<usize>, among: &Facts, partners: &BTreeSet<usize>, pair_count: usize) -> Group {
    let mut wrong_facts = wrong.iter().map(|key| among.get(key));
    let mut common = wrong_facts.next().flatten().cloned().unwrap_or_default();
    for facts in wrong_facts {
        common.retain(|fact| facts.is_some_and(|it| it.contains(fact)));
    }
    // No service fails at a plain string, and every other value is in several keys.
    let accidents = HOLDINGS.iter().take(if wrong.len() == 1 { HOLDINGS.len() } else { 1 });
    common.retain(|fact| accidents.clone().all(|it| it.fact != fact.0));
    let members = |conditions: &[Fact]| {
        let meets = |facts: &[Fact]| conditions.iter().all(|it| facts.contains(it));
        Vec::from_iter(among.iter().filter(|it| meets(it.1)).map(|it| it.0))
    };
    let group = |conditions: Vec<Fact>| {
        let members = members(&conditions).into_iter();
        Group {
            count: members.filter(|it| !partners.contains(it)).count().max(wrong.len()),
            wrong_count: wrong.len(),
            conditions,
        }
    };
    let are_deleted = common.contains(&DELETED);
    let mut choices = vec![Vec::new()];
    for fact in common {
        let open = choices.iter().filter(|it| it.len() < CONDITIONS_MAX.min(wrong.len() + pair_count));
        let longer = Vec::from_iter(open.map(|it| [it.as_slice(), &[fact]].concat()));
        choices.extend(longer);
    }
    let groups = Vec::from_iter(choices.into_iter().map(group));
    let size = |it: &Group| (it.count, it.conditions.len());
    let best = groups.iter().min_by_key(|it| size(it));
    let is_accident = |it: &Group| {
        let pattern = Pattern {
            wrong_count: wrong.len(),
            group_count: members(&it.conditions).len(),
            condition_count: it.conditions.len(),
        };
        pattern.may_be_chance(&Vec::from_iter(among.values().map(Vec::as_slice)))
    };
    let Some(best) = best.filter(|it| it.is_telling() && !is_accident(it)) else {
        return group(Vec::new());
    };
    // Other facts that select the same keys are mostly other words for one cause, but a kind of value is a second
    // suspect.
    let mut conditions = best.conditions.clone();
    let rivals = groups.iter().filter(|it| size(it) == size(best));
    for fact in rivals.flat_map(|it| &it.conditions) {
        if HOLDINGS.iter().any(|it| it.fact == fact.0) && !conditions.contains(fact) {
            conditions.push(*fact);
        }
    }
    // Among the items that should not be there, a deletion rules out few keys, but it is what a reader needs to know.
    let deletion = Action::Delete.words().1;
    if are_deleted && !conditions.iter().any(|it| *it == DELETED || it.1 == deletion) {
        conditions.insert(0, DELETED);
    }
    group(conditions)
}

impl Group {
    fn is_exact(&self) -> bool {
        self.count == self.wrong_count
    }

    /// Whether it is more than a count.
    fn is_telling(&self) -> bool {
        self.is_exact() || (!self.conditions.is_empty() && 2 * self.wrong_count > self.count)
    }

    fn clause(&self, noun: &str, [singular, plural]: [&str; 2]) -> String {
        let mut conditions = String::new();
        let mut previous = None;
        for (verb, phrase) in &self.conditions {
            let joint = if previous.is_some() { ", and" } else { " that" };
            if previous.replace(verb) != Some(verb) {
                conditions = format!("{conditions}{joint} {verb}");
            }
            conditions = format!("{conditions} {phrase}").trim_end().to_owned();
        }
        let (count, wrong_count) = (self.count, self.wrong_count);
        // The conditions can be long, so they come after the verb.
        if !conditions.is_empty() {
            return match (wrong_count, self.is_exact()) {
                (1, true) => format!("1 {noun} {singular}: the only one of those{conditions}"),
                (1, false) => format!("1 {noun} {singular}, of the {count}{conditions}"),
                (_, true) => format!("{count} {noun}s {plural}: those{conditions}"),
                (_, false) => format!("{wrong_count} {noun}s {plural}, of the {count}{conditions}"),
            };
        }
        match (wrong_count, self.is_exact()) {
            (1, true) => format!("the only one of the {noun}s {singular}"),
            (1, false) => format!("1 of the {count} {noun}s {singular}"),
            (2, true) => format!("both {noun}s {plural}"),
            (_, true) => format!("all {count} {noun}s {plural}"),
            (_, false) => format!("{wrong_count} of the {count} {noun}s {plural}"),
        }
    }
}
