//! Fuzzes export records. The input is one line of DynamoDB JSON or Ion.

use lookback_formats::Format;

use crate::allocation::with_allocation_limit;

const FORMATS: [Format; 2] = [Format::DynamoDbJson, Format::Ion];

pub fn check(line: &[u8]) {
    for format in FORMATS {
        let Ok(record) = with_allocation_limit(line.len(), || format.read_record(line)) else {
            continue;
        };
        // The record must survive a round trip through either format.
        for format in FORMATS {
            let mut written = Vec::new();
            format.write_record(&record, &mut written);
            let written = written.strip_suffix(b"\n").unwrap();
            assert!(!written.contains(&b'\n'));
            let reparsed = format.read_record(written);
            let written_text = || String::from_utf8_lossy(written);
            assert_eq!(reparsed.as_ref(), Ok(&record), "{}", written_text());
        }
    }
}
