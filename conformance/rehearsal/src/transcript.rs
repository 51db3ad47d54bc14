//! Recorded requests and responses.

use std::fmt;
use std::time::SystemTime;

use aws_smithy_types::DateTime;
use aws_smithy_types::date_time::Format;
use lookback_faults::Fault;
use lookback_reference::Caller;

/// One call and its outcome. `Display` prints one line: time, account, region, operation, request, outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exchange {
    /// When the request arrived, on the service's clock.
    pub at: SystemTime,
    /// The calling account and region.
    pub caller: Caller,
    /// The operation's name, like `PutItem`.
    pub operation: String,
    /// The JSON request body, with sorted keys.
    pub request: Vec<u8>,
    /// What the service did.
    pub outcome: Outcome,
    /// The injected fault, if any.
    pub fault: Option<Fault>,
}

/// What the service did with a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The request never reached the service.
    NotReached,
    /// The service responded, although the response may have been lost.
    Answered {
        /// The HTTP status.
        status: u16,
        /// The response body: JSON, or empty.
        body: Vec<u8>,
    },
}

impl fmt::Display for Exchange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = DateTime::from(self.at).fmt(Format::DateTime).map_err(|_| fmt::Error)?;
        let Caller { account, region } = &self.caller;
        let request = String::from_utf8_lossy(&self.request);
        write!(f, "{at} {account} {region} {} {request} -> ", self.operation)?;
        match &self.outcome {
            Outcome::NotReached => f.write_str("not reached")?,
            Outcome::Answered { status, body } => write!(f, "{status} {}", String::from_utf8_lossy(body))?,
        }
        match &self.fault {
            Some(fault) => write!(f, " ({fault:?})"),
            None => Ok(()),
        }
    }
}
