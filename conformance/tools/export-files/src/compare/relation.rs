//! The relation between the compared exports: which one applies, and whether the records of one key satisfy it.

use lookback_formats::laws::{ImageChange, Mismatch, check_replay_for_key, composed_key};
use lookback_formats::manifest::{ExportKind, View};
use lookback_formats::verify::Digest;

use super::difference::Side;
use crate::compared_inputs::ComparedInputs;
use crate::manifests::Export;
use crate::overlap::{self, Continuity};
use crate::spill::{RecordDigests, RecordPosition};

/// An image's digest and position. Equality ignores the position.
#[derive(Clone, Copy, Debug)]
pub(super) struct Image {
    pub digest: Digest,
    pub position: RecordPosition,
    pub side: Side,
}

impl PartialEq for Image {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest
    }
}

/// The relation that the compared exports must satisfy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    /// The first full export, with the incremental exports applied, equals the last full export.
    LaterFull,
    /// All incremental exports but the last, combined, have the same effect as the last. The view says whether old
    /// images are compared too.
    Composed(View),
}

impl Relation {
    /// Chooses the relation from the types of the first and the last export.
    ///
    /// # Errors
    /// The first and the last are of different kinds, or one between them is a full export.
    pub fn of(exports: &[Export]) -> Result<Self, String> {
        let (Some(first), Some(last)) = (exports.first(), exports.last()) else {
            return Err("there is nothing to compare".to_owned());
        };
        let between = exports.get(1..exports.len() - 1).unwrap_or_default();
        if between.iter().any(|export| !export.kind.is_incremental()) {
            return Err("--incremental wants incremental exports, and one is a full one".to_owned());
        }
        match (first.kind.is_incremental(), last.kind.is_incremental()) {
            (false, false) => Ok(Self::LaterFull),
            (true, true) => {
                let periods = overlap::classify_periods(&ComparedInputs::of(exports).kinds());
                let lacks_old_images =
                    exports.iter().any(Export::has_only_new_images) || periods.contains(&Continuity::Overlapping);
                Ok(Self::Composed(match lacks_old_images {
                    true => View::NewImage,
                    false => View::NewAndOldImages,
                }))
            }
            (false, true) => Err(
                "a full export is compared with a full one: give the later full export as --against, and what lies \
                 between as --incremental"
                    .to_owned(),
            ),
            (true, false) => {
                Err("an incremental export is compared with an incremental one: give the earlier full export first, \
                 and this one as --incremental"
                    .to_owned())
            }
        }
    }

    /// How the records of one key violate the relation. `kinds` and `continuities` have one entry for each input.
    pub(super) fn mismatches(
        self,
        kinds: &[ExportKind],
        continuities: &[Continuity],
        records: &[RecordDigests],
    ) -> Vec<Mismatch<Image>> {
        let image = |entry: &RecordDigests, side| {
            let digest = match side {
                Side::Old => entry.old?,
                Side::New => entry.new?,
            };
            Some(Image { digest, position: entry.spot, side })
        };
        let record = |index: usize| records.iter().find(|it| usize::from(it.spot.export) == index);
        let change = |input_index: usize| {
            record(input_index).map(|entry| ImageChange { old: image(entry, Side::Old), new: image(entry, Side::New) })
        };
        let last = kinds.len().saturating_sub(1);
        match self {
            Self::LaterFull => {
                let item = |input_index| record(input_index).and_then(|entry| image(entry, Side::New));
                let changes: Vec<_> = (1..last).map(change).collect();
                let chain = kinds.iter().zip(continuities).skip(1);
                // Old images are checked only if the period does not overlap an earlier one (`Adjacent`).
                let views = chain.map(|(kind, continuity)| match (*kind, continuity) {
                    (ExportKind::Incremental { view, .. }, Continuity::Adjacent) => view,
                    _ => View::NewImage,
                });
                let changes = views.zip(changes.iter().map(Option::as_ref));
                check_replay_for_key(item(0).as_ref(), changes, item(last).as_ref())
            }
            Self::Composed(view) => {
                let partial_changes: Vec<_> = (0..last).map(change).collect();
                let overall_change = change(last);
                composed_key(view, partial_changes.iter().map(Option::as_ref), overall_change.as_ref())
            }
        }
    }
}
