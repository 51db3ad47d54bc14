//! Advice on an object that an import cannot use, where the other objects under the prefix explain it better than its
//! content.

/// What an export writes beside its data.
const EXPORT_FILES: [&str; 5] =
    ["manifest-summary.json", "manifest-summary.md5", "manifest-files.json", "manifest-files.md5", "_started"];

/// The compression, by its name in the API, that the first bytes of an object show.
pub fn compression_of(start: &[u8]) -> &'static str {
    match start {
        [0x1f, 0x8b, ..] => "GZIP",
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => "ZSTD",
        _ => "NONE",
    }
}

/// The advice for one of `keys` that an export has written, but not as data.
pub fn for_export_file(key: &str, keys: &[String]) -> Option<String> {
    let folder = EXPORT_FILES.iter().find_map(|name| key.strip_suffix(name))?;
    let data = format!("{folder}data/");
    let remedy = match keys.iter().any(|it| it.starts_with(&data)) {
        true => format!("set S3KeyPrefix to {data}"),
        false => "set S3KeyPrefix to the data/ folder of a full export".to_owned(),
    };
    (folder.is_empty() || folder.ends_with('/'))
        .then(|| format!("the object describes an export, and has no items: {remedy}"))
}

/// The advice for an object without the declared compression, beside one that has it. Another option would only swap
/// the two.
pub fn for_mixed_compression(declared: &str) -> String {
    format!(
        "other objects have the declared compression, {declared}, and this one has not: give a prefix that leaves it out"
    )
}
