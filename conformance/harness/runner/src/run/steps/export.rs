//! The `export` step: waits for an export, reads all its files, and checks them.
//!
//! A missing file does not stop the other checks: a service that writes no manifests may still export the right items.

use std::collections::BTreeSet;

use lookback_case_format::case::files::ExportStep;
use lookback_client::Operation::DescribeExport;
use lookback_client::ledger::Resource;
use lookback_client::s3::S3Error;
use lookback_client::{Caller, Request};
use lookback_findings::failure_report::S3File;
use lookback_findings::finding::{Finding, Got, StepId, StepKind, Wanted};
use lookback_findings::json::Json;
use lookback_judge::blame::trace::BlamedRead;
use lookback_judge::blame::{self, indirect};
use lookback_judge::journal::{Fact, Stop};
use lookback_judge::judge::export_content::ExportContent;
use lookback_judge::judge::listed::{ListedItems, compare_records};
use lookback_judge::judge::wrong::ComparedItems;
use lookback_judge::judge::{export_files, insight};
use lookback_judge::tracker::KnownItems;
use serde_json::{Value, json};

use super::export_files::read_export;
use super::files::{check_s3_data, fail_on_files, into_answer, s3_error};
use super::generated::export::export_check;
use crate::run::observe::assembled::Assembled;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::Session;
use crate::run::observe::source_scan::blames;

/// The default time limit for the export to complete (`within_s`), in seconds.
pub const EXPORT_WITHIN_S: f64 = 1800.0;

/// How S3 names the encryption by a KMS key.
const KMS: &str = "aws:kms";

pub async fn run_export(session: &mut Session<'_>, step: &ExportStep) -> Result<(), Stop> {
    let arn = session.text(&step.export).await?;
    let mut outcome = check_export(session, step, &arn).await;
    if let Err(Stop::Fail(findings)) = &mut outcome
        && session.attempt.plan.separates_exports
        && session.resources.exports.has_neighbours(&arn)
    {
        for finding in &mut findings.0 {
            finding.is_of_separated_export = true;
        }
    }
    outcome
}

async fn check_export(session: &mut Session<'_>, step: &ExportStep, arn: &str) -> Result<(), Stop> {
    let within_s = session.limit(&step.within_s, EXPORT_WITHIN_S).await?;
    let mut description = wait_until_completed(session, arn, within_s).await?;
    let started = session.resources.exports.get(arn);
    let asked = started.map(|it| it.input.clone());
    check_destination(session, asked.as_ref(), &mut description)?;
    let (check, generated) = export_check(session, step).await?.unzip();
    let mut content =
        ExportContent { check, format: asked.as_ref().map(export_files::requested_format), ..ExportContent::default() };
    let mut document = read_export(session, step, arn, &description, &mut content).await?;
    let is_readable = insight::of_files(&document).is_none();
    if content.has_other_format {
        let finding = export_files::other_format(asked.as_ref());
        session.record_mismatch(session.findings(vec![finding]));
    } else if !is_readable {
        session.note(Fact::UnreadExport);
    }
    if is_readable
        && let Some(shadow) = &mut session.observers.shadow
        && let Some(step) = session.at.index()
    {
        let found = Box::pin(shadow.compare_files(&session.env, step, arn, &document)).await;
        session.note_fields(DescribeExport, found);
    }
    let expected_body = step.expect.as_ref().and_then(|it| it.body.as_ref());
    if expected_body.is_some_and(|it| it.get("encryption").is_some()) {
        add_encryption(session, &mut document).await?;
    }
    // Generated data reports unreadable files itself.
    let is_listed = content.check.is_none() && step.lists().next().is_some();
    let unread = export_files::unread_content(&document).filter(|_| is_listed);
    let has_all_lines = is_readable && content.check.is_none();
    let comparisons = match content.check {
        Some(check) => {
            let unreadable = document.list("/wrong/lines").iter();
            let unreadable = unreadable.filter_map(Value::as_str);
            vec![(check.finish(unreadable), generated)]
        }
        None => compare_listed_export(session, step, &document).await?,
    };
    let mut differences = Vec::new();
    for (compared, items) in comparisons.iter().filter(|(it, _)| !it.wrongs.is_empty()) {
        differences.extend(explain(session, step, arn, &document, compared, items.as_ref()).await);
    }
    let files = |document| Assembled::Files.marked(into_answer(document));
    if !differences.is_empty() {
        if has_all_lines {
            let lines = S3File::of_export(&content.lines);
            session.note(Fact::Downloaded(lines.into()));
        }
        return Err(fail_on_files(session, files(document), differences));
    }
    let unread = unread.map(|difference| (difference, files(document.clone())));
    let absent = export_files::AbsentFiles::of(&document);
    let mut checked = check_s3_data(session, document, &step.expect, &step.bind).await;
    if let Err(Stop::Fail(findings)) = &mut checked {
        findings.0.iter_mut().for_each(|it| absent.explain(it));
        if is_readable {
            indirect::of_pattern(session.tracker(), arn, findings);
        }
    }
    checked?;
    // An empty list or `lack` would otherwise hold for an export that could not be read.
    match unread {
        Some((difference, files)) => Err(fail_on_files(session, files, vec![difference])),
        None => Ok(()),
    }
}

