//! Fuzzes the JSON files of test cases: parsing, round trip, conversion to a script, and pattern matching.

use lookback_case_format::case::load::parse;
use lookback_check::explain;
use serde_json::Value;

pub fn check(input: &[u8]) {
    let Ok(text) = String::from_utf8(input.to_vec()) else {
        return;
    };
    let case = match parse("group/name", "name.json", &text) {
        Ok(case) => case,
        Err(error) => {
            let message = error.to_string();
            assert!(message.starts_with("name.json:"), "{message}");
            return;
        }
    };
    let written = case.source().to_string();
    let reparsed = parse("group/name", "name.json", &written).unwrap();
    assert_eq!(format!("{reparsed:?}"), format!("{case:?}"));
    explain::script(&case, None);
    let file = case.source();
    let steps = file["steps"].as_array().unwrap();
    for step in steps {
        let body = &step["expect"]["body"];
        for actual in [Some(body), Some(&step["in"]), Some(&Value::Null), None] {
            lookback_case_format::pattern::findings(body, actual);
        }
    }
}
