//! ListImports (IMPORT-043). Imports remain listed after their table is deleted (SURVIVAL-010).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::import::{ImportSummary, ListImportsInput, ListImportsOutput};

use super::next_token::NextTokens;
use super::resource_by_arn::TableReference;
use crate::arn::table_arn;
use crate::import::Import;
use crate::service::{Call, Service};

/// The page size if PageSize is absent.
const PAGE_SIZE_DEFAULT: usize = 10;

pub(crate) fn list_imports(
    service: &mut Service,
    call: &Call<'_>,
    input: &ListImportsInput,
) -> Result<ListImportsOutput, ServiceError> {
    let table = input.table_arn.as_deref();
    let table = table
        .map(|arn| TableReference::parse(arn, call.caller))
        .transpose()?;
    let tokens = NextTokens::new(service.choices.seed, "ListImports");
    let start_after_arn = input.next_token.as_deref();
    let start_after_arn = start_after_arn
        .map(|token| tokens.decode(token))
        .transpose()?;
    let limit = input
        .page_size
        .and_then(|page_size| usize::try_from(page_size).ok())
        .unwrap_or(PAGE_SIZE_DEFAULT);
    let limit = service.page_size(limit);
    let has_prefixes = service.choices.lists_import_prefixes();
    let imports = &service.tenant(call.caller).imports;
    let belongs_to_table = |import: &&Import| {
        table.as_ref().is_none_or(|table| {
            table.in_caller_region && import.table_arn == table_arn(call.caller, table.name)
        })
    };
    let mut found = imports
        .iter_descending(start_after_arn.as_deref())
        .filter(belongs_to_table);
    let mut last_arn = None;
    let summaries = found.by_ref().take(limit).map(|import| {
        last_arn = Some(import.arn.as_str());
        import.summary(call.now_us, has_prefixes)
    });
    let summaries: Vec<ImportSummary> = summaries.collect();
    let has_more = found.next().is_some();
    Ok(ListImportsOutput {
        next_token: last_arn.filter(|_| has_more).map(|arn| tokens.encode(arn)),
        import_summary_list: Some(summaries),
    })
}
