//! Finds cycles among the dependencies of a component's steps, as Elle does (Kingsbury and Alvaro, 2020).
//!
//! A read has *sources*, the live writes that can explain it, and *rivals*, the other live writes. Real time and the
//! dependencies that are known so far give new ones:
//!
//! - A source is ruled out if it follows the read, or if a rival lies between them.
//! - A sole source took effect, precedes the read, and follows each rival that precedes the read.
//! - A rival that follows all sources follows the read, too.
//!
//! A condition counts as a read. The amount of work for each read is bounded, so the time is linear.

use std::collections::BTreeSet;

use super::{Conclusion, Member, Unjudged, by_item, steps};
use crate::judge::live_writes::LiveWrites;
use crate::register::{ABSENT, Changes as _, Effect, Op, UNBOUNDED_US, ValueId};
use crate::trace::{ItemAction, ItemChanges, Trace};

/// A read with more live writes, or more sources, is not judged. Unanswered writes stay live for ever, and comparing
/// them with a whole item is cheap, so such a read has a higher limit.
const LIVE_WRITES_MAX: usize = 32;
const UNANSWERED_WRITES_MAX: usize = 1_024;
const SOURCES_MAX: usize = 4;
/// How many values are computed in search of what unanswered updates can have produced.
const RESULTS_MAX: usize = 256;
/// How many dependencies are followed in search of a path, and how often the rules are applied to each read.
const PATH_EDGES_MAX: usize = 128;
const ROUNDS_MAX: usize = 8;

/// A read, with the numbers of the steps that concern it.
struct Read {
    step: usize,
    sources: Vec<usize>,
    rivals: Vec<usize>,
    /// Whether its sources are puts and unanswered updates, at least one of each.
    is_blurred: bool,
}

struct Node {
    /// The step, with its interval narrowed by its dependencies.
    op: Op,
    successors: Vec<usize>,
    predecessors: Vec<usize>,
}

struct Graph {
    nodes: Vec<Node>,
    edges: BTreeSet<(usize, usize)>,
    has_changed: bool,
}

