//! Random programs (sequences of writes, backups, restores and waits), run on the model and on an oracle that copies
//! the whole table at every write.

mod oracle;
mod run;
pub mod tally;

pub use lookback_traffic::recovery::races::{Action, Step, When, program};
pub use run::ProgramRunner;
