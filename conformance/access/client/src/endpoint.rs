//! A service under test, reached over HTTP. Requests are signed with SigV4. They are not retried, except once after
//! expired credentials were renewed.
//!
//! An emulator may have a *movable clock*, which tests advance over HTTP instead of waiting. A [`Need`] is such an
//! optional capability.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use aws_credential_types::provider::SharedCredentialsProvider;
use futures::future::BoxFuture;

use crate::clock::expiring::{SCOPES_PATH, Scope};
use crate::clock::shared::{ClockRules, SharedClock};
use crate::clock::{self, MovableClock};
use crate::credentials::{CredentialCache, Credentials};
use crate::http::HttpClient;
use crate::partition::regional_url;
use crate::recent_calls::RecentCalls;
use crate::s3::{Buckets, S3Client};
use crate::sign::Signer;
use crate::tokens::Tokens;
use crate::wire::SignedRequest;
use crate::{
    Answer, Caller, Description, Identities, Need, RawAnswer, Request, Target, Unreachable, aws_backup, partition,
};

/// A DynamoDB-compatible service that is reached over HTTP.
pub struct Endpoint {
    description: Description,
    /// `None` selects AWS's regional endpoint.
    url: Option<String>,
    /// `None` selects the static keys in `description.identities`.
    credentials: Option<Arc<CredentialCache>>,
    http: HttpClient,
    clock: Option<MovableClock>,
    /// Set for a connection that only searches for [expiring](clock::expiring) data. Its requests ask for an immediate
    /// response although there is no `clock`, so that they do not make the server's clock jump.
    is_search: bool,
    buckets: Option<S3Client>,
    recent_calls: RecentCalls,
    tokens: Tokens,
}

impl Endpoint {
    /// Connects to `url` and probes for a movable clock at `clock_url`, by default at the endpoint itself.
    ///
    /// # Errors
    /// There is no clock at `clock_url`, or the clock does not work.
    pub async fn connect(
        url: &str,
        name: &str,
        identities: Identities,
        clock_url: Option<&str>,
    ) -> Result<Self, Unreachable> {
        let endpoint = Self::connect_with(HttpClient::default(), url, name, identities, clock_url).await?;
        endpoint.with_tested_clock(None).await
    }

    /// Like [`Self::connect`], but does not move the clock to test it.
    pub(crate) async fn connect_with(
        http: HttpClient,
        url: &str,
        name: &str,
        identities: Identities,
        clock_url: Option<&str>,
    ) -> Result<Self, Unreachable> {
        let url = url.trim_end_matches('/').to_owned();
        let default_clock_url = format!("{url}{}", clock::PATH);
        let clock = MovableClock::probe_with(http.sibling(), clock_url.unwrap_or(&default_clock_url)).await;
        if let (Some(given_url), None) = (clock_url, &clock) {
            return Err(Unreachable::Broken(format!("{given_url} does not answer GET with {{\"now\": seconds}}")));
        }
        let missing_capabilities = if clock.is_some() { [].into() } else { [Need::MovableClock].into() };
        let description = Description {
            name: name.to_owned(),
            url: Some(url.clone()),
            movable_clock: clock.is_some(),
            http: true,
            lacks: missing_capabilities,
            identities,
        };
        let buckets = S3Client::new(&url, &description.identities).ok();
        Ok(Self {
            description,
            buckets: buckets.map(|it| it.with_http(http.sibling())),
            http,
            url: Some(url),
            credentials: None,
            clock,
            is_search: false,
            recent_calls: RecentCalls::new(),
            tokens: Tokens::random(),
        })
    }

    /// Checks that the clock works, if there is one. With `rules`, it is first [guarded](clock::shared).
    pub(crate) async fn with_tested_clock(mut self, rules: Option<ClockRules>) -> Result<Self, Unreachable> {
        let service = self.for_search(self.description.identities.clone());
        let Some(clock) = &mut self.clock else {
            return Ok(self);
        };
        if let Some(rules) = rules {
            clock.shared = SharedClock::of(clock);
            if clock.shared.is_some() {
                return Ok(self);
            }
            clock.shared = Box::pin(SharedClock::open(clock, service, rules)).await?;
            if clock.shared.is_none() {
                return Ok(self.without([Need::MovableClock]));
            }
        }
        clock.self_test().await?;
        Ok(self)
    }

    fn for_search(&self, identities: Identities) -> Self {
        Self {
            description: Description { movable_clock: false, identities, ..self.description.clone() },
            url: self.url.clone(),
            credentials: None,
            http: self.http.sibling(),
            clock: None,
            is_search: true,
            buckets: None,
            recent_calls: RecentCalls::new(),
            tokens: Tokens::random(),
        }
    }

    /// A connection for each account and region that is in use, if the service lists them, as the reference server
    /// does.
    pub(crate) async fn listed_scopes(&self) -> Option<Vec<Self>> {
        let url = format!("{}{SCOPES_PATH}", self.url.as_ref()?);
        let answer = self.http.request_retried("GET", &url, Vec::new(), None).await;
        let scopes: Vec<Scope> = serde_json::from_slice(&answer.ok()?.body).ok()?;
        let secret_key = &self.description.identities.secret_key;
        let identities = scopes.iter().map(|it| Identities::new(&it.account, secret_key, &it.region));
        Some(identities.map(|it| self.for_search(it)).collect())
    }

    /// A connection for each account and region that a run uses, the run's own first.
    pub(crate) fn usual_scopes(&self) -> Vec<Self> {
        let own = &self.description.identities;
        let others = [Caller::OtherAccount, Caller::OtherRegion].map(|caller| {
            let (access_key, secret_key, region) = own.of(caller);
            Identities::new(access_key, secret_key, region)
        });
        let all = std::iter::once(own.clone()).chain(others);
        all.map(|it| self.for_search(it)).collect()
    }

