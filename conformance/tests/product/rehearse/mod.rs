//! `lookback rehearse` on the example in `tests/clients/runbook`, and on commands with inconclusive results. Needs
//! `python3`.

mod aws_backup;
mod suites;
#[cfg(target_os = "linux")]
mod time;

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};

use crate::guarded::Guarded;
use crate::program::{CommandOutput, program, run_to_end};

const RUNBOOK_FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients/runbook");

/// The path of the real Python binary. Starting it through a version manager's shim would take longer than a run.
pub static PYTHON: LazyLock<String> =
    LazyLock::new(|| run_to_end(Command::new("python3").args(["-c", "import sys; print(sys.executable, end='')"])).out);

/// A `lookback rehearse OPTIONS --` command that runs in `folder`. The caller appends the command to rehearse.
fn rehearse(folder: &TempDir, options: &str) -> Command {
    let mut command = program();
    command
        .current_dir(folder)
        .env("PYTHONPATH", RUNBOOK_FOLDER)
        .env("TZ", "UTC")
        .arg("rehearse")
        .args(options.split_whitespace())
        .arg("--");
    command
}

/// Rehearses the example recovery script. `mistake` names a deliberate bug to enable in it.
fn rehearse_example(folder: &TempDir, options: &str, mistake: Option<&str>) -> CommandOutput {
    run_to_end(
        rehearse(folder, options)
            .args([PYTHON.as_str(), "-BS", &format!("{RUNBOOK_FOLDER}/restore_orders.py")])
            .args(mistake),
    )
}

/// A command that rehearses the Python `code`, in which `db` is a DynamoDB client.
fn rehearse_python(folder: &TempDir, options: &str, code: &str) -> Command {
    let mut command = rehearse(folder, options);
    command.args(python(code));
    command
}

fn python(code: &str) -> [String; 3] {
    let imports = "import sys, time\nfrom transport import *\ndb = Client('dynamodb', use_boto3=False)";
    [PYTHON.clone(), "-BSc".to_owned(), format!("{imports}\n{code}")]
}

#[track_caller]
fn assert_output(output: &CommandOutput, status: i32, text: &str) {
    let all = format!("{}{}", output.out, output.err);
    assert!(output.status == Some(status) && all.contains(text), "{:?}\n{all}", output.status);
}

/// The failing scenario that `--save found.json` wrote: its seed, faults and model behaviours.
fn saved_scenario(folder: &TempDir) -> Value {
    serde_json::from_slice(&std::fs::read(folder.path().join("found.json")).unwrap()).unwrap()
}

#[test]
fn each_injected_script_bug_is_shrunk_to_one_cause_and_replayed() {
    // Each `mistake` is a bug in the example script: it ignores UnprocessedItems, fails when a retried restore finds
    // its own table, backs up right after writing, assumes a five-minute restore lag, takes its own lock for a foreign
    // one, reads one page of a Scan, or does not look at an export's status.
    for (mistake, cause) in [
        ("ignore-unprocessed", "BatchWriteItem returned UnprocessedItems"),
        ("repeat-restore", "the answer to the 1st RestoreTableToPointInTime was lost"),
        ("trust-last-minute", "(backup_cut)"),
        ("assume-lag", "(restorable_lag)"),
        ("disown-lock", "the answer to the 1st PutObject was lost"),
        ("one-page", "Scan returned a short page"),
        ("trust-export", "ended FAILED with S3AccessDenied"),
    ] {
        let folder = tempdir().unwrap();
        assert_output(&rehearse_example(&folder, "--save found.json", Some(mistake)), 1, cause);
        assert_eq!(saved_scenario(&folder)["description"].as_array().unwrap().len(), 1, "{mistake}");
        assert_output(&rehearse_example(&folder, "--replay found.json", Some(mistake)), 1, cause);
        if mistake == "repeat-restore" {
            assert_output(&rehearse_example(&folder, "--replay found.json", None), 0, "PASS");
        }
    }
}

