//! Commands with several tests, and a script for each fault and choice.

use super::*;

fn replay(folder: &TempDir, scenario: &Value, command: &[String]) -> CommandOutput {
    std::fs::write(folder.path().join("found.json"), scenario.to_string()).unwrap();
    run_to_end(rehearse(folder, "--replay found.json").args(command))
}

/// The first cells of the table that follows this header in a page.
fn listed(page: &'static str, header: &str) -> Vec<&'static str> {
    let rows = page.split_once(header).unwrap().1.lines().skip(2);
    let rows = rows.take_while(|it| it.starts_with('|'));
    rows.map(|it| it.split('`').nth(1).unwrap()).collect()
}

#[test]
fn every_fault_and_choice_fails_a_script_that_works_without_it() {
    let faults = listed(include_str!("../../../../docs/server.md"), "| `kind` | what happens |");
    let choices = listed(include_str!("../../../../corpus/choices.md"), "| name | in a report |");
    assert!(faults.contains(&"stale_read") && choices.contains(&"long_waits"));
    let folder = tempdir().unwrap();
    // No seed draws a delay.
    for name in faults.iter().chain(&choices).filter(|it| **it != "delay") {
        let operation = match *name {
            "lose_answer" => "CreateTable",
            "unprocessed" => "BatchWriteItem",
            "short_page" | "stale_read" => "Scan",
            "access_denied" => "ExportTableToPointInTime",
            "fail_job" => "StartBackupJob",
            _ => "ListTables",
        };
        let (choices, faults) = match choices.contains(name) {
            true => (json!([name]), json!([])),
            false => (json!([]), json!([{"operation": operation, "nth": 1, "kind": name}])),
        };
        let script = format!("{RUNBOOK_FOLDER}/naive.py");
        let command = [PYTHON.as_str(), "-BS", &script, name].map(str::to_owned);
        let run = |seed, choices: &Value, faults: &Value| {
            let scenario = json!({"version": 2, "seed": seed, "choices": choices, "faults": faults});
            replay(&folder, &scenario, &command)
        };
        let seed = (1..=10).find(|seed| run(*seed, &choices, &faults).status == Some(1));
        let seed = seed.unwrap_or_else(|| panic!("{name} fails no seed"));
        let output = run(seed, &json!([]), &json!([]));
        assert_eq!(output.status, Some(0), "{name}: {}{}", output.out, output.err);
    }
}

#[test]
fn some_seed_fails_a_reader_that_starts_at_the_first_data_file() {
    let script = format!("{RUNBOOK_FOLDER}/naive.py");
    let command = [PYTHON.as_str(), "-BS", &script, "export_stages"];
    let faults = "lose_request,lose_answer,throttle,server_error,short_page,unprocessed,access_denied";
    let options = format!("--seeds 12 --without {faults}");
    let output = run_to_end(rehearse(&tempdir().unwrap(), &options).args(command));
    assert_output(&output, 1, "(export_stages)");
}

#[test]
fn a_failure_of_version_1_keeps_its_clock_and_its_one_server() {
    let folder = tempdir().unwrap();
    let script = format!("{RUNBOOK_FOLDER}/naive.py");
    let command = [PYTHON.as_str(), "-BS", &script, "backups_enabling"].map(str::to_owned);
    let scenario = json!({"version": 1, "seed": 1, "choices": ["backups_enabling"], "faults": []});
    assert_output(&replay(&folder, &scenario, &command), 0, "PASS");
    let fault = json!({"operation": "ListTables", "nth": 2, "kind": "throttle"});
    let scenario = json!({"version": 1, "seed": 1, "choices": [], "faults": [fault]});
    let code = format!("{TESTS}    assert isinstance(db.attempt('ListTables', {{}}), dict), name");
    assert_output(&replay(&folder, &scenario, &python(&code)), 1, "AssertionError: second");
}

/// Python that asks for a server for each of two tests, as the fixtures do. The body of its loop follows.
const TESTS: &str = "import transport
rehearsal = transport.PORT
for name in ('first', 'second'):
    transport.PORT = rehearsal
    endpoint = json.loads(exchange('POST /_lookback/server', {}, json.dumps(dict(test=name)).encode())[1])['endpoint']
    transport.PORT = endpoint.rpartition(':')[2] if endpoint else rehearsal
";

#[test]
fn each_test_has_an_empty_server_and_faults_of_its_own() {
    let code = format!(
        "{TESTS}    for _ in range(4): assert db.attempt('ListTables', {{}})['TableNames'] == []
    key = dict(AttributeName='k')
    db.call('CreateTable', TableName='orders', BillingMode='PAY_PER_REQUEST', KeySchema=[dict(key, KeyType='HASH')], AttributeDefinitions=[dict(key, AttributeType='S')])
    exchange('POST /_lookback/faults/start', {{}}, b'')
    assert name == 'first' or isinstance(db.attempt('DescribeLimits', {{}}), dict)
    exchange('DELETE /_lookback/server', {{}}, b'')"
    );
    let folder = tempdir().unwrap();
    for options in ["--save found.json", "--replay found.json"] {
        let output = run_to_end(&mut rehearse_python(&folder, options, &code));
        assert_output(&output, 1, "the 1st DescribeLimits");
        assert_output(&output, 1, ", in second\n");
    }
}

#[test]
fn a_second_set_up_gets_no_faults() {
    for (mark, is_all_tried) in [("exchange('POST /_lookback/faults/stop', {}, b'')", true), ("pass", false)] {
        let code = format!(
            "for test in range(2):
    {mark}
    for limit in range(1, 5): assert 'TableNames' in db.attempt('ListTables', dict(Limit=10 * test + limit))
    exchange('POST /_lookback/faults/start', {{}}, b'')
    db.call('DescribeLimits')"
        );
        let output = run_to_end(&mut rehearse_python(&tempdir().unwrap(), "--seeds 10", &code));
        assert_output(&output, 0, "PASS");
        assert!(!output.out.contains(" 0 faults"), "{}", output.out);
        assert_eq!(output.out.contains("not tried faults before"), !is_all_tried);
    }
}
