//! Collects the steps of a story, and knows what each table holds and why.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::MEANWHILE;
use super::keys::{self, Action, Chapter, Key, Route, SortKey, Twist, Way, When};
use super::writes::{self, Change, Version};

/// The table that a story is about.
pub(super) const TABLE: &str = "${t}";
/// Another table, whose name begins with that of the first.
pub(super) const NEIGHBOUR: &str = "${t2}";
pub(super) const BUCKET: &str = "${files}";
pub(super) const DAY_S: u64 = 86_400;

/// The most writes in a BatchWriteItem (ITEM-016).
const BATCH_WRITES_MAX: usize = 25;
/// More than 256 versions of an item, and with four items more than 1,024 in their table.
const CHURN_VERSIONS: usize = 260;

/// A write that was sent.
pub(super) struct Write {
    pub key: usize,
    pub way: Way,
    pub when: When,
    /// The waits before it.
    pub at_s: u64,
    pub table: String,
    pub change: Change,
    /// For an imported item: the `put` of its object, cut down to this item, and the ImportTable.
    pub import_steps: Vec<Value>,
}

/// What a table holds at an instant.
#[derive(Clone, Default)]
pub(super) struct State {
    /// For each key, the writes that this table has received or inherited, by their positions in the log.
    pub writes: BTreeMap<usize, Vec<usize>>,
    /// The length of the log.
    pub position: usize,
    /// The length of the log when recovery was last turned on.
    pub enabled_position: Option<usize>,
    /// The length of the log when the table was restored.
    pub restored_position: Option<usize>,
    pub at_s: u64,
}

/// A step that compares what has come back.
#[derive(Clone)]
pub(super) struct Comparison {
    /// What was asked for, such as "the export as ION".
    pub subject: String,
    pub state: State,
    /// For an incremental export, the state at the start of its period.
    pub start: Option<State>,
    /// The keys that a filter or a prefix leaves out.
    pub unselected: Vec<usize>,
    /// The expected item or record of each key that has one.
    pub expected: BTreeMap<usize, Value>,
    /// The length of the log at the step.
    pub position: usize,
}

/// Something that has happened to [`TABLE`], with its phrases for earlier and for later writes.
pub(super) struct Event {
    /// The length of the log.
    pub position: usize,
    pub before: &'static str,
    pub after: &'static str,
}

pub(super) struct Teller {
    pub sort: SortKey,
    pub events: Vec<Event>,
    pub keys: Vec<Key>,
    pub log: Vec<Write>,
    pub comparisons: Vec<Comparison>,
    /// Whether puts carry the attribute that a filter selects by.
    pub has_filter: bool,
    tables: BTreeMap<String, State>,
    steps: Vec<Value>,
    /// The entries of the case's `tables`.
    pub prepared: Vec<&'static str>,
    pub has_bucket: bool,
    /// The members of CreateTable that give each table its indexes.
    pub indexes: Value,
    /// For the position of a step, how many of the writes after it another client sends while it waits for its
    /// response.
    meanwhile: Map<String, Value>,
    waited_s: u64,
}

impl Teller {
    /// A story whose case prepares [`TABLE`], and [`NEIGHBOUR`] if a key is written there.
    pub fn new(sort: SortKey, chapters: &[Chapter]) -> Self {
        let mut teller = Self::without_tables(sort, chapters);
        let has_neighbour = teller.keys.iter().any(|it| it.way.twist == Twist::Elsewhere);
        teller.prepared.push("t");
        teller.prepared.extend(has_neighbour.then_some("t2"));
        teller
    }

    pub fn without_tables(sort: SortKey, chapters: &[Chapter]) -> Self {
        Self {
            sort,
            keys: keys::generate(sort, chapters),
            events: Vec::new(),
            log: Vec::new(),
            comparisons: Vec::new(),
            has_filter: false,
            tables: BTreeMap::new(),
            steps: Vec::new(),
            prepared: Vec::new(),
            has_bucket: false,
            indexes: Value::Null,
            meanwhile: Map::new(),
            waited_s: 0,
        }
    }

