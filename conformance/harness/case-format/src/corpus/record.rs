//! A record: an observation of real DynamoDB.

use serde::Deserialize;

/// An observation of real DynamoDB, which cases cite as evidence.
#[derive(Clone, Debug, Deserialize)]
pub struct Record {
    /// The id by which cases cite it.
    pub id: String,
    /// How the observation was obtained, as one or more letters: `W` verified by AWS, `L` probed live, `V` a test
    /// verified against the service, `A` a test run against the service, `D` documentation, `?` contested.
    pub class: String,
    /// A description of the behaviour.
    pub fact: String,
    /// The verbatim messages and values.
    pub exact: Option<String>,
    /// Where it was recorded.
    pub source: Option<String>,
    /// When it was recorded. Its file gives that only where the date of its source is not the best one.
    pub date: Option<String>,
    /// Why no case can cite it yet.
    pub later: Option<String>,
    /// Why the reference model deviates from this record, in whole or in part.
    pub not_followed: Option<String>,
    /// The id of the record that says otherwise, and that the model follows.
    pub contradicted_by: Option<String>,
}

impl Record {
    /// Whether the reference model behaves as recorded, with its `typical` choices and the observed limits.
    pub fn is_followed(&self) -> bool {
        self.not_followed.is_none() && self.contradicted_by.is_none()
    }

    /// Whether AWS itself has verified it, on at least two real accounts: there is no stronger evidence.
    pub fn is_verified_by_aws(&self) -> bool {
        self.class.contains('W')
    }
}

/// A contradiction between records, or with the documentation, and its resolution.
#[derive(Clone, Debug, Deserialize)]
pub struct Conflict {
    /// The id by which cases cite it, such as `C1`.
    pub id: String,
    /// What is contested.
    pub question: String,
    /// The resolution, and its consequence for cases.
    pub verdict: String,
}
