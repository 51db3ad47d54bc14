//! `lookback drill` and the clean-up after killed drills.

#[cfg(unix)]
mod command;
mod data;
mod elsewhere;
mod evidence;
mod given_copy;
mod jobs;
mod join;
mod observed_content;
mod observed_figures;
mod outages;
mod recovery_point;
mod recovery_point_campaigns;
mod restored_table;
mod resume;
mod safety;
mod service;
mod stages;
mod time_tolerance;
#[cfg(unix)]
mod values;
