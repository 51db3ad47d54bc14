//! Words the title of a failure report: one sentence about what was seen, such as "the restore of a backup lacks 3
//! items". `failure_report::of` calls [`title`] for reports, and the shrinker calls it for the failures that it has no
//! more specific words for.
//!
//! Each `title_of_*` function recognises one kind of finding, and returns `None` for any other. A finding may be of
//! several kinds, so [`title`] tries them from the most specific to the most general, and the first that fits wins. For
//! example, a ListBackups that returns an empty list "lists no backup", although "returns no BackupSummaries" and
//! "returns a wrong BackupSummaries" would fit too.

use lookback_client::Operation::{
    self, DescribeExport, DescribeTable, ListBackups, ListExports, ListImports, ListTables, Scan,
};
use lookback_command::counted;
use lookback_reporting::failure_report::plain;

use super::told::EarlierCause;
use crate::finding::{Blamed, Finding, Got, Insight, Kind, Mismatch, Place, RecoveryPath, StepKind, Tier, Wanted};
use crate::words;

/// Each List operation, with the field of its response that holds the list, and the noun for one entry.
const LISTINGS: [(Operation, &str, &str); 4] = [
    (ListBackups, "BackupSummaries", "backup"),
    (ListExports, "ExportSummaries", "export"),
    (ListImports, "ImportSummaryList", "import"),
    (ListTables, "TableNames", "table"),
];

/// What is wrong, as a sentence.
pub fn title(finding: &Finding) -> String {
    let finding = &*finding.narrowed();
    title_of_earlier_cause(finding)
        .or_else(|| title_of_counted_items(finding))
        // Exports, imports, and steps that wait for a status.
        .or_else(|| title_of_wrong_kind_of_export(finding))
        .or_else(|| title_of_table_status(finding))
        .or_else(|| title_of_failed_job(finding))
        .or_else(|| title_of_export_status(finding))
        .or_else(|| title_of_poll_without_status(finding))
        // Differences from the JSON that a step expects.
        .or_else(|| title_of_export_files(finding))
        .or_else(|| title_of_objects(finding))
        .or_else(|| title_of_listing(finding))
        .or_else(|| title_of_empty_list(finding))
        .or_else(|| title_of_returned_items(finding))
        .or_else(|| title_of_field(finding))
        // The remaining findings about items.
        .or_else(|| title_of_rejected_read(finding))
        .or_else(|| title_of_other_data_failure(finding))
        .unwrap_or_else(|| general_title(finding))
}

/// The title of a finding that no `title_of_*` function recognises.
fn general_title(finding: &Finding) -> String {
    if finding.kind == Kind::NotCompared {
        return format!("the items of {} are not judged", holder_of_items(finding));
    }
    if finding.is_wrong_acceptance() {
        return format!("{} succeeds, but has to fail", finding.operation());
    }
    if finding.place == Place::Body && finding.harm().is_none() {
        return format!("{} returns a wrong body", finding.operation());
    }
    without_usual_status(&plain::names(&words::cause(finding)))
}

/// Shortens an error as `words` writes it, such as `HTTP 400 ValidationException`, to its type. Most errors of DynamoDB
/// have the status 400, so a title keeps only other statuses.
fn without_usual_status(text: &str) -> String {
    text.replace("HTTP 400 ", "")
}

/// How many items are wrong in what way, as in `lacks 3 items`. `None` if the finding is not from a comparison of
/// items. `Kind::Listed` compares with items that the case lists, and `Kind::Generated` with a generated dataset.
pub fn wrong_items(finding: &Finding) -> Option<String> {
    let [missing, extra, changed] = match finding.kind {
        Kind::Listed { counts: Some(counts), .. } => [counts.missing, counts.extra, counts.changed].map(|it| it as u64),
        Kind::Generated { mismatch, count, .. } if !finding.got.is_error() => match mismatch {
            Mismatch::Missing => [count, 0, 0],
            Mismatch::Extra | Mismatch::Repeated => [0, count, 0],
            Mismatch::Misordered => return Some("has its items out of order".to_owned()),
            Mismatch::Changed | Mismatch::Unreadable => [0, 0, count],
        },
        _ => return None,
    };
    let is_incremental = finding.recovery_path() == Some(RecoveryPath::Incremental);
    let noun = if is_incremental { "record" } else { "item" };
    Some(match (missing, extra, changed) {
        (_, 0, 0) => format!("lacks {}", counted(missing, noun)),
        (0, _, 0) => format!("has {}", counted(extra, &format!("extra {noun}"))),
        _ => format!("has {}", counted(missing + extra + changed, &format!("wrong {noun}"))),
    })
}

