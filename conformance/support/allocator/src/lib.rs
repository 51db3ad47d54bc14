//! Sets the global allocator of a program that has the line `use lookback_allocator as _;`.
//!
//! Requests and items consist of many small allocations, which take a quarter of the time with the system's allocator.
//! Each allocation passes through functions that the compiler generates beside this declaration. In a crate of their
//! own, they can be optimised even if the program is not.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
