//! `--target NAME` and `--aws` label a run with a service's name. No command may report results of Lookback's built-in
//! reference server under such a name.

use lookback_client::Identities;
use lookback_in_process::reference;
use lookback_reference::Settings;

use crate::program::{lookback, program, run_to_end};

#[test]
fn a_target_without_an_address_is_rejected() {
    for command in ["check", "explore"] {
        let output = lookback(&[command, "--target", "moto"]);
        assert_eq!((output.status, output.out.as_str()), (Some(2), ""));
        assert!(output.err.contains("add --endpoint URL"), "{}", output.err);
    }
}

/// The level `survives` ends with a load test under injected faults, which cannot run against AWS.
#[tokio::test(flavor = "multi_thread")]
async fn a_conformance_level_that_needs_fault_injection_is_inconclusive_with_aws() {
    let started = reference::start(Settings::default(), Identities::default());
    let running = started.await.unwrap().running;
    let mut command = program();
    command.env("AWS_EC2_METADATA_DISABLED", "true");
    command.args(["check", "--aws", "--region", "us-east-1", "--i-accept-costs", "--endpoint", &running.url()]);
    command.args(["--level", "survives", "--lacks", "consistency"]);
    let output = tokio::task::block_in_place(|| run_to_end(&mut command));
    assert_eq!(output.status, Some(3), "{}{}", output.out, output.err);
    assert!(output.err.contains("cannot run with --aws"), "{}", output.err);
    running.shutdown().await;
}
