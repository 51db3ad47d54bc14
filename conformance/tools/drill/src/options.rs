//! The options of a restore drill, which restores a table into a temporary copy and checks the copy.

use std::num::NonZero;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use lookback_account::shared_bucket::split_bucket_location;
use lookback_command::Shard;
use lookback_export_files::place::S3;
use object_store::aws::AwsCredentialProvider;

/// The point in time or the backup to restore from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Origin {
    /// The latest restorable instant.
    #[default]
    Latest,
    /// An instant, in microseconds since the Unix epoch.
    At(i64),
    /// The backup, or the recovery point of AWS Backup, with this ARN.
    Backup(String),
}

impl Origin {
    /// The ARN, if it is that of a recovery point, which only AWS Backup can read.
    pub fn recovery_point(&self) -> Option<&str> {
        match self {
            // The third part of an ARN is its service.
            Self::Backup(arn) if arn.split(':').nth(2) == Some("backup") => Some(arn),
            _ => None,
        }
    }
}

/// The S3 location that exports are written to. Parsed from `NAME`, `NAME/PREFIX` or `s3://NAME/PREFIX`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Bucket {
    /// The bucket's name.
    pub name: String,
    /// Empty, or a key prefix that ends with a slash.
    pub prefix: String,
    /// Where the exported files are read from: `s3://NAME`, or a local folder that holds the bucket's objects.
    pub root: String,
}

impl FromStr for Bucket {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (name, prefix) =
            split_bucket_location(text).ok_or("give BUCKET or BUCKET/PREFIX, of letters, digits and - _ . =")?;
        Ok(Self { name: name.to_owned(), prefix, root: format!("s3://{name}") })
    }
}

/// The options of a drill.
#[derive(Clone, Debug)]
pub struct Options {
    /// The source table. Optional when restoring a backup, which records its table.
    pub table: Option<String>,
    /// The point in time or the backup to restore from.
    pub origin: Origin,
    /// If set, the source table is exported to this bucket as of the restored instant, and the copy is compared with
    /// that.
    pub bucket: Option<Bucket>,
    /// Without a bucket: compare with the export at this location instead of the live table.
    pub export: Option<String>,
    /// The S3 settings for reading exports.
    pub s3: S3,
    /// Renewable credentials for reading exports.
    pub s3_credentials: Option<AwsCredentialProvider>,
    /// The limit on read units per second for the live table; by default 500, or a quarter of its capacity if that is
    /// less.
    pub read_units_per_s: Option<NonZero<u32>>,
    /// The number of segments of a parallel Scan.
    pub segments: NonZero<u32>,
    /// The shard of the key space that is compared.
    pub shard: Shard,
    /// The drill fails if restoring the table and its indexes takes longer than this.
    pub restore_time_max: Option<Duration>,
    /// How long to wait for a restore, an export or a deletion.
    pub wait_max: Duration,
    /// How many differing keys a passing drill may have, if concurrent or later writes could explain them and most keys
    /// agree.
    pub tolerated: u64,
    /// Whether reports may contain keys and attribute values.
    pub shows_values: bool,
    /// How many differences are listed.
    pub differences_max: usize,
    /// The folder for temporary files.
    pub temp_dir: Option<PathBuf>,
    /// How often the restored table is tagged as in use.
    pub heartbeat_period: Duration,
    /// An existing table to judge as the copy, instead of restoring one. It is only read.
    pub copy: Option<String>,
    /// Whether `copy` is a point-in-time restore, which is more accurate than a backup.
    pub is_copy_of_instant: bool,
    /// Whether `copy` was restored from a backup that was made at the instant of `origin`.
    pub is_copy_of_backup: bool,
    /// The KMS key that encrypts the exports, instead of S3's own.
    pub export_kms_key: Option<String>,
    /// The file through which a later drill can go on with this one's copy and exports.
    pub resume: Option<PathBuf>,
    /// Whether the copy and the exports are meant to outlive the drill. A sweep then deletes them only by their name.
    pub is_kept: bool,
    /// Whether to start without checking the disk space and the permissions to write and delete.
    pub skips_preflight: bool,
    /// The role with which AWS Backup restores a recovery point, instead of the one that made the point.
    pub restore_role: Option<String>,
    /// The id of a completed restore job, whose point and table take the places of `origin` and `copy`.
    pub restore_job: Option<String>,
    /// The KMS key that encrypts the copy.
    pub copy_kms_key: Option<String>,
    /// The account that owns the bucket, if it is not the table's.
    pub bucket_owner: Option<String>,
    /// The user states that nothing was written between the given export and the deletion of the table.
    pub has_no_later_writes: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            table: None,
            origin: Origin::Latest,
            bucket: None,
            export: None,
            s3: S3::default(),
            s3_credentials: None,
            read_units_per_s: None,
            segments: NonZero::<u32>::MIN.saturating_add(3),
            shard: Shard::default(),
            restore_time_max: None,
            wait_max: Duration::from_hours(24),
            tolerated: 0,
            shows_values: false,
            differences_max: 20,
            temp_dir: None,
            heartbeat_period: Duration::from_secs(10),
            copy: None,
            is_copy_of_instant: false,
            is_copy_of_backup: false,
            export_kms_key: None,
            resume: None,
            is_kept: false,
            skips_preflight: false,
            restore_role: None,
            restore_job: None,
            copy_kms_key: None,
            bucket_owner: None,
            has_no_later_writes: false,
        }
    }
}
