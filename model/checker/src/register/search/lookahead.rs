//! Prunes a search state as soon as it is a dead end, instead of only when the search reaches the end of the operation
//! that the state can no longer satisfy.
//!
//! A *feature* is a property of a value, such as "attribute `v` is 7". A write that removes a feature is a dead end if
//! an outstanding operation requires the feature and no outstanding write can restore it in time. Pruning only discards
//! candidates, so an inexact [`Features`] cannot make an invalid linearization valid.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::layout::{Layout, OpKind, is_set};
use crate::register::{Changes, Effect, Op, ValueId};

/// A property of a value. A value has at most one feature of each attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Feature {
    /// The id of the attribute's name.
    pub attribute: u32,
    /// The id of the attribute's content. `None` is a wildcard, provided by a write that may give the attribute any
    /// content.
    pub content: Option<u32>,
}

impl Feature {
    /// The provided features that satisfy this one: itself, and the wildcard for its attribute.
    fn satisfied_by(self) -> [Self; 2] {
        let content = None;
        [self, Self { content, ..self }]
    }
}

/// Describes values and operations by their features.
pub(crate) trait Features {
    /// The evaluator whose values are described.
    fn changes(&mut self) -> &mut dyn Changes;

    /// The features of a value, sorted.
    fn of_value(&mut self, value: ValueId) -> Rc<[Feature]>;

    /// The features that a change of the value takes away.
    fn removed(&mut self, before: ValueId, after: ValueId) -> Vec<Feature> {
        let (before, after) = (self.of_value(before), self.of_value(after));
        let removed = before.iter().filter(|it| after.binary_search(it).is_err());
        removed.copied().collect()
    }

    /// The features that the item has just before the operation.
    fn required_by(&mut self, effect: Effect) -> Vec<Feature>;

    /// The features that the operation can add to the item.
    fn provided_by(&mut self, effect: Effect) -> Vec<Feature>;
}

/// Reports no features, which disables pruning.
pub(crate) struct NoFeatures<'a>(pub &'a mut dyn Changes);

impl Features for NoFeatures<'_> {
    fn changes(&mut self) -> &mut dyn Changes {
        self.0
    }

    fn of_value(&mut self, _: ValueId) -> Rc<[Feature]> {
        Rc::default()
    }

    fn required_by(&mut self, _: Effect) -> Vec<Feature> {
        Vec::new()
    }

    fn provided_by(&mut self, _: Effect) -> Vec<Feature> {
        Vec::new()
    }
}

/// If only one write can provide a required feature, marks that write as required and ends its interval no later than
/// the time by which the feature is needed.
pub(crate) fn require_sole_providers(initial: ValueId, ops: &mut [Op], features: &mut dyn Features) {
    ops.sort_by_key(|op| op.lo_us);
    // The start time and index of each write that provides a feature.
    let mut providers: BTreeMap<Feature, Vec<(i64, usize)>> = BTreeMap::new();
    let mut deadlines_us: BTreeMap<Feature, i64> = BTreeMap::new();
    for (index, op) in ops.iter().enumerate() {
        for feature in features.provided_by(op.effect) {
            providers.entry(feature).or_default().push((op.lo_us, index));
        }
        if op.must {
            for feature in features.required_by(op.effect) {
                let deadline_us = deadlines_us.entry(feature).or_insert(op.hi_us);
                *deadline_us = op.hi_us.min(*deadline_us);
            }
        }
    }
    for feature in features.of_value(initial).iter() {
        deadlines_us.remove(feature);
    }
    for (feature, deadline_us) in deadlines_us {
        let provider_lists = feature.satisfied_by().into_iter().filter_map(|source| providers.get(&source));
        let mut timely_providers =
            provider_lists.flat_map(|list| list.iter().take_while(|(lo_us, _)| *lo_us <= deadline_us));
        if let (Some((_, sole_provider)), None) = (timely_providers.next(), timely_providers.next())
            && let Some(write) = ops.get_mut(*sole_provider)
        {
            write.must = true;
            write.hi_us = write.hi_us.min(deadline_us);
        }
    }
}

