//! Transactions, atomic reads and snapshots have one order.
//!
//! Each item may have an order of its own although no order fits all items: two transactions are applied to two items
//! in opposite orders, or each overwrites what the other has checked. Items that such operations connect form a
//! *component*. `cycles` finds contradictions in linear time where values identify their writes, and `search` decides
//! small components exactly. What neither has judged is reported in a remark, or makes the verdict unknown if only lost
//! responses are at fault.
//!
//! The search covers up to 256 connected operations, or 2,048 on up to 16 items. A transaction without a response, or
//! one that a fault duplicated, takes effect as a whole or not at all, and only if all its conditions hold. Attempts
//! with the same token and actions are one transaction.

mod cycles;
mod search;

use std::collections::{BTreeMap, BTreeSet};

use super::items::{atomic_group_of, read_interval_of};
use super::shared_instants::{Group, evidence_grade_and_clauses, group_name, rule_of};
use super::{CheckContext, Findings};
use crate::contract::{Grade, Joint, Scope};
use crate::register::{Effect, Op, Order, UNBOUNDED_US};
use crate::trace::{OpSource, TracedItem, TracedOp};
use crate::verdict::{Remark, Rule, Violation, Witness};
use crate::witness::fact;

/// A component with more operations is searched only if `cycles` has left reads unjudged, and if it has few items.
const SEARCHED_OPS_MAX: usize = 256;
const NARROW_ITEMS_MAX: usize = 16;
const NARROW_OPS_MAX: usize = 2_048;
/// The step limit of one component's search: a base, and more for each operation.
const STEPS_MAX: u64 = 5_000;
const STEPS_PER_OP: u64 = 20;
/// A witness is cut off after this many facts.
const FACTS_MAX: usize = 20;

/// The reads that must fit into one order with the writes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum View {
    /// Ordinary reads, and the backups, restores and exports that must agree with them.
    Reads,
    /// The backups, restores and exports that hold prefixes of one log.
    Log,
    /// One backup, restore or export that is judged by itself.
    Alone(u32),
}

/// An operation on one item of a component.
#[derive(Clone, Copy)]
struct Member<'a> {
    item_index: usize,
    item: &'a TracedItem,
    traced: &'a TracedOp,
    /// The operation with its permitted interval.
    op: Op,
    is_read: bool,
    /// The operations that share its instant.
    group: Option<Group>,
}

/// What is known about the order of a component.
#[derive(Clone, Copy)]
enum Conclusion {
    /// There is none; the contradiction appears near this time.
    Contradiction { at_us: i64 },
    /// None was found.
    NoContradiction(Unjudged),
}

/// The reads that were left out because they do not identify their write.
#[derive(Clone, Copy, Default)]
struct Unjudged {
    reads: u64,
    /// How many of them are *blurred*: they show what a PutItem wrote, but an unanswered update may have had the same
    /// result.
    blurred: u64,
}

/// Reports the components that have no order. The other rules name their anomalies better, so this one runs only if
/// they have found nothing.
pub(super) fn judge(context: &CheckContext<'_>, findings: &mut Findings) {
    let artefacts = (0..).take(context.trace.artefacts.len());
    let has_snapshot = artefacts.clone().any(|it| is_snapshot(context, it));
    if !findings.violations.is_empty() || context.trace.ties.len() < 2 && !has_snapshot {
        return;
    }
    let views = artefacts.filter_map(|it| view_of(context, it));
    let views: BTreeSet<View> = views.chain([View::Reads]).collect();
    let mut unjudged = Unjudged::default();
    for view in views {
        for component in components(context, view) {
            match conclude(context, &component, context.options.steps_max) {
                Conclusion::Contradiction { at_us } => {
                    if findings.violations.len() < context.options.witnesses_max.max(1) {
                        let core = minimise(context, &component, at_us);
                        findings.violations.push(violation(context, &core));
                    }
                }
                Conclusion::NoContradiction(left_out) => {
                    let is_call = |it: &Member<'_>| matches!(it.group, Some(Group::Call(_)));
                    if component.iter().any(is_call) {
                        unjudged.reads += left_out.reads;
                        unjudged.blurred += left_out.blurred;
                    }
                }
            }
        }
        if !findings.violations.is_empty() {
            return;
        }
    }
    if unjudged.blurred > 0 {
        findings.add_unknown(
            Rule::TransactionInstant,
            format!("{} reads beside transactions", unjudged.blurred),
            "an update that got no response can explain each, and no order of all operations was found".to_owned(),
        );
    } else if unjudged.reads > 0 {
        findings.remarks.push(Remark {
            rule: Rule::TransactionInstant,
            subject: format!("{} reads and conditions beside transactions", unjudged.reads),
            text: "not judged across items, because several writes can explain each".to_owned(),
        });
    }
}

