//! Pagination of object listings, with prefix, delimiter and marker.

use crate::storage::ObjectInfo;

/// The maximum number of keys and common prefixes per page.
pub const PAGE_MAX: usize = 1000;

/// Listing parameters.
#[derive(Clone, Copy, Debug, Default)]
pub struct ListQuery<'a> {
    /// Only keys with this prefix are listed.
    pub prefix: &'a str,
    /// Keys that contain this after the prefix are grouped into common prefixes.
    pub delimiter: Option<&'a str>,
    /// The exclusive start key.
    pub after: Option<&'a str>,
    /// The page size, capped at [`PAGE_MAX`].
    pub max_keys: Option<i32>,
}

/// One page of a listing.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// Objects, in the order of their keys.
    pub objects: Vec<ObjectInfo>,
    /// The common prefixes.
    pub prefixes: Vec<String>,
    /// The last key or prefix, if the listing is truncated.
    pub next: Option<String>,
}

/// Selects one page from `objects`, which must be sorted by key.
pub fn page(objects: Vec<ObjectInfo>, query: &ListQuery<'_>) -> Page {
    let page_size = query
        .max_keys
        .and_then(|page_size| usize::try_from(page_size).ok());
    let page_size = page_size.unwrap_or(PAGE_MAX).min(PAGE_MAX);
    let mut page = Page::default();
    let mut last_listed = None;
    for object in objects {
        let Some(suffix) = object.key.strip_prefix(query.prefix) else {
            continue;
        };
        let common_prefix = query
            .delimiter
            .filter(|delimiter| !delimiter.is_empty())
            .and_then(|delimiter| {
                let end = suffix.find(delimiter)? + delimiter.len();
                object
                    .key
                    .get(..query.prefix.len() + end)
                    .map(str::to_owned)
            });
        let name = common_prefix.as_ref().unwrap_or(&object.key);
        let is_repeated_prefix =
            common_prefix.is_some() && page.prefixes.last() == common_prefix.as_ref();
        if is_repeated_prefix || query.after.is_some_and(|after| name.as_str() <= after) {
            continue;
        }
        if page.objects.len() + page.prefixes.len() == page_size {
            page.next = last_listed;
            break;
        }
        last_listed = Some(name.clone());
        match common_prefix {
            Some(prefix) => page.prefixes.push(prefix),
            None => page.objects.push(object),
        }
    }
    page
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    fn objects() -> Vec<ObjectInfo> {
        let keys = ["a", "b/1", "b/2", "b/c/3", "bb", "c/4"];
        let object = |key: &str| ObjectInfo {
            key: key.to_owned(),
            size: 1,
            etag: String::new(),
            modified: SystemTime::UNIX_EPOCH,
        };
        keys.into_iter().map(object).collect()
    }

    fn render_page(query: &ListQuery<'_>) -> String {
        let page = page(objects(), query);
        let keys: Vec<_> = page
            .objects
            .iter()
            .map(|object| object.key.clone())
            .collect();
        format!(
            "{} | {} | {}",
            keys.join(" "),
            page.prefixes.join(" "),
            page.next.unwrap_or_default()
        )
    }

    #[test]
    fn a_delimiter_groups_keys_into_common_prefixes() {
        let query = ListQuery {
            delimiter: Some("/"),
            ..ListQuery::default()
        };
        assert_eq!(render_page(&query), "a bb | b/ c/ | ");
        assert_eq!(
            render_page(&ListQuery {
                prefix: "b/",
                ..query
            }),
            "b/1 b/2 | b/c/ | "
        );
        assert_eq!(
            render_page(&ListQuery {
                prefix: "b",
                ..query
            }),
            "bb | b/ | "
        );
    }

    #[test]
    fn a_listing_resumes_after_the_marker() {
        let query = ListQuery {
            delimiter: Some("/"),
            max_keys: Some(2),
            ..ListQuery::default()
        };
        assert_eq!(render_page(&query), "a | b/ | b/");
        assert_eq!(
            render_page(&ListQuery {
                after: Some("b/"),
                ..query
            }),
            "bb | c/ | "
        );
        assert_eq!(
            render_page(&ListQuery {
                after: Some("c/4"),
                ..ListQuery::default()
            }),
            " |  | "
        );
    }

    #[test]
    fn a_page_size_of_zero_returns_no_keys() {
        assert_eq!(
            render_page(&ListQuery {
                max_keys: Some(0),
                ..ListQuery::default()
            }),
            " |  | "
        );
    }
}
