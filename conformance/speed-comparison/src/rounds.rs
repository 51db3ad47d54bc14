//! One operation at one number of connections: services take turns in short slices, until the ratios are known well enough.

use std::time::{Duration, Instant};

use crate::field::Player;
use crate::load::{self, Slice};
use crate::ratio::{PAIRS_MIN, Ratio, median};
use crate::report::{Cell, Row};
use crate::wire;
use crate::work::Work;

/// How long one slice is. The shorter, the more alike is the machine within a round.
const SLICE: Duration = Duration::from_millis(200);
/// Slices that are not counted, so that services with a compiler in them have met the operation.
const WARM_UP: Duration = Duration::from_millis(300);
/// How long the fewest rounds may take beyond their time.
const GRACE: Duration = Duration::from_secs(10);
/// Ratios are known well enough when their interval ends so close to the median.
const WIDTH: f64 = 0.05;

/// What one service has shown so far.
#[derive(Default)]
struct Score {
    requests: Vec<Vec<u8>>,
    /// Why it does not take part.
    out: Option<String>,
    per_s: Vec<f64>,
    ratios: Vec<f64>,
    latencies_us: Vec<u32>,
    failures: usize,
    failure: Option<String>,
    cpu_ms: Option<u64>,
}

impl Score {
    fn add(&mut self, slice: Slice) {
        self.per_s.push(slice.per_s);
        self.latencies_us.extend(slice.latencies_us);
        self.failures += slice.failures;
        if slice.is_stuck {
            self.out.clone_from(&slice.failure);
        }
        self.failure = self.failure.take().or(slice.failure);
    }

    fn cell(mut self, noise: Option<&Ratio>) -> Cell {
        if self.out.is_some() {
            return Cell {
                failure: self.out,
                ..Cell::default()
            };
        }
        self.per_s.sort_by(f64::total_cmp);
        self.latencies_us.sort_unstable();
        let answers = self.latencies_us.len();
        let latency_ms = |percent: usize| {
            let place = (answers * percent / 100).min(answers.saturating_sub(1));
            f64::from(self.latencies_us.get(place).copied().unwrap_or_default()) / 1e3
        };
        let all = answers + self.failures;
        let ratio = Ratio::of(self.ratios);
        Cell {
            per_s: median(&self.per_s).unwrap_or_default(),
            latency_ms_p50: latency_ms(50),
            latency_ms_p99: latency_ms(99),
            cpu_us: self
                .cpu_ms
                .map(|cpu_ms| cpu_ms as f64 * 1e3 / all.max(1) as f64),
            finding: ratio.zip(noise).map(|(ratio, noise)| ratio.finding(noise)),
            ratio,
            failed_pct: self.failures as f64 * 100.0 / all.max(1) as f64,
            failure: self.failure,
        }
    }
}

/// Measures; `limit` is when it ends, but for the fewest rounds that have an interval, which may take a little longer.
pub async fn measure(
    players: &mut [Player],
    work: &Work,
    connections: usize,
    limit: Instant,
) -> Row {
    let mut scores = Vec::new();
    for player in players.iter_mut() {
        scores.push(ready(player, work, connections).await);
    }
    let mut noise = Vec::new();
    let mut rounds = 0;
    // With one service there are its own figures alone.
    // Who answers very slowly gets no interval rather than all of the time.
    let last = limit.max(Instant::now()) + GRACE;
    while Instant::now() < last
        && (rounds < PAIRS_MIN || (Instant::now() < limit && !are_known(&scores, &noise)))
    {
        rounds += 1;
        let mut first = None;
        for (player, score) in players.iter_mut().zip(&mut scores) {
            if score.out.is_some() {
                continue;
            }
            let slice = turn(player, score, connections).await;
            if slice.is_stuck {
                player.overloaded.insert(work.name, connections);
            }
            let per_s = slice.per_s;
            score.add(slice);
            match first {
                None => {
                    // The first service twice: what it differs by from itself is the noise.
                    let again = turn(player, score, connections).await;
                    noise.push(again.per_s / per_s);
                    first = Some(f64::midpoint(per_s, again.per_s));
                    score.add(again);
                }
                Some(first) => score.ratios.push(per_s / first),
            }
        }
        if first.is_none() {
            break;
        }
    }
    let noise = Ratio::of(noise);
    // Without the first service there is nothing to compare with.
    let is_compared = scores.first().is_some_and(|score| score.out.is_none());
    let cells = scores.into_iter().map(|mut score| {
        if !is_compared {
            score.ratios.clear();
        }
        score.cell(noise.as_ref())
    });
    Row {
        work: work.name.to_owned(),
        connections,
        cells: cells.collect(),
        noise,
    }
}

fn are_known(scores: &[Score], noise: &[f64]) -> bool {
    let ratios = scores.iter().filter(|score| !score.ratios.is_empty());
    let ratios = ratios.map(|score| score.ratios.clone());
    ratios
        .chain([noise.to_vec()])
        .all(|ratios| Ratio::of(ratios).is_some_and(|ratio| ratio.is_within(WIDTH)))
}

/// Makes the requests, and looks whether the service does such a thing at all.
async fn ready(player: &mut Player, work: &Work, connections: usize) -> Score {
    let mut score = Score::default();
    // More connections would only queue more work than can be drained.
    if player
        .overloaded
        .get(work.name)
        .is_some_and(|at| *at < connections)
    {
        score.out = Some("too slow with fewer connections".to_owned());
        return score;
    }
    let table = player.table(if work.recovers { "10000" } else { "items" });
    let host = player.service.host();
    let bodies = work.bodies(&table);
    if let Some(body) = bodies.first() {
        let request = wire::operation(&host, work.operation, body);
        if let Err(failure) = player.caller.succeed(work.operation, &request).await {
            score.out = Some(failure.to_string());
            return score;
        }
    }
    if work.recovers && !player.recovers {
        score.out = Some("no recovery".to_owned());
        return score;
    }
    let requests = bodies
        .iter()
        .map(|body| wire::operation(&host, work.operation, body));
    score.requests = requests.collect();
    let warm_up = load::run(
        &player.service,
        &mut player.pool,
        &score.requests,
        connections,
        WARM_UP,
    );
    let warm_up = warm_up.await;
    if warm_up.is_stuck {
        player.overloaded.insert(work.name, connections);
        score.out = warm_up.failure;
    }
    score
}

async fn turn(player: &mut Player, score: &mut Score, connections: usize) -> Slice {
    let before_ms = player.service.cpu_ms();
    let slice = load::run(
        &player.service,
        &mut player.pool,
        &score.requests,
        connections,
        SLICE,
    )
    .await;
    let spent_ms = player
        .service
        .cpu_ms()
        .zip(before_ms)
        .map(|(after_ms, before_ms)| after_ms.saturating_sub(before_ms));
    score.cpu_ms = spent_ms.map(|spent_ms| spent_ms + score.cpu_ms.unwrap_or_default());
    slice
}
