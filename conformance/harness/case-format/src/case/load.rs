//! Parses and validates case files.

use lookback_files::limits::{CASE_FILE, Exceeded, NESTING, too_deep_at};
use lookback_findings::json::Json;
use serde_json::Value;
use serde_json::error::Category;

use super::error::CaseError;
use super::locate::{JsonSpans, has_duplicates};
use super::walk::Problem;
use super::{Case, check, datasets, expressions, fields, fixed, generated};

/// The version of the format of case files.
pub const VERSION: u32 = 1;

/// Reads and checks the case `id` from the text of its file.
///
/// # Errors
/// The first problem, with its position in the file. A file with several `datasets` needs [`parse_all`].
pub fn parse(id: &str, file: &str, text: &str) -> Result<Case, Box<CaseError>> {
    let [case] = <[Case; 1]>::try_from(parse_all(id, file, text)?).map_err(|_| {
        let problem = Problem::new(
            "/datasets",
            "this file stands for several cases",
            "read it with `parse_all`, or list one dataset",
        );
        Box::new(CaseError::at_pointer(file, text, &problem))
    })?;
    Ok(case)
}

/// Reads and checks the cases of a file: the case `id`, or `<id>-<kind>` for each of its `datasets`.
///
/// # Errors
/// The first problem, with its position in the file.
pub fn parse_all(id: &str, file: &str, text: &str) -> Result<Vec<Case>, Box<CaseError>> {
    read(id, file, text, Validation::Full, &|_| true)
}

/// How much of a case file is checked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Validation {
    Full,
    /// Only that it deserializes, which takes about half the time.
    Types,
}

/// Reads the cases of a file whose id is wanted.
pub fn read(
    id: &str,
    file: &str,
    text: &str,
    validation: Validation,
    is_wanted: &dyn Fn(&str) -> bool,
) -> Result<Vec<Case>, Box<CaseError>> {
    let to_case_error = |problem: Problem| Box::new(CaseError::at_pointer(file, text, &problem));
    if let Err(exceeded) = CASE_FILE.check(text.len()) {
        return Err(Box::new(CaseError::beyond_limit(file, "", 0, exceeded)));
    }
    let mut value: Value = lookback_files::read(text, VERSION).map_err(|error| match error.classify() {
        Category::Data if let Some(offset) = too_deep_at(text.as_bytes()) => {
            let exceeded = Exceeded::Limit(NESTING);
            Box::new(CaseError::beyond_limit(file, text, offset, exceeded))
        }
        // Any JSON fits `Value`, so another data error can only concern the version.
        Category::Data => to_case_error(Problem::new(
            "/version",
            error.to_string(),
            "`version` is that of the format, not of the case",
        )),
        _ => Box::new(CaseError::not_json(file, text, &error)),
    })?;
    if validation == Validation::Full
        && has_duplicates(text, &value)
        && let Some(pointer) = JsonSpans::of(text).duplicates.first()
    {
        return Err(to_case_error(Problem::new(
            pointer,
            "this field is written twice in one object",
            "keep one; to send a body with a doubled field, write it as text in raw.body",
        )));
    }
    value.unset("version");
    let expanded = expand(value).map_err(to_case_error)?;
    expanded
        .into_iter()
        .filter(|(suffix, _)| is_wanted(&format!("{id}{suffix}")))
        .map(|(suffix, value)| validated_case(format!("{id}{suffix}"), value, validation).map_err(to_case_error))
        .collect()
}

/// The cases that a file stands for, each with the suffix of its id.
fn expand(mut file: Value) -> Result<Vec<(String, Value)>, Problem> {
    if let Value::Object(fields) = &mut file {
        if let Some(name) = fields.remove(fixed::FIELD) {
            return Ok(vec![(String::new(), fixed::expand(&name, fields)?)]);
        }
        if let Some(kind) = fields.remove(expressions::FIELD) {
            return expressions::expand(&kind, fields);
        }
        if let Some(listed) = fields.remove(datasets::FIELD) {
            return datasets::expand(&listed, &file);
        }
    }
    generated::history::expand(&mut file)?;
    Ok(vec![(String::new(), file)])
}

