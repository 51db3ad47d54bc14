//! CSV sources (IMPORT-032..035, VALIDATION-023, -024).

use std::io::BufReader;

use lookback_formats::import::ImportSource;
use serde_json::{Value, json};

use crate::source::{gzip, read, read_from};

/// An import description for CSV with these options, and the key attributes `pk` (S), `sk` (N) and `bin` (B).
fn csv(options: Value) -> Value {
    json!({
        "InputFormat": "CSV",
        "InputFormatOptions": {"Csv": options},
        "TableCreationParameters": {
            "TableName": "orders",
            "KeySchema": [],
            "AttributeDefinitions": [
                {"AttributeName": "pk", "AttributeType": "S"},
                {"AttributeName": "sk", "AttributeType": "N"},
                {"AttributeName": "bin", "AttributeType": "B"},
            ],
        },
    })
}

/// The example from the documentation. `qty` is not a key attribute, so it is imported as a string.
#[test]
fn non_key_columns_are_imported_as_strings() {
    let object = "pk;qty;note\no-1;3;first\no-2;1;second\n";
    let parsed = read(csv(json!({"Delimiter": ";"})), object.as_bytes());
    let first = json!({"pk": {"S": "o-1"}, "qty": {"S": "3"}, "note": {"S": "first"}});
    assert_eq!(parsed.items[0], Some(first));
    assert_eq!(parsed.accepted_and_rejected(), (2, 0));
    assert_eq!(parsed.bytes, object.len() as u64);
}

#[test]
fn key_attributes_have_their_declared_types() {
    let parsed = read(csv(json!({})), b"pk,sk,bin,SK\na,5,AP8=,5\n");
    let item = json!({
        "pk": {"S": "a"},
        "sk": {"N": "5"},
        "bin": {"B": "AP8="},
        "SK": {"S": "5"},
    });
    assert_eq!(parsed.items, [Some(item)]);
}

#[test]
fn a_key_out_of_range_skips_its_row_and_one_that_is_no_number_stops_the_parsing() {
    let parsed = read(csv(json!({})), b"pk,sk\na,1E126\nb,1\nc,x\nd,2\n");
    assert_eq!(parsed.accepted_and_rejected(), (1, 2));
}

/// IMPORT-021, -059.
#[test]
fn an_empty_object_is_an_error_only_where_a_header_line_is_needed() {
    for compression in ["NONE", "GZIP", "ZSTD"] {
        for (mut import, errors) in [(csv(json!({})), 1), (csv(json!({"HeaderList": ["pk"]})), 0), (json!({}), 0)] {
            import["InputCompressionType"] = compression.into();
            assert_eq!(read(import, b"").accepted_and_rejected(), (0, errors), "{compression}");
        }
    }
}

