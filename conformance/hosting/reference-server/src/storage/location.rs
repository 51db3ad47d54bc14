//! The storage location that `--s3` selects.

use std::path::PathBuf;
use std::str::FromStr;

use url::Url;

/// Where buckets are stored. Default: in memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Location {
    /// In memory, lost when the process exits: `memory:`.
    #[default]
    Memory,
    /// One folder for each bucket, below this one: `file:DIR`.
    Folder(PathBuf),
    /// At an S3 endpoint, addressed by path; credentials and region from the environment: `http://HOST:PORT`.
    Endpoint(Url),
}

impl FromStr for Location {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let usage = || "give memory:, file:DIR or the URL of an S3 endpoint, such as http://127.0.0.1:9000".to_owned();
        match text.split_once(':') {
            Some(("memory", "")) => Ok(Self::Memory),
            Some(("file", folder)) if !folder.is_empty() => {
                Ok(Self::Folder(PathBuf::from(folder.strip_prefix("//").unwrap_or(folder))))
            }
            Some(("http" | "https", _)) => {
                let url = Url::parse(text).map_err(|error| format!("{error}: {}", usage()))?;
                Ok(Self::Endpoint(url))
            }
            _ => Err(usage()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_each_kind_of_location() {
        assert_eq!("memory:".parse(), Ok(Location::Memory));
        assert_eq!("file:x/y".parse(), Ok(Location::Folder("x/y".into())));
        assert_eq!("file:///x".parse(), Ok(Location::Folder("/x".into())));
        let url = Url::parse("http://127.0.0.1:9000").unwrap();
        assert_eq!("http://127.0.0.1:9000".parse(), Ok(Location::Endpoint(url)));
    }

    #[test]
    fn an_invalid_location_lists_the_valid_forms() {
        for text in ["", "memory", "memory:x", "file:", "s3://bucket", "http://"] {
            let error = text.parse::<Location>().unwrap_err();
            assert!(error.contains("give memory:, file:DIR"), "{text}: {error}");
        }
    }
}
