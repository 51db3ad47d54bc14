//! Recognises a wrong choice when it is made, instead of at the end of the operation that it contradicts.
//!
//! A *feature* is a property of a value, such as "attribute `v` is 7". A write that removes a feature leads nowhere if an
//! outstanding operation requires the feature and no outstanding write can bring it back in time. This only discards
//! orders, so an inexact [`Features`] cannot make an invalid order valid.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::layout::{Kind, Layout, is_set};
use crate::register::{Changes, Effect, Op, ValueId};

/// A property of a value. A value has at most one feature of each attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Feature {
    pub attribute: u32,
    /// `None` in the result of a write that may give the attribute any content.
    pub content: Option<u32>,
}

impl Feature {
    /// The results of writes that can provide this feature.
    fn sources(self) -> [Self; 2] {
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

    /// The features that the item has just before the operation.
    fn required_by(&mut self, effect: Effect) -> Vec<Feature>;

    /// The features that the operation can add to the item.
    fn provided_by(&mut self, effect: Effect) -> Vec<Feature>;
}

/// Describes nothing, so that no order is discarded.
pub(super) struct NoFeatures<'a>(pub &'a mut dyn Changes);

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

/// Makes each write that is the only source of a required feature take effect, before the feature is required.
pub(crate) fn confirm_only_sources(initial: ValueId, ops: &mut [Op], features: &mut dyn Features) {
    ops.sort_by_key(|op| op.lo_us);
    let mut providers: BTreeMap<Feature, Vec<(i64, usize)>> = BTreeMap::new();
    let mut deadlines_us: BTreeMap<Feature, i64> = BTreeMap::new();
    for (index, op) in ops.iter().enumerate() {
        for feature in features.provided_by(op.effect) {
            providers
                .entry(feature)
                .or_default()
                .push((op.lo_us, index));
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
        let lists = feature
            .sources()
            .into_iter()
            .filter_map(|source| providers.get(&source));
        let mut in_time =
            lists.flat_map(|list| list.iter().take_while(|(lo_us, _)| *lo_us <= deadline_us));
        if let (Some((_, only)), None) = (in_time.next(), in_time.next())
            && let Some(write) = ops.get_mut(*only)
        {
            write.must = true;
            write.hi_us = write.hi_us.min(deadline_us);
        }
    }
}

/// The steps between which an operation can take effect, and its bit.
#[derive(Clone, Copy, Debug)]
struct Span {
    begins: usize,
    ends: usize,
    bit: usize,
    /// The earliest start of this span and those after it in its list.
    rest_begins: usize,
}

impl Span {
    fn new(begins: usize, ends: usize, bit: usize) -> Self {
        Self {
            begins,
            ends,
            bit,
            rest_begins: begins,
        }
    }

    /// Before the span begins, its bit may belong to another operation.
    fn is_outstanding(&self, step: usize, bits: &[u64]) -> bool {
        step < self.begins || !is_set(bits, self.bit)
    }
}

/// Lists of spans, each sorted by end.
#[derive(Debug, Default)]
struct SpansByFeature(BTreeMap<Feature, Vec<Span>>);

impl SpansByFeature {
    fn add(&mut self, features: Vec<Feature>, span: Span) {
        for feature in features {
            self.0.entry(feature).or_default().push(span);
        }
    }

    fn sort(&mut self) {
        for spans in self.0.values_mut() {
            spans.sort_by_key(|span| span.ends);
            let mut earliest = usize::MAX;
            for span in spans.iter_mut().rev() {
                earliest = earliest.min(span.begins);
                span.rest_begins = earliest;
            }
        }
    }

    fn not_ended(&self, feature: Feature, step: usize) -> impl Iterator<Item = &Span> {
        let spans = self.0.get(&feature).map_or(&[][..], Vec::as_slice);
        spans
            .iter()
            .skip(spans.partition_point(|span| span.ends < step))
    }
}

/// The operations that require and that provide each feature.
#[derive(Debug, Default)]
pub(super) struct Lookahead {
    required: SpansByFeature,
    provided: SpansByFeature,
}

impl Lookahead {
    /// Optional writes count as sources for `reach` steps.
    pub fn new(ops: &[Op], layout: &Layout, reach: usize, features: &mut dyn Features) -> Self {
        let mut new = Self::default();
        for (op, slot) in ops.iter().zip(&layout.slots) {
            if slot.kind != Kind::OptionalWrite {
                let span = Span::new(slot.begins, slot.ends, slot.bit);
                new.required.add(features.required_by(op.effect), span);
                new.provided.add(features.provided_by(op.effect), span);
            }
        }
        let optional = layout.optional_writes.iter().flat_map(|writes| {
            (writes.bit..writes.bit + writes.from_us.len()).map(|bit| (writes.effect, bit))
        });
        for ((effect, bit), begins) in optional.zip(&layout.optional_begins) {
            let span = Span::new(*begins, begins.saturating_add(reach), bit);
            new.provided.add(features.provided_by(effect), span);
        }
        new.required.sort();
        new.provided.sort();
        new
    }

    /// Whether the state that results from a change of the value cannot be completed.
    pub fn is_dead_end(
        &self,
        (before, after): (ValueId, ValueId),
        step: usize,
        bits: &[u64],
        features: &mut dyn Features,
    ) -> bool {
        if self.required.0.is_empty() {
            return false;
        }
        let (before, after) = (features.of_value(before), features.of_value(after));
        let mut removed = before.iter().filter(|it| after.binary_search(it).is_err());
        removed.any(|feature| self.is_dead_without(*feature, step, bits))
    }

    fn is_dead_without(&self, feature: Feature, step: usize, bits: &[u64]) -> bool {
        let mut required = self.required.not_ended(feature, step);
        let Some(first) = required.find(|span| span.is_outstanding(step, bits)) else {
            return false;
        };
        !feature.sources().into_iter().any(|source| {
            self.provided
                .not_ended(source, step)
                .take_while(|span| span.rest_begins <= first.ends)
                .any(|span| span.begins <= first.ends && span.is_outstanding(step, bits))
        })
    }
}
