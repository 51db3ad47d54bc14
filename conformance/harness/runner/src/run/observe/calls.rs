//! The state that a running case keeps from one request to the next.

use lookback_case_format::case::fault::Fault;
use lookback_client::Request;
use lookback_findings::finding::StepId;

use super::detour::Detours;
use super::meanwhile::Meanwhile;
use super::passed_over::PassedOver;
use super::throttling::Pacer;
use crate::run::Answer;

/// A request, and its response if it has got one.
pub type Exchange = (Request, Option<Answer>);

/// The last call of a case, and how its next one is to be sent.
#[derive(Default)]
pub struct Calls {
    pub last_exchange: Option<Exchange>,
    /// When an injected fault last closed a connection, and at which step.
    pub last_cut: Option<(std::time::Instant, StepId)>,
    /// The fault that the next request of the current step gets.
    pub fault: Option<Fault>,
    pub meanwhile: Meanwhile,
    pub passed_over: PassedOver,
    pub pacer: Pacer,
    pub detours: Detours,
}

impl Calls {
    pub fn last_request(&self) -> Option<&Request> {
        let (request, _) = self.last_exchange.as_ref()?;
        Some(request)
    }

    pub fn last_answer(&self) -> Option<&Answer> {
        let (_, answer) = self.last_exchange.as_ref()?;
        answer.as_ref()
    }

    /// The last request with its response, if it has got one.
    pub fn last_answered(&self) -> Option<(&Request, &Answer)> {
        self.last_request().zip(self.last_answer())
    }
}
