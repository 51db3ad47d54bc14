//! Builds URLs for the sources that the corpus cites.
//!
//! A citation starts with a tag that names the source, such as `DG` for the Developer Guide or `DOC` for the API
//! Reference. A locator may follow: a page, an operation or a test.

const AWS_DOCS: &str = "https://docs.aws.amazon.com/amazondynamodb/latest";

/// The GitHub repository that a tag cites: its `owner/name`, the commit that was read, and the folder.
fn repository(tag: &str) -> Option<(&str, &str, &str)> {
    Some(match tag {
        "ACK" => ("aws-controllers-k8s/dynamodb-controller", "4534c4f", "docs/api-quirks"),
        "aws-emulator-evaluation-suite" => ("aws/aws-emulator-evaluation-suite", "4df2823b", "behavioral"),
        "aws-recordings" => ("aws/aws-emulator-evaluation-suite", "8105249de", "wire/dynamodb"),
        "stackd" => ("radkawar/stackd", "9dc356f5", "testdata/aws/dynamodb"),
        "MOTO" | "moto" => ("getmoto/moto", "0af643a5d", "tests/test_dynamodb"),
        "LocalStack" => ("localstack/localstack", "8b9a79f05", "tests/aws/services/dynamodb"),
        "SCY" | "Alternator" => ("scylladb/scylladb", "HEAD", "test/alternator"),
        "DATA" | "ddb-pitr" => ("gurre/ddb-pitr", "02acf362", "s3exportdata"),
        "Parity" => ("paritysuite/dynamodb-conformance", "HEAD", "tests"),
        "ExtendDB" => ("ExtendDB/extenddb", "HEAD", "tests"),
        "dynalite" => ("mhart/dynalite", "HEAD", "test"),
        _ => return None,
    })
}

pub fn is_link(line: &str) -> bool {
    line.starts_with("https://") && !line.contains(char::is_whitespace)
}

/// The URL of the first source in a text such as `DG Restore.Tutorial "Restores"`: its page or file where the text
/// determines one, else its folder.
pub fn source_url(source: &str) -> Option<String> {
    let first = source.split(';').next()?;
    let mut words = first.split([' ', ',']).filter(|word| !word.is_empty());
    let tag = words.next()?;
    let is_locator = |word: &&str| word.chars().all(|it| it.is_ascii_alphanumeric() || "._-/".contains(it));
    let locator = words.next().filter(is_locator).unwrap_or_default();
    match tag {
        // AWS redirects a withdrawn page to the guide's introduction. The guide's repository still has some of them.
        "DG" if first.ends_with("(older edition)") => Some(format!(
            "https://github.com/awsdocs/amazon-dynamodb-developer-guide/blob/cb6dd0d/doc_source/{locator}.md"
        )),
        "DG" | "DGN" => {
            let page = match locator {
                "" => return None,
                "NamingRulesDataTypes" => "HowItWorks.NamingRulesDataTypes",
                page => page,
            };
            Some(format!("{AWS_DOCS}/developerguide/{page}.html"))
        }
        // Each operation and each structure has a page.
        "DOC" | "MODEL" => locator.starts_with(char::is_uppercase).then(|| {
            let page = locator.trim_end_matches("Input").trim_end_matches("Output");
            format!("{AWS_DOCS}/APIReference/API_{page}.html")
        }),
        "CLI" => Some("https://docs.aws.amazon.com/cli/latest/reference/dynamodb/create-backup.html".to_owned()),
        "REPO" => (locator.matches('/').count() == 1).then(|| format!("https://github.com/{locator}")),
        _ => repository_url(tag, locator, words.find_map(|it| it.strip_prefix('@'))),
    }
}

/// The URL of a source on GitHub. `cited_commit` is the one that the citation names after an `@`.
fn repository_url(tag: &str, locator: &str, cited_commit: Option<&str>) -> Option<String> {
    let (name, read_commit, folder) = repository(tag)?;
    let commit = cited_commit.unwrap_or(read_commit);
    if tag == "ExtendDB" && locator.contains('/') {
        return Some(format!("https://github.com/{name}/blob/{commit}/{locator}"));
    }
    let Some(file) = cited_file(tag, locator) else {
        return Some(format!("https://github.com/{name}/tree/{commit}/{folder}"));
    };
    // Two files of AWS Controllers for Kubernetes (ACK) are linked at other commits, where they are known to exist.
    let commit = match file.as_str() {
        "export.md" => "15f1f14",
        "import.md" => "8ebf2a6",
        _ => commit,
    };
    Some(format!("https://github.com/{name}/blob/{commit}/{folder}/{file}"))
}

/// The file that a source refers to, relative to its repository's folder, if that can be derived.
fn cited_file(tag: &str, locator: &str) -> Option<String> {
    match tag {
        "ACK" => {
            let kind = locator.split('-').nth(1)?;
            ["BACKUP", "EXPORT", "IMPORT"].contains(&kind).then(|| format!("{}.md", kind.to_lowercase()))
        }
        "aws-emulator-evaluation-suite" if !locator.is_empty() => {
            let uses_s3 = locator.starts_with("export_to_s3_") || locator.starts_with("export_incremental_");
            let folder = if uses_s3 { "dynamodb__s3" } else { "dynamodb" };
            Some(format!("{folder}/check_{locator}.py"))
        }
        "stackd" => locator.ends_with(".json").then(|| locator.to_owned()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_source_links_to_its_page_or_else_its_folder() {
        for (source, end) in [
            ("DG S3DataImport.Format, S3DataImport.Requesting", "/developerguide/S3DataImport.Format.html"),
            ("MODEL CreateBackupInput", "/APIReference/API_CreateBackup.html"),
            ("ACK DDB-BACKUP-006, -011", "/blob/4534c4f/docs/api-quirks/backup.md"),
            (
                "aws-emulator-evaluation-suite a, b @abd08117; c @4df2823b",
                "/blob/abd08117/behavioral/dynamodb/check_a.py",
            ),
            ("DG BackupRestore (older edition)", "/doc_source/BackupRestore.md"),
            ("DOC BackupDetails", "/APIReference/API_BackupDetails.html"),
            ("ExtendDB tests/a.py @705f000b, measured", "/blob/705f000b/tests/a.py"),
            ("SCY test_recreate_table", "/tree/HEAD/test/alternator"),
        ] {
            let link = super::source_url(source).unwrap();
            assert!(link.ends_with(end) && super::is_link(&link), "{link}");
        }
        for without_page in ["a private note", "DG", "DOC", "MODEL metadata"] {
            assert_eq!(super::source_url(without_page), None);
        }
    }
}