/// The event positions between which an operation can be linearized, and its bit in a search state.
#[derive(Clone, Copy, Debug)]
struct OpWindow {
    start_position: usize,
    end_position: usize,
    bit: usize,
    /// The earliest start of this window and those after it in its list.
    suffix_start_min: usize,
}

impl OpWindow {
    fn new(start_position: usize, end_position: usize, bit: usize) -> Self {
        Self { start_position, end_position, bit, suffix_start_min: start_position }
    }

    /// Whether the operation is not yet linearized. Before the window starts, its bit may belong to another operation.
    fn is_outstanding(&self, position: usize, bits: &[u64]) -> bool {
        position < self.start_position || !is_set(bits, self.bit)
    }
}

/// Lists of windows, each sorted by end.
#[derive(Debug, Default)]
struct WindowsByFeature(BTreeMap<Feature, Vec<OpWindow>>);

impl WindowsByFeature {
    fn add(&mut self, features: Vec<Feature>, window: OpWindow) {
        for feature in features {
            self.0.entry(feature).or_default().push(window);
        }
    }

    fn sort(&mut self) {
        for windows in self.0.values_mut() {
            windows.sort_by_key(|window| window.end_position);
            let mut earliest = usize::MAX;
            for window in windows.iter_mut().rev() {
                earliest = earliest.min(window.start_position);
                window.suffix_start_min = earliest;
            }
        }
    }

    fn windows_not_ended(&self, feature: Feature, position: usize) -> impl Iterator<Item = &OpWindow> {
        let windows = self.0.get(&feature).map_or(&[][..], Vec::as_slice);
        windows.iter().skip(windows.partition_point(|window| window.end_position < position))
    }
}

/// The operations that require and that provide each feature.
#[derive(Debug, Default)]
pub(super) struct Lookahead {
    required: WindowsByFeature,
    provided: WindowsByFeature,
}

impl Lookahead {
    /// An optional write counts as a provider for `optional_write_age_max` events after its start.
    pub fn new(ops: &[Op], layout: &Layout, optional_write_age_max: usize, features: &mut dyn Features) -> Self {
        let mut lookahead = Self::default();
        for (op, slot) in ops.iter().zip(&layout.slots) {
            if slot.kind != OpKind::OptionalWrite {
                let window = OpWindow::new(slot.start_position, slot.end_position, slot.bit);
                lookahead.required.add(features.required_by(op.effect), window);
                lookahead.provided.add(features.provided_by(op.effect), window);
            }
        }
        let optional = layout.optional_writes.iter().flat_map(|writes| {
            (writes.first_bit..writes.first_bit + writes.starts_us.len()).map(|bit| (writes.effect, bit))
        });
        for ((effect, bit), start_position) in optional.zip(&layout.optional_start_positions) {
            let window = OpWindow::new(*start_position, start_position.saturating_add(optional_write_age_max), bit);
            lookahead.provided.add(features.provided_by(effect), window);
        }
        lookahead.required.sort();
        lookahead.provided.sort();
        lookahead
    }

    /// Whether changing the value from `before` to `after` leaves a state that cannot be extended to a full
    /// linearization.
    pub fn is_dead_end(
        &self,
        (before, after): (ValueId, ValueId),
        position: usize,
        bits: &[u64],
        features: &mut dyn Features,
    ) -> bool {
        if self.required.0.is_empty() {
            return false;
        }
        let mut removed = features.removed(before, after).into_iter();
        removed.any(|feature| self.is_dead_end_after_removing(feature, position, bits))
    }

    /// Whether an outstanding operation requires the feature, and no outstanding write can restore it in time.
    fn is_dead_end_after_removing(&self, feature: Feature, position: usize, bits: &[u64]) -> bool {
        let mut required = self.required.windows_not_ended(feature, position);
        let Some(next_consumer) = required.find(|window| window.is_outstanding(position, bits)) else {
            return false;
        };
        !feature.satisfied_by().into_iter().any(|source| {
            self.provided
                .windows_not_ended(source, position)
                .take_while(|window| window.suffix_start_min <= next_consumer.end_position)
                .any(|window| {
                    window.start_position <= next_consumer.end_position && window.is_outstanding(position, bits)
                })
        })
    }
}
