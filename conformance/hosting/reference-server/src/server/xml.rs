//! XML for the requests and responses that `s3s` does not handle.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use s3s::xml::{DeResult, Deserializer, SerResult, Serializer};
use s3s::{S3Result, s3_error};

/// Parses a whole document.
pub fn parse<'a, T>(bytes: &'a [u8], read: impl FnOnce(&mut Deserializer<'a>) -> DeResult<T>) -> S3Result<T> {
    let mut input = Deserializer::new(bytes);
    let parsed = read(&mut input).and_then(|value| input.expect_eof().map(|()| value));
    parsed.map_err(|error| s3_error!(MalformedXML, "The XML does not match the schema: {}", error))
}

/// Writes an element with this content.
pub fn element(name: &str, content: impl FnOnce(&mut Serializer<&mut Vec<u8>>) -> SerResult) -> String {
    let mut bytes = Vec::new();
    // Writing to memory cannot fail.
    let _ = Serializer::new(&mut bytes).element(name, content);
    String::from_utf8_lossy(&bytes).into_owned()
}

/// An error as S3 writes it.
pub fn error(code: &str, message: &str) -> String {
    element("Error", |out| {
        out.content("Code", code)?;
        out.content("Message", message)
    })
}

/// An error as most other XML services write it.
pub fn error_response(code: &str, message: &str) -> String {
    format!("<ErrorResponse>{}</ErrorResponse>", error(code, message))
}

pub fn response(status: StatusCode, body: String) -> Response {
    (status, [(header::CONTENT_TYPE, "application/xml")], body).into_response()
}
