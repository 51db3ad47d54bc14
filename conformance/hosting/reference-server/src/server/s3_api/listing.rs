//! Pagination of object listings, with prefix, delimiter and marker.

use crate::storage::{ObjectInfo, Store, StoreError};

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

impl ListQuery<'_> {
    /// The start of a key up to the first delimiter after the prefix, if it has one.
    fn common_prefix<'k>(&self, key: &'k str) -> Option<&'k str> {
        let delimiter = self.delimiter.filter(|it| !it.is_empty())?;
        let position = key.strip_prefix(self.prefix)?.find(delimiter)?;
        key.get(..self.prefix.len() + position + delimiter.len())
    }
}

/// Reads one page of a bucket.
///
/// # Errors
/// There is no such bucket.
pub async fn page(store: &Store, bucket: &str, query: &ListQuery<'_>) -> Result<Page, StoreError> {
    let page_size = query.max_keys.and_then(|page_size| usize::try_from(page_size).ok());
    let page_size = page_size.unwrap_or(PAGE_MAX).min(PAGE_MAX);
    let mut listing = store.listing(bucket, query.prefix).await?;
    if let Some(after) = query.after {
        listing.skip_through(after);
    }
    let mut page = Page::default();
    let mut last_listed: Option<String> = None;
    while let Some(object) = listing.next().await? {
        let common_prefix = query.common_prefix(&object.key);
        if let Some(prefix) = common_prefix {
            listing.skip_through(&format!("{prefix}{}", char::MAX));
        }
        let name = common_prefix.unwrap_or(&object.key);
        if (last_listed.as_deref().or(query.after)).is_some_and(|last| name <= last) {
            continue;
        }
        if page.objects.len() + page.prefixes.len() == page_size {
            page.next = last_listed;
            break;
        }
        last_listed = Some(name.to_owned());
        match common_prefix {
            Some(prefix) => page.prefixes.push(prefix.to_owned()),
            None => page.objects.push(object),
        }
    }
    Ok(page)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render_page(query: &ListQuery<'_>) -> String {
        let runtime = tokio::runtime::Builder::new_current_thread().build();
        let page = runtime.unwrap().block_on(async {
            let store = Store::memory();
            store.create_bucket("files", None).unwrap();
            for key in ["a", "b/1", "b/2", "b/c/3", "bb", "c/4", "c/\u{10FFFF}x", "d"] {
                store.put("files", key, b"x").await.unwrap();
            }
            store.delete("files", "d").await.unwrap();
            page(&store, "files", query).await.unwrap()
        });
        let keys = Vec::from_iter(page.objects.into_iter().map(|object| object.key));
        format!("{} | {} | {}", keys.join(" "), page.prefixes.join(" "), page.next.unwrap_or_default())
    }

    #[test]
    fn a_delimiter_groups_keys_into_common_prefixes() {
        let query = ListQuery { delimiter: Some("/"), ..ListQuery::default() };
        assert_eq!(render_page(&query), "a bb | b/ c/ | ");
        assert_eq!(render_page(&ListQuery { prefix: "b/", ..query }), "b/1 b/2 | b/c/ | ");
        assert_eq!(render_page(&ListQuery { prefix: "b", ..query }), "bb | b/ | ");
    }

    #[test]
    fn a_listing_resumes_after_the_marker() {
        let query = ListQuery { delimiter: Some("/"), max_keys: Some(2), ..ListQuery::default() };
        assert_eq!(render_page(&query), "a | b/ | b/");
        assert_eq!(render_page(&ListQuery { after: Some("b/"), ..query }), "bb | c/ | ");
        assert_eq!(render_page(&ListQuery { after: Some("c0"), ..ListQuery::default() }), " |  | ");
    }

    #[test]
    fn a_page_size_of_zero_returns_no_keys() {
        assert_eq!(render_page(&ListQuery { max_keys: Some(0), ..ListQuery::default() }), " |  | ");
    }
}
