//! Two generators that stay because users' files depend on their exact output. Nothing here may change what a seed or a name gives.
//!
//! - The expectations of `explore` record a seed, and the causes that [`recovery`] finds with it. Its types are released API, and
//!   the catalogue's situations and the simulation use them.
//! - The expectations of `check` identify the steps of a [`story`] by their position. These stories are too large to store as data.
//!
//! New operations and stories belong to the crate `lookback-machine`, which imports nothing from here.

pub mod recovery;
#[doc(hidden)]
pub mod story;
