//! Helpers for AWS SDK clients. Lookback does not use them; they remain because they were released.

use std::sync::{Arc, Mutex};

use crate::sync::lock;

use aws_smithy_runtime_api::box_error::BoxError;
use aws_smithy_runtime_api::client::http::SharedHttpClient;
use aws_smithy_runtime_api::client::interceptors::Intercept;
use aws_smithy_runtime_api::client::interceptors::context::{
    AfterDeserializationInterceptorContextRef, BeforeTransmitInterceptorContextMut,
};
use aws_smithy_runtime_api::client::orchestrator::HttpRequest;
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_runtime_api::client::runtime_components::RuntimeComponents;
use aws_smithy_types::body::SdkBody;
use aws_smithy_types::config_bag::ConfigBag;
use lookback_client::http::origin;
use lookback_client::limits::ANSWER_S_MAX;
use lookback_client::trust::sdk_http_client;
use lookback_client::{RawAnswer, Request, Unreachable};
use lookback_command::chain;

/// Sends a raw request through an AWS SDK client and captures the raw response.
///
/// The request replaces what the SDK serialised, just before signing.
#[derive(Clone, Debug)]
pub struct Exchange {
    request: Arc<Request>,
    answer: Arc<Mutex<Option<RawAnswer>>>,
}

impl Exchange {
    /// An interceptor that sends this request.
    pub fn new(request: &Request) -> Self {
        Self {
            request: Arc::new(request.clone()),
            answer: Arc::default(),
        }
    }

    /// Takes the response, if one arrived.
    pub fn take(&self) -> Option<RawAnswer> {
        lock(&self.answer).take()
    }

    fn apply_headers(&self, http: &mut HttpRequest) -> Result<(), BoxError> {
        for (name, value) in &self.request.headers {
            let name = name.to_ascii_lowercase();
            match value {
                Some(value) => {
                    http.headers_mut().try_insert(name, value.clone())?;
                }
                None => {
                    http.headers_mut().remove(name);
                }
            }
        }
        Ok(())
    }

    fn apply_request(&self, http: &mut HttpRequest) -> Result<(), BoxError> {
        let request = &self.request;
        if let Some(method) = &request.method {
            http.set_method(method)?;
        }
        if let Some(path) = &request.path {
            http.set_uri(format!("{}{path}", origin(http.uri())))?;
        }
        http.headers_mut().remove("x-amz-target");
        let target = request.target.iter();
        let target = target.map(|target| ("x-amz-target", target.clone()));
        let length = ("content-length", request.body.len().to_string());
        for (name, value) in target.chain([length]) {
            http.headers_mut().try_insert(name, value)?;
        }
        *http.body_mut() = SdkBody::from(request.body.clone());
        self.apply_headers(http)
    }
}

impl Intercept for Exchange {
    fn name(&self) -> &'static str {
        "Exchange"
    }

    fn modify_before_signing(
        &self,
        context: &mut BeforeTransmitInterceptorContextMut<'_>,
        _components: &RuntimeComponents,
        _config: &mut ConfigBag,
    ) -> Result<(), BoxError> {
        self.apply_request(context.request_mut())
    }

    fn modify_before_transmit(
        &self,
        context: &mut BeforeTransmitInterceptorContextMut<'_>,
        _components: &RuntimeComponents,
        _config: &mut ConfigBag,
    ) -> Result<(), BoxError> {
        // Signing adds Authorization and X-Amz-Date, which the request may override or remove.
        self.apply_headers(context.request_mut())
    }

    fn read_after_deserialization(
        &self,
        context: &AfterDeserializationInterceptorContextRef<'_>,
        _components: &RuntimeComponents,
        _config: &mut ConfigBag,
    ) -> Result<(), BoxError> {
        let response = context.response();
        // The body is absent if the connection broke while it was read.
        let Some(bytes) = response.body().bytes() else {
            return Ok(());
        };
        let header = |(name, value): (&str, &[u8])| {
            let value = String::from_utf8_lossy(value);
            (name.to_ascii_lowercase(), value.into_owned())
        };
        let answer = RawAnswer {
            status: response.status().as_u16(),
            headers: response.headers().iter_bytes().map(header).collect(),
            body: bytes.to_vec(),
            ..RawAnswer::default()
        };
        *lock(&self.answer) = Some(answer);
        Ok(())
    }
}

/// An HTTP client for an AWS SDK that calls this URL.
pub fn client(url: &str) -> SharedHttpClient {
    if url.starts_with("https:") {
        sdk_http_client()
    } else {
        aws_smithy_http_client::Builder::new().build_http()
    }
}

/// Classifies a connection error of the AWS SDK.
pub fn of_connector(error: &ConnectorError) -> Unreachable {
    let message = chain(error);
    let refusal_markers = [
        "refused",
        "dns error",
        "failed to lookup",
        "unreachable",
        "tcp connect",
    ];
    if error.is_timeout() && !message.contains("connect") {
        Unreachable::Timeout(ANSWER_S_MAX)
    } else if error.is_timeout()
        || refusal_markers
            .iter()
            .any(|marker| message.contains(marker))
    {
        Unreachable::Refused(message)
    } else {
        Unreachable::Broken(message)
    }
}