pub(super) fn find(trace: &Trace, members: &[Member<'_>]) -> Conclusion {
    let (mut ops, numbers) = steps(members);
    // One more step writes the initial values.
    let initial_step = ops.len();
    ops.push(Op { lo_us: i64::MIN, hi_us: i64::MIN, effect: Effect::Writes(ABSENT), must: true });
    let (mut reads, mut unjudged) = (Vec::new(), Unjudged::default());
    let mut numbers = numbers.into_iter();
    for members in by_item(members) {
        let members: Vec<_> = members.iter().zip(&mut numbers).collect();
        add_reads(trace, &members, initial_step, &mut reads, &mut unjudged);
    }
    let node = |op| Node { op, successors: Vec::new(), predecessors: Vec::new() };
    let mut graph = Graph { nodes: ops.into_iter().map(node).collect(), edges: BTreeSet::new(), has_changed: true };
    for _ in 0..ROUNDS_MAX {
        if !std::mem::take(&mut graph.has_changed) {
            break;
        }
        for read in &mut reads {
            if graph.apply_rules(read).is_none() {
                let at_us = graph.nodes.get(read.step).map_or(0, |it| it.op.lo_us);
                return Conclusion::Contradiction { at_us };
            }
        }
    }
    for read in reads.iter().filter(|it| it.sources.len() > 1) {
        unjudged.add(read);
    }
    Conclusion::NoContradiction(unjudged)
}

impl Unjudged {
    fn add(&mut self, read: &Read) {
        self.reads += 1;
        self.blurred += u64::from(read.is_blurred);
    }
}

/// A live write of a read.
#[derive(Clone, Copy)]
struct Write {
    step: usize,
    effect: Effect,
    is_answered: bool,
    /// The value that it leaves; `None` for an update, whose result depends on the value before.
    value: Option<ValueId>,
}

/// Adds the reads of one item that belong to a group or may depend on one, and counts those that cannot be judged.
fn add_reads(
    trace: &Trace,
    members: &[(&Member<'_>, usize)],
    initial_step: usize,
    reads: &mut Vec<Read>,
    unjudged: &mut Unjudged,
) {
    let Some(item) = members.first().map(|it| it.0.item) else {
        return;
    };
    let mut changes = ItemChanges::new(trace, item);
    let writes = members.iter().enumerate().filter(|(_, it)| !it.0.is_read);
    let live_writes = LiveWrites::new(writes.map(|(index, it)| (index, it.0.op)));
    let mut live = Vec::new();
    for (member, step) in members {
        let effect = member.op.effect;
        let has_condition = matches!(effect, Effect::Changes(it) if changes.tests_item(it));
        if !member.is_read && !has_condition {
            continue;
        }
        let shows_item = matches!(effect, Effect::Sees(it) if it != ABSENT);
        let (mut room, mut is_grouped) = (LIVE_WRITES_MAX, member.group.is_some());
        let mut is_complete = true;
        live.clear();
        for index in live_writes.during(&member.op) {
            let write = index.and_then(|it| members.get(it));
            let is_answered = write.is_none_or(|it| it.0.op.must && it.0.op.hi_us < UNBOUNDED_US);
            is_grouped |= write.is_some_and(|it| it.0.group.is_some());
            is_complete = room > 0 && live.len() < UNANSWERED_WRITES_MAX;
            if !is_complete {
                break;
            }
            room -= usize::from(is_answered || !shows_item);
            let (effect, write_step) =
                write.map_or((Effect::Writes(item.initial), initial_step), |it| (it.0.op.effect, it.1));
            let value = match effect {
                Effect::Writes(value) | Effect::Sees(value) => Some(value),
                Effect::Changes(change) => changes.writes(change),
            };
            live.extend((write_step != *step).then_some(Write { step: write_step, effect, is_answered, value }));
        }
        if !is_grouped {
            continue;
        }
        if !is_complete || changes.may_expire() && accepts(&mut changes, effect, ABSENT) {
            unjudged.reads += 1;
            continue;
        }
        let (mut sources, mut rivals): (Vec<Write>, Vec<Write>) =
            live.iter().partition(|it| may_explain(&mut changes, it, effect));
        let is_update = |it: &Write| it.value.is_none();
        if shows_item && sources.iter().any(is_update) && !updates_may_explain(&mut changes, &live, effect) {
            rivals.extend(sources.extract_if(.., |it| is_update(it)));
        }
        let read = Read {
            step: *step,
            is_blurred: shows_item
                && sources.iter().any(is_update)
                && sources.iter().any(|it| it.step != initial_step && is_put(trace, it.effect))
                && sources.iter().all(|it| !is_update(it) || !it.is_answered),
            sources: sources.iter().map(|it| it.step).collect(),
            // A rival that is left out only gives no dependency.
            rivals: rivals.iter().map(|it| it.step).take(LIVE_WRITES_MAX).collect(),
        };
        match read.sources.len() {
            0..=SOURCES_MAX => reads.push(read),
            _ => unjudged.add(&read),
        }
    }
}

/// Whether some sequence of the live updates may have produced what a read shows. If none of them was answered, the
/// sequence starts from the value of a live write, since an answered write in between would be live itself.
fn updates_may_explain(changes: &mut ItemChanges<'_>, live: &[Write], read: Effect) -> bool {
    let updates = live.iter().filter(|it| it.value.is_none());
    if updates.clone().any(|it| it.is_answered) {
        return true;
    }
    let expired = changes.may_expire().then_some(ABSENT);
    let mut newest: Vec<ValueId> = live.iter().filter_map(|it| it.value).chain(expired).collect();
    let mut results = BTreeSet::new();
    // Each round applies one more update. It may be one that was applied before, which only adds values.
    for _ in updates.clone() {
        for value in std::mem::take(&mut newest) {
            for update in updates.clone() {
                let Effect::Changes(change) = update.effect else {
                    continue;
                };
                let result = changes.apply(change, value).filter(|it| results.insert(*it));
                if result.is_some_and(|it| accepts(changes, read, it)) || results.len() > RESULTS_MAX {
                    return true;
                }
                newest.extend(result);
            }
        }
    }
    false
}

fn is_put(trace: &Trace, write: Effect) -> bool {
    let Effect::Changes(change) = write else {
        return true;
    };
    let change = trace.changes.get(change as usize);
    change.is_some_and(|it| matches!(it.action, ItemAction::Put(_)))
}

fn accepts(changes: &mut ItemChanges<'_>, read: Effect, value: ValueId) -> bool {
    match read {
        Effect::Sees(shown) => shown == value,
        Effect::Writes(_) => true,
        Effect::Changes(change) => changes.apply(change, value).is_some(),
    }
}

fn may_explain(changes: &mut ItemChanges<'_>, write: &Write, read: Effect) -> bool {
    match (write.value, write.effect, read) {
        (Some(value), ..) => accepts(changes, read, value),
        (_, Effect::Changes(change), Effect::Sees(shown)) if shown != ABSENT => changes.may_produce(change, shown),
        _ => true,
    }
}

impl Graph {
    /// Applies the rules to one read. `None` if they contradict what is known.
    fn apply_rules(&mut self, read: &mut Read) -> Option<()> {
        let step = read.step;
        if !self.took_effect(step) {
            return Some(());
        }
        let rivals = read.rivals.iter().filter(|it| self.took_effect(**it));
        let (earlier, others): (Vec<usize>, Vec<usize>) = rivals.partition(|it| self.precedes(**it, step));
        read.sources
            .retain(|source| !self.precedes(step, *source) && !earlier.iter().any(|it| self.precedes(*source, *it)));
        let first_source = *read.sources.first()?;
        if read.sources.len() == 1 {
            let source = &mut self.nodes.get_mut(first_source)?.op;
            self.has_changed |= !std::mem::replace(&mut source.must, true);
            self.add_edge(first_source, step)?;
            for rival in earlier {
                self.add_edge(rival, first_source)?;
            }
        }
        for rival in others {
            if read.sources.iter().all(|it| self.precedes(*it, rival)) {
                self.add_edge(step, rival)?;
            }
        }
        Some(())
    }

    fn took_effect(&self, step: usize) -> bool {
        self.nodes.get(step).is_some_and(|it| it.op.must)
    }

    /// Whether real time or a short path of dependencies shows that `first` precedes `second`.
    fn precedes(&self, first: usize, second: usize) -> bool {
        let (Some(from), Some(to)) = (self.nodes.get(first), self.nodes.get(second)) else {
            return false;
        };
        if from.op.hi_us < to.op.lo_us {
            return true;
        }
        // Along a path, neither the starts nor the ends of the intervals decrease.
        let may_lead_there =
            |it: &Node| !it.successors.is_empty() && it.op.lo_us <= to.op.lo_us && it.op.hi_us <= to.op.hi_us;
        if !may_lead_there(from) || to.predecessors.is_empty() {
            return false;
        }
        let (mut reached, mut next, mut edges_left) = (vec![first], 0, PATH_EDGES_MAX);
        while let Some(step) = reached.get(next).copied() {
            if self.edges.contains(&(step, second)) {
                return true;
            }
            next += 1;
            let successors = self.nodes.get(step).into_iter().flat_map(|it| &it.successors);
            for successor in successors.take(edges_left) {
                edges_left -= 1;
                let is_useful = self.nodes.get(*successor).is_some_and(may_lead_there);
                if is_useful && !reached.contains(successor) {
                    reached.push(*successor);
                }
            }
        }
        false
    }

    /// Records that `first` precedes `second`, and narrows the intervals. `None` if that closes a cycle.
    fn add_edge(&mut self, first: usize, second: usize) -> Option<()> {
        let (from, to) = (self.nodes.get(first)?.op, self.nodes.get(second)?.op);
        if first == second || from.hi_us < to.lo_us || !self.edges.insert((first, second)) {
            return Some(());
        }
        if self.precedes(second, first) {
            return None;
        }
        self.has_changed = true;
        self.nodes.get_mut(first)?.successors.push(second);
        self.nodes.get_mut(second)?.predecessors.push(first);
        let mut pending = vec![second];
        while let Some(step) = pending.pop() {
            let node = self.nodes.get_mut(step)?;
            if node.op.lo_us < from.lo_us {
                node.op.lo_us = from.lo_us;
                pending.extend(&node.successors);
            }
        }
        pending.push(first);
        while let Some(step) = pending.pop() {
            let node = self.nodes.get_mut(step)?;
            if node.op.hi_us > to.hi_us {
                node.op.hi_us = to.hi_us;
                pending.extend(&node.predecessors);
            }
        }
        Some(())
    }
}
