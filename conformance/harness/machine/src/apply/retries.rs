//! Requests that are sent again with their token, and jobs that fail before they are tried again.

use lookback_cases::case::{Expectation, OneOrMany};
use lookback_cases::program::Call;
use lookback_traffic::rng::SeededRng;
use serde_json::json;

use super::WITHIN_S;
use super::imports::import_request;
use crate::operation::{Name, Number, Operation};
use crate::state::tokens::{Kind, Memory, Sent};
use crate::state::{JOB_S_MAX, Job};
use crate::step::{body, call, error, full_name, merged, pages, variable};
use crate::write::Action;
use crate::{Feature, Known, Machine};

fn edited(mut request: Call, pointer: &str, text: String) -> Call {
    *request.input.pointer_mut(pointer).known("a field") = text.into();
    request
}

fn export_with(arn: &str) -> Expectation {
    body(json!({ "ExportDescription": { "ExportArn": arn } }))
}

fn import_with(arn: &str) -> Expectation {
    body(json!({ "ImportTableDescription": { "ImportArn": arn } }))
}

impl Machine {
    /// The token for the request of the current operation.
    pub(super) fn token(&mut self) -> String {
        self.reused_token.take().unwrap_or_else(|| {
            self.token_count += 1;
            full_name(&self.token_count.to_string())
        })
    }

    /// Lets later operations repeat a request that is about to be sent.
    pub(super) fn remember(&mut self, token: String, request: &Call, kind: Kind) {
        let sent = Sent {
            token,
            request: call(&request.call, request.input.clone()),
            kind,
            first: self.state.now,
            last: self.state.now,
        };
        self.state.tokens.retain(|_, it| it.token != sent.token);
        self.state.tokens.insert(self.token_count, sent);
    }

    fn send_again(&mut self, number: Number) -> Sent {
        let sent = self.state.tokens.get_mut(&number).known("a token");
        sent.last = self.state.now;
        sent.clone()
    }

    pub(super) fn repeat(&mut self, number: Number) {
        let memory = self.state.tokens.get(&number);
        let memory = memory.and_then(|it| self.state.memory_of(it));
        let sent = self.send_again(number);
        if memory == Some(Memory::HasForgotten) && !matches!(sent.kind, Kind::Import(..)) {
            (self.reused_token, self.token_count) =
                (Some(sent.token.clone()), self.token_count + 1);
        }
        match (sent.kind, memory) {
            (Kind::Transaction(write), Some(Memory::HasForgotten)) => {
                self.write(&write, false);
                self.origins.last_mut().known("a write").clause = "ITEM-019";
            }
            (Kind::Transaction(write), _) if write.condition == Some(false) => {
                self.reject(sent.request, "repeated transaction", "ITEM-014");
            }
            (Kind::Transaction(_), _) => {
                self.about("repeated transaction", "ITEM-019");
                self.request(sent.request);
            }
            (Kind::Export(export, arn, _), Some(Memory::HasForgotten)) => {
                self.export(export);
                let description =
                    json!({ "ExportArn": variable("export", self.state.exports.len() - 1) });
                self.about("export with a token that has expired", "EXPORT-API-003");
                self.send(call("DescribeExport", description).expect(body(
                    json!({ "ExportDescription": { "ExportArn": { "$not": arn } } }),
                )));
            }
            (Kind::Export(_, arn, export), _) => {
                self.about("repeated export", "EXPORT-API-001");
                self.request(sent.request.expect(export_with(&arn)));
                // A service may have written the files again, from the present items.
                let is_running = |it: &Job| matches!(it, Job::Export(it) if Some(*it) == export);
                if let Some(export) = export.filter(|_| !self.state.jobs.iter().any(is_running)) {
                    self.read_export(export);
                }
            }
            (Kind::Import(name, table, arn), Some(Memory::Knows)) => {
                self.about("repeated import", "IMPORT-037");
                let named = |it: &str| error(OneOrMany::One(it.to_owned()));
                if name.is_some_and(|it| self.state.table(it).is_none())
                    && !self.state.is_making(&table)
                {
                    self.request(sent.request.expect(import_with(&arn)));
                    let describe = call("DescribeTable", json!({ "TableName": table }));
                    return self.send(describe.expect(named("ResourceNotFoundException")));
                }
                // Once the import has ended, its own table is in its way.
                self.request(sent.request.expect(Expectation {
                    any_of: vec![import_with(&arn), named("ResourceInUseException")],
                    ..Expectation::default()
                }));
            }
            // The service returns the first import, or rejects the name. Neither changes the table.
            (Kind::Import(..), _) => {
                self.about("repeated import", "");
                self.request(sent.request.observed());
            }
        }
    }

