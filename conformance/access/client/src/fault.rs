//! What a test can do to a service apart from sending it requests.

/// Where a client closes its connection, instead of waiting for the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// After half of the body, so the request must have no effect.
    InRequest,
    /// After the whole request, which may or may not take effect.
    BeforeResponse,
}

/// How a service is stopped before it is started again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shutdown {
    /// By SIGTERM, with time to save its state.
    Clean,
    /// By SIGKILL.
    Kill,
}
