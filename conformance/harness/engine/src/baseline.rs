//! Compares a change with its baseline.
