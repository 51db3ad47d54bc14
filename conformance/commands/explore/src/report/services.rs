//! Formats the comparison of two services for a terminal, a page and JUnit.

use std::collections::BTreeSet;

use lookback_command::counted;
use lookback_findings::finding::Tier;
use lookback_gate::causes::Gate;
use lookback_gate::outcome::FAILED;
use lookback_reporting::failure_report::{self, FailureReport, Severity};
use lookback_reporting::junit::Status;
use lookback_reporting::lines::Lines;
use maud::html;

use crate::judge::services::{ServiceComparison, ServiceDifference, Wrong};

/// How many lines a terminal gets of each list, without `--verbose`.
const LISTED_MAX: usize = 5;
const LABEL_WIDTH: usize = 12;
const SUITE: &str = "against the other service";

const NO_PROOF: &str = "This run does not show that either service is right. Explore each without --against for that.";

impl ServiceComparison {
    /// The verdict in one line.
    fn conclusion(&self) -> String {
        let text = match self.exit_status() {
            0 => "passed: no difference between the services".to_owned(),
            FAILED => {
                let differences = counted(self.differences.len(), "difference");
                format!("DIFFERENT: {differences} between the services")
            }
            _ => "NOT JUDGED: no proven difference, but not everything was compared".to_owned(),
        };
        match self.wrong_alike.len() {
            0 => text,
            count => format!("{text}; both are wrong alike in {}", counted(count, "way")),
        }
    }

    fn header(&self, columns: Option<usize>) -> String {
        let mut lines = Lines::new(0, LABEL_WIDTH, columns);
        lines.line("endpoint", &self.endpoint);
        lines.line("against", &self.against);
        lines.line("compared", &self.extent);
        lines.line("decided by", &self.decided_by);
        lines.text()
    }

    /// Which service is wrong in a difference.
    fn culprit(&self, difference: &ServiceDifference) -> String {
        match difference.wrong {
            Wrong::Endpoint => format!("only {}", self.endpoint),
            Wrong::Against => format!("only {}", self.against),
            Wrong::Both => "each service in its own way".to_owned(),
        }
    }

    fn failure_report(&self, label: &str, difference: &ServiceDifference) -> FailureReport {
        let severity = match difference.tier {
            Tier::Data => Severity::WrongItems,
            _ => Severity::default(),
        };
        let title = format!("{label}  {}: {}", self.culprit(difference), difference.headline);
        let mut failure_report = FailureReport::new(severity, title);
        failure_report.events.clone_from(&difference.events);
        if failure_report.events.is_empty() {
            failure_report.fact("step", &difference.step);
        }
        // A failure report wants the wrong result last.
        let mut results = [("endpoint", difference.endpoint.as_str()), ("against", difference.against.as_str())];
        if difference.wrong == Wrong::Endpoint {
            results.reverse();
        }
        failure_report.sides(&difference.expected, &results);
        failure_report.fact("decided", &format!("by {}", difference.decision));
        failure_report.fact("rule", difference.rule.as_deref().unwrap_or_default());
        failure_report.fact("evidence", &difference.evidence);
        for (label, command) in [("test", &difference.test), ("repeat", &difference.repeat)] {
            if let Some(command) = command {
                failure_report.command(label, command);
            }
        }
        failure_report
    }

    fn failure_reports(&self) -> Vec<FailureReport> {
        let proven = self.differences.iter().map(|it| self.failure_report("DIFFERS", it));
        let unproven = self.unproven.iter().map(|it| self.failure_report("UNPROVEN", it));
        proven.chain(unproven).collect()
    }

    /// The lists of what is no difference.
    fn remarks(&self, columns: Option<usize>, listed_max: usize) -> String {
        let mut lines = Lines::new(0, LABEL_WIDTH, columns);
        let mut list = |label: &str, texts: &BTreeSet<String>| {
            for text in texts.iter().take(listed_max) {
                lines.line(label, text);
            }
            if let Some(count @ 1..) = texts.len().checked_sub(listed_max) {
                lines.line(label, &format!("and {count} more, which --verbose shows"));
            }
        };
        list("not judged", &self.not_judged);
        list("wrong alike", &self.wrong_alike);
        list("unsteady", &self.unsteady);
        list("untested", &self.left_out);
        if !self.excused.is_empty() {
            let kinds = counted(self.excused.len(), "kind");
            let text = format!(
                "{kinds} of response where the evidence is weak or a doubt allows both; --strict compares them"
            );
            lines.line("excused", &text);
        }
        lines.text()
    }

    /// All but the last lines, which follow the shrinking.
    pub(crate) fn opening(&self, columns: Option<usize>, is_verbose: bool) -> String {
        let failure_reports = self.failure_reports();
        let (told, listed_max) = if is_verbose {
            let told = failure_reports.iter().map(|it| it.text(columns) + "\n");
            (told.collect(), usize::MAX)
        } else {
            let advice = "--verbose shows all";
            let told = failure_report::listing(&failure_reports, advice, |it| it.text(columns));
            (told, LISTED_MAX)
        };
        let remarks = self.remarks(columns, listed_max);
        format!("{}\n{told}{remarks}", self.header(columns))
    }

    /// The verdict, and the `command` that repeats the run.
    pub(crate) fn closing(&self, command: &str) -> String {
        let caveat = match self.exit_status() {
            FAILED => String::new(),
            _ => format!("{NO_PROOF}\n"),
        };
        format!("\n{}\n{caveat}again: {command}\n", self.conclusion())
    }

    /// A self-contained page with every difference in full.
    pub(crate) fn page(&self, command: &str) -> String {
        let class = match self.exit_status() {
            0 => "good",
            _ => "bad",
        };
        let body = html! {
            main {
                section.against {
                    h1 class=(class) { (self.conclusion()) }
                    pre tabindex="0" { code { (self.header(None)) } }
                    @for failure_report in self.failure_reports() {
                        article {
                            h3 { (failure_report.title) }
                            pre tabindex="0" { code { (failure_report.body(None)) } }
                        }
                    }
                }
                h2 { "The run" }
                pre tabindex="0" { code { (self.remarks(None, usize::MAX)) (self.closing(command)) } }
            }
        };
        let title = format!("Lookback explore: {}", self.conclusion());
        lookback_page::document(&title, "", &body)
    }

    /// Adds the entries of the JUnit report. What is wrong on both services appears as skipped.
    pub(crate) fn add_to(&self, gate: &mut Gate<'_>, command: &str) {
        for (differences, status) in [(&self.differences, Status::Unexpected), (&self.unproven, Status::NotJudged)] {
            for difference in differences {
                // The name has no URL, so that it is the same in every run.
                let wrong = match difference.wrong {
                    Wrong::Endpoint => "--endpoint",
                    Wrong::Against => "--against",
                    Wrong::Both => "both",
                };
                let name = format!("wrong on {wrong}: {}", difference.cause);
                let details = self.failure_report("", difference).body(None) + command;
                gate.add(SUITE, &name, status, &details);
            }
        }
        for reason in &self.not_judged {
            gate.add(SUITE, reason, Status::NotJudged, command);
        }
        for (label, texts) in [("wrong alike", &self.wrong_alike), ("unsteady", &self.unsteady)] {
            for text in texts {
                gate.add(SUITE, &format!("{label}: {text}"), Status::Expected, "");
            }
        }
    }
}
