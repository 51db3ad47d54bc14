//! Code that `check`, `soak` and `explore` share on real DynamoDB: cost confirmation, the command that cleans up, and
//! the location.

pub mod args;
mod keys;

use std::fmt;

use lookback_account::cost::Estimate;
use lookback_command::{CommandError, print, quote};
use serde_json::json;

use crate::aws::args::{AwsArgs, BudgetArgs};
use crate::connection::At;

/// What a report says if DynamoDB differs from what is expected of it.
pub const MODEL_IS_SUSPECT: &str =
    "DynamoDB differs from Lookback's model. It is probably the model that is wrong, and we would like to correct it.";

/// Where a run on real DynamoDB took place. Each of its reports names it.
pub struct Location {
    pub region: String,
    pub account: Option<String>,
}

impl Location {
    /// `account_description` is the line of `describe_account`, or empty if STS was not asked.
    pub fn new(region: &str, account_description: &str) -> Self {
        let known = account_description.strip_prefix("account ");
        Self { region: region.to_owned(), account: known.and_then(|it| it.split(' ').next()).map(str::to_owned) }
    }

    /// The name of a target or the description of a run, followed by the location, if there is one.
    pub fn add_to_text(location: Option<&Self>, text: &str) -> String {
        location.map_or_else(|| text.to_owned(), |it| format!("{text} ({it})"))
    }

    /// A JSON report with the members `region` and `account`, if there is a location.
    pub fn add_to_json(location: Option<&Self>, report: String) -> String {
        // Parsing the report would lose the order of its members.
        match location.zip(report.strip_prefix('{')) {
            Some((Self { region, account }, rest)) => {
                let (region, account) = (json!(region), json!(account));
                format!("{{\n  \"region\": {region},\n  \"account\": {account},{rest}")
            }
            None => report,
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let account = self.account.as_deref().unwrap_or("unknown");
        write!(out, "region {}, account {account}", self.region)
    }
}

/// With `--aws`, lets a run start only with consent and within the budget. `plan` yields the run's name and cost
/// estimate; that takes seconds, so it is skipped if the user has agreed without a budget, and the keys have no known
/// expiry.
///
/// # Errors
/// The estimate is above `--budget`, the keys expire before the run may end, or `--i-accept-costs` is missing.
pub async fn confirm_cost(
    args: &AwsArgs,
    BudgetArgs { budget }: BudgetArgs,
    region: &str,
    is_resumable: bool,
    plan: impl Future<Output = Result<(String, Estimate), CommandError>>,
) -> Result<(), CommandError> {
    // A run that can be resumed goes on with other keys.
    let expiry = keys::expiry(args).filter(|_| !is_resumable);
    if !args.aws || (args.i_accept_costs && budget.is_none() && expiry.is_none()) {
        return Ok(());
    }
    lookback_command::print_diagnostic("estimating the cost and the duration on the reference model");
    let (name, estimate) = plan.await?;
    print(&format!("plan for {name} in {region}\n{estimate}"));
    if let Some(expiry) = expiry {
        keys::check_lifetime(expiry, jiff::Timestamp::now(), estimate.duration())?;
    }
    let total = estimate.total();
    match budget {
        Some(budget) if total > budget => Err(CommandError(format!(
            "the estimate of {total} is above --budget {}; nothing was created. Raise the budget, or choose a smaller run",
            budget.0
        ))),
        _ if args.i_accept_costs => Ok(()),
        _ => Err(CommandError(format!(
            "--aws creates real tables in {region}, and AWS bills about {total} for this run; add --i-accept-costs to go on (docs/aws.md)"
        ))),
    }
}

/// The command that deletes whatever a run has left.
pub fn sweep_command(args: &AwsArgs, region: &str, endpoint: Option<&str>, prefix: &str) -> String {
    let mut command = format!("lookback sweep --aws --region {} --i-accept-costs", quote(region));
    if let Some(url) = endpoint {
        command.push_str(&format!(" --endpoint {}", quote(url)));
    }
    format!("{command}{} --prefix {prefix}- --older-than 0s", args.command_options())
}

/// Like [`sweep_command`], with all connection options.
pub(crate) fn sweep_command_with_connection(args: &AwsArgs, connection: &At, prefix: &str) -> String {
    let extra_options = [
        ("s3-endpoint", connection.s3_endpoint.clone().filter(|_| connection.endpoint.is_some())),
        ("ca-bundle", connection.ca_bundle.as_ref().map(|path| path.display().to_string())),
    ];
    let extra_options: String = extra_options
        .iter()
        .filter_map(|(name, value)| Some(format!(" --{name} {}", quote(value.as_ref()?))))
        .collect();
    sweep_command(args, &connection.region, connection.endpoint.as_deref(), prefix) + &extra_options
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sweep_of_one_run_names_it_and_where_it_was() {
        let args = AwsArgs { profile_name: Some("my profile".to_owned()), ..AwsArgs::default() };
        let command = sweep_command(&args, "eu-west-1", Some("http://127.0.0.1:1"), "lb-mlz5s0ao");
        insta::assert_snapshot!(command);
    }
}