    pub fn into_case_members(self) -> Map<String, Value> {
        let table = json!({ "range": format!("sk:{}", self.sort.descriptor()) });
        let table = writes::with(&table, json!({ "with": self.indexes }));
        let tables = self.prepared.iter().map(|name| (*name, table.clone()));
        let members = [
            Some(("tables", Value::from_iter(tables))),
            self.has_bucket.then(|| ("buckets", json!(["files"]))),
            (self.waited_s >= DAY_S).then(|| ("needs", json!(["movable-clock"]))),
            (!self.meanwhile.is_empty()).then(|| (MEANWHILE, self.meanwhile.into())),
            Some(("steps", self.steps.into())),
        ];
        let members = members.into_iter().flatten();
        Map::from_iter(members.map(|(name, value)| (name.to_owned(), value)))
    }

    pub fn push(&mut self, step: Value) {
        self.steps.push(step);
    }

    pub fn wait(&mut self, seconds: u64, why: &str) {
        self.waited_s += seconds;
        self.push(json!({ "wait_s": seconds, "why": why }));
    }

    pub fn note_event(&mut self, before: &'static str, after: &'static str) {
        let position = self.log.len();
        self.events.push(Event { position, before, after });
    }

    pub fn state(&self, table: &str) -> State {
        State { position: self.log.len(), at_s: self.waited_s, ..self.tables.get(table).cloned().unwrap_or_default() }
    }

    /// Takes note of a restored table with the items of `state`.
    pub fn set_state(&mut self, table: &str, state: &State) {
        let state = State { enabled_position: None, restored_position: Some(self.log.len()), ..state.clone() };
        self.tables.insert(table.to_owned(), state);
    }

    pub fn item(&self, state: &State, key: usize) -> Option<&Value> {
        let writes = state.writes.get(&key)?.iter().rev();
        let mut writes = writes.filter_map(|position| self.log.get(*position));
        let last = writes.find(|it| it.way.twist != Twist::Rejected)?;
        last.change.result.as_ref()
    }

    pub fn items(&self, state: &State) -> BTreeMap<usize, Value> {
        let item = |key: &usize| Some((*key, self.item(state, *key)?.clone()));
        state.writes.keys().filter_map(item).collect()
    }

    /// A comparison with every item of a state.
    pub fn comparison(&self, subject: &str, state: &State) -> Comparison {
        Comparison {
            subject: subject.to_owned(),
            state: state.clone(),
            start: None,
            unselected: Vec::new(),
            expected: self.items(state),
            position: self.log.len(),
        }
    }

    /// Adds an `items` or `export` step, whose member `list` gets what is expected.
    pub fn compare(&mut self, mut step: Value, list: &str, comparison: Comparison) {
        if let Value::Object(members) = &mut step {
            let expected = comparison.expected.values().cloned();
            members.insert(list.to_owned(), expected.collect());
            members.insert("note".to_owned(), comparison.subject.as_str().into());
        }
        self.push(step);
        self.comparisons.push(comparison);
    }

    /// The members of CreateTable.
    pub fn definition(&self, table: &str) -> Value {
        let definition = json!({
            "TableName": table,
            "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }, { "AttributeName": "sk", "KeyType": "RANGE" }],
            "AttributeDefinitions": [
                { "AttributeName": "pk", "AttributeType": "S" },
                { "AttributeName": "sk", "AttributeType": self.sort.descriptor() },
            ],
            "BillingMode": "PAY_PER_REQUEST",
        });
        writes::with(&definition, self.indexes.clone())
    }

    pub fn await_table(&mut self, table: &str, status: &str) {
        self.push(json!({ "table": table, "becomes": status, "within_s": 1800 }));
    }