/// The table or the export that is blamed, as the subject of a sentence.
fn holder_of_items(finding: &Finding) -> &'static str {
    match finding.blamed {
        Blamed::Path(RecoveryPath::PointInTime) => "a restore to a point in time",
        Blamed::Path(RecoveryPath::Backup) => "the restore of a backup",
        Blamed::Path(RecoveryPath::SystemBackup) => "the restore of a SYSTEM backup",
        Blamed::Path(RecoveryPath::Export) => "a full export",
        Blamed::Path(RecoveryPath::Incremental) => "an incremental export",
        Blamed::Path(RecoveryPath::Import) => "an imported table",
        Blamed::Unjudged => "a table or its copy",
        _ => "a table",
    }
}

/// The title of a finding that only an earlier call explains.
pub fn title_of_earlier_cause(finding: &Finding) -> Option<String> {
    Some(match super::earlier_cause(finding)? {
        EarlierCause::FailedCreation { operation, error, .. } => format!("{operation} fails with {error}"),
        EarlierCause::DeletedBackup => "ListBackups lists a deleted backup".to_owned(),
    })
}

/// The title of wrong items about which no more is known than their number. If a read other than Scan has found them,
/// it is named.
fn title_of_counted_items(finding: &Finding) -> Option<String> {
    if !words::has_no_known_cause(finding) {
        return None;
    }
    let sentence = format!("{} {}", holder_of_items(finding), wrong_items(finding)?);
    if finding.step.kind == (StepKind::Items { reads_index: true }) {
        return Some(format!("an index of {sentence}"));
    }
    if finding.is_of_scan() {
        return Some(sentence);
    }
    Some(format!("{sentence} in a {}", words::place(finding)))
}

/// The title of an export that has not written the kind of files that was asked for.
fn title_of_wrong_kind_of_export(finding: &Finding) -> Option<String> {
    match (&finding.insight, &finding.got) {
        (Some(Insight::NoDataFile), _) => {
            let export = holder_of_items(finding);
            Some(format!("{export} is COMPLETED without a data file"))
        }
        (Some(Insight::NotIncremental), _) => Some("an incremental export has the lines of a full one".to_owned()),
        (_, Got::OtherFormat) => Some("an export ignores ExportFormat".to_owned()),
        _ if finding.wanted == Wanted::Manifests => Some(words::cause(finding)),
        _ => None,
    }
}

/// The title of a table that has another status than the one that its step waits for.
fn title_of_table_status(finding: &Finding) -> Option<String> {
    if finding.step.kind != StepKind::Table {
        return None;
    }
    let status = finding.got.string()?;
    Some(format!("a table stays {status}"))
}

/// The title of an export or an import whose failure the runner has noted as the finding's insight, with the service's
/// code for it.
fn title_of_failed_job(finding: &Finding) -> Option<String> {
    let Some(Insight::FailedImport { code, .. } | Insight::Failure { code, .. }) = &finding.insight else {
        return None;
    };
    // The job is not at fault if the source table was already wrong.
    if finding.blamed.is_live_table() {
        return None;
    }
    let is_export = finding.step.kind == StepKind::Export || finding.operation().is_about_exports();
    let job = if is_export { "export" } else { "import" };
    if code.is_empty() {
        return Some(format!("an {job} ends as FAILED"));
    }
    Some(format!("an {job} ends as FAILED ({code})"))
}

/// The title of an export that has another status than the one that its step waits for.
fn title_of_export_status(finding: &Finding) -> Option<String> {
    let (StepKind::Export, Wanted::Status(_), Got::Status(status)) =
        (&finding.step.kind, &finding.wanted, &finding.got)
    else {
        return None;
    };
    if status == "FAILED" {
        return Some("an export ends as FAILED".to_owned());
    }
    Some(format!("an export stays {status}"))
}

/// The title of a step that waits for the status of a table or an export, and gets none.
fn title_of_poll_without_status(finding: &Finding) -> Option<String> {
    if matches!(finding.got, Got::Status(_)) {
        return None;
    }
    let operation = match (&finding.step.kind, &finding.wanted) {
        (StepKind::Table, Wanted::Status(_)) => DescribeTable,
        (StepKind::Export, Wanted::Status(_)) => DescribeExport,
        _ => return None,
    };
    Some(match error_of(&finding.got) {
        Some(error) => format!("{operation} fails with {error}"),
        None => format!("{operation} returns no status"),
    })
}

/// The type of the error that came back, or else its HTTP status.
fn error_of(got: &Got) -> Option<String> {
    let reply = got.reply().filter(|_| got.is_error())?;
    Some(reply.error.clone().unwrap_or_else(|| words::outcome(reply)))
}

/// Whether a finding is about items, as opposed to behaviour or wording.
fn is_about_items(finding: &Finding) -> bool {
    finding.tier() == Some(Tier::Data)
}

