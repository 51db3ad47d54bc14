//! A target for tests, whose responses come from a function.

use std::sync::Mutex;
use std::time::Duration;

use futures::future::{BoxFuture, ready};
use serde_json::{Value, json};

use crate::{Description, Identities, RawAnswer, Request, Target, Unreachable};

/// An HTTP status and a body, or no response.
pub type Reply = Result<(u16, Value), Unreachable>;
type Script = dyn FnMut(&str, &Value) -> Reply + Send;

pub struct Scripted {
    pub description: Description,
    script: Mutex<Box<Script>>,
    operations: Mutex<Vec<String>>,
}

impl Scripted {
    /// A target with a real clock. `script` gets the operation and the body of each request.
    pub fn new(script: impl FnMut(&str, &Value) -> Reply + Send + 'static) -> Self {
        Self {
            description: Description {
                name: "scripted".to_owned(),
                url: None,
                movable_clock: false,
                http: true,
                lacks: [].into(),
                identities: Identities::default(),
            },
            script: Mutex::new(Box::new(script)),
            operations: Mutex::default(),
        }
    }

    /// The operations that were called, in order.
    pub fn operations(&self) -> Vec<String> {
        self.operations.lock().unwrap().clone()
    }
}

pub fn error(status: u16, name: &str, message: &str) -> Reply {
    Ok((status, json!({ "__type": name, "message": message })))
}

impl Target for Scripted {
    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        self.operations.lock().unwrap().push(request.operation.clone().to_string());
        let body = serde_json::from_slice(&request.body).unwrap_or_default();
        let reply = self.script.lock().unwrap()(request.operation.name(), &body);
        Box::pin(ready(reply.map(|(status, body)| RawAnswer {
            status,
            body: body.to_string().into_bytes(),
            ..RawAnswer::default()
        })))
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        Box::pin(async move {
            if !self.description.movable_clock {
                tokio::time::sleep(time).await;
            }
            Ok(())
        })
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        Box::pin(ready(Ok(0.0)))
    }
}
