//! `lookback drill` and the clean-up after killed drills.

#[cfg(unix)]
mod command;
mod data;
mod outages;
mod restored_table;
mod safety;
mod service;
mod time_tolerance;
