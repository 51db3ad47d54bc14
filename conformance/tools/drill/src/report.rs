//! The result of a restore drill, for the terminal and as JSON, JUnit XML and HTML.
//!
//! It is printed before the clean-up, and its files are written both before and after that. Each drill first deletes
//! the earlier reports in these files, even with `--dry-run`.
//!
//! # The observation behind each line
//!
//! All formats show the same [`Report`], which must claim only what the drill has observed. For each line of a report,
//! this table names the observation that supports it, and what the line says if that observation is missing. A new line
//! needs a row here. The [crate documentation](crate) explains *copy*, *given copy*, *instant*, *band* and *unproved*.
//!
//! | line | observation | without that observation |
//! | --- | --- | --- |
//! | `table`, `reading`, `cost on AWS` | the service's statistics, which may be hours old | always estimates; `--budget` rejects an unknown capacity |
//! | `time` | the last poll that saw the copy unfinished, and the first that saw it ready | a range; unproved if the limit lies in it |
//! | `time` of `--restore-job` | the job's dates, and the first poll that saw the global indexes ready | the same; `--copy` has no time |
//! | times in JSON, HTML and JUnit | the same polls: `unready_s` is a lower bound, and the others are upper bounds | "at most" in HTML; none in JUnit |
//! | `schema` | DescribeTable of the copy; the backup's record, or DescribeTable of the source just before the restore | today's table or a recovery point's partition key and index names, as the line says; a missing global index is then unproved |
//! | `data`: equal | a Scan of the copy, and an export whose manifest has the instant and, if it is given, the table | unproved; later items pass only if no instant was named |
//! | `data` of a SYSTEM backup | none shows that no write followed the export | unproved unless `--no-later-writes` states it |
//! | `data`: wrong | incremental exports of the band, and the time to live of a given copy | undecided, or drift; for a table that got its name back, `not proved` has the assumptions |
//! | `index NAME` | a Scan and a Query of the index, repeated for 75 s | unproved if a given copy has changed since its Scan |
//! | `index NAME`: "that it should" | the same definition in the source's description | "the copy's own definition"; unproved if only the index is empty, unless it is known to be an added one |
//! | that a given copy was restored | the restore job, or the source in the copy's RestoreSummary | a line `not proved` |
//! | `lookups` | GetItem and Query of the stated sample; "in order" needs a page of two items | the same; no line for an empty copy |
//! | `source`, `copy` | the ARNs in the descriptions, and the id of a given copy after each comparison | account "unknown"; a replaced copy never passes |
//! | `age` | the clock at the drill's first start, and DescribeContinuousBackups | no newest instant; unproved after a pause of a day |
//! | `band` | the drill's request, the copy's RestoreSummary, or the recovery point's dates | what the options state, or both widths |
//! | `same`, `not restored` | the setting of the copy, and that of the source today or else in its backup | `not compared` |
//! | `shard K/N` | the shard's report; a joined time needs those of all shards | an error |
//! | `clean-up`, `left` | DescribeTable no longer finds the copy, and S3 has acknowledged the deletions | an error; a caveat for old versions, or an unconfirmed account |
//! | `validation` | DescribeRestoreJob after the result was sent | "accepted" if only the request has succeeded, else an error; `not sent` on the terminal if there is no result |
//! | the verdict | the worst check, once every comparison is made | it names tolerated keys, a shard, a live comparison, and a schema that was not compared |
//!
//! AWS Backup gets a result only for a failure, or for a pass that is not limited to a shard. Its message is the
//! verdict's line.

mod html;
mod junit;
mod text;

use serde_json::json;

use crate::json::with_member;
pub use crate::record::{Check, Data, Report, Setting, SettingState, Status, Times};

impl Report {
    /// The report as JSON, with `version` and `verdict`.
    pub fn json(&self) -> String {
        let report = with_member(json!(self), "version", 1);
        format!("{:#}\n", with_member(report, "verdict", json!(self.verdict())))
    }
}
