//! `lookback drill` and the clean-up after killed drills.

#[cfg(unix)]
mod command;
mod data;
mod given_copy;
mod join;
mod outages;
mod restored_table;
mod resume;
mod safety;
mod service;
mod stages;
mod time_tolerance;
