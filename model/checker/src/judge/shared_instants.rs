//! Checks groups of operations that must happen at one instant: the items of a snapshot, of a transaction or of an
//! atomic read.
//!
//! The possible instants of all members must intersect. This condition is necessary. For a single group it is also
//! sufficient if each value that was read comes from exactly one write.

use super::CheckContext;
use super::Findings;
use super::items::read_interval_of;
use crate::contract::Grade;
use crate::register::windows::{Instants, intersection};
use crate::trace::OpSource;
use crate::verdict::{Remark, Rule, Violation, Witness};
use crate::witness::{artefact_name, call_name, fact, format_time, item_name};

/// Operations that must happen at one instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Group {
    /// The operations of one call: the index of its atomic group in `Trace::ties`.
    Call(u32),
    /// The items of the backup, restore or export with this index.
    Artefact(u32),
    /// The items of several backups, restores and exports that were taken together, by their group id.
    JointArtefacts(u64),
}

/// The possible linearization points of one operation in a [`Group`].
#[derive(Clone, Debug)]
pub(super) struct MemberInstants {
    pub group: Group,
    /// The index of its item in the trace.
    pub item: u32,
    /// Its index among the operations of the item.
    pub op_index: u32,
    pub instants: Instants,
}

/// Reports each group whose members have no possible instant in common.
pub(super) fn judge(context: &CheckContext<'_>, mut member_instants: Vec<MemberInstants>, findings: &mut Findings) {
    // Stable: within a group the members stay in the order of the items.
    member_instants.sort_by_key(|member| member.group);
    for members in member_instants.chunk_by(|a, b| a.group == b.group) {
        let Some(first) = members.first() else {
            continue;
        };
        let rule = rule_of(context, first.group);
        findings.count_applications(rule, 1);
        let disjoint_members = disjoint_members(members);
        if disjoint_members.is_empty() {
            continue;
        }
        let (grade, clauses) = evidence_grade_and_clauses(context, first.group);
        let summary = summary(context, first.group, &disjoint_members);
        if grade == Grade::Unspecified {
            findings.remarks.push(Remark { rule, subject: group_name(context, first.group), text: summary });
            continue;
        }
        // The events of the witness, each with the instants at which it may have taken effect.
        let mut facts: Vec<_> = disjoint_members
            .iter()
            .filter_map(|member| {
                let item = context.trace.items.get(member.item as usize)?;
                let traced = context.trace.ops_of(item).get(member.op_index as usize)?;
                let mut fact = fact(context.trace, context.read_intervals, item, traced);
                fact.allowed_us = member.instants.clone();
                Some(fact)
            })
            .collect();
        facts.sort_by_key(|fact| fact.allowed_us.first().copied());
        let witness = Witness::amid_faults(context.trace, summary, facts);
        let violation = Violation::new(rule, grade, clauses, witness);
        findings.violations.push(violation);
    }
}

/// A minimal set of members without a common instant; empty if all members have one.
fn disjoint_members(members: &[MemberInstants]) -> Vec<&MemberInstants> {
    let mut needed_members: Vec<&MemberInstants> = Vec::new();
    let mut remaining = members;
    loop {
        let mut common: Instants = vec![(i64::MIN, i64::MAX)];
        for member in &needed_members {
            common = intersection(&common, &member.instants);
        }
        if common.is_empty() {
            return needed_members;
        }
        // The first member that empties the intersection is needed; the other needed members precede it.
        let emptying_index = remaining.iter().position(|member| {
            common = intersection(&common, &member.instants);
            common.is_empty()
        });
        let Some(member) = emptying_index.and_then(|index| remaining.get(index)) else {
            return Vec::new();
        };
        remaining = remaining.get(..emptying_index.unwrap_or(0)).unwrap_or_default();
        needed_members.push(member);
    }
}

/// The rule that requires the group's operations to be simultaneous. `ItemOrder` is the linearizability of each item,
/// and `CommonCut` says that a backup, restore or export is a consistent snapshot.
pub(super) fn rule_of(context: &CheckContext<'_>, group: Group) -> Rule {
    match group {
        Group::Call(group_index) => match context.trace.ties.get(group_index as usize) {
            Some(atomic_call) => atomic_call.rule,
            None => Rule::ItemOrder,
        },
        Group::Artefact(_) | Group::JointArtefacts(_) => Rule::CommonCut,
    }
}

/// Whether the group's atomicity is documented, inferred or unspecified, and the ids of the clauses behind it.
pub(super) fn evidence_grade_and_clauses(context: &CheckContext<'_>, group: Group) -> (Grade, Vec<String>) {
    let artefact = match group {
        Group::Call(_) => {
            return (Grade::Documented, vec!["ITEM-018".to_owned()]);
        }
        Group::Artefact(artefact) => Some(artefact),
        Group::JointArtefacts(group) => context
            .trace
            .artefacts
            .iter()
            .position(|traced_artefact| traced_artefact.group == Some(group))
            .and_then(|index| u32::try_from(index).ok()),
    };
    match artefact.and_then(|artefact| read_interval_of(context, artefact)) {
        Some(read_interval) => (read_interval.guarantee.untied_is, read_interval.guarantee.clauses.clone()),
        None => (Grade::Documented, Vec::new()),
    }
}

pub(super) fn group_name(context: &CheckContext<'_>, group: Group) -> String {
    match group {
        Group::Call(group_index) => match context.trace.ties.get(group_index as usize) {
            Some(atomic_call) => call_name(context.trace, OpSource::Call(atomic_call.call)),
            None => String::new(),
        },
        Group::Artefact(artefact) => match context.trace.artefacts.get(artefact as usize) {
            Some(traced_artefact) => artefact_name(traced_artefact),
            None => String::new(),
        },
        Group::JointArtefacts(group) => {
            let artefacts = context.trace.artefacts.iter();
            let mut names: Vec<String> =
                artefacts.filter(|traced_artefact| traced_artefact.group == Some(group)).map(artefact_name).collect();
            names.dedup();
            // The tables of one backup have one name.
            match <[String; 1]>::try_from(names) {
                Ok([name]) => name,
                Err(_) => format!("the artefacts of group {group}"),
            }
        }
    }
}

fn summary(context: &CheckContext<'_>, group: Group, disjoint_members: &[&MemberInstants]) -> String {
    let name = group_name(context, group);
    let rule = rule_of(context, group);
    let headline = match rule {
        Rule::TransactionInstant => "The items of a transaction cannot have changed at one instant".to_owned(),
        Rule::ReadInstant => "The items of a read were not there at one instant".to_owned(),
        _ => format!("The items of {name} cannot have been read at one instant"),
    };
    let descriptions: Vec<String> = disjoint_members
        .iter()
        .filter_map(|member| {
            let item = context.trace.items.get(member.item as usize)?;
            let spans: Vec<String> = member
                .instants
                .iter()
                .map(|(from, to)| match (*from, *to) {
                    (i64::MIN, to) => format!("until {}", format_time(to)),
                    (from, i64::MAX) => format!("from {} on", format_time(from)),
                    (from, to) => format!("from {} to {}", format_time(from), format_time(to)),
                })
                .collect();
            let spans = if spans.is_empty() { "never".to_owned() } else { spans.join(" or ") };
            Some(format!("{} only {spans}", item_name(context.trace, item)))
        })
        .collect();
    format!("{headline}. {name}: {}.", descriptions.join(", "))
}