/// The findings for the wrong items of an export, with what is to blame and the likeliest cause.
async fn explain(
    session: &mut Session<'_>,
    step: &ExportStep,
    arn: &str,
    document: &Value,
    compared: &ComparedItems,
    expected: Option<&KnownItems>,
) -> Vec<Finding> {
    let program = session.env.program;
    // A resumed case no longer knows the exports that it started earlier.
    let was_resumed = session.env.options.has_resumed(&program.id);
    let may_have_foreign_files = was_resumed || !session.attempt.plan.separates_exports;
    let mut blames = blames(session, BlamedRead::Export(arn), compared, expected).await;
    let expects_read = step.lists().any(|(_, list)| list.is_string());
    let mut of_earlier_read = None;
    if expects_read && let Some(tracker) = session.tracker() {
        let index = session.at.index().unwrap_or(0);
        let reads = indirect::earlier_reads(tracker, program, index, &session.bindings);
        of_earlier_read = indirect::beside_earlier_reads(tracker, arn, &reads, compared, &mut blames);
    }
    let list = step.are.as_ref().or(step.changes.as_ref());
    let list = list.and_then(Value::as_array).map(Vec::as_slice);
    let insight = insight::of_files(document)
        .or_else(|| insight::of_export_type(step, document))
        .or(insight::of_joined(program, step).filter(|_| of_earlier_read.is_some()))
        .or(of_earlier_read)
        .or_else(|| insight::of_neighbours(document, compared).filter(|_| may_have_foreign_files))
        .or_else(|| insight::of_fixed_scenario(program, step.note.as_deref(), list, compared, &blames))
        .or_else(|| match expected {
            Some(KnownItems::Generated(dataset)) => insight::of_generated(dataset, compared, &blames),
            _ => None,
        });
    blame::findings(session.at.id(), compared, &blames, insight)
}

/// A description that names another destination than the request is a mismatch of DescribeExport.
fn check_destination(session: &mut Session<'_>, asked: Option<&Value>, description: &mut Value) -> Result<(), Stop> {
    let differences = export_files::correct_destination(asked, description);
    if differences.is_empty() {
        return Ok(());
    }
    let has_bucket = description.get("S3Bucket").is_some_and(Value::is_string);
    let step = StepId { kind: StepKind::Call(DescribeExport), label: DescribeExport.to_string(), ..session.at.id() };
    let findings = session.findings(differences).in_step(&step);
    if !has_bucket || session.env.program.unspecified.is_some() {
        return Err(Stop::Fail(findings));
    }
    session.record_mismatch(findings);
    Ok(())
}

