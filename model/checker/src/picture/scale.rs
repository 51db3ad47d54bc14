//! Maps times to coordinates: a piecewise-linear scale on which a 2 ms call and a two-minute interval are both
//! readable.
//!
//! The scale is linear between adjacent events. A gap's width is proportional to its duration, but at least
//! [`ScaleExtent::gap_min`]. Beyond a fraction of the total width it grows only logarithmically, and is marked with an
//! axis [`Break`]. A longer gap is never narrower than a shorter one.

/// The fraction of the total width beyond which a gap is compressed, when there are many gaps.
const LINEAR_FRACTION_MAX: f64 = 0.16;
/// A compressed gap grows by this fraction of the widest linear gap when its duration grows by a factor of e.
const COMPRESSED_GROWTH: f64 = 0.25;
/// A gap gets an axis break when it is this many times as long as the widest linear gap.
const BREAK_RATIO_MIN: f64 = 1.25;

/// The coordinates available to a scale, in any unit.
#[derive(Clone, Copy, Debug)]
pub struct ScaleExtent {
    /// The coordinate of all times before the first event.
    pub left: f64,
    /// The coordinate of the first event.
    pub from: f64,
    /// The coordinate of the last event.
    pub to: f64,
    /// The coordinate of all times after the last event.
    pub right: f64,
    /// The minimum distance between adjacent events, if they all fit.
    pub gap_min: f64,
}

/// An axis break: a gap that is drawn compressed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Break {
    /// Its duration in microseconds.
    pub length_us: u64,
    /// The coordinate of its left end.
    pub from: f64,
    /// The coordinate of its right end.
    pub to: f64,
}

/// A monotonic mapping from times to coordinates.
#[derive(Clone, Debug)]
pub struct Scale {
    extent: ScaleExtent,
    /// The time and coordinate of each event, ascending.
    stops: Vec<(i64, f64)>,
    breaks: Vec<Break>,
}

impl Scale {
    /// Creates a scale that gives each event a distinct coordinate.
    pub fn new(events: impl IntoIterator<Item = i64>, extent: ScaleExtent) -> Self {
        let mut times: Vec<i64> = events.into_iter().collect();
        times.sort_unstable();
        times.dedup();
        let gaps: Vec<u64> = times.iter().zip(times.iter().skip(1)).map(|(from, to)| to.abs_diff(*from)).collect();
        let widths = Widths::of(&gaps, extent.to - extent.from, extent.gap_min);
        let first = if gaps.is_empty() { f64::midpoint(extent.from, extent.to) } else { extent.from };
        let mut scale = Self { extent, stops: Vec::with_capacity(times.len()), breaks: Vec::new() };
        let mut coordinate = first;
        let mut gaps = gaps.into_iter();
        for time in times {
            scale.stops.push((time, coordinate));
            let Some(gap) = gaps.next() else { break };
            let next = (coordinate + widths.width(gap)).min(extent.to);
            if widths.is_compressed(gap) {
                scale.breaks.push(Break { length_us: gap, from: coordinate, to: next });
            }
            coordinate = next;
        }
        scale
    }

    /// The coordinate of a time.
    pub fn at(&self, us: i64) -> f64 {
        let after = self.stops.partition_point(|(time, _)| *time <= us);
        let before = after.checked_sub(1).and_then(|at| self.stops.get(at));
        match (before, self.stops.get(after)) {
            (None, _) => self.extent.left,
            (Some((time, coordinate)), _) if *time == us => *coordinate,
            (Some(_), None) => self.extent.right,
            (Some((from_us, from)), Some((to_us, to))) => {
                let fraction = us.abs_diff(*from_us) as f64 / to_us.abs_diff(*from_us) as f64;
                (from + fraction * (to - from)).clamp(*from, *to)
            }
        }
    }

    /// The compressed gaps, from left to right.
    pub fn breaks(&self) -> &[Break] {
        &self.breaks
    }
}

/// The parameters that map the duration of a gap to its width.
struct Widths {
    width_min: f64,
    /// The width beyond which a gap grows only logarithmically.
    widest_linear: f64,
    us_per_unit: f64,
}

impl Widths {
    fn of(gaps: &[u64], extent: f64, gap_min: f64) -> Self {
        let equal_fraction = 1.0 / gaps.len().max(1) as f64;
        let mut widths = Self {
            width_min: gap_min.min(extent * equal_fraction),
            widest_linear: extent * LINEAR_FRACTION_MAX.max(equal_fraction),
            us_per_unit: 1.0,
        };
        // The total width falls as `us_per_unit` grows: bisect on its base-2 logarithm until the gaps fit.
        let (mut low, mut high) = (-60.0_f64, 70.0_f64);
        for _ in 0..56 {
            let middle = f64::midpoint(low, high);
            widths.us_per_unit = middle.exp2();
            let sum: f64 = gaps.iter().map(|gap| widths.width(*gap)).sum();
            if sum > extent {
                low = middle;
            } else {
                high = middle;
            }
        }
        widths.us_per_unit = high.exp2();
        widths
    }

