//! Writes a sequence, the flat list of a case's steps, as a pytest file that needs only boto3, and the file of helpers
//! that the tests of its folder share.
//!
//! | module | job |
//! | --- | --- |
//! | `body`, `writer` | the body of the test, and the state of writing it |
//! | `steps`, `calls`, `wire`, `faults` | the statements of each kind of step |
//! | `requests`, `shapes`, `delays` | the call that sends a request, and the errors after which it is repeated |
//! | `conditions`, `values`, `names`, `loops` | the expectations and values of a case as Python |
//! | `guard` | keeps the test from changing what it has not created |
//! | `helpers`, `layout` | the shared file and the imports from it, and the breaks of lines |

mod body;
mod calls;
mod conditions;
mod delays;
mod faults;
mod guard;
mod helpers;
mod layout;
mod loops;
mod names;
mod requests;
mod shapes;
mod steps;
mod values;
mod wire;
mod writer;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Corpus, links};
use lookback_runner::run::relies_on_transient_status;
use lookback_sequence::step::Step;

use crate::reproduction::Reproduction;
use body::TestBody;

pub use body::body;
pub use faults::RESTART_VARIABLE;
pub use helpers::{MODULE as HELPERS_MODULE, file_and_mark as helpers_and_mark};
pub use loops::is_one_loop;
pub use steps::needs_movable_clock;

pub const ENDPOINT_VARIABLE: &str = "DYNAMODB_ENDPOINT";
/// The fixtures of `helpers.py` that are boto3 clients. The only other one is `prefix`, with which the names of
/// resources begin.
const CLIENT_FIXTURES: [&str; 4] = ["ddb", "other_account_ddb", "other_region_ddb", "s3"];
/// The facts of a failure report that a test repeats, each with its heading there.
const FACTS_OF_DOCSTRING: [(&str, &str); 4] =
    [("expected", "Expected"), ("got", "Got"), ("seen", "Seen"), ("because", "The reference model says")];

/// `BackupArn` and `backup-arn` become `backup_arn`.
pub fn snake_case(text: &str) -> String {
    let mut spaced = String::new();
    let mut previous = ' ';
    for letter in text.chars() {
        if letter.is_ascii_uppercase() && previous.is_ascii_lowercase() {
            spaced.push(' ');
        }
        if letter.is_ascii_alphanumeric() {
            spaced.push(letter.to_ascii_lowercase());
        } else {
            spaced.push(' ');
        }
        previous = letter;
    }
    Vec::from_iter(spaced.split_whitespace()).join("_")
}

/// A pytest file with every step and assertion of a case. It is used to test this module against the built-in cases.
pub fn test_of_whole_case(case: &Case) -> Option<String> {
    let body = body(&lookback_sequence::literal::sequence(case, None)?, None);
    let paragraphs = std::slice::from_ref(&case.title);
    let runs = 1;
    Some(file(&case.id, paragraphs, &body, runs))
}

/// The `def` line of a test function, with a parameter for each fixture that its body uses. If `runs` is above 1, a
/// decorator repeats it.
fn head(name: &str, body: &TestBody, runs: u16) -> String {
    let used = helpers::identifiers(&body.text);
    let mut parameters = Vec::new();
    for fixture in CLIENT_FIXTURES {
        if used.contains(fixture) {
            parameters.push(format!("{fixture}: Client"));
        }
    }
    if used.contains("prefix") {
        parameters.push("prefix: str".to_owned());
    }
    let mut head = String::new();
    if runs > 1 {
        head += &format!("@pytest.mark.parametrize(\"run\", range({runs}))\n");
        parameters.push("run: int".to_owned());
    }
    let signature = format!("def test_{}({}) -> None:", snake_case(name), parameters.join(", "));
    head + &layout::wrapped(&signature, layout::TOP_LEVEL)
}

