//! ListExports (EXPORT-API-010..016). It includes running and failed exports, although the documentation mentions only
//! completed ones.

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::export::{ExportSummary, ListExportsInput, ListExportsOutput};

use super::next_token::NextTokens;
use super::resource_by_arn::TableReference;
use crate::export::Export;
use crate::service::{Call, Service};

/// The page size if MaxResults is absent (EXPORT-API-013).
const PAGE_SIZE_DEFAULT: usize = 10;

pub(crate) fn list_exports(
    service: &mut Service,
    call: &Call<'_>,
    input: &ListExportsInput,
) -> Result<ListExportsOutput, ServiceError> {
    let table = input.table_arn.as_deref();
    let table = table.map(|arn| TableReference::parse(arn, call.caller)).transpose()?;
    check_token_form(input.next_token.as_deref())?;
    let tokens = NextTokens::new(service.choices.seed, "ListExports");
    let start_after_arn = tokens.start(&input.next_token)?;
    let limit = service.page_limit(input.max_results, PAGE_SIZE_DEFAULT);
    let tenant = service.tenant(call.caller);
    // Exports of an earlier table with the same name are not listed (EXPORT-API-016, SURVIVAL-009).
    let table_arn_and_id = match &table {
        None => None,
        Some(requested_table) => {
            let current_table = tenant.tables.get(requested_table.name).filter(|_| requested_table.in_caller_region);
            let Some(current_table) = current_table else {
                return Ok(page(Vec::new(), None));
            };
            Some((current_table.arn.as_str(), current_table.id.as_str()))
        }
    };
    let belongs_to_table = |export: &&Export| table_arn_and_id.is_none_or(|(_, id)| export.table_id == id);
    let found = tenant
        .exports
        .iter_descending(start_after_arn.as_deref(), table_arn_and_id.map(|(arn, _)| arn))
        .filter(belongs_to_table);
    let (exports, next) = tokens.page(found, limit, |export| &export.arn);
    Ok(page(exports.iter().map(|it| it.summary()).collect(), next))
}

/// The API model has no pattern for this token, but DynamoDB checks one (VALIDATION-025).
fn check_token_form(token: Option<&str>) -> Result<(), ServiceError> {
    let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    let has_form = |it: &str| !it.is_empty() && it.len().is_multiple_of(16) && it.bytes().all(is_digit);
    if token.is_none_or(has_form) {
        return Ok(());
    }
    let constraint = "Member must satisfy regular expression pattern: ([0-9a-f]{16})+";
    let error = ServiceError::violation(token, "nextToken", constraint);
    Err(error.prefixed("Invalid Request: ").citing("VALIDATION-025"))
}

fn page(summaries: Vec<ExportSummary>, next_token: Option<String>) -> ListExportsOutput {
    ListExportsOutput { export_summaries: Some(summaries), next_token }
}
