//! Marks JSON documents that Lookback has assembled itself, from several pages or from files in S3.
//!
//! Steps check such a document like a response, so it has the same type. The mark keeps a failure report from
//! presenting it as something that the service has returned.

use lookback_client::shortened;

use crate::run::Answer;

/// The mark is a header, so that it stays with every copy of the document.
const MARK: &str = "lookback-assembled-from";
const SHOWN_CHARS_MAX: usize = 1500;

/// What a document is made of.
#[derive(Clone, Copy, PartialEq)]
pub enum Assembled {
    Files,
    Pages,
}

impl Assembled {
    fn words(self) -> &'static str {
        match self {
            Self::Files => "what Lookback has read from S3",
            Self::Pages => "several pages, which Lookback has joined",
        }
    }

    pub fn marked(self, mut document: Answer) -> Answer {
        let mark = (MARK.to_owned(), self.words().to_owned());
        document.raw.headers.push(mark);
        document
    }

    /// What `answer` was assembled from; `None` for a real response.
    pub fn of(answer: &Answer) -> Option<Self> {
        let mark = answer.header(MARK)?;
        [Self::Files, Self::Pages].into_iter().find(|it| it.words() == mark)
    }
}

/// Formats a response for a report. An assembled document is labelled with its origin.
pub fn shown(answer: &Answer) -> String {
    let Some(origin) = Assembled::of(answer) else {
        return answer.shown();
    };
    let body = String::from_utf8_lossy(&answer.raw.body);
    format!("{}: {}", origin.words(), shortened(&body, SHOWN_CHARS_MAX))
}
