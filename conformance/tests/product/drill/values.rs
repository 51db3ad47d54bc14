//! Values that `lookback drill` rejects before it sends anything, and those that only get a warning.

use std::process::Stdio;
use std::time::Duration;

use crate::program::{lookback, program};

const POINT: &str = "arn:aws:backup:us-east-1:111122223333:recovery-point:1";
const BACKUP: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/orders/backup/1";

#[test]
fn a_slip_is_named_before_anything_is_sent() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    // A plus sign stands for a blank within a word.
    for (options, expected) in [
        ("--backup POINT --copy-kms-key=", "is empty"),
        ("--backup \"POINT\"", "quotation marks"),
        ("--backup POINT+", "blank"),
        ("--backup arn:aws:backup:us-east-1:111122223333:backup-vault:main", "is a vault"),
        ("--backup arn:aws:dynamodb:us-east-1:111122223333:table/orders", "is a table"),
        ("--restore-job=", "is empty"),
        ("--restore-job POINT", "the id of"),
    ] {
        let options = options.replace("POINT", POINT);
        let options = Vec::from_iter(options.split(' ').map(|it| it.replace('+', " ")));
        let mut words = vec!["drill", "--endpoint", &url];
        words.extend(options.iter().map(String::as_str));
        let output = lookback(&words);
        assert!(output.status == Some(2) && output.err.contains(expected), "{options:?}: {}", output.err);
        assert!(listener.accept().is_err(), "{options:?}");
    }
}

#[test]
fn a_value_that_may_work_is_sent_after_a_warning() {
    for (options, warning) in [
        ("--table orders --at 20261231", "--at is 1970-08-23"),
        ("--backup POINT --restore-role backup", "the ARN of a role"),
        ("--backup nightly", "AWS needs an ARN"),
        ("--table orders --copy-region EU-WEST-1", "mean eu-west-1"),
        ("--table orders --region EU-WEST-1", "mean eu-west-1"),
        ("--table orders --bucket drills --bucket-owner me", "twelve digits"),
        ("--backup BACKUP --restore-role=", "without a role"),
        ("--backup BACKUP --restore-role arn:aws:iam::111122223333:role/backup", "without a role"),
        (
            "--backup BACKUP --copy arn:aws:dynamodb:eu-west-1:111122223333:table/a --copy-region us-west-2",
            "is in eu-west-1",
        ),
    ] {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let options = options.replace("POINT", POINT).replace("BACKUP", BACKUP);
        let mut command = program();
        command.args(["drill", "--endpoint", &url]).args(options.split(' '));
        let mut drill = command.stderr(Stdio::piped()).spawn().unwrap();
        while listener.accept().is_err() {
            assert_eq!(drill.try_wait().unwrap(), None, "{options}");
            std::thread::sleep(Duration::from_millis(10));
        }
        drill.kill().unwrap();
        let err = String::from_utf8(drill.wait_with_output().unwrap().stderr).unwrap();
        assert!(err.starts_with("warning: ") && err.contains(warning), "{options}: {err}");
    }
}
