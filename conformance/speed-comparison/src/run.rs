//! A whole comparison: fill, backups and exports by size, operations under load.

use std::time::{Duration, Instant};

use crate::artefacts::{self, Kind, taken};
use crate::call::Failure;
use crate::field::Player;
use crate::report::{Curve, Memory, Point, Row, Subject};
use crate::rounds;
use crate::service::Service;
use crate::usage;
use crate::wire;
use crate::work::{self, Work};

/// Sizes of the tables that are backed up, restored and exported.
const SIZES: [usize; 3] = [1_000, 10_000, 100_000];
/// How often each item of a table was written before it is restored to a time.
const VERSIONS: [usize; 3] = [1, 10, 50];
/// The table that is overwritten for it.
const OVERWRITTEN: &str = "1000";
/// How often each backup, restore and export is made.
const TIMES: usize = 3;
/// What takes longer is made once, in milliseconds.
const LONG_MS: f64 = 1_000.0;
/// The share of the time that tables may take to be filled, and that of backups, restores and exports.
const FILLING: f64 = 0.35;
const COPYING: f64 = 0.25;
/// How long a small table may take to be filled.
const SMALL: Duration = Duration::from_secs(60);
/// How far a movable clock is moved once the tables are filled: the latest restorable time is some minutes behind.
const AHEAD: &[u8] = br#"{"advance_s":600}"#;

/// How much is compared.
#[derive(Clone, Debug)]
pub struct Plan {
    /// How long it may take in all.
    pub limit: Duration,
    /// Connections side by side, one row for each number.
    pub connections: Vec<usize>,
    /// Operations under load: those whose name contains one of these words; all without a word.
    pub only: Vec<String>,
}

/// What was found.
#[derive(Debug, Default)]
pub struct Found {
    /// The services.
    pub subjects: Vec<Subject>,
    /// Operations under load.
    pub rows: Vec<Row>,
    /// Backups, restores, exports.
    pub curves: Vec<Curve>,
    /// What the load itself took of one processor, in percent.
    pub load_cpu_pct: Option<f64>,
    /// What everything else on the machine took of all processors, in percent.
    pub others_cpu_pct: Option<f64>,
}

impl Plan {
    fn takes(&self, name: &str) -> bool {
        let name = name.to_ascii_lowercase();
        let mut words = self.only.iter();
        self.only.is_empty() || words.any(|word| name.contains(&word.to_ascii_lowercase()))
    }

    fn works(&self) -> Vec<(Work, usize)> {
        let works = work::ALL.iter().filter(|work| self.takes(work.name));
        works
            .flat_map(|work| {
                self.connections
                    .iter()
                    .map(|connections| (*work, *connections))
            })
            .collect()
    }

    fn kinds(&self) -> Vec<Kind> {
        let kinds = artefacts::ALL.into_iter();
        kinds.filter(|kind| self.takes(kind.name())).collect()
    }
}

/// Compares the services with the first of them. `say` is told what is being done.
pub async fn compare(services: Vec<Service>, plan: &Plan, say: &mut dyn FnMut(&str)) -> Found {
    let begun = Instant::now();
    let prefix = format!("lookback-bench-{:x}", std::process::id());
    let mut players: Vec<Player> = services
        .into_iter()
        .map(|service| Player::new(service, &prefix))
        .collect();
    let mut found = Found::default();
    // What is left over of either share is the load's.
    let filled = begun + plan.limit.mul_f64(FILLING);
    let copied = filled + plan.limit.mul_f64(COPYING);
    found.subjects = fill(&mut players, filled, say).await;
    let kinds = plan.kinds();
    if !kinds.is_empty() {
        found.curves = by_size(&mut players, &kinds, copied, say).await;
        if kinds.contains(&Kind::Rewind) {
            found
                .curves
                .push(by_versions(&mut players, copied, say).await);
        }
    }
    let meter = Meter::start(&players);
    let works = plan.works();
    for (place, (work, connections)) in works.iter().enumerate() {
        say(&format!(
            "{}, {connections} connections ({} of {})",
            work.name,
            place + 1,
            works.len()
        ));
        let now = Instant::now();
        let rest = (begun + plan.limit).saturating_duration_since(now);
        let share = rest / u32::try_from(works.len() - place).unwrap_or(1);
        found
            .rows
            .push(rounds::measure(&mut players, work, *connections, now + share).await);
    }
    (found.load_cpu_pct, found.others_cpu_pct) = meter.read(&players);
    for player in &mut players {
        player.leave().await;
    }
    found
}

