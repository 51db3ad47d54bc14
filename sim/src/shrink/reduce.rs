//! Removes ever smaller chunks from the lists of steps and faults.

use super::Search;
use crate::plan::{Listed, Plan};

/// Removes unnecessary steps.
pub(super) fn steps(search: &mut Search<'_>) {
    let listed = search.listed();
    parts(listed.steps, |steps| {
        let listed = search.listed();
        (!search.over).then(|| search.holds_with(Listed { steps, ..listed }))
    });
}

/// Removes unnecessary faults.
pub(super) fn faults(search: &mut Search<'_>) {
    let faults = search.plan.faults.clone();
    if faults.is_empty() {
        return;
    }
    parts(faults, |faults| {
        let plan = Plan {
            faults,
            ..search.plan.clone()
        };
        (!search.over).then(|| search.holds(plan))
    });
}

/// Removes each chunk without which the finding remains, from the whole list down to single elements.
///
/// `reproduces` returns `None` once the budget is used up. Each candidate copies the list, so continuing would take quadratic
/// time.
fn parts<T: Clone>(mut list: Vec<T>, mut holds: impl FnMut(Vec<T>) -> Option<bool>) {
    let mut size = list.len();
    while size > 0 {
        let mut at = 0;
        while at < list.len() {
            let rest = list.iter().take(at).chain(list.iter().skip(at + size));
            let rest: Vec<T> = rest.cloned().collect();
            match holds(rest.clone()) {
                Some(true) => list = rest,
                Some(false) => at += size,
                None => return,
            }
        }
        size = if size == 1 {
            0
        } else {
            size.min(list.len()).div_ceil(2)
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_candidate_is_made_after_the_bound() {
        let mut asked = 0;
        parts(vec![0; 100], |_| {
            asked += 1;
            (asked < 3).then_some(false)
        });
        assert_eq!(asked, 3);
    }

    #[test]
    fn what_is_needed_is_left_in_its_order() {
        let mut kept = Vec::new();
        let mut asked = 0;
        parts((0..100).collect(), |rest: Vec<u32>| {
            asked += 1;
            let holds = [7, 31, 93].iter().all(|it| rest.contains(it));
            if holds {
                kept = rest;
            }
            Some(holds)
        });
        assert_eq!(kept, [7, 31, 93]);
        assert!(asked < 60, "{asked}");
    }

    #[test]
    fn nothing_is_left_of_what_is_not_needed() {
        let mut asked = 0;
        parts(vec![1, 2, 3], |_| {
            asked += 1;
            Some(true)
        });
        assert_eq!(asked, 1);
    }
}
