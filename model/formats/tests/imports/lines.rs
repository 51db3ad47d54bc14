//! Import sources in DynamoDB JSON and Ion, which hold a sequence of items (IMPORT-017..021, -028..031).

use serde_json::json;

use crate::source::{json_lines, read};

#[test]
fn each_line_is_an_item() {
    let object = json_lines(3);
    let parsed = read(json!({}), object.as_bytes());
    assert_eq!(parsed.accepted_and_rejected(), (3, 0));
    assert_eq!(parsed.items[2], Some(json!({"pk": {"S": "k2"}})));
    assert_eq!(parsed.bytes, object.len() as u64);
}

/// Observed on AWS: record 5.5 in `corpus/records`.
#[test]
fn several_items_may_share_a_line() {
    let object = json_lines(5).replace('\n', "");
    assert_eq!(read(json!({}), object.as_bytes()).accepted_and_rejected(), (5, 0));
}

#[test]
fn blank_lines_are_skipped() {
    for object in ["", "\n", "  \n\t\n"] {
        let ion = json!({"InputFormat": "ION"});
        assert_eq!(read(json!({}), object.as_bytes()).accepted_and_rejected(), (0, 0));
        assert_eq!(read(ion, object.as_bytes()).accepted_and_rejected(), (0, 0));
    }
    let object = format!("\n{}\n \n{}", json_lines(1), json_lines(2));
    assert_eq!(read(json!({}), object.as_bytes()).accepted_and_rejected(), (3, 0));
}

#[test]
fn a_malformed_item_stops_the_parsing_of_its_object() {
    for bad in [
        "x",
        "{",
        "5",
        "{}",
        "{\"Keys\":{}}",
        "{\"Item\":5}",
        "[{\"pk\":{\"S\":\"a\"}}]",
        "{\"Item\":{\"pk\":{\"S\":5}}}",
    ] {
        let object = format!("{}{bad}\n{}", json_lines(2), json_lines(4));
        assert_eq!(read(json!({}), object.as_bytes()).accepted_and_rejected(), (2, 1), "{bad}");
    }
}

#[test]
fn an_invalid_value_skips_only_its_item() {
    for bad in ["{\"N\":\"1E126\"}", "{\"N\":\"1E2147483647\"}", "{}", "{\"SS\":[]}", "{\"S\":\"a\",\"N\":\"1\"}"] {
        let object = format!("{}{{\"Item\":{{\"pk\":{bad}}}}}\n{}", json_lines(2), json_lines(4));
        assert_eq!(read(json!({}), object.as_bytes()).accepted_and_rejected(), (6, 1), "{bad}");
    }
}

/// IMPORT-058.
#[test]
fn a_value_that_is_no_number_stops_the_parsing_of_its_object() {
    for bad in [
        json!({"N": "n/a"}),
        json!({"N": ""}),
        json!({"N": " 5"}),
        json!({"N": "1E2147483648"}),
        json!({"N": "1E-2147483648"}),
        json!({"NS": ["1", "NaN"]}),
        json!({"L": [{"N": "1E126"}, {"M": {"a": {"N": "1,5"}}}]}),
    ] {
        let object = format!("{}{}\n{}", json_lines(2), json!({"Item": {"v": bad}}), json_lines(4));
        let counts = read(json!({}), object.as_bytes()).accepted_and_rejected();
        assert_eq!(counts, (2, 1), "{bad}");
    }
}

/// Record 19.15.
#[test]
fn full_width_digits_are_digits() {
    let items = |number: &str| {
        let object = json!({"Item": {"v": {"N": number}}}).to_string();
        let parsed = read(json!({}), object.as_bytes());
        assert_eq!(parsed.accepted_and_rejected(), (1, 0), "{number}");
        parsed.items
    };
    assert_eq!(items("\u{ff15}\u{ff10}.\u{ff19}"), items("50.9"));
}

#[test]
fn an_ion_value_of_no_dynamodb_type_stops_the_parsing_of_its_object() {
    let counts = |value: &str| {
        let object = format!("{{Item:{{v:{value}}}}}\n{{Item:{{v:1.}}}}\n");
        read(json!({"InputFormat": "ION"}), object.as_bytes()).accepted_and_rejected()
    };
    for bad in ["2026-01-01T", "1e0", "name", "(a)", "usd::1.", "a::{}", "a::[1.]", "$dynamodb_SS::\"a\""] {
        assert_eq!(counts(bad), (0, 1), "{bad}");
    }
    assert_eq!(counts("1d126"), (1, 1));
}

