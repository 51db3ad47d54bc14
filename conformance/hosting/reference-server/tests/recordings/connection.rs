//! One HTTP connection to the server. Unlike the client of the commands, it sends any method and header.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use lookback_reference_server::server::control;
use serde_json::{Value, json};
use tokio::net::TcpStream;

use crate::recording::Output;

/// A request whose bindings are filled in.
pub struct Sent {
    pub method: String,
    pub path: String,
    pub headers: BTreeMap<String, String>,
    pub body: String,
}

pub struct Connection(SendRequest<Full<Bytes>>);

impl Connection {
    pub async fn open(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        let (sender, connection) = handshake(TokioIo::new(stream)).await.unwrap();
        tokio::spawn(connection);
        Self(sender)
    }

    pub async fn send(&mut self, sent: &Sent) -> Output {
        let mut request =
            Request::builder().method(sent.method.as_str()).uri(&sent.path).header(header::HOST, "localhost");
        for (name, value) in &sent.headers {
            request = request.header(name, value);
        }
        let request = request.body(Full::from(sent.body.clone())).unwrap();
        self.0.ready().await.unwrap();
        let (head, body) = self.0.send_request(request).await.unwrap().into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        let headers = head.headers.iter();
        let headers = headers.map(|(name, it)| (name.to_string(), it.to_str().unwrap().to_owned()));
        Output {
            status: head.status.as_u16(),
            headers: Some(headers.collect()),
            // The recordings have an empty body as an empty object.
            body: match serde_json::from_slice(&body) {
                Ok(json) => json,
                Err(_) if body.is_empty() => json!({}),
                Err(_) => Value::from(String::from_utf8_lossy(&body)),
            },
        }
    }

    /// Lets time pass on the server.
    pub async fn sleep(&mut self, seconds: f64) {
        let request = Sent {
            method: "POST".to_owned(),
            path: control::PATH.to_owned(),
            headers: BTreeMap::new(),
            body: json!({"advance_s": seconds}).to_string(),
        };
        assert_eq!(self.send(&request).await.status, 200);
    }
}