    /// Returns what the table held.
    pub fn request_deletion(&mut self, table: &str) -> State {
        self.push(json!({ "call": "DeleteTable", "in": { "TableName": table } }));
        let state = self.state(table);
        self.tables.remove(table);
        state
    }

    pub fn delete_table(&mut self, table: &str) -> State {
        let state = self.request_deletion(table);
        self.await_table(table, "GONE");
        state
    }

    pub fn create_table(&mut self, table: &str) {
        self.push(json!({ "call": "CreateTable", "in": self.definition(table) }));
        self.await_table(table, "ACTIVE");
    }

    /// Gives the name of a deleted table to one that has nothing else in common with it.
    pub fn create_unlike_table(&mut self, table: &str) {
        let keys = json!({
            "KeySchema": [{ "AttributeName": "id", "KeyType": "HASH" }],
            "AttributeDefinitions": [{ "AttributeName": "id", "AttributeType": "N" }],
        });
        let why = "The name now belongs to a table with other keys";
        self.push(json!({ "call": "CreateTable", "in": writes::with(&self.definition(table), keys), "note": why }));
        self.await_table(table, "ACTIVE");
    }

    pub fn set_recovery(&mut self, table: &str, is_on: bool) {
        self.specify_recovery(table, is_on, None);
    }

    pub fn specify_recovery(&mut self, table: &str, is_on: bool, period_days: Option<u8>) {
        let specification = json!({ "PointInTimeRecoveryEnabled": is_on });
        let specification = writes::with(&specification, json!({ "RecoveryPeriodInDays": period_days }));
        // A table that has just become ACTIVE may not be known to this operation yet (PITR-CFG-020).
        self.push(json!({
            "call": "UpdateContinuousBackups",
            "in": { "TableName": table, "PointInTimeRecoverySpecification": specification },
            "until": { "status": 200 },
            "always": { "error": ["TableNotFoundException", "ContinuousBackupsUnavailableException"] },
            "within_s": 120,
        }));
        let state = self.tables.entry(table.to_owned()).or_default();
        state.enabled_position = is_on.then(|| state.enabled_position.unwrap_or(self.log.len()));
    }

    /// Each key's number of a version that no other write has. A key's own put is on the other side of the filter.
    fn version(&self, key: usize, is_own: bool) -> Version {
        let number = 2 * key + usize::from(is_own);
        Version {
            number: json!({ "N": number.to_string() }),
            is_selected: self.has_filter.then_some((key + usize::from(is_own)).is_multiple_of(2)),
        }
    }

    /// The puts of the items that are prepared at a time, for that chapter and for later ones.
    pub fn preparations(&self, when: When) -> Vec<(usize, Change)> {
        let keys = self.keys.iter().enumerate();
        let keys = keys.filter(|(_, key)| key.prepared == Some(when));
        keys.map(|(number, key)| (number, Change::preparing(key, &self.version(number, false)))).collect()
    }

    /// The own writes of a key.
    fn changes(&self, table: &str, number: usize) -> Vec<Change> {
        let old = self.tables.get(table).and_then(|it| self.item(it, number));
        let version = self.version(number, true);
        let key = self.keys.get(number);
        key.map_or_else(Vec::new, |key| Change::all_of(key, key.way.action, &version, old))
    }

    /// Sends the writes of a chapter that follow the own write of their key.
    fn tell_sequels(&mut self, when: When, table: &str) {
        for number in 0..self.keys.len() {
            let Some((key, (_, action))) =
                (self.keys.get(number)).and_then(|it| Some((it, it.sequel.filter(|(at, _)| *at == when)?)))
            else {
                continue;
            };
            let old = self.tables.get(table).and_then(|it| self.item(it, number));
            let version = self.version(self.keys.len() + number, true);
            let way = Way::plain(Route::Single, action);
            for change in Change::all_of(key, action, &version, old) {
                self.send(when, table, &[(number, way, change)]);
            }
        }
    }

