//! A case as the file of a report holds it. Its `reason` has the changes of a known failure, one on each line. Reports of earlier
//! releases lack `found`, so their findings are read back from that wording.

use lookback_cases::expectations::changes::{Change, CountsAtPlace};
use lookback_cases::finding::{Finding, Findings, Kind};
use lookback_cases::pattern::difference::shortened;
use lookback_cases::stored::wording;

use super::{CaseReport, JudgedCase};

const FAILURE_CHANGED: &str = "the known failure has changed\n";
const GONE: &str = "gone: ";
const WRONG_ITEMS: &str = ": wrong items";
const COUNTS_START: &str = "; differences here: ";
/// How much of the expected and of the actual value a line holds, in characters.
const VALUE_CHARS_MAX: usize = 300;

fn new_line(finding: &Finding) -> String {
    let mut difference = wording::difference(finding);
    if let Kind::Listed { .. } = finding.kind {
        difference
            .got
            .truncate(difference.got.rfind(" [id ").unwrap_or(usize::MAX));
    }
    difference.expected = shortened(&difference.expected, VALUE_CHARS_MAX);
    difference.got = shortened(&difference.got, VALUE_CHARS_MAX);
    format!("new: {}: {difference}", wording::step(finding)).replace(['\n', '\r'], " ")
}

/// The `reason` of a known failure that has changed.
pub(super) fn reason_of(findings: &Findings, changes: &[Change]) -> Option<String> {
    let lines = changes.iter().filter_map(|change| match change {
        Change::New { position, counts } => {
            let counts = counts.map(|it| {
                let bound = if it.is_rounded { "at most " } else { "" };
                format!("{COUNTS_START}{bound}{} before, {} now", it.before, it.now)
            });
            Some(new_line(findings.0.get(*position)?) + &counts.unwrap_or_default())
        }
        Change::Gone { step, pointer } => Some(
            format!("{GONE}{step}{WRONG_ITEMS} {pointer}")
                .trim_end()
                .to_owned(),
        ),
    });
    (!changes.is_empty()).then(|| FAILURE_CHANGED.to_owned() + &Vec::from_iter(lines).join("\n"))
}

fn change_of(line: &str, findings: &Findings) -> Change {
    if let Some(gone) = line.strip_prefix(GONE) {
        let (step, pointer) = gone.rsplit_once(WRONG_ITEMS).unwrap_or((gone, ""));
        let (step, pointer) = (step.to_owned(), pointer.trim().to_owned());
        return Change::Gone { step, pointer };
    }
    let mut all = findings.0.iter().enumerate();
    // A line that no finding fits still says that something is new.
    let (position, rest) = all
        .find_map(|(position, it)| Some((position, line.strip_prefix(&new_line(it))?)))
        .unwrap_or((usize::MAX, ""));
    let mut numbers = rest.split(' ').filter_map(|it| it.parse().ok());
    let counts = numbers
        .next()
        .zip(numbers.next())
        .map(|(before, now)| CountsAtPlace {
            before,
            is_rounded: rest.contains("at most"),
            now,
        });
    Change::New { position, counts }
}

impl From<&CaseReport> for JudgedCase {
    fn from(view: &CaseReport) -> Self {
        let failure = view.failure.as_ref().map(Findings::from);
        let text = view
            .reason
            .as_ref()
            .and_then(|it| it.strip_prefix(FAILURE_CHANGED));
        let lines = text.into_iter().flat_map(str::lines);
        Self {
            changes: lines
                .filter_map(|it| Some(change_of(it, failure.as_ref()?)))
                .collect(),
            view: view.clone(),

            dimension: None,
            failure,
        }
    }
}
