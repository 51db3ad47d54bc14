//! A proptest strategy that generates test programs: random sequences of DynamoDB API calls.

use proptest::prelude::Rng;
use proptest::strategy::{NewTree, Strategy};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::json;

use super::generator::Generator;
use super::shrink::ProgramValueTree;
use super::tables::TablePlan;
use super::{FIRST_TABLE, Program, ProgramStep, Reading, SECOND_TABLE};
use crate::rng::SeededRng;

/// The id of the random stream for programs.
const RNG_STREAM_ID: u64 = u64::MAX - 3;
/// The chance that a program omits a family of operations.
const OMIT_PER_MILLE: u32 = 200;
/// The chance that a family is six times as frequent.
const BOOST_PER_MILLE: u32 = 200;

/// The strategy and its parameters.
#[derive(Clone, Copy, Debug)]
pub struct Programs {
    /// The maximum number of calls, excluding the final Scans. At least 1.
    pub steps_max: u32,
    /// Whether to generate waits between calls. This needs a service whose clock the test can advance.
    pub gaps: bool,
}

impl Default for Programs {
    fn default() -> Self {
        Self { steps_max: 50, gaps: false }
    }
}

/// The shrinkable program for this seed and number. It is the same on every machine.
pub fn program(programs: Programs, seed: u64, number: u64) -> ProgramValueTree {
    let mut bytes = [0; 32];
    for (chunk, value) in bytes.as_chunks_mut().0.iter_mut().zip([seed, number]) {
        *chunk = value.to_le_bytes();
    }
    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &bytes);
    let config = Config { failure_persistence: None, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, rng);
    programs.value_tree(&mut runner)
}

impl Programs {
    fn value_tree(&self, runner: &mut TestRunner) -> ProgramValueTree {
        ProgramValueTree::new(self.draw(&mut SeededRng::new(runner.rng().next_u64(), RNG_STREAM_ID)))
    }

    fn draw(&self, rng: &mut SeededRng) -> Program {
        let malformed_per_mille = rng.pick(0, &[0, 0, 4, 4, 15, 40]);
        let legacy_per_mille = rng.pick(0, &[0, 0, 300, 900]);
        let corruption_per_mille = rng.pick(0, &[0, 0, 60, 300]);
        let mut generator = Generator { rng, malformed_per_mille: 0, legacy_per_mille };
        let mut tables = vec![generator.table(FIRST_TABLE)];
        if generator.chance_per_mille(300) {
            tables.push(generator.table(SECOND_TABLE));
        }
        generator.malformed_per_mille = malformed_per_mille;
        let families = pick_family_weights(generator.rng);
        let count = generator.between(u64::from(self.steps_max / 2), u64::from(self.steps_max));
        let mut steps = Vec::new();
        for number in 0..count {
            // Programs begin with writes, so that reads find something.
            let family = if number < 4 { Some(Family::Put) } else { pick_family(generator.rng, &families) };
            let mut step = generate_step(&mut generator, family.unwrap_or(Family::Put), &tables);
            if generator.chance_per_mille(corruption_per_mille) {
                step = generator.corrupt(step);
            }
            if self.gaps && generator.chance_per_mille(100) {
                step.gap_s = generator.pick(1, &[60, 599, 601, 3600]);
            }
            steps.push(step);
        }
        steps.extend(tables.iter().flat_map(final_scans));
        Program { tables: tables.into_iter().map(|table| table.create).collect(), steps }
    }
}

impl Strategy for Programs {
    type Tree = ProgramValueTree;
    type Value = Program;

    fn new_tree(&self, runner: &mut TestRunner) -> NewTree<Self> {
        Ok(self.value_tree(runner))
    }
}

/// A kind of call. `Control` stands for all control-plane calls.
#[derive(Clone, Copy, Debug)]
enum Family {
    Put,
    Get,
    Update,
    Delete,
    Query,
    Scan,
    BatchWrite,
    BatchGet,
    TransactWrite,
    TransactGet,
    Control,
}

/// Each family with its default weight.
const FAMILIES: [(Family, u64); 11] = [
    (Family::Put, 14),
    (Family::Get, 8),
    (Family::Update, 20),
    (Family::Delete, 6),
    (Family::Query, 16),
    (Family::Scan, 8),
    (Family::BatchWrite, 5),
    (Family::BatchGet, 5),
    (Family::TransactWrite, 7),
    (Family::TransactGet, 3),
    (Family::Control, 4),
];

/// Picks the operation weights of one program: some operations are left out and others boosted.
fn pick_family_weights(rng: &mut SeededRng) -> Vec<(Family, u64)> {
    let mut families = Vec::new();
    for (family, weight) in FAMILIES {
        if rng.chance_per_mille(OMIT_PER_MILLE) {
            continue;
        }
        let factor = if rng.chance_per_mille(BOOST_PER_MILLE) { 6 } else { 1 };
        families.push((family, weight * factor));
    }
    families
}

fn pick_family(rng: &mut SeededRng, families: &[(Family, u64)]) -> Option<Family> {
    let position = rng.weighted(families.iter().map(|(_, weight)| *weight))?;
    families.get(position).map(|(family, _)| *family)
}

fn generate_step(generator: &mut Generator<'_>, family: Family, tables: &[TablePlan]) -> ProgramStep {
    let position = generator.between(0, tables.len() as u64 - 1) as usize;
    let Some(table) = tables.get(position).or(tables.first()) else {
        return ProgramStep::new("DescribeLimits", json!({}));
    };
    match family {
        Family::Put => generator.put(table),
        Family::Get => generator.get(table),
        Family::Update => generator.update_item(table),
        Family::Delete => generator.delete(table),
        Family::Query => generator.query(table),
        Family::Scan => generator.scan(table),
        Family::BatchWrite => generator.batch_write(tables),
        Family::BatchGet => generator.batch_get(tables),
        Family::TransactWrite => generator.transact_write(tables),
        Family::TransactGet => generator.transact_get(tables),
        Family::Control => generator.control_plane_call(table),
    }
}

/// Scans a table and its indexes, which shows differences that no response to a write revealed.
fn final_scans(table: &TablePlan) -> Vec<ProgramStep> {
    let mut scans = vec![json!({ "TableName": table.name, "ConsistentRead": true })];
    for index in &table.indexes {
        scans.push(json!({ "TableName": table.name, "IndexName": index.name }));
    }
    let scans = scans.into_iter();
    scans
        // Compare the combined results of all pages.
        .map(|body| ProgramStep::new("Scan", body).with_reading(Reading::Pages))
        .collect()
}
