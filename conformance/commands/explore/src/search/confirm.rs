//! Examines a new failure before it is reported or saved. The engine's [table](lookback_engine::Explanation) says
//! whether it stands.

pub(super) mod items;
mod recovery;
