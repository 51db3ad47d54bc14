//! DynamoDB's *promises*, such as "a backup survives its table", and what `--profile promises` runs to test them.
//!
//! `corpus/promises.json` lists a *sample* of cases for each promise. These run first, because their failures are the
//! easiest to read. Generated programs then try to break the promises that are still unbroken.
//! `conformance/tests/promises` has the defects that the cases must show.
//!
//! | module | job |
//! | --- | --- |
//! | `generated` | makes a case of each program of the state machine, with an id from which it can be generated again |
//! | `search` | decides which of them run |
//! | `rates` | plans the programs that try the rates and quotas |
//! | `damage` | says which recovery path a finding of such a program counts against |

pub(crate) mod damage;
pub(crate) mod generated;
pub(crate) mod rates;
pub(crate) mod search;

use std::sync::LazyLock;

use lookback_findings::finding::RecoveryPath;
use serde::Deserialize;

/// One promise of `corpus/promises.json`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Promise {
    pub id: String,
    pub text: String,
    /// The clauses that make up the promise.
    pub clauses: Vec<String>,
    /// The recovery path that the promise is about. `None` for the promise about rate limits.
    pub path: Option<RecoveryPath>,
    /// The id of a more basic promise. Its defects also show in this promise's cases, but do not break this promise.
    pub rests_on: Option<String>,
    /// The cases that test the promise, the simplest first.
    pub sample: Vec<Sampled>,
}

/// A case that tests one side of a promise.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sampled {
    pub case: String,
    /// What is not tested if the case is left out.
    pub about: String,
    /// Whether the promise can be called kept if the service does not offer what the case needs, or the run has no time
    /// for it.
    #[serde(default)]
    pub is_optional: bool,
    /// What a failure of the case means, unless its step or its wrong items say that.
    pub otherwise: Option<String>,
    /// When the case's failures occur, such as `after 34 days`. Printed only if all earlier cases have passed.
    pub when: Option<String>,
    /// Set if the case only finds out which of two allowed behaviours the service has.
    pub asks: Option<Question>,
}

/// The text that a report prints for each verdict of a case that allows two behaviours.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Question {
    pub pass: String,
    pub unspecified: String,
    /// Whether the text is printed as the reason of a kept promise, instead of on its own line. `--strict` then demands
    /// a pass.
    #[serde(default)]
    pub is_reason: bool,
}

impl Promise {
    /// Every promise, in the order of the report.
    pub fn all() -> &'static [Self] {
        #[derive(Deserialize)]
        struct PromisesFile {
            promises: Vec<Promise>,
        }
        static ALL: LazyLock<Vec<Promise>> = LazyLock::new(|| {
            let file = serde_json::from_str(include_str!("../../../../../corpus/promises.json"));
            file.map_or_else(|_| Vec::new(), |it: PromisesFile| it.promises)
        });
        &ALL
    }

    /// The promise that this one [rests on](Self::rests_on).
    pub fn base(&self) -> Option<&'static Self> {
        let id = self.rests_on.as_ref()?;
        Self::all().iter().find(|it| it.id == *id)
    }

    /// Whether the case with this id belongs to the sample of some promise.
    pub fn is_sampled(id: &str) -> bool {
        let mut cases = Self::all().iter().flat_map(|it| &it.sample);
        cases.any(|it| it.case == id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_case_of_a_promise_cites_one_of_its_clauses() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        assert_eq!(Promise::all().len(), 6);
        for promise in Promise::all() {
            for clause in &promise.clauses {
                assert!(corpus.clauses.contains_key(clause), "{clause}");
            }
            assert_eq!(promise.base().map(|it| &it.id), promise.rests_on.as_ref());
            assert!(promise.sample.iter().any(|it| !it.is_optional));
            for Sampled { case: id, .. } in &promise.sample {
                let case = corpus.cases.iter().find(|it| it.id == *id).expect(id);
                let is_cited = promise.clauses.iter().any(|it| case.clauses.contains(it));
                assert!(is_cited, "{id} is not about {}", promise.id);
            }
        }
    }
}
