//! The keys of a story: each way to write, in each chapter, with values that take turns.

use serde_json::{Value, json};

use super::hard_keys::Twin;

/// The kind of request that carries a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    Single,
    Batch,
    Transaction,
    Import,
    /// None: the service deletes an item whose time to live has passed.
    Expiry,
}

/// What a write does to its item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Insert,
    Replace,
    Nested,
    Delete,
    Upsert,
    Set,
    Add,
    Remove,
    Legacy,
    /// An update of `v` alone, and one of `x` alone.
    Touch,
    Amend,
    /// An update that leaves only the key.
    Strip,
    /// Two writes within one second, which a history of whole seconds cannot order.
    PutAndDelete,
    DeleteAndPut,
    /// Hundreds of versions, which overflow a history of limited length.
    Churn,
    Expire,
    /// No write. The item stays while others in its partition change.
    Keep,
}

/// What is unusual about the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Twist {
    None,
    ByArn,
    Rejected,
    /// The same request writes this key to another table.
    Elsewhere,
    Partiql,
    /// PartiQL without parameters.
    Literal,
}

/// How a key is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Way {
    pub route: Route,
    pub action: Action,
    pub twist: Twist,
}

/// Which ways a chapter has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cast {
    /// Every way, and the hard keys.
    All,
    /// The four basic actions on each route.
    Few,
    /// The four basic actions, each in a request of its own.
    Basic,
    /// The three statements of PartiQL on each route.
    Statements,
    /// The same with literals, each in a request of its own.
    Literals,
    /// Only this action, on so many keys.
    Only(Action, usize),
}

impl Action {
    const BASIC: [Self; 4] = [Self::Insert, Self::Replace, Self::Nested, Self::Delete];
    const FURTHER: [Self; 7] =
        [Self::Upsert, Self::Set, Self::Add, Self::Remove, Self::Legacy, Self::PutAndDelete, Self::DeleteAndPut];

    /// Its word in a key, and its phrase in an explanation.
    pub fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::Insert => ("insert", "with a put of a new item"),
            Self::Replace => ("replace", "with a put over an existing item"),
            Self::Nested => ("nested", "with an update inside a map and a list"),
            Self::Delete => ("delete", "with a deletion"),
            Self::Upsert => ("upsert", "with an update that creates its item"),
            Self::Set => ("set", "with SET"),
            Self::Add => ("add", "with ADD"),
            Self::Remove => ("remove", "with REMOVE and DELETE"),
            Self::Legacy => ("legacy", "with AttributeUpdates"),
            Self::Touch => ("touch", "with SET"),
            Self::Amend => ("amend", "with SET"),
            Self::Strip => ("strip", "with a REMOVE of every attribute"),
            Self::PutAndDelete => ("put-delete", "right after another write"),
            Self::DeleteAndPut => ("delete-put", "right after another write"),
            Self::Churn => ("churn", "hundreds of times within an hour"),
            Self::Keep => ("keep", "never again"),
            Self::Expire => ("expire", "with a time to live that has passed"),
        }
    }

    fn needs_item(self) -> bool {
        !matches!(self, Self::Insert | Self::Upsert | Self::PutAndDelete | Self::Expire)
    }
}

impl Way {
    pub fn plain(route: Route, action: Action) -> Self {
        let twist = Twist::None;
        Self { route, action, twist }
    }

    /// Whether the API has this way, and whether it reaches code that no other one does.
    fn is_told(self, cast: Cast) -> bool {
        let is_basic = Action::BASIC.contains(&self.action);
        let is_possible =
            self.route != Route::Batch || (self.action != Action::Nested && self.twist != Twist::Rejected);
        let is_new = match (cast, self.twist) {
            (Cast::Statements, twist) => {
                twist == Twist::Partiql && matches!(self.action, Action::Insert | Action::Set | Action::Delete)
            }
            (Cast::All, Twist::None) => is_basic || self.route == Route::Single,
            (Cast::All, Twist::ByArn | Twist::Rejected) => is_basic && self.action.needs_item(),
            (Cast::All, Twist::Elsewhere) => self.action == Action::Insert && self.route != Route::Single,
            (Cast::Basic, twist) => is_basic && twist == Twist::None && self.route == Route::Single,
            (_, twist) => is_basic && twist == Twist::None,
        };
        is_possible && is_new
    }

