//! What a failure may depend on besides the steps of its program: the time of day, other programs, and chance. A saved
//! case keeps these in its field `found`.

use std::sync::Arc;

use serde_json::Value;

use super::Program;

pub const DAY_S: u32 = 86_400;

#[derive(Clone, Debug, Default)]
pub struct Circumstances {
    /// When the program begins, in seconds after midnight (UTC), if Lookback can advance the service's clock.
    pub time_of_day_s: Option<u32>,
    /// Other programs that run on the same service process, before this program or concurrently with it.
    pub other_programs: Vec<Arc<Program>>,
    /// How often it has to pass, if its failure depends on chance.
    pub runs: Option<u16>,
}

impl Circumstances {
    /// Derives a time of day from a hash of a part of a program. A defect that depends on the hour then shows in every
    /// run of a seed, and in every replay of the saved case.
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
