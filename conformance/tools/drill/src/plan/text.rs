//! The plan of a drill as text for the terminal.

use lookback_client::prices;
use lookback_command::counted;
use lookback_formats::manifest::ManifestTime;

use super::capacity::{self, LIMITS, ON_DEMAND};
use super::{ComparedWith, Ending, Plan, cost, disk};
use crate::json::JsonPointerExt;
use crate::layout::{duration, row};
use crate::options::Bucket;

impl Plan {
    /// The plan as text for the terminal.
    pub fn text(&self) -> String {
        if let Some(ending) = &self.ending {
            let state = match ending {
                Ending::Judged => "has its verdict",
                Ending::Obstructed(_) => "cannot go on",
            };
            let resume = format!("{} {state}, and only cleans up", self.name());
            return row("table", &self.table) + &row("resume", &resume);
        }
        let source = &self.source_description;
        let bytes = self.expected_copy().count("/TableSizeBytes");
        let (name, gigabytes) = (&self.table, prices::gigabytes(bytes));
        let table = match source.at("/ItemCount").as_u64() {
            Some(count) => format!(
                "{name}: {}, {gigabytes:.3} GB, by statistics that may be six hours old",
                counted(count, "item")
            ),
            None if bytes == 0 => format!("{name}: the service reports no size and no item count"),
            None => format!("{name}: the service reports {}, but no item count", indicatif::HumanBytes(bytes)),
        };
        let origin = match (self.backup_arn(), &self.point) {
            (Some(arn), Some(point)) => {
                let storage = if point.is_cold() { " in cold storage" } else { "" };
                let role = point.restore_role(&self.options).unwrap_or_default();
                format!("the recovery point {arn}{storage}, by a job with the role {role}")
            }
            (Some(arn), None) => format!("the backup {arn}"),
            (None, _) => "point-in-time recovery".to_owned(),
        };
        let place = match self.copy_service.is_beside(&self.service) {
            true => String::new(),
            false if self.copy_service.region() == self.service.region() => " in the other account".to_owned(),
            false => format!(" in {}", self.copy_service.region()),
        };
        let instant = ManifestTime(self.instant_us);
        let capacity = if self.quotas.lacks_capacity {
            ", on demand, because of the account's quota"
        } else if self.overrides(ON_DEMAND) {
            ", on demand, because the provisioned capacity is too small to read it or has write units that it does not need"
        } else if self.overrides(LIMITS) {
            ", with a higher limit on reads, because the table's is too small to read it"
        } else {
            ""
        };
        let mut rows = vec![("table", table)];
        match &self.options.copy {
            Some(copy) => rows
                .push(("copy", format!("{copy}{place}, which should be the table as of {instant}; it is only read"))),
            None => rows.extend([
                ("restore", format!("as of {instant}, from {origin}")),
                ("into", format!("{}{place}{capacity}", self.name())),
            ]),
        }
        if let Some([from, to]) = self.point.as_ref().map(|it| it.band) {
            rows.push(("band", format!("the recovery point may hold each item as of any time from {from} to {to}")));
        }
        if self.checkpoint.is_resumed {
            rows.push((
                "resume",
                "with the copy and the exports that exist; the estimate includes what they have cost".to_owned(),
            ));
        }
        let reference = match &self.compared_with {
            ComparedWith::NewExport(Bucket { name, prefix, .. }) => {
                format!("with an export of the same instant, in s3://{name}/{prefix}{}/", self.name())
            }
            ComparedWith::GivenExport(location) => format!("with the export {location}"),
            ComparedWith::Live(rate) => format!(
                "with the live table, at {rate} read units per second. Differences are drift; to judge them, {}",
                self.proof().advice()
            ),
            ComparedWith::Nothing if self.point.is_some() => format!(
                "with nothing: {} no longer exists, or is of another account. --export names an export to compare with",
                source.text("/TableArn")
            ),
            ComparedWith::Nothing => {
                "with nothing: the table no longer exists. --export names an export to compare with".to_owned()
            }
        };
        let reading = format!("takes about {}; {}", duration(capacity::read_time_s(self)), disk::disk_space(self).0);
        rows.extend([("compare", reference), ("reading", reading)]);
        rows.extend(self.protection_gaps().into_iter().map(|gap| ("protection", gap)));
        if self.service.is_aws() {
            let time = "DynamoDB takes up to 13 minutes to restore or export even a small table, and hours for a large one. The reading follows";
            rows.push(("duration", time.to_owned()));
            let unknown = "not checked: the quotas on tables, on concurrent restores and on the size of running jobs, which \
                           DynamoDB does not report. A request that exceeds one is repeated until --max-wait";
            let findings = self.quotas.findings.iter().map(String::as_str);
            rows.extend(findings.chain([unknown]).map(|it| ("quota", it.to_owned())));
        }
        rows.extend(self.capacity_of_job().map(|it| ("capacity", it)));
        let cost =
            format!("about {} ({}; {})", self.cost(), prices::itemised(&cost::line_items(self)), prices::source());
        rows.push(("cost on AWS", cost));
        rows.iter().map(|(label, text)| row(label, text)).collect()
    }

    /// What the estimate assumes about a copy whose capacity the drill cannot choose.
    fn capacity_of_job(&self) -> Option<String> {
        if let Some(error) = self.doubt_about_cost() {
            return Some(format!("not known, so the estimate has today's: {error}"));
        }
        let copy = self.expected_copy();
        let [read, write] = [capacity::READ_UNITS, capacity::WRITE_UNITS].map(|it| copy.count(it));
        (self.starts_job() && read > 0).then(|| {
            format!(
                "the job restores the {read} read and {write} write units of the recovery point. That of a global index is not recorded, \
                 and is estimated as at least the same"
            )
        })
    }

    /// In which ways the copy and the exports are less protected than the table.
    fn protection_gaps(&self) -> Vec<String> {
        let mut gaps = Vec::new();
        if self.options.copy.is_none() {
            let policy = match self.has_resource_policy {
                Some(true) => "the table's resource policy does not cover the copy, nor do",
                Some(false) => "the copy is not covered by",
                None => "the table's resource policy could not be read; it would not cover the copy, nor do",
            };
            gaps.push(format!("{policy} IAM rules that name the table or its tags"));
        }
        gaps.extend(self.copy_key().map(|key| format!("the copy is encrypted with {}", key.text())));
        if let (Some(owner), Some(_)) = (&self.options.bucket_owner, &self.options.bucket) {
            gaps.push(format!("the account {owner} owns the bucket, and can read the export"));
        }
        if let ComparedWith::NewExport(_) = self.compared_with {
            let encryption = match (
                &self.options.export_kms_key,
                self.source_description.text("/SSEDescription/KMSMasterKeyArn"),
            ) {
                (Some(key), _) => format!("the export is encrypted with the KMS key {key}"),
                (None, "") => "the export is encrypted by S3 (AES256)".to_owned(),
                (None, key) => format!(
                    "the export is encrypted by S3 (AES256), NOT with the table's KMS key {key}; --export-kms-key names a key"
                ),
            };
            gaps.push(format!("{encryption}. A versioned bucket keeps it after its deletion"));
        }
        gaps
    }
}