/// Validates a case that Lookback has built in memory. The JSON must need no expansion.
pub fn of_file(id: &str, file: Value) -> Result<Case, Problem> {
    validated_case(id.to_owned(), file, Validation::Full)
}

fn validated_case(id: String, value: Value, validation: Validation) -> Result<Case, Problem> {
    let case = fields::case_of(id, value)?;
    if validation == Validation::Types {
        return Ok(case);
    }
    match check::problems(&case).into_iter().next() {
        Some(problem) => Err(problem),
        None => Ok(case),
    }
}

#[cfg(test)]
mod tests {
    use super::parse;

    fn error(text: &str) -> String {
        parse("g/n", "g/n.json", text).unwrap_err().to_string()
    }

    /// The first two lines of a case file, up to its first step.
    const FILE_START: &str = "{\"title\": \"t\", \"clauses\": [\"WIRE-001\"],\n\"steps\": [\n";

    #[test]
    fn the_example_in_the_documentation_parses() {
        let document = include_str!("../../../../../docs/cases.md");
        let example = document.split("```json\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
        let case = parse("backup-create/creating", "x.json", example).unwrap();
        assert_eq!(case.clause(), "BACKUP-CREATE-003");
        assert_eq!(case.steps.len(), 2);
    }

    #[test]
    fn a_null_in_place_of_a_time_says_what_is_expected() {
        let message = error(&format!(r#"{FILE_START}{{"wait_s": null}}]}}"#));
        assert!(message.contains("expected a number or a binding"), "{message}");
    }

    #[test]
    fn a_wrong_step_is_reported_with_its_position() {
        for (first_line, second_line, start) in [
            (r#"{"call": "ListTables"},"#, r#"  {"cal": "ListTables"}"#, "4:3: this step has no verb"),
            (r#"{"call": "ListTables","#, r#" "expect": {"bodyy": 1} }"#, "4:22: unknown field `bodyy`"),
            (r#"{"call": "CreateBakcup"}"#, "", "3:10: there is no operation CreateBakcup"),
            (r#"{"call":"#, "nope }", "4:"),
            (r#"{"call": "ListTables","#, r#" "expect": {"status": "400"}}"#, "4:23: this is not an HTTP status"),
            (r#"{"call": "DescribeBackup","#, r#""in": {"BackupArn": "${arn}"}}"#, "4:21: nothing binds ${arn}"),
        ] {
            let error = error(&format!("{FILE_START}{first_line}\n{second_line}]}}"));
            assert!(error.starts_with(&format!("g/n.json:{start}")), "{error}");
        }
    }

    #[test]
    fn a_newer_format_version_gets_its_own_error() {
        let text = format!("{FILE_START}{{\"call\": \"ListTables\"}}],\n \"version\": 2}}");
        let error = error(&text);
        assert!(
            error.starts_with("g/n.json:4:13: this file has version 2 of its format")
                && error.contains("newer release"),
            "{error}"
        );
        let text = text.replace("\"version\": 2", "\"version\": 1");
        assert_eq!(parse("g/n", "g/n.json", &text).unwrap().steps.len(), 1);
    }

    #[test]
    fn a_duplicate_field_is_rejected() {
        let text = format!("{FILE_START}{{\"call\": \"ListTables\", \"call\": \"ListTables\"}}]}}");
        assert!(error(&text).contains("written twice"));
    }

    #[test]
    fn a_raw_body_may_end_in_an_unclosed_placeholder() {
        let call = r#"{"call": "ListTables", "raw": {"body": "{\"Limit\": \"${t"}}]}"#;
        let case = parse("g/n", "g/n.json", &format!("{FILE_START}{call}")).unwrap();
        assert_eq!(case.steps.len(), 1);
    }
}