/// IMPORT-029.
#[test]
fn an_incremental_export_record_is_rejected() {
    let line = "{\"Metadata\":{\"WriteTimestampMicros\":{\"N\":\"1\"}},\"Keys\":{\"pk\":{\"S\":\"a\"}}}\n";
    assert_eq!(read(json!({}), line.as_bytes()).accepted_and_rejected(), (0, 1));
}

#[test]
fn ion_is_read_line_by_line() {
    let ion = json!({"InputFormat": "ION"});
    let object = "$ion_1_0 {Item:{pk:\"a\",v:1.5,s:$dynamodb_NS::[1.,2.]}}\n$ion_1_0 {Item:{pk:\"b\"}}";
    let parsed = read(ion.clone(), object.as_bytes());
    let first = json!({"pk": {"S": "a"}, "v": {"N": "1.5"}, "s": {"NS": ["1", "2"]}});
    assert_eq!(parsed.items, [Some(first), Some(json!({"pk": {"S": "b"}}))]);
    for (bad, counts) in
        [("$ion_1_0 {Thing:{}}", (1, 1)), ("$ion_1_0 {", (1, 1)), ("$ion_1_0 {Item:{pk:$dynamodb_SS::[]}}", (2, 1))]
    {
        let object = format!("$ion_1_0 {{Item:{{pk:\"a\"}}}}\n{bad}\n$ion_1_0 {{Item:{{pk:\"c\"}}}}\n");
        assert_eq!(read(ion.clone(), object.as_bytes()).accepted_and_rejected(), counts, "{bad}");
    }
}

#[test]
fn json_items_may_span_several_lines() {
    let item = json!({"pk": {"S": "}\"{ '//\\"}});
    let object = format!("{0:#}\r\n{0:#}\n\n{{}}", json!({"Item": item}));
    let parsed = read(json!({}), object.as_bytes());
    assert_eq!(parsed.items, [Some(item.clone()), Some(item), None]);
    assert!(parsed.errors[0].contains("line 16 "), "{:?}", parsed.errors);
}

#[test]
fn ion_items_may_span_several_lines_share_a_line_or_be_in_a_list() {
    let text =
        "{ // it's }\r\n Item:{ /*/ \" } **/\n '}':{{ //8= }},\n s:'''a'}\r\nb\\\n''' '''\\'''',\n m:{n:\"]\"}, }\n}";
    let item = json!({"}": {"B": "//8="}, "s": {"S": "a'}\nb'"}, "m": {"M": {"n": {"S": "]"}}}});
    for object in [
        format!("$ion_1_0 {text}\n$ion_1_0\n{text}\n// end"),
        format!("{text}{text} $ion_1_0"),
        format!("$ion_1_0\n[\n{text},\n{text}\n]\n"),
    ] {
        let parsed = read(json!({"InputFormat": "ION"}), object.as_bytes());
        assert_eq!(parsed.items, vec![Some(item.clone()); 2], "{:?}", parsed.errors);
    }
}

#[test]
fn ion_integers_are_rejected() {
    let ion = json!({"InputFormat": "ION"});
    for (value, counts) in [("1.", (1, 0)), ("1", (0, 1)), ("[{a:1}]", (0, 1))] {
        let object = format!("$ion_1_0 {{Item:{{pk:\"a\",v:{value}}}}}\n");
        assert_eq!(read(ion.clone(), object.as_bytes()).accepted_and_rejected(), counts, "{value}");
    }
}

#[test]
fn utf16_is_diagnosed() {
    for (format, text) in [
        ("DYNAMODB_JSON", json_lines(3)),
        ("ION", "$ion_1_0 {Item:{pk:\"a\"}}\n".to_owned()),
        ("CSV", "pk,v\na,1\nb,2\n".to_owned()),
    ] {
        for byte_order_mark in ["", "\u{feff}"] {
            let content = [byte_order_mark, &text].concat();
            let object: Vec<u8> = content.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let parsed = read(json!({"InputFormat": format}), &object);
            let [error] = &*parsed.errors else { panic!("{format}: {:?}", parsed.errors) };
            assert!(error.contains("UTF-16"), "{format}: {error}");
        }
    }
}
