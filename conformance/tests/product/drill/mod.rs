//! `lookback drill`, and the sweep of drills.

#[cfg(unix)]
mod command;
mod data;
mod safety;
mod shop;
