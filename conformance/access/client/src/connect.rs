//! Connects to a service and checks that it can be tested.

use std::sync::Arc;
use std::time::Duration;

use lookback_command::CommandError;
use serde_json::json;

use crate::clock::shared::ClockRules;
use crate::endpoint::Endpoint;
use crate::http::HttpClient;
use crate::{
    Answer, Caller, ChildLink, Identities, Need, RateLimitedTarget, Request, Target, Unreachable, redirect, retry,
};

/// The number of connection attempts: the service may still be starting.
const CONNECT_ATTEMPTS: u64 = 3;
/// The errors by which a service says that it does not know a key, or that a signature is wrong. AccessDeniedException
/// is none of them: a policy may deny one listing.
const KEY_ERRORS: [&str; 8] = [
    "ExpiredTokenException",
    "IncompleteSignatureException",
    "InvalidAccessKeyId",
    "InvalidClientTokenId",
    "InvalidSignatureException",
    "MissingAuthenticationTokenException",
    "SignatureDoesNotMatch",
    "UnrecognizedClientException",
];

/// How to connect to a service, apart from its URL.
#[derive(Clone, Debug, Default)]
pub struct ConnectOptions {
    /// The accounts and regions to send requests as.
    pub identities: Identities,
    /// The URL of the service's [`MovableClock`](crate::clock::MovableClock). By default, the endpoint is probed for
    /// one.
    pub clock_url: Option<String>,
    /// The URL of the service's S3. The default is the DynamoDB endpoint.
    pub s3_endpoint: Option<String>,
    /// Whether to probe for a second account and region. A service that verifies keys may have only one of each.
    pub probe_identities: bool,
    /// How the clock of a service that Lookback has not started is guarded.
    pub clock_rules: Option<ClockRules>,
    /// Whether the clock is left alone, even if there is one.
    pub ignores_clock: bool,
}

/// Why a service cannot be tested. Each message says what to correct.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConnectError {
    /// The clock is missing.
    #[error("--clock-url: {0}")]
    Clock(Unreachable),
    /// The clock does not work, or may not be moved.
    #[error("{0}")]
    UnusableClock(Unreachable),
    /// The S3 endpoint is not a valid URL.
    #[error("--s3-endpoint: {0}")]
    S3Endpoint(String),
    /// Nothing responds at this URL.
    #[error("{0} does not answer ({1}); start the service or correct --endpoint")]
    Unreachable(String, Unreachable),
    /// Some other kind of server responds at this URL.
    #[error("{0} answers, but not as a DynamoDB does ({1}); correct --endpoint, also its path")]
    NotDynamoDb(String, String),
    /// The service at this URL rejects the keys or the signature.
    #[error("{0} rejects the keys ({1}); give --access-key, --secret-key and --region")]
    KeysRejected(String, String),
    /// AWS does not respond in this region.
    #[error("DynamoDB in {0} does not answer ({1}); check the name of the region")]
    RegionUnreachable(String, Unreachable),
    /// AWS rejects the first request in this region.
    #[error("DynamoDB in {0} rejects ListTables ({1}); fix the credentials or their policy (docs/aws.md)")]
    Rejected(String, String),
    /// The service at this URL redirects to another.
    #[error("{0} redirects to {1}, which is not followed; if the service is there, give that address as --endpoint")]
    Redirected(String, String),
}

impl From<ConnectError> for CommandError {
    fn from(error: ConnectError) -> Self {
        Self(error.to_string())
    }
}

impl ConnectOptions {
    /// Connects to the service at `url`, which is called `name` in reports.
    ///
    /// # Errors
    /// No DynamoDB responds there, or an option is invalid.
    pub async fn connect(&self, url: &str, name: &str) -> Result<Endpoint, ConnectError> {
        self.connect_over(None, url, name).await
    }

    /// Like [`Self::connect`], also for a service that Lookback has started.
    pub async fn connect_over(
        &self,
        child: Option<&Arc<ChildLink>>,
        url: &str,
        name: &str,
    ) -> Result<Endpoint, ConnectError> {
        let connected = self.connect_at(child, url, name).await;
        if let Err(ConnectError::Redirected(_, location)) = &connected
            && let Some(url) = redirect::upgraded(url, location)
        {
            return self.connect_at(child, &url, name).await;
        }
        connected
    }

