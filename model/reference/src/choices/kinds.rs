//! The aspects of unspecified behaviour that can be varied separately, so that a failure can be traced to one of them.

/// One aspect of the behaviour that DynamoDB's documentation leaves open, such as how long a restore takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ChoiceKind {
    /// The instant at which a backup reads each item.
    BackupCut,
    /// How long a backup takes.
    BackupTime,
    /// How stale the table settings that a backup records are.
    BackupSettings,
    /// When a new table can be backed up.
    BackupsEnabling,
    /// When a SYSTEM backup is listed.
    SystemBackup,
    /// How far LatestRestorableDateTime lags.
    RestorableLag,
    /// Whether undocumented members, such as PointInTimeRecoveryWindowDays, are reported.
    WindowDays,
    /// How long a restore takes.
    RestoreTime,
    /// How long an export takes.
    ExportTime,
    /// Whether an ExportTime after the latest restorable time is accepted, and whether an incremental export includes
    /// items that were rewritten with the same content.
    ExportRules,
    /// How long an import takes.
    ImportTime,
    /// How long the creation of a table takes.
    CreationTime,
    /// When DescribeTable finds a new table.
    Visibility,
    /// How long the deletion of a table takes.
    DeletionTime,
    /// How long a change of a table's indexes, tags or other settings takes.
    UpdateTime,
    /// When item counts and sizes are refreshed.
    Statistics,
    /// When expired items are deleted.
    Expiry,
    /// How far global indexes lag.
    IndexLag,
    /// Whether batches are processed only in part.
    PartialBatches,
    /// When a backup job of AWS Backup starts, and whether it reads its table then or at the request.
    JobStart,
    /// How long the jobs of AWS Backup take, and how long an expired recovery point stays.
    JobTime,
    /// Whether AWS Backup rejects a doubtful request at once, and which key a restored table gets by default.
    JobRules,
    /// The order, the pages and the lag of the listings of AWS Backup.
    PointListing,
    /// For how long the bucket holds only a part of an export.
    ExportStages,
}

impl ChoiceKind {
    /// The kind to which a `choice_name` of [`super::Choices::choose`] belongs. Unlisted names are delays of settings
    /// changes, and map to [`Self::UpdateTime`].
    pub(super) fn from_choice_name(choice_name: &str) -> Self {
        match choice_name {
            "backup" => Self::BackupTime,
            "metadata" => Self::BackupSettings,
            "enabling" | "found" => Self::BackupsEnabling,
            "system backup" => Self::SystemBackup,
            "lag" => Self::RestorableLag,
            "restore" => Self::RestoreTime,
            "export" => Self::ExportTime,
            "export stages" => Self::ExportStages,
            "recent export" | "rewrites" => Self::ExportRules,
            "import table" | "import read" | "import rest" => Self::ImportTime,
            "create" => Self::CreationTime,
            "visible" => Self::Visibility,
            "delete" | "admission" => Self::DeletionTime,
            "refresh" | "first refresh" => Self::Statistics,
            "batch" | "part of a batch" => Self::PartialBatches,
            _ if choice_name.starts_with("job start") => Self::JobStart,
            _ if choice_name.starts_with("job time") => Self::JobTime,
            _ if choice_name.starts_with("job rules") => Self::JobRules,
            _ if choice_name.starts_with("listing") => Self::PointListing,
            _ => Self::UpdateTime,
        }
    }

    /// Whether it says how long some work takes.
    pub(super) fn is_duration(self) -> bool {
        matches!(
            self,
            Self::BackupTime
                | Self::BackupsEnabling
                | Self::SystemBackup
                | Self::RestoreTime
                | Self::ExportTime
                | Self::ExportStages
                | Self::ImportTime
                | Self::CreationTime
                | Self::DeletionTime
                | Self::UpdateTime
        )
    }

    fn bit(self) -> u64 {
        1 << self as u32
    }
}

/// A set of aspects of unspecified behaviour ([`ChoiceKind`]), for example restore time and index lag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChoiceKinds(u64);

impl ChoiceKinds {
    /// Every kind.
    pub const ALL: Self = Self(u64::MAX);

    /// Whether the set has this kind.
    pub fn contains(self, kind: ChoiceKind) -> bool {
        self.0 & kind.bit() != 0
    }
}

impl FromIterator<ChoiceKind> for ChoiceKinds {
    fn from_iter<I: IntoIterator<Item = ChoiceKind>>(kinds: I) -> Self {
        Self(kinds.into_iter().fold(0, |bits, kind| bits | kind.bit()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BAND_US, Choices};

    /// The worst permitted behaviour for `kind`, and idealised behaviour for everything else.
    fn adversarial_only_for(kind: ChoiceKind) -> Choices {
        Choices { applies_to: [kind].into_iter().collect(), ..Choices::adversarial(7) }
    }

    #[test]
    fn only_the_selected_kind_is_adversarial() {
        let (choices, exact) = (adversarial_only_for(ChoiceKind::RestoreTime), Choices::exact());
        assert_eq!(choices.restore_us(1, 0), Choices::adversarial(7).restore_us(1, 0));
        assert_eq!(choices.table_creation_us(1, false), exact.table_creation_us(1, false));
        assert_eq!(choices.expiry_lag(1).max_us, exact.expiry_lag(1).max_us);
        assert_eq!((choices.backup_read_tolerance_us(), choices.global_index_lag(1).max_us), (0, 0));
        assert!(choices.reports_undocumented_members());
    }

    #[test]
    fn backups_and_exports_last_until_all_items_are_read_even_with_idealised_durations() {
        let choices = adversarial_only_for(ChoiceKind::BackupCut);
        assert_eq!(choices.backup_creation_us(1), BAND_US);
        assert_eq!(choices.export_us(1, false), BAND_US);
    }
}
