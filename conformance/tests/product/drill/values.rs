//! Values and pairs of options that `lookback drill` rejects before it sends anything.

use crate::program::lookback;

const POINT: &str = "arn:aws:backup:us-east-1:111122223333:recovery-point:1";
const BACKUP: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/orders/backup/1";

#[test]
fn a_slip_is_named_before_anything_is_sent() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    // A plus sign stands for a blank within a word.
    for (options, expected) in [
        ("--table orders --at 20261231", "in 1970"),
        ("--backup POINT --copy-kms-key=", "is empty"),
        ("--backup POINT --restore-role backup", "the ARN of a role"),
        ("--backup \"POINT\"", "quotation marks"),
        ("--backup POINT+", "blank"),
        (
            "--backup arn:aws:backup:us-east-1:111122223333:backup-vault:main",
            "is a vault",
        ),
        (
            "--backup arn:aws:dynamodb:us-east-1:111122223333:table/orders",
            "is a table",
        ),
        ("--restore-job=", "is empty"),
        ("--restore-job POINT", "the id of"),
        ("--table orders --copy-region EU-WEST-1", "give eu-west-1"),
        ("--table orders --region EU-WEST-1", "give eu-west-1"),
        (
            "--table orders --bucket drills --bucket-owner me",
            "twelve digits",
        ),
        (
            "--backup BACKUP --restore-role arn:aws:iam::111122223333:role/backup",
            "without a role",
        ),
        (
            "--backup BACKUP --copy arn:aws:dynamodb:eu-west-1:111122223333:table/a --copy-region us-west-2",
            "is in eu-west-1",
        ),
    ] {
        let options = options.replace("POINT", POINT).replace("BACKUP", BACKUP);
        let options = Vec::from_iter(options.split(' ').map(|it| it.replace('+', " ")));
        let mut words = vec!["drill", "--endpoint", &url];
        words.extend(options.iter().map(String::as_str));
        let output = lookback(&words);
        assert!(
            output.status == Some(2) && output.err.contains(expected),
            "{options:?}: {}",
            output.err
        );
        assert!(listener.accept().is_err(), "{options:?}");
    }
}
