//! The reference server behind an HTTP proxy, whose hook decides every response.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::request::Parts;
use axum::response::Response;
use lookback_client::Unreachable;
use lookback_client::http::{HttpClient, HttpResponse};
use lookback_reference_server::server::{Config, Running, Server};
use serde_json::Value;
use tokio::net::TcpListener;

/// A request that has not reached the server yet.
pub struct Incoming {
    pub head: Parts,
    pub body: Vec<u8>,
    upstream: Arc<(String, HttpClient)>,
}

impl Incoming {
    /// Empty if the header is missing.
    pub fn header(&self, name: &str) -> &str {
        let value = self.head.headers.get(name);
        value.map_or("", |it| it.to_str().unwrap())
    }

    pub fn headers(&self) -> Vec<(String, String)> {
        let headers = self.head.headers.iter();
        let text = headers.map(|(name, it)| (name.to_string(), it.to_str().unwrap().to_owned()));
        text.collect()
    }

    /// `None` for a request to S3 or to the clock.
    pub fn operation(&self) -> Option<&str> {
        Some(self.header("x-amz-target").split_once('.')?.1)
    }

    /// The server's response to the request with these headers.
    pub async fn forward(&self, headers: Vec<(String, String)>) -> Result<HttpResponse, Unreachable> {
        let (server_url, http) = &*self.upstream;
        let (method, url) = (self.head.method.as_str(), format!("{server_url}{}", self.head.uri));
        http.request(method, &url, headers, Some(self.body.clone())).await
    }
}

/// Starts a server and its proxy. Returns the server, and the URL of the proxy.
pub async fn start<S, F>(config: Config, state: Arc<S>, hook: fn(Arc<S>, Incoming) -> F) -> (Running, String)
where
    S: Send + Sync + 'static,
    F: Future<Output = Response> + Send + 'static,
{
    let server = Server::start(config).await.unwrap();
    let upstream = Arc::new((server.url(), HttpClient::default()));
    let handle = move |request: Request| async move {
        let (head, body) = request.into_parts();
        let body = axum::body::to_bytes(body, usize::MAX).await;
        let body = body.unwrap_or_default().into();
        hook(state, Incoming { head, body, upstream }).await
    };
    (server, serve(Router::new().fallback(handle)).await)
}

/// Serves `router` on a free loopback port until the test's runtime ends, and returns its URL.
pub async fn serve(router: Router) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
    url
}

/// Changes the JSON body of a response.
pub fn edit_json(answer: &mut HttpResponse, edit: impl FnOnce(&mut Value)) {
    let mut body = serde_json::from_slice(&answer.body).unwrap();
    edit(&mut body);
    answer.body = body.to_string().into_bytes();
    answer.headers.retain(|(name, _)| name != "content-length" && name != "x-amz-crc32");
}

/// Passes the server's response on to the client.
pub fn relay(answer: HttpResponse) -> Response {
    let mut response = Response::builder().status(answer.status);
    for (name, value) in answer.headers {
        if name != "transfer-encoding" {
            response = response.header(name, value);
        }
    }
    response.body(Body::from(answer.body)).unwrap()
}
