//! What the runner does where its callers want different things.

/// A step asks these, and never which command or profile it runs in.
#[derive(Clone, Copy, Debug, Default)]
pub struct Policy {
    /// No request depends on an earlier verdict, so that two builds get the same work. Otherwise a run leaves out what
    /// could only repeat a finding, and files of expectations rely on that.
    pub makes_every_check: bool,
    /// No step waits for a real timer to delete expired items.
    pub skips_real_timers: bool,
    /// Wrong items that have nothing in common get a second attempt, which shows whether they are the same again.
    pub repeats_unexplained_loss: bool,
    /// No further attempt is made that could only say whose fault wrong items are.
    pub spares_blame: bool,
    /// Every field of a recovery is [compared](lookback_differential_fields::fields) with the reference model's, in the
    /// programs that allow it.
    pub compares_fields: bool,
    /// The check log of a program that comes to its end has its variables.
    pub keeps_variables: bool,
}
