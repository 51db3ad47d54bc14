//! Groups regressions by their likely cause, so that one defect is one entry of the report. For example, all valid
//! requests that are rejected with the same message share a cause. `--accept` of `check` and `explore` takes its name.

use lookback_client::Operation;
use lookback_findings::finding::{Blamed, Finding, Place, Tier, checksum, mask_volatile};
use lookback_findings::words;

/// How many words of an error message identify it. The end of a message often quotes the request.
const MESSAGE_WORDS: usize = 14;

/// Regressions with an equal cause are one entry of the report.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum DefectCause {
    /// A valid request of any operation is rejected with these words.
    Message(String),
    /// An invalid request of any operation is accepted, which the other build rejects with these words.
    Unchecked(String),
    /// The response of any operation is wrong at this pointer.
    Member(String),
    /// A title, and a clause if that title fits the defects of many.
    Title(String, Option<String>),
}

/// The words that identify an error message, without the names and values that it quotes.
fn gist(message: &str) -> Option<String> {
    // Split at colons. Drop single words, which quote the request, and mere introductions such as "1 validation error
    // detected" or "Invalid UpdateExpression".
    let sentences =
        message.split(": ").filter(|it| it.contains(' ') && !it.ends_with("Expression") && !it.ends_with(" detected"));
    let words = sentences.flat_map(|it| it.split([' ', ';', '.']));
    let plain = words.filter(|it| !it.is_empty() && it.chars().all(char::is_alphabetic));
    Some(String::from_iter(plain.take(MESSAGE_WORDS))).filter(|it| !it.is_empty())
}

impl DefectCause {
    /// `lost_check` is the message with which the other build rejects an invalid request that this one accepts.
    pub fn of(finding: &Finding, lost_check: Option<&str>, title: String, clause: &str) -> Self {
        let message = finding.got.reply().and_then(|it| it.message.as_deref());
        let rejected = message.filter(|_| finding.is_wrong_rejection());
        let rejected = rejected.and_then(gist).map(Self::Message);
        if let Some(cause) = rejected.or_else(|| Self::of_lost_check(lost_check?)) {
            return cause;
        }
        if let Some(pointer) = finding.wildcard_pointer()
            && !pointer.is_empty()
            && !pointer.ends_with("Status")
            && finding.tier() != Some(Tier::Data)
        {
            return Self::Member(mask_volatile(&pointer));
        }
        let is_wrong_read = finding.shows_wrong_items() && finding.blamed == Blamed::Step && finding.is_of_call();
        // The title of such a finding fits the defects of many clauses.
        let is_general = is_wrong_read || finding.is_wrong_acceptance() || finding.place == Place::Message;
        Self::Title(title, is_general.then(|| clause.to_owned()))
    }

    pub fn of_lost_check(message: &str) -> Option<Self> {
        gist(message).map(Self::Unchecked)
    }

    /// `error` is a status with the name of an error, such as `HTTP 400 ValidationException`.
    pub fn of_rejection(operation: Operation, error: &str, message: &str) -> Self {
        let titled = || Self::Title(mask_volatile(&words::rejection(operation, error)), None);
        gist(message).map_or_else(titled, Self::Message)
    }

    /// The name for `--accept`. Users put it into commit messages, so it must be the same in every run.
    pub fn name(&self) -> String {
        let text = match self {
            Self::Message(it) => format!("rejected {it}"),
            Self::Unchecked(it) => format!("accepted {it}"),
            Self::Member(it) => it.clone(),
            Self::Title(title, clause) => {
                format!("{title} {}", clause.as_deref().unwrap_or_default())
            }
        };
        format!("entry-{}", checksum("", "", &text))
    }
}
