//! Random programs of point-in-time recovery, run on a service and on an oracle that copies the whole table at every
//! write.

mod oracle;
mod run;
mod tally;

pub use lookback_traffic::recovery::races::{Action, Step, When, program};
pub use run::Run;
pub use tally::Tally;