    fn word(self) -> String {
        let route = match self.route {
            Route::Single | Route::Import | Route::Expiry => "",
            Route::Batch => "batch-",
            Route::Transaction => "transact-",
        };
        let twist = match self.twist {
            Twist::None | Twist::Partiql | Twist::Literal => "",
            Twist::ByArn => "-arn",
            Twist::Rejected => "-rejected",
            Twist::Elsewhere => "-elsewhere",
        };
        format!("{route}{}{twist}", self.action.words().0)
    }
}

impl Cast {
    fn ways(self) -> Vec<Way> {
        if let Self::Only(action, count) = self {
            return vec![Way::plain(Route::Batch, action); count];
        }
        if self == Self::Literals {
            let ways = [Action::Insert, Action::Amend, Action::Delete]
                .map(|action| Way { twist: Twist::Literal, ..Way::plain(Route::Single, action) });
            return ways.into();
        }
        let mut ways = Vec::new();
        for twist in [Twist::None, Twist::Elsewhere, Twist::ByArn, Twist::Rejected, Twist::Partiql] {
            for route in [Route::Single, Route::Batch, Route::Transaction] {
                let actions = Action::BASIC.into_iter().chain(Action::FURTHER);
                ways.extend(actions.map(|action| Way { route, action, twist }));
            }
        }
        ways.retain(|way| way.is_told(self));
        ways
    }
}

/// What an item holds in its attribute `x`.
#[derive(Clone, Copy)]
pub(super) struct Holding {
    pub word: &'static str,
    pub fact: &'static str,
    pub value: fn() -> Value,
}

/// Their number is prime, so that they fall on other ways in each chapter.
#[rustfmt::skip]
pub(super) const HOLDINGS: [Holding; 7] = [
    Holding { word: "plain", fact: "hold a plain string", value: || json!({ "S": "a" }) },
    Holding { word: "digits", fact: "hold a number of 38 digits", value: || json!({ "N": "-1234567890123456789.0123456789012345678" }) },
    Holding { word: "text", fact: "hold text with quotes, CRLF, a raw U+2028 and other non-ASCII characters", value: || json!({ "S": HARD_TEXT }) },
    Holding { word: "bytes", fact: "hold bytes that are no UTF-8", value: || json!({ "B": "++///wA=" }) },
    Holding { word: "empty", fact: "hold empty values, null and false", value: || json!({ "L": [{ "S": "" }, { "M": {} }, { "L": [] }, { "NULL": true }, { "BOOL": false }] }) },
    Holding { word: "sets", fact: "hold sets", value: || json!({ "L": [{ "SS": ["1", "a"] }, { "NS": ["0.1", "9007199254740993"] }, { "BS": ["/w=="] }] }) },
    Holding { word: "typed", fact: "hold a map that looks like a typed value", value: || json!({ "M": { "N": { "S": "007" } } }) },
];

pub(super) const HARD_TEXT: &str = " \"a\",\\n\r\n\u{2028}e\u{301}😀 ";

/// The type of a story's sort key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SortKey {
    Text,
    Number,
    Bytes,
}

/// Two keys that a careless history takes for one, each as the end of its partition key and its sort key.
type Twins = (&'static str, [(&'static str, &'static str); 2]);

const SHARED: &str = "share their partition key with another item";

impl SortKey {
    pub fn descriptor(self) -> &'static str {
        match self {
            Self::Text => "S",
            Self::Number => "N",
            Self::Bytes => "B",
        }
    }

    pub fn value(self, text: &str) -> Value {
        json!({ self.descriptor(): text })
    }

    pub fn plain(self) -> Value {
        self.value(if self == Self::Bytes { "AQ==" } else { "1" })
    }

    fn second(self) -> Value {
        self.value(if self == Self::Bytes { "Ag==" } else { "2" })
    }

    #[rustfmt::skip]
    fn twins(self) -> &'static [Twins] {
        const JOINED: &str = "have a key that equals another one when its two parts are joined";
        match self {
            Self::Text => &[
                (SHARED, [("", "a"), ("", "A ")]),
                (JOINED, [("#a", "b"), ("", "a#b")]),
                (JOINED, [("|a", "b"), ("", "a|b")]),
                (JOINED, [(":a", "b"), ("", "a:b")]),
            ],
            Self::Number => &[
                (SHARED, [("", "9007199254740992"), ("", "9007199254740993")]),
                (JOINED, [("1", "23"), ("12", "3")]),
            ],
            Self::Bytes => &[(SHARED, [("", "/w=="), ("", "/g==")])],
        }
    }
}

