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
    let table = table.map(|arn| TableReference::parse(arn, call.caller)).transpose()?;
    let tokens = NextTokens::new(service.choices.seed, "ListImports");
    let start_after_arn = tokens.start(&input.next_token)?;
    let limit = service.page_limit(input.page_size, PAGE_SIZE_DEFAULT);
    let has_prefixes = service.choices.lists_import_prefixes();
    let imports = &service.tenant(call.caller).imports;
    let after = start_after_arn.as_deref();
    let found: &mut dyn Iterator<Item = &Import> = match table {
        None => &mut imports.iter_descending(after),
        Some(table) if table.in_caller_region => {
            &mut imports.of_table_descending(table_arn(call.caller, table.name), after)
        }
        Some(_) => &mut std::iter::empty(),
    };
    let (page, next_token) = tokens.page(found, limit, |import| &import.arn);
    let summaries = page.iter().map(|it| it.summary(call.now_us, has_prefixes));
    Ok(ListImportsOutput { next_token, import_summary_list: Some(summaries.collect()) })
}
