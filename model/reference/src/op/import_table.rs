//! ImportTable (clauses `IMPORT-*` in `corpus/clauses`). Problems with the source are reported asynchronously
//! (IMPORT-023).

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::import::{ImportTableInput, ImportTableOutput};

use crate::arn::table_arn;
use crate::calendar::truncate_to_milliseconds;
use crate::client_tokens::TokenLookup;
use crate::ids::table_id;
use crate::import::{Import, ImportStage, create_table_input};
use crate::quotas::{TableOperation, check_import_quota, check_table_quotas};
use crate::service::{Call, Service, internal_error};
use crate::table::Definition;
use crate::tenant::table_name;

pub(crate) fn import_table(
    service: &mut Service,
    call: &Call<'_>,
    input: &ImportTableInput,
) -> Result<ImportTableOutput, ServiceError> {
    let Some(token) = input.client_token.clone() else {
        // Required, although the API model marks it as optional (IMPORT-003).
        return Err(ServiceError::validation(
            "1 validation error detected: Value null at 'clientToken' failed to satisfy constraint: Member must not be \
             null",
        ));
    };
    if input.input_format_options.is_some() && input.input_format != "CSV" {
        return Err(ServiceError::validation(format!(
            "Invalid Request: Unsupported InputFormatOptions for the given input format: {}.",
            input.input_format
        )));
    }
    let create_input = create_table_input(input);
    let mut indexes = create_input.global_secondary_indexes.iter().flatten();
    if indexes.any(|index| index.warm_throughput.is_some()) {
        // Rejected, although the API model has this member (IMPORT-056).
        return Err(ServiceError::invalid_parameter(
            "WarmThroughput is not supported on Global Secondary Indexes via ImportTable",
        ));
    }
    let name = table_name(&create_input.table_name, call.caller)?.to_owned();
    let definition = Definition::from_create(&create_input, call.caller)?;
    let tenant = service.tenant(call.caller);
    let name_is_taken = tenant.tables.contains_key(&name);
    match tenant.imports.tokens.look_up(call.now_us, &token, &name) {
        TokenLookup::New => {}
        TokenLookup::Different => {
            return Err(ServiceError::new(
                ErrorCode::ImportConflictException,
                "Import conflict: Duplicate request detected with conflicting parameters",
            ));
        }
        TokenLookup::Same(arn) => {
            let import = tenant.imports.get(&arn).ok_or_else(internal_error)?;
            // Repeating a finished import conflicts with the table that it created (IMPORT-037).
            if !name_is_taken || import.is_running(call.now_us) {
                return Ok(ImportTableOutput { import_table_description: import.describe(call.now_us) });
            }
        }
    }
    if name_is_taken {
        return Err(ServiceError::new(ErrorCode::ResourceInUseException, format!("Table already exists: {name}")));
    }
    let indexed = definition.indexes().next().is_some();
    check_table_quotas(service, call, TableOperation::Create { indexed })?;
    check_import_quota(service, call)?;

    let serial = service.next_serial();
    let times = service.choices.import_times(serial);
    let seed = service.choices.seed;
    let started_us = truncate_to_milliseconds(call.now_us);
    let table_arn = table_arn(call.caller, &name);
    let mut request = input.clone();
    let source = &mut request.s3_bucket_source;
    source.s3_bucket_owner.get_or_insert_with(|| call.caller.account.clone());
    request.input_compression_type.get_or_insert_with(|| "NONE".to_owned());
    let pending_failure = service.forced_failure();
    let imports = &mut service.tenant(call.caller).imports;
    let id = imports.ids.next(seed, serial, started_us);
    let import = Import {
        arn: format!("{table_arn}/import/{id}"),
        request,
        caller: call.caller.clone(),
        definition,
        table_arn,
        table_id: table_id(seed, serial),
        serial,
        started_us,
        appears_us: call.now_us + times.appears_us,
        active_us: call.now_us + times.active_us,
        ends_us: call.now_us + times.ends_us,
        pending_failure,
        stage: ImportStage::Waiting,
    };
    let arn = import.arn.clone();
    let description = import.describe(call.now_us);
    imports.tokens.remember(call.now_us, token, name, arn.clone());
    let status_changes_us = [import.appears_us, import.ends_us, import.expires_us()];
    service.imports_waiting.insert((import.appears_us, arn));
    service.tenant(call.caller).imports.add(import);
    for due_us in status_changes_us {
        service.schedule_status_change(due_us);
    }
    Ok(ImportTableOutput { import_table_description: description })
}