/// Compares an export with the items and change records that the step lists explicitly.
async fn compare_listed_export(
    session: &mut Session<'_>,
    step: &ExportStep,
    document: &Value,
) -> Result<Vec<(ComparedItems, Option<KnownItems>)>, Stop> {
    let expected = ListedItems {
        are: session.value(&json!(step.are)).await?,
        contain: session.value(&json!(step.contain)).await?,
        lack: session.value(&json!(step.lack)).await?,
    };
    let items = document.list("items");
    let listed = expected.expected().cloned().map(KnownItems::Listed);
    let mut comparisons = vec![(expected.compare(session.env.program, items), listed)];
    if let Some(changes) = &step.changes {
        let changes = session.value(changes).await?;
        comparisons.push((compare_records(&changes, document.get("records")), None));
    }
    Ok(comparisons)
}

/// Adds the distinct kinds of encryption that S3 reports for the manifests and data files; null stands for none.
async fn add_encryption(session: &Session<'_>, document: &mut Value) -> Result<(), Stop> {
    let s3 = session.env.buckets()?;
    let text = |at| document.text(at).unwrap_or_default();
    let bucket = text("/description/S3Bucket");
    let folder = text("/folder");
    let data_keys = document.list("data").iter().filter_map(|it| it.text("key"));
    let manifests = ["summary", "files"].map(|name| format!("{folder}manifest-{name}.json"));
    let mut kinds = BTreeSet::new();
    for key in data_keys.chain(manifests.iter().map(String::as_str)) {
        match s3.encryption(bucket, key).await {
            Err(S3Error::Missing(_)) => {}
            kind => drop(kinds.insert(kind.map_err(|error| s3_error(session, error))?)),
        }
    }
    // An S3 that ignores encryption, or gives every object the same, says nothing about what the export asked of it.
    let lacks_kms = text("/description/S3SseAlgorithm") == "KMS" && !kinds.contains(&Some(KMS.to_owned()));
    if lacks_kms || kinds.contains(&None) {
        let created = &session.resources.created;
        let is_own = created.owns(&Resource::Bucket(bucket.to_owned()));
        let put = s3.put_encrypted(bucket, "probe", Vec::new(), Some("alias/aws/s3"));
        if !is_own || put.await.is_err() || s3.encryption(bucket, "probe").await != Ok(Some(KMS.to_owned())) {
            return Err(Stop::state_not_reached("this S3 does not report the encryption that a client asks for"));
        }
    }
    document.set("encryption", json!(kinds));
    Ok(())
}

/// Polls until the export is COMPLETED, and returns its description.
pub(super) async fn wait_until_completed(session: &mut Session<'_>, arn: &str, within_s: f64) -> Result<Value, Stop> {
    let started = session.resources.exports.get(arn);
    let caller = started.map_or(Caller::Own, |it| it.caller);
    let request = Request::of(DescribeExport, &json!({ "ExportArn": arn })).by(caller);
    let mut poll = Poll::new(session, within_s, None);
    loop {
        let answer = session.send(request.clone()).await?;
        session.check_supported(&request, &answer)?;
        let description = answer.at("/ExportDescription");
        let status = description.and_then(|it| it.text("ExportStatus"));
        let pointer = "/ExportDescription/ExportStatus";
        let got = status.map_or_else(|| (&answer).into(), |it| Got::Status(it.to_owned()));
        let difference = Finding::at(pointer, Wanted::Status("COMPLETED".to_owned()), got);
        match (status, description) {
            (Some("COMPLETED"), Some(description)) => return Ok(description.clone()),
            (Some("IN_PROGRESS"), _) => {}
            _ => return Err(session.fail(vec![difference])),
        }
        if !poll.pause(session).await? {
            return Err(poll.timed_out(session.fail(vec![difference])));
        }
    }
}
