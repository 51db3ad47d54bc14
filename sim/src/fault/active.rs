//! Tracks overlapping faults: an effect lasts until the last fault that causes it ends, and the strongest one sets its
//! strength.

use std::cell::RefCell;
use std::collections::BTreeMap;

use crate::message::NodeId;

/// A state of the world that several faults can cause at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Effect {
    Down(NodeId),
    CutOff(NodeId),
    /// Sender and recipient. A cut of either one fails the link.
    FailedLink(NodeId, NodeId),
    SlowLinks(NodeId),
    SlowDisk(NodeId),
    FullDisk(NodeId),
    LyingDisk(NodeId),
    ObjectErrors,
    TornUploads,
}

/// The faults that have begun and not ended, as their strengths by effect.
#[derive(Debug, Default)]
pub struct ActiveFaults(RefCell<BTreeMap<Effect, Vec<i64>>>);

impl ActiveFaults {
    /// Begins a fault whose effect is either on or off.
    pub(super) fn begin(&self, effect: Effect) {
        self.begin_with(effect, 1);
    }

    /// Ends such a fault, and returns whether it was the last one with this effect.
    pub(super) fn end(&self, effect: Effect) -> bool {
        self.end_with(effect, 1).is_none()
    }

    /// Begins a fault with a factor or a rate, and returns the strength that now applies.
    pub(super) fn begin_with<S: Strength>(&self, effect: Effect, strength: S) -> S {
        let mut active = self.0.borrow_mut();
        let strengths = active.entry(effect).or_default();
        strengths.push(strength.into());
        strongest(strengths).unwrap_or(strength)
    }

    /// Ends such a fault, and returns the strength that now applies; `None` if it was the last one with this effect.
    pub(super) fn end_with<S: Strength>(&self, effect: Effect, strength: S) -> Option<S> {
        let mut active = self.0.borrow_mut();
        let strengths = active.get_mut(&effect)?;
        let index = strengths.iter().position(|it| *it == strength.into())?;
        strengths.swap_remove(index);
        strongest(strengths)
    }
}

/// The type of a factor or a rate.
pub(super) trait Strength: Copy + Into<i64> + TryFrom<i64> {}

impl<S: Copy + Into<i64> + TryFrom<i64>> Strength for S {}

fn strongest<S: Strength>(strengths: &[i64]) -> Option<S> {
    S::try_from(*strengths.iter().max()?).ok()
}
