//! Tells one plot on any path. The plot says when a state of its table counts, and the path how that is kept and
//! brought back.

use serde_json::json;

use super::keys::When;
use super::recoveries::{BAND, Kept, PERIOD, SECONDS};
use super::teller::{TABLE, Teller};
use super::writes::with;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Path {
    Backup,
    SystemBackup,
    PointInTime,
    Export,
    Incremental,
}

impl Path {
    pub const ALL: [(Self, &str); 5] = [
        (Self::Backup, "backup"),
        (Self::SystemBackup, "system-backup"),
        (Self::PointInTime, "point-in-time"),
        (Self::Export, "export"),
        (Self::Incremental, "incremental"),
    ];

    /// What is asked for, given the end of "an instant ...".
    pub fn subject(self, label: &str) -> String {
        match self {
            Self::Backup => format!("the restore of a backup {label}"),
            Self::SystemBackup => format!("the restore of a SYSTEM backup {label}"),
            Self::PointInTime => format!("the restore to an instant {label}"),
            Self::Export => format!("the export of an instant {label}"),
            Self::Incremental => format!("the incremental export up to an instant {label}"),
        }
    }
}

/// A state that has to come back.
#[derive(Clone)]
pub(super) struct Mark {
    pub kept: Kept,
    pub label: &'static str,
    /// For an incremental export, the start of its period.
    since: Option<Kept>,
}

pub(super) struct Crossing {
    pub teller: Teller,
    pub path: Path,
    table: String,
    /// The variable with the table's ARN.
    arn: &'static str,
    /// The marks that have not come back yet.
    pub marks: Vec<Mark>,
    period_start: Option<Kept>,
    name_count: usize,
}

impl Crossing {
    /// A plot about [`TABLE`].
    pub fn new(teller: Teller, path: Path) -> Self {
        Self {
            teller,
            path,
            table: TABLE.to_owned(),
            arn: "${t.arn}",
            marks: Vec::new(),
            period_start: None,
            name_count: 0,
        }
    }

    /// A plot about a table that a step has made.
    pub fn of_table(mut teller: Teller, path: Path, table: String) -> Self {
        let bind = json!({ "arn": "/Table/TableArn" });
        teller.push(json!({ "call": "DescribeTable", "in": { "TableName": table }, "bind": bind }));
        Self { table, arn: "${arn}", ..Self::new(teller, path) }
    }

    pub fn tell(&mut self, when: When) {
        self.teller.tell(when, &self.table);
    }

    pub fn next_name(&mut self, stem: &str) -> String {
        self.name_count += 1;
        format!("{stem}{}", self.name_count)
    }

    /// Turns recovery on or off. On-demand backups do without it.
    pub fn set_recovery(&mut self, is_on: bool) {
        if self.path != Path::Backup {
            self.teller.set_recovery(&self.table, is_on);
        }
    }

    /// Turns recovery on, and begins the first period.
    pub fn begin(&mut self) {
        self.set_recovery(true);
        self.begin_period();
    }

    /// Otherwise the period of an incremental export begins at the last mark.
    pub fn begin_period(&mut self) {
        if self.path == Path::Incremental {
            let name = self.next_name("start");
            self.teller.pause(BAND);
            self.period_start = Some(self.teller.instant(&name, &self.table, BAND));
        }
    }

    /// Keeps the present state. A SYSTEM backup has only the last one.
    pub fn mark(&mut self, label: &'static str) {
        let name = self.next_name("mark");
        let (it, table) = (&mut self.teller, self.table.as_str());
        let kept = match self.path {
            Path::SystemBackup => return,
            Path::Backup => {
                it.pause(BAND);
                let [backup] = it.backups([(name.as_str(), table)]);
                it.pause(BAND);
                backup
            }
            Path::PointInTime => it.instant(&name, table, SECONDS),
            Path::Export => it.instant(&name, table, BAND),
            Path::Incremental => {
                it.pause(PERIOD);
                it.instant(&name, table, BAND)
            }
        };
        let since = self.period_start.as_mut().map(|it| std::mem::replace(it, kept.clone()));
        self.marks.push(Mark { kept, label, since });
    }

    /// The backup of the latest mark.
    pub fn last_backup(&self) -> Option<&Kept> {
        let mark = self.marks.last().filter(|_| self.path == Path::Backup);
        Some(&mark?.kept)
    }

    /// Brings back the marks so far.
    pub fn recover(&mut self) {
        let marks = std::mem::take(&mut self.marks);
        self.bring_back(marks, "");
    }

    /// Brings back these marks, with `occasion` at the end of each subject. The latest comes first, so the first that
    /// fails says since when the past is damaged. Returns the name of each restored table, or the ARN of each export,
    /// in that order.
    pub fn bring_back(&mut self, marks: Vec<Mark>, occasion: &str) -> Vec<String> {
        if self.path != Path::Backup && !marks.is_empty() {
            self.teller.wait_for_lag();
        }
        let (mut names, mut exports) = (Vec::new(), Vec::new());
        for Mark { kept, label, since } in marks.into_iter().rev() {
            let (name, subject) = (self.next_name("copy"), self.path.subject(label) + occasion);
            let it = &mut self.teller;
            let (members, mut comparison) = match (self.path, since) {
                (Path::Backup | Path::SystemBackup, _) => {
                    names.push(it.restore_backup(&kept, &name, &subject));
                    continue;
                }
                (Path::PointInTime, _) => {
                    names.push(it.restore_instant(&self.table, &kept, &name, &subject));
                    continue;
                }
                (_, Some(since)) => it.period(&since, &kept, None),
                (_, None) => (json!({ "ExportTime": kept.0 }), it.comparison("", &kept.1)),
            };
            comparison.subject = subject;
            exports
                .push((with(&members, json!({ "TableArn": self.arn, "ExportFormat": "DYNAMODB_JSON" })), comparison));
        }
        let started = self.teller.start_exports(exports);
        names.extend(started.iter().map(|(arn, _)| arn.clone()));
        self.teller.check_exports(started);
        names
    }

    /// Brings back all that is left. For a SYSTEM backup that is the present state, `days` after the table's deletion.
    pub fn end(mut self, label: &'static str, days: u64) -> Teller {
        self.recover();
        if self.path == Path::SystemBackup {
            let it = &mut self.teller;
            it.pause(BAND);
            let backup = it.delete_with_system_backup(&self.table);
            if days > 0 {
                it.wait_days(days);
            }
            it.restore_in_place(&backup, &self.table, &self.path.subject(label));
        }
        self.teller
    }
}
