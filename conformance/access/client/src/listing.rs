//! Reads all pages of a List operation.

use serde_json::Value;

use crate::pagination::{Cursors, EndlessListing};
use crate::retry::Backoff;
use crate::{Answer, Caller, Request, Target, Unreachable};

/// Why a listing could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ListError {
    /// The service does not implement the operation.
    #[error("the service does not implement {0}")]
    Unsupported(&'static str),
    /// The service returned an error.
    #[error("{0}: {outline}", outline = .1.outline())]
    Rejected(&'static str, Box<Answer>),
    /// The pages do not end.
    #[error("{0} returns {1}")]
    Endless(&'static str, EndlessListing),
    /// No response came.
    #[error(transparent)]
    Unreachable(#[from] Unreachable),
}

/// A paginated List operation.
#[derive(Clone, Copy, Debug)]
pub struct Listing {
    operation: &'static str,
    /// The member of a page that holds its entries.
    entries: &'static str,
    /// The member of a page that holds the cursor, and the member of a request that takes it.
    cursor: (&'static str, &'static str),
    /// Makes a request for the operation's service.
    request: fn(&str, &Value) -> Request,
}

impl Listing {
    /// ListTables.
    pub const TABLES: Self = Self {
        cursor: ("LastEvaluatedTableName", "ExclusiveStartTableName"),
        ..Self::with_token("ListTables", "TableNames")
    };
    /// ListBackups.
    pub const BACKUPS: Self = Self {
        cursor: ("LastEvaluatedBackupArn", "ExclusiveStartBackupArn"),
        ..Self::with_token("ListBackups", "BackupSummaries")
    };
    /// ListExports.
    pub const EXPORTS: Self = Self::with_token("ListExports", "ExportSummaries");

    /// An operation whose cursor is `NextToken`.
    pub const fn with_token(operation: &'static str, entries: &'static str) -> Self {
        Self {
            operation,
            entries,
            cursor: ("NextToken", "NextToken"),
            request: |operation, body| Request::of(operation, body),
        }
    }

    /// An operation of AWS Backup.
    pub const fn of_aws_backup(operation: &'static str, entries: &'static str) -> Self {
        Self { request: crate::aws_backup::request, ..Self::with_token(operation, entries) }
    }

    /// The entries of all pages. `body` is the first request, and `backoff` retries each of them.
    ///
    /// # Errors
    /// A page cannot be read, or the pages do not end.
    pub async fn read(
        self,
        target: &dyn Target,
        caller: Caller,
        mut body: Value,
        backoff: &Backoff,
    ) -> Result<Vec<Value>, ListError> {
        let (mut entries, mut cursors) = (Vec::new(), Cursors::default());
        loop {
            let request = (self.request)(self.operation, &body).by(caller);
            let answer = Answer::new(backoff.clone().send(target, &request).await?);
            if answer.not_implemented().is_some() {
                return Err(ListError::Unsupported(self.operation));
            }
            let Some(page) = answer.json.as_ref().filter(|_| answer.is_ok()) else {
                return Err(ListError::Rejected(self.operation, Box::new(answer)));
            };
            let listed = page.get(self.entries).and_then(Value::as_array);
            entries.extend(listed.into_iter().flatten().cloned());
            let next = cursors.follow(page.get(self.cursor.0), entries.len());
            let next = next.map_err(|why| ListError::Endless(self.operation, why))?;
            match next.zip(body.as_object_mut()) {
                Some((cursor, members)) => members.insert(self.cursor.1.to_owned(), cursor),
                None => return Ok(entries),
            };
        }
    }
}
