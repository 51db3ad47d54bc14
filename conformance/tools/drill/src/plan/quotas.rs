//! What DynamoDB reveals about the quotas of an AWS account, as far as a drill depends on them.

use lookback_command::counted;
use serde_json::{Value, json};

use super::capacity::{READ_UNITS, WRITE_UNITS, table_and_indexes};
use crate::json::{JsonPointerExt, with_member};
use crate::service::Service;

/// The default quota on concurrent exports. An account that runs more has had it raised.
const RUNNING_EXPORTS_DEFAULT_MAX: usize = 300;
/// The largest page of ListExports.
const EXPORTS_PER_PAGE: usize = 25;

/// The result of the checks that apply to one drill.
#[derive(Default)]
pub struct Quotas {
    /// Whether a provisioned copy would exceed the quota on capacity.
    pub lacks_capacity: bool,
    /// Whether running exports leave no room for another.
    pub lacks_export: bool,
    /// What was found and what cannot be known, for the plan.
    pub findings: Vec<String>,
}

impl Quotas {
    /// Checks that a copy of `source` with its provisioned capacity fits beside the `live` table.
    pub async fn check_capacity(&mut self, service: &Service, source: &Value, live: Option<&Value>) {
        let units = |table: &Value, kind: &str| {
            let units = table_and_indexes(table).map(|it| it.count(kind));
            units.fold(0, u64::saturating_add)
        };
        if units(source, READ_UNITS) == 0 {
            return;
        }
        let limits = service.call("DescribeLimits", json!({})).await;
        let limits = limits.unwrap_or_default();
        let fits = [(READ_UNITS, "Read"), (WRITE_UNITS, "Write")].map(|(kind, name)| {
            let limit = limits.at(&format!("/AccountMax{name}CapacityUnits"));
            let in_use = live.map_or(0, |live| units(live, kind));
            Some(units(source, kind).saturating_add(in_use) <= limit.as_u64()?)
        });
        self.lacks_capacity = fits.contains(&Some(false));
        let finding = match fits {
            _ if self.lacks_capacity => "a provisioned copy would exceed the account's capacity",
            [Some(_), Some(_)] => {
                "the table and its copy fit into the account's capacity, of which other tables take an unknown part"
            }
            _ => "the account's capacity could not be read (DescribeLimits)",
        };
        self.findings.push(finding.to_owned());
    }

    /// Checks that the account's running exports leave room for another.
    pub async fn check_exports(&mut self, service: &Service) {
        let running = running_exports(service).await;
        self.lacks_export = running == Some(RUNNING_EXPORTS_DEFAULT_MAX);
        self.findings.push(match running {
            Some(count) => {
                format!("at least {} running, of {RUNNING_EXPORTS_DEFAULT_MAX} by default", counted(count, "export"))
            }
            None => "the running exports could not be counted (ListExports)".to_owned(),
        });
    }
}

/// A lower bound on the number of running exports. Listing all exports of 90 days takes minutes. The newest come first,
/// so the count ends at the first page without a running export.
async fn running_exports(service: &Service) -> Option<usize> {
    let (mut request, mut count) = (json!({ "MaxResults": EXPORTS_PER_PAGE }), 0);
    while count <= RUNNING_EXPORTS_DEFAULT_MAX {
        let page = service.call("ListExports", request.clone()).await.ok()?;
        let exports = page.list("/ExportSummaries").iter();
        let running = exports.filter(|it| it.text("/ExportStatus") == "IN_PROGRESS");
        let (running, token) = (running.count(), page.text("/NextToken"));
        count += running;
        if running == 0 || token.is_empty() {
            break;
        }
        request = with_member(request, "NextToken", token);
    }
    Some(count)
}
