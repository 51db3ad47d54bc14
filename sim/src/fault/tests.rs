//! Every kind of fault fits into a plan, and faults that overlap do not end each other.

use lookback_protocol::time::SECOND_US;

use super::*;
use crate::event_log::Level;
use crate::plan::Plan;
use crate::recorder::Recorder;
use crate::runtime::{self, Pace, Sleep};
use crate::system::RunContext;

#[test]
fn every_kind_is_in_the_manual() {
    let page = include_str!("../../README.md");
    let (_, section) = page.split_once("## The specimen").unwrap();
    let rows = section.lines().skip_while(|it| !it.starts_with("| in a plan |"));
    let rows = rows.take_while(|it| it.starts_with('|'));
    let mut listed = Vec::from_iter(rows.filter_map(|it| it.split('`').nth(1)));
    let mut names = Vec::from_iter(KINDS.iter().map(|kind| kind.name));
    listed.sort_unstable();
    names.sort_unstable();
    assert_eq!(listed, names);
}

#[test]
fn every_kind_is_drawn_and_saved_under_its_name() {
    let (rng, profile) = (&SeededRng::new(1, Stream::Faults), &Profile::quick(1));
    let draws = Draws { rng, profile, unreliable_node: 1 };
    let mut unseen = Vec::from_iter(KINDS.iter().map(|kind| kind.name));
    let schedules = KINDS.iter().filter_map(|kind| kind.schedule.as_ref());
    for schedule in schedules.cycle().take(500) {
        let drawn = (schedule.draw)(&draws);
        let planned = ScheduledFault { at_us: 1, lasts_us: 2, fault: Fault::holding(drawn) };
        let text = serde_json::to_string(&planned).unwrap();
        assert!(text.contains(&format!("\"{}\"", drawn.kind.name)), "{text}");
        let read: ScheduledFault = serde_json::from_str(&text).unwrap();
        let parts = |it: Injection| (it.kind.name, it.target, it.amount);
        assert_eq!(parts(read.fault.injection()), parts(drawn));
        unseen.retain(|name| *name != drawn.kind.name);
    }
    assert!(unseen.is_empty(), "{unseen:?}");
}

/// Injects each fault from its first to its second number of seconds, and observes the world in the middle of each of
/// the first four seconds. The network delivers nothing, so the nodes stay idle.
fn observe<T: Send>(faults: [(i64, i64, Fault); 2], observer: impl AsyncFn(&World) -> T + Send) -> Vec<T> {
    let observed = runtime::run(1, Pace::Exact, move || async move {
        let mut profile = Profile::quick(1);
        profile.sync_us = (100, 100);
        profile.object_us = (100, 100);
        let world = World::new(&RunContext::new(
            Plan::new(1, profile),
            Default::default(),
            Level::default(),
            Recorder::new(1, String::new(), ""),
        ));
        world.start_all();
        for (from_s, to_s, fault) in faults {
            let world = Rc::clone(&world);
            let planned = ScheduledFault { at_us: from_s * SECOND_US, lasts_us: (to_s - from_s) * SECOND_US, fault };
            runtime::spawn(async move {
                runtime::sleep_us(planned.at_us).await;
                inject(world, planned).await;
            });
        }
        let mut observed = Vec::new();
        for second in 0..4 {
            Sleep::until(runtime::EPOCH_US + second * SECOND_US + SECOND_US / 2).await;
            observed.push(observer(&world).await);
        }
        world.stop_all();
        observed
    });
    observed.unwrap()
}

/// The first fault ends while the second one lasts.
fn staggered(first: Fault, second: Fault) -> [(i64, i64, Fault); 2] {
    [(0, 2, first), (1, 3, second)]
}

/// The second fault begins and ends while the first one lasts.
fn nested(first: Fault, second: Fault) -> [(i64, i64, Fault); 2] {
    [(0, 3, first), (1, 2, second)]
}

fn links(world: &World) -> crate::bus::Links {
    let mut links = None;
    world.network.change(|it| links = Some(it.clone()));
    links.unwrap()
}

/// The duration of a sync of node 1; `None` if it blocks.
async fn sync_us(world: &World) -> Option<i64> {
    let start_us = runtime::now_us();
    let disk = world.disk(1).unwrap();
    runtime::within_us(100_000, disk.sync(&world.disk_rng)).await?;
    Some(runtime::now_us() - start_us)
}

#[test]
fn a_node_is_down_until_its_last_crash_ends() {
    for faults in [
        staggered(Fault::Crash(1), Fault::Crash(1)),
        staggered(Fault::Crash(1), Fault::RackOutage(1)),
        staggered(Fault::ControlOutage, Fault::Crash(1)),
        nested(Fault::Crash(1), Fault::Storm(1, 4)),
    ] {
        let running = observe(faults.clone(), async |world| world.is_running(1));
        assert_eq!(running, [false, false, false, true], "{faults:?}");
    }
}

#[test]
fn a_link_fails_until_its_last_cut_ends() {
    let failed = async |world: &World| {
        let failed = links(world).failed;
        (failed.contains(&(1, 2)), failed.contains(&(2, 1)))
    };
    for second in [Fault::Cut(1, true, false), Fault::Cut(2, false, true)] {
        assert_eq!(
            observe(staggered(Fault::Cut(1, true, true), second), failed),
            [(true, true), (true, true), (true, false), (false, false)]
        );
    }
}

#[test]
fn the_strongest_delay_applies() {
    let factor = async |world: &World| links(world).slow.get(&1).copied().unwrap_or(1);
    let (weak, strong) = (Fault::Delay(1, 5), Fault::Delay(1, 50));
    let faults = staggered(strong.clone(), weak.clone());
    assert_eq!(observe(faults, factor), [50, 50, 5, 1]);
    assert_eq!(observe(nested(weak, strong), factor), [5, 50, 5, 1]);
}

#[test]
fn the_strongest_slowdown_of_a_disk_applies() {
    let faults = staggered(Fault::SlowDisk(1, 50), Fault::SlowDisk(1, 5));
    assert_eq!(observe(faults, sync_us), [5_000, 5_000, 500, 100].map(Some));
}

#[test]
fn a_disk_is_full_until_its_last_fault_ends() {
    let faults = nested(Fault::FullDisk(1), Fault::FullDisk(1));
    assert_eq!(observe(faults, sync_us), [None, None, None, Some(100)]);
}

#[test]
fn a_disk_lies_until_its_last_fault_ends() {
    // Each loss of synced data clears the mark.
    let has_lost_data_again = async |world: &World| {
        let disk = world.disk(1).unwrap();
        let has_lost = disk.may_be_incomplete("mark");
        disk.mark_repaired("mark");
        has_lost
    };
    let faults = [(0, 1, Fault::LyingDisk(1)), (0, 3, Fault::LyingDisk(1))];
    assert_eq!(observe(faults, has_lost_data_again), [false, true, false, true]);
}

#[test]
fn a_milder_fault_does_not_end_one_of_the_object_store() {
    let put_succeeds = async |world: &World| {
        let put = world.object_store.put("object", b"content".to_vec());
        runtime::within_us(100_000, put).await == Some(Ok(()))
    };
    for faults in
        [nested(Fault::Objects(1_000), Fault::Objects(1)), nested(Fault::TornUploads(1_000), Fault::TornUploads(1))]
    {
        assert_eq!(observe(faults, put_succeeds), [false, false, false, true]);
    }
}
