//! Counts the outcomes, for the block `defects` of `docs/results.md`.

use crate::campaign::Outcome;
use crate::defect::{self, Change, Defect};
use crate::failure_reports::hides_culprit;
use crate::judge::Verdict;
use crate::survivors::{Claim, is_listed};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/results.md");
const BEGIN: &str = "<!-- defects:begin -->\n";
const END: &str = "<!-- defects:end -->";

const HEAD: &str = "\
| the service | defects | without effect | with an effect | of these, with a doubt | the catalogue finds | `explore` draws | `explore` finds | neither finds |
| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |
";

fn label(change: Change) -> &'static str {
    match change {
        Change::Drops => "drops a member of a response",
        Change::Alters => "alters a member of a response",
        Change::Ignores => "ignores a member of a request",
        Change::Rejects => "rejects a member of a request",
        Change::Swaps => "swaps an error",
        Change::Forgets => "forgets a change at a restart",
    }
}

/// The counts of some defects.
#[derive(Default)]
struct Row {
    all: usize,
    without_effect: usize,
    with_effect: usize,
    doubted: usize,
    found_by_catalogue: usize,
    drawn: usize,
    found_by_explore: usize,
    found_by_neither: usize,
}

impl Row {
    fn of(outcomes: &[Outcome], is_counted: impl Fn(&Defect) -> bool) -> Self {
        let mut row = Self::default();
        for Outcome { defect, catalogue, explore } in outcomes.iter().filter(|it| is_counted(&it.defect)) {
            row.all += 1;
            if is_listed(defect, Claim::NoEffect) {
                row.without_effect += 1;
                continue;
            }
            row.with_effect += 1;
            row.doubted += usize::from(defect.is_excused());
            row.found_by_catalogue += usize::from(catalogue.is_found());
            row.drawn += usize::from(*explore != Verdict::NotMet);
            row.found_by_explore += usize::from(explore.is_found());
            row.found_by_neither += usize::from(!catalogue.is_found() && !explore.is_found());
        }
        row
    }

    fn line(&self, label: &str) -> String {
        let counts = [
            self.all,
            self.without_effect,
            self.with_effect,
            self.doubted,
            self.found_by_catalogue,
            self.drawn,
            self.found_by_explore,
            self.found_by_neither,
        ];
        format!("| {label} | {} |\n", counts.map(|it| it.to_string()).join(" | "))
    }
}

/// How the failure reports of one judge cite rules. An ignored member or a forgotten change shows in another call,
/// which has a rule of its own, so those are left out.
fn citations(outcomes: &[Outcome], verdict_of: fn(&Outcome) -> &Verdict) -> String {
    let mut right_count = 0;
    let mut none_count = 0;
    let mut other_count = 0;
    for outcome in outcomes {
        let verdict = verdict_of(outcome);
        if !verdict.is_found() || !outcome.defect.change.shows_at_once() {
            continue;
        }
        let rules = verdict.rules();
        if outcome.defect.ruling().rule().is_some_and(|it| rules.contains(&it)) {
            right_count += 1;
        } else if rules.is_empty() {
            none_count += 1;
        } else {
            other_count += 1;
        }
    }
    format!("the rule of the defect's row for {right_count}, no rule for {none_count}, and another for {other_count}")
}

/// How many of the failure reports of both judges show their culprits.
fn failure_reports(outcomes: &[Outcome]) -> String {
    let mut report_count = 0;
    let mut unclear_count = 0;
    for outcome in outcomes {
        for verdict in [&outcome.catalogue, &outcome.explore] {
            report_count += usize::from(verdict.is_found());
            unclear_count += usize::from(hides_culprit(&outcome.defect, verdict));
        }
    }
    format!("{} of the {report_count} failure reports", report_count - unclear_count)
}

/// Rounded down to a tenth of a percent, so that only all is 100.
fn percent(part: usize, whole: usize) -> String {
    let per_mille = part * 1_000 / whole;
    format!("{}.{} %", per_mille / 10, per_mille % 10)
}

/// Says which defects the table counts.
fn scope(outcomes: &[Outcome]) -> String {
    match defect::all().len() {
        all if all == outcomes.len() => String::new(),
        all => format!("This is a sample: {} of the {all} defects, chosen by their names.\n\n", outcomes.len()),
    }
}

pub fn block(outcomes: &[Outcome]) -> String {
    let mut block = scope(outcomes) + HEAD;
    for change in Change::ALL {
        block += &Row::of(outcomes, |it| it.change == change).line(label(change));
    }
    let total = Row::of(outcomes, |_| true);
    block += &total.line("**all**");
    block += &format!(
        "\nOf all defects with an effect, the catalogue finds {}, and `explore` {}. Of the wrong responses that they find,\n\
         `check` cites {}.\nBefore any shrinking, `explore` cites {}.\n{} name the operation and the member that the defect has touched.\n",
        percent(total.found_by_catalogue, total.with_effect),
        percent(total.found_by_explore, total.with_effect),
        citations(outcomes, |it| &it.catalogue),
        citations(outcomes, |it| &it.explore),
        failure_reports(outcomes),
    );
    block
}

/// The block that the page has. With `LOOKBACK_UPDATE_DOCS`, the page first gets this one.
pub fn block_of_page(block: &str) -> String {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let (before, rest) = page.split_once(BEGIN).unwrap();
    let (written, after) = rest.split_once(END).unwrap();
    if std::env::var_os("LOOKBACK_UPDATE_DOCS").is_none() {
        return written.to_owned();
    }
    std::fs::write(PAGE, format!("{before}{BEGIN}{block}{END}{after}")).unwrap();
    block.to_owned()
}
