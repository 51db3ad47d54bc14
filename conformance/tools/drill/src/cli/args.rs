//! The options of `lookback drill`.

use std::num::NonZero;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::Resettable;
use clap::{ArgGroup, Args};
use lookback_client::prices::Dollars;
use lookback_command::{CommandError, Shard};
use lookback_setup::connection::{At, region_warning};
use lookback_setup::values::{age, segments};

use super::values;
use super::values::{instant_us, word};
use crate::{Bucket, Options, Origin};

const EXAMPLES: &str = "\
Examples:
  lookback drill --aws --region eu-west-1 --table orders  only the plan and cost
  lookback drill --aws --region eu-west-1 --table orders --bucket drills \\
    --i-accept-costs
  lookback drill --endpoint http://127.0.0.1:8000 --table orders \\
    --region us-east-1 --max-restore-time 30m
  lookback drill --aws --table orders --copy restored --bucket drills \\
    --at 2027-02-03T04:05:06Z --of-backup    a copy that something else restored
  lookback drill --aws --backup RECOVERY_POINT_ARN --bucket drills \\
    --copy-profile vault --restore-role ROLE_ARN   a point in another account
  lookback drill --aws --restore-job ID --bucket drills --send-validation

Exit status: 0 passed, 1 the restore is wrong or too slow, 2 the drill could not finish, 3 the restore is not \
judged (drift, keys that a write may explain, --dry-run, or a drill that was resumed too late). See docs/tools/drill.md.";

// Headings in the help text.
const COMPARISON: &str = "Comparison";
const ELSEWHERE: &str = "AWS Backup, other regions and other accounts";
const REPORTS: &str = "Reports";
const LIMITS: &str = "Limits";

/// The options of `lookback drill`.
#[derive(Clone, Debug, Args)]
#[command(after_help = EXAMPLES, group = ArgGroup::new("service").required(true).multiple(true).args(["endpoint", "aws", "join"]))]
#[command(mut_arg("endpoint", |option| option.help("The URL of the service")))]
#[command(mut_arg("region", |option| option
    .help("The region of the table [default: AWS_REGION, or that of the profile]")
    .help_heading(Resettable::Reset)))]