    /// Real DynamoDB in a region, or a substitute at `url`. It has neither a movable clock nor a second account.
    pub fn aws(credentials: SharedCredentialsProvider, region: &str, url: Option<&str>) -> Self {
        let url = url.map(|url| url.trim_end_matches('/').to_owned());
        let mut description = Description {
            name: "aws".to_owned(),
            url: url.clone(),
            movable_clock: false,
            http: true,
            lacks: [Need::MovableClock, Need::TwoAccounts].into(),
            identities: Identities::new("", "", region),
        };
        if partition::other_region(region).is_none() {
            description.lacks.insert(Need::TwoRegions);
        }
        let credentials = Arc::new(CredentialCache::new(credentials));
        let s3_url = url.clone().unwrap_or_else(|| regional_url("s3", region));
        let buckets = S3Client::aws(&s3_url, region, credentials.clone()).ok();
        Self {
            description,
            http: HttpClient::default(),
            url,
            credentials: Some(credentials),
            clock: None,
            is_search: false,
            buckets,
            recent_calls: RecentCalls::new(),
            tokens: Tokens::random(),
        }
    }

    /// Sets the S3 endpoint, which defaults to the DynamoDB endpoint.
    ///
    /// # Errors
    /// The URL is invalid.
    pub fn with_s3(mut self, url: &str) -> Result<Self, String> {
        let identities = &self.description.identities;
        self.buckets = Some(match &self.credentials {
            Some(credentials) => S3Client::aws(url, &identities.region, credentials.clone())?,
            None => S3Client::new(url, identities)?.with_http(self.http.sibling()),
        });
        Ok(self)
    }

    /// Declares further capabilities as missing.
    pub fn without(mut self, unsupported: impl IntoIterator<Item = Need>) -> Self {
        self.description.lacks.extend(unsupported);
        if self.description.lacks.contains(&Need::MovableClock) {
            self.description.movable_clock = false;
            self.clock = None;
        }
        self
    }

    /// Sends a request, and withholds a response that may have come after someone else has moved the clock.
    async fn send_guarded(&self, request: &Request) -> Result<RawAnswer, Unreachable> {
        let guarded = self.clock.as_ref().and_then(|it| Some((it, it.shared.as_ref()?)));
        let Some((clock, shared)) = guarded else {
            return self.send(request).await;
        };
        shared.ensure_running().await?;
        let answer = self.send(request).await;
        let answer = answer.inspect_err(|error| shared.note_failure(error))?;
        shared.confirm(clock, request, &answer).await?;
        Ok(answer)
    }

    async fn send(&self, request: &Request) -> Result<RawAnswer, Unreachable> {
        let identities = &self.description.identities;
        let Some(cache) = self.credentials.as_ref().filter(|_| request.caller != Caller::OtherAccount) else {
            return self.send_as(request, &identities.credentials(request.caller)).await;
        };
        let credentials = cache.get().await?;
        let raw = self.send_as(request, &credentials).await?;
        if raw.status != 200
            && Answer::new(raw.clone()).is_expired_token()
            && let Some(renewed) = cache.renew(&credentials).await
        {
            return self.send_as(request, &renewed).await;
        }
        Ok(raw)
    }

    async fn send_as(&self, request: &Request, credentials: &Credentials) -> Result<RawAnswer, Unreachable> {
        let (_, _, region) = self.description.identities.of(request.caller);
        let rest = aws_backup::to_http(request);
        let (service, request) = match &rest {
            Some(rest) => (aws_backup::SERVICE, rest),
            None => ("dynamodb", request),
        };
        let signer = Signer { service, region, credentials };
        // On AWS, the URL may be that of DynamoDB alone, such as its endpoint in a VPC.
        let is_configurable = rest.is_some() && self.credentials.is_some();
        let own_url = is_configurable.then(|| std::env::var("AWS_ENDPOINT_URL_BACKUP").ok());
        let url = own_url.flatten().filter(|it| !it.is_empty()).or_else(|| self.url.clone());
        let url = url.unwrap_or_else(|| regional_url(service, region));
        let SignedRequest { method, url, mut headers } =
            SignedRequest::new(request, &url, signer, self.http.signing_time())?;
        if self.clock.is_some() || self.is_search {
            // This client waits by advancing the clock, so the server must respond to status polls immediately.
            headers.push((clock::AT_ONCE.to_owned(), "true".to_owned()));
        }
        let (started, body) = (Instant::now(), Some(request.body.to_vec()));
        let call = self.recent_calls.begin(request.operation.name());
        let answer = (self.http.request_or_cut(&method, &url, headers, body, request.cut)).await?;
        let raw = RawAnswer {
            status: answer.status,
            headers: answer.headers,
            body: answer.body,
            latency: started.elapsed(),
            is_within_rate: call.is_some_and(|it| it.end(self.clock.is_some())),
            clause: None,
        };
        Ok(match rest {
            Some(_) => aws_backup::from_response(raw),
            None => raw,
        })
    }
}

impl Target for Endpoint {
    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move { self.send_guarded(&self.tokens.fill_in(request)).await })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        Box::pin(async move {
            match &self.clock {
                Some(clock) => {
                    clock.advance(time.as_secs_f64()).await?;
                    self.recent_calls.note_moved(time);
                }
                None => tokio::time::sleep(time).await,
            }
            Ok(())
        })
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        Box::pin(async move {
            match &self.clock {
                Some(clock) => clock.now().await,
                None => {
                    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
                    Ok(since_epoch.as_millis() as f64 / 1000.0)
                }
            }
        })
    }

    fn buckets(&self) -> Option<&dyn Buckets> {
        self.buckets.as_ref().map(|buckets| buckets as &dyn Buckets)
    }
}
