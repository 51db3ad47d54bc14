//! The command's own clock, and its patience.

use super::*;

fn without_library(folder: &TempDir, options: &str, code: &str) -> CommandOutput {
    run_to_end(rehearse(folder, options).args(["env", "-u", "LD_PRELOAD"]).args(python(code)))
}

fn recovering_table() -> String {
    format!(
        "{CREATE_ORDERS}call_when_ready('UpdateContinuousBackups', TableName='orders', PointInTimeRecoverySpecification=dict(PointInTimeRecoveryEnabled=True))\n"
    )
}

#[test]
fn only_a_time_from_this_machine_gets_the_hint_about_its_clock() {
    let code = "key = dict(AttributeName='k')
db.call('CreateTable', TableName='orders', BillingMode='PAY_PER_REQUEST', KeySchema=[dict(key, KeyType='HASH')], AttributeDefinitions=[dict(key, AttributeType='S')])
db.call('DescribeTable', TableName='orders')
for _ in range(4): db.call('DescribeContinuousBackups', TableName='orders')
db.call('UpdateContinuousBackups', TableName='orders', PointInTimeRecoverySpecification=dict(PointInTimeRecoveryEnabled=True))
window = db.call('DescribeContinuousBackups', TableName='orders')['ContinuousBackupsDescription']['PointInTimeRecoveryDescription']
db.call('RestoreTableToPointInTime', SourceTableName='orders', TargetTableName='back', RestoreDateTime=INSTANT)
sys.exit(1)";
    for (instant, has_hint) in [("time.time()", true), ("window['LatestRestorableDateTime']", false)] {
        let folder = tempdir().unwrap();
        let output = without_library(&folder, "--seeds 1", &code.replace("INSTANT", instant));
        assert_output(&output, 3, "fails without faults");
        assert_eq!(output.out.contains("this machine's clock"), has_hint, "{}", output.out);
    }
}

#[test]
fn long_sleeps_in_a_row_are_skipped() {
    let code = "import os
db.call('ListTables')
before = advance_clock(0)
time.sleep(86400); time.sleep(3600); os.system('sleep 7200')
assert advance_clock(0) >= before + 97199";
    let output = run_to_end(&mut rehearse_python(&tempdir().unwrap(), "--seeds 1", code));
    assert_output(&output, 0, "PASS");
}

#[test]
fn a_restore_time_from_the_commands_clock_is_right() {
    // A second on either side is all that AWS asks for.
    let code = recovering_table()
        + "db.call('PutItem', TableName='orders', Item=dict(k=dict(S='kept')))
time.sleep(1)
before = time.time()
db.call('ListTables')
time.sleep(1)
db.call('DeleteItem', TableName='orders', Key=dict(k=dict(S='kept')))
time.sleep(900)
create('RestoreTableToPointInTime', 'copy', SourceTableName='orders', TargetTableName='copy', RestoreDateTime=before)
assert 'Item' in db.call('GetItem', TableName='copy', Key=dict(k=dict(S='kept')), ConsistentRead=True)";
    let output = run_to_end(&mut rehearse_python(&tempdir().unwrap(), "--seeds 6", &code));
    assert_output(&output, 0, "PASS  6 seeds");
}

#[test]
fn a_failure_of_a_clock_that_cannot_follow_is_not_judged() {
    // A slow restore leaves this machine's clock far behind.
    let code = recovering_table()
        + "create('RestoreTableToPointInTime', 'copy', SourceTableName='orders', TargetTableName='copy', UseLatestRestorableTime=True)
db.call('ListBackups', TimeRangeLowerBound=time.time() - 3600)
assert db.call('CreateBackup', TableName='orders', BackupName='late')['BackupDetails']['BackupCreationDateTime'] < time.time() + 60";
    let options = "--seeds 4 --without lose_request,lose_answer,throttle,server_error,short_page,long_waits";
    let output = without_library(&tempdir().unwrap(), options, &code);
    assert_output(&output, 3, "the command's clock does not follow the server's");
    let output = run_to_end(&mut rehearse_python(&tempdir().unwrap(), options, &code));
    assert_output(&output, 0, "PASS");
}

#[test]
fn an_impatient_runbook_fails_or_is_said_to_be_untried() {
    let (gives_up, timer) = ("(long_waits)", "not tried a timer, as of `timeout` or `alarm`");
    for (prefix, before, polls_max, status, text) in [
        ("", "", 25, 1, gives_up),
        // On a slow machine these polls seem to sleep in real time, which changes the rest of the line.
        ("", "[status() for _ in range(12)]", 25, 0, "not tried long_waits: the command "),
        ("", "signal.alarm(500)", 10_000, 0, timer),
        ("", "signal.setitimer(signal.ITIMER_REAL, 500)", 10_000, 0, timer),
        ("timeout 500", "", 10_000, 0, timer),
        ("timeout 1d", "signal.alarm(500); signal.alarm(0)", 10_000, 0, "PASS"),
    ] {
        let code = format!(
            "{}import signal
status = lambda: db.call('DescribeTable', TableName='copy')['Table']['TableStatus']
db.call('RestoreTableToPointInTime', SourceTableName='orders', TargetTableName='copy', UseLatestRestorableTime=True)
{before}
assert any(status() == 'ACTIVE' or time.sleep(20) for _ in range({polls_max}))",
            recovering_table()
        );
        let folder = tempdir().unwrap();
        let scenario = json!({"version": 2, "seed": 1, "choices": ["long_waits"], "faults": []});
        std::fs::write(folder.path().join("found.json"), scenario.to_string()).unwrap();
        let mut command = rehearse(&folder, "--replay found.json");
        let output = run_to_end(command.args(prefix.split_whitespace()).args(python(&code)));
        assert_output(&output, status, text);
        assert_eq!(output.out.contains("not tried"), text.starts_with("not tried"), "{}", output.out);
    }
}

#[test]
fn a_script_has_to_wait_for_each_new_index() {
    let code = CREATE_ORDERS.to_owned()
        + "def wait():
    while not READY(db.call('DescribeTable', TableName='orders')['Table']): time.sleep(20)
def update(**request):
    for attempt in range(ATTEMPTS):
        try: return db.call('UpdateTable', **request)
        except Exception as error: last = error
    raise last
wait()
for name in ('one', 'two'):
    key = dict(AttributeName=name)
    index = dict(IndexName=name, KeySchema=[dict(key, KeyType='HASH')], Projection=dict(ProjectionType='ALL'))
    update(TableName='orders', AttributeDefinitions=[dict(key, AttributeType='S')], GlobalSecondaryIndexUpdates=[dict(Create=index)])
    wait()";
    let options = "--seeds 4 --without lose_request,lose_answer,throttle,server_error,visibility";
    let of_table = "(lambda it: it['TableStatus'] == 'ACTIVE')";
    // An SDK makes a few attempts by itself, and a script that makes many has waited.
    for (ready, attempts, status, text) in [
        (of_table, "3", 1, "(update_time)"),
        (of_table, "50", 0, "PASS"),
        ("(lambda it: \"ING'\" not in str(it))", "1", 0, "PASS"),
    ] {
        let (folder, code) = (tempdir().unwrap(), code.replace("READY", ready));
        let mut command = rehearse_python(&folder, options, &code.replace("ATTEMPTS", attempts));
        assert_output(&run_to_end(&mut command), status, text);
    }
}
