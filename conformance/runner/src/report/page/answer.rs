//! An answer as indented JSON, with the places that differ marked.

use maud::{Markup, html};
use serde_json::Value;

use crate::pattern::Difference;

/// Renders an answer of the form `HTTP 200 {...}`. Truncated or invalid JSON is shown verbatim.
pub fn marked(answer: &str, differences: &[Difference]) -> Markup {
    let (status, body) = match answer.find('{') {
        Some(begin) => answer.split_at(begin),
        None => (answer, ""),
    };
    let places: Vec<&str> = differences.iter().map(|one| one.at.as_str()).collect();
    html! {
        pre tabindex="0" { code {
            @match serde_json::from_str::<Value>(body) {
                Ok(value) => { (status) (node(&value, "", &places, 0)) }
                Err(_) => (answer),
            }
        } }
    }
}

fn node(value: &Value, at: &str, places: &[&str], depth: usize) -> Markup {
    let indent = "  ".repeat(depth + 1);
    let end = "  ".repeat(depth);
    let inside = html! {
        @match value {
            Value::Object(members) if !members.is_empty() => {
                "{\n"
                @for (index, (name, value)) in members.iter().enumerate() {
                    (indent) (Value::from(name.as_str()).to_string()) ": "
                    (node(value, &below(at, name), places, depth + 1))
                    @if index + 1 < members.len() { "," } "\n"
                }
                (end) "}"
            }
            Value::Array(members) if !members.is_empty() => {
                "[\n"
                @for (index, value) in members.iter().enumerate() {
                    (indent) (node(value, &below(at, &index.to_string()), places, depth + 1))
                    @if index + 1 < members.len() { "," } "\n"
                }
                (end) "]"
            }
            other => (other.to_string()),
        }
    };
    html! { @if !at.is_empty() && places.contains(&at) { mark { (inside) } } @else { (inside) } }
}

/// The pointer of a member.
fn below(at: &str, name: &str) -> String {
    format!("{at}/{}", name.replace('~', "~0").replace('/', "~1"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_member_that_differs_is_marked_and_nothing_else() {
        let differences = [Difference::words("/a/b~1c", "1", "2")];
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
