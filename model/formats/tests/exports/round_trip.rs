//! Arbitrary records round-trip through both formats.

use std::io::BufReader;
use std::sync::Arc;

use lookback_formats::{Format, RecordReader};
use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::number::Number;
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::item_from_wire;
use proptest::collection::{btree_map, btree_set, vec};
use proptest::prelude::*;

use crate::bucket::{export_to_bucket, full_export_description, in_ion, unzipped};
use crate::ion_oracle;

fn number() -> impl Strategy<Value = Number> {
    let decimal =
        (any::<bool>(), "[0-9]{1,38}", -120_i32..80).prop_filter_map("in range", |(negative, digits, exponent)| {
            let sign = if negative { "-" } else { "" };
            Number::parse(&format!("{sign}{digits}e{exponent}")).ok()
        });
    prop_oneof![any::<i64>().prop_map(Number::from), decimal]
}

/// A non-empty attribute name. The parsers reject empty ones.
fn name() -> impl Strategy<Value = String> {
    any::<String>().prop_filter("a name", |name| !name.is_empty())
}

fn value() -> impl Strategy<Value = AttributeValue> {
    let leaf = prop_oneof![
        any::<String>().prop_map(|it| AttributeValue::S(it.into())),
        number().prop_map(AttributeValue::N),
        vec(any::<u8>(), 0..20).prop_map(|it| AttributeValue::B(it.into())),
        any::<bool>().prop_map(AttributeValue::Bool),
        Just(AttributeValue::Null),
        btree_set(any::<String>(), 1..4).prop_map(|it| AttributeValue::Ss(it.into())),
        btree_set(number(), 1..4).prop_map(|it| AttributeValue::Ns(it.into())),
        btree_set(vec(any::<u8>(), 0..8), 1..4).prop_map(|it| AttributeValue::Bs(it.into())),
    ];
    leaf.prop_recursive(4, 24, 4, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..4).prop_map(AttributeValue::list),
            btree_map(name(), inner, 0..4).prop_map(|map| AttributeValue::map(map.into_iter().collect())),
        ]
    })
}

fn item() -> impl Strategy<Value = Item> {
    let name = prop_oneof![
        name(),
        Just("null".to_owned()),
        Just("$ion_1_0".to_owned()),
        Just("$10".to_owned()),
        "[a-z_]{1,5}",
    ];
    btree_map(name, value(), 0..6).prop_map(|map| map.into_iter().collect())
}

fn export_record() -> impl Strategy<Value = ExportRecord> {
    let image = || proptest::option::of(item().prop_map(Arc::new));
    let change = (any::<i64>(), item(), image(), image());
    prop_oneof![
        item().prop_map(|item| ExportRecord::Item(Arc::new(item))),
        change.prop_map(|(write_timestamp_us, keys, old_image, new_image)| {
            ExportRecord::Change(Change { write_timestamp_us, keys, old_image, new_image })
        }),
    ]
}

proptest! {
    #[test]
    fn a_record_round_trips_through_both_formats(record in export_record()) {
        for format in [Format::DynamoDbJson, Format::Ion] {
            let mut line = Vec::new();
            format.write_record(&record, &mut line);
            let text = line.strip_suffix(b"\n").unwrap();
            prop_assert!(!text.contains(&b'\n'));
            let read = format.read_record(text);
            let line_text = String::from_utf8_lossy(text);
            prop_assert_eq!(read.as_ref(), Ok(&record), "{}", line_text);
        }
    }

    #[test]
    fn ion_rs_reads_the_same_item(item in item()) {
        let mut line = Vec::new();
        Format::Ion.write_record(&ExportRecord::Item(Arc::new(item.clone())), &mut line);
        prop_assert_eq!(item_from_wire(ion_oracle::item(&line)), Ok(item));
    }

    /// The JSON and the Ion export of one instant hold the same items.
    #[test]
    fn both_formats_hold_the_same_items(items in vec(item(), 0..20)) {
        let records: Vec<ExportRecord> = items
            .into_iter()
            .map(|item| ExportRecord::Item(Arc::new(item)))
            .collect();
        let count = i64::try_from(records.len()).unwrap();
        let export_and_read = |description, format| {
            let bucket = export_to_bucket(&description, &records);
            let mut records_by_file = Vec::new();
            for (_, bytes) in bucket.data_files() {
                let reader = RecordReader::new(BufReader::new(&**bytes), format);
                let file_records: Vec<ExportRecord> = reader.map(Result::unwrap).collect();
                assert_eq!(file_records.len(), unzipped(bytes).matches('\n').count());
                records_by_file.push(file_records);
            }
            records_by_file
        };
        let json = export_and_read(full_export_description(count), Format::DynamoDbJson);
        let ion = export_and_read(in_ion(full_export_description(count)), Format::Ion);
        prop_assert_eq!(json.iter().map(Vec::len).sum::<usize>(), records.len());
        prop_assert_eq!(json, ion);
    }
}
