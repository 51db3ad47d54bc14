//! Shrinks a list by removing ever smaller chunks.

/// Removes each chunk that is not needed to reproduce a failure, from the whole list down to single elements.
///
/// `reproduces` says whether a shorter list still fails, and must itself keep the last one that does. It returns `None`
/// once its budget of attempts is used up. That ends the search: each candidate copies the list, so continuing would
/// take quadratic time.
pub fn remove_chunks<T: Clone>(mut list: Vec<T>, mut reproduces: impl FnMut(Vec<T>) -> Option<bool>) {
    let mut chunk_size = list.len();
    while chunk_size > 0 {
        let mut chunk_start = 0;
        while chunk_start < list.len() {
            let rest = list.iter().take(chunk_start).chain(list.iter().skip(chunk_start + chunk_size));
            let rest: Vec<T> = rest.cloned().collect();
            match reproduces(rest.clone()) {
                Some(true) => list = rest,
                Some(false) => chunk_start += chunk_size,
                None => return,
            }
        }
        chunk_size = if chunk_size == 1 { 0 } else { chunk_size.min(list.len()).div_ceil(2) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shrinking_stops_when_the_budget_is_used_up() {
        let mut attempts = 0;
        remove_chunks(vec![0; 100], |_| {
            attempts += 1;
            (attempts < 3).then_some(false)
        });
        assert_eq!(attempts, 3);
    }

    #[test]
    fn necessary_elements_are_kept_in_order() {
        let mut kept = Vec::new();
        let mut attempts = 0;
        remove_chunks((0..100).collect(), |rest: Vec<u32>| {
            attempts += 1;
            let reproduces = [7, 31, 93].iter().all(|it| rest.contains(it));
            if reproduces {
                kept = rest;
            }
            Some(reproduces)
        });
        assert_eq!(kept, [7, 31, 93]);
        assert!(attempts < 60, "{attempts}");
    }

    #[test]
    fn the_whole_list_is_removed_in_one_attempt_if_no_element_is_needed() {
        let mut attempts = 0;
        remove_chunks(vec![1, 2, 3], |_| {
            attempts += 1;
            Some(true)
        });
        assert_eq!(attempts, 1);
    }
}