#[test]
fn the_likely_cause_of_a_missing_key_is_named() {
    let cause = |mut import: Value, object: &str| {
        import["TableCreationParameters"]["KeySchema"] = json!([{"AttributeName": "id", "KeyType": "HASH"}]);
        let source = ImportSource::of(&serde_json::from_value(import).unwrap()).unwrap();
        source.likely_cause(object.as_bytes())
    };
    let plain = || csv(json!({}));
    let listed = |names: [&str; 2]| csv(json!({"HeaderList": names}));
    let mut json = plain();
    json["InputFormat"] = "DYNAMODB_JSON".into();
    for (import, object, start) in [
        (plain(), "i\0d\0,\0n\0", "the object is in UTF-16"),
        (plain(), "id;price\nA1;1,5\n", r#"the columns are separated by ";""#),
        (plain(), "\u{feff}\"id\";\"name\"\r\n", r#"the columns are separated by ";""#),
        (plain(), "name\tid\n", r#"the columns are separated by "\t""#),
        (csv(json!({"Delimiter": ";"})), "id,name\n", r#"the columns are separated by ",""#),
        (plain(), "Orders by id\n\nid,name\n", "the header is on line 3"),
        (plain(), "sep=;\nid;name\n", "the header is on line 2: remove the lines above it; the columns"),
        (plain(), "ID,name\n", r#"the key is "id", not "ID""#),
        (plain(), "name, id\n", r#"the key is "id", not " id""#),
        (plain(), "order id,name\n", "the first line has no column"),
        (plain(), "A1,Ann\n", "the first line has no column"),
        (listed(["Id", "name"]), "A1,Ann\n", r#"the key is "id", not "Id""#),
        (listed(["id", "name"]), "A1;Ann\n", r#"the columns are separated by ";""#),
        (json.clone(), r#"{"Item":{"ID":{"S":"a"}}}"#, r#"the key is "id", not "ID""#),
    ] {
        let cause = cause(import, object).unwrap_or_default();
        assert!(cause.starts_with(start), "{object:?}: {cause}");
    }
    for (import, object) in [
        (plain(), "id,ID\n,a;b\n"),
        (plain(), ""),
        (listed(["id", "name"]), "A1,a;b,c\n"),
        (json, r#"{"Item":{"ID":{"S":"a"},"id":{"N":"1"}}}"#),
    ] {
        assert_eq!(cause(import, object), None, "{object:?}");
    }
}

#[test]
fn with_a_header_list_the_first_line_is_data() {
    let options = json!({"HeaderList": ["pk", "v"]});
    let parsed = read(csv(options), b"pk,v\na,1\n");
    let items: Vec<Value> = parsed.items.into_iter().flatten().collect();
    let expected = [json!({"pk": {"S": "pk"}, "v": {"S": "v"}}), json!({"pk": {"S": "a"}, "v": {"S": "1"}})];
    assert_eq!(items, expected);
}

#[test]
fn every_documented_delimiter_is_supported() {
    for delimiter in [",", ";", ":", "|", "\t", " "] {
        let object = format!("pk{delimiter}v\na{delimiter}1\n");
        let parsed = read(csv(json!({"Delimiter": delimiter})), object.as_bytes());
        let item = json!({"pk": {"S": "a"}, "v": {"S": "1"}});
        assert_eq!(parsed.items, [Some(item)], "{delimiter:?}");
    }
}

#[test]
fn an_unescaped_quote_stops_the_parsing_of_its_object() {
    let good = read(csv(json!({})), b"pk,v\n\"\"\"123\"\"\",\"\"\n");
    let item = json!({"pk": {"S": "\"123\""}});
    assert_eq!(good.items, [Some(item)]);
    for row in [r#"x,"a \"b\" c""#, "x,\"open", "12\" pipe,x", "\"a\"b,x"] {
        let object = format!("pk,v\na,1\n{row}\nb,2\n");
        let parsed = read(csv(json!({})), object.as_bytes());
        assert_eq!(parsed.accepted_and_rejected(), (1, 1), "{row}");
        assert!(parsed.errors[0].contains("line 3"), "{:?}", parsed.errors);
    }
    let quote_at_eof = read(csv(json!({})), b"pk,v\na,\"1\"");
    assert_eq!(quote_at_eof.accepted_and_rejected(), (1, 0));
}

/// Undocumented: a row with the wrong number of columns stops the parsing of its object.
#[test]
fn quoted_cells_may_contain_delimiters_and_a_short_row_stops_the_parsing() {
    let object = b"pk,v\n\"a,b\",\"say \"\"x\"\"\"\nc\nd,1\n";
    let parsed = read(csv(json!({})), object);
    let quoted = json!({"pk": {"S": "a,b"}, "v": {"S": "say \"x\""}});
    assert_eq!(parsed.items, [Some(quoted), None]);
}

/// Spreadsheet programs write a byte-order mark, and quote the first cell if it contains a comma.
#[test]
fn a_byte_order_mark_may_precede_a_quoted_cell() {
    let object = b"\xef\xbb\xbf\"p,k\",v\na,1\n";
    let item = json!({"p,k": {"S": "a"}, "v": {"S": "1"}});
    // The mark may be split across reads.
    for buffer_bytes in 1..5 {
        let object = BufReader::with_capacity(buffer_bytes, &object[..]);
        assert_eq!(read_from(csv(json!({})), object).items, [Some(item.clone())]);
    }
}

#[test]
fn csv_may_be_compressed_too() {
    let mut members = csv(json!({}));
    members["InputCompressionType"] = json!("GZIP");
    assert_eq!(read(members, &gzip("pk\na\nb\n")).accepted_and_rejected(), (2, 0));
}

#[test]
fn a_line_of_spaces_is_skipped() {
    let parsed = read(csv(json!({})), b"pk,v\na,1\n   \nb,2\n \n");
    assert_eq!(parsed.accepted_and_rejected(), (2, 0));
}

#[test]
fn the_dialects_of_excel_pandas_and_the_aws_console_give_the_same_items() {
    let expected = [
        Some(json!({"pk": {"S": "é"}, "sk": {"N": "1"}, "v": {"S": "a,\"b\"\nc\\"}})),
        Some(json!({"pk": {"S": "007"}})),
    ];
    for object in [
        "\u{feff}pk,sk,v,,\r\né,1,\"a,\"\"b\"\"\nc\\\",,\r\n007,,,,\r\n",
        "pk,sk,v\ré,1,\"a,\"\"b\"\"\nc\\\"\r007,,",
        "pk,sk,v\né,1.0,\"a,\"\"b\"\"\nc\\\"\n007,,\n",
        "\"pk\",\"sk\",\"v\"\n\"é\",\"1\",\"a,\"\"b\"\"\nc\\\"\n\"007\",\"\",\"\"",
    ] {
        assert_eq!(read(csv(json!({})), object.as_bytes()).items, expected, "{object}");
    }
}

#[test]
fn a_cell_of_spaces_is_kept_and_a_duplicate_column_is_an_error() {
    assert_eq!(read(csv(json!({})), b"pk\n\" \"\n").items, [Some(json!({"pk": {"S": " "}}))]);
    let duplicate_column = read(csv(json!({})), b"pk,v,v\na,1,2\n");
    assert_eq!(duplicate_column.errors, ["Two columns are named \"v\"; rename one of them"]);
}
