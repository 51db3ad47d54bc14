//! A step that waits passes over the responses before the one that it wants. They may show an earlier state, but not an impossible one.
//!
//! | a response that was passed over | is impossible because |
//! | --- | --- |
//! | calls a request invalid that succeeds later | no state of a resource makes these requests invalid |
//! | describes something without its status | every state has one |
//! | describes a finished job or backup differently from the last response | these members no longer change |
//!
//! A step that fails has reported its last response, so only one that passes needs this.

use lookback_client::Request;

use super::overtime::work_in_progress;
use super::session::Session;
use crate::finding::{Finding, Got, Wanted};
use crate::journal::Stop;
use crate::json::Json;
use crate::run::Answer;

/// A read whose repetitions are compared.
struct Read {
    operation: &'static str,
    /// Where its response has a status.
    status: Option<&'static str>,
    /// Where it has the members that are `fixed` once the work has ended.
    description: &'static str,
    fixed: &'static [&'static str],
}

impl Read {
    const fn plain(operation: &'static str) -> Self {
        Self {
            operation,
            status: None,
            description: "",
            fixed: &[],
        }
    }
}

const READS: [Read; 8] = [
    Read::plain("ListBackups"),
    Read::plain("ListExports"),
    Read::plain("ListImports"),
    Read::plain("DescribeContinuousBackups"),
    // Another table may take the name, so nothing is fixed.
    Read {
        status: Some("/Table/TableStatus"),
        ..Read::plain("DescribeTable")
    },
    Read {
        operation: "DescribeBackup",
        status: Some("/BackupDescription/BackupDetails/BackupStatus"),
        description: "/BackupDescription",
        fixed: &[
            "BackupDetails/BackupArn",
            "BackupDetails/BackupName",
            "BackupDetails/BackupType",
            "SourceTableDetails/TableName",
            "SourceTableDetails/TableId",
            "SourceTableDetails/KeySchema",
        ],
    },
    Read {
        operation: "DescribeExport",
        status: Some("/ExportDescription/ExportStatus"),
        description: "/ExportDescription",
        fixed: &[
            "ExportArn",
            "ExportStatus",
            "TableArn",
            "TableId",
            "ClientToken",
            "S3Bucket",
            "S3Prefix",
            "ExportFormat",
            "ExportType",
            "ExportTime",
            "StartTime",
            "IncrementalExportSpecification",
        ],
    },
    Read {
        operation: "DescribeImport",
        status: Some("/ImportTableDescription/ImportStatus"),
        description: "/ImportTableDescription",
        fixed: &[
            "ImportArn",
            "ImportStatus",
            "TableArn",
            "TableId",
            "ClientToken",
            "S3BucketSource",
            "InputFormat",
            "InputFormatOptions",
            "InputCompressionType",
            "TableCreationParameters",
            "StartTime",
        ],
    },
];

/// The repetitions of the last such read in the current step.
#[derive(Default)]
pub struct PassedOver {
    request: Option<Request>,
    /// Its responses, without those that repeat the one before.
    answers: Vec<Answer>,
    /// The first impossible response to an earlier read of the step, with its request and what is wrong with it.
    found: Option<(Request, Answer, Finding)>,
}

fn read_of(request: &Request) -> Option<&'static Read> {
    READS.iter().find(|it| it.operation == request.operation)
}

impl PassedOver {
    pub(super) fn note(&mut self, request: &Request, answer: &Answer) {
        if read_of(request).is_none() {
            return;
        }
        let is_same =
            |last: &Request| last.operation == request.operation && last.body == request.body;
        if !self.request.as_ref().is_some_and(is_same) {
            self.end_read();
            self.request = Some(request.clone());
        }
        if self
            .answers
            .last()
            .is_none_or(|last| last.raw.body != answer.raw.body)
        {
            self.answers.push(answer.clone());
        }
    }

    /// Compares the responses to the last read with the one that has ended its repetitions.
    fn end_read(&mut self) {
        let mut answers = std::mem::take(&mut self.answers);
        let (Some(request), Some(last)) = (self.request.take(), answers.pop()) else {
            return;
        };
        let finding = |earlier: &Answer| read_of(&request)?.finding(earlier, &last);
        let impossible = answers.into_iter().find_map(|it| Some((finding(&it)?, it)));
        if let Some((finding, answer)) = impossible {
            self.found.get_or_insert((request, answer, finding));
        }
    }
}

impl Read {
    fn finding(&self, earlier: &Answer, last: &Answer) -> Option<Finding> {
        let is_invalid = |it: &Answer| it.error() == Some("ValidationException");
        if is_invalid(earlier) && !is_invalid(last) {
            return Some(Finding::rejection(self.operation, earlier));
        }
        let status = self.status.filter(|_| earlier.is_ok())?;
        if earlier.at(status).is_none() {
            return Some(Finding::at(status, Wanted::words("a status"), Got::Nothing));
        }
        let has_ended = |it: &Answer| it.is_ok() && work_in_progress(self.operation, it).is_none();
        // A deleted backup may be described with fewer members.
        let is_deleted = earlier.is(status, "DELETED") || last.is(status, "DELETED");
        if !has_ended(earlier) || !has_ended(last) || is_deleted {
            return None;
        }
        let mut pointers = self
            .fixed
            .iter()
            .map(|it| format!("{}/{it}", self.description));
        let pointer = pointers.find(|it| earlier.at(it) != last.at(it))?;
        let wanted = Wanted::words("the same as in the later description");
        Some(Finding::at(&pointer, wanted, Got::of(earlier.at(&pointer))))
    }
}

/// Records a failure if a step has passed only because it has passed over an impossible response. Call it after each step.
pub fn judge_passed_over(session: &mut Session<'_>, outcome: &Result<(), Stop>) {
    session.calls.passed_over.end_read();
    let impossible = session.calls.passed_over.found.take();
    let is_judged = outcome.is_ok() && session.env.program.unspecified.is_none();
    let Some((request, answer, finding)) = impossible.filter(|_| is_judged) else {
        return;
    };
    let operation = request.operation.clone();
    let last = session.calls.last_exchange.replace((request, Some(answer)));
    session.record_mismatch(session.of_any_step(&operation, finding));
    session.calls.last_exchange = last;
}
