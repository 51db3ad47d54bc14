//! Cases on real DynamoDB, where resources cost money.
//!
//! [`plan`] estimates the cost of cases and of a soak.
//!
//! Calls keep to the documented rates. A throttled call is retried for over a minute, and one that exceeds a quota on
//! concurrent work for up to `--max-wait`. Cases that only wait do not count against `--jobs`. Restores across regions
//! use the other region of the partition, and are unsupported where none is known. A few cases name missing tables that
//! do not start with `lb-`, and may be indeterminate under the documented policy. The last three statements of that IAM
//! policy cover what DynamoDB does in other services on the caller's behalf, so no test compares them with requests.

pub mod plan;
