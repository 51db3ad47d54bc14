//! AWS list prices, for the estimates that commands print before they create anything.
//!
//! The prices are in US dollars, for the Standard table class in [`REGION`] on [`DATE`], without free tier and tax.

use std::fmt;
use std::str::FromStr;

/// The day on which these prices applied.
pub const DATE: &str = "2024-11-01";
/// The region of these prices. Most other regions cost more.
pub const REGION: &str = "us-east-1";

/// One on-demand write of up to [`WRITE_UNIT_BYTES`].
pub const WRITE_REQUEST_UNIT: f64 = 0.625 / 1e6;
/// One on-demand, strongly consistent read of up to [`READ_UNIT_BYTES`]. An eventually consistent read costs half.
pub const READ_REQUEST_UNIT: f64 = 0.125 / 1e6;
/// One provisioned write capacity unit for an hour.
pub const WRITE_CAPACITY_UNIT_HOUR: f64 = 0.000_65;
/// One provisioned read capacity unit for an hour.
pub const READ_CAPACITY_UNIT_HOUR: f64 = 0.000_13;
/// Storage of tables and indexes.
pub const STORAGE_GB_MONTH: f64 = 0.25;
/// Storage of on-demand backups.
pub const BACKUP_GB_MONTH: f64 = 0.10;
/// Point-in-time recovery, by the size of the table.
pub const PITR_GB_MONTH: f64 = 0.20;
/// A restore, by the size of the table and its indexes.
pub const RESTORE_GB: f64 = 0.15;
/// A restore from the cold storage of AWS Backup.
pub const COLD_RESTORE_GB: f64 = 0.20;
/// A full export, by the size of the table.
pub const FULL_EXPORT_GB: f64 = 0.10;
/// An incremental export, by the size of the changes, and at least for [`INCREMENTAL_EXPORT_BYTES_MIN`].
pub const INCREMENTAL_EXPORT_GB: f64 = 0.10;
/// An import, by the uncompressed size of its source.
pub const IMPORT_GB: f64 = 0.15;
/// S3 Standard storage.
pub const S3_STORAGE_GB_MONTH: f64 = 0.023;
/// One S3 PUT, POST or LIST request.
pub const S3_WRITE_REQUEST: f64 = 0.005 / 1e3;
/// One S3 GET or HEAD request.
pub const S3_READ_REQUEST: f64 = 0.0004 / 1e3;
/// Data that DynamoDB or S3 sends to a machine outside AWS.
pub const TRANSFER_OUT_GB: f64 = 0.09;
/// Data that a restore takes to another region.
pub const TRANSFER_BETWEEN_REGIONS_GB: f64 = 0.02;

/// The size of a write unit.
pub const WRITE_UNIT_BYTES: u64 = 1024;
/// The size of a read unit.
pub const READ_UNIT_BYTES: u64 = 4096;
/// The smallest size for which an incremental export is billed.
pub const INCREMENTAL_EXPORT_BYTES_MIN: u64 = 10_000_000;
/// The hours of a billing month.
pub const MONTH_HOURS: f64 = 730.0;

/// Converts bytes to the gigabytes of a bill (2^30 bytes).
#[must_use]
#[allow(clippy::cast_precision_loss, reason = "an estimate")]
pub fn gigabytes(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1_u32 << 30)
}

/// Describes the region and date of these prices; print it beside every estimate.
#[must_use]
pub fn source() -> String {
    format!("list prices of {REGION} on {DATE}")
}

/// An amount of US dollars. It is displayed rounded up to a cent, and parsed from `2`, `0.50` or `$0.50`.
#[derive(Clone, Copy, Debug, Default, PartialEq, PartialOrd)]
pub struct Dollars(pub f64);

impl Dollars {
    fn cents(self) -> f64 {
        // The tolerance keeps 0.07, whose binary value is slightly larger, at 7 cents.
        (self.0 * 100.0 - 1e-9).ceil().abs()
    }
}

impl fmt::Display for Dollars {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(&cents_text(self.cents()))
    }
}

fn cents_text(cents: f64) -> String {
    format!("${:.2}", cents / 100.0)
}

/// Formats the parts of a sum so that they add up to the sum as [`Dollars`] shows it. Each is less than a cent off.
#[must_use]
pub fn itemised(parts: &[(String, f64)]) -> String {
    let mut sum = Dollars(0.0);
    let texts = parts.iter().map(|(label, amount)| {
        let cents_before = sum.cents();
        sum.0 += amount;
        format!("{label} {}", cents_text(sum.cents() - cents_before))
    });
    Vec::from_iter(texts).join(", ")
}

impl FromStr for Dollars {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.strip_prefix('$').unwrap_or(text).parse::<f64>() {
            Ok(amount) if amount.is_finite() && amount >= 0.0 => Ok(Self(amount)),
            _ => Err("expected an amount of US dollars, such as 2 or 0.50".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_rounded_up_to_a_cent() {
        let formatted = [0.0, 0.000_01, 0.07, 12.341].map(|amount| Dollars(amount).to_string());
        assert_eq!(formatted, ["$0.00", "$0.01", "$0.07", "$12.35"]);
    }

    #[test]
    fn the_parts_of_a_sum_add_up_to_it() {
        for (amounts, parts, total) in [
            ([0.001, 0.001, 0.001], "a $0.01, a $0.00, a $0.00", "$0.01"),
            ([0.0, 1.504, 31.204], "a $0.00, a $1.51, a $31.20", "$32.71"),
            ([0.07, 0.02, 0.01], "a $0.07, a $0.02, a $0.01", "$0.10"),
        ] {
            assert_eq!(itemised(&amounts.map(|it| ("a".to_owned(), it))), parts);
            assert_eq!(Dollars(amounts.iter().sum()).to_string(), total);
        }
    }

    #[test]
    fn only_finite_non_negative_amounts_are_parsed() {
        assert_eq!("$0.50".parse(), Ok(Dollars(0.5)));
        for text in ["", "-1", "NaN", "inf", "1,5"] {
            assert!(text.parse::<Dollars>().is_err(), "{text}");
        }
    }
}
