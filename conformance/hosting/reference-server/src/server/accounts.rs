//! Maps access keys to accounts.
//!
//! A key of twelve digits is the number of its account. In pytest, moto's keys and roles, and clients that were created
//! before the test, belong to the fixture's account.

use axum::http::request::Parts;
use lookback_reference::Caller;

use super::s3_api::request::{Signer, access_key};

/// The account of `--single-account` without `--account`.
pub(crate) const DEFAULT_ACCOUNT: &str = "111122223333";
const HEADING: &str = "Accounts";

/// Which access keys share an account. By default each key has its own, and a key of twelve digits is its number.
#[derive(Clone, Debug, Default, clap::Args)]
#[non_exhaustive]
pub struct Accounts {
    /// Put all access keys into one account: that of --account, or 111122223333
    #[arg(long, help_heading = HEADING)]
    pub single_account: bool,
    /// The account of assumed roles and of all access keys that are not account numbers [default: one for each key]
    #[arg(long, value_name = "NUMBER", value_parser = account_number, help_heading = HEADING)]
    pub account: Option<String>,
    /// Whether `account` is only a rehearsal's default for made-up keys, which leaves a role in its own account.
    #[arg(skip)]
    pub(crate) is_default: bool,
}

/// Parses an account number, which has twelve digits.
pub(super) fn account_number(text: &str) -> Result<String, &'static str> {
    let account = Caller::account_of(text);
    (account == text).then_some(account).ok_or("give twelve digits, such as 111122223333")
}

impl Accounts {
    /// The account that access keys share, if they do.
    pub(super) fn shared(&self) -> Option<&str> {
        let default = self.single_account.then_some(DEFAULT_ACCOUNT);
        self.account.as_deref().or(default)
    }

    /// The account in which every assumed role acts, if there is one.
    pub(super) fn of_roles(&self) -> Option<&str> {
        self.shared().filter(|_| self.single_account || !self.is_default)
    }

    /// Records the shared account as the request's [`Signer`], if the request's access key belongs to that account. A
    /// key that is itself an account number does so only with `--single-account`.
    pub(super) fn assign(&self, parts: &mut Parts) {
        if let Some(account) = self.shared()
            && let Some(key) = access_key(parts)
            && (self.single_account || account_number(&key).is_err())
        {
            parts.extensions.insert(Signer(account.to_owned()));
        }
    }
}