/// Fills the tables; what it takes of memory is known before anything else has happened.
async fn fill(players: &mut [Player], until: Instant, say: &mut dyn FnMut(&str)) -> Vec<Subject> {
    let mut subjects = Vec::new();
    let count = players.len();
    for (place, player) in players.iter_mut().enumerate() {
        say(&format!("{}: filling tables", player.service.name));
        let empty = player.service.memory_bytes();
        let rest = until.saturating_duration_since(Instant::now());
        let limit = rest / u32::try_from(count - place + 1).unwrap_or(1);
        let mut held = 0;
        // Small tables are filled whatever it takes: all services are to answer from the same items.
        let small = SIZES.map(|size| (size.to_string(), size));
        let small = small.into_iter().chain([("items".to_owned(), work::ITEMS)]);
        let mut tables: Vec<(String, usize)> = small.collect();
        tables.sort_by_key(|(_, size)| *size);
        for (name, size) in tables {
            let limit = if size > work::ITEMS { limit } else { SMALL };
            let filled = match player.create(&name).await {
                Ok(()) => player.fill(&name, (0, size), 0, limit).await,
                Err(error) => Err(error),
            };
            let items = filled.unwrap_or_else(|error| {
                say(&format!("{}: {error}", player.service.name));
                0
            });
            held += items;
            if name != "items" {
                player.sizes.insert(size, items);
            }
        }
        let mb = |bytes: u64| bytes as f64 / 1e6;
        let filled = player.service.memory_bytes();
        let memory = empty.zip(filled).map(|(empty, filled)| Memory {
            items: held,
            empty_mb: mb(empty),
            filled_mb: mb(filled),
        });
        for size in SIZES {
            let _ = player.recover(&size.to_string()).await;
        }
        let ahead = wire::request(
            "POST",
            "/_lookback/clock",
            &player.service.host(),
            "dynamodb",
            "",
            AHEAD,
        );
        let _ = player.caller.send(&ahead).await;
        subjects.push(Subject {
            name: player.service.name.clone(),
            start_ms: player.service.start_ms,
            memory,
        });
    }
    subjects
}

async fn by_size(
    players: &mut [Player],
    kinds: &[Kind],
    until: Instant,
    say: &mut dyn FnMut(&str),
) -> Vec<Curve> {
    let mut curves = Vec::new();
    for kind in kinds {
        let mut points = Vec::new();
        for size in SIZES {
            say(&format!("{} of {size} items", kind.name()));
            let cells = in_turns(players, *kind, size, until).await;
            points.push(Point { size, cells });
        }
        curves.push(Curve {
            work: kind.name().to_owned(),
            axis: "items".to_owned(),
            points,
        });
    }
    curves
}

async fn by_versions(players: &mut [Player], until: Instant, say: &mut dyn FnMut(&str)) -> Curve {
    let size = SIZES.first().copied().unwrap_or_default();
    let (mut points, mut written) = (Vec::new(), 1);
    for versions in VERSIONS {
        say(&format!(
            "{} of {size} items, each written {versions} times",
            Kind::Rewind.name()
        ));
        for player in players.iter_mut().filter(|player| player.recovers) {
            for version in written..versions {
                let rest = until.saturating_duration_since(Instant::now());
                let items = player.fill(OVERWRITTEN, (0, size), version, rest).await;
                if !items.is_ok_and(|items| items == size) {
                    player.sizes.remove(&size);
                    break;
                }
            }
        }
        written = versions;
        let cells = in_turns(players, Kind::Rewind, size, until).await;
        points.push(Point {
            size: versions,
            cells,
        });
    }
    Curve {
        work: format!("{} of {size} items", Kind::Rewind.name()),
        axis: "versions of each item".to_owned(),
        points,
    }
}

async fn in_turns(
    players: &mut [Player],
    kind: Kind,
    size: usize,
    until: Instant,
) -> Vec<crate::report::Duration> {
    let mut tries = vec![Vec::new(); players.len()];
    for _ in 0..TIMES {
        for (player, tries) in players.iter_mut().zip(&mut tries) {
            let again = |one: &Result<f64, _>| one.as_ref().is_ok_and(|took_ms| *took_ms < LONG_MS);
            // The smallest size is tried whatever else has taken the time.
            let is_late =
                Instant::now() > until && !(tries.is_empty() && SIZES.first() == Some(&size));
            if !tries.last().is_none_or(|last| again(last) && !is_late) {
                continue;
            }
            tries.push(match player.sizes.get(&size) {
                Some(items) if *items == size && !is_late => {
                    kind.once(player, &size.to_string()).await
                }
                _ => Err(Failure::Other("not reached in time".to_owned())),
            });
        }
    }
    tries.into_iter().map(taken).collect()
}

/// Who has used the processors.
struct Meter {
    begun: Instant,
    own_ms: Option<u64>,
    machine_ms: Option<u64>,
    services_ms: Option<u64>,
}

impl Meter {
    fn start(players: &[Player]) -> Self {
        Self {
            begun: Instant::now(),
            own_ms: usage::own_cpu_ms(),
            machine_ms: usage::machine_cpu_ms(),
            services_ms: players.iter().map(|player| player.service.cpu_ms()).sum(),
        }
    }

    /// What the load took of one processor, and everything that took no part of all of them, in percent.
    fn read(&self, players: &[Player]) -> (Option<f64>, Option<f64>) {
        let now = Self::start(players);
        let took_ms = self.begun.elapsed().as_secs_f64() * 1e3;
        let since = |after: Option<u64>, before: Option<u64>| Some(after? as f64 - before? as f64);
        let own = since(now.own_ms, self.own_ms);
        let others = || {
            let services = since(now.services_ms, self.services_ms)?;
            let others = since(now.machine_ms, self.machine_ms)? - services - own?;
            let processors = std::thread::available_parallelism().map_or(1, usize::from);
            Some(others.max(0.0) * 100.0 / took_ms / processors as f64)
        };
        (own.map(|own| own * 100.0 / took_ms), others())
    }
}
