//! Appends exports and imports that must fail because their bucket does not exist. They test that a failed job does not
//! damage later ones. Called from `Machine::apply`.

use lookback_case_format::program::Call;
use serde_json::{Value, json};

use super::NO_CLAUSE;
use super::imports::import_request;
use super::retries::with_field;
use crate::operation::{Export, Import, Name};
use crate::state::tokens::{SentExport, SentKind};
use crate::step::{body, call, missing_bucket, variable, variable_name};
use crate::time::{JOB_S_MAX, POLL_S_MAX};
use crate::{Api, Machine};

/// How the API describes one kind of job.
struct JobFields {
    describe: Api,
    /// The name of the response field that holds the job's description. `arn` and `status` name fields within it.
    description: &'static str,
    arn: &'static str,
    status: &'static str,
}

const EXPORT: JobFields = JobFields {
    describe: Api::DescribeExport,
    description: "ExportDescription",
    arn: "ExportArn",
    status: "ExportStatus",
};

const IMPORT: JobFields = JobFields {
    describe: Api::DescribeImport,
    description: "ImportTableDescription",
    arn: "ImportArn",
    status: "ImportStatus",
};

impl Machine {
    pub fn fail_export(&mut self, export: Export) {
        let token = self.new_token();
        let number = self.next_number();
        let request = self.export_request(export, &token);
        let request = with_field(request, "/S3Bucket", missing_bucket());
        let sent = SentExport { export, arn: variable("failed", number), number: None };
        // A later operation may resend this request, and must then get the failed export back.
        self.remember_request(token, &request, SentKind::Export(sent));
        self.label_next_steps("export to a missing bucket", "EXPORT-FULL-013");
        self.send_and_expect_failure(request, &EXPORT, number);
    }

    pub fn fail_import(&mut self, import: &Import) {
        let token = self.new_token();
        let number = self.next_number();
        let location = self.locate_and_label(&import.files);
        let request = import_request(import, &location, &self.target_name(import.name), &token);
        let request = with_field(request, "/S3BucketSource/S3Bucket", missing_bucket());
        self.label_next_steps("import from a missing bucket", "IMPORT-023");
        self.send_and_expect_failure(request, &IMPORT, number);
    }

    /// Starts a job, waits for its end, and checks that it has failed. The `number` names the variable with its ARN.
    fn send_and_expect_failure(&mut self, request: Call, job: &JobFields, number: usize) {
        let arn_pointer = format!("/{}/{}", job.description, job.arn);
        let describe = call(job.describe, json!({ job.arn: variable("failed", number) }));
        let has_status = |status: Value| body(json!({ job.description: { job.status: status } }));
        let has_ended = has_status(json!({ "$one_of": ["COMPLETED", "FAILED"] }));
        self.use_bucket();
        self.send(request.bind(variable_name("failed", number), &arn_pointer));
        self.send(describe.clone().until(has_ended, POLL_S_MAX));
        self.send(describe.expect(has_status(json!("FAILED"))));
        self.state.may_take(JOB_S_MAX);
    }

    /// Exports to a missing bucket without asserting the response, and waits as long as the export could take. Cases in
    /// the catalogue check how such an export fails.
    pub fn stray_export(&mut self, name: Name) {
        let input = json!({ "TableArn": self.arn(name), "S3Bucket": missing_bucket(), "S3Prefix": "out" });
        self.label_next_steps("failing export", NO_CLAUSE);
        self.send(call(Api::ExportTableToPointInTime, input).observed());
        self.wait(JOB_S_MAX);
    }
}
