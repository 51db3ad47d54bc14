//! The *shadow*: an instance of the reference model (Lookback's own DynamoDB) that follows the service during a test,
//! so that their responses can be compared. It repeats each change of a table, backup or job that the service accepts.
//!
//! The test's own steps judge whether a request should have been accepted. If the model and the service disagree about
//! that, or if the outcome is unknown, the table is *stale*: the model no longer knows its state, so neither the table
//! nor anything made from it is compared any more.

mod change;
mod flaw;
mod model;
mod open;

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::{Access, Answer, Caller, Request, Target};
use lookback_findings::finding::Finding;
use lookback_findings::verdict::check_log::NotCompared::{self, *};
use serde_json::Value;
use tokio::time::Instant;

use super::classes::{Section, sections_of};
use super::compare::{DescribedCall, DescriptionWalk};
use super::description::{Described, changed_table, description};
use super::position::Position;
use super::values::Memory;
use super::writes::KeyWrites;
use super::{Differences, FieldComparison};
use crate::fields::LiveService;
use flaw::Flaw;

/// A change that was sent, and that the service has not accepted.
struct Unsettled {
    request: Request,
    sent_s: f64,
}

/// A restored or imported table that has not been seen ACTIVE yet.
pub(super) struct Copy {
    /// The RestoreSummary of the model's response to the restore. `None` for an import.
    pub(super) summary: Option<Value>,
    /// The fields whose right value is not known.
    pub(super) open: Vec<&'static str>,
}

#[derive(Default)]
pub struct Shadow {
    /// Made after the first CreateTable, whose response says in which account and region it has to be.
    model: Option<Box<dyn Target>>,
    /// What an import may read, by bucket and key, until the model needs it.
    objects: BTreeMap<(String, String), Vec<u8>>,
    pub(super) memory: Memory,
    pub(super) writes: KeyWrites,
    unsettled: Option<Unsettled>,
    /// When the current request was sent.
    pub(super) started: Option<Instant>,
    pub(super) stale_tables: BTreeSet<String>,
    pub(super) copies: BTreeMap<String, Copy>,
    /// When each table was last updated.
    updated_s: BTreeMap<String, f64>,
    /// The tables whose recovery period is not known (PITR-CFG-013).
    pub(super) open_windows: BTreeSet<String>,
    /// When any setting that a backup records was last changed, for each table.
    reconfigured_s: BTreeMap<String, f64>,
    /// The model's ARNs of the backups that may have recorded former settings.
    early_backups: BTreeSet<String>,
    /// The model's ARNs of the SYSTEM backups.
    pub(super) system_backups: BTreeSet<String>,
    /// The model's ARNs of the backups that were deleted.
    pub(super) deleted: BTreeSet<String>,
    flaws: Vec<Flaw>,
    /// The titles of the findings so far. Each is reported only once.
    reported: BTreeSet<String>,
    /// Whether the runner has sent further requests in place of the current one, as after an injected fault. The
    /// response may then come from a retry with another token, or be pieced together. It still says what was created,
    /// but its fields are not judged.
    pub is_disturbed: bool,
}

impl Shadow {
    pub fn of(service: &dyn LiveService, prefix: &str) -> Option<Box<Self>> {
        let is_wanted = service.compares_fields();
        is_wanted.then(|| {
            Box::new(Self {
                memory: Memory::of_case(prefix),
                writes: KeyWrites::of(service.program()),
                started: Some(Instant::now()),
                ..Self::default()
            })
        })
    }

    /// Reads the service's clock.
    pub async fn note_time(&mut self, service: &dyn LiveService) -> Result<f64, NotCompared> {
        let now_s = service.clock_s().await.ok_or(NoClock);
        match now_s {
            Ok(now_s) => self.writes.note_time(now_s),
            // The model would fall behind.
            Err(_) => (self.model, self.unsettled) = (None, None),
        }
        now_s
    }