/// The text of a pytest file: imports, settings, and the test with `paragraphs` as its docstring.
fn file(name: &str, paragraphs: &[String], body: &TestBody, runs: u16) -> String {
    let test = head(name, body, runs) + &layout::docstring(paragraphs) + &body.text;
    let mut head = helpers::imports(&test);
    if !body.settings.is_empty() {
        head += &format!("\n{}", body.settings);
    }
    // A linter takes an imported fixture for an unused name, which the parameter then hides. Sorted imports would take
    // a line for each helper.
    format!(
        "\"\"\"A regression test that Lookback has written. Set {ENDPOINT_VARIABLE} to the URL of your emulator.\"\"\"\n\n\
         # ruff: noqa: F401, F811\n# isort: skip_file\n{head}\n\n{test}"
    )
}

impl Reproduction {
    /// The text of its pytest file. `clause` is the id of the rule of DynamoDB in `corpus` that the service breaks. It
    /// is empty if only the reference model says what is right. `origin` says what has found the failure.
    pub fn pytest(&self, name: &str, corpus: &Corpus, clause: &str, origin: &str) -> String {
        let failure_report = self.failure_report(None);
        let mut failure = format!("Failure: {}.\n", failure_report.title);
        for (label, heading) in FACTS_OF_DOCSTRING {
            if let Some(text) = failure_report.fact_of(label) {
                failure += &format!("{heading}: {}\n", self.repeatable(text));
            }
        }
        failure += &format!("Found by {origin}.");
        let mut paragraphs = vec![self.justification(corpus, clause), failure];
        paragraphs.extend(self.caveats());
        let body = body(&self.test, Some(self.finding()));
        file(name, &paragraphs, &body, self.runs)
    }

    /// The paragraph that says why the test is right: the statement of the clause `id`, and a link to its source. If
    /// the corpus has no such clause, as for an empty `id`, the paragraph appeals to the reference model instead.
    fn justification(&self, corpus: &Corpus, id: &str) -> String {
        let Some(clause) = corpus.clauses.get(id) else {
            let link = self.link(&[]);
            return format!("No documented promise is cited. Lookback's reference model passes this test.\n{link}");
        };
        let lead = if clause.strength.is_weak() { "Probable behaviour" } else { "Promise" };
        let mut text = format!("{lead} ({id}, {}): {}", clause.strength.words(), clause.statement);
        // A statement may mention other clauses by their ids. The reader of the test cannot look those up, so quote
        // them too.
        for word in clause.statement.split([' ', '.', ',', '(', ')']) {
            if let Some(cited) = corpus.clauses.get(word) {
                text += &format!(" {word}: {}", cited.statement);
            }
        }
        format!("{text}\n{}", self.link(&clause.sources))
    }

    /// A paragraph for each thing that the test needs or assumes.
    fn caveats(&self) -> Vec<String> {
        let mut paragraphs = Vec::new();
        if self.sequence.any(Step::is_statement) {
            let caveat = "It needs PartiQL, and is skipped on a service without that, \
                such as Lookback's reference server.";
            paragraphs.push(caveat.to_owned());
        }
        if self.sequence.restart_count() > 0 {
            paragraphs.push(format!(
                "It restarts the emulator by the shell command in {RESTART_VARIABLE}, which has to send it the signal $SIGNAL, wait for \
                 its end, and start it again on the same data."
            ));
        }
        if self.is_flaky {
            paragraphs.push("The failure is flaky, so the test runs several times.".to_owned());
        }
        let program = self.sequence.program(None);
        if program.is_some_and(|it| relies_on_transient_status(&it.steps)) {
            paragraphs
                .push("It relies on a short-lived status, such as CREATING, lasting until its last call.".to_owned());
        }
        paragraphs
    }

    /// The URL of the first AWS documentation page among a clause's sources, or else of the page about the last
    /// operation. Empty if there is neither.
    fn link(&self, sources: &[String]) -> String {
        let mut sources = sources.to_vec();
        if let Some(operation) = self.sequence.iter().rev().find_map(|it| it.operation()) {
            // This is how a clause cites the API reference of an operation.
            sources.push(format!("DOC {operation}"));
        }
        let mut urls = sources.iter().filter_map(|source| links::source_url(source));
        let is_of_aws = |url: &String| url.contains("docs.aws.amazon.com") || url.contains("/awsdocs/");
        urls.find(is_of_aws).unwrap_or_default()
    }
}
