//! Names and writes the files of tests.

use std::path::{Path, PathBuf};

use lookback_command::{CommandError, quote};

use crate::pytest::{ENDPOINT_VARIABLE, snake_case};

/// The subfolder for differences that no clause decides. By its ending, runs of the whole folder leave it out.
pub const UNCONFIRMED: &str = "unconfirmed.skip";

/// Where the test of this name belongs.
pub fn test_path(folder: &Path, name: &str) -> PathBuf {
    // pytest collects only the files with this prefix, unless it is given one by name.
    let prefix = if folder.ends_with(UNCONFIRMED) {
        "unconfirmed"
    } else {
        "test"
    };
    folder.join(format!("{prefix}_{}.py", snake_case(name)))
}

/// Whether Lookback or pytest puts this beside cases, so that nobody takes it for one.
pub fn accompanies_cases(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    (name.starts_with("test_") && name.ends_with(".py"))
        || [UNCONFIRMED, ".pytest_cache"].contains(&&*name)
        || path.parent().is_some_and(|it| it.ends_with("__pycache__"))
}

/// Writes to `path`, with a number in its name if that holds something else: it may be a test that somebody has kept.
///
/// # Errors
/// The file cannot be written.
pub fn write_new(path: &Path, text: &str) -> Result<PathBuf, CommandError> {
    let [stem, extension] =
        [path.file_stem(), path.extension()].map(|it| it.unwrap_or_default().to_string_lossy());
    let (mut free, joint) = (path.to_owned(), if extension == "py" { '_' } else { '-' });
    for number in 2.. {
        if free.symlink_metadata().is_err()
            || lookback_command::read(&free).is_ok_and(|it| it == text)
        {
            break;
        }
        free.set_file_name(format!("{stem}{joint}{number}.{extension}"));
    }
    lookback_command::write(&free, text).map(|()| free)
}

/// The command that runs a test. A service that Lookback has started has no lasting endpoint.
pub fn pytest_command(test: &Path, endpoint: Option<&str>, s3_endpoint: Option<&str>) -> String {
    let s3 = s3_endpoint
        .map(|it| format!("S3_ENDPOINT={} ", quote(it)))
        .unwrap_or_default();
    let endpoint = quote(endpoint.unwrap_or("http://127.0.0.1:PORT"));
    format!(
        "{s3}{ENDPOINT_VARIABLE}={endpoint} pytest {}",
        quote(&test.to_string_lossy())
    )
}
