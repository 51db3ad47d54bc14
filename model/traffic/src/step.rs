//! One step of a generated workload.

use lookback_protocol::wire::Request;

use crate::admin::AdminOperation;
use crate::mix::Family;

/// One step of a client, or of the stream of admin operations.
#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    /// Send a request and wait for its response.
    Call(Box<Call>),
    /// Wait.
    Pause(Pause),
    /// Run an admin operation, such as a backup or a restore.
    Deed(AdminOperation),
}

/// A generated request.
#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    /// Its family of operations.
    pub family: Family,
    pub request: Request,
}

/// How long to wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pause {
    /// A fixed duration.
    For {
        /// The duration in microseconds.
        us: u64,
    },
    /// Until just before the next whole second of the service's clock. Writes around that boundary test restores to a
    /// whole second.
    SecondEdge {
        /// How long before that boundary the wait ends, in microseconds.
        before_us: u64,
    },
    /// Until just before the end of the time window within which the latest backup may read its items. If there is no
    /// recent backup, this is the same as `SecondEdge`.
    BandEdge {
        /// How long before that boundary the wait ends, in microseconds.
        before_us: u64,
    },
}
