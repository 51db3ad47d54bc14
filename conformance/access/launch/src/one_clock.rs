//! Checks that advancing a target's clock affects all accounts and regions.
//!
//! For each caller, the check compares the CreationDateTime of two tables, created before and after the clock is
//! advanced. It ignores a constant offset between service and clock, and the Date header, which many emulators leave to
//! their web server.

use std::time::Duration;

use lookback_client::clock::shared::{cleaning_up, why_stopped};
use lookback_client::ledger::Ledger;
use lookback_client::retry::Backoff;
use lookback_client::wait::Wait;
use serde_json::json;

use lookback_client::{Caller, Need, Request, Target, Unreachable, retry};

/// How far the clock is advanced between the two tables, in seconds.
const ADVANCE_S: u64 = 60;
/// How much of the advance may be lost by rounding of the creation times, in seconds.
pub(crate) const TOLERANCE_S: f64 = 2.0;
/// How long the deletion of the tables may take in real time, in seconds.
const DELETION_S_MAX: f64 = 60.0;

/// Advances the clock by a minute and checks that the minute passes for every caller. Creates and deletes tables whose
/// names start with `prefix`.
///
/// # Errors
/// The clock cannot be advanced, or time stands still for some caller. The error message names that caller.
pub async fn check(target: &dyn Target, prefix: &str) -> Result<(), Unreachable> {
    let mut ledger = Ledger::new(prefix);
    let measured = measure(target, prefix, &mut ledger).await;
    let checked = measured.and_then(|elapsed| check_elapsed(target, &elapsed));
    let url = target.describe().url.as_deref();
    let stands_still = checked.is_err() && why_stopped(url).is_none();
    // Where time stands still, a table stays CREATING for ever.
    let wait_s_max = if stands_still { 0.0 } else { DELETION_S_MAX };
    let (mut wait, backoff) = (Wait::of_seconds(wait_s_max), Backoff::default());
    let cleanup = cleaning_up(url, ledger.clean_up(target, &mut wait, &backoff, |_| {})).await;
    for line in cleanup.leftovers() {
        tracing::warn!("left: {line}");
    }
    checked
}

/// The seconds that pass for each caller while the clock is advanced. Callers that cannot create tables are left out.
async fn measure(target: &dyn Target, prefix: &str, ledger: &mut Ledger) -> Result<Vec<(Caller, f64)>, Unreachable> {
    let (callers, mut before) = (callers(target), Vec::new());
    for caller in &callers {
        before.push(creation_s(target, *caller, &table_name(prefix, *caller, "before"), ledger).await.ok());
    }
    target.wait(Duration::from_secs(ADVANCE_S)).await?;
    let mut elapsed_by_caller = Vec::new();
    for (caller, before_s) in callers.into_iter().zip(before) {
        let after_s = creation_s(target, caller, &table_name(prefix, caller, "after"), ledger).await;
        elapsed_by_caller.extend(before_s.zip(after_s.ok()).map(|(before_s, after_s)| (caller, after_s - before_s)));
    }
    Ok(elapsed_by_caller)
}

/// The run's own caller, plus a second account and a second region if the target offers them.
fn callers(target: &dyn Target) -> Vec<Caller> {
    let lacks = &target.describe().lacks;
    let others = [(Need::TwoAccounts, Caller::OtherAccount), (Need::TwoRegions, Caller::OtherRegion)];
    let others = others.into_iter().filter(|(need, _)| !lacks.contains(need));
    std::iter::once(Caller::Own).chain(others.map(|(_, caller)| caller)).collect()
}

fn table_name(prefix: &str, caller: Caller, when: &str) -> String {
    let who = match caller {
        Caller::Own => "own",
        Caller::OtherAccount => "account",
        Caller::OtherRegion => "region",
    };
    format!("{prefix}-clock-{who}-{when}")
}