/// If a finding is a difference from the *pattern*, the JSON that its step expects: the JSON pointer to it, with `*`
/// for each index. A finding with an `assertion` comes from the comparison with the reference model instead.
fn pointer_into_pattern(finding: &Finding) -> Option<String> {
    if finding.kind != Kind::Differs || finding.assertion.is_some() {
        return None;
    }
    finding.wildcard_pointer()
}

/// The names of the fields in a pointer: `/Tags/*/Key` has `Tags` and `Key`.
fn fields_in(pointer: &str) -> Vec<&str> {
    let segments = pointer.split('/');
    segments.filter(|it| !["", "*"].contains(it)).collect()
}

/// If a response differs from its pattern in a field: the name of the innermost one. The pattern of an `export` step is
/// not that of a response (see [`title_of_export_files`]).
fn wrong_field_of_response(finding: &Finding) -> Option<String> {
    if finding.step.kind == StepKind::Export {
        return None;
    }
    let pointer = pointer_into_pattern(finding)?;
    let field = fields_in(&pointer).pop()?;
    Some(field.to_owned())
}

/// The title of a step that looks into S3 itself.
fn title_of_objects(finding: &Finding) -> Option<String> {
    let title = match (finding.operation(), &finding.got) {
        (Operation::Other("objects"), _) => "the bucket has other objects than DynamoDB writes",
        (Operation::Other("object"), Got::Phrase(_) | Got::Reply(_)) => "an object is missing from S3",
        (Operation::Other("object"), _) => "an object in S3 is not as DynamoDB writes it",
        _ => return None,
    };
    Some(title.to_owned())
}

/// The title of a List operation whose list is present, but wrong.
fn title_of_listing(finding: &Finding) -> Option<String> {
    let pointer = pointer_into_pattern(finding)?;
    let mut listings = LISTINGS.into_iter();
    let (_, list, noun) = listings.find(|(operation, ..)| *operation == finding.operation())?;
    let is_whole_list = match fields_in(&pointer).last() {
        Some(field) => *field == list,
        // A step that follows pages compares the entries that it has collected, so its pointer does not name the list.
        None => matches!(finding.step.kind, StepKind::Pages(_)),
    };
    if !is_whole_list || finding.got == Got::Nothing {
        return None;
    }
    let how = how_listing_is_wrong(finding, noun);
    Some(format!("{} {how}", finding.operation()))
}

/// The title of a call that returns an empty list where something else is expected.
fn title_of_empty_list(finding: &Finding) -> Option<String> {
    let field = wrong_field_of_response(finding)?;
    (is_empty_list(&finding.got) && finding.is_of_call()).then(|| format!("{} returns no {field}", finding.operation()))
}

/// The title of wrong items in a response, if the operation that has returned them is itself to blame.
fn title_of_returned_items(finding: &Finding) -> Option<String> {
    let has_pages = matches!(finding.step.kind, StepKind::Pages(_));
    let is_of_response = has_pages || wrong_field_of_response(finding).is_some();
    let has_wrong_items = is_of_response && is_about_items(finding);
    (has_wrong_items && finding.blamed == Blamed::Step).then(|| format!("{} returns wrong items", finding.operation()))
}

/// The title of a wrong field that is not about items, and has no known cause.
fn title_of_field(finding: &Finding) -> Option<String> {
    let field = wrong_field_of_response(finding)?;
    // An insight is a cause that the runner has found. `words::cause` states it, which says more than the name of the
    // field.
    if is_about_items(finding) || finding.insight.is_some() {
        return None;
    }
    let how = how_field_is_wrong(finding, &field);
    Some(format!("{} returns {how}", finding.operation()))
}

fn is_empty_list(got: &Got) -> bool {
    matches!(got, Got::Value(got) if got.json == "[]")
}

/// The object of a title, such as `no ItemCount` or `a wrong ItemCount`.
fn how_field_is_wrong(finding: &Finding, field: &str) -> String {
    match (&finding.wanted, &finding.got) {
        (_, Got::Nothing) => format!("no {field}"),
        (Wanted::Absent | Wanted::NoSuchMember, _) => format!("an extra {field}"),
        _ => format!("a wrong {field}"),
    }
}

/// The rest of a title after the operation, such as `lists no backup`.
fn how_listing_is_wrong(finding: &Finding, noun: &str) -> String {
    if is_empty_list(&finding.got) {
        return format!("lists no {noun}");
    }
    match &finding.wanted {
        Wanted::Element(_) => format!("does not list the expected {noun}"),
        Wanted::Operator(name, _) if name == "$lacks" => format!("lists one {noun} too many"),
        Wanted::NoFurtherElement | Wanted::Elements(0, _) => format!("lists one {noun} too many"),
        Wanted::Elements(..) => format!("lists a wrong number of {noun}s"),
        _ => format!("lists the wrong {noun}s"),
    }
}