fn view_of(context: &CheckContext<'_>, artefact: u32) -> Option<View> {
    let guarantee = read_interval_of(context, artefact)?.guarantee;
    Some(match (guarantee.joint, guarantee.tied) {
        (Joint::No, Scope::Database | Scope::Cluster) => View::Log,
        (Joint::No, _) => View::Alone(artefact),
        _ => View::Reads,
    })
}

/// Whether the contract promises that the items of this backup, restore or export were read at one instant.
fn is_snapshot(context: &CheckContext<'_>, artefact: u32) -> bool {
    read_interval_of(context, artefact)
        .is_some_and(|it| it.guarantee.tied != Scope::Item && it.guarantee.untied_is != Grade::Unspecified)
}

/// The operations of an item in a view, in the order of their starts.
fn members<'a>(context: &CheckContext<'a>, view: View, item_index: usize) -> Vec<Member<'a>> {
    let trace = context.trace;
    let Some(item) = trace.items.get(item_index) else {
        return Vec::new();
    };
    let members = trace.ops_of(item).iter().filter_map(|traced| {
        let is_read = match traced.op.effect {
            Effect::Sees(_) => true,
            Effect::Writes(_) => false,
            Effect::Changes(change) => trace.changes.get(change as usize)?.is_read(),
        };
        let (op, is_atomic) = match traced.source {
            OpSource::Call(_) if view == View::Reads || !is_read => (traced.op, true),
            OpSource::Artefact(it) if view_of(context, it) == Some(view) => {
                (read_interval_of(context, it)?.apply_to(traced.op), is_snapshot(context, it))
            }
            _ => return None,
        };
        Some(Member {
            item_index,
            item,
            traced,
            op,
            is_read,
            group: atomic_group_of(context, traced).filter(|_| is_atomic),
        })
    });
    let mut members: Vec<_> = members.collect();
    members.sort_by_key(|it| it.op.lo_us);
    if trace.table_of(item).is_some_and(|it| it.ttl_attributes.is_empty()) {
        release_uncontended(&mut members);
    }
    members
}

