//! A step as it stands in a case file.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{OtherCaller, Raw, Step};
use crate::case::expectation::{Expectation, Quantity};
use crate::case::files::Compress;

impl Step {
    /// The JSON that is read as this step, without the fields that have their default.
    #[doc(hidden)]
    pub fn to_json(&self) -> Value {
        without_nulls(match self {
            Self::Call(it) => json!({
                "call": it.call, "in": it.input, "expect": expected(&it.expect), "bind": bound(&it.bind),
                "as": it.caller.map(caller), "raw": it.raw.as_ref().map(raw),
                "until": expected(&it.until), "always": expected(&it.always),
                "within_s": it.within_s.as_ref().map(quantity), "every_s": it.every_s.as_ref().map(quantity),
                "observe": it.observe.then_some(true), "else_unspecified": it.else_unspecified,
                "not_promised": it.not_promised, "note": it.note,
            }),
            Self::Wait(it) => {
                json!({ "wait_s": quantity(&it.wait_s), "why": it.why, "note": it.note })
            }
            Self::Table(it) => json!({
                "table": it.table, "becomes": it.becomes, "within_s": it.within_s.as_ref().map(quantity), "note": it.note,
            }),
            Self::Items(it) => json!({
                "items": it.items, "index": it.index, "are": it.are, "contain": it.contain, "lack": it.lack,
                "within_s": it.within_s.as_ref().map(quantity), "note": it.note,
            }),
            Self::Pages(it) => json!({
                "pages": it.pages, "in": it.input, "collect": it.collect, "cursor": it.cursor, "as_input": it.as_input,
                "expect": expected(&it.expect), "bind": bound(&it.bind), "note": it.note,
            }),
            Self::Put(it) => json!({
                "put": it.put, "bucket": it.bucket, "lines": it.lines, "text": it.text,
                "compress": it.compress.map(Compress::name), "note": it.note,
            }),
            Self::Objects(it) => json!({
                "objects": it.objects, "prefix": it.prefix, "expect": expected(&it.expect), "bind": bound(&it.bind), "note": it.note,
            }),
            Self::Object(it) => json!({
                "object": it.object, "bucket": it.bucket, "expect": expected(&it.expect), "bind": bound(&it.bind), "note": it.note,
            }),
            Self::Export(it) => json!({
                "export": it.export, "are": it.are, "contain": it.contain, "lack": it.lack, "changes": it.changes,
                "expect": expected(&it.expect), "bind": bound(&it.bind),
                "within_s": it.within_s.as_ref().map(quantity), "note": it.note,
            }),
            Self::Let(it) => json!({ "let": it.values, "note": it.note }),
            Self::Each(it) => json!({
                "each": it.each, "do": Vec::from_iter(it.steps.iter().map(Self::to_json)), "note": it.note,
            }),
        })
    }
}

impl Compress {
    /// Its name in a case, and as an InputCompressionType.
    #[doc(hidden)]
    pub fn name(self) -> &'static str {
        match self {
            Self::Gzip => "GZIP",
            Self::Zstd => "ZSTD",
        }
    }
}

fn without_nulls(mut object: Value) -> Value {
    if let Value::Object(fields) = &mut object {
        fields.retain(|_, it| !it.is_null());
    }
    object
}

/// A whole number has no fraction.
fn quantity(quantity: &Quantity) -> Value {
    match *quantity {
        Quantity::Number(it) if it as i64 as f64 == it => json!(it as i64),
        _ => json!(quantity),
    }
}

fn expected(expectation: &Option<Expectation>) -> Value {
    let mut json = json!(expectation);
    let status = expectation.as_ref().and_then(|it| it.status.as_ref());
    if let Some((field, status)) = json.get_mut("status").zip(status) {
        *field = quantity(status);
    }
    json
}

fn bound(bind: &BTreeMap<String, String>) -> Value {
    json!((!bind.is_empty()).then_some(bind))
}

fn caller(caller: OtherCaller) -> &'static str {
    match caller {
        OtherCaller::OtherAccount => "other_account",
        OtherCaller::OtherRegion => "other_region",
    }
}

fn raw(raw: &Raw) -> Value {
    let headers = (!raw.headers.is_empty()).then_some(&raw.headers);
    let mut json = without_nulls(
        json!({ "body": raw.body, "headers": headers, "method": raw.method, "path": raw.path }),
    );
    if let (Value::Object(fields), Some(target)) = (&mut json, &raw.target) {
        fields.insert("target".to_owned(), json!(target));
    }
    json
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[test]
    fn a_step_is_written_as_it_was_read() {
        let steps = json!([
            { "call": "ListTables", "in": { "Limit": null }, "as": "other_region", "expect": { "status": 400 }, "observe": true },
            { "call": "ListTables", "in": {}, "raw": { "target": null, "headers": { "a": null } }, "every_s": 0.5 },
            { "each": { "a": [1] }, "do": [{ "wait_s": "lag" }, { "let": { "b": "${a}" } }] },
            { "table": "t", "becomes": "GONE", "within_s": 60 },
            { "items": "t", "are": [] },
            { "put": "a", "bucket": "b", "text": "", "compress": "ZSTD" },
            { "objects": "b", "prefix": "a" },
            { "object": "a", "bucket": "b", "bind": { "a": "/text" } },
        ]);
        for step in steps.as_array().unwrap() {
            assert_eq!(Step::deserialize(step).unwrap().to_json(), *step);
        }
    }
}
