//! The automatic clock jumps forward when a poll finds pending work. The test double's `Begin` operation starts such
//! work.

use super::client::{operation, round_trip};
use super::double::PENDING_US;
use super::{START_US, start};
use crate::server::clock::ClockKind;

/// Calls an operation. Returns the server's time in microseconds, and whether the work started by `Begin` is pending.
async fn time_and_pending(server: &crate::server::Running, operation_name: &str) -> (i64, bool) {
    let answer = round_trip(server.addr(), &operation(operation_name, b"{}")).await.json();
    (answer["now_us"].as_i64().unwrap_or_default(), answer["pending"].as_bool().unwrap_or_default())
}

#[tokio::test]
async fn only_the_first_poll_sees_a_pending_state() {
    for poll in ["DescribeBackup", "ListBackups", "GetItem"] {
        let server = start(ClockKind::Auto).await;
        time_and_pending(&server, "Begin").await;
        assert_eq!(time_and_pending(&server, poll).await, (START_US, true), "{poll}");
        assert_eq!(time_and_pending(&server, poll).await, (START_US + PENDING_US, false), "{poll}");
        assert_eq!(time_and_pending(&server, poll).await, (START_US + PENDING_US, false), "{poll}");
    }
}

#[tokio::test]
async fn writes_do_not_move_the_clock() {
    let server = start(ClockKind::Auto).await;
    time_and_pending(&server, "Begin").await;
    for _ in 0..3 {
        assert_eq!(time_and_pending(&server, "PutItem").await, (START_US, true));
    }
}

#[tokio::test]
async fn manual_clocks_do_not_jump() {
    let server = start(ClockKind::Manual).await;
    time_and_pending(&server, "Begin").await;
    for _ in 0..3 {
        assert_eq!(time_and_pending(&server, "DescribeBackup").await, (START_US, true));
    }
}
