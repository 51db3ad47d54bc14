//! `lookback serve`, the reference server.

mod broken_buckets;
mod buckets;
mod import_advice;
mod recorded_session;
mod records;