/// Fails with a message that names the first caller for which time did not pass.
fn check_elapsed(target: &dyn Target, elapsed_by_caller: &[(Caller, f64)]) -> Result<(), Unreachable> {
    let is_behind = |passed_s: f64| passed_s < ADVANCE_S as f64 - TOLERANCE_S;
    let (behind, advanced): (Vec<_>, Vec<_>) = elapsed_by_caller.iter().partition(|(_, passed_s)| is_behind(*passed_s));
    let Some((caller, behind_s)) = behind.first() else {
        return Ok(());
    };
    let description = target.describe();
    let describe_caller = |caller: Caller| {
        let (account, _, region) = description.identities.of(caller);
        format!("account {account} in {region}")
    };
    let seconds = |passed_s: f64| format!("{} s", (passed_s * 1000.0).round() / 1000.0);
    let (fault, message) = match advanced.first() {
        None => ("moves, and the service does not", String::new()),
        Some((other, passed_s)) => {
            let fault = match caller {
                Caller::OtherRegion => "moves for one region only",
                Caller::Own | Caller::OtherAccount => "moves for one account only",
            };
            (fault, format!("{} saw {} pass, ", describe_caller(*other), seconds(*passed_s)))
        }
    };
    Err(Unreachable::Clock(format!(
        "the clock of {} {fault}: between two tables made before and after advance_s {ADVANCE_S}, {message}{} saw {} by their \
         CreationDateTime; one clock is for all accounts and regions, see `The clock` in docs/server.md",
        description.url.as_deref().unwrap_or(&description.name),
        describe_caller(*caller),
        seconds(*behind_s)
    )))
}

/// Why a new table has no CreationDateTime.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoTimestamp {
    /// By a server error, a throttle or a failed request.
    #[error("CreateTable failed ({0})")]
    Unanswered(String),
    #[error("CreateTable was rejected ({0})")]
    Rejected(String),
    #[error("it gives no CreationDateTime, BackupCreationDateTime or Date header")]
    Missing,
}