#[test]
fn the_correct_runbook_passes() {
    assert_output(&rehearse_example(&tempdir().unwrap(), "--seeds 3 --jobs 2", None), 0, "PASS  3 seeds");
}

#[test]
fn serve_replays_the_faults_and_model_behaviour_of_a_saved_scenario() {
    let fault = json!({"operation": "PutObject", "nth": 1, "kind": "lose_answer"});
    let folder = tempdir().unwrap();
    let file = folder.path().join("found.json");
    std::fs::write(&file, json!({"seed": 1, "choices": ["backup_cut"], "faults": [fault]}).to_string()).unwrap();
    for (mistake, status, text) in
        [(Some("disown-lock"), 1, "holds the lock"), (Some("trust-last-minute"), 1, "backup: "), (None, 0, "")]
    {
        let mut server =
            Guarded::spawn(program().args(["serve", "--port", "0", "--replay"]).arg(&file).stdout(Stdio::piped()));
        let banner = BufReader::new(server.child().stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let mut client = Command::new(PYTHON.as_str());
        client.current_dir(RUNBOOK_FOLDER).args(["-BS", "restore_orders.py"]).args(mistake);
        client.env("AWS_ACCESS_KEY_ID", "dummy").env("LOOKBACK_REHEARSAL_ENDPOINT", banner.rsplit(' ').next().unwrap());
        assert_output(&run_to_end(&mut client), status, text);
    }
}

#[test]
fn inconclusive_commands_exit_with_3() {
    // Sets `run` to the number of earlier runs, by leaving one file behind in each.
    let count_runs = "run = len(os.listdir())\nopen(str(run), 'w')\n";
    for (code, text) in [
        ("advance_clock(1)", "without calling the server"),
        ("run or db.call('ListTables')", "without calling the server"),
        (
            "exchange('POST /', {'X-Amz-Target': 'DynamoDB_20120810.ListTables'}, b'{}')",
            "last call ListTables: MissingAuthenticationToken",
        ),
        ("sys.exit('broken')", "must create its own tables"),
        ("db.call('ListTables'); sys.exit(run == 0)", "is flaky"),
        ("db.call('ListTables'); sys.exit(run == 2)", "is flaky"),
        ("db.call('ListTables'); sys.exit(run > 0)", "is flaky"),
    ] {
        let folder = tempdir().unwrap();
        assert_output(&run_to_end(&mut rehearse_python(&folder, "", &format!("{count_runs}{code}"))), 3, text);
    }
}

/// Python that creates the table `orders` and waits for it, under any choices.
const CREATE_ORDERS: &str = "from restore_orders import create, call_when_ready
key = dict(AttributeName='k')
create('CreateTable', 'orders', TableName='orders', BillingMode='PAY_PER_REQUEST', KeySchema=[dict(key, KeyType='HASH')], AttributeDefinitions=[dict(key, AttributeType='S')])
";

#[test]
fn a_failure_without_faults_shows_its_own_cause() {
    let code = format!("{CREATE_ORDERS}db.call('PutItem', TableName='orders', Item={{}})");
    let output = run_to_end(&mut rehearse_python(&tempdir().unwrap(), "", &code));
    assert_output(&output, 3, "last call PutItem: ValidationException: ");
    assert!(!output.out.contains("hint"), "{}", output.out);
}

#[test]
fn faults_start_where_the_command_says() {
    // The set-up's single attempts would not survive any fault.
    let code = "for _ in range(4): assert 'TableNames' in db.attempt('ListTables', {})
exchange('POST /_lookback/faults/start', {}, b'')
assert isinstance(db.attempt('DescribeLimits', {}), dict)";
    let output = run_to_end(&mut rehearse_python(&tempdir().unwrap(), "", code));
    assert_output(&output, 1, "the 1st DescribeLimits");
}

#[cfg(target_os = "linux")]
#[test]
fn a_waiter_that_gives_up_early_is_found_and_a_patient_one_passes() {
    let code = |is_over: &str| {
        format!(
            "{CREATE_ORDERS}call_when_ready('UpdateContinuousBackups', TableName='orders', PointInTimeRecoverySpecification=dict(PointInTimeRecoveryEnabled=True))
exchange('POST /_lookback/faults/start', {{}}, b'')
db.call('RestoreTableToPointInTime', SourceTableName='orders', TargetTableName='copy', UseLatestRestorableTime=True)
polls, wall, monotonic = 0, time.time(), time.monotonic()
while db.call('DescribeTable', TableName='copy')['Table']['TableStatus'] != 'ACTIVE':
    polls += 1
    assert not {is_over}
    time.sleep(20)
# A timed wait still takes its own time, although both clocks are ahead.
assert not __import__('threading').Event().wait(0.01)"
        )
    };
    let options = "--seeds 4 --without RestoreTableToPointInTime,DescribeTable";
    for (is_over, status, text) in [
        ("polls > 25", 1, "(long_waits)"),
        ("time.time() > wall + 900", 1, "(long_waits)"),
        ("time.monotonic() > monotonic + 900", 1, "(long_waits)"),
        ("time.monotonic() > monotonic + 4000", 0, "PASS  4 seeds"),
    ] {
        let folder = tempdir().unwrap();
        let output = run_to_end(&mut rehearse_python(&folder, options, &code(is_over)));
        assert_output(&output, status, text);
        assert!(!output.out.contains("not tried"), "{}", output.out);
    }
}

#[test]
fn a_replay_that_never_triggers_its_fault_is_inconclusive() {
    let folder = tempdir().unwrap();
    let file = json!({"seed": 1, "choices": [], "faults": [{"operation": "ListTables", "nth": 2, "kind": "throttle"}]});
    std::fs::write(folder.path().join("found.json"), file.to_string()).unwrap();
    let output = run_to_end(&mut rehearse_python(&folder, "--replay found.json", "db.call('ListTables')"));
    assert_output(&output, 3, "not tried the 2nd ListTables was throttled");
}

#[test]
fn another_failure_of_the_same_seed_gets_its_own_file() {
    let folder = tempdir().unwrap();
    let earlier = json!({"seed": 2, "choices": ["expiry"], "faults": []}).to_string();
    std::fs::write(folder.path().join("rehearsal-2.json"), &earlier).unwrap();
    for _ in 0..2 {
        let output = rehearse_example(&folder, "--from 2 --seeds 1", Some("ignore-unprocessed"));
        assert_output(&output, 1, "--replay rehearsal-2-2.json");
    }
    let kept = std::fs::read_to_string(folder.path().join("rehearsal-2.json"));
    assert_eq!(kept.unwrap(), earlier);
}

#[test]
fn a_sleep_advances_the_server_clock() {
    let folder = tempdir().unwrap();
    let code = "db.call('ListTables'); before = advance_clock(0); time.sleep(1); assert advance_clock(0) >= before + 1";
    assert_output(&run_to_end(&mut rehearse_python(&folder, "--seeds 1", code)), 0, "PASS");
}

#[test]
fn the_shells_credentials_and_endpoints_do_not_reach_the_command() {
    let folder = tempdir().unwrap();
    let code = "db.call('ListTables'); env = os.environ
assert 'of-the-shell' not in env.values() and env['AWS_MAX_ATTEMPTS'] == '5'
assert env['AWS_ENDPOINT_URL'] == env['AWS_ENDPOINT_URL_S3'] == env['LOOKBACK_REHEARSAL_ENDPOINT']
assert env['AWS_CONFIG_FILE'] == env['AWS_SHARED_CREDENTIALS_FILE'] == env['BOTO_CONFIG'] == os.devnull";
    let mut command = rehearse_python(&folder, "--seeds 1", code);
    for name in ["PROFILE", "SECRET_ACCESS_KEY", "SESSION_TOKEN", "WEB_IDENTITY_TOKEN_FILE", "ENDPOINT_URL_SQS"] {
        command.env(format!("AWS_{name}"), "of-the-shell");
    }
    assert_output(&run_to_end(command.env("AWS_MAX_ATTEMPTS", "5")), 0, "PASS");
}

#[test]
fn a_hanging_command_is_stopped_with_its_children() {
    let folder = tempdir().unwrap();
    std::fs::write(folder.path().join("plain.json"), r#"{"seed":1,"choices":[],"faults":[]}"#).unwrap();
    // In a replay the child inherits the pipe, which the test reads to its end.
    let hang = "trap '' TERM; (sleep 600; echo survived) & timeout 900 sh -c 'sleep 600; echo survived' & wait";
    let output = run_to_end(rehearse(&folder, "--timeout 1 --replay plain.json").args(["sh", "-c", hang]));
    assert_output(&output, 1, "did not end within 1 s");
    assert!(!output.out.contains("survived"));
}

#[test]
fn an_interrupt_keeps_the_failure_that_is_being_shrunk() {
    let folder = tempdir().unwrap();
    // Run 0, without faults, passes. Runs 1 and 2 fail, and run 3 hangs while that failure is being shrunk.
    let code = "db.call('ListTables'); run = len(os.listdir()); open(str(run), 'w'); run < 3 or __import__('signal').pause(); sys.exit(run > 0)";
    let mut process = Guarded::spawn(rehearse_python(&folder, "--save found.json", code).stdout(Stdio::piped()));
    while !folder.path().join("3").exists() && process.child().try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(20));
    }
    process.interrupt();
    assert_output(&process.output().into(), 130, "rehearse --replay found.json");
    assert_eq!(saved_scenario(&folder)["seed"], 1);
}

