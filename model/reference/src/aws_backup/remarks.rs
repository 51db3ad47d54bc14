//! What AWS Backup has done without an error response, and a caller may have overlooked: a failed job, a plan that takes nothing,
//! a setting that is not enforced.

use std::collections::BTreeSet;

use super::AwsBackup;
use crate::caller::Caller;
use crate::service::Service;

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

impl AwsBackup {
    pub(super) fn remark(&mut self, text: String) {
        let Remarks { latest, known, new } = &mut self.remarks;
        if known.len() == KNOWN_MAX {
            known.clear();
        }
        if new.len() < KNOWN_MAX && known.insert(text.clone()) {
            new.push(text.clone());
        }
        latest.retain(|it| *it != text);
        if latest.len() == LATEST_MAX {
            latest.remove(0);
        }
        latest.push(text);
    }

    /// A wrong role is no error here, because any access key is an account, whose number a test need not know.
    pub(super) fn remark_on_role(&mut self, role: &str, caller: &Caller) {
        let account = &caller.account;
        if !role.contains(&format!(":iam::{account}:role/")) {
            self.remark(format!(
                "{role:.200} is no role of {account}: AWS needs one, but roles are not enforced"
            ));
        }
    }
}

impl Service {
    /// The latest remarks.
    #[doc(hidden)]
    pub fn aws_backup_remarks(&self) -> &[String] {
        &self.aws_backup.remarks.latest
    }

    /// The remarks that this has never returned before.
    #[doc(hidden)]
    pub fn take_new_remarks(&mut self) -> Vec<String> {
        std::mem::take(&mut self.aws_backup.remarks.new)
    }
}
