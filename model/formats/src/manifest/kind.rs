//! The export type in a manifest summary (EXPORT-FORMAT-013, -015).

use std::fmt;

use super::{ManifestTime, Summary};

/// Which images the records of an incremental export contain (EXPORT-INCR-005).
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum View {
    /// NEW_AND_OLD_IMAGES: the item before the period, and at its end.
    NewAndOldImages,
    /// NEW_IMAGE: only the item at the end of the period.
    NewImage,
}

impl View {
    /// Parses an ExportViewType value.
    pub fn from_name(name: &str) -> Option<Self> {
        match name {
            "NEW_AND_OLD_IMAGES" => Some(Self::NewAndOldImages),
            "NEW_IMAGE" => Some(Self::NewImage),
            _ => None,
        }
    }

    /// The ExportViewType value.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A full export and its instant, or an incremental one and its period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportKind {
    /// The items at an instant.
    Full {
        /// ExportTime.
        at: ManifestTime,
    },
    /// The changes during a period.
    Incremental {
        /// ExportFromTime, inclusive (EXPORT-INCR-003).
        from: ManifestTime,
        /// ExportToTime, exclusive.
        to: ManifestTime,
        /// Which images the records contain.
        view: View,
    },
}

impl ExportKind {
    /// Whether it is an incremental export.
    pub fn is_incremental(&self) -> bool {
        matches!(self, Self::Incremental { .. })
    }

    /// The time up to which the export reflects the table: ExportTime, or ExportToTime for an incremental export.
    pub fn ends(&self) -> ManifestTime {
        match self {
            Self::Full { at } => *at,
            Self::Incremental { to, .. } => *to,
        }
    }
}

impl fmt::Display for ExportKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Full { at } => write!(f, "full export at {at}"),
            Self::Incremental { from, to, view } => {
                write!(f, "incremental export from {from} to {to}, {}", view.name())
            }
        }
    }
}

impl Summary {
    /// What kind of export this is.
    ///
    /// # Errors
    /// A member that this export type requires is missing or invalid.
    pub fn kind(&self) -> Result<ExportKind, String> {
        let incremental = match self.export_type.as_deref() {
            Some("INCREMENTAL_EXPORT") => true,
            Some("FULL_EXPORT") => false,
            None => self.export_time.is_none() && self.export_from_time.is_some(),
            Some(other) => return Err(format!("exportType is {other:?}")),
        };
        let missing = |member: &str| format!("{member} is missing");
        if !incremental {
            let at = self.export_time.ok_or_else(|| missing("exportTime"))?;
            return Ok(ExportKind::Full { at });
        }
        let view = self.output_view.as_deref();
        let view = view.ok_or_else(|| missing("outputView"))?;
        Ok(ExportKind::Incremental {
            from: self.export_from_time.ok_or_else(|| missing("exportFromTime"))?,
            to: self.export_to_time.ok_or_else(|| missing("exportToTime"))?,
            view: View::from_name(view).ok_or_else(|| format!("outputView is {view:?}"))?,
        })
    }
}
