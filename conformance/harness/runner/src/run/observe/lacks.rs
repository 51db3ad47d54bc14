//! `--lacks`: capabilities that a target is declared not to offer, and suggestions for such declarations.
//!
//! A declaration applies to requests, so it also covers users' own cases and requests that a step generates.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use lookback_case_format::case::Case;
use lookback_case_format::program::Program;
use lookback_client::Operation::{self, CreateTable, DeleteTable, DescribeTable};
use lookback_client::capability::{self, NEEDS, capabilities_used};
use lookback_client::{Need, Request};
use lookback_findings::sync::lock;
use lookback_findings::verdict::reason::{Reason, ReasonKind};

use super::refusals::{PartialRefusal, Refusals};
use crate::run::Answer;

/// No case runs without these, so declaring one missing would only hide every result.
const NEEDED_BY_ALL: [Operation; 3] = [CreateTable, DescribeTable, DeleteTable];

/// The capabilities that a target is declared not to offer. A case that uses one of them is unsupported.
#[derive(Debug, Default)]
pub struct UnsupportedCapabilities {
    declared: BTreeSet<String>,
    usage: Mutex<ObservedUsage>,
}

/// Which capabilities the target has accepted and rejected during the run.
#[derive(Debug, Default)]
struct ObservedUsage {
    accepted: BTreeSet<String>,
    refusals: Refusals,
    /// The response that has called a request not implemented, by the capabilities that it used.
    unimplemented: BTreeMap<Vec<String>, Answer>,
    /// For each case with an unexpectedly rejected request: the capabilities that it uses, and the response.
    rejected: BTreeMap<String, (Vec<String>, String)>,
}

fn names_used(request: &Request) -> Vec<String> {
    capabilities_used(request).map(str::to_owned).collect()
}

impl UnsupportedCapabilities {
    /// Parses `--lacks`. A name is a feature, a [`Need`], an operation, a request field (`CreateTable.TableClass`), or
    /// the group name or id of one of `cases`.
    ///
    /// # Errors
    /// A name is none of these.
    pub fn declare(names: &[String], cases: &[Case]) -> Result<Self, String> {
        Self::declare_among(names, &Case::ids(cases))
    }

    /// [`Self::declare`] with the ids of the cases.
    pub fn declare_among(names: &[String], ids: &BTreeSet<&str>) -> Result<Self, String> {
        let is_case = |name: &str| ids.contains(name) || ids.iter().any(|id| id.split('/').next() == Some(name));
        capability::validate(names, is_case)?;
        Ok(Self::from_validated(names))
    }

    /// Declares names that were validated earlier.
    pub(crate) fn from_validated(names: &[String]) -> Self {
        Self { declared: names.iter().cloned().collect(), ..Self::default() }
    }

    /// The prerequisites of cases, such as a second account, that are declared missing.
    pub fn needs(&self) -> impl Iterator<Item = Need> {
        NEEDS.into_iter().filter(|need| self.declared.contains(need.name()))
    }

    /// Suggests `--lacks` for each capability that the target has never accepted, and has rejected in at least
    /// `cases_min` cases.
    pub fn suggestions(&self, cases_min: usize) -> BTreeMap<String, String> {
        let usage = lock(&self.usage);
        // For each capability: the number of cases in which it was rejected, and one of the responses.
        let mut rejections: BTreeMap<&String, (usize, &String)> = BTreeMap::new();
        for (names, answer) in usage.rejected.values() {
            if let Some(name) = names.iter().find(|name| !usage.accepted.contains(*name))
                && !NEEDED_BY_ALL.contains(&name.into())
            {
                rejections.entry(name).or_insert((0, answer)).0 += 1;
            }
        }
        // A single request that is found invalid is more likely a defect than a gap, unless the message says otherwise.
        let is_gap = |answer: &str| !answer.contains("ValidationException") || answer.contains("support");
        let rejections =
            rejections.into_iter().filter(|(_, (cases, answer))| *cases >= cases_min && (*cases > 1 || is_gap(answer)));
        rejections
            .map(|(name, (cases, answer))| {
                let cases = lookback_command::counted(cases, "case");
                let text = format!(
                    "the service has accepted no use of {name}, and rejected it in {cases} ({answer:?}); if it does not offer \
                     {name} at all, leave every case that uses it unjudged with --lacks {name}"
                );
                (name.clone(), text)
            })
            .collect()
    }

    pub(crate) fn is_declared(&self, name: &str) -> bool {
        self.declared.contains(name)
    }

    /// The reason to skip a case, if it needs a capability that is declared missing.
    pub(crate) fn reason_to_skip(&self, program: &Program) -> Option<Reason> {
        let group = program.id.split('/').next().unwrap_or_default();
        let needs = program.needs.iter().map(|need| need.name());
        let names: Vec<&str> = capability::of_group(group).chain(needs).collect();
        self.reason(names.into_iter().chain([group, &program.id]))
    }

    /// The reason not to send a request, if it uses a capability that is declared missing.
    pub(crate) fn reason_not_to_send(&self, request: &Request) -> Option<Reason> {
        let declared = self.declared.iter().map(String::as_str);
        let fields = declared.filter(|name| capability::is_member_of(name, request));
        self.reason(capabilities_used(request).chain(fields))
    }

    /// Records that the target supports the capabilities that this request uses.
    pub(crate) fn note_accepted(&self, program: &Program, request: &Request) {
        let mut usage = lock(&self.usage);
        usage.accepted.extend(names_used(request));
        usage.refusals.note_served(&program.id, request);
    }

    /// Records that a request which had to succeed was called not implemented.
    pub(crate) fn note_refused(&self, program: &Program, request: &Request) {
        let mut usage = lock(&self.usage);
        usage.refusals.note_refused(&program.id, request);
    }

    /// The refusals so far of requests that the target has served for another table.
    pub fn partial_refusals(&self) -> Vec<PartialRefusal> {
        lock(&self.usage).refusals.partial()
    }

    pub(crate) fn note_unimplemented(&self, request: &Request, answer: &Answer) {
        let mut usage = lock(&self.usage);
        usage.unimplemented.insert(names_used(request), answer.clone());
    }

    /// The response that has called such a request not implemented, unless its operation has ever succeeded.
    pub(crate) fn known_refusal(&self, request: &Request) -> Option<Answer> {
        let usage = lock(&self.usage);
        if usage.accepted.contains(request.operation.name()) {
            return None;
        }
        usage.unimplemented.get(&names_used(request)).cloned()
    }

    /// Records the first unexpected rejection in a case, for [`Self::suggestions`].
    pub(crate) fn note_rejected(&self, program: &Program, request: &Request, answer: &Answer) {
        // An error about one resource shows that the request was understood: the target has a defect, and not a gap.
        let endings = ["NotFoundException", "InUseException", "ExistsException"];
        let code = answer.error().unwrap_or_default();
        if endings.iter().any(|it| code.ends_with(it)) {
            return;
        }
        let rejection = (names_used(request), answer.outline());
        let rejected = &mut lock(&self.usage).rejected;
        rejected.entry(program.id.clone()).or_insert(rejection);
    }

    /// The reason for an unsupported verdict, if one of these capabilities is declared missing.
    fn reason<'n>(&self, mut names: impl Iterator<Item = &'n str>) -> Option<Reason> {
        let name = names.find(|name| self.declared.contains(*name))?;
        Some(ReasonKind::Declared.because(name))
    }
}
