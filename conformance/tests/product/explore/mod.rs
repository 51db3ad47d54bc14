//! `lookback explore`.

mod against;
#[cfg(unix)]
mod baseline;
mod drafts;
mod folder;
mod internal_error;
mod interrupted;
mod items;
mod jobs;
mod recovery;
mod repeats;
mod rulings;