/// Takes an operation out of its group if it happened and conflicts with no concurrent one on its item. It then fits
/// any instant of its interval, so it connects nothing.
fn release_uncontended(members: &mut [Member<'_>]) {
    // Each pair is for the conflicts of a write, which are all operations, and for those of a read, which are the
    // writes.
    let pick = |pair: (i64, i64), it: &Member<'_>| if it.is_read { pair.1 } else { pair.0 };
    let mut ends_us = (i64::MIN, i64::MIN);
    let mut follows_all = Vec::with_capacity(members.len());
    for it in members.iter() {
        follows_all.push(pick(ends_us, it) < it.op.lo_us);
        ends_us.0 = ends_us.0.max(it.op.hi_us);
        ends_us.1 = ends_us.1.max(if it.is_read { i64::MIN } else { it.op.hi_us });
    }
    let mut starts_us = (UNBOUNDED_US, UNBOUNDED_US);
    for (it, follows_all) in members.iter_mut().zip(follows_all).rev() {
        if it.op.must && follows_all && it.op.hi_us < pick(starts_us, it) {
            it.group = None;
        }
        starts_us = (it.op.lo_us, if it.is_read { starts_us.1 } else { it.op.lo_us });
    }
}

/// The components of at least two items, each with its operations item by item.
fn components<'a>(context: &CheckContext<'a>, view: View) -> Vec<Vec<Member<'a>>> {
    let mut groups_by_item = BTreeMap::new();
    let mut items_by_group: BTreeMap<Group, Vec<usize>> = BTreeMap::new();
    for (index, item) in context.trace.items.iter().enumerate() {
        let may_connect = |it: &TracedOp| match it.source {
            OpSource::Call(_) => it.tie != 0,
            OpSource::Artefact(artefact) => is_snapshot(context, artefact),
        };
        if context.trace.ops_of(item).iter().any(may_connect) {
            let members = members(context, view, index);
            let groups: Vec<Group> = members.iter().filter_map(|it| it.group).collect();
            for group in &groups {
                items_by_group.entry(*group).or_default().push(index);
            }
            groups_by_item.extend((!groups.is_empty()).then_some((index, (groups, members))));
        }
    }
    let mut components = Vec::new();
    while let Some(first) = groups_by_item.keys().next() {
        let (mut pending, mut component, mut item_count) = (vec![*first], Vec::new(), 0);
        while let Some(index) = pending.pop() {
            if let Some((groups, members)) = groups_by_item.remove(&index) {
                let items = groups.iter().filter_map(|it| items_by_group.remove(it));
                pending.extend(items.flatten());
                component.extend(members);
                item_count += 1;
            }
        }
        components.extend((item_count > 1).then_some(component));
    }
    components
}

/// The operations of a component, split by item.
fn by_item<'m, 'a>(members: &'m [Member<'a>]) -> impl Iterator<Item = &'m [Member<'a>]> {
    members.chunk_by(|a, b| a.item_index == b.item_index)
}

/// Joins the members of each group into one *step*. Returns the steps, and the number of each member's step.
fn steps(members: &[Member<'_>]) -> (Vec<Op>, Vec<usize>) {
    let (mut steps, mut numbers_by_group) = (Vec::<Op>::new(), BTreeMap::new());
    let numbers = members.iter().map(|member| {
        let number = match member.group {
            Some(group) => *numbers_by_group.entry(group).or_insert(steps.len()),
            None => steps.len(),
        };
        match steps.get_mut(number) {
            Some(step) => {
                step.lo_us = step.lo_us.max(member.op.lo_us);
                step.hi_us = step.hi_us.min(member.op.hi_us);
            }
            None => steps.push(member.op),
        }
        number
    });
    let numbers = numbers.collect();
    (steps, numbers)
}

/// `blurred_steps_max` is the step limit if there are blurred reads, because the verdict then depends on the search; 0
/// for the usual one.
fn conclude(context: &CheckContext<'_>, members: &[Member<'_>], blurred_steps_max: u64) -> Conclusion {
    let conclusion = cycles::find(context.trace, members);
    let Conclusion::NoContradiction(unjudged) = conclusion else {
        return conclusion;
    };
    let is_narrow = by_item(members).count() <= NARROW_ITEMS_MAX;
    let steps_max = STEPS_MAX + STEPS_PER_OP * members.len() as u64;
    let is_decisive = is_narrow && unjudged.blurred > 0 && blurred_steps_max > 0;
    let steps_max = match members.len() {
        _ if is_decisive => steps_max.max(blurred_steps_max),
        count if count <= SEARCHED_OPS_MAX => steps_max,
        count if count <= NARROW_OPS_MAX && is_narrow && unjudged.reads > 0 => steps_max,
        _ => return conclusion,
    };
    let result = search::run(context.trace, members, steps_max, is_decisive);
    match result.order {
        Order::Possible => Conclusion::NoContradiction(Unjudged::default()),
        Order::Impossible => Conclusion::Contradiction { at_us: result.farthest_us },
        Order::Unknown => conclusion,
    }
}

