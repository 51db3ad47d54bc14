//! Validates and resolves the ARNs in export and import requests (VALIDATION-007..009, -011, EXPORT-API-009,
//! IMPORT-042).

use lookback_protocol::error::{ErrorCode, ServiceError};

use crate::arn::{Arn, NAME_CHARS_MAX, is_resource_id, is_resource_name};
use crate::caller::Caller;
use crate::service::{Call, Service};
use crate::table::Table;
use crate::tenant::{access_denied, table_not_found};

/// A table reference in an export or import request, which must be an ARN.
pub(super) struct TableReference<'a> {
    arn: &'a str,
    pub name: &'a str,
    /// Whether the ARN names the region of the endpoint.
    pub in_caller_region: bool,
}

impl<'a> TableReference<'a> {
    /// Parses a table's ARN (VALIDATION-008, -009).
    pub fn parse(text: &'a str, caller: &Caller) -> Result<Self, ServiceError> {
        let has_long_name = Arn::parse(text).is_some_and(|arn| arn.table.len() > NAME_CHARS_MAX);
        if has_long_name || !(1..=1024).contains(&text.chars().count()) {
            return Err(ServiceError::validation("Invalid TableArn: Invalid Table ARN"));
        }
        let arn = Arn::parse(text)
            .filter(|arn| arn.service == "dynamodb" && is_resource_name(arn.table))
            .ok_or_else(|| ServiceError::invalid_parameter("tableArn is not a valid ARN"))?;
        if arn.child.is_some() {
            return Err(ServiceError::validation("Invalid Request: Table ARN is invalid."));
        }
        if arn.account != caller.account {
            return Err(access_denied());
        }
        Ok(Self { arn: text, name: arn.table, in_caller_region: arn.region == caller.region })
    }

    /// Looks the table up as backup operations do. An ARN of another region is not found (VALIDATION-011).
    pub fn find<'s>(&self, service: &'s mut Service, call: &Call<'_>) -> Result<&'s mut Table, ServiceError> {
        if !self.in_caller_region {
            return Err(table_not_found(self.arn));
        }
        let tenant = service.tenant(call.caller);
        let table = tenant.table_for_backup(self.name, call.now_us);
        table.map_err(|_| table_not_found(self.arn))
    }
}

/// A kind of resource, export or import: how it is named in ARNs and error messages.
pub(super) struct ResourceKind {
    /// The resource type in the ARN.
    kind: &'static str,
    /// The name in error messages.
    title: &'static str,
    /// The error code for a resource that is not found.
    code: ErrorCode,
    /// The text before and after the ARN in the not-found message (ERRORS-012).
    message_affixes: (&'static str, &'static str),
}

pub(super) const EXPORTS: ResourceKind = ResourceKind {
    kind: "export",
    title: "Export",
    code: ErrorCode::ExportNotFoundException,
    message_affixes: ("Export not found: ", ""),
};

pub(super) const IMPORTS: ResourceKind = ResourceKind {
    kind: "import",
    title: "Import",
    code: ErrorCode::ImportNotFoundException,
    message_affixes: ("Import with arn: ", " doesn't exist"),
};

impl ResourceKind {
    /// The error for an unknown ARN, with DynamoDB's wording:
    /// `Export not found: Export not found: <arn>` or `Import not found: Import with arn: <arn> doesn't exist`.
    pub fn not_found(&self, arn: &str) -> ServiceError {
        let title = self.title;
        let (before, after) = self.message_affixes;
        ServiceError::new(self.code, format!("{title} not found: {before}{arn}{after}"))
    }
}

/// Checks that an export or import ARN is well formed and in the caller's account and region (AWS record 4.20 in
/// `corpus/records`, IMPORT-042).
pub(super) fn check_resource_arn(
    resource_kind: &ResourceKind,
    text: &str,
    caller: &Caller,
) -> Result<(), ServiceError> {
    let ResourceKind { kind, title, .. } = resource_kind;
    let arn = Arn::parse(text)
        .filter(|arn| {
            let id = arn.child.filter(|(child, _)| child == kind);
            is_resource_name(arn.table) && id.is_some_and(|(_, id)| is_resource_id(&id.to_ascii_lowercase()))
        })
        .ok_or_else(|| ServiceError::validation(format!("Invalid {title} ARN")))?;
    if arn.account != caller.account || !arn.is_valid_for(caller) {
        return Err(access_denied());
    }
    if arn.region != caller.region {
        return Err(ServiceError::new(resource_kind.code, format!("{title} not found: Invalid {kind} arn")));
    }
    Ok(())
}
