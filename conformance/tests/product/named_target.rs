//! No command reports the embedded server's results under the name of another service.

use lookback_conformance::target::{Identities, reference};
use lookback_reference::Settings;

use crate::program::{ended, lookback, program};

#[test]
fn a_target_without_an_address_is_rejected() {
    for command in ["check", "explore"] {
        let ended = lookback(&[command, "--target", "moto"]);
        assert_eq!((ended.status, ended.out.as_str()), (Some(2), ""));
        assert!(ended.err.contains("add --endpoint URL"), "{}", ended.err);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_level_that_needs_a_soak_is_not_judged_with_aws() {
    let started = reference::start(Settings::default(), Identities::default());
    let running = started.await.unwrap().running;
    let mut command = program();
    command.env("AWS_EC2_METADATA_DISABLED", "true");
    command.args([
        "check",
        "--aws",
        "--region",
        "us-east-1",
        "--i-accept-costs",
        "--endpoint",
        &running.url(),
    ]);
    command.args(["--level", "survives", "--lacks", "consistency"]);
    let ended = tokio::task::block_in_place(|| ended(&mut command));
    assert_eq!(ended.status, Some(3), "{}{}", ended.out, ended.err);
    assert!(ended.err.contains("cannot run with --aws"), "{}", ended.err);
    running.shutdown().await;
}