pub struct DrillArgs {
    /// The table to restore; it is only read
    #[arg(long, value_name = "NAME", value_parser = word, required_unless_present_any = ["backup", "restore_job"])]
    table: Option<String>,
    /// The instant to restore: 2027-02-03T04:05:06Z or epoch seconds [default: the latest restorable]
    #[arg(long = "at", value_name = "TIME", value_parser = instant_us)]
    at_us: Option<i64>,
    /// Restore this backup, or this recovery point of AWS Backup, instead of a point in time
    #[arg(long, value_name = "ARN", value_parser = values::backup, conflicts_with = "at_us")]
    backup: Option<String>,
    /// Compare with an export of the same instant, written here [default: with the live table]
    #[arg(long, value_name = "NAME[/PREFIX]")]
    bucket: Option<Bucket>,
    /// Check this existing table as the copy of --at or --backup; it is only read. An ARN may name another region
    #[arg(long, value_name = "NAME", value_parser = word, conflicts_with = "max_restore_time", help_heading = COMPARISON)]
    pub copy: Option<String>,
    /// The copy is a point-in-time restore: an item that is more than a second off is wrong
    #[arg(long, requires = "copy", conflicts_with = "backup", help_heading = COMPARISON)]
    point_in_time: bool,
    /// The copy is of a backup that was made at --at: an item that is up to a minute off is right
    #[arg(long, requires = "copy", conflicts_with = "point_in_time", help_heading = COMPARISON)]
    of_backup: bool,
    /// Encrypt the exports with this KMS key [default: S3's own key]
    #[arg(long, value_name = "KEY", value_parser = word, requires = "bucket", help_heading = COMPARISON)]
    export_kms_key: Option<String>,
    /// The role with which AWS Backup restores a recovery point [default: the role that created it]
    #[arg(long, value_name = "ARN", requires = "backup", help_heading = ELSEWHERE)]
    #[arg(conflicts_with_all = ["copy", "restore_job"])]
    restore_role: Option<String>,
    /// Check the table of this completed restore job, such as a restore test's, as the copy of its recovery point
    #[arg(long, value_name = "ID", value_parser = values::job, help_heading = ELSEWHERE)]
    #[arg(conflicts_with_all = ["backup", "at_us", "copy", "join"])]
    restore_job: Option<String>,
    /// Report the validation result to that job: SUCCESSFUL for exit status 0, FAILED for 1. The result is final, and
    /// ends a restore test
    #[arg(long, requires = "restore_job", help_heading = ELSEWHERE)]
    #[arg(conflicts_with_all = ["shard", "backup", "copy", "at_us", "join", "restore_role", "copy_kms_key", "point_in_time", "of_backup"])]
    pub(super) send_validation: bool,
    /// Restore into this region, or look there for --copy or --restore-job [default: that of the recovery point, or
    /// --region]
    #[arg(long, value_name = "NAME", value_parser = word, help_heading = ELSEWHERE)]
    copy_region: Option<String>,
    /// With --aws: the profile of the account that has the copy, the recovery point or the restore job
    #[arg(long, value_name = "NAME", value_parser = word, help_heading = ELSEWHERE)]
    copy_profile: Option<String>,
    /// With --endpoint: the access key of that account
    #[arg(long, value_name = "KEY", value_parser = word, conflicts_with = "aws", help_heading = ELSEWHERE)]
    copy_access_key: Option<String>,
    /// Encrypt the copy with this KMS key [default: the table's; in another region or account, one of AWS]
    #[arg(long, value_name = "ARN", value_parser = word, conflicts_with_all = ["copy", "restore_job"], help_heading = ELSEWHERE)]
    copy_kms_key: Option<String>,
    /// The account that owns --bucket, if it is not the table's. The bucket's policy must allow the drill's calls of S3
    #[arg(long, value_name = "ACCOUNT", requires = "bucket", help_heading = ELSEWHERE)]
    bucket_owner: Option<String>,
    /// Fail if the table and its indexes take longer, such as 45m
    ///
    /// The drill polls, so it can overstate that time by 5 %, at most by 10 s. It fails only a restore that it saw
    /// unfinished after the limit, and the time is not judged if the limit lies between two polls. With --restore-job,
    /// the time counts from the job's creation. A job does not record when its global indexes were ready, so start the
    /// drill before the limit has passed.
    #[arg(long, value_name = "TIME", value_parser = age)]
    max_restore_time: Option<Duration>,
    /// Real DynamoDB, with the credentials that the AWS SDKs find; not yet run on AWS
    #[arg(long, conflicts_with_all = ["clock_url", "access_key", "secret_key"])]
    pub aws: bool,
    /// Run the drill and accept its cost; needed with --aws
    #[arg(long)]
    pub i_accept_costs: bool,
    /// Print the steps and their cost, and change nothing in the service. Earlier reports are still deleted, so that no
    /// CI job publishes them
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub connection: At,
    /// With --aws: a profile of ~/.aws/config
    #[arg(long, value_name = "NAME", requires = "aws", help_heading = "Connection")]
    pub profile_name: Option<String>,
    /// Compare with an existing export, in a folder or in S3; for a table that no longer exists, or whose name the copy
    /// has taken
    #[arg(long, value_name = "EXPORT", value_parser = values::filled, conflicts_with = "bucket", help_heading = COMPARISON)]
    export: Option<String>,
    /// For a SYSTEM backup: state that nothing was written between --export and the deletion of the table
    #[arg(long, requires = "export", conflicts_with = "bucket", help_heading = COMPARISON)]
    no_later_writes: bool,
    /// Read units per second on the live table and on that of --copy [default: on the live table 500, at most a quarter
    /// of its capacity; on that of --copy half of its capacity; shards divide these parts among them]
    #[arg(long, value_name = "UNITS", help_heading = COMPARISON)]
    read_rate: Option<NonZero<u32>>,
    /// Pass with up to N keys that have drifted or are not judged, if most keys agree; a wrong item always fails
    #[arg(long, value_name = "N", default_value = "0", help_heading = COMPARISON)]
    tolerate: u64,
    /// Segments of a parallel Scan
    #[arg(long, value_name = "N", default_value = "4", value_parser = segments, help_heading = COMPARISON)]
    segments: NonZero<u32>,
    /// Compare only part K of N of the keys, K from 0; each shard restores a copy of its own, and --join gives the
    /// verdict
    #[arg(long, value_name = "K/N", default_value = "0/1", help_heading = COMPARISON)]
    shard: Shard,
    /// Join the --json reports of the shards of --at or --backup: passes if all ran and passed. Sends no request
    ///
    /// All need the same table, instant and --copy. The --max-restore-time of the join applies to each shard, and its
    /// --tolerate to all of them together. A shard without keys is accepted if another one has some.
    #[arg(long, value_name = "FILE", num_args = 1.., help_heading = COMPARISON)]
    #[arg(conflicts_with_all = ["shard", "json", "dry_run", "resume"])]
    pub join: Vec<PathBuf>,
    /// Keep the copy and the exports, which go on costing money, until a sweep names them
    #[arg(long, help_heading = COMPARISON)]
    pub keep: bool,
    /// Keep the copy and the exports after an interrupt or an error; the same command then goes on with them
    ///
    /// If the earlier drill had reached its verdict, the command reports that and cleans up. If it has lost its copy,
    /// it starts again. If its instant has left the recovery window, or its source or bucket is gone, it cleans up and
    /// is not judged. FILE is deleted after the clean-up.
    #[arg(long, value_name = "FILE", conflicts_with = "keep", help_heading = LIMITS)]
    pub resume: Option<PathBuf>,
    /// Start without checking the disk space and the permissions to write and delete
    #[arg(long, help_heading = LIMITS)]
    no_preflight: bool,
    /// Write the report as JSON
    #[arg(long, value_name = "FILE", help_heading = REPORTS)]
    pub json: Option<PathBuf>,
    /// Write the report as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = REPORTS)]
    pub junit: Option<PathBuf>,
    /// Write the report as a self-contained page
    #[arg(long, value_name = "FILE", help_heading = REPORTS)]
    pub html: Option<PathBuf>,
    /// Put the keys and values of differing items into the reports
    #[arg(long, help_heading = REPORTS)]
    show_values: bool,
    /// How many differing items are examined and listed
    #[arg(long, value_name = "N", default_value = "20", help_heading = REPORTS)]
    differences: usize,
    /// Do not start if the estimated cost is higher, in US dollars
    ///
    /// The estimate assumes that the copy lives two hours longer than it takes to read. It counts each incremental
    /// export at the minimum billed size, although each covers about 16 minutes of writes.
    #[arg(long, value_name = "DOLLARS", help_heading = LIMITS)]
    pub budget: Option<Dollars>,
    /// How long to wait for each restore, export and deletion, in seconds
    #[arg(long, value_name = "S", default_value = "86400", help_heading = LIMITS)]
    max_wait: u64,
    /// Where temporary files go: 128 bytes and the key for each item [default: where the system has them]
    #[arg(long, value_name = "DIR", help_heading = LIMITS)]
    temp_dir: Option<PathBuf>,
}

