//! The stories of imports. A key stands for the format and options of its import, the place of its object, and what it
//! holds.

use serde_json::{Value, json};

use super::IonLine;
use super::keys::{Action, HARD_TEXT, HOLDINGS, Holding, Key, Route, SortKey, Way, When};
use super::teller::{BUCKET, Teller, Write};
use super::writes::{Change, with};

const JSON: &str = "DYNAMODB_JSON";
const ION: &str = "ION";
const CSV: &str = "CSV";
const COLUMNS: [&str; 4] = ["x", "sk", "pk", "v"];

/// The objects of an import: their place, and their key after the import's folder.
/// The names promise other formats, which must not matter (IMPORT-025).
#[rustfmt::skip]
const OBJECTS: [(When, &str); 4] = [
    (("first", "from the first object"), "in/a"),
    (("nested", "from an object in a subfolder"), "in/b/c d.txt"),
    (("sibling", "from an object whose key continues the prefix without a slash"), "in2"),
    (("outside", "from an object outside the prefix"), "out/in/a"),
];

/// What a cell of CSV can hold.
#[rustfmt::skip]
const CELLS: [Holding; 5] = [
    Holding { word: "plain", fact: "hold a plain string", value: || json!({ "S": "a" }) },
    Holding { word: "text", fact: "hold text with quotes, CRLF, a raw U+2028 and other non-ASCII characters", value: || json!({ "S": HARD_TEXT }) },
    Holding { word: "delimiters", fact: "hold every delimiter", value: || json!({ "S": "a,b;c:d|e\tf g" }) },
    Holding { word: "digits", fact: "hold text that looks like a number", value: || json!({ "S": "007" }) },
    Holding { word: "empty", fact: "have an empty cell", value: || Value::Null },
];

/// The members of an ImportTable that change how its objects are read.
#[derive(Clone, Copy)]
struct Source {
    format: &'static str,
    compression: Option<&'static str>,
    delimiter: Option<char>,
    has_header_list: bool,
}

impl Source {
    fn of(format: &'static str, compression: Option<&'static str>) -> Self {
        Self { format, compression, delimiter: None, has_header_list: false }
    }

    /// A prefix may end with a slash, and then selects less.
    fn prefix(self) -> &'static str {
        if self.compression == Some("GZIP") { "in/" } else { "in" }
    }

    fn subject(self) -> String {
        let options = [
            self.compression.map(|it| format!("compression {it}")),
            self.delimiter.map(|it| format!("the delimiter {it:?}")),
            self.has_header_list.then(|| "a HeaderList".to_owned()),
        ];
        let options = Vec::from_iter(options.into_iter().flatten()).join(" and ");
        let joint = if options.is_empty() { "" } else { " with " };
        format!("the import of {}{joint}{options}", self.format)
    }

    fn row(self, cells: [&str; 4]) -> Value {
        csv_row(&cells, self.delimiter).into()
    }

    fn put(self, key: &str, items: &[&Value], ion_line: IonLine) -> Value {
        let line = |item: &&Value| match self.format {
            CSV => self.row(COLUMNS.map(|name| {
                let typed = item.get(name).and_then(Value::as_object);
                typed.and_then(|it| it.values().next()?.as_str()).unwrap_or_default()
            })),
            ION => ion_line(item).into(),
            _ => json!({ "Item": item }),
        };
        let header = (self.format == CSV && !self.has_header_list).then(|| self.row(COLUMNS));
        let lines = Value::from_iter(header.into_iter().chain(items.iter().map(line)));
        let compress = self.compression.filter(|it| *it != "NONE");
        let step = json!({ "put": key, "bucket": BUCKET, "lines": lines });
        with(&step, json!({ "compress": compress }))
    }

    /// The ImportTable of the folder `name` into the table `${case}-NAME`.
    fn call(self, teller: &Teller, name: &str) -> Value {
        let table = format!("${{case}}-{name}");
        let csv = json!({ "Delimiter": self.delimiter, "HeaderList": self.has_header_list.then_some(COLUMNS) });
        let has_options = self.delimiter.is_some() || self.has_header_list;
        let input = json!({
            "S3BucketSource": { "S3Bucket": BUCKET, "S3KeyPrefix": format!("{name}/{}", self.prefix()) },
            "InputFormat": self.format,
            "InputCompressionType": self.compression,
            "InputFormatOptions": has_options.then(|| json!({ "Csv": with(&csv, json!({})) })),
            "ClientToken": table,
            "TableCreationParameters": teller.definition(&table),
        });
        json!({ "call": "ImportTable", "in": with(&input, json!({})), "bind": { name: "/ImportTableDescription/ImportArn" } })
    }
}

