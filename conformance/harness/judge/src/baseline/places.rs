//! Gives each finding an *address*, such as `response/body/Count` or `items/KEY/name`, by which the runs of two builds
//! are compared. It also chooses the row of the [table](lookback_gate::baseline::table) that says which of two defects
//! at one address is worse.

use std::sync::Arc;

use lookback_findings::finding::{Finding, Got, Place, ReadBy, Reply, StepKind, Tier, Wanted, mask_volatile};
use lookback_findings::verdict::check_log::{CheckLog, LoggedExchange};
use lookback_gate::baseline::table::{Address, BaselineRow, Damage};
use serde_json::Value;

use super::{CheckedResult, RunDefect};

pub(super) const ITEMS: &str = "items";
pub(super) const FORMAT: &str = "format";
const RESPONSE: &str = "response";
/// Stands for any element of a list, whose order may be another on each build.
const ELEMENT: &str = "*";
/// The address of an item is [`ITEMS`] and its key.
const ITEM_DEPTH: usize = 2;
/// In an address, the name of a field of the response comes after [`RESPONSE`] and `body`.
const FIELD_POSITION: usize = 2;
/// The fields by which a read asks for something else than the items as its table or index holds them.
const SELECTORS: [&str; 10] = [
    "AttributesToGet",
    "ExclusiveStartKey",
    "FilterExpression",
    "KeyConditionExpression",
    "KeyConditions",
    "Limit",
    "ProjectionExpression",
    "ScanFilter",
    "Segment",
    "Statement",
];

/// Whether a read asks for a *result set*: a selection or projection, instead of the items as they are stored.
pub fn is_selective(request: &str) -> bool {
    SELECTORS.iter().any(|it| request.contains(&format!("\"{it}\":")))
}

/// Whether wrong items only repeat an earlier defect: they were already wrong in the source of the step's copy or
/// export, or the step's expected items come from earlier responses.
fn is_derived(finding: &Finding, check_log: &CheckLog) -> bool {
    let (blamed, position) = (finding.blamed, &finding.step.position);
    let is_other = |own| blamed.is_live_table() || blamed.path().is_some_and(|it| it != own);
    check_log.paths.get(position).copied().is_some_and(is_other) || check_log.relative_steps.contains(position)
}

/// Adds a defect to `checked` for each address at which a finding is wrong. For `is_incidental`, see
/// [`CheckId::is_incidental`](super::CheckId::is_incidental).
pub(super) fn add(
    checked: &mut CheckedResult<RunDefect>,
    finding: &Arc<Finding>,
    tier: Tier,
    check_log: &CheckLog,
    is_incidental: bool,
) {
    let exchange = check_log.exchanges.get(&finding.step.position);
    let defect = |part| RunDefect {
        finding: finding.clone(),
        part,
        tier: if finding.is_of_page_size { Tier::Behaviour } else { tier },
    };
    let is_result_set = is_of_result_set(finding, exchange);
    let row_of_items = |depth, damage| match is_result_set {
        true => BaselineRow::ResultSet,
        false => BaselineRow::Item { depth, damage },
    };
    for (position, part) in finding.parts.iter().enumerate() {
        let mut address = Vec::from_iter(part.key.iter().chain(&part.within).cloned());
        if !address.is_empty() {
            address.insert(0, ITEMS.to_owned());
        }
        let row = match is_derived(finding, check_log) {
            true => BaselineRow::Derived,
            false => row_of_items(ITEM_DEPTH, part.damage),
        };
        checked.add(address, row, tier, defect(Some(position)));
    }
    if !finding.parts.is_empty() {
        // An export with wrong items is not matched with its pattern.
        if finding.step.kind == StepKind::Export {
            checked.unchecked.insert(vec![RESPONSE.to_owned()]);
        }
        return;
    }
    let address = address(finding);
    let element = address.iter().position(|it| it == ELEMENT);
    let row = match address.get(FIELD_POSITION).map(String::as_str) {
        Some("Count") if !exchange.is_none_or(counts_its_items) => BaselineRow::Field,
        Some("LastEvaluatedKey") => BaselineRow::Derived,
        _ if tier == Tier::Data && finding.got != Got::OtherFormat => {
            // Wrong elements are numbered as they are found, so the number does not identify one across builds.
            let damage = element.map_or(Damage::Changed, |_| Damage::Other);
            row_of_items(element.unwrap_or(FIELD_POSITION) + 1, damage)
        }
        _ => BaselineRow::Field,
    };
    // Each wrong element is a place of its own, unless timing decides how often it is seen.
    let is_numbered = element.is_some() && !is_incidental;
    let mut number = 0;
    while is_numbered && checked.at(&numbered(&address, number)).is_some() {
        number += 1;
    }
    checked.add(numbered(&address, number), row, tier, defect(None));
}

/// The address with this number after each [`ELEMENT`].
fn numbered(address: &[String], number: usize) -> Address {
    let parts = address.iter().map(|part| match part.as_str() {
        ELEMENT => format!("{ELEMENT}{number}"),
        _ => part.clone(),
    });
    parts.collect()
}

/// Whether a finding is about the result set of a selective read. Items that a recovery path has lost never count as
/// one, whichever read shows the loss.
fn is_of_result_set(finding: &Finding, exchange: Option<&LoggedExchange>) -> bool {
    match (&finding.place, &finding.step.kind) {
        _ if finding.recovery_path().is_some() => false,
        (Place::Read(read), _) => matches!(read.by, ReadBy::Query | ReadBy::ParallelScan),
        (_, StepKind::Call(_) | StepKind::Pages(_)) => exchange.is_some_and(|it| is_selective(&it.request)),
        _ => false,
    }
}

/// Whether Count only repeats what the result set shows, as far as that is known.
fn counts_its_items(exchange: &LoggedExchange) -> bool {
    exchange.json().is_none_or(|body| {
        let items = body.get("Items").and_then(Value::as_array);
        items.is_some_and(|it| body.get("Count") == Some(&it.len().into()))
    })
}

/// Where in its response a finding is.
fn address(finding: &Finding) -> Address {
    // Each build has table names of its own.
    let pointer = mask_volatile(&finding.wildcard_pointer().unwrap_or_default());
    let fields = pointer.split('/').skip(1);
    let lacks_element = matches!(finding.wanted, Wanted::Element(_));
    // A wrong type of error at least rejects the request. After a server error, the request may have taken effect.
    let is_rejection = |it: &Reply| it.error.is_some() && it.status < 500;
    let is_other_error = finding.got.reply().is_some_and(is_rejection) && !finding.is_wrong_rejection();
    let address: Vec<&str> = match &finding.place {
        _ if finding.got == Got::OtherFormat => vec![FORMAT],
        _ if finding.step.kind == StepKind::Preparation => vec![ELEMENT],
        // Which of several allowed responses comes closest may differ between builds.
        _ if !finding.variants.is_empty() && !finding.is_wrong_status_or_error() => vec![RESPONSE],
        _ if finding.wanted == Wanted::ReadableFiles => vec![],
        Place::Member(_) if !pointer.is_empty() || lacks_element => {
            let element = lacks_element.then_some(ELEMENT);
            let body = [RESPONSE, "body"].into_iter();
            body.chain(fields).chain(element).collect()
        }
        Place::Error | Place::Status if is_other_error => vec![RESPONSE],
        Place::Message => vec![RESPONSE, "message"],
        Place::Header(name) => vec![RESPONSE, "header", name],
        Place::Rate => vec!["rate"],
        _ => vec![],
    };
    address.into_iter().map(str::to_owned).collect()
}