/// The title of a file of an export that is wrong in something other than its items. An `export` step sums up the files
/// in one JSON document (see `ExportStep::expect`), and compares that with its pattern.
///
/// The title names the file and the field as AWS does. The comparison with the reference model uses the same words, so
/// that a failure keeps its title once it is saved as a case.
fn title_of_export_files(finding: &Finding) -> Option<String> {
    if finding.step.kind != StepKind::Export || is_about_items(finding) {
        return None;
    }
    let pointer = pointer_into_pattern(finding)?;
    let path = fields_in(&pointer);
    let how = how_field_is_wrong(finding, path.last()?);
    Some(match path.as_slice() {
        ["wrong", "md5s"] => "manifest-files.json has a wrong md5Checksum".to_owned(),
        ["wrong", "etags"] => "manifest-files.json has a wrong etag".to_owned(),
        ["wrong", "counts"] => "manifest-files.json has a wrong itemCount".to_owned(),
        ["wrong", "checksums"] => "a manifest has no file with its MD5".to_owned(),
        ["wrong", ..] => "a data file of an export cannot be read".to_owned(),
        [manifest @ ("summary" | "files")] if finding.got == Got::Nothing => {
            format!("an export has no manifest-{manifest}.json")
        }
        [manifest @ ("summary" | "files")] => format!("manifest-{manifest}.json is malformed"),
        ["data"] if finding.got == Got::Nothing => "an export has no data file".to_owned(),
        ["summary_text"] => "manifest-summary.json is not written as DynamoDB writes it".to_owned(),
        ["files_text"] => "manifest-files.json is not written as DynamoDB writes it".to_owned(),
        ["summary" | "times", ..] => format!("manifest-summary.json has {how}"),
        ["files", ..] => format!("manifest-files.json has {how}"),
        ["description", ..] => format!("DescribeExport returns {how}"),
        ["records", ..] => "a record of an incremental export has a wrong Metadata/WriteTimestampMicros".to_owned(),
        ["sums", ..] => "an export reports a wrong number of items".to_owned(),
        ["keys", ..] => "an export writes other objects to S3 than DynamoDB does".to_owned(),
        ["data", ..] => "an export has other data files than DynamoDB writes".to_owned(),
        ["encryption", ..] => "the files of an export are not encrypted as requested".to_owned(),
        ["lines", ..] => "a data file of an export has a wrong line".to_owned(),
        _ => format!("an export's files have {how}"),
    })
}

/// Whether a finding is one that `words::cause` has specific words for: a difference from the reference model, a harm
/// such as a crash, or a missing response. The two titles below would say less, so they leave it to [`general_title`].
fn has_specific_cause(finding: &Finding) -> bool {
    finding.assertion.is_some() || finding.harm().is_some() || matches!(finding.got, Got::NoResponse { .. })
}

/// The title of a read of items that has got an error.
fn title_of_rejected_read(finding: &Finding) -> Option<String> {
    // `is_about_items` is not enough: a Query or a parallel Scan may only reread the items of a Scan, so that its
    // rejection loses no data.
    let reads_items = is_about_items(finding) || matches!(finding.place, Place::Read(_));
    if !reads_items || has_specific_cause(finding) {
        return None;
    }
    let error = error_of(&finding.got)?;
    let read = if finding.is_of_call() {
        finding.operation().to_string()
    } else if finding.is_of_scan() {
        Scan.to_string()
    } else {
        words::place(finding)
    };
    let holder = holder_of_items(finding);
    Some(format!("{holder} rejects a valid {read} with {error}"))
}

/// The most general title of a finding about items. It says why they could not be had or trusted if that is known, and
/// otherwise only that they are wrong.
fn title_of_other_data_failure(finding: &Finding) -> Option<String> {
    if !is_about_items(finding) || has_specific_cause(finding) {
        return None;
    }
    let holder = holder_of_items(finding);
    let has_got_no_items = finding.kind == Kind::NotReturned || finding.wanted == Wanted::ReadableFiles;
    Some(match &finding.insight {
        Some(Insight::UnreadableFile(_)) => format!("{holder} has a data file that cannot be read"),
        Some(Insight::UnreadableManifest(_)) => {
            format!("{holder} has a manifest-files.json that cannot be read")
        }
        Some(Insight::ChangedSource(_)) => "the items of a table change without a write".to_owned(),
        // Such as "a full export has no items, because ...".
        _ if has_got_no_items => without_usual_status(&format!("{holder} has {}", words::got_alone(finding))),
        _ => format!("{holder} has wrong items"),
    })
}
