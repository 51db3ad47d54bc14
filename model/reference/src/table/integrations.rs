//! The settings that connect a table to Kinesis and CloudWatch. Nothing is delivered to either.

/// A status that is `during` until `ends_us`, and `after` from then on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transition {
    pub during: &'static str,
    pub ends_us: i64,
    pub after: &'static str,
}

impl Transition {
    /// The status at this time.
    pub fn at(&self, now_us: i64) -> &'static str {
        if now_us < self.ends_us { self.during } else { self.after }
    }
}

/// A Kinesis data stream that is or was a destination of the table's changes.
#[derive(Debug)]
pub(crate) struct KinesisDestination {
    pub status: Transition,
    /// ApproximateCreationDateTimePrecision, reported only if a request has set it (AWS record 18.11 in
    /// `corpus/records`).
    pub precision: Option<String>,
}

/// The contributor insights of a table or a global index, once they have been enabled.
#[derive(Debug)]
pub(crate) struct Insights {
    pub status: Transition,
    /// ContributorInsightsMode.
    pub mode: String,
    pub updated_us: i64,
}
