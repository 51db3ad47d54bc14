//! Mutants for the wire protocol (clauses `WIRE-*`).

use lookback_protocol::shape::{ApiOperation, Kind};

use crate::mutant::HttpReply;
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("unknown-operation-succeeds", "WIRE-001")
            .does("An operation that does not exist answers 200 and {}.")
            .on_error("UnknownOperationException")
            .returns(json!({})),
        mutant("unparsable-body-returns-http-500", "WIRE-002")
            .does("A body that cannot be read answers HTTP 500.")
            .handles(|model, call| {
                let reply = model.forward(&call);
                if call.is_json() && !reply.is_error("SerializationException") {
                    return reply;
                }
                let fault = Reply::error("InternalServerError", "Internal server error");
                Reply { status: 500, ..fault }
            }),
        mutant("string-timestamps-accepted", "WIRE-003")
            .does("A timestamp in a request may be a string.")
            .edits_request(|body| {
                for bound in ["TimeRangeLowerBound", "TimeRangeUpperBound"] {
                    if body.get(bound).is_some_and(Value::is_string) {
                        body[bound] = json!(0);
                    }
                }
            }),
        mutant("invalid-compressed-body-returns-http-400", "WIRE-002")
            .does("A body that is not compressed as its header says is answered with HTTP 400.")
            .edits_http(|_, answer| {
                if answer.status == 500 {
                    answer.status = 400;
                }
            }),
        mutant("headers-of-any-length", "WIRE-015").does("A header block may be longer than 16 KB.").edits_http(
            |request_headers, answer| {
                let mut header_values = request_headers.iter().flat_map(|(_, text)| text);
                if header_values.any(|text| text.len() > 16_384) {
                    answer.status = 200;
                    answer.body = b"{}".to_vec();
                }
            },
        ),
        mutant("any-service-name-in-the-target", "WIRE-001")
            .does("Only the last part of X-Amz-Target is looked at.")
            .handles(|model, call| {
                let operation = call.target.as_deref().and_then(|it| it.rsplit('.').next());
                let target = operation.map(|it| Call::of(it, &Value::Null).target);
                let target = target.unwrap_or_default();
                model.forward(&Call { target, ..call })
            }),
        mutant("malformed-json-is-an-empty-request", "WIRE-002")
            .does("A body that is not JSON is treated as {}.")
            .when(|_, call| !call.is_json())
            .handles(|model, call| {
                let raw = b"{}".to_vec();
                model.forward(&Call { raw, ..call })
            }),
        mutant("timestamps-in-milliseconds", "WIRE-003")
            .does("Times are reported in milliseconds.")
            .handles(|model, call| convert_times(model.forward(&call), |s| json!((s * 1000.0).round() as i64))),
        mutant("timestamps-as-text", "WIRE-003")
            .does("Times are reported as ISO 8601 text.")
            .handles(|model, call| convert_times(model.forward(&call), |_| json!("2026-01-01T00:00:00Z"))),
        mutant("base64-needs-no-padding", "WIRE-004")
            .does("Binary values are taken without their padding.")
            .edits_request_objects(|object| {
                if let Some(text) = object["B"].as_str() {
                    let padding = "=".repeat((4 - text.len() % 4) % 4);
                    object["B"] = json!(format!("{text}{padding}"));
                }
            }),
        mutant("binary-comes-back-unpadded", "WIRE-004")
            .does("Binary values come back without padding.")
            .edits_response_objects(|object| {
                if let Some(text) = object["B"].as_str() {
                    object["B"] = json!(text.trim_end_matches('='));
                }
            }),
        mutant("json-numbers-in-items", "WIRE-005")
            .does("Attribute values of type N may be JSON numbers.")
            .edits_request_objects(|object| {
                if object["N"].is_number() {
                    object["N"] = json!(object["N"].to_string());
                }
            }),
        mutant("numbers-come-back-as-json-numbers", "WIRE-005")
            .does("Attribute values of type N come back as JSON numbers.")
            .edits_response_objects(|object| {
                if let Ok(number) = object.text("/N").parse::<i64>() {
                    object["N"] = json!(number);
                }
            }),
        mutant("bare-error-names", "WIRE-006")
            .does("__type is the error's name without a namespace.")
            .edits_errors(|error| error.body["__type"] = json!(error.code())),
        mutant("error-message-key-always-capitalized", "WIRE-007")
            .does("Every error uses the key `Message` instead of `message`.")
            .replaces_in_response("\"message\":", "\"Message\":"),
        mutant("errors-omit-message", "WIRE-007").does("Errors carry no message.").edits_errors(|error| {
            error.body.remove_at("/message");
            error.body.remove_at("/Message");
        }),
        mutant("not-found-is-http-404", "WIRE-008").does("A missing resource returns HTTP 404.").edits_errors(
            |error| {
                if error.code().ends_with("NotFoundException") {
                    error.status = 404;
                }
            },
        ),
        mutant("conflicts-are-http-500", "WIRE-008").does("A conflict returns HTTP 500.").edits_errors(|error| {
            if error.code().contains("InUse") || error.code().contains("AlreadyExists") {
                error.status = 500;
            }
        }),
        mutant("no-request-id", "WIRE-009")
            .does("Answers carry no x-amzn-requestid.")
            .edits_http(|_, answer| answer.headers.retain(|(name, _)| name != "x-amzn-requestid")),
        mutant("wrong-crc32-header", "WIRE-010")
            .does("x-amz-crc32 is that of an empty body.")
            .edits_http(|_, answer| set_header(answer, "x-amz-crc32", "0")),
        mutant("missing-crc32-header", "WIRE-010")
            .does("Answers carry no x-amz-crc32.")
            .edits_http(|_, answer| answer.headers.retain(|(name, _)| name != "x-amz-crc32")),
        mutant("plain-json-content-type", "WIRE-002")
            .does("Responses have the content type application/json.")
            .edits_http(|_, answer| set_header(answer, "content-type", "application/json")),
        mutant("signed-requests-are-rejected", "WIRE-011").does("A signature is never accepted.").edits_http(
            |_, answer| {
                let rejection = Reply::error("InvalidSignatureException", "The signature does not match");
                answer.status = rejection.status;
                answer.body = rejection.body.to_string().into_bytes();
            },
        ),
        mutant("unknown-members-are-rejected", "WIRE-012")
            .does("A member that the model of the operation does not know is rejected.")
            .when(|_, call| {
                let api_model = lookback_protocol::shape::api().unwrap();
                let operation = api_model.operations.get(call.operation());
                let mut members = call.body.as_object().into_iter().flat_map(|it| it.keys());
                operation.is_some_and(|operation| members.any(|name| !has_member(operation, name)))
            })
            .rejects("ValidationException"),
        mutant("empty-objects-instead-of-empty-bodies", "WIRE-014")
            .does("Operations without output answer {}.")
            .edits_response(|_, _, body| {
                if body.is_null() {
                    *body = json!({});
                }
            }),
        mutant("empty-bodies-instead-of-empty-objects", "WIRE-014")
            .does("Operations whose output has no members set answer with an empty body.")
            .edits_response(|_, _, body| {
                if *body == json!({}) {
                    *body = Value::Null;
                }
            }),
        mutant("bodies-of-any-length", "WIRE-015")
            .does("A body may be longer than 16 MB.")
            .when(|_, call| call.raw.len() > 16 * 1024 * 1024)
            .handles(|model, _| model.call("PutItem", json!({ "TableName": "nothing", "Item": {} }))),
        mutant("no-endpoints", "WIRE-016")
            .does("DescribeEndpoints answers with an empty list.")
            .on("DescribeEndpoints")
            .sets("/Endpoints", json!([])),
    ]
}

/// Converts every numeric response member whose name contains `DateTime`. `convert` gets seconds since the Unix epoch.
fn convert_times(mut reply: Reply, convert: fn(f64) -> Value) -> Reply {
    reply.body.for_each_object(|object| {
        for (name, value) in object.as_object_mut().into_iter().flatten() {
            if let (true, Some(seconds)) = (name.contains("DateTime"), value.as_f64()) {
                *value = convert(seconds);
            }
        }
    });
    reply
}

/// Overwrites the value of a header, if it is present.
fn set_header(answer: &mut HttpReply, name: &str, new_value: &str) {
    for (_, text) in answer.headers.iter_mut().filter(|(it, _)| it == name) {
        *text = new_value.to_owned();
    }
}

/// Whether an operation's request has a member of this name.
fn has_member(operation: &ApiOperation, name: &str) -> bool {
    match &operation.input.kind {
        Kind::Structure(members) => members.iter().any(|member| member.name == name),
        _ => false,
    }
}