fn region_of(name: Option<&str>) -> Option<&str> {
    let region = name?.strip_prefix("arn:")?.split(':').nth(2);
    // Some emulators put a word of their own there.
    region.filter(|it| it.contains('-'))
}

impl DrillArgs {
    /// Names each value that is probably a mistake, and each option that the value of another leaves without effect.
    pub(super) fn warnings(&self) -> Vec<String> {
        let role = self.restore_role.as_deref().and_then(|role| match self.options().origin.recovery_point() {
            Some(_) => values::role_warning(role),
            None => self.backup.as_ref().map(|_| {
                "--restore-role has no effect on a backup of DynamoDB, which is restored without a role".to_owned()
            }),
        });
        let region = self.copy_region.as_deref().and_then(|named| match region_of(self.copy.as_deref()) {
            Some(own) if own != named => {
                Some(format!("--copy-region has no effect, because the table of --copy is in {own}"))
            }
            _ => region_warning("--copy-region", named),
        });
        let owner = self.bucket_owner.as_deref().and_then(values::owner_warning);
        let backup = self.backup.as_deref().and_then(values::backup_warning);
        let instant = self.at_us.and_then(values::instant_warning);
        [role, region, owner, backup, instant].into_iter().flatten().collect()
    }

    /// The regions of the source table and of the copy: from their ARNs or `--copy-region`, and by default `--region`.
    /// The source's ARN counts only if the copy may be in another region.
    pub(super) fn regions(&self) -> [String; 2] {
        let origin = self.options().origin;
        let point = origin.recovery_point();
        // A recovery point may be a copy in another region than its table.
        let source = self.backup.as_deref().filter(|_| point.is_none()).or(self.table.as_deref());
        let may_be_apart = self.copy.is_some() || self.copy_region.is_some() || point.is_some();
        let source = region_of(source).filter(|_| may_be_apart);
        let copy = region_of(self.copy.as_deref()).or(self.copy_region.as_deref()).or(region_of(point));
        [source, copy].map(|it| it.unwrap_or(&self.connection.region).to_owned())
    }

