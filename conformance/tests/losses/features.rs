//! Takes features away from a correct service, alone and in pairs. Every promise that does not need them is still kept.

use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use lookback_client::capability::capabilities_used;
use lookback_client::s3::S3Error;
use lookback_client::wrapper::{S3Reply, S3Request, Wrapper};
use lookback_client::{Caller, Operation, RawAnswer, Request, Target, Unreachable};
use lookback_in_process::model::Model;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::command::{assert_each, block_on, endpoint_of, input, status_of, words};

/// These four have no name in `--lacks`, or need more than a refusal to be missing.
const S3: &str = "S3";
const ARNS: &str = "ARNs as table names";
/// A time to live is accepted, and no item expires.
const EXPIRY: &str = "expiry";
const OTHER_CALLERS: &str = "two-regions,two-accounts";

/// What a service needs for some promises, each with the ids of those.
const OF_PROMISES: [(&str, &[&str]); 5] = [
    ("backups", &["one-minute-window", "survival", "system-backup-expiry", "rate-limits"]),
    ("pitr", &["system-backup-expiry", "point-in-time-recovery", "exports"]),
    ("system-backups", &["system-backup-expiry"]),
    ("exports", &["exports"]),
    (S3, &["exports"]),
];

/// What no promise needs.
const OTHERS: [&str; 18] = [
    "incremental-exports",
    "imports",
    "ion",
    "transactions",
    "ttl",
    "tags",
    "resource-policies",
    "streams",
    "global-indexes",
    "local-indexes",
    "encryption",
    "ExecuteStatement",
    "BatchWriteItem",
    "UpdateTable",
    "Query",
    ARNS,
    EXPIRY,
    OTHER_CALLERS,
];

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Removal {
    features: Vec<String>,
    /// Whether `--lacks` names them too.
    is_declared: bool,
}

impl Removal {
    fn of(features: &[&str], is_declared: bool) -> Self {
        Self { features: features.iter().map(|it| (*it).to_owned()).collect(), is_declared }
    }

    fn has(&self, feature: &str) -> bool {
        self.features.iter().any(|it| it == feature)
    }

    fn rules_out(&self, promise: &str) -> bool {
        OF_PROMISES.iter().any(|(feature, ids)| self.has(feature) && ids.contains(&promise))
    }

    async fn check(self) {
        let service = Lacking { model: Arc::new(Model::new(Default::default())), removal: self.clone() };
        let mut line = words("check --profile promises --json report.json --endpoint");
        line.push(endpoint_of(service));
        for feature in self.features.iter().filter(|it| self.is_declared && ![S3, ARNS, EXPIRY].contains(&it.as_str()))
        {
            line.extend(words(&format!("--lacks {feature}")));
        }
        let status = status_of(&line).await;
        let report: Value = std::fs::read_to_string("report.json").unwrap().parse().unwrap();
        // Exports are offered, and cannot be tried.
        let has_untried_exports = self.has(S3) && !self.has("exports");
        for row in report["promises"].as_array().unwrap() {
            let answers: &[&str] = match row["id"].as_str().unwrap() {
                "exports" if has_untried_exports => &["not-judged", "not-offered"],
                id if self.rules_out(id) => &["not-offered"],
                _ => &["kept"],
            };
            assert!(answers.iter().any(|it| row["answer"] == *it), "{row}");
        }
        let offers_no_promise = self.has("backups") && self.has("pitr");
        assert!(status == 0 || (status == 3 && (has_untried_exports || offers_no_promise)));
    }
}

/// The reference model without some features.
struct Lacking {
    model: Arc<Model>,
    removal: Removal,
}

impl Lacking {
    fn error_for(&self, request: &Request) -> Option<&'static str> {
        let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        // To reject a valid CreateBackup would break a promise.
        let names_arn =
            body["TableName"].as_str().is_some_and(|it| it.starts_with("arn:")) && body["BackupName"].is_null();
        if capabilities_used(request).any(|it| self.removal.has(it)) {
            Some("UnknownOperationException")
        } else if self.removal.has(ARNS) && names_arn {
            Some("ResourceNotFoundException")
        } else {
            None
        }
    }
}

impl Wrapper for Lacking {
    fn inner(&self) -> &dyn Target {
        self.model.as_ref()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            if let Some(error) = self.error_for(request) {
                return Ok(RawAnswer {
                    status: 400,
                    body: json!({ "__type": format!("x#{error}") }).to_string().into_bytes(),
                    ..RawAnswer::default()
                });
            }
            let mut request = request.clone();
            if self.removal.has(EXPIRY) && request.operation == Operation::UpdateTimeToLive {
                let mut body: Value = serde_json::from_slice(&request.body).unwrap();
                body["TimeToLiveSpecification"]["AttributeName"] = json!("unused");
                request.body = body.to_string().into();
            }
            // Many emulators have one set of tables for all regions and accounts.
            if self.removal.has(OTHER_CALLERS) {
                request.caller = Caller::Own;
            }
            Target::call(self.model.as_ref(), &request).await
        })
    }

    fn s3<'a>(&'a self, request: S3Request<'a>) -> BoxFuture<'a, Result<S3Reply, S3Error>> {
        match self.removal.has(S3) {
            true => Box::pin(ready(Err(S3Error::NoS3("this endpoint".to_owned())))),
            false => Box::pin(request.send(self.model.as_ref())),
        }
    }
}

lookback_client::target_from_wrapper!(Lacking);

#[test]
#[ignore = "one service, which the other tests start"]
fn removal() {
    let removal: Removal = input();
    block_on(true, move || removal.check());
}

/// The case gets no verdict. The runner's own question, whether any item expires, must not count as a loss.
#[test]
#[ignore = "one run, which the next test starts"]
fn case_about_expiry() {
    let removal: Removal = input();
    block_on(true, move || async move {
        let model = Arc::new(Model::new(Default::default()));
        let mut line = words("check --case ttl/the-latest-expiry-counts --endpoint");
        line.push(endpoint_of(Lacking { model, removal }));
        assert_eq!(status_of(&line).await, 3);
    });
}

#[test]
fn a_service_whose_items_never_expire_has_lost_nothing() {
    assert_each("features::case_about_expiry", vec![Removal::of(&[EXPIRY], false)], 1);
}

fn all_features() -> Vec<&'static str> {
    OF_PROMISES.map(|(name, _)| name).into_iter().chain(OTHERS).collect()
}

#[test]
fn a_service_without_s3_or_without_any_optional_feature_keeps_the_rest() {
    let removals = vec![
        Removal::of(&[S3, "exports"], false),
        Removal::of(&OTHERS, false),
        Removal::of(&["BatchWriteItem", EXPIRY], true),
    ];
    assert_each("features::removal", removals, 2);
}

#[test]
#[ignore = "takes minutes; .ci/run full runs it"]
fn each_missing_feature_hides_no_other_promise() {
    let mut removals = Vec::new();
    for feature in all_features() {
        removals.extend([false, true].map(|is_declared| Removal::of(&[feature], is_declared)));
    }
    assert_each("features::removal", removals, 2);
}

#[test]
#[ignore = "takes an hour; .ci/run full runs it"]
fn each_pair_of_missing_features_hides_no_other_promise() {
    let (features, mut removals) = (all_features(), Vec::new());
    for (position, first) in features.iter().enumerate() {
        for second in &features[position + 1..] {
            let is_declared = removals.len() % 2 == 1;
            removals.push(Removal::of(&[first, second], is_declared));
        }
    }
    assert_each("features::removal", removals, 2);
}
