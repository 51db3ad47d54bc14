//! ListImports (IMPORT-043). Imports remain listed after their table is deleted (SURVIVAL-010).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::import::{ListImportsInput, ListImportsOutput};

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
    let start_after_arn = tokens.start(&input.next_token)?;
    let limit = service.page_limit(input.page_size, PAGE_SIZE_DEFAULT);
    let has_prefixes = service.choices.lists_import_prefixes();
    let imports = &service.tenant(call.caller).imports;
    let belongs_to_table = |import: &&Import| {
        table.as_ref().is_none_or(|table| {
            table.in_caller_region && import.table_arn == table_arn(call.caller, table.name)
        })
    };
    let found = imports
        .iter_descending(start_after_arn.as_deref())
        .filter(belongs_to_table);
    let (page, next_token) = tokens.page(found, limit, |import| &import.arn);
    let summaries = page.iter().map(|it| it.summary(call.now_us, has_prefixes));
    Ok(ListImportsOutput {
        next_token,
        import_summary_list: Some(summaries.collect()),
    })
}