/// The reads and the writes in groups that a contradiction needs. The other reads can be left out, and the other writes
/// can take effect apart from their groups.
fn minimise<'a>(context: &CheckContext<'_>, members: &[Member<'a>], at_us: i64) -> Vec<Member<'a>> {
    let is_contradictory = |needed: &[(usize, Member<'a>)], more: &[(usize, Member<'a>)]| {
        let kept = needed.iter().chain(more);
        let items: BTreeSet<usize> = kept.clone().map(|it| it.1.item_index).collect();
        let kept: BTreeSet<usize> = kept.map(|it| it.0).collect();
        let relaxed = members.iter().enumerate().filter_map(|(index, it)| {
            let is_kept = kept.contains(&index);
            let group = it.group.filter(|_| is_kept);
            (is_kept || !it.is_read && items.contains(&it.item_index)).then_some(Member { group, ..*it })
        });
        let conclusion = conclude(context, &relaxed.collect::<Vec<_>>(), 0);
        matches!(conclusion, Conclusion::Contradiction { .. })
    };
    let mut undecided: Vec<_> = members.iter().copied().enumerate().collect();
    undecided.retain(|(_, it)| it.is_read || it.group.is_some());
    undecided.sort_by_key(|(_, it)| it.op.lo_us.abs_diff(at_us));
    let mut needed = Vec::new();
    while needed.len() < FACTS_MAX && !undecided.is_empty() && !is_contradictory(&needed, &[]) {
        // The last element of the shortest contradictory prefix is needed. Short prefixes are cheap, so they come
        // first.
        let (mut too_few, mut enough) = (0, undecided.len());
        while too_few + 1 < enough {
            let count = usize::midpoint(too_few, enough).min(2 * too_few + 8);
            match is_contradictory(&needed, undecided.get(..count).unwrap_or_default()) {
                true => enough = count,
                false => too_few = count,
            }
        }
        undecided.truncate(enough);
        needed.extend(undecided.pop());
    }
    needed.into_iter().map(|it| it.1).collect()
}

fn violation(context: &CheckContext<'_>, core: &[Member<'_>]) -> Violation {
    let groups: BTreeSet<Group> = core.iter().filter_map(|it| it.group).collect();
    let (mut grade, mut clauses) = (Grade::Documented, BTreeSet::new());
    for group in &groups {
        let (group_grade, group_clauses) = evidence_grade_and_clauses(context, *group);
        grade = grade.max(group_grade);
        clauses.extend(group_clauses);
    }
    let is_inferred = |it: &Member<'_>| match it.traced.source {
        OpSource::Artefact(artefact) => {
            read_interval_of(context, artefact).is_some_and(|it| it.guarantee.joint == Joint::Inference)
        }
        OpSource::Call(_) => false,
    };
    if core.iter().any(is_inferred) {
        grade = Grade::Inference;
    }
    let rules = groups.iter().map(|group| rule_of(context, *group));
    let names: Vec<String> = groups.iter().map(|it| group_name(context, *it)).collect();
    let describe = |it: &Member<'_>| fact(context.trace, context.read_intervals, it.item, it.traced);
    let mut facts: Vec<_> = core.iter().map(describe).collect();
    facts.sort_by_key(|fact| fact.shown_us);
    let summary = format!(
        "{NO_SINGLE_ORDER}. Each item has an order of its own, but these cannot each have happened at one \
         instant: {}.",
        names.join("; ")
    );
    let rule = rules.min().unwrap_or(Rule::TransactionInstant);
    let witness = Witness::amid_faults(context.trace, summary, facts);
    Violation::new(rule, grade, clauses.into_iter().collect(), witness)
}

/// The headline of this rule's violations.
pub(crate) const NO_SINGLE_ORDER: &str = "The operations on several items fit into no single order";
