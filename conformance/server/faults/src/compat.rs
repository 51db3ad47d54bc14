//! Released names that have been replaced. They stay so that existing programs compile.

use std::time::{Duration, SystemTime};

use lookback_reference::{Answer, Caller};

use crate::{Extent, Fault, Plan};

impl Fault {
    /// The former name of [`Fault::apply`].
    #[deprecated(note = "use `apply`")]
    pub fn befall(
        &self,
        operation: &str,
        execute: impl FnOnce(Extent) -> Answer,
    ) -> Option<Answer> {
        self.apply(operation, execute)
    }

    /// The former name of [`Fault::delay`].
    #[deprecated(note = "use `delay`")]
    pub fn late(&self) -> Duration {
        self.delay()
    }
}

impl Plan {
    /// The former name of [`Plan::next_fault`].
    #[deprecated(note = "use `next_fault`")]
    pub fn strike(
        &mut self,
        operation: &str,
        caller: &Caller,
        at: SystemTime,
        body: &[u8],
    ) -> Option<Fault> {
        self.next_fault(operation, caller, at, body)
    }
}
