//! Update-, Describe- and ListContributorInsights (clauses `INSIGHTS-*` in `corpus/clauses`).

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::time::MILLISECOND_US;
use lookback_protocol::wire::Timestamp;
use lookback_protocol::wire::insights::{
    ContributorInsightsSummary, DescribeContributorInsightsInput, DescribeContributorInsightsOutput,
    ListContributorInsightsInput, ListContributorInsightsOutput, UpdateContributorInsightsInput,
    UpdateContributorInsightsOutput,
};

use super::next_token::NextTokens;
use crate::calendar::truncate_to_milliseconds;
use crate::service::{Call, Service};
use crate::table::{GlobalIndex, Insights, Status, Table, Transition};
use crate::tenant::table_name;

const DEFAULT_MODE: &str = "ACCESSED_AND_THROTTLED_KEYS";
const DEFAULT_PAGE_SIZE: usize = 100;

pub(crate) fn update(
    service: &mut Service,
    call: &Call<'_>,
    input: &UpdateContributorInsightsInput,
) -> Result<UpdateContributorInsightsOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let serial = service.next_serial();
    let ends_us = call.now_us + service.choices.integration_transition_us(serial);
    let table = service.tenant(call.caller).table_for_settings(name, call.now_us)?;
    let index = global_index(table, input.index_name.as_deref())?;
    if table.status(call.now_us) == Status::Creating {
        return Err(invalid_state("TableStatus must be ACTIVE."));
    }
    if index.is_some_and(|index| call.now_us < index.active_us || index.removed_us.is_some()) {
        return Err(invalid_state("IndexStatus must be ACTIVE."));
    }
    let current = table.insights.get(&input.index_name);
    let current_mode = current.map(|insights| insights.mode.as_str());
    let status = status(current, call);
    let is_enable_request = input.contributor_insights_action == "ENABLE";
    let mode = if is_enable_request { input.contributor_insights_mode.as_deref() } else { current_mode };
    let mode = mode.unwrap_or(DEFAULT_MODE).to_owned();
    // The transitional and the final status, or `None` if the request changes nothing.
    let change = match (is_enable_request, status) {
        (true, "ENABLING" | "ENABLED") if current_mode == Some(&mode) => None,
        (true, _) => Some(("ENABLING", "ENABLED")),
        (false, "ENABLING") => {
            return Err(invalid_state(
                "ContributorInsights Status must be ENABLED or FAILED to perform DISABLE operation.",
            ));
        }
        (false, "ENABLED") => Some(("DISABLING", "DISABLED")),
        (false, _) => None,
    };
    let output = UpdateContributorInsightsOutput {
        table_name: Some(name.to_owned()),
        index_name: input.index_name.clone(),
        contributor_insights_status: Some(change.map_or(status, |(during, _)| during).to_owned()),
        contributor_insights_mode: (is_enable_request || current.is_some()).then(|| mode.clone()),
    };
    if let Some((during, after)) = change {
        let insights = Insights {
            status: Transition { during, ends_us, after },
            mode,
            updated_us: truncate_to_milliseconds(call.now_us),
        };
        table.insights.insert(input.index_name.clone(), insights);
        let listed = &mut service.tenant(call.caller).tables_with_insights;
        listed.insert(name.to_owned());
        service.schedule_status_change(ends_us);
    }
    Ok(output)
}

pub(crate) fn describe(
    service: &mut Service,
    call: &Call<'_>,
    input: &DescribeContributorInsightsInput,
) -> Result<DescribeContributorInsightsOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let table = service.tenant(call.caller).table_for_settings(name, call.now_us)?;
    let index = global_index(table, input.index_name.as_deref())?;
    let insights = table.insights.get(&input.index_name);
    let status = status(insights, call);
    let enabled = insights.filter(|_| status == "ENABLED");
    Ok(DescribeContributorInsightsOutput {
        table_name: Some(name.to_owned()),
        index_name: input.index_name.clone(),
        contributor_insights_rule_list: enabled.map(|insights| rule_names(table, index, insights)),
        contributor_insights_status: Some(status.to_owned()),
        last_update_date_time: insights.map(|insights| Timestamp(insights.updated_us)),
        failure_exception: None,
        contributor_insights_mode: insights.map(|insights| insights.mode.clone()),
    })
}

