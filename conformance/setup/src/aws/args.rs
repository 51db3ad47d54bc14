//! The options of runs on real DynamoDB.

use clap::Args;
use lookback_account::shared_bucket::BucketLocation;
use lookback_client::prices::Dollars;
use lookback_command::quote;

const AWS: &str = "Real DynamoDB";

/// Whether and how real DynamoDB is checked.
#[derive(Clone, Debug, Default, Args)]
pub struct AwsArgs {
    /// Real DynamoDB, with the credentials that the AWS SDKs find (docs/aws.md); not yet run on AWS. With --endpoint: a
    /// stand-in at that URL
    #[arg(
        long,
        conflicts_with_all = ["clock_url", "access_key", "secret_key"],
        help_heading = AWS
    )]
    pub aws: bool,
    /// With --aws: agree that tables are created, and billed
    #[arg(long, requires = "aws", help_heading = AWS)]
    pub i_accept_costs: bool,
    /// With --aws: a profile of ~/.aws/config
    #[arg(long, value_name = "NAME", requires = "aws", help_heading = AWS)]
    pub profile_name: Option<String>,
    /// With --aws: an existing bucket for the files of exports and imports [default: buckets that the run creates]
    ///
    /// The bucket has to be in the same region. Each case gets a folder below the prefix, and nothing outside those
    /// folders is touched. The few cases that send no valid S3 prefix are not judged. A versioned bucket keeps the
    /// deleted files until a lifecycle rule removes them.
    #[arg(long, value_name = "NAME[/PREFIX]", requires = "aws", help_heading = AWS)]
    pub bucket: Option<BucketLocation>,
}

impl AwsArgs {
    /// `--profile-name` and `--bucket`, if set, as text to append to a printed command. Each starts with a space.
    pub(crate) fn command_options(&self) -> String {
        let values =
            [("profile-name", self.profile_name.clone()), ("bucket", self.bucket.as_ref().map(ToString::to_string))];
        values.iter().filter_map(|(name, value)| Some(format!(" --{name} {}", quote(value.as_ref()?)))).collect()
    }

    /// The AWS options to append to a printed command that reruns this one; empty without `--aws`.
    pub fn rerun_options(&self) -> String {
        if self.aws { format!("{} --aws --i-accept-costs", self.command_options()) } else { String::new() }
    }
}

/// The limit on the estimated bill.
#[derive(Clone, Copy, Debug, Default, Args)]
#[non_exhaustive]
pub struct BudgetArgs {
    /// With --aws: do not start if the estimated cost exceeds this many US dollars, such as 2 or 0.50
    ///
    /// The estimate comes from running the same work on the reference model, at the prices of us-east-1; most regions
    /// cost more. It leaves out the free tier, tax, KMS, CloudWatch, AWS Config and repeated cases, and has never been
    /// compared with a bill.
    #[arg(long, value_name = "USD", requires = "aws", help_heading = AWS)]
    pub budget: Option<Dollars>,
}