    /// Adds a write to the log, and to the table that it reaches.
    pub fn record(&mut self, table: &str, write: Write) {
        let state = self.tables.entry(table.to_owned()).or_default();
        let writes = state.writes.entry(write.key).or_default();
        writes.push(self.log.len());
        self.log.push(Write { at_s: self.waited_s, ..write });
    }

    /// Sends the writes of a chapter to a table.
    pub fn tell(&mut self, when: When, table: &str) {
        let preparing = Way::plain(Route::Batch, Action::Insert);
        let preparations = self.preparations(when).into_iter();
        let preparations = Vec::from_iter(preparations.map(|(key, it)| (key, preparing, it)));
        for batch in preparations.chunks(BATCH_WRITES_MAX) {
            self.send(when, table, batch);
        }
        let mut own = Vec::new();
        for (number, key) in self.keys.iter().enumerate() {
            if key.when == when {
                let changes = self.changes(table, number).into_iter();
                own.extend(changes.map(|change| (number, key.way, change)));
            }
        }
        // A write to the neighbour joins the request for the table itself.
        let request = |way: &Way| match way.twist {
            Twist::None | Twist::Elsewhere => (0, way.route as u8),
            twist => (twist as u8, way.route as u8),
        };
        own.sort_by_key(|(_, way, _)| request(way));
        // A batch of several writes is polled, which is no way to find out whether a service takes ARNs.
        let is_alone = |way: &Way| way.route == Route::Single || (way.route, way.twist) == (Route::Batch, Twist::ByArn);
        for writes in own.chunk_by(|(_, a, _), (_, b, _)| request(a) == request(b) && !is_alone(a)) {
            if writes.iter().all(|(_, way, _)| way.action == Action::Churn) {
                self.churn(table, writes);
            }
            self.send(when, table, writes);
        }
        self.tell_sequels(when, table);
    }

    /// Lets another client send the writes of a chapter while the last step waits for its response. They have to be
    /// safe to repeat.
    pub fn tell_meanwhile(&mut self, when: When, table: &str) {
        let first = self.steps.len();
        self.tell(when, table);
        let count = self.steps.len() - first;
        (self.meanwhile).insert(first.saturating_sub(1).to_string(), count.into());
    }

    /// Puts the versions before the last one.
    fn churn(&mut self, table: &str, writes: &[(usize, Way, Change)]) {
        let version = Version { number: json!({ "N": "-${version}" }), is_selected: None };
        let keys = writes.iter().filter_map(|(key, ..)| self.keys.get(*key));
        let changes = Vec::from_iter(keys.flat_map(|key| Change::all_of(key, Action::Churn, &version, None)));
        let changes = Vec::from_iter(changes.iter().map(|it| (table, it)));
        let step = writes::step(Way::plain(Route::Batch, Action::Churn), &changes);
        let versions = Vec::from_iter(1..CHURN_VERSIONS);
        self.push(json!({ "each": { "version": versions }, "do": [step] }));
    }

    /// Sends one request.
    fn send(&mut self, when: When, table: &str, writes: &[(usize, Way, Change)]) {
        let address = |way: &Way| match way.twist {
            Twist::ByArn => "${t.arn}",
            Twist::Elsewhere => NEIGHBOUR,
            Twist::None | Twist::Rejected | Twist::Partiql | Twist::Literal => table,
        };
        let changes = Vec::from_iter(writes.iter().map(|(_, way, it)| (address(way), it)));
        if let Some((_, way, _)) = writes.first() {
            self.push(writes::step(*way, &changes));
        }
        for (key, way, change) in writes {
            let write = Write::new(*key, *way, when, address(way), change.clone());
            let is_elsewhere = way.twist == Twist::Elsewhere;
            self.record(if is_elsewhere { NEIGHBOUR } else { table }, write);
        }
    }
}

impl Write {
    pub fn new(key: usize, way: Way, when: When, table: &str, change: Change) -> Self {
        Self { key, way, when, at_s: 0, table: table.to_owned(), change, import_steps: Vec::new() }
    }
}
