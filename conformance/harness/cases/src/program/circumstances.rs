//! What a failure may depend on beside the steps of its program. A saved case keeps it in its field `found`.

use std::sync::Arc;

use super::Program;

pub const DAY_S: u32 = 86_400;

#[derive(Clone, Debug, Default)]
pub struct Circumstances {
    /// When the program begins on a movable clock, in seconds after midnight (UTC).
    pub time_of_day_s: Option<u32>,
    /// Other programs that run on the same process: before it, or at the same time if programs share a process.
    pub company: Vec<Arc<Program>>,
    /// How often it has to pass, if its failure depends on chance.
    pub runs: Option<u16>,
}

impl Program {
    /// The same steps under other circumstances.
    #[must_use]
    pub fn under(&self, circumstances: Circumstances) -> Self {
        Self {
            circumstances,
            ..self.clone()
        }
    }
}
