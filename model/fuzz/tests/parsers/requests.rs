//! Fuzzes request and response parsing. The input is the operation's name on the first line, then the body.

use lookback_protocol::error::ErrorCode;
use lookback_protocol::wire::{Operation, Request, Response};

use crate::allocation::with_allocation_limit;

pub fn check(input: &[u8]) {
    let end = input.iter().position(|byte| *byte == b'\n');
    let (name, body) = input.split_at(end.unwrap_or(input.len()));
    let name = std::str::from_utf8(name).unwrap_or_default();
    let Some(operation) = Operation::from_name(name) else {
        return;
    };
    // Load the API model first, so that it does not count towards the allocation limit.
    lookback_protocol::shape::api().unwrap();
    match with_allocation_limit(body.len(), || Request::parse(operation, body)) {
        Ok(request) => {
            let written = json(|out| request.to_json(out));
            let reparsed = Request::parse(operation, written.as_bytes());
            let reparsed = reparsed.unwrap_or_else(|error| panic!("{error}: {written}"));
            assert_eq!(json(|out| reparsed.to_json(out)), written);
        }
        Err(error) => {
            let expected = [ErrorCode::SerializationException, ErrorCode::ValidationException];
            assert!(expected.contains(&error.code), "{error}");
        }
    }
    // Responses are untrusted input too: the checker and `lookback explore` parse them.
    if let Ok(response) = with_allocation_limit(body.len(), || Response::parse(operation, body)) {
        let written = json(|out| response.to_json(out));
        let reparsed = Response::parse(operation, written.as_bytes()).unwrap();
        assert_eq!(json(|out| reparsed.to_json(out)), written);
    }
}

fn json(write: impl FnOnce(&mut Vec<u8>)) -> String {
    let mut text = Vec::new();
    write(&mut text);
    String::from_utf8(text).unwrap()
}
