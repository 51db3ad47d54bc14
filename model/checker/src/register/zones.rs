//! The fast linearizability check, for items where each value that was read has exactly one source: a write or the
//! initial state.
//!
//! A write and the reads of its value form a *cluster*. In a linearization, clusters do not interleave. Let `first_end`
//! be the earliest end of a cluster's operations and `last_begin` the latest start. Cluster a must precede cluster b
//! exactly if a's `first_end` is before b's `last_begin`. A linearization exists unless two clusters must precede each
//! other (Gibbons and Korach, *Testing shared memories*). Sorting by `first_end` is enough to detect that. The paper
//! calls the interval between a cluster's two times its *zone*.

use super::{Effect, Op, UNBOUNDED_US, ValueId};

/// A write with the reads of its value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cluster {
    /// The beginning of the write.
    pub begin_us: i64,
    /// The earliest end of its operations: by then the write has taken effect.
    pub first_end_us: i64,
    /// The latest start of its operations: its value is still current at or after this time.
    pub last_begin_us: i64,
    /// Whether the write did take effect: it was acknowledged, or its value was read.
    pub took_effect: bool,
}

/// The cluster that wrote a value.
#[derive(Clone, Copy, Debug)]
enum ValueSource {
    None,
    Cluster(u32),
    Several,
}

/// The fast linearizability checker. It holds only buffers, which are reused across items.
#[derive(Debug, Default)]
pub(crate) struct Zones {
    clusters: Vec<Cluster>,
    /// The source of each value. Only the entries of the current item differ from `None`.
    sources: Vec<ValueSource>,
}

impl Zones {
    /// Whether the operations are linearizable; `None` if a value that was read has several sources, or an operation is
    /// neither a plain read nor a plain write.
    pub fn order(&mut self, initial: ValueId, ops: &[Op]) -> Option<bool> {
        let reads_have_sources = self.build_clusters(initial, ops);
        self.clear_sources(initial, ops);
        reads_have_sources
            .map(|every_read_has_source| every_read_has_source && clusters_can_be_ordered(&mut self.clusters))
    }

    /// Builds the clusters; the first is the initial value. Returns `Some(false)` if no write can explain some read,
    /// and `None` if this algorithm does not apply.
    fn build_clusters(&mut self, initial: ValueId, ops: &[Op]) -> Option<bool> {
        self.clusters.clear();
        self.clusters.push(Cluster {
            begin_us: i64::MIN,
            first_end_us: i64::MIN,
            last_begin_us: i64::MIN,
            took_effect: true,
        });
        self.set_source(initial, ValueSource::Cluster(0));
        for op in ops {
            match op.effect {
                Effect::Writes(value) => {
                    let cluster = u32::try_from(self.clusters.len()).ok()?;
                    let source = match self.source_of(value) {
                        ValueSource::None => ValueSource::Cluster(cluster),
                        _ => ValueSource::Several,
                    };
                    self.set_source(value, source);
                    self.clusters.push(Cluster {
                        begin_us: op.lo_us,
                        first_end_us: if op.must { op.hi_us } else { UNBOUNDED_US },
                        last_begin_us: op.lo_us,
                        took_effect: op.must,
                    });
                }
                Effect::Sees(_) => {}
                Effect::Changes(_) => return None,
            }
        }
        let mut every_read_has_source = true;
        for op in ops {
            let Effect::Sees(value) = op.effect else {
                continue;
            };
            let cluster = match self.source_of(value) {
                ValueSource::None => {
                    every_read_has_source = false;
                    continue;
                }
                ValueSource::Several => return None,
                ValueSource::Cluster(cluster) => self.clusters.get_mut(cluster as usize)?,
            };
            every_read_has_source &= op.hi_us >= cluster.begin_us;
            cluster.first_end_us = cluster.first_end_us.min(op.hi_us);
            cluster.last_begin_us = cluster.last_begin_us.max(op.lo_us);
            cluster.took_effect = true;
        }
        Some(every_read_has_source)
    }

    fn source_of(&self, value: ValueId) -> ValueSource {
        let source = self.sources.get(value as usize);
        source.copied().unwrap_or(ValueSource::None)
    }

    fn set_source(&mut self, value: ValueId, source: ValueSource) {
        let index = value as usize;
        if self.sources.len() <= index {
            self.sources.resize(index + 1, ValueSource::None);
        }
        self.sources[index] = source;
    }

    fn clear_sources(&mut self, initial: ValueId, ops: &[Op]) {
        self.set_source(initial, ValueSource::None);
        for op in ops {
            if let Effect::Writes(value) = op.effect {
                self.set_source(value, ValueSource::None);
            }
        }
    }
}

/// Whether no two clusters must come before each other.
fn clusters_can_be_ordered(clusters: &mut Vec<Cluster>) -> bool {
    clusters.retain(|cluster| cluster.took_effect);
    // Visit the clusters whose value must persist over an interval, in order of its start.
    clusters.sort_unstable_by_key(|cluster| cluster.first_end_us);
    let mut last_persisting: Option<Cluster> = None;
    for (index, cluster) in clusters.iter().enumerate() {
        if cluster.first_end_us >= cluster.last_begin_us {
            continue;
        }
        // Two such intervals overlap: each cluster must precede the other.
        if last_persisting.is_some_and(|last| cluster.first_end_us < last.last_begin_us) {
            return false;
        }
        last_persisting = Some(*cluster);
        // Look for a cluster strictly inside the interval. Its first end is inside, so it sorts after this one.
        let inside = clusters.iter().skip(index + 1);
        let mut inside = inside.take_while(|other| other.first_end_us < cluster.last_begin_us);
        if inside.any(|other| other.last_begin_us > cluster.first_end_us && other.first_end_us >= other.last_begin_us) {
            return false;
        }
    }
    true
}