    /// Call this before each request is sent.
    pub async fn note_request(&mut self, service: &dyn LiveService, request: &Request) {
        (self.started, self.is_disturbed) = (Some(Instant::now()), false);
        if request.caller != Caller::Own || request.operation.access() != Access::Change {
            return;
        }
        let is_retry = |it: &Unsettled| it.request.operation == request.operation && it.request.body == request.body;
        if !self.unsettled.as_ref().is_some_and(is_retry) {
            self.settle().await;
            let (request, sent_s) = (request.clone(), self.note_time(service).await.ok());
            self.unsettled = sent_s.map(|sent_s| Unsettled { request, sent_s });
        }
    }

    /// Resolves the last change that got no successful response. If the model accepts it, the service may have made it
    /// too, so its table becomes stale.
    pub(super) async fn settle(&mut self) {
        let Some(Unsettled { request, sent_s }) = self.unsettled.take() else {
            return;
        };
        self.advance(sent_s).await;
        if self.ask(request.operation, &request.body.json()).await.is_some() {
            self.make_stale(&request);
        }
    }

    fn make_stale(&mut self, request: &Request) {
        self.stale_tables.extend(changed_table(request).map(str::to_owned));
    }

    /// Call this with the final response to each request. A response that describes neither a table nor a recovery is
    /// not compared.
    pub async fn compare(
        &mut self,
        service: &dyn LiveService,
        step: usize,
        request: &Request,
        answer: &Answer,
    ) -> Vec<FieldComparison> {
        let has_fields = sections_of(request.operation.name()).next().is_some();
        let mut all = match request.operation.access() {
            _ if request.caller != Caller::Own => Vec::new(),
            Access::ItemWrite | Access::Statement => {
                self.writes.note(step, request, answer.is_ok());
                Vec::new()
            }
            Access::Change if answer.is_ok() => {
                let differences = self.after_change(service, step, request, answer).await;
                Vec::from_iter(has_fields.then_some(differences))
            }
            Access::Description | Access::Listing if has_fields => {
                let read = self.after_read(service, step, request, answer).await;
                read.unwrap_or_else(|why| vec![Err(why)])
            }
            _ => Vec::new(),
        };
        if self.is_disturbed {
            all.fill(Err(AfterFault));
        }
        all.into_iter().map(|it| self.conclude(it)).collect()
    }

    /// Drops the differences that were already reported.
    pub(super) fn conclude(&mut self, differences: Differences) -> FieldComparison {
        let mut found = match differences {
            Ok(found) if found.is_empty() => return FieldComparison::Equal,
            Ok(found) => found,
            Err(why) => return FieldComparison::NotMade(why),
        };
        found.retain(|finding| {
            let is_repeated = self.flaws.iter().any(|it| it.is_repeated_by(finding));
            let mut titles = finding.assertion.iter().map(|it| it.title.clone());
            !is_repeated && titles.any(|it| self.reported.insert(it))
        });
        FieldComparison::Different(found)
    }

    /// Compares the responses of the model and the service by the sections about their operation.
    pub(super) fn compare_responses(&mut self, call: DescribedCall<'_>, responses: [&Value; 2]) -> Vec<Finding> {
        let [model, shown] = responses.map(description);
        let mut found = Vec::new();
        for (section, root) in sections_of(call.operation.name()) {
            let [of_model, of_service] = responses.map(|it| it.pointer(&format!("/{root}")));
            let root = Vec::from_iter(root.split('/'));
            if !root.iter().any(|it| call.open.contains(it)) {
                let mut walk = self.walk(call, section, &root, [model, shown], &mut found);
                walk.compare(of_model, of_service);
            }
        }
        found
    }

    /// Begins to compare a part of two descriptions of one subject.
    pub(super) fn walk<'w>(
        &'w mut self,
        call: DescribedCall<'w>,
        section: &'static Section,
        root: &[&str],
        [model, shown]: [&'w Value; 2],
        found: &'w mut Vec<Finding>,
    ) -> DescriptionWalk<'w> {
        DescriptionWalk {
            memory: &mut self.memory,
            call,
            section,
            described: Described::by(model, shown),
            position: Position { root: root.iter().map(|it| (*it).to_owned()).collect(), parts: Vec::new() },
            variables: Vec::new(),
            found,
        }
    }
}
