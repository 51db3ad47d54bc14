//! What AWS Backup has done without an error response, and a caller may have overlooked: a failed job, a plan that
//! takes nothing, a setting that is not enforced.
//!
//! DynamoDB's unenforced settings are only logged. They explain no failure, so they must not displace a remark from a
//! report.

use std::collections::BTreeSet;

use super::AwsBackup;
use crate::caller::Caller;
use crate::service::Service;
use crate::table::MANAGED_KEY;

/// How many of the latest remarks are kept for a report.
const LATEST_MAX: usize = 5;
/// Beyond this many different remarks, an old one may count as new again.
const KNOWN_MAX: usize = 10_000;

#[derive(Debug, Default)]
pub(super) struct Remarks {
    latest: Vec<String>,
    known: BTreeSet<String>,
    new: Vec<String>,
}

impl Remarks {
    fn log(&mut self, text: String) {
        if self.known.len() == KNOWN_MAX {
            self.known.clear();
        }
        if self.new.len() < KNOWN_MAX && self.known.insert(text.clone()) {
            self.new.push(text);
        }
    }

    /// Each text is logged once, so without its place it would silence that of a namesake.
    fn log_in(&mut self, Caller { account, region }: &Caller, text: &str) {
        self.log(format!("{text} (account {account}, {region})"));
    }

    fn keep_for_report(&mut self, text: String) {
        self.latest.retain(|it| *it != text);
        if self.latest.len() == LATEST_MAX {
            self.latest.remove(0);
        }
        self.latest.push(text);
    }
}

impl AwsBackup {
    pub(super) fn remark(&mut self, text: String) {
        self.remarks.log(text.clone());
        self.remarks.keep_for_report(text);
    }

    /// A remark on something whose name is unique only in its owner's account and region.
    pub(super) fn remark_in(&mut self, owner: &Caller, text: String) {
        self.remarks.log_in(owner, &text);
        self.remarks.keep_for_report(text);
    }

    /// A wrong role is no error here, because any access key is an account, whose number a test need not know.
    pub(super) fn remark_on_role(&mut self, role: &str, caller: &Caller) {
        let account = &caller.account;
        if !role.contains(&format!(":iam::{account}:role/")) {
            self.remark(format!("{role:.200} is no role of {account}: AWS needs one, but roles are not enforced"));
        }
    }
}

impl Service {
    /// The keys that AWS manages cannot be missing, disabled or denied, so they need no note.
    pub(crate) fn note_key(&mut self, user: &Caller, key: &str) {
        if !key.ends_with(MANAGED_KEY) && !key.contains("alias/aws/") {
            let text = format!("the existence, the state and the policy of the KMS key {key:.200} are not enforced");
            self.aws_backup.remarks.log_in(user, &text);
        }
    }

    /// The latest remarks.
    pub fn aws_backup_remarks(&self) -> &[String] {
        &self.aws_backup.remarks.latest
    }

    /// The remarks that this has never returned before.
    pub fn take_new_remarks(&mut self) -> Vec<String> {
        std::mem::take(&mut self.aws_backup.remarks.new)
    }
}