    fn width(&self, gap: u64) -> f64 {
        let linear_width = gap as f64 / self.us_per_unit;
        let excess = (linear_width / self.widest_linear).max(1.0);
        let compressed = self.widest_linear * (1.0 + COMPRESSED_GROWTH * excess.ln());
        linear_width.min(compressed).max(self.width_min)
    }

    fn is_compressed(&self, gap: u64) -> bool {
        gap as f64 / self.us_per_unit > self.widest_linear * BREAK_RATIO_MIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const COLUMNS: ScaleExtent = ScaleExtent { left: 0.0, from: 1.0, to: 77.0, right: 79.0, gap_min: 2.0 };

    fn coordinate(scale: &Scale, us: i64) -> i64 {
        scale.at(us).round() as i64
    }

    #[test]
    fn a_call_of_two_ms_stays_visible_beside_two_minutes() {
        let scale = Scale::new([0, 2_000, 120_000_000], COLUMNS);
        assert!(coordinate(&scale, 2_000) - coordinate(&scale, 0) >= 2);
    }

    #[test]
    fn equal_gaps_are_equally_wide_and_uncompressed() {
        let scale = Scale::new((0..20).map(|step| step * 1_000), COLUMNS);
        let widths: Vec<f64> = (0..19).map(|step| scale.at((step + 1) * 1_000) - scale.at(step * 1_000)).collect();
        assert!(widths.iter().all(|width| (width - 4.0).abs() < 0.01), "{widths:?}");
        assert_eq!(scale.breaks(), []);
    }

    #[test]
    fn a_long_gap_among_short_ones_gets_a_break_with_its_duration() {
        let short = (0..8).map(|step| step * 1_000_000);
        let scale = Scale::new(short.chain([3_600_000_000]), COLUMNS);
        let lengths: Vec<u64> = scale.breaks().iter().map(|compressed| compressed.length_us).collect();
        assert_eq!(lengths, [3_593_000_000]);
    }

    #[test]
    fn among_few_gaps_only_the_long_one_is_compressed() {
        let scale = Scale::new([0, 20_000, 61_170_000, 61_250_000], COLUMNS);
        let lengths: Vec<u64> = scale.breaks().iter().map(|compressed| compressed.length_us).collect();
        assert_eq!(lengths, [61_150_000]);
    }

    #[test]
    fn a_single_event_is_centred_and_an_empty_scale_works() {
        assert_eq!(coordinate(&Scale::new([5], COLUMNS), 5), 39);
        assert_eq!(coordinate(&Scale::new([], COLUMNS), 5), 0);
    }

    #[test]
    fn times_outside_the_events_map_to_the_edges() {
        let scale = Scale::new([10, 20], COLUMNS);
        assert_eq!(scale.at(i64::MIN), 0.0);
        assert_eq!(scale.at(i64::MAX), 79.0);
    }

    fn times() -> impl Strategy<Value = Vec<i64>> {
        let time = prop_oneof![any::<i64>(), 0..10_000_i64, 1_700_000_000_000_000..1_700_000_200_000_000_i64,];
        proptest::collection::vec(time, 0..70)
    }

    proptest! {
        #[test]
        fn coordinates_are_monotonic_and_within_the_extent(events in times(), queries in times()) {
            let scale = Scale::new(events.iter().copied(), COLUMNS);
            let mut all: Vec<i64> = events.into_iter().chain(queries).collect();
            all.sort_unstable();
            let coordinates: Vec<f64> = all.iter().map(|time| scale.at(*time)).collect();
            prop_assert!(coordinates.is_sorted(), "{coordinates:?}");
            prop_assert!(coordinates.iter().all(|coordinate| (0.0..=79.0).contains(coordinate)));
        }

        #[test]
        fn events_that_differ_have_different_columns(events in times()) {
            let scale = Scale::new(events.iter().copied(), COLUMNS);
            let mut all = events;
            all.sort_unstable();
            all.dedup();
            let columns: Vec<i64> = all.iter().map(|time| coordinate(&scale, *time)).collect();
            prop_assert!(columns.windows(2).all(|pair| pair[0] < pair[1]), "{columns:?}");
        }

        #[test]
        fn a_longer_gap_is_never_narrower(events in times()) {
            let scale = Scale::new(events.iter().copied(), COLUMNS);
            let mut all = events;
            all.sort_unstable();
            all.dedup();
            let mut gaps: Vec<(u64, f64)> = all
                .windows(2)
                .map(|pair| (pair[1].abs_diff(pair[0]), scale.at(pair[1]) - scale.at(pair[0])))
                .collect();
            gaps.sort_by_key(|(length, _)| *length);
            prop_assert!(gaps.windows(2).all(|pair| pair[0].1 <= pair[1].1 + 1e-6), "{gaps:?}");
        }
    }
}
