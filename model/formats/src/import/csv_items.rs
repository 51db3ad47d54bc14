//! CSV: a header of names, and rows of strings; key attributes have the types that the table declares
//! (IMPORT-032..035, -053, -054).

use std::collections::BTreeMap;
use std::io::Read;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use csv::{ReaderBuilder, StringRecord};
use lookback_protocol::error::ServiceError;
use lookback_protocol::key::KeyType;
use lookback_protocol::wire::import::ImportTableDescription;
use lookback_protocol::wire::{WireItem, WireValue};

use super::ParsedItem;
use super::quotes::StrictCsv;

/// How CSV objects are read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CsvSource {
    pub(super) delimiter: u8,
    /// The column names. If `None`, they are read from the first line of each object.
    pub(super) header: Option<Vec<String>>,
    /// The types of the key attributes of the table and of its indexes: everything else is a string.
    key_types: BTreeMap<String, KeyType>,
}

impl CsvSource {
    /// The options of an import, and the types that its table declares (IMPORT-033).
    pub(super) fn of(import: &ImportTableDescription) -> Self {
        let options = import.input_format_options.as_ref();
        let csv = options.and_then(|options| options.csv.as_ref());
        let delimiter = csv.and_then(|csv| csv.delimiter.as_deref());
        let parameters = import.table_creation_parameters.as_ref();
        let definitions = parameters.map(|parameters| parameters.attribute_definitions.as_slice());
        let parse_key_type = |name: &str| KeyType::from_name(name);
        Self {
            delimiter: delimiter.and_then(|delimiter| delimiter.bytes().next()).unwrap_or(b','),
            header: csv.and_then(|csv| csv.header_list.clone()),
            key_types: definitions
                .unwrap_or_default()
                .iter()
                .filter_map(|definition| {
                    Some((definition.attribute_name.clone(), parse_key_type(&definition.attribute_type)?))
                })
                .collect(),
        }
    }

    /// Parses the rows of one object. A row with the wrong number of columns stops the parsing, because its cells
    /// cannot be matched to names (undocumented, IMPORT-035). An object without the header line that it needs is an
    /// error (IMPORT-059).
    pub(super) fn parsed_items<R: Read>(&self, input: R) -> impl Iterator<Item = ParsedItem> + use<R> {
        let mut rows = ReaderBuilder::new()
            .delimiter(self.delimiter)
            .has_headers(false)
            .flexible(true)
            .from_reader(StrictCsv::new(input, self.delimiter))
            .into_records();
        let mut header = self.header.clone();
        let key_types = self.key_types.clone();
        std::iter::from_fn(move || {
            loop {
                let row = match rows.next() {
                    None if header.is_some() => return None,
                    None => {
                        let text = "The object has no header line; if it is the empty object that marks a folder, delete \
                                    it or give a longer S3KeyPrefix";
                        return Some(Err(ServiceError::validation(text)));
                    }
                    Some(Ok(row)) => row,
                    Some(Err(error)) => {
                        let advice = match error.kind() {
                            csv::ErrorKind::Utf8 { .. } => "; save the file as UTF-8",
                            _ => "",
                        };
                        let text = format!("The row cannot be read: {error}{advice}");
                        return Some(Err(ServiceError::validation(text)));
                    }
                };
                // Skip blank lines (IMPORT-020), except in a one-column file, where spaces are a valid key.
                let one_column = header.as_ref().is_some_and(|header| header.len() == 1);
                if !one_column && row.len() == 1 && row.as_slice().trim_ascii().is_empty() {
                    continue;
                }
                match &header {
                    Some(header) => return Some(parse_row(header, &key_types, &row)),
                    None => header = Some(row.iter().map(str::to_owned).collect()),
                }
            }
        })
    }
}

fn parse_row(header: &[String], key_types: &BTreeMap<String, KeyType>, row: &StringRecord) -> ParsedItem {
    if row.len() != header.len() {
        return Err(ServiceError::validation(format!(
            "The row has {} columns, and the header {}; check the Delimiter and the first line",
            row.len(),
            header.len()
        )));
    }
    let mut item = WireItem::new();
    // An empty cell is an absent attribute (IMPORT-054). The AWS console writes absent attributes as `""`.
    for (name, text) in header.iter().zip(row).filter(|(_, text)| !text.is_empty()) {
        let value = match key_types.get(name) {
            None | Some(KeyType::S) => WireValue::S(text.to_owned()),
            Some(KeyType::N) => WireValue::N(text.to_owned()),
            // Pass invalid base64 on as a string, so that the table rejects it as a type mismatch.
            Some(KeyType::B) => match STANDARD.decode(text) {
                Ok(bytes) => WireValue::B(bytes),
                Err(_) => WireValue::S(text.to_owned()),
            },
        };
        if item.insert(name.clone(), value).is_some() {
            return Err(ServiceError::validation(format!("Two columns are named {name:?}; rename one of them")));
        }
    }
    Ok(item)
}
