//! Renders a response as indented JSON, and highlights the values that differ from the expected ones.

use lookback_findings::json::child;
use maud::{Html, html};
use serde_json::Value;

/// Renders a response of the form `HTTP 200 {...}`. Truncated or invalid JSON is shown verbatim.
pub fn marked(answer: &str, marked_pointers: &[&str]) -> Html {
    let (status, body) = match answer.find('{') {
        Some(begin) => answer.split_at(begin),
        None => (answer, ""),
    };
    html! {
        pre tabindex="0" { code {
            @match serde_json::from_str::<Value>(body) {
                Ok(value) => { (status) (render_value(&value, "", marked_pointers, 0)) }
                Err(_) => (answer),
            }
        } }
    }
}

fn render_value(value: &Value, pointer: &str, marked_pointers: &[&str], depth: usize) -> Html {
    let indent = "  ".repeat(depth + 1);
    let closing_indent = "  ".repeat(depth);
    let content = html! {
        @match value {
            Value::Object(fields) if !fields.is_empty() => {
                "{\n"
                @for (index, (name, value)) in fields.iter().enumerate() {
                    (indent) (Value::from(name.as_str()).to_string()) ": "
                    (render_value(value, &child(pointer, name), marked_pointers, depth + 1))
                    @if index + 1 < fields.len() { "," } "\n"
                }
                (closing_indent) "}"
            }
            Value::Array(fields) if !fields.is_empty() => {
                "[\n"
                @for (index, value) in fields.iter().enumerate() {
                    (indent) (render_value(value, &child(pointer, &index.to_string()), marked_pointers, depth + 1))
                    @if index + 1 < fields.len() { "," } "\n"
                }
                (closing_indent) "]"
            }
            other => (other.to_string()),
        }
    };
    html! { @if !pointer.is_empty() && marked_pointers.contains(&pointer) { mark { (content) } } @else { (content) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_field_that_differs_is_marked_and_nothing_else() {
        let differences = ["/a/b~1c"];
        let page = marked(r#"HTTP 200 {"a":{"b/c":2,"d":2}}"#, &differences).into_string();
        assert!(page.contains("&quot;b/c&quot;: <mark>2</mark>"), "{page}");
        assert_eq!(page.matches("<mark>").count(), 1);
    }

    #[test]
    fn invalid_json_is_shown_verbatim() {
        let page = marked("HTTP 500 {broken <b>", &[]).into_string();
        assert!(page.contains("HTTP 500 {broken &lt;b&gt;"), "{page}");
    }
}
