//! Tests of behaviour that the conformance cases in `corpus/cases` cannot express: non-default modes and limits, exact
//! timing, the interface through which a server writes exports and reads imports, properties over random sequences of
//! operations, and snapshots of whole responses.
#![cfg(test)]

mod fixture;

mod adversarial;
mod aws_backup;
mod capacity;
mod determinism;
mod dropped_settings;
mod exports;
mod exports_filter;
mod exports_property;
mod exports_written;
mod global_indexes;
mod imports;
mod item_properties;
mod lifecycle;
mod pitr_property;
mod program;
mod quotas;
mod recovery_edges;
mod request_edges;
mod round_trip;
mod staleness;
mod statistics;
mod table_denials;
mod throttling;
mod transaction_atomicity;
mod unspecified_responses;
mod update_status;
mod warm_throughput;
mod wire_backup;
mod wire_exports;
mod wire_recovery;
mod wire_restore;
mod wire_table;
