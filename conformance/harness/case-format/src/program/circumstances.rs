//! What a failure may depend on beside the steps of its program. A saved case keeps it in its field `found`.

use std::sync::Arc;

use serde_json::Value;

use super::Program;

pub const DAY_S: u32 = 86_400;

#[derive(Clone, Debug, Default)]
pub struct Circumstances {
    /// When the program begins on a movable clock, in seconds after midnight (UTC).
    pub time_of_day_s: Option<u32>,
    /// Other programs that run on the same process: before it, or at the same time if programs share a process.
    pub other_programs: Vec<Arc<Program>>,
    /// How often it has to pass, if its failure depends on chance.
    pub runs: Option<u16>,
}

impl Circumstances {
    /// A time of day that follows from a part of a program. A defect that depends on the hour then shows in every run
    /// of a seed, and in every replay of its case.
    pub fn time_of_day_of(part: &Value) -> u32 {
        crc32fast::hash(part.to_string().as_bytes()) % DAY_S
    }
}

impl Program {
    /// The same steps under other circumstances.
    #[must_use]
    pub fn under(&self, circumstances: Circumstances) -> Self {
        Self { circumstances, ..self.clone() }
    }
}
