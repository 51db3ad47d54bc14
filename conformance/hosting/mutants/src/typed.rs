//! Runs a mutant on typed requests, as the simulation sends them. The mutant itself sees JSON, as it does everywhere.

use std::sync::Arc;

use lookback_protocol::error::{CancellationReason, ErrorCode, ServiceError};
use lookback_protocol::value::Item;
use lookback_protocol::wire::{AnswerItem, Request, Response};
use lookback_reference::{Caller, Service};
use serde_json::Value;

use crate::Mutated;
use crate::json::Json;
use crate::model::{Call, Reply, TARGET_PREFIX};

impl Mutated {
    /// Like [`Service::apply`].
    ///
    /// # Errors
    /// The mutant rejects the request, or its response does not fit the types of the API.
    pub fn apply(
        &mut self,
        service: &mut Service,
        now_us: i64,
        caller: &Caller,
        request: Request,
    ) -> Result<Response, ServiceError> {
        let operation = request.operation();
        if !self.sees(operation.name()) {
            return service.apply(now_us + self.common.ahead_us, caller, request);
        }
        let mut raw = Vec::new();
        request.to_json(&mut raw);
        let call = Call::new(Some(format!("{TARGET_PREFIX}{}", operation.name())), raw);
        let reply = self.reply(service, now_us, caller, &call);
        if !reply.is_ok() {
            return Err(error_of(&reply));
        }
        match reply.body {
            Value::Null => Response::parse(operation, &[]),
            body => Response::parse(operation, body.to_string().as_bytes()),
        }
    }
}

/// An error that DynamoDB does not have becomes a ValidationException.
fn error_of(reply: &Reply) -> ServiceError {
    let code = ErrorCode::ALL.iter().find(|it| it.name() == reply.code());
    let reasons = reply.body.list("/CancellationReasons");
    let reasons = reasons.iter().map(|reason| CancellationReason {
        code: reason.text("/Code").to_owned(),
        message: reason["Message"].as_str().map(str::to_owned),
        item: item_of(reason),
    });
    ServiceError {
        code: code.copied().unwrap_or(ErrorCode::ValidationException),
        message: Some(reply.message().to_owned()).filter(|it| !it.is_empty()),
        item: item_of(&reply.body).map(Box::new),
        cancellation_reasons: reasons.collect(),
        clause: None,
        is_about_types: false,
    }
}

fn item_of(holder: &Value) -> Option<Item> {
    let AnswerItem(item) = serde_json::from_str(&holder.get("Item")?.to_string()).ok()?;
    Some(Arc::unwrap_or_clone(item))
}
