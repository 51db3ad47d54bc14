//! Turns the checker's violations into failure reports, for a reader who knows DynamoDB and nothing of the checker.
//!
//! For example, "a backup lacks an item" comes with the PutItem, the CreateBackup, the expected item and the broken
//! rule.
//!
//! The input is the violation's *witness*: the few facts of the recorded history that contradict each other. A failure
//! report shows the [`calls`] that those facts come from. Where one read has a wrong item, it adds that item's last
//! write, and [`wrong_read`] says what was expected. A backup, restore or export is called a [`copy`] here.

mod calls;
mod copy;
mod items;
#[cfg(test)]
mod tests;
mod wrong_read;

use calls::{Calls, Scene};
use copy::Copies;
pub use copy::noun;
use items::Subject;
use lookback_checker::verdict::{Anomaly, Fact, Rule, Source, Violation, Witness};
use lookback_checker::{Contract, History, Verdict};
use lookback_reporting::failure_report::{Event, FailureReport, Severity, plain};

/// What the title of a failure begins with.
const FAIL: &str = "FAIL  ";

const RULE_OF_TOKENS: &str =
    "A transaction that is repeated with its ClientRequestToken within ten minutes has no further effect. (ITEM-019)";

/// Builds the failure reports for the verdict on one history.
pub struct ReportWriter<'a> {
    calls: Calls<'a>,
    verdict: &'a Verdict,
    contract: &'a Contract,
}

/// A failure report that has only its title so far.
pub fn failure(title: &str) -> FailureReport {
    FailureReport::new(Severity::default(), format!("{FAIL}{title}"))
}

/// The title of a failure report of this module, for use in another sentence.
pub fn title_of(failure_report: &FailureReport) -> &str {
    failure_report.title.strip_prefix(FAIL).unwrap_or(&failure_report.title)
}

impl<'a> ReportWriter<'a> {
    pub fn new(history: &'a History, verdict: &'a Verdict, contract: &'a Contract) -> Self {
        Self { calls: Calls::new(history), verdict, contract }
    }

    /// Counts the times of the failure reports from this instant, and not from the first call.
    #[must_use]
    pub fn starting_at(mut self, start_us: i64) -> Self {
        self.calls.start_us = start_us;
        self
    }

    /// One failure report for each kind of violation, because one defect breaks a rule for many items. The caller adds
    /// the command.
    pub fn failure_reports(&self) -> Vec<FailureReport> {
        let mut failure_reports: Vec<FailureReport> = Vec::new();
        for violation in &self.verdict.violations {
            // Skip later violations that say only "these calls have no valid order". Their witnesses may be long,
            // because only the first witness is sure to be minimal.
            let read = violation.witness.wrong_read.as_ref();
            if !failure_reports.is_empty() && read.is_some_and(|it| it.anomaly == Anomaly::Unordered) {
                continue;
            }
            let failure_report = self.failure_report(violation);
            if failure_reports.iter().all(|earlier| earlier.title != failure_report.title) {
                failure_reports.push(failure_report);
            }
        }
        failure_reports
    }

    /// The failure report of one violation of the verdict.
    pub fn failure_report(&self, violation: &Violation) -> FailureReport {
        let witness = &violation.witness;
        let copies = Copies::new(witness, self.verdict, &self.calls);
        let mut scene = Scene::new(&self.calls);
        let mut failure_report = match (&witness.wrong_read, witness.repeated_call) {
            (Some(read), _) => wrong_read::failure_report(read, witness, &copies, &mut scene),
            (None, Some(Source::Call(first))) => repeated_transaction(first, witness, &mut scene),
            (None, _) => contradiction(violation, &copies, &mut scene),
        };
        copies.add_calls(&mut scene);
        failure_report.events = scene.events();
        failure_report.fact("rule", &self.rule(violation, &copies));
        failure_report
    }

    /// The calls that have created or last changed `subject`: a table, or the ARN of a backup, an export or an import.
    pub fn calls_about(&self, subject: &str) -> Vec<Event> {
        let mut scene = Scene::new(&self.calls);
        for id in self.calls.about(subject) {
            scene.add(id, None);
        }
        scene.events()
    }