/// A time in the life of a table: its word in a key, and its phrase in an explanation.
pub(super) type When = (&'static str, &'static str);

/// The writes of one time. The items that they change were put in the listed chapters, which take turns, or else just
/// before.
pub(super) type Chapter = (When, Cast, &'static [When]);

pub(super) struct Key {
    /// In DynamoDB JSON.
    pub attributes: Value,
    /// The sort key as its first put spells it.
    pub first_sort_key: Value,
    pub way: Way,
    pub when: When,
    /// When the item is put that `way` changes.
    pub prepared: Option<When>,
    pub held: Value,
    /// Attributes that only its prepared item has.
    pub further: Value,
    /// A write after its own.
    pub sequel: Option<(When, Action)>,
    pub twin: Option<Twin>,
    /// What is true of it at any time, each as the end of "the items that ...".
    pub facts: Vec<&'static str>,
}

impl Key {
    pub fn new(partition_key: &str, sort_key: Value, way: Way, when: When) -> Self {
        Self {
            attributes: json!({ "pk": { "S": partition_key }, "sk": sort_key }),
            first_sort_key: sort_key,
            way,
            when,
            prepared: None,
            held: Value::Null,
            further: Value::Null,
            sequel: None,
            twin: None,
            facts: Vec::new(),
        }
    }

    /// A key whose item is put once.
    pub fn kept(partition_key: &str, sort_key: Value, when: When) -> Self {
        let way = Way::plain(Route::Batch, Action::Keep);
        Self { prepared: Some(when), ..Self::new(partition_key, sort_key, way, when) }
    }
}

/// The keys of all chapters.
pub(super) fn generate(sort: SortKey, chapters: &[Chapter]) -> Vec<Key> {
    let mut keys = Vec::new();
    for (number, &(when, cast, earlier)) in chapters.iter().enumerate() {
        // Not every value has a literal.
        let count = if cast == Cast::Literals { 1 } else { usize::MAX };
        let mut holdings = HOLDINGS.iter().take(count).cycle().skip(number);
        let earliest = earlier.first();
        let mut earlier = earlier.iter().cycle().skip(number);
        let mut add = |way: Way, name: Option<String>, sort_key, fact: Option<&'static str>| {
            // A key that is hard by itself has nothing else that could be the reason.
            let Some(holding) = fact.map_or_else(|| holdings.next(), |_| HOLDINGS.first()) else {
                return;
            };
            let name = name.unwrap_or_else(|| format!("{}/{}", way.word(), holding.word));
            let prepared = match way.action {
                Action::Keep => Some(earliest),
                action => action.needs_item().then(|| earlier.next()),
            };
            keys.push(Key {
                prepared: prepared.map(|it| *it.unwrap_or(&when)),
                held: (holding.value)(),
                facts: vec![fact.unwrap_or(holding.fact)],
                ..Key::new(&format!("{}/{name}", when.0), sort_key, way, when)
            });
        };
        for way in cast.ways() {
            add(way, None, sort.plain(), None);
        }
        let [insert, delete, keep] =
            [Action::Insert, Action::Delete, Action::Keep].map(|it| Way::plain(Route::Single, it));
        // A store that keeps a partition as one object may take all of it for one item.
        for way in [insert, delete].into_iter().filter(|_| matches!(cast, Cast::All | Cast::Few)) {
            let name = format!("siblings/{}", way.word());
            add(way, Some(name.clone()), sort.plain(), Some(SHARED));
            add(keep, Some(name), sort.second(), Some(SHARED));
        }
        if cast != Cast::All {
            continue;
        }
        // The deletion of one twin takes the other with it, if the two are confused.
        for (pair, (fact, twins)) in sort.twins().iter().enumerate() {
            for (way, (end, sort_key)) in [insert, delete].into_iter().zip(twins) {
                let name = format!("twins-{pair}/{end}");
                add(way, Some(name), sort.value(sort_key), Some(fact));
            }
        }
        if sort == SortKey::Number {
            let fact = "have a number key that was spelled in two ways";
            let name = "respelled".to_owned();
            add(delete, Some(name), sort.value("1.5"), Some(fact));
            if let Some(key) = keys.last_mut() {
                key.first_sort_key = sort.value("1.50");
            }
        }
    }
    keys
}
