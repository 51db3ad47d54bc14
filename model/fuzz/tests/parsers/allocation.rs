//! Limits a parser's allocations to a linear function of its input. This catches quadratic behaviour long before it
//! becomes slow.

/// The fixed allowance.
const BASE_BYTES: usize = 1024 * 1024;
/// The allowance per byte of input.
const BYTES_PER_INPUT_BYTE: usize = 1024;

/// Runs `work`, and panics if it allocates too much for an input of `length` bytes.
pub fn with_allocation_limit<T>(length: usize, work: impl FnOnce() -> T) -> T {
    // Only this thread is counted, because other tests run beside it.
    let mut result = None;
    let allocated = allocation_counter::measure(|| result = Some(work())).bytes_total;
    let bytes_max = BASE_BYTES + BYTES_PER_INPUT_BYTE * length;
    assert!(allocated <= bytes_max as u64, "{length} bytes of input take {allocated} bytes of memory");
    result.unwrap()
}

#[test]
fn only_the_allocations_of_the_measuring_thread_count() {
    let allocate = || drop(std::hint::black_box(vec![0_u8; 2 * BASE_BYTES]));
    with_allocation_limit(0, || std::thread::scope(|it| drop(it.spawn(allocate))));
    assert!(std::panic::catch_unwind(|| with_allocation_limit(0, allocate)).is_err());
}
