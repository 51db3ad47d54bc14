//! `GET /_lookback/accounts`: the accounts and regions in which something was created.
//!
//! They share one clock, so a client that wants to move it has to know where to look for what could expire.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use lookback_reference::Caller;
use serde_json::{Value, json};

pub use lookback_client::clock::expiring::SCOPES_PATH as PATH;

#[derive(Default)]
pub struct Scopes(Mutex<BTreeSet<(String, String)>>);

impl Scopes {
    pub fn note(&self, operation: &str, caller: &Caller) {
        let verbs = ["Create", "Import", "Restore", "Start"];
        if verbs.iter().any(|it| operation.starts_with(it)) {
            let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            all.insert((caller.account.clone(), caller.region.clone()));
        }
    }

    /// The body of the response.
    pub fn show(&self) -> String {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let scopes = all.iter().map(|(account, region)| json!({ "account": account, "region": region }));
        Value::from_iter(scopes).to_string()
    }
}
