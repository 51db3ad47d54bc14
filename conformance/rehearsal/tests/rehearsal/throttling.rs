//! The rate limits of a `Rehearsal`, the in-process DynamoDB model.

use std::time::Duration;

use lookback_rehearsal::{Rehearsal, Throttling};

use crate::notes;

#[tokio::test]
async fn rate_limits_are_enforced_in_virtual_time() {
    let rehearsal = Rehearsal::setup().throttling(Throttling::Documented).begin();
    let client = rehearsal.client();
    notes::create(&client).await;
    let (started, calls_before) = (rehearsal.now(), rehearsal.calls());
    for number in 0..120 {
        let name = format!("nightly-{number}");
        let request = client.create_backup().table_name("notes").backup_name(name);
        request.send().await.unwrap();
    }
    assert!(rehearsal.calls() - calls_before > 120, "some calls were throttled and retried");
    let took = rehearsal.now().duration_since(started).unwrap();
    assert!(took >= Duration::from_secs(1), "CreateBackup is limited to 50 calls per second, but 120 took {took:?}");
}