    /// The arguments for connecting to the copy's region and account. `None` if these are the source table's.
    pub(super) fn of_copy(&self, region: String) -> Result<Option<Self>, CommandError> {
        if self.copy_profile.is_some() && !self.aws {
            return Err(CommandError(
                "--copy-profile is for AWS itself; at an --endpoint, give --copy-access-key".to_owned(),
            ));
        }
        let is_other_account = self.copy_profile.is_some() || self.copy_access_key.is_some();
        if is_other_account && self.restores() && self.options().origin.recovery_point().is_none() {
            return Err(CommandError(
                "DynamoDB restores into no other account; give --backup a recovery point that was copied there, or --copy a table there".to_owned(),
            ));
        }
        if !is_other_account && region == self.connection.region {
            return Ok(None);
        }
        let mut args = self.clone();
        args.connection.region = region;
        args.profile_name = self.copy_profile.clone().or(args.profile_name);
        if let Some(key) = &self.copy_access_key {
            args.connection.forget_environment_keys();
            args.connection.access_key.clone_from(key);
        }
        // The exports are in the table's account.
        args.bucket = None;
        Ok(Some(args))
    }

    /// Whether the drill restores a copy of its own.
    pub(super) fn restores(&self) -> bool {
        self.copy.is_none() && self.restore_job.is_none()
    }

    /// Converts to the options of `lookback_drill`. The caller still has to set the S3 endpoint and credentials.
    pub fn options(&self) -> Options {
        Options {
            table: self.table.clone(),
            // What to restore: a backup, a point in time, or by default the latest restorable time.
            origin: self.backup.clone().map(Origin::Backup).or(self.at_us.map(Origin::At)).unwrap_or_default(),
            bucket: self.bucket.clone(),
            export: self.export.clone(),
            read_units_per_s: self.read_rate,
            segments: self.segments,
            shard: self.shard,
            restore_time_max: self.max_restore_time,
            wait_max: Duration::from_secs(self.max_wait),
            tolerated: self.tolerate,
            shows_values: self.show_values,
            differences_max: self.differences,
            temp_dir: self.temp_dir.clone(),
            copy: self.copy.clone(),
            is_copy_of_instant: self.point_in_time,
            is_copy_of_backup: self.of_backup,
            export_kms_key: self.export_kms_key.clone(),
            resume: self.resume.clone(),
            is_kept: self.keep,
            skips_preflight: self.no_preflight,
            restore_role: self.restore_role.clone(),
            restore_job: self.restore_job.clone(),
            copy_kms_key: self.copy_kms_key.clone(),
            bucket_owner: self.bucket_owner.clone(),
            has_no_later_writes: self.no_later_writes,
            ..Options::default()
        }
    }
}