/// Creates a table and returns its CreationDateTime.
pub(crate) async fn creation_s(
    target: &dyn Target,
    caller: Caller,
    name: &str,
    ledger: &mut Ledger,
) -> Result<f64, NoTimestamp> {
    let table = json!({
        "TableName": name,
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        "BillingMode": "PAY_PER_REQUEST",
    });
    let request = Request { caller, ..Request::of("CreateTable", &table) };
    // An attempt that is retried may have created the table.
    ledger.note(&request, None);
    match retry::call(target, &request).await {
        Ok(answer) if answer.is_ok() => {
            let created = answer.at("/TableDescription/CreationDateTime");
            created.and_then(|it| it.as_f64()).ok_or(NoTimestamp::Missing)
        }
        Ok(answer) if answer.raw.status < 500 && !answer.is_throttle() => Err(NoTimestamp::Rejected(answer.outline())),
        Ok(answer) => Err(NoTimestamp::Unanswered(answer.outline())),
        Err(error) => Err(NoTimestamp::Unanswered(error.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use lookback_reference::{Answer, Caller as ModelCaller, Service, Settings};

    use super::*;
    use lookback_client::Identities;
    use lookback_client::endpoint::Endpoint;
    use lookback_reference_server::server::backend::Backend;
    use lookback_reference_server::server::clock::ClockKind;
    use lookback_reference_server::server::{Config, Running, Server};

    /// A backend on which time stands still for some callers.
    struct PartlyFrozenBackend {
        /// Serves the callers for which time passes.
        model: Service,
        /// Serves the remaining callers, always at the time of the first request.
        frozen_model: Service,
        /// Selects the callers for which time passes.
        time_passes_for: fn(&ModelCaller) -> bool,
        first_us: Option<i64>,
    }

    impl Backend for PartlyFrozenBackend {
        fn answer(&mut self, now_us: i64, caller: &ModelCaller, target: Option<&str>, body: &[u8]) -> Answer {
            let first_us = *self.first_us.get_or_insert(now_us);
            if (self.time_passes_for)(caller) {
                self.model.answer(now_us, caller, target, body)
            } else {
                self.frozen_model.answer(first_us, caller, target, body)
            }
        }

        fn next_due(&self, _: i64) -> Option<i64> {
            None
        }
    }

    /// Starts a server on which time passes only for the callers that `time_passes_for` selects.
    async fn start_server(time_passes_for: fn(&ModelCaller) -> bool) -> (Running, Endpoint) {
        let backend = PartlyFrozenBackend {
            model: Service::new(Settings::default()),
            frozen_model: Service::new(Settings::default()),
            time_passes_for,
            first_us: None,
        };
        let config = Config { clock: ClockKind::Manual, ..Config::default() };
        let running = Server::start_with(config, Box::new(backend)).await.unwrap();
        let endpoint = Endpoint::connect(&running.url(), "test", Identities::default(), None).await;
        (running, endpoint.unwrap())
    }

    /// Runs [`check`] against a server from [`start_server`], and returns its error message, or `none` if it passes.
    async fn fault(time_passes_for: fn(&ModelCaller) -> bool) -> String {
        let (running, endpoint) = start_server(time_passes_for).await;
        match check(&endpoint, "lb-mlz5s0ao-0").await {
            Ok(()) => "none".to_owned(),
            Err(error) => error.to_string().replace(&running.url(), "URL"),
        }
    }

    #[tokio::test]
    async fn a_shared_clock_passes_and_no_table_is_left() {
        let (_running, endpoint) = start_server(|_| true).await;
        check(&endpoint, "lb-mlz5s0ao-0").await.unwrap();
        endpoint.wait(Duration::from_secs(60)).await.unwrap();
        for caller in [Caller::Own, Caller::OtherAccount, Caller::OtherRegion] {
            let request = Request { caller, ..Request::of("ListTables", &json!({})) };
            let tables = retry::call(&endpoint, &request).await.unwrap().json.unwrap();
            assert_eq!(tables, json!({ "TableNames": [] }), "{caller:?}");
        }
    }

    #[tokio::test]
    async fn a_clock_that_moves_for_one_account_only_is_named() {
        insta::assert_snapshot!(fault(|who| who.account == "111122223333").await);
    }

    #[tokio::test]
    async fn a_clock_that_moves_for_another_account_only_is_reported() {
        let message = fault(|who| who.account == "444455556666").await;
        assert!(message.contains("moves for one account only"), "{message}");
        assert!(message.contains("account 111122223333 in us-east-1 saw 0 s"), "{message}");
    }

    #[tokio::test]
    async fn a_clock_that_moves_for_one_region_only_is_reported() {
        let message = fault(|who| who.region == "us-east-1").await;
        assert!(message.contains("moves for one region only"), "{message}");
        assert!(message.contains("account 111122223333 in us-west-2 saw 0 s"), "{message}");
    }

    #[tokio::test]
    async fn a_clock_that_does_not_affect_the_service_is_reported() {
        let message = fault(|_| false).await;
        assert!(message.contains("moves, and the service does not: "), "{message}");
    }

    #[tokio::test]
    async fn missing_accounts_and_regions_are_not_probed() {
        let (_running, endpoint) = start_server(|who| who.account == "111122223333" && who.region == "us-east-1").await;
        let endpoint = endpoint.without([Need::TwoAccounts, Need::TwoRegions]);
        check(&endpoint, "lb-mlz5s0ao-0").await.unwrap();
    }

    #[tokio::test]
    async fn a_target_without_create_table_passes() {
        struct RejectsEverything;
        impl Backend for RejectsEverything {
            fn answer(&mut self, _: i64, _: &ModelCaller, _: Option<&str>, _: &[u8]) -> Answer {
                let code = lookback_protocol::error::ErrorCode::UnknownOperationException;
                Answer::of_error(&lookback_protocol::error::ServiceError::new(code, ""))
            }

            fn next_due(&self, _: i64) -> Option<i64> {
                None
            }
        }
        let running = Server::start_with(Config::default(), Box::new(RejectsEverything)).await.unwrap();
        let endpoint = Endpoint::connect(&running.url(), "test", Identities::default(), None).await;
        check(&endpoint.unwrap(), "lb-mlz5s0ao-0").await.unwrap();
    }
}