#[test]
fn bad_options_say_what_to_do() {
    let folder = tempdir().unwrap();
    for (options, command, text) in [
        ("", None, "add it after `--`"),
        ("", Some("python3 missing.py"), "separate words"),
        ("--seeds 0", Some("true"), "--seeds"),
        ("--from 18446744073709551615", Some("true"), "lower --from"),
        ("--without CreateTabel", Some("true"), "such as CreateTable"),
        ("--replay missing.json", Some("true"), "cannot replay missing.json"),
    ] {
        assert_output(&run_to_end(rehearse(&folder, options).args(command)), 2, text);
    }
}

#[test]
fn local_time_taken_for_utc_fails_and_the_zone_is_named() {
    let folder = tempdir().unwrap();
    let run = |options, to_seconds| {
        let code = format!("import calendar\ndb.call('ListTables')\nassert {to_seconds}(time.gmtime(1e9)) == 1e9");
        run_to_end(&mut rehearse_python(&folder, options, &code))
    };
    assert_output(&run("--seeds 8 --save found.json", "time.mktime"), 1, "(time_zone): TZ=");
    assert_eq!(saved_scenario(&folder)["choices"], json!(["time_zone"]));
    assert_output(&run("--replay found.json", "time.mktime"), 1, "(time_zone): TZ=");
    assert_output(&run("--seeds 8", "calendar.timegm"), 0, "PASS");
    assert_output(&run("--seeds 8 --without time_zone", "time.mktime"), 0, "PASS");
    // A file without the choice keeps the user's zone, whatever its seed would draw.
    let mut earlier = saved_scenario(&folder);
    earlier["choices"] = json!([]);
    std::fs::write(folder.path().join("earlier.json"), earlier.to_string()).unwrap();
    assert_output(&run("--replay earlier.json", "time.mktime"), 0, "PASS");
}

#[test]
fn the_hint_about_profiles_is_also_given_after_a_table_was_created() {
    let code = "db.call('CreateTable', TableName='orders', BillingMode='PAY_PER_REQUEST', \
        KeySchema=[{'AttributeName': 'id', 'KeyType': 'HASH'}], \
        AttributeDefinitions=[{'AttributeName': 'id', 'AttributeType': 'S'}])\nsys.exit('ProfileNotFound')";
    let output = run_to_end(&mut rehearse_python(&tempdir().unwrap(), "", code));
    assert_output(&output, 3, "no AWS profiles");
    assert!(!output.out.contains("its own tables"), "{}", output.out);
}
