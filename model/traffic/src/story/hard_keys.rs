//! Pairs of keys that a careless log takes for one, and keys that are written twice.

use serde_json::json;

use super::keys::{Action, Key, Route, SortKey, Way, When};
use super::teller::Teller;

/// What makes a key one of a pair.
#[derive(Clone, Copy)]
pub(super) struct Twin {
    /// The position of the pair's first key.
    pub pair: usize,
    /// The two parts of "the items that ...".
    pub fact: (&'static str, &'static str),
}

pub(super) const ANY_PART: &str = "have a key that differs from another one only";
const PARTITION_KEY: &str = "have a partition key that differs from another one only";
const SORT_KEY: &str = "have a sort key that differs from another one only";

/// A sort key may have 1,024 bytes.
const LONG_BYTES: usize = 900;

type Pair = (&'static str, [String; 2]);

fn pair(difference: &'static str, texts: [&str; 2]) -> Pair {
    (difference, texts.map(str::to_owned))
}

fn text_pairs() -> Vec<Pair> {
    let long = ["a", "b"].map(|end| "k".repeat(LONG_BYTES) + end);
    vec![
        pair("by a space at its end", ["Ann", "Ann "]),
        pair("by the case of its letters", ["ann", "ANN"]),
        pair("by its Unicode normal form", ["\u{e9}", "e\u{301}"]),
        pair("by a character beyond U+FFFF", ["😀", "😁"]),
        pair("after a NUL character", ["a\0b", "a\0c"]),
        pair("by an escape", ["a\nb", "a\\nb"]),
        pair("by percent-encoding", ["a b", "a%20b"]),
        ("after 900 bytes", long),
    ]
}

fn sort_key_pairs(sort: SortKey) -> Vec<Pair> {
    match sort {
        SortKey::Text => {
            let mut pairs = text_pairs();
            pairs.push(pair("by a space at its start", ["Ann", " Ann"]));
            pairs.push(pair("in its spelling of a number", ["1", "1.0"]));
            pairs
        }
        SortKey::Number => vec![
            pair("in its 16th digit", ["9007199254740992", "9007199254740993"]),
            pair(
                "in its 38th digit",
                ["1.0000000000000000000000000000000000001", "1.0000000000000000000000000000000000002"],
            ),
            pair("after the decimal point", ["7.25", "7.5"]),
            pair("by its sign", ["-3", "3"]),
        ],
        SortKey::Bytes => vec![
            pair("by bytes that are no UTF-8", ["/w==", "/g=="]),
            pair("by a zero byte at its end", ["YQ==", "YQA="]),
            pair("by the case of its base64", ["YWFh", "ywfh"]),
        ],
    }
}

impl Teller {
    /// Adds pairs of keys whose items are put at one time, and stay.
    pub fn add_twins(&mut self, when: When) {
        let sort = self.sort;
        let plain = || sort.plain();
        let mut pairs = Vec::new();
        for (difference, ends) in text_pairs() {
            pairs.push(((PARTITION_KEY, difference), ends.map(|it| (it, plain()))));
        }
        for (difference, texts) in sort_key_pairs(sort) {
            let keys = texts.map(|it| (String::new(), sort.value(&it)));
            pairs.push(((SORT_KEY, difference), keys));
        }
        let separators = ["", "/", "_", "-", ",", "\0"].into_iter();
        for separator in separators.filter(|_| sort == SortKey::Text) {
            let keys =
                [(format!("{separator}a"), sort.value("b")), (String::new(), sort.value(&format!("a{separator}b")))];
            pairs.push(((ANY_PART, "in where its two parts meet"), keys));
        }
        for (number, (fact, keys)) in pairs.into_iter().enumerate() {
            let pair = self.keys.len();
            for (end, sort_key) in keys {
                let name = format!("{}/pair-{number}/{end}", when.0);
                self.keys.push(Key { twin: Some(Twin { pair, fact }), ..Key::kept(&name, sort_key, when) });
            }
        }
    }

    /// Adds keys whose items of `earlier` lose attributes at `when`, and are written once more, at once or `later`.
    pub fn add_sequels(&mut self, earlier: When, when: When, later: When) {
        let losses = [Action::Remove, Action::Replace, Action::Legacy, Action::Strip, Action::Delete];
        let sequels = [
            ("touch-at-once", when, Action::Touch),
            ("touch-later", later, Action::Touch),
            ("delete-later", later, Action::Delete),
        ];
        for loss in losses {
            for (word, at, action) in sequels.into_iter().filter(|it| it.2 != loss) {
                let name = format!("{}/{}/{word}", when.0, loss.words().0);
                let way = Way::plain(Route::Single, loss);
                self.keys.push(Key {
                    prepared: Some(earlier),
                    held: json!({ "S": "a" }),
                    sequel: Some((at, action)),
                    ..Key::new(&name, self.sort.plain(), way, when)
                });
            }
        }
    }
}
