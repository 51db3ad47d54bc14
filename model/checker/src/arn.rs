//! ARNs, and which of them name the tables of a history.

use std::collections::BTreeSet;

use serde_json::Value;

/// `arn:PARTITION:dynamodb:REGION:ACCOUNT:RESOURCE`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Arn<'a> {
    pub region: &'a str,
    pub account: &'a str,
    /// `table/NAME`, followed by `/backup/ID` for a backup, and likewise for an export, an import or an index.
    pub resource: &'a str,
}

impl<'a> Arn<'a> {
    pub fn parse(text: &'a str) -> Option<Self> {
        let mut parts = text.strip_prefix("arn:")?.splitn(5, ':').skip(2);
        Some(Self { region: parts.next()?, account: parts.next()?, resource: parts.next()? })
    }

    /// The name of the table that the resource is, or belongs to.
    pub fn table(self) -> Option<&'a str> {
        self.resource.strip_prefix("table/")?.split('/').next()
    }
}

/// What identifies a backup: its ARN without the region, which DeleteBackup and DescribeBackup ignore
/// (BACKUP-DELETE-008).
pub(crate) fn backup_id(arn: &str) -> &str {
    arn.splitn(5, ':').last().unwrap_or(arn)
}

/// The name of a table, from that name or its ARN.
pub(crate) fn table_name(name_or_arn: &str) -> &str {
    let name = Arn::parse(name_or_arn).and_then(Arn::table);
    name.unwrap_or(name_or_arn)
}

/// The region and the account to which the calls of a history go. A history does not state them, but responses show
/// them.
#[derive(Debug, Default)]
pub(crate) struct Home(BTreeSet<(String, String)>);

impl Home {
    /// Learns from a response about a table that the request gives by its name.
    pub fn learn(&mut self, input: &Value, output: &Value) {
        let name = input.get("TargetTableName").or(input.get("TableName"));
        if name.and_then(Value::as_str).is_none_or(|it| Arn::parse(it).is_some()) {
            return;
        }
        let members = ["/Table/TableArn", "/TableDescription/TableArn", "/BackupDetails/BackupArn"];
        let arns = members.iter().filter_map(|it| Arn::parse(crate::relations::at(output, it)?.as_str()?));
        self.0.extend(arns.map(|it| (it.region.to_owned(), it.account.to_owned())));
    }

    /// The name under which the history knows a table. A table of another region or account keeps its ARN, so that it
    /// is not taken for a table of the same name here.
    pub fn table<'a>(&self, name_or_arn: &'a str) -> &'a str {
        let is_foreign = Arn::parse(name_or_arn).is_some_and(|arn| {
            let is_home = |it: &(String, String)| it.0 == arn.region && it.1 == arn.account;
            !self.0.is_empty() && !self.0.iter().any(is_home)
        });
        match is_foreign {
            true => name_or_arn,
            false => table_name(name_or_arn),
        }
    }

    /// Like [`Self::table`], for the existing table that a request names.
    pub fn source_table<'a>(&self, input: &'a Value) -> Option<&'a str> {
        let members = ["TableName", "TableArn", "SourceTableName", "SourceTableArn"];
        let name = members.iter().find_map(|it| input.get(it)?.as_str())?;
        // Only a restore with this override can come from another region (PITR-RESTORE-016).
        let may_cross = input.get("SSESpecificationOverride").is_some_and(Value::is_object);
        Some(match may_cross && self.0.is_empty() {
            true => name,
            false => self.table(name),
        })
    }
}
