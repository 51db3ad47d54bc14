//! Writes a sequence as a pytest file that needs only boto3: the test first, and then the helpers that it uses.

mod calls;
mod conditions;
mod delays;
mod faults;
mod guard;
mod helpers;
mod layout;
mod loops;
mod requests;
mod shapes;
mod steps;
mod values;

use lookback_cases::case::Case;
use lookback_cases::corpus::{Corpus, links};
use lookback_cases::run::relies_on_transient_status;

use crate::reproduction::Reproduction;

pub use faults::RESTART_VARIABLE;
pub use loops::is_one_loop;
pub use steps::{body, needs_movable_clock};

pub const ENDPOINT_VARIABLE: &str = "DYNAMODB_ENDPOINT";

/// `BackupArn` and `backup-arn` become `backup_arn`.
pub fn snake_case(text: &str) -> String {
    let (mut spaced, mut previous) = (String::new(), ' ');
    for letter in text.chars() {
        spaced
            .extend((letter.is_ascii_uppercase() && previous.is_ascii_lowercase()).then_some(' '));
        spaced.push(if letter.is_ascii_alphanumeric() {
            letter.to_ascii_lowercase()
        } else {
            ' '
        });
        previous = letter;
    }
    Vec::from_iter(spaced.split_whitespace()).join("_")
}

/// A test with every step and check of a case. It serves to check this module against the catalogue.
pub fn test_of_whole_case(case: &Case) -> Option<String> {
    let body = body(&crate::literal::sequence(case, None)?, None);
    Some(file(&case.id, std::slice::from_ref(&case.title), &body, 1))
}

fn file(name: &str, paragraphs: &[String], body: &steps::Body, runs: u16) -> String {
    let is_flaky = runs > 1;
    let used = helpers::identifiers(&body.text);
    let fixtures = [
        ("ddb", "Client"),
        ("other_account_ddb", "Client"),
        ("other_region_ddb", "Client"),
        ("s3", "Client"),
        ("prefix", "str"),
    ]
    .into_iter()
    .filter(|it| used.contains(it.0));
    let fixtures = Vec::from_iter(
        fixtures
            .chain(is_flaky.then_some(("run", "int")))
            .map(|(name, kind)| format!("{name}: {kind}")),
    );
    let repeat = if is_flaky {
        format!("@pytest.mark.parametrize(\"run\", range({runs}))\n")
    } else {
        String::new()
    };
    let signature = layout::wrapped(
        &format!(
            "def test_{}({}) -> None:",
            snake_case(name),
            fixtures.join(", ")
        ),
        0,
    );
    let test = format!(
        "{repeat}{signature}{}{}",
        layout::docstring(paragraphs),
        body.text
    );
    let (imports, helpers) = helpers::used_by(&test, body);
    format!(
        "\"\"\"A regression test that Lookback has written. It needs pytest and boto3.\n\n\
         Set {ENDPOINT_VARIABLE} to the URL of an emulator. To verify the test on DynamoDB itself, with your own\n\
         credentials and region and at your cost, set it to \"aws\". The test deletes what it creates.\n\"\"\"\n\n\
         {imports}\n\n{test}\n\n# Helpers\n\n\n{helpers}"
    )
}

impl Reproduction {
    /// The text of its pytest file. `clause` is empty if only the reference model says what is right. `origin` says what has found it.
    pub fn pytest(&self, name: &str, corpus: &Corpus, clause: &str, origin: &str) -> String {
        let promise = match corpus.clauses.get(clause) {
            Some(it) => {
                let lead = if it.strength.is_weak() {
                    "Probable behaviour"
                } else {
                    "Promise"
                };
                // The reader has no list of clauses.
                let words = it.statement.split([' ', '.', ',', '(', ')']);
                let cited = words
                    .filter_map(|id| Some(format!(" {id}: {}", corpus.clauses.get(id)?.statement)));
                format!(
                    "{lead} ({clause}, {}): {}{}\n{}",
                    it.strength.words(),
                    it.statement,
                    String::from_iter(cited),
                    self.link(&it.sources)
                )
            }
            None => format!(
                "No documented promise is cited. Lookback's reference model passes this test.\n{}",
                self.link(&[])
            ),
        };
        let mut paragraphs = vec![
            promise,
            format!(
                "Failure: {}.\nObserved: {}\nFound by {origin}.",
                self.title(),
                self.observation()
            ),
        ];
        if self.sequence.any(steps::is_statement) {
            paragraphs.push("It needs PartiQL, and is skipped on a service without that, such as Lookback's reference server.".to_owned());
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
            paragraphs.push(
                "It relies on a short-lived status, such as CREATING, lasting until its last call."
                    .to_owned(),
            );
        }
        file(
            name,
            &paragraphs,
            &body(&self.test, Some(&self.failure.0)),
            self.runs,
        )
    }

    /// AWS's page among these sources, or else its page about the last operation.
    fn link(&self, sources: &[String]) -> String {
        let operation = self.sequence.iter().rev().find_map(|it| it.operation());
        let sources = sources
            .iter()
            .cloned()
            .chain(operation.map(|it| format!("DOC {it}")));
        let mut urls = sources.filter_map(|it| links::source_url(&it));
        urls.find(|it| it.contains("docs.aws.amazon.com") || it.contains("/awsdocs/"))
            .unwrap_or_default()
    }
}