    /// The request differs in one place that lies deep in it, or last.
    pub(super) fn reuse_token(&mut self, number: Number) {
        let (sent, subject) = (self.send_again(number), "another request with a used token");
        let (request, clause) = match sent.kind {
            Kind::Transaction(mut write) => {
                write.condition = None;
                let (table, last) = write.changes.last_mut().known("a change");
                let definition = &self.state.existing(table).shape.definition;
                let key = definition.key(last.item()).known("a key");
                *last = match last {
                    Action::Delete(_) => Action::Put(key),
                    _ => Action::Delete(key),
                };
                (self.request_of(&write, &sent.token), "ITEM-019")
            }
            Kind::Export(export, ..) => {
                let change = match (number % 2, export.is_ion) {
                    (0, true) => json!({ "ExportFormat": "DYNAMODB_JSON" }),
                    (0, false) if self.has(Feature::IonExports) => json!({ "ExportFormat": "ION" }),
                    _ => json!({ "S3Prefix": "elsewhere" }),
                };
                let input = merged(sent.request.plain.input, change);
                (call(&sent.request.plain.call, input), "EXPORT-API-002")
            }
            Kind::Import(..) => {
                let name = full_name(&format!("copy{}", self.next_number()));
                let request = edited(sent.request, "/TableCreationParameters/TableName", name);
                (request, "ERRORS-013")
            }
        };
        self.reject(request, subject, clause);
    }

    /// A job that no listing has is lost to a client that has missed its response.
    pub(super) fn list_jobs(&mut self, name: Name, page_size: Option<usize>) {
        let (mut exports, mut imports) = (Vec::new(), Vec::new());
        self.check_listing(&mut SeededRng::new(self.seed, 1));
        for sent in self.state.tokens.values() {
            match &sent.kind {
                Kind::Export(export, arn, Some(_)) if export.table == name => {
                    exports.push(json!({ "ExportArn": arn }))
                }
                Kind::Import(_, _, arn) => imports.push(json!({ "ImportArn": arn })),
                _ => {}
            }
        }
        let listings = [
            (
                exports,
                [
                    "ListExports",
                    "MaxResults",
                    "/ExportSummaries",
                    "EXPORT-API-010",
                ],
            ),
            (
                imports,
                [
                    "ListImports",
                    "PageSize",
                    "/ImportSummaryList",
                    "IMPORT-043",
                ],
            ),
        ];
        for (jobs, [operation, limit, list, clause]) in listings {
            if !jobs.is_empty() {
                // A table has one import, so only the listing of the account has a second page.
                let input = merged(
                    json!({ "TableArn": (operation == "ListExports").then(|| self.arn(name)) }),
                    json!({ limit: page_size }),
                );
                self.about("listing of jobs", clause);
                let paging = [list, "/NextToken", "NextToken"];
                let pattern = json!({ "$contains": jobs });
                self.push(pages(operation, input, paging, Some(pattern)));
            }
        }
    }

    /// Sends the request of an export or an import so that it comes to nothing.
    pub(super) fn fail(&mut self, job: &Operation) {
        let (token, bucket) = (self.token(), full_name("no-such-bucket"));
        let number = self.next_number();
        let arn = variable("failed", number);
        let has_ended = json!({ "$one_of": ["COMPLETED", "FAILED"] });
        let (request, [describe, description, job]) = match job {
            &Operation::Export(export) => {
                let request = edited(self.export_request(export, &token), "/S3Bucket", bucket);
                if request.input.get("ClientToken").is_some() {
                    self.remember(token, &request, Kind::Export(export, arn.clone(), None));
                }
                self.about("export to a missing bucket", "EXPORT-FULL-013");
                (request, ["DescribeExport", "ExportDescription", "Export"])
            }
            Operation::Import(files, definition, name, options) => {
                let (source, target) = (self.source_of(files), self.target_name(*name));
                let request = import_request(&source, definition, &target, *options, &token);
                self.about("import from a missing bucket", "IMPORT-023");
                let request = edited(request, "/S3BucketSource/S3Bucket", bucket);
                (
                    request,
                    ["DescribeImport", "ImportTableDescription", "Import"],
                )
            }
            _ => unreachable!("only exports and imports are made to fail"),
        };
        self.use_bucket();
        self.request(request.bind(
            format!("failed{number}"),
            &format!("/{description}/{job}Arn"),
        ));
        let describe = || call(describe, json!({ format!("{job}Arn"): arn }));
        let status = |it| body(json!({ description: { format!("{job}Status"): it } }));
        self.send(describe().until(status(has_ended), WITHIN_S));
        self.send(describe().expect(status(json!("FAILED"))));
        self.state.pass(0, JOB_S_MAX);
    }
}
