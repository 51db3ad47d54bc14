//! Rewrites DescribeEndpoints responses, so that clients with endpoint discovery keep using this server.

use serde_json::{Value, json};

/// The name of the operation whose responses are rewritten.
pub const OPERATION: &str = "DescribeEndpoints";

/// Replaces the AWS address in the response with `host`.
pub fn with_host(host: &str, answer: Vec<u8>) -> Vec<u8> {
    let Ok(mut value) = serde_json::from_slice::<Value>(&answer) else {
        return answer;
    };
    let endpoints = value.get_mut("Endpoints").and_then(Value::as_array_mut);
    for endpoint in endpoints.into_iter().flatten() {
        if let Some(address) = endpoint.get_mut("Address") {
            // SDKs assume HTTPS if there is no scheme. The AWS host name is kept as a fragment, which clients never
            // send, because some programs read the region from it (WIRE-016).
            let aws_address = address.as_str().unwrap_or_default();
            *address = json!(format!("http://{host}/#{aws_address}"));
        }
    }
    value.to_string().into_bytes()
}