    async fn connect_at(
        &self,
        child: Option<&Arc<ChildLink>>,
        url: &str,
        name: &str,
    ) -> Result<Endpoint, ConnectError> {
        let endpoint = Endpoint::connect_with(
            HttpClient::over(child),
            url,
            name,
            self.identities.clone(),
            self.clock_url.as_deref(),
        );
        let mut endpoint = endpoint.await.map_err(ConnectError::Clock)?;
        if let Some(s3) = &self.s3_endpoint {
            endpoint = endpoint.with_s3(s3).map_err(ConnectError::S3Endpoint)?;
        }
        check_is_dynamodb(&endpoint, url).await?;
        endpoint = endpoint.without(self.ignores_clock.then_some(Need::MovableClock));
        let tested = endpoint.with_tested_clock(self.clock_rules.filter(|_| child.is_none()));
        endpoint = tested.await.map_err(ConnectError::UnusableClock)?;
        if self.probe_identities {
            for (caller, capability) in
                [(Caller::OtherAccount, Need::TwoAccounts), (Caller::OtherRegion, Need::TwoRegions)]
            {
                let answer = retry::call(&endpoint, &list_tables(caller)).await;
                if !answer.is_ok_and(|answer| answer.is_ok()) {
                    endpoint = endpoint.without([capability]);
                }
            }
        }
        Ok(endpoint)
    }
}

/// Adds client-side rate limits to a target and checks that it accepts ListTables.
///
/// # Errors
/// It does not respond, or rejects ListTables.
pub async fn connect_paced(endpoint: Arc<dyn Target>) -> Result<RateLimitedTarget, ConnectError> {
    let region = &endpoint.describe().identities.region.clone();
    let target = RateLimitedTarget::new(endpoint);
    match retry::call(&target, &list_tables(Caller::Own)).await {
        Ok(answer) if answer.is_ok() => Ok(target),
        Ok(answer) => Err(ConnectError::Rejected(region.to_owned(), answer.outline())),
        Err(Unreachable::Denied { why, .. }) => Err(ConnectError::Rejected(region.to_owned(), why)),
        Err(error) => Err(ConnectError::RegionUnreachable(region.to_owned(), error)),
    }
}

fn list_tables(caller: Caller) -> Request {
    Request { caller, ..Request::of("ListTables", &json!({ "Limit": 1 })) }
}

/// Rejects servers that are not DynamoDB, or that reject the keys. Otherwise every test case would be reported as
/// unsupported or as failed.
async fn check_is_dynamodb(endpoint: &Endpoint, url: &str) -> Result<(), ConnectError> {
    let mut attempts = 0;
    let answer = loop {
        attempts += 1;
        match endpoint.call(&list_tables(Caller::Own)).await {
            Ok(raw) => break Answer::new(raw),
            Err(Unreachable::Refused(_)) if attempts < CONNECT_ATTEMPTS => {
                tokio::time::sleep(Duration::from_millis(300 * attempts)).await;
            }
            Err(error) => return Err(ConnectError::Unreachable(url.to_owned(), error)),
        }
    };
    let Some(error) = why_untestable(&answer, url) else {
        return Ok(());
    };
    // An emulator may lack or deny ListTables, but without DescribeTable as well it could not run any case.
    let request = Request::of("DescribeTable", &json!({ "TableName": "lookback" }));
    match endpoint.call(&request).await.map(Answer::new) {
        Ok(answer) if why_untestable(&answer, url).is_none() => Ok(()),
        _ => Err(error),
    }
}

fn why_untestable(answer: &Answer, url: &str) -> Option<ConnectError> {
    if let Some(location) = redirect::location(answer.raw.status, &answer.raw.headers) {
        return Some(ConnectError::Redirected(url.to_owned(), location.to_owned()));
    }
    let rejects_keys = match answer.error() {
        Some(error) => KEY_ERRORS.contains(&error),
        // A gateway in front of the service.
        None => matches!(answer.raw.status, 401 | 403),
    };
    match rejects_keys {
        true => Some(ConnectError::KeysRejected(url.to_owned(), answer.outline())),
        false => not_implemented(answer).map(|it| ConnectError::NotDynamoDb(url.to_owned(), it)),
    }
}

/// Like [`Answer::not_implemented`], but also recognises the error page of a web server.
fn not_implemented(answer: &Answer) -> Option<String> {
    let is_error_page = matches!(answer.raw.status, 404 | 405) && answer.json.is_none();
    answer.not_implemented().or_else(|| is_error_page.then(|| answer.outline()))
}
