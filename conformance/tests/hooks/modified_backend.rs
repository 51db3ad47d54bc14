//! The reference model behind a hook, which sees every request and decides its response.

use lookback_reference::{Answer, Caller, Service};
use lookback_reference_server::server::backend::Backend;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};
use serde_json::Value;

/// A request that has not reached the model yet.
pub struct Call<'a> {
    pub now_us: i64,
    pub operation: &'a str,
    /// The body; null if it is not JSON.
    pub input: Value,
    pub model: &'a mut Service,
    pub caller: &'a Caller,
    /// The X-Amz-Target header.
    pub target: Option<&'a str>,
    pub body: &'a [u8],
}

impl Call<'_> {
    /// The model's response to the body as it was received.
    pub fn forward(self) -> Answer {
        self.model.answer(self.now_us, self.caller, self.target, self.body)
    }

    /// The model's response to `input`.
    pub fn forward_input(self) -> Answer {
        let body = self.input.to_string().into_bytes();
        self.model.answer(self.now_us, self.caller, self.target, &body)
    }
}

pub struct ModifiedBackend {
    model: Service,
    hook: Box<dyn FnMut(Call<'_>) -> Answer + Send>,
    has_background_work: bool,
}

impl ModifiedBackend {
    pub fn new(model: Service, hook: impl FnMut(Call<'_>) -> Answer + Send + 'static) -> Self {
        Self { model, hook: Box::new(hook), has_background_work: true }
    }

    /// Starts a server on a real clock that reaches the model only through the hook, and so runs no exports or imports.
    pub async fn serve_without_background_work(mut self, start_us: Option<i64>) -> Running {
        self.has_background_work = false;
        let config = Config { clock: ClockKind::Real, start_us, ..Config::default() };
        Server::start_with(config, Box::new(self)).await.unwrap()
    }
}

impl Backend for ModifiedBackend {
    fn answer(&mut self, now_us: i64, caller: &Caller, target: Option<&str>, body: &[u8]) -> Answer {
        let operation = target.and_then(|target| target.split('.').nth(1));
        (self.hook)(Call {
            now_us,
            operation: operation.unwrap_or_default(),
            input: serde_json::from_slice(body).unwrap_or_default(),
            model: &mut self.model,
            caller,
            target,
            body,
        })
    }

    fn next_due(&self, now_us: i64) -> Option<i64> {
        self.model.next_due(now_us)
    }

    fn files(&mut self) -> Option<&mut Service> {
        self.has_background_work.then_some(&mut self.model)
    }
}

pub fn response(status: u16, body: &Value) -> Answer {
    let body = body.to_string().into_bytes();
    Answer::new(status, body)
}
