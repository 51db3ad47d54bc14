//! Decides which unfinished work a request could observe, and must therefore wait for.
//!
//! A request can reach a table's items only by naming the table, directly or in an ARN. So every string in the body is
//! treated as a possible table name. A false match only costs a wait, whereas a per-operation list of the request
//! members that name tables could be incomplete and expose a half-restored table.

use std::sync::OnceLock;

use lookback_reference::{Caller, PendingTransfer, Service};

/// The parts of a request that determine what it waits for.
pub(super) struct Dependencies<'a> {
    caller: &'a Caller,
    operation: &'a str,
    body: &'a [u8],
    /// Computed on demand, because usually no work is pending.
    unescaped_body: OnceLock<String>,
}

impl<'a> Dependencies<'a> {
    pub fn new(caller: &'a Caller, operation: &'a str, body: &'a [u8]) -> Self {
        Self { caller, operation, body, unescaped_body: OnceLock::new() }
    }

    /// Whether the response could depend on the progress of this export or import.
    pub fn observes(&self, transfer: &PendingTransfer<'_>) -> bool {
        let names_table = || self.possible_names().any(|name| name == transfer.table);
        transfer.owner.account == self.caller.account
            && match self.operation {
                "ListTables" => transfer.will_create_table,
                "ListImports" => transfer.is_import,
                "ListExports" => !transfer.is_import,
                "DescribeExport" | "ExportTableToPointInTime" => names_table(),
                // An export reads a fixed snapshot, so its table stays usable.
                _ => transfer.is_import && names_table(),
            }
    }

    /// Copies one batch of items into a restored table or a new index that the request needs. Returns false once all
    /// are complete.
    pub fn prepare_tables(&self, service: &mut Service, now_us: i64) -> bool {
        if !service.has_due_restores(now_us) && !self.reads_index() {
            return false;
        }
        let names: Vec<&str> = self.possible_names().collect();
        service.prepare_tables(now_us, &self.caller.account, &names)
    }

    /// Whether the request appears to read an index. A false negative is harmless: the model then builds the index in
    /// one step.
    fn reads_index(&self) -> bool {
        matches!(self.operation, "Query" | "Scan")
            && std::str::from_utf8(self.body).is_ok_and(|body| body.contains("\"IndexName\""))
    }

    /// A superset of the table names in the body.
    fn possible_names(&self) -> impl Iterator<Item = &str> {
        let text = self.unescaped_body.get_or_init(|| unescape_ascii(&String::from_utf8_lossy(self.body)));
        text.split(['"', '/', '\\'])
    }
}

/// Decodes JSON's `\u00XX` escapes, which cover every character of a table name or an ARN.
fn unescape_ascii(json: &str) -> String {
    let mut parts = json.split("\\u00");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        if let Some((hex, rest)) = part.split_at_checked(2)
            && let Ok(byte) = u8::from_str_radix(hex, 16)
        {
            text.push(char::from(byte));
            text.push_str(rest);
        } else {
            text.push_str(part);
        }
    }
    text
}
