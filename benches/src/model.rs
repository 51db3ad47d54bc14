//! The reference model (an in-memory DynamoDB) with one table, and a clock that moves a little with every call.

use std::error::Error;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::time::SECOND_US;
use lookback_protocol::wire::{Request, Response};
use lookback_reference::{Answer, Caller, Service, Settings};
use serde_json::Value;

use crate::request::{TABLE, create_backup, create_table, delete_backup, delete_table, get_item, put_item, restore};

/// The initial time: 2025-01-01, in microseconds since the Unix epoch.
const BEGIN_US: i64 = 1_735_689_600 * SECOND_US;

/// How many keys of a deleted table each call is assumed to free.
const KEYS_FREED_PER_CALL: u32 = 32;

/// A service with one table.
#[derive(Debug)]
pub struct Model {
    service: Service,
    caller: Caller,
    now_us: i64,
}

impl Model {
    /// A service with an empty table.
    ///
    /// # Errors
    /// The model rejected a request.
    pub fn with_empty_table() -> Result<Self, ServiceError> {
        let mut model = Self {
            service: Service::new(Settings::default()),
            caller: Caller::new("111122223333", "us-east-1"),
            now_us: BEGIN_US,
        };
        model.apply(create_table(TABLE))?;
        model.advance_one_minute();
        Ok(model)
    }

    /// A service whose table holds this many items.
    ///
    /// # Errors
    /// The model rejected a request.
    pub fn with_items(items: u32) -> Result<Self, ServiceError> {
        let mut model = Self::with_empty_table()?;
        for number in 0..items {
            model.apply(put_item(number))?;
        }
        Ok(model)
    }

    /// Executes a request, one microsecond after the previous one.
    ///
    /// # Errors
    /// The model rejected a request.
    pub fn apply(&mut self, request: Request) -> Result<Response, ServiceError> {
        self.now_us += 1;
        self.service.apply(self.now_us, &self.caller, request)
    }

    /// Executes a JSON request and returns the JSON response. `target` is the X-Amz-Target header.
    pub fn answer(&mut self, target: &str, body: &[u8]) -> Answer {
        self.now_us += 1;
        self.service.answer(self.now_us, &self.caller, Some(target), body)
    }

    /// Like [`Self::answer`], with parsed JSON. The body of a rejection is the error.
    pub fn call(&mut self, target: &str, input: &Value) -> Result<Value, Box<dyn Error>> {
        let answer = self.answer(target, input.to_string().as_bytes());
        match answer.status {
            200 => Ok(serde_json::from_slice(&answer.body)?),
            _ => Err(String::from_utf8_lossy(&answer.body).into()),
        }
    }

    /// Advances the clock by a minute, which completes pending operations.
    pub fn advance_one_minute(&mut self) {
        self.advance(60 * SECOND_US);
    }

    /// Advances the clock.
    pub fn advance(&mut self, us: i64) {
        self.now_us += us;
    }

    /// The model's current time, in microseconds since the Unix epoch.
    pub fn now_us(&self) -> i64 {
        self.now_us
    }

    /// Creates a backup, waits until it is AVAILABLE, and returns its ARN.
    ///
    /// # Errors
    /// The model rejected a request.
    pub fn backup(&mut self) -> Result<String, ServiceError> {
        let response = self.apply(create_backup())?;
        self.advance_one_minute();
        backup_arn(&response)
    }

    /// Deletes a backup.
    ///
    /// # Errors
    /// The model rejected a request.
    pub fn delete_backup(&mut self, arn: &str) -> Result<(), ServiceError> {
        self.advance_one_minute();
        self.apply(delete_backup(arn)).map(drop)
    }

    /// Restores a backup into a new table, and finishes the copying of items that the model does in the background.
    ///
    /// # Errors
    /// The model rejected a request.
    pub fn restore(&mut self, arn: &str, target: &str) -> Result<Response, ServiceError> {
        let response = self.apply(restore(arn, target))?;
        while self.service.work_ahead() {}
        Ok(response)
    }

    /// Deletes a table of up to this many items, then makes cheap calls until its memory is freed: the model
    /// frees a little with every call.
    ///
    /// # Errors
    /// The model rejected a request.
    pub fn remove_table(&mut self, table: &str, items: u32) -> Result<(), ServiceError> {
        self.advance_one_minute();
        self.apply(delete_table(table))?;
        self.advance_one_minute();
        for _ in 0..=items / KEYS_FREED_PER_CALL {
            self.apply(get_item(0))?;
        }
        Ok(())
    }
}

/// The ARN in the response of CreateBackup.
///
/// # Errors
/// InternalServerError: the response has none.
pub fn backup_arn(response: &Response) -> Result<String, ServiceError> {
    let arn = match response {
        Response::CreateBackup(output) => output.backup_details.as_ref().map(|details| details.backup_arn.clone()),
        _ => None,
    };
    arn.ok_or_else(|| ServiceError::new(ErrorCode::InternalServerError, "CreateBackup answered without an ARN"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn with_items_stores_exactly_the_items_numbered_below_the_count() {
        let mut model = Model::with_items(3).unwrap();
        let found = |model: &mut Model, number| match model.apply(get_item(number)).unwrap() {
            Response::GetItem(output) => output.item.is_some(),
            other => panic!("{other:?}"),
        };
        assert!(found(&mut model, 2));
        assert!(!found(&mut model, 3));
    }

    #[test]
    fn a_backup_can_be_restored_again_and_again_after_the_target_is_removed() {
        let mut model = Model::with_items(100).unwrap();
        let arn = model.backup().unwrap();
        for _ in 0..3 {
            model.restore(&arn, "Restored").unwrap();
            model.remove_table("Restored", 100).unwrap();
        }
        assert!(model.restore(&arn, TABLE).is_err());
    }
}
