//! Export format tests: recorded files, snapshots and round trips.
#![cfg(test)]

mod bucket;
mod damage;
mod ion;
mod ion_oracle;
mod round_trip;
mod small;
mod validation;
mod vectors;
