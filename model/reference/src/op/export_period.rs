//! Validates the type and time range of an export (EXPORT-INCR-001..010).

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::time::{DAY_US, SECOND_US};
use lookback_protocol::wire::export::ExportTableToPointInTimeInput;

use crate::calendar::{iso_8601_shortest, truncate_to_milliseconds};
use crate::export::Changes;
use crate::table::Window;

/// The shortest period (EXPORT-INCR-006).
const PERIOD_US_MIN: i64 = 15 * 60 * SECOND_US;
/// The longest period (EXPORT-INCR-007).
const PERIOD_US_MAX: i64 = DAY_US;

/// The time that an export request covers.
pub(super) enum ExportScope {
    /// A full export without an ExportTime, which exports the current state.
    Now,
    /// A full export as of ExportTime, in microseconds since the Unix epoch.
    Instant(i64),
    /// An incremental export.
    Changes(Period),
}

/// The requested period of an incremental export.
pub(super) struct Period {
    from_us: i64,
    to_us: Option<i64>,
    includes_old_images: bool,
}

/// A period that was validated against the current time and the table's creation time.
pub(super) struct ValidatedPeriod {
    from_us: i64,
    to_us: i64,
    includes_old_images: bool,
}

/// Checks that ExportType and the time parameters agree (EXPORT-INCR-001, -002, -010).
pub(super) fn export_scope(input: &ExportTableToPointInTimeInput) -> Result<ExportScope, ServiceError> {
    let invalid = |text: &str| Err(ServiceError::validation(format!("Invalid Request: {text}")));
    let kind = input.export_type.as_deref();
    let specification = match (kind, &input.incremental_export_specification) {
        (Some("INCREMENTAL_EXPORT"), Some(specification)) => specification,
        (Some("INCREMENTAL_EXPORT"), None) => {
            return invalid("Incremental Export Specification expected when export type is set as Incremental Export");
        }
        (None, Some(_)) => {
            return invalid(
                "Export Type expected to be Incremental Export when incremental export specification is provided",
            );
        }
        (Some(_), Some(_)) => {
            return invalid(
                "When Export Type is Full Export , Incremental Export Specification should not be provided",
            );
        }
        (_, None) => {
            return Ok(match input.export_time {
                Some(time) => ExportScope::Instant(time.0),
                None => ExportScope::Now,
            });
        }
    };
    let Some(from) = specification.export_from_time else {
        return invalid("ExportFromTime must be provided in IncrementalExportSpecification");
    };
    if input.export_time.is_some() {
        return invalid("ExportTime should not be provided when Export Type is Incremental Export");
    }
    Ok(ExportScope::Changes(Period {
        from_us: truncate_to_milliseconds(from.0),
        to_us: specification.export_to_time.map(|to| truncate_to_milliseconds(to.0)),
        includes_old_images: specification.export_view_type.as_deref() != Some("NEW_IMAGE"),
    }))
}

impl Period {
    /// Checks that the period lies between the table's creation and the present, and is neither too short nor too long.
    /// The end defaults to the time of the request (EXPORT-INCR-004).
    pub fn validate(&self, now_us: i64, table_created_us: i64) -> Result<ValidatedPeriod, ServiceError> {
        let from_us = self.from_us;
        let to_us = self.to_us.unwrap_or(truncate_to_milliseconds(now_us));
        if from_us < truncate_to_milliseconds(table_created_us) {
            return Err(invalid_time(format!(
                "Incremental export period from time cannot be less than the table creation time : {}",
                iso_8601_shortest(from_us)
            )));
        }
        if to_us > now_us {
            return Err(invalid_time(format!(
                "Incremental export period to time cannot be greater than the current time : {}",
                iso_8601_shortest(to_us)
            )));
        }
        if from_us >= to_us {
            return Err(invalid_time(
                "Incremental export period from time should not be greater or equal to incremental export period to time",
            ));
        }
        let length_us = to_us.saturating_sub(from_us);
        if length_us < PERIOD_US_MIN {
            return Err(invalid_time(
                "Difference between export period from time and export period to time is less than 15 minutes",
            ));
        }
        if length_us > PERIOD_US_MAX {
            return Err(invalid_time(
                "Difference between export period from time and export period to time is more than 24 hours",
            ));
        }
        Ok(ValidatedPeriod { from_us, to_us, includes_old_images: self.includes_old_images })
    }
}

impl ValidatedPeriod {
    /// Converts the period to its two snapshots. It must start inside the recovery window (EXPORT-INCR-008).
    /// `includes_unchanged` says whether items that were rewritten with the same content are exported.
    pub fn into_changes(self, window: &Window, now_us: i64, includes_unchanged: bool) -> Result<Changes, ServiceError> {
        let earliest_us = window.earliest_us(now_us);
        if self.from_us < earliest_us {
            return Err(invalid_time(format!(
                "Incremental export period from time cannot be less than the earliest restorable time : {}",
                iso_8601_shortest(truncate_to_milliseconds(earliest_us))
            )));
        }
        Ok(Changes {
            from_us: self.from_us,
            to_us: self.to_us,
            from: window.snapshot_before(self.from_us),
            to: window.snapshot_before(self.to_us),
            includes_old_images: self.includes_old_images,
            includes_unchanged,
        })
    }
}

fn invalid_time(text: impl Into<String>) -> ServiceError {
    ServiceError::new(ErrorCode::InvalidExportTimeException, text)
}
