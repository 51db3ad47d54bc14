//! When the objects of an export appear: the data files one after another, then the manifests (EXPORT-FORMAT-026).

/// The times of an export's stages, in microseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExportStages {
    /// When the first data file appears.
    pub first_file_us: i64,
    /// When the last one does.
    pub last_file_us: i64,
    /// When the manifests do.
    pub manifests_us: i64,
    /// EndTime: when the export is COMPLETED.
    pub ends_us: i64,
}

impl ExportStages {
    /// Divides the last `writing_us` of an export as in a published listing of a real one, whose data files arrived
    /// over 48 s, and its manifests 23 s later. One more part is left for the status to follow.
    pub(crate) fn ending_at(ends_us: i64, writing_us: i64) -> Self {
        let first_file_us = ends_us - writing_us;
        let after_us = |parts: i64| first_file_us + writing_us * parts / (48 + 23 + 1);
        Self { first_file_us, last_file_us: after_us(48), manifests_us: after_us(48 + 23), ends_us }
    }

    /// When the data file with this zero-based `number` appears, out of `count`.
    pub fn data_file_us(&self, number: usize, count: usize) -> i64 {
        let gaps = count.saturating_sub(1).max(1) as i64;
        self.first_file_us + (self.last_file_us - self.first_file_us) * number as i64 / gaps
    }
}
