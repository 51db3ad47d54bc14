//! `lookback drill`, which restores a table into a copy and verifies it, and the clean-up after killed drills.

#[cfg(unix)]
mod command;
mod data;
mod outages;
mod restored_table;
mod safety;
mod service;
mod time_tolerance;
