//! Switches for the behaviour that differs between the commands and profiles that use the runner.

/// Steps consult these switches, and never ask which command or profile they run in.
#[derive(Clone, Copy, Debug, Default)]
pub struct Policy {
    /// Makes every check even after a finding, so that two builds under comparison get the same requests. Otherwise a
    /// run skips checks that could only repeat a finding, and expectation files rely on that.
    pub makes_every_check: bool,
    /// No step waits for a real timer to delete expired items.
    pub skips_real_timers: bool,
    /// If the wrong items of a fixed scenario have no common cause, a second attempt shows whether the same items
    /// recur.
    pub repeats_unexplained_loss: bool,
    /// Skips a further attempt whose only purpose is to find out which operation caused wrong items.
    pub spares_blame: bool,
    /// Every field of a recovery is [compared](lookback_differential_fields::fields) with the reference model's, in the
    /// programs that allow it.
    pub compares_fields: bool,
    /// If a program runs to its end, its check log includes the final values of its variables.
    pub keeps_variables: bool,
}