/// A row as in RFC 4180, with quotes only where they are needed (IMPORT-053).
fn csv_row(cells: &[&str], delimiter: Option<char>) -> String {
    let delimiter = delimiter.unwrap_or(',');
    let cells = cells.iter().map(|cell| match cell.contains([delimiter, '"', '\r', '\n']) {
        true => format!("\"{}\"", cell.replace('"', "\"\"")),
        false => (*cell).to_owned(),
    });
    Vec::from_iter(cells).join(&delimiter.to_string())
}

/// Waits for the import `name`. One that has FAILED keeps the items that it could read (IMPORT-016), so those are
/// compared.
fn await_import(teller: &mut Teller, name: &str) -> String {
    teller.push(json!({
        "call": "DescribeImport",
        "in": { "ImportArn": format!("${{{name}}}") },
        "until": { "body": { "ImportTableDescription": { "ImportStatus": { "$one_of": ["COMPLETED", "FAILED"] } } } },
        "within_s": 1800,
    }));
    let table = format!("${{case}}-{name}");
    teller.push(json!({ "table": table, "becomes": "ACTIVE", "within_s": 30 }));
    table
}

/// The place of an object, its key, and the puts of its items.
type Object = (When, &'static str, Vec<(usize, Change)>);

/// Puts the objects of an import, and starts it.
fn start_import(teller: &mut Teller, (source, name): (Source, &str), objects: Vec<Object>, ion_line: IonLine) {
    teller.has_bucket = true;
    let (call, table) = (source.call(teller, name), format!("${{case}}-{name}"));
    for (when, object, puts) in objects {
        let object = format!("{name}/{object}");
        let items = Vec::from_iter(puts.iter().filter_map(|(_, it)| it.result.as_ref()));
        teller.push(source.put(&object, &items, ion_line));
        for (key, change) in puts {
            let put = source.put(&object, &Vec::from_iter(&change.result), ion_line);
            let way = Way::plain(Route::Import, Action::Insert);
            let write = Write { import_steps: vec![put, call.clone()], ..Write::new(key, way, when, &table, change) };
            teller.record(&table, write);
        }
    }
    teller.push(call);
}

/// Creates a table by an import of the items that later chapters change. Returns its name.
pub(super) fn import_prepared_items(teller: &mut Teller, when: When) -> String {
    let objects = vec![(when, "in/a", teller.preparations(when))];
    let source = (Source::of(JSON, None), "imported");
    start_import(teller, source, objects, |_| String::new());
    await_import(teller, "imported")
}

/// Requests an import of another item for each key, under the name of the existing table `${case}-NAME`.
pub(super) fn refuse_import(teller: &mut Teller, name: &str) {
    let (source, object) = (Source::of(JSON, None), format!("{name}/in/a"));
    teller.has_bucket = true;
    let keys = teller.keys.iter();
    let items = Vec::from_iter(keys.map(|it| with(&it.attributes, json!({ "v": { "S": "refused" } }))));
    teller.push(source.put(&object, &Vec::from_iter(&items), |_| String::new()));
    let call = source.call(teller, name);
    teller.push(with(&call, json!({ "bind": null, "expect": { "status": 400 } })));
}

/// Either of two items with one key may win (IMPORT-014), but all reads of the table have to agree on the winner. An
/// invalid item leaves no trace in an index either.
pub(super) fn duplicates() -> Teller {
    let mut teller = Teller::without_tables(SortKey::Number, &[]);
    teller.add_indexes(false);
    // The index key of each rival, if it has one, and whether the two are in one object.
    let rivals = [
        ("moved", [Some(1), Some(2)], true),
        ("joined", [None, Some(3)], true),
        ("left", [Some(4), None], true),
        ("stayed", [Some(5), Some(5)], true),
        ("moved-far", [Some(6), Some(7)], false),
        ("joined-far", [None, Some(8)], false),
        ("left-far", [Some(9), None], false),
    ];
    let (mut objects, mut keys, mut mixtures) = ([Vec::new(), Vec::new()], Vec::new(), Vec::new());
    for (word, [first, second], is_near) in rivals {
        let key = json!({ "pk": { "S": format!("twice/{word}") }, "sk": SortKey::Number.plain() });
        let rival = |index_key: Option<u8>, name: &str| {
            let v = index_key.map(|it| json!({ "N": it.to_string() }));
            with(&key, json!({ "v": v, name: { "S": "a" } }))
        };
        let [near, far] = &mut objects;
        near.push(rival(first, "first"));
        if is_near { near } else { far }.push(rival(second, "second"));
        mixtures.push(with(&rival(None, "first"), rival(None, "second")));
        keys.push(key);
    }
    let subject = "the import of two items for each key";
    let claims = json!({ "contain": keys, "lack": mixtures });
    import_rivals(&mut teller, ("twice", subject), &objects, &claims);

    // These make their import FAILED, which would seem to explain any other defect. Each has its own object, which it
    // may end.
    let key = json!({ "pk": { "S": "twice/invalid" }, "sk": SortKey::Number.plain() });
    let valid = with(&key, json!({ "v": { "N": "1" } }));
    let wrong_index_key = with(&key, json!({ "v": { "S": "a" } }));
    let without_sort_key = json!({ "pk": { "S": "twice/keyless" }, "v": { "N": "10" } });
    let claims = json!({ "contain": [valid] });
    let objects = [valid, wrong_index_key, without_sort_key].map(|it| vec![it]);
    let subject = "the import of a valid and an invalid item for one key";
    import_rivals(&mut teller, ("invalid", subject), &objects, &claims);
    teller
}

/// Imports objects into a table of this name, of whose items only `claims` are known.
fn import_rivals(teller: &mut Teller, (name, subject): (&str, &str), objects: &[Vec<Value>], claims: &Value) {
    let source = Source::of(JSON, None);
    teller.has_bucket = true;
    for (number, items) in objects.iter().enumerate() {
        let object = format!("{name}/in/{number}");
        teller.push(source.put(&object, &Vec::from_iter(items), |_| String::new()));
    }
    teller.push(source.call(teller, name));
    let table = await_import(teller, name);
    teller.push(with(claims, json!({ "items": table, "note": subject })));
    teller.check_agreement(&table, subject);
}

/// Runs the imports side by side.
fn story(sources: &[Source], ion_line: IonLine) -> Teller {
    let mut teller = Teller::without_tables(SortKey::Number, &[]);
    let mut imports = Vec::new();
    for (number, source) in sources.iter().enumerate() {
        let name = format!("{}_{number}", source.format.to_lowercase());
        let holdings: &[Holding] = if source.format == CSV { &CELLS } else { &HOLDINGS };
        let (mut objects, mut unselected) = (Vec::new(), Vec::new());
        for (when, object) in OBJECTS {
            let is_selected = object.starts_with(source.prefix());
            let mut puts = Vec::new();
            for (holding, position) in holdings.iter().zip(0..) {
                let partition_key = format!("{name}/{}/{}", when.0, holding.word);
                let sort_key = json!({ "N": format!("{}.5", position - 1) });
                let way = Way::plain(Route::Import, Action::Insert);
                let mut key = Key::new(&partition_key, sort_key, way, when);
                key.facts.push(holding.fact);
                key.facts.extend((position == 0).then_some("are the first of their object"));
                let is_last = holdings.last().is_some_and(|it| it.word == holding.word);
                key.facts.extend(is_last.then_some("are the last of their object"));
                let attributes = json!({ "v": { "S": when.0 }, "x": (holding.value)() });
                puts.push((teller.keys.len(), Change::put(with(&key.attributes, attributes))));
                unselected.extend((!is_selected).then_some(teller.keys.len()));
                teller.keys.push(key);
            }
            objects.push((when, object, puts));
        }
        start_import(&mut teller, (*source, &name), objects, ion_line);
        imports.push((name, source.subject(), unselected));
    }
    for (name, subject, unselected) in imports {
        let table = await_import(&mut teller, &name);
        let mut comparison = teller.comparison(&subject, &teller.state(&table));
        comparison.expected.retain(|key, _| !unselected.contains(key));
        comparison.unselected = unselected;
        teller.compare(json!({ "items": table }), "are", comparison);
    }
    teller
}

pub(super) fn json(ion_line: IonLine) -> Teller {
    let sources = [None, Some("GZIP")].map(|it| Source::of(JSON, it));
    story(&sources, ion_line)
}

pub(super) fn ion(ion_line: IonLine) -> Teller {
    let sources = [Some("NONE"), Some("GZIP")].map(|it| Source::of(ION, it));
    story(&sources, ion_line)
}

pub(super) fn csv(ion_line: IonLine) -> Teller {
    let source =
        |compression, delimiter, has_header_list| Source { delimiter, has_header_list, ..Source::of(CSV, compression) };
    let sources = [source(None, None, false), source(Some("GZIP"), Some('\t'), false), source(None, Some('|'), true)];
    story(&sources, ion_line)
}

pub(super) fn zstd(ion_line: IonLine) -> Teller {
    let sources = [JSON, CSV].map(|it| Source::of(it, Some("ZSTD")));
    story(&sources, ion_line)
}
