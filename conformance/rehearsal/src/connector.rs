//! An SDK HTTP connector that calls the in-process DynamoDB model instead of the network.

use std::sync::Arc;
use std::time::Duration;

use aws_smithy_async::rt::sleep::AsyncSleep;
use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, SharedHttpClient, SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_types::body::SdkBody;
use lookback_reference::{CONTENT_TYPE, answer_headers};

use crate::backend::{Backend, Reply};

/// An HTTP client backed by the rehearsal's model.
pub(crate) fn http_client(backend: Arc<Backend>) -> SharedHttpClient {
    http_client_fn(move |settings, _components| {
        SharedHttpConnector::new(Connector { backend: Arc::clone(&backend), read_timeout: settings.read_timeout() })
    })
}

#[derive(Debug)]
struct Connector {
    backend: Arc<Backend>,
    read_timeout: Option<Duration>,
}

impl HttpConnector for Connector {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let reply = self.backend.answer(&request);
        let backend = Arc::clone(&self.backend);
        let read_timeout = self.read_timeout;
        HttpConnectorFuture::new(async move {
            let waited = read_timeout.map_or(reply.delay, |timeout| reply.delay.min(timeout));
            if !waited.is_zero() {
                backend.time.sleep(waited).await;
            }
            // The SDK may now pick a random delay for its next retry or poll.
            backend.seed_sdk_rng();
            if waited < reply.delay {
                return Err(ConnectorError::timeout("the answer took longer than the read time-out".into()));
            }
            response(reply)
        })
    }
}

fn response(reply: Reply) -> Result<HttpResponse, ConnectorError> {
    let Some(answer) = reply.answer else {
        return Err(ConnectorError::io("the connection broke".into()));
    };
    let connector_error = |error: &dyn std::error::Error| ConnectorError::other(error.to_string().into(), None);
    let headers = answer_headers(reply.id, reply.now_us, CONTENT_TYPE, &answer.body);
    let status = answer.status.try_into().map_err(|error| connector_error(&error))?;
    let mut response = HttpResponse::new(status, SdkBody::from(answer.body));
    for (name, value) in headers {
        response.headers_mut().try_insert(name, value).map_err(|error| connector_error(&error))?;
    }
    Ok(response)
}