    /// The broken rule in a sentence, with the clause or the contract that it comes from.
    fn rule(&self, violation: &Violation, copies: &Copies<'_>) -> String {
        if violation.witness.repeated_call.is_some() {
            return RULE_OF_TOKENS.to_owned();
        }
        let clause = violation.clauses.first();
        let stated = clause.and_then(|id| lookback_checker::clause_statement(id));
        let sentence = match (violation.rule, stated) {
            (Rule::ItemOrder, _) if violation.witness.wrong_read.is_some() => {
                copies.rule(self.contract).or(stated.map(str::to_owned))
            }
            (Rule::ItemOrder | Rule::ControlPlane, Some(statement)) => Some(statement.to_owned()),
            (Rule::ItemOrder, None) => None,
            _ => Some(capitalised(violation.rule.about()) + "."),
        };
        let sentence = sentence.unwrap_or_else(|| {
            "Each call on an item takes effect once, between its request and its response.".to_owned()
        });
        match clause {
            Some(id) => format!("{sentence} ({id})"),
            None => format!("{sentence} (--contract {})", self.contract.name),
        }
    }
}

/// The failure report of a transaction that has taken effect again when it was repeated. `first` is the id of its first
/// call.
fn repeated_transaction(first: u64, witness: &Witness, scene: &mut Scene<'_>) -> FailureReport {
    for fact in &witness.facts {
        if let Source::Call(id) = fact.source {
            add_fact(scene, id, fact);
        }
    }
    let item = witness.facts.iter().find_map(|fact| fact.item.as_deref());
    scene.add_with_repetitions(first, item.and_then(Subject::of_fact).as_ref());
    let mut failure_report = failure("a repeated transaction was applied twice");
    failure_report.fact("expected", "no effect of the repeated TransactWriteItems");
    failure_report.fact("got", "responses that are possible only if it was applied again");
    failure_report
}

/// The failure report of a violation that is not one wrong read: a torn transaction, or a wrong response about a table
/// or a backup.
fn contradiction(violation: &Violation, copies: &Copies<'_>, scene: &mut Scene<'_>) -> FailureReport {
    let witness = &violation.witness;
    let headline = copies.with_nouns(witness.headline());
    let mut failure_report = failure(&uncapitalised(plain::text(&headline).trim_end_matches('.')));
    failure_report.fact("expected", &plain::text(expected(violation)));
    let details = Some(witness.details()).filter(|it| !it.is_empty());
    failure_report.fact("got", &plain::unambiguous_text(&copies.with_names(details.unwrap_or(witness.headline()))));
    for fact in &witness.facts {
        match fact.source {
            Source::Call(id) => add_fact(scene, id, fact),
            Source::Artefact(_) if fact.item.is_some() && !witness.details().contains(&fact.what) => {
                let item = fact.item.as_deref().unwrap_or_default();
                let line = format!("{} {} for {item}", fact.lane, fact.what);
                failure_report.fact("seen", &plain::text(&copies.with_names(&line)));
            }
            _ => {}
        }
    }
    // Add these calls last, so that a call which is also in the witness keeps the description from its fact.
    for fact in &witness.facts {
        if let Source::Call(id) = fact.source {
            scene.add_history_of_backup(id);
        }
    }
    failure_report
}

/// The text of the report's `expected` line.
fn expected(violation: &Violation) -> &str {
    match violation.rule {
        _ if !violation.witness.expected.is_empty() => &violation.witness.expected,
        Rule::ControlPlane => "a response that follows from the calls before it",
        Rule::ItemOrder => "one order of the item's writes that explains all that was read of it",
        Rule::AnchorInCall => "a time between the request and its response",
        Rule::AnchorAsAsked => "the requested time",
        Rule::CommonCut | Rule::ReadInstant => "items that were all there at one instant",
        Rule::TransactionInstant => "all writes of the transaction, or none",
        Rule::LogPosition => "exactly the writes up to the position in the log",
        Rule::IndexEntries => "the entries that follow from the table's items",
    }
}

fn add_fact(scene: &mut Scene<'_>, id: u64, fact: &Fact) {
    match fact.item.as_deref() {
        Some(item) => scene.add(id, Subject::of_fact(item).as_ref()),
        None => scene.add_with_outcome(id, &fact.what),
    }
}

/// A sentence with a capital letter.
pub fn capitalised(text: &str) -> String {
    let mut text = text.to_owned();
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}

/// A sentence as a title. A first word such as `ListBackups` is a name, and keeps its capital.
fn uncapitalised(text: &str) -> String {
    let first_word = text.split(' ').next().unwrap_or_default();
    if first_word.chars().skip(1).any(char::is_uppercase) {
        return text.to_owned();
    }
    text.replacen(first_word, &first_word.to_lowercase(), 1)
}