pub(crate) fn list(
    service: &mut Service,
    call: &Call<'_>,
    input: &ListContributorInsightsInput,
) -> Result<ListContributorInsightsOutput, ServiceError> {
    let name = input.table_name.as_deref().map(|name| table_name(name, call.caller)).transpose()?;
    let page_tokens = NextTokens::new(service.choices.seed, "ListContributorInsights");
    let start = page_tokens.start(&input.next_token)?.unwrap_or_default();
    let limit = match input.max_results {
        None | Some(0) => DEFAULT_PAGE_SIZE,
        Some(limit) => {
            usize::try_from(limit).map_err(|_| ServiceError::validation("MaxResults must not be negative"))?
        }
    };
    let limit = service.page_size(limit);
    let tenant = service.tenant(call.caller);
    let first_name = start.split(' ').next().unwrap_or_default().to_owned();
    let tables: &mut dyn Iterator<Item = &Table> = match name {
        Some(name) => &mut std::iter::once(&*tenant.table_for_settings(name, call.now_us)?),
        None => &mut (tenant.tables_with_insights.range(first_name..)).filter_map(|name| tenant.tables.get(name)),
    };
    let mut summaries = Vec::new();
    let mut next_token = None;
    for (table, (index, insights)) in tables.flat_map(|table| std::iter::repeat(table).zip(&table.insights)) {
        // A space sorts before every character of a name, so positions have the order of this loop.
        let position = format!("{} {}", table.name, index.as_deref().unwrap_or_default());
        let status = insights.status.at(call.now_us);
        if position < start || status == "DISABLED" {
            continue;
        }
        if summaries.len() == limit {
            next_token = Some(page_tokens.encode(&position));
            break;
        }
        summaries.push(ContributorInsightsSummary {
            table_name: Some(table.name.clone()),
            index_name: index.clone(),
            contributor_insights_status: Some(status.to_owned()),
            contributor_insights_mode: Some(insights.mode.clone()),
        });
    }
    Ok(ListContributorInsightsOutput { contributor_insights_summaries: Some(summaries), next_token })
}

fn status(insights: Option<&Insights>, call: &Call<'_>) -> &'static str {
    insights.map_or("DISABLED", |insights| insights.status.at(call.now_us))
}

/// Finds the index, if the request names one. Local indexes have no insights (INSIGHTS-002).
fn global_index<'a>(table: &'a Table, name: Option<&str>) -> Result<Option<&'a GlobalIndex>, ServiceError> {
    let Some(name) = name else {
        return Ok(None);
    };
    match table.definition.global_indexes.iter().find(|global| global.index.name == name) {
        None => Err(ServiceError::new(
            ErrorCode::ResourceNotFoundException,
            format!("Requested resource not found: Index: {name} not found for table: {}", table.name),
        )),
        found => Ok(found),
    }
}

/// The names of the CloudWatch rules that DynamoDB would create. Each contains a code: PK (by partition key) or SK (by
/// partition and sort key), followed by C for the most accessed keys or T for the most throttled keys.
fn rule_names(table: &Table, index: Option<&GlobalIndex>, insights: &Insights) -> Vec<String> {
    let (resource, has_sort_key) = match index {
        Some(GlobalIndex { index, .. }) => (format!("{}-{}", table.name, index.name), !index.schema.range.is_empty()),
        None => (table.name.clone(), table.definition.schema.range.is_some()),
    };
    let updated_ms = insights.updated_us / MILLISECOND_US;
    ["PKC", "SKC", "PKT", "SKT"]
        .into_iter()
        .filter(|kind| has_sort_key || kind.starts_with("PK"))
        .filter(|kind| insights.mode == DEFAULT_MODE || kind.ends_with('T'))
        .map(|kind| format!("DynamoDBContributorInsights-{kind}-{resource}-{updated_ms}"))
        .collect()
}

fn invalid_state(detail: &str) -> ServiceError {
    ServiceError::validation(format!("Table or Index is not in a valid state to update Key Access Insights: {detail}"))
}
